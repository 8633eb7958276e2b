"""Checks that each rotation took its steps in the right order, and left nothing behind.

The checks use only what the cluster's objects showed. A candidate is the NodeClaim being rotated, and an
anchor is the NodePool's ``active-rotation`` annotation, which names the candidate.
"""

from itertools import pairwise
from math import inf

from noderotation.simulator.verdict.case import CORDON, Case, OperatorMark
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.policies import cooldown, is_recreated, parallelism
from noderotation.simulator.verdict.queries import (
    POOL_LABEL,
    World,
    anchors,
    candidates,
    is_cordoned_for,
    is_leaving,
    label,
    marks,
    missing_successor,
    node_of,
    of_pool,
    other_remains,
    placeholders,
    verified_claims,
    waiting_drains,
)
from noderotation.simulator.verdict.repairs import removals_of_dead_pods
from noderotation.simulator.verdict.rotations import in_flight
from noderotation.simulator.verdict.times import SLACK

PLACEHOLDER_LEAVES_WITHIN = 5.0
"""Seconds from a candidate's delete to its placeholder's: far below the 15 s a budget blocks."""


def successor_first(case: Case) -> list[str]:
    """Check that a candidate is deleted only while its placeholder runs on another Ready node of the pool."""
    found: list[str] = []
    for moment in case.deletes():
        name = moment.change.name
        why = missing_successor(moment.world, case.pool, name, node_of(moment.change.object))
        if why and not is_recreated(moment.world, case.pool, name):
            found.append(f"{name} was deleted although {why}")
    return found


def cordoned_first(case: Case) -> list[str]:
    """Check that a candidate's Node is cordoned before its placeholder exists, and when it is deleted.

    A cordon that a user has set is sufficient.
    """
    found: list[str] = []
    nodes = {one.claim: one.node for one in case.rotations}
    for moment in case.moments():
        change = moment.change
        if change.kind == "Pod" and change.type == "ADDED":
            claim = change.name.removeprefix("noderotation-surge-")
            ours = claim in nodes and claim != change.name
            if ours and not _is_cordoned(case, moment.world, nodes[claim], claim, change.revision):
                found.append(f"the placeholder of {claim} was created before the node was cordoned")
        elif case.is_delete(moment) and not is_recreated(moment.world, case.pool, change.name):
            node = node_of(change.object)
            if not _is_cordoned(case, moment.world, node, change.name, change.revision):
                found.append(f"{change.name} was deleted without a cordon")
    return found


def one_at_a_time(case: Case) -> list[str]:
    """Check that lanes and candidates pair one to one, and that the policy allows that many lanes.

    A drain that only waits does not count, once it has lasted for ``cooldownAfter``.
    """
    found: list[str] = []
    deleted: dict[str, float] = {}
    for moment in case.moments():
        if case.is_pool(moment):
            before, after = anchors(moment.before), anchors(moment.change.object)
            named = sorted(after.values())
            latest = moment.change.at - (cooldown(moment.world, case.pool) - SLACK).total_seconds()
            waiting = waiting_drains(moment.change.object)
            working = len(named) - sum(deleted.get(claim, inf) <= latest for claim in waiting)
            for lane, claim in sorted(after.items() - before.items()):
                if lane in before:
                    found.append(
                        f"the active-rotation annotation changed from {before[lane]} straight to {claim}"
                    )
                if named.count(claim) > 1 or working > parallelism(moment.world, case.pool):
                    found.append(
                        f"{', '.join(named)} are recorded as being rotated at the same time"
                    )
        if case.is_delete(moment):
            deleted[moment.change.name] = moment.change.at
            claims = of_pool(moment.world, "NodeClaim", case.pool)
            leaving = sorted(c["metadata"]["name"] for c in claims if is_leaving(c))
            if len(leaving) > 1 and not candidates(moment.world, case.pool).issuperset(leaving):
                found.append(f"{', '.join(leaving)} are being deleted at once")
    return found


def one_new_node_each(case: Case) -> list[str]:
    """Check that Karpenter creates at most one NodeClaim for each rotation, summed over overlapping ones.

    The replacement of a dead Pod that is evicted between the rotations may need a node too.
    """
    healed = [each for each in removals_of_dead_pods(case) if not in_flight(case.rotations, each)]
    found: list[str] = []
    starts = [one.anchored.revision for one in case.rotations]
    bounds = [start for start in starts if len(in_flight(case.rotations, start)) == 1]
    for start, end in pairwise([*bounds, inf]):
        rotated = [one.claim for one in case.rotations if start <= one.anchored.revision < end]
        made = [
            one.name
            for one in case.changes
            if one.kind == "NodeClaim"
            and one.type == "ADDED"
            and label(one.object, POOL_LABEL) == case.pool
            and start < one.revision < end
        ]
        if len(made) > len(rotated) + sum(start < each < end for each in healed):
            found.append(
                f"the rotation of {', '.join(rotated)} created too many nodes: {', '.join(made)}"
            )
    return found


def placeholder_leaves_with_the_delete(case: Case) -> list[str]:
    """Check that the placeholder is deleted with the candidate. Otherwise Karpenter adds an extra node."""
    found: list[str] = []
    latest = max((change.at for change in case.changes), default=0.0)
    leavings = _placeholders_left(case)
    for rotation in case.rotations:
        if rotation.deleted is None:
            continue
        left = leavings.get(rotation.claim)
        stayed = (left.at if left else latest) - rotation.deleted.at
        outlived = rotation.gone and (left is None or left.revision > rotation.gone.revision)
        if stayed > PLACEHOLDER_LEAVES_WITHIN or outlived:
            found.append(f"the placeholder of {rotation.claim} stayed for {stayed:.1f} s")
    return found


def marks_go_with_the_anchor(case: Case) -> list[str]:
    """Check that a rotation leaves no mark on a Node or on the NodePool when its anchor is removed."""
    found: list[str] = []
    verified_meanwhile: dict[str, set[str]] = {}
    for moment in case.moments():
        if not case.is_pool(moment):
            continue
        before, after = anchors(moment.before), anchors(moment.change.object)
        for claim in before.values():
            verified_meanwhile.setdefault(claim, set()).update(verified_claims(moment.before))
        for lane in sorted(before.keys() - after.keys()):
            of_operators = case.set_by_operators(moment.change.revision)
            # A successor loses its marks one sync after its verification. That sync may still be due if
            # another lane's verification has ended during this rotation.
            others = {
                *after.values(),
                *(verified_meanwhile.pop(before[lane], set()) - {before[lane]}),
            }
            left = marks(moment.world, case.pool, of_operators, others)
            found += [f"after {before[lane]}: {one}" for one in left]
    return found


def nothing_left(case: Case) -> list[str]:
    """Check that no mark, placeholder or rotation state is left in the NodePool at the end."""
    last = max((change.revision for change in case.changes), default=0)
    left = marks(case.end, case.pool, case.set_by_operators(last))
    return [f"at the end: {one}" for one in left + other_remains(case.end, case.pool)]


def all_replaced(case: Case) -> list[str]:
    """Check that each original NodeClaim was rotated once and is gone, and the NodePool has not grown."""
    if not case.rotations:
        return ["there was no rotation"]
    first = case.rotations[0].anchored.revision
    start = Case([change for change in case.changes if change.revision < first], case.pool).end
    originals = {one["metadata"]["name"] for one in of_pool(start, "NodeClaim", case.pool)}
    now = {one["metadata"]["name"] for one in of_pool(case.end, "NodeClaim", case.pool)}
    rotated = [one.claim for one in case.rotations if one.gone is not None]
    wrong = {
        "never rotated": originals - set(rotated),
        "rotated more than once": {claim for claim in rotated if rotated.count(claim) > 1},
        "rotated although it was new": set(rotated) - originals,
        "still there": originals & now,
    }
    found = [f"{', '.join(sorted(those))}: {what}" for what, those in wrong.items() if those]
    if len(now) > len(originals):
        found.append(f"the NodePool grew from {len(originals)} to {len(now)} nodes")
    return found


def _is_cordoned(case: Case, world: World, node: str, claim: str, revision: int) -> bool:
    """Return whether the candidate's Node exists and is cordoned for the rotation."""
    found = world["Node"].get(("", node))
    cordon = str(OperatorMark(node, CORDON, revision))
    by_operator = cordon in case.set_by_operators(revision)
    return found is not None and is_cordoned_for(found, claim, by_operator=by_operator)


def _placeholders_left(case: Case) -> dict[str, Change]:
    """Return, for each deleted NodeClaim, the first change after which it had no placeholder."""
    left: dict[str, Change] = {}
    deleted: set[str] = set()
    for moment in case.moments():
        if case.is_delete(moment):
            deleted.add(moment.change.name)
        for claim in tuple(deleted):
            if all(map(is_leaving, placeholders(moment.world, claim))):
                left[claim] = moment.change
                deleted.remove(claim)
    return left
