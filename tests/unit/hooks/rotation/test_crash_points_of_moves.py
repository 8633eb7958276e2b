"""A fault at any write of a move or of a return does not change the end, and neither does an old request.

The method is that of tests/unit/hooks/rotation/test_crash_points.py. Syncs that make the same writes are
struck only once; ``NODEROTATION_CRASH_POINTS=all`` strikes every sync.
"""

from collections import defaultdict
from functools import cache

import pytest

from hooks import names
from hooks.rotation.model.decision import Step
from tests.support.api import live
from tests.support.journeys.arrivals import differences, ending, recorded, strike, without
from tests.support.journeys.mishaps import Fault, Journey, Run
from tests.support.journeys.move_journeys import MOVE_JOURNEYS, OUTCOMES, Outcome
from tests.support.journeys.recording import Passed
from tests.support.journeys.stage import UPDATE
from tests.support.objects.rollouts import SINGLE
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

EVICT, UNDO, CLOSE, REOPEN = "EvictPods", "UndoRestarts", "CloseNode", "ReopenNode"
CAN = {
    Step.BEGIN_MOVE: {EVENT, CLAIM, PLACEHOLDER},
    Step.MOVE_PODS: {CLAIM, FREEZE, UNFREEZE, UNDO, CLOSE, REOPEN, EVICT, UPDATE},
    Step.GO_BACK: {CLAIM, CLOSE, UNFREEZE, UNDO, EVICT, UPDATE},
    Step.STOP_MOVE: {CLAIM, UNFREEZE, UNDO, REOPEN, UPDATE},
    Step.END_MOVE: {REAP, UNFREEZE, EVENT, CLAIM, UPDATE},
    Step.NEXT_ROUND: {CLAIM, UPDATE},
    Step.DELETE: {CLAIM, CANDIDATE},
    Step.GOVERNANCE_LOST: {UNDO},
    Step.STAND_DOWN: {UNDO, REOPEN, CLAIM},
    Step.DELETED_BY_OTHERS: {REOPEN},
}
"""The writes of each step at which a fault must strike."""
STRUCK_ELSEWHERE = (Step.START, Step.AWAIT_SUCCESSOR, Step.DRAINING, Step.COMPLETED, Step.ROLL_BACK)
"""The steps whose writes do not depend on a move."""
DELAYED = (
    "a failed scout is sent back",
    "a failed restart is undone",
    "an abort in mid-move",
    "the NodePool is deleted in mid-move",
    "the node expires in mid-move",
    "a scout and its soak",
    "two rounds",
)
"""The journeys that are also gone with out-of-date requests. ``make search`` tries many more orders."""

every_journey = pytest.mark.parametrize("journey", MOVE_JOURNEYS, ids=lambda each: each.name)
some_journeys = pytest.mark.parametrize(
    "journey", [each for each in MOVE_JOURNEYS if each.name in DELAYED], ids=lambda each: each.name
)


@cache
def syncs_to_strike() -> dict[Journey, list[Passed]]:
    seen: set[object] = set()
    found: dict[Journey, list[Passed]] = defaultdict(list)
    for journey in MOVE_JOURNEYS:
        writing = [passed for passed in recorded(journey)[1] if passed.points]
        for passed in writing:
            decision = passed.decision
            kinds = tuple(point.kind for point in passed.points)
            what = (decision.step, decision.reason, kinds)
            if EVERY or (what not in seen and decision.step not in STRUCK_ELSEWHERE):
                found[journey].append(passed)
            seen.add(what)
    return found


@every_journey
def test_an_undisturbed_journey_has_its_outcome(journey: Journey) -> None:
    run = recorded(journey)[0]
    reasons = [str(event["reason"]) for event in run.cluster.events.values()]
    found = Outcome(
        events=tuple(reason for reason in reasons if reason in OUTCOMES),
        claims=tuple(name for name in ("old", "new") if name in run.cluster.objects[live.CLAIM]),
        evictions=run.cluster.evicted,
    )
    assert found == MOVE_JOURNEYS[journey]
    assert run.forestalled == ()


@every_journey
def test_an_undisturbed_journey_leaves_no_taint_cordon_or_restart(journey: Journey) -> None:
    end = ending(recorded(journey)[0])
    marks = {
        name: {key for key, value in node.items() if value} for name, node in end["nodes"].items()
    }
    if names.RETURNS in (end["pool"] or {}):
        kept = {names.DO_NOT_DISRUPT, names.DO_NOT_DISRUPT_OWNED, names.SURGE_FOR, "label"}
        assert marks.pop("node-old") == kept
        # Consolidation must not move the Pods again that have stayed on the failed move's successor.
        if journey.name == "one of two workloads is sent back":
            assert marks.pop("node-new") == kept
    assert not any(marks.values()), marks
    assert not any(names.MOVE in claim for claim in end["claims"].values())
    # A restart that has replaced its Pod is finished, and stays in the Pod template.
    if f"default/{SINGLE}-of-old" in end["pods"]:
        assert end["restarts"] == {f"default/{SINGLE}": []}
        assert f"default/{SINGLE}-of-restart" not in end["pods"]


def test_faults_strike_at_every_kind_of_write() -> None:
    struck: dict[Step, set[str]] = defaultdict(set)
    for passes in syncs_to_strike().values():
        for passed in passes:
            struck[passed.decision.step] |= {point.kind for point in passed.points}
    assert {step: kinds & struck[step] for step, kinds in CAN.items()} == CAN


@pytest.mark.long
@pytest.mark.slow_except("a failed restart is undone")
@every_journey
def test_wherever_a_fault_strikes_the_end_is_the_same(journey: Journey) -> None:
    passes = syncs_to_strike()[journey]
    faults = ((each, point, fault) for each in passes for point in each.points for fault in Fault)
    assert [line for fault in faults for line in strike(*fault)] == []


def _differences_from_undisturbed(run: Run) -> list[str]:
    run.to_the_end()
    undisturbed = recorded(without(run.journey, run.forestalled))[0]
    return list(differences(ending(undisturbed), ending(run)))


@pytest.mark.slow
@pytest.mark.parametrize("group", [live.POOL, live.CLAIM, live.NODE])
@some_journeys
def test_requests_from_a_stale_cache_do_not_change_the_end(journey: Journey, group: str) -> None:
    run = Run(journey)
    for _ in recorded(journey)[1]:
        run.round()
        run.round(request=run.cluster.request({group: 1}))
    assert _differences_from_undisturbed(run) == []


@pytest.mark.slow
@some_journeys
def test_old_requests_that_reach_a_new_replica_do_not_change_the_end(journey: Journey) -> None:
    run = Run(journey)
    requests = []
    for _ in recorded(journey)[1]:
        requests.append(run.cluster.request())
        run.round()
        run.fresh()
        run.round(request=requests[-3:][0])
    assert _differences_from_undisturbed(run) == []
