"""What must hold after every change, whatever operators and faults do."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import override

from hooks import names
from noderotation.simulator.verdict.budgets import budgets_kept, is_sent_away
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.checks import violations
from noderotation.simulator.verdict.convergence import attempts_write_little, comes_to_rest
from noderotation.simulator.verdict.history import Change, Moment, Object, replay
from noderotation.simulator.verdict.lifecycle import nothing_left, one_at_a_time, successor_first
from noderotation.simulator.verdict.moves import (
    is_going_back,
    kept_after_a_return,
    moved_with_care,
    replaced_before_the_delete,
    successor_before_the_move,
)
from noderotation.simulator.verdict.operators import forbidden_stay, operators_marks_kept
from noderotation.simulator.verdict.order import cooldown_kept
from noderotation.simulator.verdict.queries import (
    DETACHED,
    DO_NOT_DISRUPT,
    MOVE,
    POOL_LABEL,
    STATE,
    World,
    anchors,
    annotation,
    candidates,
    has_condition,
    host_of,
    is_leaving,
    is_ready,
    label,
    lane_key,
    node_of,
    record_in,
    specs_over,
)
from noderotation.simulator.verdict.recovery import Workload, pods_wanted, workload_of
from noderotation.simulator.verdict.shares import shares_are_kept
from noderotation.simulator.verdict.windows import inside_the_windows
from noderotation.simulator.verdict.workloads import (
    one_rotation_per_workload,
    replacement_first,
    workloads_on,
)
from tests.support.scenarios.usable import is_work
from tests.support.soak.lanes.operators import Operators


@dataclass(frozen=True)
class _Ours(Case):
    """Only the software's deletes count: those of candidates, or else those that reap."""

    by_hand: frozenset[str] = frozenset()
    reaps: bool = False

    @override
    def is_delete(self, moment: Moment) -> bool:
        if not super().is_delete(moment) or moment.change.name in self.by_hand:
            return False
        return (annotation(moment.change.object, STATE) != "draining") is self.reaps


def holds_are_kept(case: Case) -> list[str]:
    """Nothing starts while the pool is frozen or suspended; a delete has its anchor, and no freeze."""
    found, starts = [], {one.anchored.revision: one.claim for one in case.rotations}
    for moment in case.moments():
        change, world = moment.change, moment.world
        frozen = annotation(world["NodePool"].get(("", case.pool)), names.FREEZE)
        begun = starts.get(change.revision)
        if begun and (frozen or specs_over(world, case.pool)[0].get("suspend")):
            found.append(f"the rotation of {begun} began all the same")
        if case.is_delete(moment) and (frozen or change.name not in candidates(world, case.pool)):
            found.append(f"{change.name} was deleted all the same")
    return found


def one_role_each(case: Case) -> list[str]:
    """At a delete the successor is neither a candidate, nor the room of another node that we drain.

    A candidate that somebody else deletes ends its rotation, and its successor is anybody's.
    """
    return [
        f"{one.host} is the successor of {one.claim} during the rotation of {other.claim}"
        for one in case.rotations
        for other in case.rotations
        if one.host and one.deleted and other.deleted and other.gone
        if annotation(other.deleted.object, STATE) == "draining"
        if other.deleted.revision < one.deleted.revision < other.gone.revision
        if one.host in {other.host, other.claim} or one.claim == other.host
    ]


def only_spare_nodes_are_reaped(case: Case) -> list[str]:
    """A node that goes with a failed attempt has no work, and no other lane's placeholder."""
    found = []
    for moment in case.deletes():
        world, node = moment.world, node_of(moment.change.object)
        hosts = filter(None, (host_of(world, claim) for claim in candidates(world, case.pool)))
        if node and (workloads_on(world, node) or node in {h["metadata"]["name"] for h in hosts}):
            found.append(f"{moment.change.name} was in use")
    return found


def stops_keep_the_way_back(case: Case) -> list[str]:
    """Check that a stopped move protects its old node until each Pod that has left it has a replacement.

    A replacement must have become Ready, or be on the old node. ``kept_after_a_return`` judges the returns.
    """
    found = []
    awaited: dict[str, list[Workload | None]] = {}
    for moment in case.moments():
        change = moment.change
        moving = _nodes_in_a_move(moment.world, case.pool)
        awaited = {node: awaited.get(node, []) for node in moving}
        if change.kind == "Pod":
            _follow_pod(moment, awaited)
        is_needed = change.kind == "Node" and awaited.get(change.name)
        if is_needed and annotation(change.object, DO_NOT_DISRUPT) != "true":
            found.append(f"Node {change.name} lost do-not-disrupt while a moved Pod was missing")
    return found


def _nodes_in_a_move(world: World, pool: str) -> list[str]:
    claims = (one for one in world["NodeClaim"].values() if label(one, POOL_LABEL) == pool)
    moving = (one for one in claims if annotation(one, MOVE) and not is_leaving(one))
    return [node_of(one) or "" for one in moving if not is_going_back(one)]


def _follow_pod(moment: Moment, awaited: dict[str, list[Workload | None]]) -> None:
    """Update ``awaited``, which lists for each old Node the workload of each Pod that is not yet replaced."""
    pod = moment.change.object
    workload = workload_of(pod)
    host = pod["spec"].get("nodeName")
    was_ready = moment.before is not None and is_ready(moment.before)
    for node, workloads in awaited.items():
        has_arrived = is_ready(pod) or (host == node and not is_leaving(pod))
        if was_ready and host == node and _leaves_a_gap(moment):
            workloads.append(workload)
        elif has_arrived and not was_ready and workload in workloads:
            workloads.remove(workload)


def _leaves_a_gap(moment: Moment) -> bool:
    """Return whether a Pod is sent away, and no rollout has started its replacement first."""
    workload = workload_of(moment.change.object)
    if workload is None or not is_sent_away(moment):
        return False
    ready = [pod for pod in moment.world["Pod"].values() if is_ready(pod)]
    return list(map(workload_of, ready)).count(workload) < pods_wanted(moment.world, workload)


def evictions_are_allowed(changes: Sequence[Change], evictions: Collection[int]) -> list[str]:
    """Check that noderotation takes only the Pods of a move that no user has stopped, or failed Pods.

    ``evictions`` has the revisions of noderotation's writes to Pods, because a history shows no authors.
    """
    found = []
    for moment in replay(changes):
        change = moment.change
        if change.kind != "Pod" or change.revision not in evictions or moment.before is None:
            continue
        if is_leaving(moment.before) or not is_work(moment.before):
            continue
        is_detach = label(change.object, DETACHED) and not label(moment.before, DETACHED)
        if not is_detach and not is_leaving(change.object):
            continue
        # Healing has judged such a Pod when it detached it.
        if label(moment.before, DETACHED) and not is_ready(moment.before):
            continue
        if why := _why_not_evictable(moment.world, moment.before):
            taken = "detached" if is_detach else "stopped"
            found.append(f"evictions_are_allowed: {change.name} was {taken} although {why}")
    return found


def _why_not_evictable(world: World, pod: Object) -> str:
    moving = [one for one in world["NodeClaim"].values() if annotation(one, STATE) == "moving"]
    if not is_ready(pod) and any(map(is_going_back, moving)):
        return ""
    claim = next((one for one in moving if node_of(one) == pod["spec"].get("nodeName")), None)
    if claim is None:
        return _why_not_dead(world, pod)
    if is_going_back(claim) or "stopped" in record_in(annotation(claim, MOVE)):
        return "the move had stopped or gone back"
    name = claim["metadata"]["name"]
    pool = world["NodePool"].get(("", label(claim, POOL_LABEL) or ""))
    lanes = {anchor: lane for lane, anchor in anchors(pool).items()}
    if name not in lanes:
        return "the NodePool recorded no rotation of its node"
    if annotation(pool, names.FREEZE):
        return "the NodePool was frozen"
    return (
        "the rotation was aborted"
        if annotation(pool, lane_key(lanes[name], names.ABORT)) == name
        else ""
    )


def _why_not_dead(world: World, pod: Object) -> str:
    """Return why healing must not take the Pod, whose node is not being moved."""
    claims = world["NodeClaim"].values()
    claim = next((one for one in claims if node_of(one) == pod["spec"].get("nodeName")), None)
    if claim is None or is_ready(pod) or not has_condition(claim, "Drifted"):
        return "its node was not being moved, and it was no dead Pod on a Drifted node"
    name = claim["metadata"]["name"]
    pool = world["NodePool"].get(("", label(claim, POOL_LABEL) or ""))
    recorded = record_in(annotation(pool, names.REPAIR)).get("evictions", ())
    if all(each["claim"] != name for each in recorded):
        return "the NodePool recorded no eviction from its node"
    if name in anchors(pool).values():
        return "its node was the way back of a rotation"
    return "the NodePool was frozen" if annotation(pool, names.FREEZE) else ""


INVARIANTS = (
    successor_first,
    replacement_first,
    one_at_a_time,
    one_rotation_per_workload,
    shares_are_kept,
    one_role_each,
    budgets_kept,
    inside_the_windows,
    holds_are_kept,
    forbidden_stay,
    operators_marks_kept,
    comes_to_rest,
    nothing_left,
    successor_before_the_move,
    moved_with_care,
    replaced_before_the_delete,
    kept_after_a_return,
    stops_keep_the_way_back,
    attempts_write_little,
)
_BESIDE = "are being deleted at once"
"""Nodes that are reaped or deleted by hand leave beside the candidates."""


def breaches(changes: Sequence[Change], pool: str, operators: Operators) -> list[str]:
    """All that is broken in one pool."""
    known = (changes, pool, tuple(operators.marks), frozenset(operators.deleted))
    found = violations(_Ours(*known), INVARIANTS)
    found += violations(_Ours(*known, reaps=True), (only_spare_nodes_are_reaped,))
    early = violations(_Ours(*known), (cooldown_kept,))
    found += [
        one
        for one in early
        if not any(f"after the rotation of {c}" in one.text for c in operators.deleted)
    ]
    return [str(one) for one in found if _BESIDE not in one.text]
