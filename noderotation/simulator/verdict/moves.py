"""Checks the moves of the MoveFirst strategy, in which noderotation evicts the Pods before the deletion.

The Pods are counted here. Of noderotation's records, only the successor's name, the fact of a return, and
whether a newer revision has superseded it are read.
"""

from collections import Counter
from collections.abc import Iterator

from noderotation.simulator.verdict.budgets import is_sent_away
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Moment, Object
from noderotation.simulator.verdict.queries import (
    CLOSED,
    DETACHED,
    DO_NOT_DISRUPT,
    MOVE,
    MOVE_IN_WINDOW,
    World,
    annotation,
    is_leaving,
    is_ready,
    label,
    missing_placeholder,
    placeholders,
    record_in,
    returns_of,
    specs_over,
)
from noderotation.simulator.verdict.recovery import (
    Workload,
    begins_our_drain,
    pods_wanted,
    workload_of,
)
from noderotation.simulator.verdict.rotations import Rotation

_SHARE_THAT_MAY_BE_MISSING = 4


def successor_before_the_move(case: Case) -> list[str]:
    """Check that a move begins only while its placeholder runs on another Ready node of the NodePool."""
    found: list[str] = []
    for moment, move, _ in _during_moves(case):
        if moment.change is move.moved:
            why = missing_placeholder(moment.world, case.pool, move.claim, move.node)
            if why:
                found.append(f"the move of {move.claim} began although {why}")
    return found


def moved_with_care(case: Case) -> list[str]:
    """Check that a move evicts only Pods that it may evict, and never too many of one workload.

    A workload may lack a quarter of the Ready Pods that it had when the move began, and at least one.
    """
    found: list[str] = []
    for moment, move, before in _during_moves(case):
        pod = moment.change.object
        if not is_sent_away(moment) or pod["spec"].get("nodeName") != move.node:
            continue
        why = _why_it_must_stay(moment.world, move, pod, before)
        if why:
            found.append(f"{moment.change.name} left in the move of {move.claim} although {why}")
    return found


def _why_it_must_stay(world: World, move: Rotation, pod: Object, before: Counter[Workload]) -> str:
    workload = workload_of(pod)
    if workload is None or workload.kind == "Job":
        return "nothing continues its work"
    if annotation(pod, DO_NOT_DISRUPT) == "true" and annotation(pod, MOVE_IN_WINDOW) != "true":
        return "it has do-not-disrupt"
    if not all(map(is_leaving, placeholders(world, move.claim))):
        return "the placeholder still occupied the successor"
    needed = _needed(world, workload, before)
    missing = needed - _ready_pods(world)[workload]
    if missing > max(needed // _SHARE_THAT_MAY_BE_MISSING, 1):
        return f"{workload.kind} {workload.name} then lacked {missing} of {needed} Pods"
    return ""


def replaced_before_the_delete(case: Case) -> list[str]:
    """Check that the old node is deleted only once each workload has replaced the Pods that have left it."""
    found: list[str] = []
    left: dict[int, set[Workload]] = {}
    for moment, move, before in _during_moves(case):
        moved = left.setdefault(move.anchored.revision, set())
        workload = workload_of(moment.change.object)
        if workload and (is_sent_away(moment) or label(moment.change.object, DETACHED)):
            if moment.change.object["spec"].get("nodeName") == move.node:
                moved.add(workload)
        elif moment.change is move.deleted and begins_our_drain(case, moment):
            # The drain evicts a detached Pod, and nothing replaces it.
            pods = (pod for pod in moment.world["Pod"].values() if not label(pod, DETACHED))
            ready = Counter(workload_of(pod) for pod in pods if is_ready(pod))
            found += [
                f"{move.claim} was deleted although {each.kind} {each.name} had not recovered"
                for each in sorted(moved)
                if ready[each] < _needed(moment.world, each, before)
            ]
    return found


def kept_after_a_return(case: Case) -> list[str]:
    """Check that a move that has gone back leaves its old node open for Pods, and safe from consolidation.

    A user who changes the strategy during the return gives up the old node's protection.
    """
    found: list[str] = []
    returned: set[int] = set()
    given_up: set[int] = set()
    for moment, move, _ in _during_moves(case):
        claim = moment.world["NodeClaim"].get(("", move.claim))
        if is_going_back(claim):
            returned.add(move.anchored.revision)
        if move.anchored.revision not in returned:
            continue
        if any(spec["strategy"] != "MoveFirst" for spec in specs_over(moment.world, case.pool)):
            given_up.add(move.anchored.revision)
        is_given_up = move.anchored.revision in given_up
        node = moment.world["Node"].get(("", move.node))
        if moment.change is move.deleted and begins_our_drain(case, moment):
            # If the response that ends the rotation is lost, the next attempt belongs to the same rotation.
            may_try_again = is_given_up or _is_superseded(moment.world, case.pool, move.claim)
            if is_going_back(claim) or not may_try_again:
                found.append(f"{move.claim} was deleted although its move had gone back")
        elif moment.change is move.cleared and node is not None:
            if annotation(node, DO_NOT_DISRUPT) != "true" and not is_given_up:
                found.append(f"Node {move.node} had no do-not-disrupt after the return")
            if _is_closed_for_itself(node, move.claim):
                found.append(f"Node {move.node} was still closed after the return")
    return found


def _is_closed_for_itself(node: Object, claim: str) -> bool:
    """Return whether the Node is closed, and not for the return of another node's Pods."""
    return bool(label(node, CLOSED)) and annotation(node, f"{CLOSED}-for") in {None, claim}


def _is_superseded(world: World, pool: str, claim: str) -> bool:
    """Return whether the NodeClaim has returns, and a newer revision has ended the wait after each."""
    returns = returns_of(world["NodePool"].get(("", pool)))
    own = [each for each in returns if each.get("claim") == claim]
    return bool(own) and all(each.get("superseded") for each in own)


def is_going_back(claim: Object | None) -> bool:
    """Return whether the NodeClaim's move has begun to go back."""
    return "returned" in record_in(annotation(claim, MOVE))


def _during_moves(case: Case) -> Iterator[tuple[Moment, Rotation, Counter[Workload]]]:
    """Yield each moment of each move, with the workloads' Ready Pods at the beginning of that move.

    A move lasts until the deletion of the old NodeClaim, or else until the end of the attempt.
    """
    beginnings = {one.moved.revision: one for one in case.rotations if one.moved is not None}
    if not beginnings:
        return
    active: list[tuple[Rotation, Counter[Workload]]] = []
    for moment in case.moments():
        change = moment.change
        if change.revision in beginnings:
            active.append((beginnings[change.revision], _ready_pods(moment.world)))
        for move, before in active:
            yield moment, move, before
        active = [
            (move, before)
            for move, before in active
            if change is not move.deleted and change is not move.cleared
        ]


def _ready_pods(world: World) -> Counter[Workload]:
    workloads = (workload_of(pod) for pod in world["Pod"].values() if is_ready(pod))
    return Counter(filter(None, workloads))


def _needed(world: World, workload: Workload, before: Counter[Workload]) -> int:
    """Return the Ready Pods that the workload had before the move, or fewer if it has been scaled down."""
    if (workload.namespace, workload.name) not in world[workload.kind]:
        return before[workload]
    return min(before[workload], pods_wanted(world, workload))
