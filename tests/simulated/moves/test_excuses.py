"""A new version, an earlier crash, a slow past or a long grace period must not hide a bad node."""

from collections.abc import Callable

import pytest

from noderotation.simulator.cluster.controllers.kubelets import OOM_AFTER, READY_AFTER, STOP_AFTER
from noderotation.simulator.cluster.controllers.podstatus import oom_killed
from tests.support.moves.nights import (
    ABOUT_THE_TIMEOUT,
    BAD_IMAGE,
    DATABASE,
    NEW_IMAGE,
    OPENS,
    abort,
    at,
    events,
    evictions,
    hosts,
    night,
    old_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
)
from tests.support.moves.troubles import (
    CONSOLIDATING,
    FREEZE,
    WEB,
    on_new_nodes,
    release,
    restarts,
    single,
    without_image,
)
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, Arrival

pytestmark = pytest.mark.long

LEAKING_IMAGE = NEW_IMAGE, on_new_nodes(OOM_AFTER, "2m")


def test_a_change_that_was_pending_before_the_move_is_no_new_version() -> None:
    def change(it: App) -> None:
        on_delete = {"type": "OnDelete", "rollingUpdate": None}
        it.change("StatefulSet", updateStrategy=on_delete, template=it.new_version())

    run = night(DATABASE, Arrival("db", change, 10 * MINUTE), BAD_IMAGE)
    assert (len(evictions(run)), hosts(run, "db")) == (2, old_nodes(run))


def test_a_release_goes_back_from_a_node_on_which_the_scout_has_failed_too() -> None:
    run = night(WEB, DATABASE, BAD_IMAGE, release("db", "StatefulSet", "1s", HOUR + 5 * MINUTE))
    assert hosts(run, "db") == old_nodes(run)
    assert seconds_down(run) < ABOUT_THE_TIMEOUT


def test_one_earlier_crash_explains_no_crash_loop() -> None:
    run = night(DATABASE, restarts("db", 1, 10 * MINUTE), *LEAKING_IMAGE)
    assert hosts(run, "db") == old_nodes(run)


def test_a_single_pod_that_was_slow_on_one_image_still_goes_back_from_another() -> None:
    def slow_night(it: App) -> None:
        it.after(5 * HOUR, it.watch("Pod", "ADDED", lambda p: it.annotate(p, READY_AFTER, "1h")))

    bad_image = BAD_IMAGE._replace(after=12 * HOUR)
    run = night(DATABASE, Arrival("db", slow_night, 20 * MINUTE), bad_image, until=DAY + 2 * HOUR)
    assert hosts(run, "db") == old_nodes(run)


def test_a_grace_period_of_a_week_delays_a_return_only_while_the_old_pod_uses_it() -> None:
    web = service("web", 2, annotations={STOP_AFTER: "5m"}, terminationGracePeriodSeconds=604800)
    run = night(web, BAD_IMAGE)
    assert (events(run, "MoveReturned")[0] - evictions(run)[0][0]) // MINUTE == 20


def test_single_pods_do_not_go_down_together_if_only_the_scouts_image_can_be_pulled() -> None:
    apps = [f"db-{n}" for n in range(3)]
    run = night(WEB, *map(single, apps), without_image(*apps))
    assert 0 < seconds_down(run) < ABOUT_THE_TIMEOUT


def test_slow_single_pods_start_side_by_side() -> None:
    run = night(WEB, *(single(f"db-{n}", {READY_AFTER: "10m"}) for n in range(3)))
    assert run.drains[0].at - OPENS < 15 * MINUTE


@pytest.mark.parametrize("stop", [FREEZE, abort], ids=["freeze", "abort"])
def test_a_stop_does_not_leave_the_only_working_pod_to_consolidation(
    stop: Callable[[App], None],
) -> None:
    apps = WEB, service("gone"), without_image("gone")
    run = night(*apps, at(HOUR + 5 * MINUTE, stop), like=CONSOLIDATING, until=4 * HOUR)
    assert (hosts(run, "gone"), seconds_down(run)) == (old_nodes(run), 0)


def test_two_apps_that_stumble_together_do_not_condemn_a_good_image() -> None:
    def lose_the_database(it: App) -> None:
        for pod in it.pods():
            it.hang(pod)

    apps = [single("a"), single("b")]
    hiccups = [Arrival(each.name, lose_the_database, HOUR + 4 * MINUTE) for each in apps]
    run = night(*apps, *hiccups, NEW_IMAGE, until=DAY + 2 * HOUR)
    assert (len(events(run, "MoveReturned")), remaining_old_nodes(run)) == (1, [])


def test_an_unsteady_pod_that_fails_for_good_during_the_soak_goes_back() -> None:
    hang = Arrival("db", lambda it: it.hang(it.pods()[0]), HOUR + 4 * MINUTE)
    pdb = {"maxUnavailable": 1, "unhealthyPodEvictionPolicy": "AlwaysAllow"}
    db = service("db", kind="StatefulSet", pdb=pdb)
    run = night(db, restarts("db", 3, 50 * MINUTE), NEW_IMAGE, hang)
    assert (len(evictions(run)), hosts(run, "db")) == (2, old_nodes(run))


def test_a_slow_pod_that_crashes_once_during_its_soak_gets_its_time_to_start_again() -> None:
    crash = Arrival("db", lambda it: it.change_status(it.pods()[0], oom_killed), HOUR + 28 * MINUTE)
    run = night(single("db", {READY_AFTER: "25m"}), NEW_IMAGE, crash, until=3 * HOUR)
    assert (events(run, "MoveReturned"), remaining_old_nodes(run)) == ([], [])
    assert seconds_down(run) // 60 == 50
