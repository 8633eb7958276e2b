"""A fault at any write of a pre-pull does not change the end, and leaves no pre-pull Pod behind.

The method is that of tests/unit/hooks/rotation/test_crash_points.py.
"""

from functools import partial

import pytest

from hooks import names
from hooks.rotation.model.decision import Step
from tests.support.api.live import POD
from tests.support.journeys.arrivals import recorded, strike
from tests.support.journeys.happenings import abort, always, announced, delete_policy, on
from tests.support.journeys.mishaps import Fault, Journey
from tests.support.objects.pulls import (
    PULLER,
    is_pulling,
    kubelet_reports,
    not_found,
    suspend,
    world,
)

pytestmark = pytest.mark.long

WITHOUT_PRE_PULL = {Step.DECIDE_DELETE, Step.DRAINING, Step.COMPLETED, Step.IDLE}
"""The steps that a pre-pull does not change. The other crash-point tests strike at them."""
strict = partial(world, failurePolicy="Fail")
REFUSED, ENDLESS = on(always, kubelet_reports(not_found())), on(always, kubelet_reports(None))
GIVE_UP = on(announced(names.PRE_PULL_FAILED), suspend)
JOURNEYS = {
    Journey("the images are pulled", strict): [names.PRE_PULL_COMPLETED, "RotationCompleted"],
    Journey("a failure is ignored", world, REFUSED): [names.PRE_PULL_FAILED, "RotationCompleted"],
    Journey("a failure rolls back", strict, (*REFUSED, *GIVE_UP)): [
        names.PRE_PULL_FAILED,
        "RotationFailed",
    ],
    Journey("the user aborts", strict, (*ENDLESS, *on(is_pulling, abort, suspend))): [
        "RotationFailed"
    ],
    Journey("the policy is lost", strict, (*ENDLESS, *on(is_pulling, delete_policy))): [
        "GovernanceLost"
    ],
}
every_journey = pytest.mark.parametrize("journey", JOURNEYS, ids=lambda each: each.name)


@every_journey
def test_an_undisturbed_journey_reports_its_course_and_leaves_no_pod(journey: Journey) -> None:
    run, passes = recorded(journey)
    assert [event["reason"] for event in run.cluster.events.values()] == JOURNEYS[journey]
    assert any(is_pulling(each.before.cluster) for each in passes)
    assert PULLER not in run.cluster.objects[POD]


@pytest.mark.slow_except("the policy is lost")
@every_journey
def test_wherever_a_fault_strikes_the_end_is_the_same(journey: Journey) -> None:
    passes = [each for each in recorded(journey)[1] if each.decision.step not in WITHOUT_PRE_PULL]
    faults = ((each, point, fault) for each in passes for point in each.points for fault in Fault)
    assert [line for fault in faults for line in strike(*fault)] == []
