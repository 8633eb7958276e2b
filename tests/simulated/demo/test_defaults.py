"""The demo without flags shows a policy with only windows, and ends with the way back."""

import re

import pytest

from hooks.protocol.karpenter import parse_nodepool
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.comparison import measure
from noderotation.simulator.demo.moveverdict import every_pod_came_back
from noderotation.simulator.demo.progress import Progress
from noderotation.simulator.demo.run import WATCH_NIGHT, WATCH_WAY_BACK
from noderotation.simulator.demo.view import picture
from noderotation.simulator.verdict.budgets import budgets_there
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.singletons import singletons_there
from tests.support.checkout import ROOT
from tests.support.simulator.demo.consoles import console, written
from tests.support.simulator.demo.runs import LONGEST, Ran, run

pytestmark = [pytest.mark.slow, pytest.mark.timeout(2 * LONGEST)]


@pytest.fixture(scope="module")
def ran(tmp_path_factory: pytest.TempPathFactory) -> Ran:
    return run(tmp_path_factory.mktemp("defaults"))


def test_it_passes_with_only_a_selector_and_windows(ran: Ran) -> None:
    assert (ran.status, ran.stderr) == (0, "")
    assert list(manifests.policy()["spec"]) == ["nodePoolSelector", "maintenanceWindows"]
    last = {one.kind: one.object for one in ran.changes}
    assert parse_nodepool(last["NodePool"]).drift_is_held


def test_a_night_without_faults_comes_before_the_way_back(ran: Ran) -> None:
    night, way_back = " ".join(ran.stdout.split()).split(WATCH_WAY_BACK)
    assert night.startswith(WATCH_NIGHT)
    assert "Injected fault" not in night
    assert night.count("The moved Pods are Ready, so Karpenter now removes") == manifests.SIZE
    old = re.findall(r"starts to rotate node (\S+),", way_back)[0]
    steps = [f"removed from node {old}", "is not Ready", "MoveReturned", f"is Ready on node {old}"]
    assert sorted(steps, key=way_back.index) == steps
    assert "kwok" not in way_back


def test_the_summary_fits_on_one_screen_and_says_where_to_go_next(ran: Ran) -> None:
    summary = ran.stdout[ran.stdout.index("PASS: ") :]
    assert len(summary.splitlines()) < 24
    assert max(map(len, ran.stdout.splitlines())) <= 80
    assert "`noderotation demo --scenario faults`" in summary
    (page,) = re.findall(r"docs/\S+\.md", summary)
    assert (ROOT / page).is_file()


def test_the_comparison_counts_neither_a_move_nor_an_empty_successor_as_harm(ran: Ran) -> None:
    figures = measure(ran.changes, schedule.ONE_WINDOW)
    assert (figures.drained_in_window, figures.drained_without_replacement) == (manifests.SIZE, 0)
    assert (figures.bad_image_drains, figures.bad_image_unavailable_pods) == (0, 1)


def test_the_page_lasts_until_the_nodes_would_expire(ran: Ran) -> None:
    page = ran.history.with_name("noderotation-demo.html").read_text(encoding="utf-8")
    assert "contains 12 rotations" in page
    assert "12 would expire" in page


def test_the_live_view_shows_the_expiry_and_the_move_within_80_by_24(ran: Ran) -> None:
    progress = Progress(manifests.POOL, schedule.ONE_WINDOW, schedule.BEGIN)
    progress.headline = WATCH_NIGHT
    for change in ran.changes:
        progress.see(change)
        if progress.messages and " is removed from " in progress.messages[-1].text:
            break
    on = console(terminal=False)
    on.print(picture(progress, 24, 80))
    assert len(written(on).splitlines()) < 24
    assert re.search(r"expires +state.*\n.*Sun 08:00 Pods are moving", written(on))


def test_a_pod_that_does_not_come_back_fails_the_verdict(ran: Ran) -> None:
    changes = ran.changes
    returned = next(one for one in changes if one.object.get("reason") == "MoveReturned")
    stuck = Case([one for one in changes if one.revision < returned.revision], manifests.POOL)
    assert "the Pod was not Ready on its old node before the rollback" in every_pod_came_back(stuck)


def test_moves_without_budgets_and_services_fail_the_verdict(ran: Ran) -> None:
    omitted = {"PodDisruptionBudget", "EndpointSlice"}
    night = [one for one in ran.night if one.kind not in omitted]
    case = Case(night, manifests.POOL)
    assert (len(budgets_there(case)), len(singletons_there(case))) == (manifests.SIZE, 1)
