"""Every wait after a return ends: when its cause is gone, after a week, or when the node runs out of time."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks import names
from hooks.cluster import transport
from noderotation.simulator.cluster.controllers.images import UNREACHABLE_REGISTRIES
from noderotation.simulator.cluster.objects import annotations_of
from tests.support.moves.nights import (
    LAST_NIGHT,
    MOVE_FIRST,
    NEW_IMAGE,
    OPENS,
    at,
    at_the_end,
    change_policy,
    events,
    leftovers,
    night,
    on_own_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    unable_to_restart,
    with_features,
)
from tests.support.moves.waits import LONG_LIVED, has_open_page, without_image
from tests.support.twin import passing_faults as faults
from tests.support.twin.apps import REGISTRY, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, Arrival, Cluster
from tests.support.twin.measures import FORCED, measure
from tests.support.twin.playing import TwinStage
from tests.support.twin.timeline import DO_NOT_DISRUPT, Timeline

pytestmark = pytest.mark.long

FOR_DRIFT = with_features(LONG_LIVED, rotateDrifted=True)
WITH_DEADLINE = with_features(FOR_DRIFT, drift={"deadline": "36h"})
"""The image of Monday 00:20 reaches its deadline on Tuesday noon, so Wednesday's window is the next."""


def days_of(run: Timeline, reason: str) -> list[int]:
    return [(time - OPENS).days for time in events(run, reason)]


def traces(run: Timeline) -> list[str]:
    """Return what remains of returns at the end of the run."""
    marked = [e for e in at_the_end(run, "Node") if DO_NOT_DISRUPT in annotations_of(e)]
    marked += [e for e in at_the_end(run, "NodePool") if names.RETURNS in annotations_of(e)]
    return [*leftovers(run), *(each["kind"] for each in marked)]


@pytest.mark.slow
def test_a_node_is_tried_in_the_next_window_and_then_weekly() -> None:
    run = night(service("app"), without_image("app"), like=LONG_LIVED, until=16 * DAY)
    assert days_of(run, "MoveStarted") == [0, 1, 8, 15]
    assert seconds_down(run) == 0


@pytest.mark.slow
def test_a_weekly_window_is_never_skipped() -> None:
    like = replace(LONG_LIVED, days=("Mon",))
    run = night(service("app"), without_image("app"), like=like, until=15 * DAY)
    assert days_of(run, "MoveStarted") == [0, 7, 14]


def release(it: App) -> None:
    it.change("Deployment", template=it.new_version())


RELEASED = (service("app"), without_image("app", 2 * DAY), Arrival("app", release, 60 * HOUR))
"""After two returns, the app's team releases a fix on Wednesday noon."""


def test_after_a_release_by_day_the_next_window_rotates_the_node() -> None:
    run = night(*RELEASED, like=LONG_LIVED, until=3 * DAY + 2 * HOUR)
    assert (days_of(run, "MoveReturned"), traces(run)) == ([0, 1], [])
    assert events(run, "MoveStarted")[-1] < OPENS + 3 * DAY + 5 * MINUTE
    assert remaining_old_nodes(run) == []


def test_a_release_by_day_ends_the_page_for_an_expiry_at_once() -> None:
    run = night(*RELEASED, like=replace(MOVE_FIRST, lifetime=5 * DAY), until=62 * HOUR)
    assert [page.alert for page in run.pages] == ["NodeRotationMoveReturned"]
    assert (has_open_page(run), traces(run)) == (False, [])


def test_a_release_by_day_prevents_the_page_that_would_begin_that_evening() -> None:
    run = night(*RELEASED, like=replace(MOVE_FIRST, lifetime=138 * HOUR), until=70 * HOUR)
    assert (run.pages, traces(run)) == ([], [])


def test_a_nodepool_that_only_waits_reads_only_its_failed_workload_between_the_windows(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    calls: list[transport.Request] = []
    call_api = TwinStage.call_api

    def counted(stage: TwinStage, request: transport.Request) -> transport.Response:
        # The history has its own heartbeat.
        if "/nodeinventories" not in request.url and stage.now() > OPENS + 5 * HOUR:
            calls.append(request)
        return call_api(stage, request)

    monkeypatch.setattr(TwinStage, "call_api", counted)
    run = night(service("app"), without_image("app"), like=LONG_LIVED, until=DAY)
    assert "NodePool" in traces(run)
    assert {each.method for each in calls} == {"GET"}
    assert [each.url for each in calls if "/namespaces/app/" not in each.url] == []


def test_a_release_also_ends_the_wait_after_a_return_that_has_closed_its_successor() -> None:
    outage = at(50 * MINUTE, faults.registry_outage, lasts=40 * MINUTE)
    run = night(service("app", 2), outage, Arrival("app", release, 2 * HOUR), until=4 * HOUR)
    assert days_of(run, "MoveReturned") == [0]
    assert (len(remaining_old_nodes(run)), traces(run)) == (0, [])


def test_deleting_the_workload_ends_the_wait() -> None:
    def delete(it: App) -> None:
        it.api.delete("Deployment", it.name, it.name)

    arrivals = (service("app"), service("web", 2), without_image("app"))
    run = night(*arrivals, Arrival("app", delete, 36 * HOUR), like=LONG_LIVED, until=51 * HOUR)
    assert (remaining_old_nodes(run), traces(run)) == ([], [])


def test_one_repair_does_not_end_the_wait_for_another_workload() -> None:
    def delete(it: App) -> None:
        it.api.delete("Deployment", it.name, it.name)

    broken = (service("a"), without_image("a"), service("b"), without_image("b"))
    run = night(service("web", 2), *broken, Arrival("a", delete, 3 * HOUR), until=4 * HOUR)
    assert run.moves[0].failed == {"a", "b"}
    returns = annotations_of(at_the_end(run, "NodePool")[0])[names.RETURNS]
    assert '["b","Deployment","b"]' in returns
    assert '["a","Deployment","a"]' not in returns


def test_a_pod_that_has_started_on_another_node_ends_the_wait() -> None:
    def scale(it: App) -> None:
        it.change("Deployment", replicas=2)

    app = service("app", cpu="2500m")
    arrivals = (app, without_image("app", 30 * HOUR), Arrival("app", scale, 36 * HOUR))
    run = night(*arrivals, like=LONG_LIVED, until=51 * HOUR)
    assert (remaining_old_nodes(run), traces(run)) == ([], [])


def test_all_nodes_are_rotated_if_the_registry_is_down_as_their_last_window_begins() -> None:
    def fail(it: App) -> None:
        it.after(50 * MINUTE, it.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY))

    run = night(*on_own_nodes(4), at(50 * MINUTE, fail), like=LAST_NIGHT, until=5 * HOUR)
    assert events(run, "MoveReturned")
    assert (remaining_old_nodes(run), traces(run), seconds_down(run)) == ([], [], 0)


def test_the_back_off_in_the_last_window_doubles() -> None:
    run = night(service("app"), without_image("app"), like=LAST_NIGHT, until=5 * HOUR)
    returns = events(run, "MoveReturned")
    waits = [
        start - end for end, start in zip(returns, events(run, "MoveStarted")[1:], strict=False)
    ]
    assert [wait // (10 * MINUTE) for wait in waits] == [3, 6]


def test_the_last_window_takes_a_statefulset_without_its_image_down_only_once() -> None:
    database = service("db", kind="StatefulSet")
    run = night(database, without_image("db"), like=LAST_NIGHT, until=5 * HOUR)
    assert len(run.moves) == 1
    assert seconds_down(run) < 20 * 60


def test_a_newer_image_ends_the_return_of_a_bad_one_without_a_command() -> None:
    arrivals = (*on_own_nodes(2), at(20 * MINUTE, faults.bad_image, lasts=36 * HOUR))
    run = night(*arrivals, like=FOR_DRIFT, until=2 * DAY + 3 * HOUR)
    assert "The successor has the new image bad." in run.messages("MoveReturned")[0]
    assert (run.commands, len(remaining_old_nodes(run)), traces(run)) == ([], 0, [])


def test_an_image_that_is_repaired_during_the_last_window_is_used_in_that_window() -> None:
    bad = at(20 * MINUTE, faults.bad_image, lasts=150 * MINUTE)
    run = night(*on_own_nodes(3, "StatefulSet"), bad, like=LAST_NIGHT, until=5 * HOUR)
    assert len(events(run, "MoveReturned")) == 2
    assert (run.commands, len(remaining_old_nodes(run)), has_open_page(run)) == ([], 0, False)


def test_looking_for_that_repair_moves_no_pod() -> None:
    bad = at(20 * MINUTE, faults.bad_image, lasts=99 * DAY)
    run = night(*on_own_nodes(3, "StatefulSet"), bad, like=LAST_NIGHT, until=6 * HOUR)
    assert len(run.moves) == 2
    assert 0 < len(events(run, "RotationPostponed")) <= 6
    assert len(at_the_end(run, "NodeClaim")) == 3


@pytest.mark.slow
def test_a_revision_at_fault_is_tried_weekly_whatever_the_drift_deadline() -> None:
    bad = at(20 * MINUTE, faults.bad_image, lasts=99 * DAY)
    run = night(*on_own_nodes(3, "StatefulSet"), bad, like=WITH_DEADLINE, until=8 * DAY)
    assert sorted(set(days_of(run, "MoveReturned"))) == [0, 7]
    assert len(remaining_old_nodes(run)) == 3


@pytest.mark.slow
def test_the_drift_deadline_begins_the_count_of_attempts_again() -> None:
    arrivals = (service("app"), without_image("app"), NEW_IMAGE)
    run = night(*arrivals, like=WITH_DEADLINE, until=11 * DAY)
    assert days_of(run, "MoveStarted") == [0, 1, 2, 3, 10]
    assert seconds_down(run) == 0


ALWAYS_OPEN = replace(WITH_DEADLINE, hours=(0, 24))
HELD = service("held", kind="StatefulSet", pdb={"maxUnavailable": 0})


@pytest.mark.parametrize(
    ("like", "first", "last"),
    [(WITH_DEADLINE, 49 * HOUR, 52 * HOUR), (ALWAYS_OPEN, 36 * HOUR, 37 * HOUR)],
    ids=["nightly", "always open"],
)
def test_a_lasting_blocker_is_forced_in_the_first_window_after_the_drift_deadline(
    like: Cluster, first: timedelta, last: timedelta
) -> None:
    run = night(HELD, NEW_IMAGE, like=like, until=55 * HOUR)
    (drain,) = run.drains
    assert first < drain.at - (OPENS - HOUR) < last
    assert "drift.deadline" in run.messages("DisruptionNotAllowed")[0]
    assert "Drifted for longer than drift.deadline" in run.messages("LastChance")[0]


def test_without_a_drift_deadline_or_with_expire_that_blocker_stays() -> None:
    for like in (FOR_DRIFT, with_features(WITH_DEADLINE, safety={"onLastChance": "Expire"})):
        run = night(HELD, NEW_IMAGE, like=like, until=55 * HOUR)
        assert (run.drains, measure(run)[FORCED]) == ([], 0)


def test_a_workload_that_stays_down_pages_although_three_others_have_failed_before_it() -> None:
    others = [service(name, cpu="100m") for name in "abc"]
    faulty = (*map(without_image, "abc"), unable_to_restart("db"))
    database = service("db", kind="StatefulSet")
    run = night(service("web", 2), *others, database, *faulty, until=3 * HOUR)
    assert run.moves[0].failed == {"a", "b", "c", "db"}
    assert has_open_page(run)


@pytest.mark.parametrize("image", ["first", "newer"])
def test_another_image_does_not_end_the_page_for_a_workload_that_is_still_down(image: str) -> None:
    def set_image(it: App) -> None:
        it.api.patch("KWOKNodeClass", it.pool, {"spec": {"image": image}})

    # This PDB keeps the failed Pod from going back.
    database = service("db", kind="StatefulSet", pdb={"maxUnavailable": 1})
    bad = at(20 * MINUTE, faults.bad_image, lasts=99 * DAY)
    # The suspension keeps noderotation from repairing the node.
    changes = (at(5 * HOUR, change_policy, suspend=True), at(6 * HOUR, set_image))
    run = night(database, bad, *changes, like=FOR_DRIFT, until=8 * HOUR)
    assert seconds_down(run) > 6 * 3600
    assert has_open_page(run)
