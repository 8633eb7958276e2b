"""Every crash point of a rotation, found by going the journeys, not listed by hand.

For every step, every write in it (of the client and of the answer, and each Event that follows the
writes), and every fault there: the end is that of the undisturbed journey, and each transition is
announced and counted once. A point is taken where its step first makes just these writes before
another certain step; ``NODEROTATION_CRASH_POINTS=all`` takes every pass of every journey (two
minutes).
"""

from collections import Counter, defaultdict
from functools import cache

import pytest

from hooks import names
from hooks.rotation.model.decision import Step
from hooks.rotation.model.reasons import Reason
from tests.support.journeys.arrivals import LINES, SERIES, differences, ending, recorded, strike
from tests.support.journeys.catalogue import IN_LANES, JOURNEYS
from tests.support.journeys.mishaps import Fault, Journey, Run
from tests.support.journeys.move_journeys import MOVE_JOURNEYS
from tests.support.journeys.recording import BESIDE, STRAYS, TELL, Passed, Point
from tests.support.journeys.stage import CREATE, REMOVE, UPDATE
from tests.support.rotation.kinds_of_write import (
    CANDIDATE,
    CLAIM,
    EVENT,
    EVERY,
    FREEZE,
    PLACEHOLDER,
    REAP,
    UNFREEZE,
)

FLOOR = 200

BEGINNING = (
    names.ROTATION_STARTED,
    names.SURGE_CLAMP_BAND_EXCEEDED,
    Reason.SURGE_NOT_CREATED,
    Reason.SURGE_UNSCHEDULABLE,
)
CONDITIONS = (Reason.MALFORMED_STATE, Reason.POLICY_CONFLICT, Reason.STATIC_NODE_POOL)
CAN = {
    "stand-down": {UNFREEZE},
    "start": {UPDATE},
    "give-way": {UNFREEZE, UPDATE},
    "start-fallback": {UPDATE},
    "await-successor": {CLAIM, FREEZE, CREATE, REMOVE, *map(TELL.__add__, BEGINNING)},
    "decide-delete": {CLAIM, FREEZE, UPDATE},
    "delete": {FREEZE, CLAIM, CANDIDATE, PLACEHOLDER},
    "wait-again": {UPDATE, REMOVE},
    "begin-again": {UPDATE, REMOVE},
    "delete-without-successor": {CLAIM, CANDIDATE, TELL + Reason.FORCEFUL_FALLBACK},
    "withdraw-fallback": {CLAIM, UNFREEZE, UPDATE},
    "abort-fallback": {CLAIM, UNFREEZE, EVENT, UPDATE},
    "resume-delete": {FREEZE, CANDIDATE, PLACEHOLDER, UPDATE},
    "step-back": {CLAIM, UPDATE, REMOVE},
    "draining": {FREEZE, EVENT, UPDATE, REMOVE, TELL + Reason.DRAIN_STUCK},
    "completed": {UNFREEZE, EVENT, UPDATE, REMOVE},
    "vanished": {UNFREEZE, EVENT, UPDATE, REMOVE},
    "deleted-by-others": {UNFREEZE, EVENT, CLAIM, UPDATE, REMOVE},
    "roll-back": {CLAIM, REAP, UNFREEZE, EVENT, UPDATE, REMOVE},
    "retry": {EVENT, CLAIM, TELL + names.ROTATION_STARTED},
    "rest": {UNFREEZE, EVENT, UPDATE, REMOVE},
    "expired": {UNFREEZE, UPDATE, REMOVE},
    "governance-lost": {REAP, UNFREEZE, EVENT, CLAIM, UPDATE, REMOVE},
    STRAYS: {UNFREEZE, CLAIM},
    "idle": {UPDATE, REMOVE},
    BESIDE: {TELL + reason for reason in (*CONDITIONS, "PodsForced")},
}
"""What each step may write; idle removes what is left over.

The Events that follow all writes stand with the step that tells of them first; one that only tells
again what another has told has none of its own here.
"""


@cache
def points() -> dict[Journey, list[tuple[Passed, Point]]]:
    seen: set[object] = set()
    found: dict[Journey, list[tuple[Passed, Point]]] = defaultdict(list)
    for journey in JOURNEYS:
        passes = recorded(journey)[1]
        for passed, following in zip(passes, (*passes[1:], None), strict=True):
            kinds = tuple((point.step, point.kind) for point in passed.points)
            then = following.decision.step if following is not None else None
            what = (passed.decision.step, passed.decision.reason, kinds, then)
            if EVERY or what not in seen:
                found[journey] += [(passed, point) for point in passed.points]
            seen.add(what)
    return found


@pytest.mark.long
def test_the_journeys_take_every_step() -> None:
    journeys = (*JOURNEYS, *MOVE_JOURNEYS)
    taken = {passed.decision.step for journey in journeys for passed in recorded(journey)[1]}
    assert taken == {*Step}


def test_the_journeys_make_every_write_that_a_step_can_make() -> None:
    made = defaultdict(set)
    for journey in JOURNEYS:
        for passed in recorded(journey)[1]:
            for point in passed.points:
                made[point.step].add(point.kind)
    assert dict(made) == CAN


def test_there_are_many_crash_points(capsys: pytest.CaptureFixture[str]) -> None:
    found = [point for those in points().values() for _, point in those]
    number = len(found) * len(Fault)
    with capsys.disabled():
        print(f"\ncrash points: {len(found)} writes of {len(CAN)} steps,"
              f" {len(Fault)} faults: {number} combinations")  # fmt: skip
    assert number >= FLOOR


@pytest.mark.long
@pytest.mark.slow_except("surge", "fallback", "aborted", "preempted")
@pytest.mark.parametrize("journey", JOURNEYS, ids=lambda journey: journey.name)
def test_wherever_a_fault_strikes_the_end_is_the_same(journey: Journey) -> None:
    bad = [
        line
        for passed, point in points()[journey]
        for fault in Fault
        for line in strike(passed, point, fault)
    ]
    assert bad == []


@pytest.mark.long
@pytest.mark.slow_except(one_in=5)
@pytest.mark.parametrize("journey", JOURNEYS, ids=lambda journey: journey.name)
def test_replicas_that_take_turns_tell_and_count_the_same(journey: Journey) -> None:
    run = Run(journey)
    while not run.ended:
        run.fresh()
        run.round()
    assert list(differences(ending(recorded(journey)[0]), ending(run))) == []


@pytest.mark.parametrize("journey", JOURNEYS, ids=lambda journey: journey.name)
def test_an_undisturbed_journey_counts_each_transition_once(journey: Journey) -> None:
    run = recorded(journey)[0]
    end = ending(run)
    events = Counter(str(event["reason"]) for event in run.cluster.events.values())
    assert end["lines"] == {line: events[reason] for line, reason in LINES.items()}
    assert end["counted"] == {series: events[reason] for series, reason in SERIES.items()}


@pytest.mark.slow
@pytest.mark.parametrize("journey", IN_LANES, ids=lambda journey: journey.name)
def test_wherever_a_fault_strikes_either_lane_the_end_is_the_same(journey: Journey) -> None:
    passes = recorded(journey)[1]
    assert any(f"lane-2.{names.ACTIVE_ROTATION}" in each.before.cluster.notes() for each in passes)
    struck = (
        (passed, point, fault) for passed in passes for point in passed.points for fault in Fault
    )
    assert [line for each in struck for line in strike(*each)] == []
