"""The page in a browser. With ``ARGS=--basetemp=FOLDER`` its screenshots stay there."""

import re
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from click.testing import CliRunner
from playwright.sync_api import Browser, Page, expect

from noderotation.commands.main import group
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.forecast.dumps import EXAMPLE, KEPT, Object, fleet, node, pod, policy, pool, run
from tests.support.forecast.safety import HALTED
from tests.support.scenarios.driver import begin
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.simulator.demo.runs import PROGRAM

ROWS = ".nodes tbody tr:visible"


def saved(folder: Path, *objects: Object, span: str = "30d") -> str:
    file = folder / "plan.html"
    file.write_bytes(run(f"plan --output html --for {span}", *objects).stdout_bytes)
    return file.as_uri()


@pytest.fixture(scope="module")
def example(tmp_path_factory: pytest.TempPathFactory) -> str:
    file = tmp_path_factory.mktemp("example") / "plan.html"
    file.write_bytes(
        CliRunner().invoke(group, ["plan", str(EXAMPLE), "--output=html"]).stdout_bytes
    )
    return file.as_uri()


def test_the_first_screen_tells_of_a_halt_and_how_to_end_it(page: Page, tmp_path: Path) -> None:
    page.goto(saved(tmp_path, policy(), HALTED, node("a", "44h"), span="3d"))
    page.screenshot(path=tmp_path / "halted.png")
    expect(page.get_by_role("heading", level=1)).to_contain_text("NodePool api is halted")
    first_card = page.locator(".cards article").first
    expect(first_card).to_be_in_viewport()
    for text in ("ReplicaSet shop/web-5d8", "ami-bad", "noderotation status api"):
        expect(first_card).to_contain_text(text)


def test_the_first_screen_tells_who_is_late_why_and_what_to_change(
    page: Page, example: str, tmp_path: Path
) -> None:
    page.goto(example)
    page.screenshot(path=tmp_path / "light.png")
    expect(page.get_by_role("heading", level=1)).to_have_text(
        "3 nodes will expire before being rotated"
    )
    for text in (
        "search-v7x4c",
        "shop-t5hzn",
        "than fit into",
        "parallelism to 2, the number of nodes that miss their rotation will be 0 instead of 2",
        "kubectl annotate",
    ):
        expect(page.get_by_role("article").get_by_text(text)).to_be_in_viewport()
    page.get_by_role("link", name="shop-t5hzn").click()
    expect(page.get_by_role("row", name="shop-t5hzn")).to_be_focused()


def test_the_mouse_and_the_keyboard_get_a_node_s_story(page: Page, example: str) -> None:
    page.goto(example)
    tip = page.get_by_role("tooltip")
    page.get_by_role("row", name="shop-9fq4d").hover()
    expect(tip).to_contain_text("Drain ends: Thu 2026-11-05 05:23 CET")
    page.get_by_label("Find").first.focus()
    for key, name in (("Tab", "v7x4c"), ("ArrowDown", "z5qhd"), ("End", "p2gls")):
        page.keyboard.press(key)
        expect(tip).to_contain_text(name)
    page.keyboard.press("Escape")
    expect(tip).to_be_hidden()
    page.keyboard.press("Tab")
    expect(page.locator(".nodes ~ .fold summary").first).to_be_focused()


def test_a_window_shows_the_phases_in_the_dark_and_paper_stays_white(
    page: Page, example: str, tmp_path: Path
) -> None:
    page.emulate_media(color_scheme="dark")
    page.goto(example)
    page.get_by_label("Zoom").first.select_option("Window of Tue 03 Nov 03:00")
    row = page.get_by_role("row", name="search-c9w2x")
    whole, surge, drain = (
        row.locator(part).evaluate("each => each.getBoundingClientRect().width")
        for part in ("svg", ".span.surge", ".span.drain")
    )
    assert [round(75 * width / whole) for width in (surge, drain)] == [5, 10]
    page.get_by_role("row", name="shop-q8lsg").hover()
    page.screenshot(path=tmp_path / "dark.png")
    expect(page.locator("body")).to_have_css("background-color", "rgb(17, 22, 29)")
    page.emulate_media(media="print")
    expect(page.locator("body")).to_have_css("background-color", "rgb(255, 255, 255)")
    expect(page.get_by_label("Zoom").first).to_be_hidden()
    page.set_viewport_size({"width": 1000, "height": 700})
    page.screenshot(path=tmp_path / "print.png", full_page=True)


def test_it_is_a_plain_table_without_scripts_and_fits_a_phone(
    browser: Browser, example: str
) -> None:
    with browser.new_context(
        java_script_enabled=False, viewport={"width": 390, "height": 800}
    ) as context:
        page = context.new_page()
        page.goto(example)
        table = page.get_by_role("table", name="The nodes of shop")
        expect(table.get_by_role("columnheader")).to_have_text(
            ["NodeClaim and Node", "When", "Outcome", "Deadline", "Details"]
        )
        expect(table.get_by_role("cell").nth(1)).to_have_text("expired")
        assert page.evaluate("document.documentElement.scrollWidth") == 390


def test_one_of_1000_nodes_is_found(page: Page, tmp_path: Path) -> None:
    page.goto(saved(tmp_path, *fleet(999, 60), node("kept", "90h", marks=KEPT), span="55d"))
    expect(page.locator(ROWS)).to_have_count(1000)
    page.screenshot(path=tmp_path / "large.png")
    page.get_by_label("Find").fill("api-0777")
    expect(page.locator(f"{ROWS} th")).to_have_text(["api-0777"])
    page.locator("[name=show]").select_option("Late nodes only")
    page.get_by_label("Find").fill("")
    expect(page.locator(f"{ROWS} th")).to_have_text(["kept"])


def test_names_stay_text(page: Page, tmp_path: Path) -> None:
    name = "<script>\"'></td><i>{{ 1 }}"
    world = (pool(name), node(name, "20h", of=name, marks=KEPT), pod(name, name))
    page.goto(saved(tmp_path, policy() | {"metadata": {"name": name}}, *world))
    page.locator(ROWS).hover()
    expect(page.locator(f"{ROWS} th")).to_have_text(name)
    expect(page.get_by_role("tooltip")).to_contain_text(name)
    assert (page.locator("script").count(), page.locator("i").count()) == (1, 0)


def test_the_live_page_follows_a_cluster_and_says_when_it_cannot(
    page: Page, tmp_path: Path
) -> None:
    with EmbeddedStage("live") as stage, ExitStack() as stack, ExitStack() as reachable:
        driver = begin(stage)
        driver.govern()
        api = reachable.enter_context(stage.cluster.api_server())
        flags = ("--kubeconfig", kubeconfig(tmp_path, api.url, {}), "--at", stage.now().isoformat())
        command = [sys.executable, "-c", PROGRAM, "page", *flags]
        server = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        stack.callback(server.terminate)
        assert server.stdout is not None
        page.goto(re.findall(r"http://127\.0\.0\.1:\d+/", server.stdout.readline())[0])
        expect(page.locator("header")).to_contain_text("Last read from the cluster at")
        page.get_by_label("Find").fill(driver.originals[0])
        page.evaluate("window.unreloaded = true")

        driver.ask_for(driver.originals[0])
        driver.placeholder()
        expect(page.locator("main")).to_contain_text(
            f"NodeClaim {driver.originals[0]} has been waiting for its successor"
        )
        expect(page.get_by_label("Find")).to_be_focused()
        expect(page.locator(f"{ROWS} th")).to_have_text(
            [re.compile(rf"^{driver.originals[0]} \S+$")]
        )
        assert page.evaluate("window.unreloaded")

        reachable.close()
        expect(page.get_by_role("alert")).to_contain_text("This page is out of date")
        page.screenshot(path=tmp_path / "live.png")
        server.terminate()
        expect(page.get_by_role("alert")).to_contain_text(
            "`noderotation page` command is not responding"
        )
