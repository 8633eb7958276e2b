"""Plans which NodeClaims are rotated before they are due, for a policy with ``rotateAhead``.

The plan is computed again in every sync:

1. Schedule the rotations forwards twice: once with every node waiting until it is due, and once with no node
   waiting. If both schedules lose equally many nodes, nothing is rotated early.
2. Otherwise, schedule backwards from the deadlines, with a margin. A node that is at risk, or that takes up
   time which such a node needs, becomes due at its time in that schedule.

Once the first nodes have been rotated, the others just fit, and step 1 would end the plan before the margin
is gained. The NodePool's ``ahead-until`` annotation therefore records which nodes were at risk.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.backlog import Backlog, backlog_of, latest_start
from hooks.rotation.policy.capacity import (
    NEVER,
    Capacity,
    Demand,
    Slot,
    earliest_starts,
    latest_starts,
)
from hooks.rotation.policy.due import is_due, mode_for
from hooks.rotation.policy.schedule import Schedule, duration_or_none, failure_pause
from hooks.rotation.policy.windows import Occurrence

SLOWDOWN: Final = 1.1
"""The margin assumes that every rotation may take this many times as long as expected."""
AHEAD_EXPLANATION: Final = (
    "The node is not due yet, but the later maintenance windows cannot fit all nodes before they expire"
    " (rotateAhead)."
)


@dataclass(frozen=True, slots=True)
class Ahead:
    """The NodeClaims that are rotated before they are due. All mappings are keyed by NodeClaim name."""

    times: Mapping[str, datetime] = field(default_factory=dict)
    """When each NodeClaim that needs an early start becomes due, in the order of rotation."""
    starts: Mapping[str, datetime] = field(default_factory=dict)
    """When the early rotations are expected to start. Only :func:`ahead_of` computes these times."""
    reserves: Sequence[str] = ()
    """The NodeClaims that may be rotated now in place of an early one that is skipped, in order."""
    until: datetime | None = None
    """The new value for the ``ahead-until`` annotation, or None if the annotation needs no change."""

    def is_due(self, name: str, now: datetime) -> bool:
        """Return whether the time for the NodeClaim's early rotation has come."""
        return self.times.get(name, NEVER) <= now

    def next_change(self, now: datetime) -> datetime | None:
        """Return the next time at which a NodeClaim becomes due early, or None if none will."""
        return min((at for at in self.times.values() if at > now), default=None)

    def starting_by(self, at: datetime) -> frozenset[str]:
        """Return the names of the NodeClaims whose early rotation is expected to start by ``at``."""
        return frozenset(name for name, start in self.starts.items() if start <= at)


NOTHING_AHEAD: Final = Ahead()


def ahead_of(
    policy: Policy, pool: Pool, claims: Iterable[Claim], schedule: Schedule, now: datetime
) -> Ahead:
    """Return the plan for a NodePool with these NodeClaims. The plan is empty without ``rotateAhead``."""
    if not policy.rotate_ahead or pool.nodes_opt_out:
        return NOTHING_AHEAD
    rotatable = (c for c in claims if c.ready and not isinstance(c.state, Malformed))
    backlog = backlog_of(policy, pool, rotatable, schedule, now)
    plan = plan_ahead(backlog)
    if not plan.times:
        return plan
    turns, due = turns_with(backlog, plan.times), {each.name: each.due for each in backlog.demands}
    starts = {name: turns[name] for name in plan.times if turns.get(name, NEVER) < due[name]}
    return replace(plan, starts=starts)


def plan_ahead(backlog: Backlog) -> Ahead:
    """Return the early rotations that keep as many nodes as possible from expiring."""
    now, recorded = backlog.now, backlog.pool.ahead_until
    known = recorded if isinstance(recorded, datetime) else now
    if known <= now and not backlog.missed:
        return NOTHING_AHEAD
    earliest = _earliest_useful_starts(backlog)
    rescued = _rescued(backlog, earliest)
    savable = [each for each in backlog.at_stake if each.name in earliest]
    at_risk = rescued | {each.name for each in savable if each.expiry <= known}
    groups = list(_crowded_groups(backlog, savable, at_risk))
    if not groups:
        return NOTHING_AHEAD
    times = {
        each.name: at
        for group in reversed(groups)
        for each, needed in group
        if (at := max(needed, earliest[each.name])) < each.due
    }
    first = [each for each, _ in groups[-1]]
    return Ahead(
        times,
        reserves=[
            each.name
            for each in first
            if earliest[each.name] <= now < times.get(each.name, each.due)
        ],
        until=max(
            (e.expiry for e in first if e.name in rescued and e.expiry > known), default=None
        ),
    )


def turns_with(backlog: Backlog, times: Mapping[str, datetime]) -> dict[str, datetime]:
    """Return when each rotation is expected to start, if some NodeClaims become due early at ``times``."""
    return earliest_starts(backlog.capacity, backlog.demands, too_late_last=True, early=times)


def count_rescued(backlog: Backlog) -> int:
    """Return how many of the nodes that would expire can be saved by rotating nodes early."""
    return len(_rescued(backlog, _earliest_useful_starts(backlog))) if backlog.missed else 0


def is_ahead(policy: Policy, pool: Pool, claim: Claim, schedule: Schedule, start: datetime) -> bool:
    """Return whether the rotation of ``claim``, which began at ``start``, is an early one."""
    if not policy.rotate_ahead or pool.lane_of(claim.name).for_drift == claim.name:
        return False
    return not is_due(policy, pool, replace(claim, drifted=False), schedule, start)


def is_too_late(policy: Policy, claim: Claim, now: datetime) -> bool:
    """Return whether the node lets all others go first, because it will expire before it has a successor."""
    return (
        policy.rotate_ahead
        and now > latest_start(policy, claim)
        and mode_for(policy, claim, now) is Mode.SURGE
    )


def _earliest_useful_starts(backlog: Backlog) -> dict[str, datetime]:
    """Return the time from which a rotation would save each node. Nodes that cannot be saved are left out."""
    capacity, now = backlog.capacity, backlog.now
    lifetime, free = duration_or_none(backlog.pool.expire_after), min(capacity.lanes)
    times = {}
    for each in backlog.at_stake:
        last = capacity.last_open(each.latest)
        if last is None:
            continue
        at = now if each.retry is None else max(now, each.retry)
        if lifetime is not None:
            # A successor that needed its rotation by the same time as the node would only take its place.
            after = add_clamped(last.start, each.lane_time)
            expiry = add_clamped(capacity.first_open(after) or after, each.expiry - each.latest)
            at = max(at, min(add_clamped(expiry, -lifetime), each.due))
        if max(at, free) <= last.start:
            times[each.name] = at
    return times


def _rescued(backlog: Backlog, earliest: Mapping[str, datetime]) -> set[str]:
    """Return the names of as many nodes that would expire as early rotations can save."""
    best = turns_with(backlog, earliest)
    count = len(backlog.missed) - sum(each.name not in best for each in backlog.at_stake)
    savable = [each.name for each in backlog.missed if each.name in earliest]
    # The misses that cannot be avoided are the first ones, for which too little time is left.
    return set(savable[-count:]) if count > 0 else set()


def _crowded_groups(
    backlog: Backlog, demands: Sequence[Demand], at_risk: set[str]
) -> Iterator[list[tuple[Demand, datetime]]]:
    """Yield each run of nodes that compete for time with a node at risk, beginning with the last run.

    Each node comes with the time at which it must be due.
    """
    last = max((index for index, each in enumerate(demands) if each.name in at_risk), default=-1)
    if last < 0:
        return
    schedules = [
        latest_starts(backlog.capacity, demands),
        *_schedules_with_margin(backlog, demands[: last + 1]),
    ]
    # A node is due one rotation before its start, because another node may have just taken the lane.
    lead = max((each.lane_time for each in demands), default=timedelta())
    group: list[tuple[Demand, datetime]] = []
    for each in reversed(demands[: last + 1]):
        own = backlog.capacity.last_open(each.latest)
        if group and own is not None and add_clamped(own.start, lead) <= group[-1][1]:
            yield group[::-1]
            group = []
        if group or each.name in at_risk:
            start = NEVER
            for schedule in schedules:
                slot = schedule.get(each.name)
                start = min(start, backlog.now if slot is None else slot.start)
            group.append((each, add_clamped(start, -lead)))
    if group:
        yield group[::-1]


def _schedules_with_margin(
    backlog: Backlog, demands: Sequence[Demand]
) -> Iterable[Mapping[str, Slot]]:
    """Return one schedule with a failed attempt in every window, and one in which all rotations are slow."""
    capacity = backlog.capacity
    failure = backlog.policy.ready_timeout + failure_pause(backlog.policy)
    shortened = [
        Occurrence(each.start, each.end - min(failure, (each.end - each.start) / 2))
        for each in capacity.periods
    ]
    hurried = [
        Demand(each.name, add_clamped(each.latest, -failure), each.lane_time) for each in demands
    ]
    # Multiplying a duration by a float is slow, and most nodes have the same lane time.
    slowed = {time: time * SLOWDOWN for time in {each.lane_time for each in demands}}
    slow = [Demand(each.name, each.latest, slowed[each.lane_time]) for each in demands]
    return (
        latest_starts(Capacity(shortened, capacity.lanes), hurried),
        latest_starts(capacity, slow),
    )
