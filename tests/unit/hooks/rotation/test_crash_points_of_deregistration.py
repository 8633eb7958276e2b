"""A fault at any write of a deregistration does not change the end, and leaves no Node excluded.

The method is that of tests/unit/hooks/rotation/test_crash_points.py.
"""

import pytest

from hooks import names
from hooks.rotation.model.decision import Step
from tests.support.journeys.arrivals import recorded, strike
from tests.support.journeys.happenings import abort, always, delete_policy, freeze, on, unanchor
from tests.support.journeys.mishaps import Fault, Journey
from tests.support.objects.load_balancers import exclusion, expose, is_waiting, set_label, world
from tests.support.objects.pulls import suspend

UNCHANGED = {Step.DRAINING, Step.COMPLETED, Step.IDLE}
"""The steps that a deregistration does not change. The other crash-point tests strike at them."""
STARTED, ABORT = names.DEREGISTRATION_STARTED, on(is_waiting, abort, suspend)
JOURNEYS = {
    Journey("the wait ends", world): ([STARTED, "RotationCompleted"], None),
    Journey("the user aborts", world, ABORT): ([STARTED, "RotationFailed"], None),
    Journey("the label is the user's", world, (*on(always, set_label("true")), *ABORT)): (
        [STARTED, "RotationFailed"],
        "true",
    ),
    Journey("the policy is lost", world, on(is_waiting, delete_policy)): (
        [STARTED, "GovernanceLost"],
        None,
    ),
    Journey("the rotation is lost", world, on(is_waiting, unanchor, suspend)): ([STARTED], None),
    Journey("the pool is frozen", world, on(is_waiting, freeze)): ([STARTED], None),
    Journey("a Service needs the node", world, on(always, expose({"node-old": True}))): (
        [names.DEREGISTRATION_SKIPPED, "RotationCompleted"],
        None,
    ),
}
every_journey = pytest.mark.parametrize("journey", JOURNEYS, ids=lambda each: each.name)


@every_journey
def test_an_undisturbed_journey_reports_its_course_and_leaves_no_label(journey: Journey) -> None:
    cluster = recorded(journey)[0].cluster
    reasons = [event["reason"] for event in cluster.events.values()]
    assert (reasons, exclusion(cluster)) == JOURNEYS[journey]


@pytest.mark.long
@pytest.mark.slow_except("the policy is lost")
@every_journey
def test_wherever_a_fault_strikes_the_end_is_the_same(journey: Journey) -> None:
    passes = [each for each in recorded(journey)[1] if each.decision.step not in UNCHANGED]
    faults = ((each, point, fault) for each in passes for point in each.points for fault in Fault)
    assert [line for fault in faults for line in strike(*fault)] == []
