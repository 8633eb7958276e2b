"""Decides when a NodeClaim becomes due for rotation, and in which order due NodeClaims are rotated.

A NodeClaim becomes due when it is old enough, when it drifts, or when a user requests its rotation. A
NodeClaim can also become due early, ahead of an exclusion (a period in which the policy forbids new
rotations).

:mod:`hooks.rotation.policy.schedule` computes the durations used here.
:mod:`hooks.rotation.selection.candidates` checks all other conditions for rotating a NodeClaim.
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import replace
from datetime import datetime
from typing import TypeAlias

from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Exclusion, Policy
from hooks.rotation.policy.chances import (
    EXCLUSION_LOOKAHEAD,
    last_chances_begin_at,
    merge_exclusions,
)
from hooks.rotation.policy.schedule import (
    Schedule,
    deadline,
    lead_time,
    max_pre_pull_time,
    max_rotation_time,
)
from hooks.rotation.policy.windows import Occurrence, is_continuous, next_opening, open_occurrence

OrderKey: TypeAlias = tuple[bool, datetime, datetime, str]


def is_due(policy: Policy, pool: Pool, claim: Claim, schedule: Schedule, now: datetime) -> bool:
    """Return whether the NodeClaim needs rotation, for a reason such as age, drift or a user's request."""
    if is_requested(pool, claim) or (claim.drifted and rotates_for_drift(policy, pool)):
        return True
    # The NodeClaim must be older than, and not exactly at, the age at which the policy rotates nodes.
    since = _due_by_age_at(policy, claim, schedule)
    if since is not None and now > since:
        return True
    if not policy.exclusions:
        return False
    # The NodeClaim is also due if an upcoming exclusion leaves at most minRotationChances maintenance
    # windows before the NodeClaim expires.
    since = _due_by_exclusions_at(policy, claim, schedule, now)
    return since is not None and since <= now


def due_at(
    policy: Policy, pool: Pool, claim: Claim, schedule: Schedule, now: datetime
) -> datetime | None:
    """Return the time at which the NodeClaim becomes due for rotation, or None if no such time is known.

    A time at or before ``now`` means that the NodeClaim is already due.
    """
    if is_requested(pool, claim) or (claim.drifted and rotates_for_drift(policy, pool)):
        return now
    # `by_age` is None if the NodeClaim never expires and the policy sets no explicit ageThreshold.
    by_age = _due_by_age_at(policy, claim, schedule)
    by_exclusions = (
        _due_by_exclusions_at(policy, claim, schedule, now) if policy.exclusions else None
    )
    if by_age is None or by_exclusions is None:
        return by_age
    return min(by_age, by_exclusions)


def rotates_for_drift(policy: Policy, pool: Pool) -> bool:
    """Return whether drift makes the NodePool's nodes due: the policy asks for it, and there is no loop."""
    return policy.rotate_drifted and not (policy.safety.enforce and has_drift_loop(pool))


def has_drift_loop(pool: Pool) -> bool:
    """Return whether a probe has shown that the NodePool's new nodes are Drifted from their creation."""
    return pool.drift_probe is not None and bool(pool.drift_probe.looping)


def is_requested(pool: Pool, claim: Claim) -> bool:
    """Return whether a user has requested the rotation of this NodeClaim."""
    cutoff = pool.due_before
    return claim.due_requested or (isinstance(cutoff, datetime) and claim.created < cutoff)


def is_due_only_to_drift(
    policy: Policy, pool: Pool, claim: Claim, schedule: Schedule, now: datetime
) -> bool:
    """Return whether the NodeClaim has drifted and has no other reason, such as its age, to be rotated now.

    Such NodeClaims are rotated after all others that need rotation.
    """
    return claim.drifted and not is_due(policy, pool, replace(claim, drifted=False), schedule, now)


def order_key(claim: Claim) -> OrderKey:
    """Return the key that sorts NodeClaims for rotation: by expiry time, then creation time, then name.

    NodeClaims that never expire sort last.
    """
    expiry = deadline(claim)
    return (expiry is None, expiry or claim.created, claim.created, claim.name)


def active_exclusion(policy: Policy, now: datetime) -> Exclusion | None:
    """Return the no-rotation period (an entry of the policy's ``exclusions``) in effect now, or None."""
    active = [
        exclusion for exclusion in policy.exclusions if exclusion.start <= now < exclusion.end
    ]
    return max(active, key=lambda exclusion: exclusion.end, default=None)


def next_schedule_boundary(policy: Policy, now: datetime) -> datetime | None:
    """Return the next time at which one of the policy's maintenance windows or ``exclusions`` begins or ends.

    Return None if there is no such time after ``now``.
    """
    excluded = merge_exclusions(policy.exclusions)
    boundaries = [at for span in excluded for at in (span.start, span.end) if at > now]
    return min(filter(None, (_next_window_boundary(policy, now), *boundaries)), default=None)


def _next_window_boundary(policy: Policy, now: datetime) -> datetime | None:
    """Return the next time at which the maintenance windows open or close, or None if they never do."""
    if is_continuous(policy.windows, now):
        return None
    current = open_occurrence(policy.windows, now)
    return next_opening(policy.windows, now) if current is None else current.end


def _due_by_age_at(policy: Policy, claim: Claim, schedule: Schedule) -> datetime | None:
    """Return the time at which the NodeClaim is old enough to be rotated, or None if it never will be."""
    # An explicit ageThreshold applies even to NodeClaims that never expire.
    if policy.age_threshold is not None:
        return add_clamped(claim.created, policy.age_threshold)
    # With ageThreshold: auto, count back from the NodeClaim's expiry.
    expiry, lead = deadline(claim), lead_time(policy, schedule, claim)
    return None if expiry is None or lead is None else add_clamped(expiry, -lead)


def _due_by_exclusions_at(
    policy: Policy, claim: Claim, schedule: Schedule, now: datetime
) -> datetime | None:
    """Return when the NodeClaim becomes due so that it can be rotated ahead of a no-rotation period.

    Such a period (an entry of the policy's ``exclusions``) can block the last maintenance windows before the
    NodeClaim expires. Return None if the NodeClaim needs no early rotation.
    """
    expiry = deadline(claim)
    exclusion = None if expiry is None else _last_exclusion_before(policy, expiry)
    if expiry is None or exclusion is None or exclusion.end <= now:
        return None
    max_duration = max_rotation_time(policy, claim.termination_grace_period)
    latest_start = add_clamped(expiry, -max_duration)
    # After the last exclusion, minRotationChances + 1 windows take at most that many window periods. A
    # NodeClaim with more time than that has enough windows, so there is no need to count them.
    ample_time = schedule.window_lead + 2 * schedule.period
    if not schedule.continuous and (
        latest_start - exclusion.end > ample_time or latest_start - now > EXCLUSION_LOOKAHEAD
    ):
        return None
    # The NodeClaim is due when only minRotationChances unblocked windows are left. None means that this
    # time has already come.
    since = last_chances_begin_at(policy, now, latest_start, max_duration)
    if since is None:
        return now
    # The rotation is early only if an exclusion is still active or ahead at that time.
    return since if since < exclusion.end else None


def _last_exclusion_before(policy: Policy, end: datetime) -> Occurrence | None:
    """Return the policy's last exclusion (no-rotation period) that begins before ``end``, or None."""
    excluded = merge_exclusions(policy.exclusions)
    index = bisect_left(excluded, end, key=lambda span: span.start) - 1
    return excluded[index] if index >= 0 else None


def fallback_after(policy: Policy, claim: Claim) -> datetime | None:
    """Return the time after which too little time is left to be sure of a new node before the expiry.

    The result is None unless the policy enables ``surge.forcefulFallback`` and the NodeClaim expires.
    """
    expiry = deadline(claim) if policy.fallback else None
    if expiry is None:
        return None
    # The pre-pull is not counted, because it is never a reason to go without a new node.
    longest = max_rotation_time(policy, claim.termination_grace_period)
    return add_clamped(expiry, max_pre_pull_time(policy) - longest)


def fallback_applies(policy: Policy, claim: Claim, now: datetime) -> bool:
    """Return whether the NodeClaim expires too soon to wait for a new node, and may go without one."""
    after = fallback_after(policy, claim)
    return after is not None and now > after


def mode_for(policy: Policy, claim: Claim, now: datetime) -> Mode:
    """Return the way in which the NodeClaim would be replaced if its rotation started now."""
    if policy.recreate:
        return Mode.RECREATE
    return Mode.FALLBACK if fallback_applies(policy, claim, now) else Mode.SURGE
