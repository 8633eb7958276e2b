"""Computes when a node that is waiting for its rotation reaches its last chance.

A node is on its last chance when waiting longer would make it, or a node queued behind it, miss its
deadline. A node without a deadline never has a last chance.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta

from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.calendar import MIN_OPEN_TIME, calendar_of
from hooks.rotation.policy.capacity import Demand, latest_starts
from hooks.rotation.policy.due import order_key
from hooks.rotation.policy.schedule import expected_rotation_time, max_rotation_time
from hooks.rotation.policy.timetable import last_start
from hooks.rotation.policy.windows import OpenTime


@dataclass(frozen=True, slots=True)
class Queued:
    """A NodeClaim that waits for its rotation."""

    claim: Claim
    blocked: bool = True
    """Whether the node is skipped for a workload, which may then take all of ``recoveryTimeout``."""
    workloads: frozenset[str] = frozenset()
    """The workloads on the node. Nodes that share a workload are rotated one after another."""
    evictable: bool = False
    """Whether nothing refuses the eviction of a skipped node's Pods, so that the drain is not slow."""


def last_chances(
    policy: Policy, queue: Iterable[Queued], now: datetime, rival: Claim | None = None
) -> dict[str, datetime]:
    """Return the time at which each node's last chance begins, by NodeClaim name.

    A time at or before ``now`` means that the node is on its last chance. Nodes without one are left out.
    ``rival`` is a less urgent NodeClaim that would otherwise take the last free lane now.
    """
    calendar, waiting = calendar_of(policy, now), {each.claim.name: each for each in queue}
    demands = [
        Demand(each.claim.name, latest, time_in_lane(policy, each), workloads=each.workloads)
        for each in sorted(waiting.values(), key=lambda each: order_key(each.claim))
        if (latest := last_start(policy, each.claim)) < calendar.end
    ]
    until = max((demand.latest for demand in demands), default=now)
    time = OpenTime([p for p in calendar.between(now, until) if p.end - p.start >= MIN_OPEN_TIME])
    # A node that does not fit cannot be saved by waiting.
    begins = {demand.name: now for demand in demands}
    for name, start in latest_starts(time, policy.parallelism, demands, MIN_OPEN_TIME).items():
        # Begin one rotation early, because another node may have just taken the lane.
        # A rotation that is about to take the last lane may even need as long as a rotation can.
        other = Queued(rival or waiting[name].claim, blocked=rival is not None)
        opened = time.starts[bisect_right(time.starts, start) - 1]
        begins[name] = max(opened, add_clamped(start, -time_in_lane(policy, other)))
    return begins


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
