"""Checks that Pods move to another NodePool only if the policy selects it, or their own cannot serve."""

from fractions import Fraction

from noderotation.simulator.verdict.capacity import parse_amount
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.queries import (
    POOL_LABEL,
    World,
    host_of,
    label,
    of_pool,
    specs_over,
)

_CHANGED_TEMPLATE = frozenset({"NodePoolDrifted", "RequirementsDrifted"})


def own_pool_first(case: Case) -> list[str]:
    """Check that a move leaves its NodePool only if that was full, retired or changed during the attempt.

    The Pods ran on a node of the old template, so only a changed template can be unfit for them.
    """
    found: list[str] = []
    moves = [(one, one.moved) for one in case.rotations if one.moved is not None]
    excused: set[int] = set()
    for moment in case.moments() if moves else ():
        world, revision = moment.world, moment.change.revision
        for one, moved in moves:
            if not one.anchored.revision <= revision <= moved.revision:
                continue
            if _may_leave(world, case.pool, one.claim):
                excused.add(moved.revision)
            if revision != moved.revision or revision in excused:
                continue
            host = host_of(world, one.claim)
            if host is not None and (other := label(host, POOL_LABEL)) != case.pool:
                found.append(
                    f"the Pods of {one.claim} moved to NodePool {other}, although their own had room"
                )
    return found


def _may_leave(world: World, pool: str, name: str) -> bool:
    if any("successorNodePools" in spec["surge"] for spec in specs_over(world, pool)):
        return True
    claim = world["NodeClaim"].get(("", name), {})
    conditions = claim.get("status", {}).get("conditions", ())
    if any(each.get("reason") in _CHANGED_TEMPLATE for each in conditions):
        return True
    limits = world["NodePool"].get(("", pool), {}).get("spec", {}).get("limits", {})
    claims = [*of_pool(world, "NodeClaim", pool), claim]
    return any(
        sum(_size(each, resource) for each in claims) > parse_amount(limit)
        for resource, limit in limits.items()
    )


def _size(claim: Object, resource: str) -> Fraction:
    if resource == "nodes":
        return Fraction(1)
    # KWOK reports the requests as the capacity, so the allocatable can be more.
    parts = (claim.get("status", {}).get(part, {}) for part in ("capacity", "allocatable"))
    return max(parse_amount(each.get(resource, 0)) for each in parts)
