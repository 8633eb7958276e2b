"""Computes when a node that is waiting for its rotation reaches its last chance.

A node is on its last chance when waiting longer would make it, or a node queued behind it, miss its
deadline. After its drift deadline, a skipped node treats every window as its last one. A node with neither
deadline never has a last chance.
"""

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from typing import NamedTuple

from hooks.rotation.model.durations import ALWAYS, NEVER, add_clamped
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import OnLastChance, Policy
from hooks.rotation.model.shares import in_turns
from hooks.rotation.policy.calendar import MIN_OPEN_TIME, Calendar, calendar_of
from hooks.rotation.policy.capacity import Demand, latest_starts
from hooks.rotation.policy.due import OrderKey, order_key
from hooks.rotation.policy.schedule import (
    deadline,
    drift_deadline,
    expected_rotation_time,
    max_rotation_time,
)
from hooks.rotation.policy.timetable import last_start
from hooks.rotation.policy.windows import OpenTime, window_figures


class Queued(NamedTuple):
    """A NodeClaim that waits for its rotation."""

    claim: Claim
    blocked: bool = True
    """Whether the node is skipped for a workload, which may then take all of ``recoveryTimeout``."""
    workloads: frozenset[str] = frozenset()
    """The workloads on the node. Nodes that share a workload are rotated one after another."""
    evictable: bool = False
    """Whether nothing refuses the eviction of a skipped node's Pods, so that the drain is not slow."""
    not_before: datetime = ALWAYS
    """The time before which the node has no last chance. See :func:`first_forced_start`."""


def taking_turns(queue: Sequence[Queued]) -> list[Queued]:
    """Return the queue with its shared workloads in the form that :mod:`.capacity` can schedule."""
    turns = in_turns(each.workloads for each in queue)
    return [
        each if own is each.workloads else each._replace(workloads=own)
        for each, own in zip(queue, turns, strict=True)
    ]


def first_forced_start(policy: Policy, claim: Claim, allowed: datetime, now: datetime) -> datetime:
    """Return the earliest time at which a skipped node's last chance may begin, or NEVER.

    ``allowed`` is the time from which the node's blockers may be overridden.
    """
    if allowed == NEVER or policy.safety.on_last_chance is not OnLastChance.AUTO:
        return allowed
    calendar = calendar_of(policy, now)
    opens, _ = calendar.last_window(last_start(policy, claim))
    first = max(allowed, opens) if deadline(claim) < NEVER else NEVER
    overdue = max(allowed, drift_deadline(policy, claim))
    if overdue < min(first, calendar.end):
        opens, _ = calendar.last_window(_end_after_drift_deadline(policy, claim, max(allowed, now)))
        first = min(first, max(overdue, opens))
    return first if calendar.first_open(max(first, now)) < deadline(claim) else NEVER


def _end_after_drift_deadline(policy: Policy, claim: Claim, at: datetime) -> datetime:
    """Return the end of the next window from ``at`` on that follows the node's drift deadline, or NEVER."""
    overdue = drift_deadline(policy, claim)
    if overdue == NEVER or window_figures(policy.windows, at).continuous:
        return overdue
    calendar = calendar_of(policy, at)
    opens = calendar.first_open(max(at, overdue))
    return calendar.window_over(opens) if opens < calendar.end else NEVER


def last_chances(
    policy: Policy, queue: Iterable[Queued], now: datetime, rival: Claim | None = None
) -> dict[str, datetime]:
    """Return the time at which each node's last chance begins, by NodeClaim name.

    A time at or before ``now`` means that the node is on its last chance. Nodes without one are left out.
    ``rival`` is a less urgent NodeClaim that would otherwise take the last free lane now.
    """
    calendar = calendar_of(policy, now)
    waiting = {each.claim.name: each for each in queue}
    # Only a node that is skipped has to be forced for its drift.
    drift_ends = {
        name: _end_after_drift_deadline(policy, each.claim, max(now, each.not_before))
        if each.blocked and each.not_before < calendar.end
        else NEVER
        for name, each in waiting.items()
    }
    lasts = {
        name: min(last_start(policy, waiting[name].claim), drift_ends[name]) for name in waiting
    }

    def urgency(queued: Queued) -> tuple[datetime, OrderKey]:
        claim = queued.claim
        return min(deadline(claim), drift_ends[claim.name]), order_key(claim)

    demands = [
        Demand(
            each.claim.name,
            _latest_start(policy, calendar, each, latest),
            time_in_lane(policy, each),
            workloads=each.workloads,
        )
        for each in taking_turns(sorted(waiting.values(), key=urgency))
        if (latest := lasts[each.claim.name]) < calendar.end and each.not_before < NEVER
    ]
    until = max((lasts[each.name] for each in demands), default=now)
    time = OpenTime([p for p in calendar.between(now, until) if p.end - p.start >= MIN_OPEN_TIME])
    # A node that does not fit cannot be saved by waiting.
    begins = {demand.name: now for demand in demands}
    for name, start in latest_starts(time, policy.parallelism, demands, MIN_OPEN_TIME).items():
        # Begin one rotation early, because another node may have just taken the lane.
        # A rotation that is about to take the last lane may even need as long as a rotation can.
        other = Queued(rival or waiting[name].claim, blocked=rival is not None)
        opened = time.starts[bisect_right(time.starts, start) - 1]
        begins[name] = max(opened, add_clamped(start, -time_in_lane(policy, other)))
    return {name: max(at, waiting[name].not_before) for name, at in begins.items()}


def _latest_start(policy: Policy, calendar: Calendar, queued: Queued, last: datetime) -> datetime:
    """Return ``last``, or the earlier start that keeps a forced deletion inside the node's last window."""
    # Only a node that has waited for its last window has such a start.
    if queued.evictable or queued.not_before == ALWAYS:
        return last
    opens, latest = calendar.last_window(last)
    window = calendar.period_at(latest)
    longest = max_rotation_time(policy, queued.claim.termination_grace_period)
    inside = last if window is None else add_clamped(window.end, -longest)
    return min(last, max(inside, opens + MIN_OPEN_TIME))


def on_last_chance(
    policy: Policy, queue: Iterable[Queued], now: datetime, rival: Claim | None = None
) -> frozenset[str]:
    """Return the names of the queue's NodeClaims that are on their last chance at ``now``."""
    return frozenset(
        name for name, at in last_chances(policy, queue, now, rival).items() if at <= now
    )


def time_in_lane(policy: Policy, queued: Queued) -> timedelta:
    """Return how long the node's rotation keeps the next rotation in its lane from starting."""
    grace = queued.claim.termination_grace_period
    if not queued.blocked:
        return expected_rotation_time(policy, grace) + policy.cooldown_after
    afterwards = max(policy.cooldown_after, policy.safety.recovery_timeout)
    rotation_time = expected_rotation_time if queued.evictable else max_rotation_time
    return rotation_time(policy, grace) + afterwards
