"""Describes the rotations that a NodePool has ahead of it, as input for :mod:`.capacity`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from hooks.lazy import lazy
from hooks.rotation.model.durations import ZERO, add_clamped
from hooks.rotation.model.objects import Claim, ClaimState, Policy, Pool
from hooks.rotation.policy.capacity import NEVER, SECOND, Capacity, Demand, earliest_starts
from hooks.rotation.policy.chances import open_periods
from hooks.rotation.policy.due import due_at, order_key, rotates_for_drift
from hooks.rotation.policy.schedule import (
    Schedule,
    backoff,
    deadline,
    expected_rotation_time,
    failure_pause,
)
from hooks.rotation.policy.windows import DAY, HORIZON


@dataclass(frozen=True)
class Backlog:
    """The NodeClaims of a NodePool that no rotation has started on, and the time that is left for them."""

    policy: Policy
    pool: Pool
    now: datetime
    demands: Sequence[Demand]
    """One entry for each NodeClaim, in the order of rotation."""
    lanes: Sequence[datetime]
    """For each lane, when its rotation in progress and its cooldown are expected to end."""

    @lazy
    def at_stake(self) -> list[Demand]:
        """The entries of ``demands`` that expire within the next 54 weeks."""
        horizon = add_clamped(self.now, HORIZON)
        return [each for each in self.demands if self.now < each.expiry < horizon]

    @lazy
    def capacity(self) -> Capacity:
        """The open periods up to the first window after the last deadline, and when each lane is free."""
        policy, pool, now = self.policy, self.pool, self.now
        pauses = [
            now,
            _after(pool.freeze, ZERO),
            _after(pool.last_failure_at, failure_pause(policy)),
        ]
        resumes = max(filter(None, pauses))
        last = self.at_stake[-1].expiry if self.at_stake else now
        periods = open_periods(policy, now, add_clamped(last, 8 * DAY))
        return Capacity(
            [period for period in periods if period.end > resumes],
            [max(free, resumes) for free in self.lanes],
        )

    @lazy
    def turns(self) -> dict[str, datetime]:
        """When each rotation is expected to start if none starts early, by NodeClaim name.

        A NodeClaim is left out if it expires first, or if its turn comes long after the last deadline.
        """
        return earliest_starts(self.capacity, self.demands, too_late_last=self.policy.rotate_ahead)

    @lazy
    def missed(self) -> list[Demand]:
        """The entries of ``at_stake`` that expire without a rotation if none starts early."""
        return [each for each in self.at_stake if each.name not in self.turns]


def backlog_of(
    policy: Policy, pool: Pool, claims: Iterable[Claim], schedule: Schedule, now: datetime
) -> Backlog:
    """Return the backlog of a NodePool that has the given NodeClaims."""
    lanes = (pool, *pool.siblings)
    rotating = {lane.anchor for lane in lanes}
    ends, waiting = dict[str | None, datetime | None](), []
    for claim in claims:
        if claim.name in rotating:
            expected = expected_rotation_time(policy, claim.termination_grace_period)
            ends[claim.name] = _after(claim.started_at, expected) or add_clamped(now, expected)
        elif not claim.deleting:
            waiting.append(claim)
    free = {
        lane.lane: _after(
            max(ends.get(lane.anchor) or now, now) if lane.anchor else lane.last_rotation_at,
            policy.cooldown_after,
        )
        for lane in lanes
    }
    return Backlog(
        policy,
        pool,
        now,
        [demand_of(policy, pool, claim, schedule, now) for claim in sorted(waiting, key=order_key)],
        [free.get(number) or now for number in range(1, policy.parallelism + 1)],
    )


def demand_of(
    policy: Policy, pool: Pool, claim: Claim, schedule: Schedule, now: datetime
) -> Demand:
    """Return when the rotation of the NodeClaim may start, when it must start, and how long it takes."""
    expiry = deadline(claim) or NEVER
    due = due_at(
        policy, pool, replace(claim, drifted=False) if claim.drifted else claim, schedule, now
    )
    # A NodeClaim is due only after, and not exactly at, the time that its age gives.
    due = NEVER if due is None else due if due <= now else add_clamped(due, SECOND)
    failed = claim.state is ClaimState.FAILED
    retry = _after(claim.failed_at, backoff(policy, claim.retry_count)) if failed else None
    lane_time = expected_rotation_time(policy, claim.termination_grace_period)
    lane_time += policy.cooldown_after
    if policy.recreate:
        # The new node is provisioned during the drain.
        surge = expected_rotation_time(policy, ZERO)
        lane_time = max(lane_time - surge, surge)
    return Demand(
        claim.name,
        add_clamped(expiry, -_time_to_delete(policy)),
        max(lane_time, SECOND),
        max(due, retry or now),
        expiry,
        (retry or now) if claim.drifted and rotates_for_drift(policy, pool) else NEVER,
        retry,
    )


def latest_start(policy: Policy, claim: Claim) -> datetime:
    """Return the last start at which a rotation is expected to delete the NodeClaim before it expires."""
    return add_clamped(deadline(claim) or NEVER, -_time_to_delete(policy))


def _time_to_delete(policy: Policy) -> timedelta:
    return SECOND + (ZERO if policy.recreate else expected_rotation_time(policy, ZERO))


def _after(since: object, span: timedelta) -> datetime | None:
    return add_clamped(since, span) if isinstance(since, datetime) else None
