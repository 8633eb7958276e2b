"""The HTML of `noderotation report` in a browser. With ``ARGS=--basetemp=FOLDER`` its pictures stay there."""

from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.support.forecast.dumps import run
from tests.support.forecast.histories import busy_night, record

HOSTILE = "<script>alert(1)</script>"


@pytest.mark.parametrize("width", [1440, 390])
def test_the_answer_and_the_first_cause_are_on_the_first_screen(
    page: Page, tmp_path: Path, width: int
) -> None:
    objects = [*busy_night(problems=3), record(HOSTILE, age="25d", life="30d")]
    file = tmp_path / "report.html"
    file.write_bytes(run("report --max-age 21d --since 120d -o html", *objects).stdout_bytes)
    page.set_viewport_size({"width": width, "height": 844})
    page.goto(file.as_uri())
    page.screenshot(path=tmp_path / f"report-{width}.png")
    expect(page.get_by_role("heading", level=1)).to_have_text("4 of 304 nodes were older than 21d.")
    expect(page.locator(".cause p").first).to_be_in_viewport(ratio=1)
    expect(page.get_by_role("rowheader").first).to_have_text(HOSTILE)
    expect(page.locator("table").last.locator("tbody tr")).to_have_count(304)
    assert page.locator("script").count() == 0
    assert page.evaluate("document.documentElement.scrollWidth") <= width


def test_no_column_is_cut_off_on_paper(page: Page, tmp_path: Path) -> None:
    file = tmp_path / "report.html"
    file.write_bytes(run("report --max-age 21d -o html", *busy_night(12, 3)).stdout_bytes)
    # An A4 page with margins is about 700 pixels wide.
    page.set_viewport_size({"width": 700, "height": 1000})
    page.emulate_media(media="print")
    page.goto(file.as_uri())
    page.screenshot(path=tmp_path / "report-print.png")
    assert page.evaluate("document.documentElement.scrollWidth") <= 700
