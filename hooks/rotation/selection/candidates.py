"""The queue of NodeClaims that are due for rotation, computed from the sync request without API calls."""

from __future__ import annotations

from collections import Counter
from datetime import datetime
from functools import partial
from typing import TypeAlias

from hooks.rotation.checks.candidate import Situation
from hooks.rotation.checks.start import claim_blocker
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reasons import SkipReason
from hooks.rotation.policy.capacity import Priority
from hooks.rotation.policy.due import OrderKey, due_at, is_due, order_key
from hooks.rotation.selection.ahead import priority_of

QueueKey: TypeAlias = tuple[Priority, OrderKey]


def is_eligible(situation: Situation, claim: Claim) -> bool:
    """Return whether the NodeClaim is due for rotation and passes basic checks, such as being Ready.

    The function makes no API call.
    """
    return _blocker(situation, claim) is None


def rotation_queue(situation: Situation) -> tuple[list[Claim], Counter[str], datetime | None]:
    """Return the NodeClaims that are due for rotation, counts of the others, and when to look again.

    The list starts with the most urgent NodeClaim. The counts are by the reason for skipping, such as being
    too young. The time is when the next skipped NodeClaim becomes due or may be retried, or None if
    unknown.
    """
    policy, pool, now = situation.policy, situation.pool, situation.now
    skipped: Counter[str] = Counter()
    times: list[datetime] = []
    queue: list[Claim] = []
    for claim in situation.obs.claims:
        blocker = _blocker(situation, claim)
        if blocker is None:
            queue.append(claim)
            continue
        skipped[blocker.counted_as] += 1
        young = blocker.skip is SkipReason.TOO_YOUNG
        until = due_at(policy, pool, claim, situation.schedule, now) if young else blocker.until
        if until is not None and until > now:
            times.append(until)
    queue.sort(key=partial(queue_key, situation))
    times += filter(None, [situation.ahead.next_change(now)])
    return queue, skipped, min(times, default=None)


def queue_key(situation: Situation, claim: Claim) -> QueueKey:
    """Return the key by which the queue is sorted: by priority, and then the earliest expiry first."""
    return priority_of(situation, claim), order_key(claim)


def _blocker(situation: Situation, claim: Claim) -> StartBlocker | None:
    # An earlier sync may have found the user's `do-not-disrupt` annotation on the NodeClaim's Node.
    known = situation.obs.examined.get(claim.uid)
    opted_out = known.blocker if known is not None and known.is_opted_out else None
    return claim_blocker(situation, claim) or opted_out


def near_deadline_hosts(situation: Situation, candidate: str) -> tuple[str, ...]:
    """Return the hostnames of the NodePool's other nodes that are due, or about to be rotated early.

    ``candidate`` names the NodeClaim being rotated. The caller avoids the returned nodes when it reserves
    capacity for the Pods of ``candidate``.
    """
    # Pods that moved to one of these nodes would soon have to move again.
    due = (
        claim
        for claim in situation.obs.claims
        if claim.name != candidate
        and claim.node_name
        and (
            claim.name in situation.soon_ahead
            or is_due(situation.policy, situation.pool, claim, situation.schedule, situation.now)
        )
    )
    return tuple(claim.hostname or claim.node_name for claim in sorted(due, key=order_key))
