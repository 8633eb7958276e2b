"""A fault at any write of a verification, a halt, a last chance or a drift probe does not change the end.

The method is that of tests/unit/hooks/rotation/test_crash_points.py. Syncs that make the same writes and
the same changes are struck only once; ``NODEROTATION_CRASH_POINTS=all`` strikes every sync.
"""

import json
from collections import Counter, defaultdict
from functools import cache

import pytest

from hooks import names
from hooks.rotation.checks.may_move.hazards import HAZARD_REASONS
from hooks.rotation.model.decision import Step
from tests.support.api.live import NODE
from tests.support.journeys.arrivals import differences, ending, lines_of, recorded, strike
from tests.support.journeys.mishaps import Fault, Journey, Run
from tests.support.journeys.recording import Passed
from tests.support.journeys.safety_journeys import OUTCOMES, SAFETY_JOURNEYS
from tests.support.rotation.kinds_of_write import EVERY

pytestmark = pytest.mark.long

MARKERS = (names.LAST_CHANCE, names.FOR_DRIFT, names.WAITING)
RECORDS = (
    names.MOVING,
    names.VERIFYING,
    names.TRIAL,
    names.VERIFICATION_FAILED,
    names.UNRECOVERED,
    names.DRIFT_PROBE,
)
PROGRESS = (
    "workloads",
    "canary",
    "recovered",
    "waiting",
    "failure",
    "closed",
    "ended",
    "looping",
)
"""The members of a record whose presence shows how far the record has advanced."""
WAITING = (Step.AWAIT_SUCCESSOR, Step.DRAINING)
"""The steps whose writes do not depend on the records. The other crash-point tests strike at them."""

every_journey = pytest.mark.parametrize("journey", SAFETY_JOURNEYS, ids=lambda each: each.name)


def safety_state(run: Run) -> frozenset[str]:
    """Return the NodePool's safety annotations in all lanes, as in "verifying workloads canary"."""
    found = set()
    for key, value in run.cluster.notes().items():
        name = key.rpartition("/")[2]
        if key.endswith(RECORDS):
            found.add(" ".join((name, *(each for each in PROGRESS if each in json.loads(value)))))
        elif key.endswith(MARKERS):
            found.add(name)
    return frozenset(found)


@cache
def syncs_to_strike() -> dict[Journey, list[Passed]]:
    seen: set[object] = set()
    found: dict[Journey, list[Passed]] = defaultdict(list)
    for journey in SAFETY_JOURNEYS:
        end, passes = recorded(journey)
        for passed, after in zip(passes, (*(p.before for p in passes[1:]), end), strict=True):
            step, was, now = passed.decision.step, safety_state(passed.before), safety_state(after)
            kinds = tuple(point.kind for point in passed.points)
            reason = passed.decision.reason if was == now else None
            what = (step, reason, kinds, was ^ now)
            skips = reason in HAZARD_REASONS
            matters = was != now or skips or (bool(was) and step not in WAITING)
            if kinds and (EVERY or (matters and what not in seen)):
                found[journey].append(passed)
                seen.add(what)
    return found


@every_journey
def test_an_undisturbed_journey_reports_its_course_and_leaves_nothing(journey: Journey) -> None:
    run = recorded(journey)[0]
    reasons = [str(event["reason"]) for event in run.cluster.events.values()]
    assert tuple(reason for reason in reasons if reason in OUTCOMES) == SAFETY_JOURNEYS[journey]
    assert run.forestalled == ()
    assert ending(run)["lines"] == {
        line: Counter(reasons)[each] for line, each in lines_of(run).items()
    }
    # Only the warning about a drift loop lasts, and a trial until its day is over.
    assert safety_state(run) <= {"drift-probe looping", "trial"}
    nodes = run.cluster.objects[NODE]
    assert [name for name in nodes if names.SURGE_FOR in run.cluster.notes(nodes[name])] == []


def test_faults_strike_in_every_state_of_every_record() -> None:
    struck = (passed for passes in syncs_to_strike().values() for passed in passes)
    assert {state for passed in struck for state in safety_state(passed.before)} >= {
        "moving workloads",
        "moving workloads canary",
        "verifying workloads",
        "verifying workloads canary",
        "verifying workloads canary recovered",
        "verifying",
        "trial",
        "verification-failed workloads closed",
        "verification-failed workloads",
        "verification-failed workloads failure",
        "verifying workloads waiting",
        "waiting",
        "unrecovered",
        "last-chance",
        "for-drift",
        "drift-probe",
        "drift-probe looping",
    }


@pytest.mark.slow_except("the workloads recover", "the drift vanishes during the surge")
@every_journey
def test_wherever_a_fault_strikes_the_end_is_the_same(journey: Journey) -> None:
    passes = syncs_to_strike()[journey]
    assert passes
    faults = ((each, point, fault) for each in passes for point in each.points for fault in Fault)
    assert [line for fault in faults for line in strike(*fault)] == []


@pytest.mark.slow
@every_journey
def test_replicas_that_take_turns_report_and_count_the_same(journey: Journey) -> None:
    run = Run(journey)
    while not run.ended:
        run.fresh()
        run.round()
    assert list(differences(ending(recorded(journey)[0]), ending(run))) == []
