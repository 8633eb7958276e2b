"""Describes the rotations that a NodePool has ahead of it, as input for :mod:`.capacity`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cache, partial

from hooks.lazy import lazy
from hooks.rotation.model.durations import ZERO, add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.parsed import ParsedDuration
from hooks.rotation.model.policy import Jobs, Policy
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
    rotating = {lane.anchor for lane in pool.lanes}
    ends, waiting = dict[str | None, datetime | None](), []
    for claim in claims:
        if claim.name in rotating:
            expected = expected_rotation_time(policy, claim.termination_grace_period)
            ends[claim.name] = _after(claim.started_at, expected) or add_clamped(now, expected)
        elif not claim.deleting:
            waiting.append(claim)
    free = {
        lane.number: _after(
            max(ends.get(lane.anchor) or now, now) if lane.anchor else lane.last_rotation_at,
            policy.cooldown_after,
        )
        for lane in pool.lanes
    }
    builder = DemandBuilder(policy, pool, schedule, now)
    return Backlog(
        policy,
        pool,
        now,
        paced_by_jobs(policy, [builder.build(claim) for claim in sorted(waiting, key=order_key)]),
        [free.get(number) or now for number in range(1, policy.parallelism + 1)],
    )


def max_closed_nodes(jobs: Jobs, pool_size: int) -> int:
    """Return how many Nodes may be closed at once in a NodePool with ``pool_size`` nodes."""
    return max(pool_size * jobs.max_closed // 100, 1) if jobs.is_percentage else jobs.max_closed


def paced_by_jobs(policy: Policy, demands: list[Demand]) -> list[Demand]:
    """Return the demands at the pace that ``jobs.closeBefore`` and ``jobs.maxClosedNodes`` allow."""
    if policy.jobs is None or not policy.rotate_ahead:
        return demands
    share = policy.parallelism / max_closed_nodes(policy.jobs, len(demands))
    closed = min(policy.jobs.close_before, HORIZON)
    return [
        each._replace(lane_time=max(each.lane_time, (closed + each.lane_time) * share))
        for each in demands
    ]


class DemandBuilder:
    """Works out when the rotation of a NodeClaim may start, when it must start, and how long it takes."""

    def __init__(self, policy: Policy, pool: Pool, schedule: Schedule, now: datetime) -> None:
        self._policy, self._pool, self._schedule, self._now = policy, pool, schedule, now
        self._before_expiry = -_time_to_delete(policy)
        self._lane_time = cache(partial(_lane_time, policy))

    def build(self, claim: Claim) -> Demand:
        """Return the demand of one NodeClaim."""
        policy, pool, now = self._policy, self._pool, self._now
        expiry = deadline(claim) or NEVER
        undrifted = replace(claim, drifted=False) if claim.drifted else claim
        due = due_at(policy, pool, undrifted, self._schedule, now)
        # A NodeClaim is due only after, and not exactly at, the time that its age gives.
        due = NEVER if due is None else now if due <= now else add_clamped(due, SECOND)
        failed = claim.state is ClaimState.FAILED
        retry = _after(claim.failed_at, backoff(policy, claim.retry_count)) if failed else None
        return Demand(
            claim.name,
            add_clamped(expiry, self._before_expiry),
            self._lane_time(claim.termination_grace_period),
            due if retry is None else max(due, retry),
            expiry,
            (retry or now) if claim.drifted and rotates_for_drift(policy, pool) else NEVER,
            retry,
        )


def _lane_time(policy: Policy, grace: ParsedDuration) -> timedelta:
    total = expected_rotation_time(policy, grace) + policy.cooldown_after
    # Under Recreate, the new node is provisioned during the drain.
    surge = expected_rotation_time(policy, ZERO)
    return max(total - surge, surge, SECOND) if policy.recreate else max(total, SECOND)


def latest_start(policy: Policy, claim: Claim) -> datetime:
    """Return the last start at which a rotation is expected to delete the NodeClaim before it expires."""
    return add_clamped(deadline(claim) or NEVER, -_time_to_delete(policy))


def _time_to_delete(policy: Policy) -> timedelta:
    return SECOND + (ZERO if policy.recreate else expected_rotation_time(policy, ZERO))


def _after(since: object, span: timedelta) -> datetime | None:
    return add_clamped(since, span) if isinstance(since, datetime) else None
