"""Checks that each node was replaced before Karpenter would have expired it.

A NodeClaim's deadline is its creationTimestamp plus its spec.expireAfter. If a NodeClaim is deleted while the
NodePool records no rotation for it, the deletion is attributed to Karpenter.
"""

from datetime import datetime

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Moment, Object
from noderotation.simulator.verdict.queries import (
    POOL_LABEL,
    SURGE_CLAIM,
    annotation,
    candidates,
    label,
    node_of,
)
from noderotation.simulator.verdict.times import SLACK, parse_duration, parse_time


def deadline_of(claim: Object) -> datetime | None:
    """Return when Karpenter expires the NodeClaim, or None if it never expires."""
    created = claim["metadata"].get("creationTimestamp")
    lifetime = parse_duration(claim.get("spec", {}).get("expireAfter", "Never"))
    return None if created is None or lifetime is None else parse_time(created) + lifetime


def before_the_deadline(case: Case) -> list[str]:
    """Check that each NodeClaim is deleted by a rotation, and is gone before its deadline."""
    found = [
        (
            f"{moment.change.name} was removed although the NodePool recorded no rotation for"
            f" it{_expired(case, moment)}"
        )
        for moment in case.deletes()
        if not _is_ours(case, moment)
    ]
    clock = case.clock
    if clock is None:
        return found
    left: dict[str, datetime] = {}
    latest = clock.origin
    for moment in case.moments():
        change = moment.change
        latest = max(latest, clock.of(change))
        if change.kind != "NodeClaim" or label(change.object, POOL_LABEL) != case.pool:
            continue
        deadline = deadline_of(change.object)
        if deadline is not None:
            left[change.name] = deadline
        if change.type == "DELETED":
            left.pop(change.name, None)
            if deadline is not None and clock.of(change) > deadline + SLACK:
                late = f"at {_at(clock.of(change))}, its deadline was {_at(deadline)}"
                found.append(f"{change.name} was removed too late, {late}")
    found += [
        f"{name} was still there at {_at(latest)}, its deadline was {_at(deadline)}"
        for name, deadline in left.items()
        if latest > deadline + SLACK
    ]
    return found


def _is_ours(case: Case, moment: Moment) -> bool:
    """Return whether the NodeClaim was being rotated, was an unused successor, or had no node."""
    claim = moment.change.object
    named = candidates(moment.world, case.pool)
    came = {annotation(moment.world["NodeClaim"].get(("", one)), SURGE_CLAIM) for one in named}
    return moment.change.name in named | came or not node_of(claim)


def _expired(case: Case, moment: Moment) -> str:
    deadline = deadline_of(moment.change.object)
    if case.clock is None or deadline is None:
        return ""
    if case.clock.of(moment.change) < deadline - SLACK:
        return ""
    return f": it had expired at {_at(deadline)}"


def _at(moment: datetime) -> str:
    return f"{moment:%a %Y-%m-%d %H:%M:%S}"
