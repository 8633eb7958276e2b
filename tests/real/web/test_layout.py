"""The layout of the page on a laptop and on a phone, for clusters of many shapes."""

from collections.abc import Callable
from functools import cache
from pathlib import Path
from urllib.parse import urlparse
from urllib.request import url2pathname

import pytest
from playwright.sync_api import Page, expect

from tests.support.forecast.dumps import run
from tests.support.real.web.fleets import FLEETS

type Address = Callable[[str], str]
POOL_ROWS = ".fleet tbody tr"
_OPEN_ALL = "document.querySelectorAll('details').forEach(each => each.open = true)"
_TOO_WIDE = """() => [...document.querySelectorAll('main :is(h1, h3, p, li, td, tbody th, summary)')]
    .filter(each => each.clientWidth > 1 && each.scrollWidth > each.clientWidth + 1)
    .map(each => each.textContent.trim().slice(0, 60))"""
_SMALLEST_TEXT = """() => Math.min(...[...document.querySelectorAll('main :is(p, li, td, th, small, text)')]
    .map(each => parseFloat(getComputedStyle(each).fontSize)))"""
_SMALL_TARGETS = """() => [...document.querySelectorAll('a, summary, select, input')]
    .filter(each => each.checkVisibility())
    .filter(each => (each.closest('.fleet tr') ?? each).getBoundingClientRect().height < 44)
    .map(each => each.outerHTML.slice(0, 80))"""


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Address:
    folder = tmp_path_factory.mktemp("fleets")

    @cache
    def of(name: str) -> str:
        file = folder / f"{name}.html"
        file.write_bytes(run("plan --output html --for 14d", *FLEETS[name]()).stdout_bytes)
        return file.as_uri()

    return of


@pytest.mark.parametrize("name", ["six-pools", "no-policy", "partly-selected", "long-names"])
def test_six_pools_fit_on_the_first_screen(
    page: Page, address: Address, name: str, tmp_path: Path
) -> None:
    page.goto(address(name))
    expect(page.locator(POOL_ROWS)).to_have_count(6)
    for width, height in ((1280, 720), (1366, 768)):
        page.set_viewport_size({"width": width, "height": height})
        page.screenshot(path=tmp_path / f"{width}.png")
        for part in ("h1", "#fleet", "#windows", "#comparison"):
            box = page.locator(part).bounding_box()
            assert box is not None
            assert box["y"] + box["height"] <= height, part
        assert page.evaluate("document.documentElement.scrollWidth") == width
        assert page.evaluate(_TOO_WIDE) == []


@pytest.mark.parametrize("name", FLEETS)
def test_a_phone_needs_no_sideways_scrolling_and_has_large_targets(
    page: Page, address: Address, name: str, tmp_path: Path
) -> None:
    page.set_viewport_size({"width": 390, "height": 800})
    page.goto(address(name))
    page.screenshot(path=tmp_path / "phone.png")
    page.evaluate(_OPEN_ALL)
    for width in (390, 360):
        page.set_viewport_size({"width": width, "height": 800})
        assert page.evaluate("document.documentElement.scrollWidth") == width
        assert page.evaluate(_TOO_WIDE) == []
    assert page.evaluate(_SMALLEST_TEXT) >= 12
    assert page.evaluate(_SMALL_TARGETS) == []


def test_forty_pools_begin_with_the_worst_and_lead_to_their_nodes(
    page: Page, address: Address
) -> None:
    page.set_viewport_size({"width": 1280, "height": 720})
    page.goto(address("forty-pools"))
    rows = page.locator(POOL_ROWS)
    expect(rows).to_have_count(40)
    expect(rows.first).to_contain_text("1 will expire")
    for part in (rows.first, page.locator("#windows"), page.locator("#comparison")):
        expect(part).to_be_in_viewport(ratio=1)
    node = page.get_by_role("row", name="team-39-2")
    expect(node).to_be_hidden()
    page.get_by_role("link", name="team-39", exact=True).press("Enter")
    expect(node).to_be_in_viewport()


def test_a_window_lists_its_nodes_and_leads_to_their_timelines(
    page: Page, address: Address
) -> None:
    page.set_viewport_size({"width": 390, "height": 800})
    page.goto(address("six-pools"))
    window = page.locator("#windows details").first
    window.locator("summary").press("Enter")
    expect(window).to_contain_text(f"{window.get_by_role('link').count()} rotations")
    link = window.get_by_role("link").first
    name = link.inner_text()
    link.click()
    row = page.locator(".nodes tr:focus")
    expect(row).to_be_in_viewport()
    expect(row.locator("th")).to_contain_text(f"{name} ip-10-")


def test_an_update_keeps_what_is_open_and_what_is_on_the_screen(
    page: Page, address: Address
) -> None:
    fresh = Path(url2pathname(urlparse(address("partly-selected")).path)).read_text("utf-8")
    page.goto(address("six-pools"))
    card = page.get_by_role("article").filter(has_text="SingleReplica")
    card.locator("summary").click()
    card.evaluate("each => each.scrollIntoView()")
    page.evaluate("html => renew(html)", fresh)
    expect(page.get_by_role("heading", level=1)).to_contain_text("without a policy")
    expect(card.get_by_role("link").first).to_be_visible()
    expect(card.locator("summary")).to_be_focused()
    assert abs(card.evaluate("each => each.getBoundingClientRect().top")) <= 1
