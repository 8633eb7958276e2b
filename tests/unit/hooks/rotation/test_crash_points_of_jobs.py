"""A fault at any write of a sync that closes or reopens a Node does not change the end.

The method is that of tests/unit/hooks/rotation/test_crash_points.py.
"""

import pytest

from hooks import names
from tests.support.api.live import NODE, POD
from tests.support.journeys.arrivals import recorded, strike
from tests.support.journeys.happenings import announced, both, delete_policy, freeze, on, suspend
from tests.support.journeys.mishaps import Fault, Journey, Run
from tests.support.journeys.safety_journeys import BREAK_PODS, closes, one_node, unproven
from tests.support.journeys.stage import Stage
from tests.support.journeys.surroundings import later
from tests.support.objects import scene
from tests.support.objects.job_worlds import busy, closed_nodes, job_pod
from tests.support.objects.world import NOW, World

CLOSED, REOPENED = names.NODE_CLOSED, names.NODE_REOPENED


def finish_job(run: Run) -> None:
    del run.cluster.objects[POD]["default/job-n0"]


def waiting_behind_a_rotation() -> World:
    world, waiting = one_node(), busy()
    world.policies[0]["spec"]["jobs"] = {}
    world.claims += waiting.claims
    world.nodes += waiting.nodes
    world.pods.append(job_pod("n0"))
    return unproven(world)


def by_default() -> World:
    world = busy()
    del world.policies[0]["spec"]["jobs"]
    return world


def cooling_down() -> World:
    """Return a world whose node stays closed after its Job, because a cooldown lasts two more minutes."""
    world = busy()
    scene.mark(world.pool, last_rotation_at="2026-11-29T19:52:00Z")
    return world


def is_protected(stage: Stage) -> bool:
    return names.DO_NOT_DISRUPT in stage.notes(stage.objects[NODE]["node-n0"])


def is_a_minute_later(stage: Stage) -> bool:
    return stage.now >= later(NOW, 60)


JOURNEYS = {
    Journey(
        "the default policy waits",
        by_default,
        on(both(announced(CLOSED), is_protected), finish_job),
    ): [CLOSED],
    Journey(
        "the protection outlasts the Job",
        cooling_down,
        (
            *on(both(announced(CLOSED), is_protected), finish_job),
            *on(both(is_a_minute_later, is_protected), freeze),
        ),
    ): [CLOSED, REOPENED],
    Journey("the Job finishes", busy, on(announced(CLOSED), finish_job)): [CLOSED],
    Journey("the user freezes", busy, on(announced(CLOSED), freeze)): [CLOSED, REOPENED],
    Journey("the policy goes", busy, on(announced(CLOSED), delete_policy)): [CLOSED, REOPENED],
    Journey(
        "the NodePool is halted",
        waiting_behind_a_rotation,
        (*BREAK_PODS, *on(announced(REOPENED), suspend), *on(closes(2), delete_policy)),
    ): [CLOSED, REOPENED, CLOSED, REOPENED],
}
every_journey = pytest.mark.parametrize("journey", JOURNEYS, ids=lambda each: each.name)


@every_journey
def test_an_undisturbed_journey_reports_each_change_once_and_leaves_no_mark(
    journey: Journey,
) -> None:
    run = recorded(journey)[0]
    reasons = [event["reason"] for event in run.cluster.events.values()]
    assert [reason for reason in reasons if reason in {CLOSED, REOPENED}] == JOURNEYS[journey]
    assert (run.forestalled, closed_nodes(run.cluster)) == ((), [])
    assert names.CLOSED not in str(run.cluster.objects[NODE])
    assert "do-not-disrupt" not in str(run.cluster.objects[NODE])


@pytest.mark.slow_except("the user freezes")
@every_journey
def test_wherever_a_fault_strikes_the_end_is_the_same(journey: Journey) -> None:
    passes = [
        passed
        for passed in recorded(journey)[1]
        if any(point.kind.endswith(("CloseNode", "ReopenNode", CLOSED)) for point in passed.points)
    ]
    assert len(passes) >= 2
    faults = ((each, point, fault) for each in passes for point in each.points for fault in Fault)
    assert [line for fault in faults for line in strike(*fault)] == []
