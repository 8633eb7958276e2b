"""An image that works at night and fails under load, with ``drift.soak`` and ``rotate --now``.

Three apps with two replicas each fill six nodes. The image arrives on Monday at 20:00, and there is a window
every night from 01:00 to 05:00.
"""

from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial

import pytest

from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.controllers.podstatus import ready, unready
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.scenarios.stage import Object, Ran
from tests.support.twin import catalogue, incidents
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival
from tests.support.twin.measures import OUTAGE, measure
from tests.support.twin.pager import HALTED
from tests.support.twin.playing import play
from tests.support.twin.situations import NEVER, NO_SOAK, app, minimal
from tests.support.twin.timeline import OWN_ALARM, Timeline, is_serving, is_work, node_of, time_of
from tests.support.twin.verdict import breaches

pytestmark = pytest.mark.long

LOAD = DAY + 9 * HOUR
PINNED = LOAD + 30 * MINUTE
WEAK_IMAGE = app(incidents.weak_image, repair=NEVER)
NEW_IMAGE = app(incidents.new_image, 20 * HOUR)


def run_of(*arrivals: Arrival, until: timedelta, soaks: bool = True) -> Timeline:
    webs = (Arrival(f"web-{n}", catalogue.web) for n in range(3))
    return play(minimal(*webs, *arrivals, until=until, drift={} if soaks else NO_SOAK))


def roll_back(it: App, image: str, results: list[Ran], *, deletes_pods: bool = False) -> None:
    """Pin the first image, and request the rollback. Run the printed deletions if ``deletes_pods``."""

    def request() -> None:
        ran = it.command("rotate", it.pool, "--image", image, "--now", "--yes")
        results.append(ran)
        for words in map(str.split, ran.output.splitlines() if deletes_pods else ()):
            if words[:2] == ["kubectl", "cordon"]:
                for node in words[2:]:
                    it.api.patch("Node", node, {"spec": {"unschedulable": True}})
            elif words[:3] == ["kubectl", "delete", "pod"]:
                for pod in words[5:]:
                    it.api.delete("Pod", pod, words[4])

    it.api.patch("KWOKNodeClass", it.pool, {"spec": {"image": "first"}})
    it.after(timedelta(seconds=5), request)


def images(run: Timeline) -> list[str]:
    return sorted(claim["status"]["imageID"] for claim in run.before("NodeClaim", run.cluster.end))


def our_pages(run: Timeline) -> list[str]:
    return [page.alert for page in run.pages if page.alert != OWN_ALARM]


def all_pods_serve(run: Timeline) -> bool:
    return all(is_serving(pod) for pod in run.before("Pod", run.cluster.end) if is_work(pod))


@pytest.fixture(scope="module")
def weak_image() -> Timeline:
    """Return a run in which the administrator rolls back at 09:30."""
    results: list[Ran] = []
    rollback = app(roll_back, PINNED, image="weak-image", results=results)
    run = run_of(WEAK_IMAGE, rollback, until=LOAD + 2 * HOUR)
    assert [ran.status for ran in results] == [0], results
    return run


def test_an_image_that_fails_under_load_is_on_one_node(weak_image: Timeline) -> None:
    assert len(weak_image.bad_nodes) == 1
    assert measure(weak_image)[OUTAGE] == 0
    assert weak_image.messages("WindowMissed") == []


def test_one_app_that_fails_under_load_causes_a_warning(weak_image: Timeline) -> None:
    assert our_pages(weak_image) == []
    assert weak_image.messages("MovedPodsFailing")


def test_one_command_rolls_the_image_back_by_day(weak_image: Timeline) -> None:
    assert images(weak_image) == ["first"] * 6
    assert all_pods_serve(weak_image)
    assert not weak_image.is_halted(weak_image.cluster.end, weak_image.cluster.pools[0])
    assert breaches(weak_image, weak_image) == []


@pytest.mark.slow_except("with the printed commands")
@pytest.mark.parametrize(
    "deletes_pods", [True, False], ids=["with the printed commands", "without"]
)
def test_dead_pods_under_closed_pdbs_do_not_stop_the_rollback(deletes_pods: bool) -> None:
    """Without a soak, the image is on all six nodes, and no Pod is Ready."""
    results: list[Ran] = []
    rollback = app(
        roll_back, PINNED, image="weak-image", results=results, deletes_pods=deletes_pods
    )
    run = run_of(
        WEAK_IMAGE, rollback, until=PINNED + (2 if deletes_pods else 8) * HOUR, soaks=False
    )
    assert len(run.bad_nodes) == 6
    assert results[0].output.count("kubectl delete pod -n web-") == 3
    assert "Consolidation is not paused" not in results[0].output
    assert images(run) == ["first"] * 6
    assert all_pods_serve(run)


def load_by_day(it: App) -> None:
    """From 09:00 to 17:00, no Pod is Ready on the nodes that are newer than the first ones."""
    first = {name_of(node) for node in it.api.find("Node")}

    def change(to: Callable[[Object, datetime], None]) -> None:
        for pod in it.api.find("Pod"):
            if is_work(pod) and node_of(pod) not in first:
                it.annotate(pod, READY_AFTER, "never" if to is unready else None)
                it.change_status(pod, to)

    it.daily(9 * HOUR, partial(change, unready))
    it.daily(17 * HOUR, partial(change, ready))


def test_an_image_whose_pods_recover_by_night_gains_a_node_a_night_until_two_apps_fail() -> None:
    run = run_of(app(load_by_day, 19 * HOUR), NEW_IMAGE, until=4 * DAY + 6 * HOUR)
    assert sorted((drain.at - MONDAY).days for drain in run.drains if drain.rotated) == [1, 2]
    assert our_pages(run) == [HALTED]


def lose_a_database(it: App) -> None:
    """Both replicas of the app that has moved fail, one of them on an old node."""
    pods = [pod for pod in it.api.find("Pod") if is_work(pod)]
    moved = max(pods, key=time_of)
    for pod in pods:
        if namespace_of(pod) == namespace_of(moved):
            it.hang(pod)


def test_a_good_image_is_rolled_out_in_the_second_night_although_an_app_fails_everywhere() -> None:
    run = run_of(NEW_IMAGE, app(lose_a_database, LOAD), until=2 * DAY + 6 * HOUR)
    nights = sorted((drain.at - MONDAY).days for drain in run.drains if drain.rotated)
    assert nights[:4] == [1, 2, 2, 2]
    assert our_pages(run) == []
