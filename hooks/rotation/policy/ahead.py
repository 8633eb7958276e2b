"""Plans which NodeClaims are rotated before they are due, for a policy with ``rotateAhead``.

The plan is computed again in every sync:

1. Schedule the rotations forwards twice: once with every node waiting until it is due, and once with no node
   waiting. If both schedules lose equally many nodes, nothing is rotated early.
2. Otherwise, schedule backwards from the deadlines, with a margin. A node that is at risk, or that takes up
   time which such a node needs, becomes due at its time in that schedule.
3. If shared workloads or slow drains still cost a node, bring those times forward by whole windows.

Once the first nodes have been rotated, the others just fit, and step 1 would end the plan before the margin
is gained. The NodePool's ``ahead-until`` annotation therefore records which nodes were at risk.
"""

from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.durations import NEVER, add_clamped
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.backlog import Backlog
from hooks.rotation.policy.calendar import outside
from hooks.rotation.policy.capacity import Demand, latest_starts
from hooks.rotation.policy.due import is_due_without_drift
from hooks.rotation.policy.schedule import failure_pause
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.windows import Occurrence, OpenTime, merge_periods

SLOWDOWN: Final = 1.1
"""The margin assumes that every rotation may take this many times as long as expected."""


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
    urgency: Mapping[str, datetime] = field(default_factory=dict)
    """The times that stand in for the expiries of some NodeClaims in the order of rotation."""
    forced: Mapping[str, datetime] = field(default_factory=dict)
    """When the last chance of each NodeClaim with a Pod that can never be evicted begins."""

    def is_due(self, name: str, now: datetime) -> bool:
        """Return whether the time for the NodeClaim's early rotation has come."""
        return self.times.get(name, NEVER) <= now

    def next_change(self, now: datetime) -> datetime | None:
        """Return the next time at which a NodeClaim becomes due early, or None if none will."""
        return min((at for at in self.times.values() if at > now), default=None)


NOTHING_AHEAD: Final = Ahead()


def why_ahead(policy: Policy | None) -> str:
    """Return a clause that says why nodes are rotated before they are due."""
    end = "expire" if policy is None or policy.max_age is None else "reach maxAge or expire"
    return f"the later maintenance windows cannot fit all nodes before they {end} (rotateAhead)"


def ahead_of(backlog: Backlog) -> Ahead:
    """Return the plan for a NodePool, with the times at which its early rotations are expected to start."""
    plan = plan_ahead(backlog, backlog.timetable.pool.ahead_until)
    if not plan.times:
        return plan
    turns = backlog.turns_with(plan.times)
    due = {each.name: each.due for each in backlog.demands}
    starts = {name: turns[name] for name in plan.times if turns.get(name, NEVER) < due[name]}
    return replace(plan, starts=starts)


def plan_ahead(backlog: Backlog, recorded: datetime) -> Ahead:
    """Return the early rotations that save the most nodes. ``recorded`` is the ``ahead-until`` annotation."""
    now = backlog.now
    if recorded <= now and not backlog.missed:
        return Ahead(urgency=backlog.urgency, forced=backlog.forced)
    earliest = backlog.useful_from
    rescued = backlog.rescued
    savable = [each for each in backlog.at_stake if each.name in earliest]
    at_risk = rescued | {each.name for each in savable if each.expiry <= recorded}
    groups = list(_crowded_groups(backlog, savable, at_risk))
    if not groups:
        return Ahead(urgency=backlog.urgency, forced=backlog.forced)
    times = {
        each.name: at
        for group in reversed(groups)
        for each, needed in group
        if (at := max(needed, earliest[each.name])) < each.due
    }
    if rescued and backlog.has_loads and backlog.count_saved(times) < len(rescued):
        times = _early_enough(backlog, times)
    first = [each for each, _ in groups[-1]]
    return Ahead(
        times,
        urgency=backlog.urgency,
        forced=backlog.forced,
        reserves=[
            each.name
            for each in first
            if earliest[each.name] <= now < times.get(each.name, each.due)
        ],
        until=max(
            (e.expiry for e in first if e.name in rescued and e.expiry > recorded), default=None
        ),
    )


def is_ahead(timetable: Timetable, claim: Claim, start: datetime) -> bool:
    """Return whether the rotation of ``claim``, which began at ``start``, is an early one."""
    if (
        not timetable.policy.rotate_ahead
        or timetable.pool.lane_of(claim.name).for_drift == claim.name
    ):
        return False
    return not is_due_without_drift(timetable, claim, start)


def _early_enough(backlog: Backlog, times: dict[str, datetime]) -> dict[str, datetime]:
    """Return ``times``, brought forward to the last window from which a forward schedule saves the nodes."""
    earliest = backlog.useful_from
    rescued = backlog.rescued
    # Saving a slow node can displace nodes that expire after it.
    involved = rescued.union(backlog.contested)
    last = max(each.latest for each in backlog.at_stake if each.name in involved)
    rivals = [each for each in backlog.at_stake if each.latest <= last and each.name in earliest]
    calendar = backlog.timetable.calendar

    def in_last(windows: int) -> dict[str, datetime]:
        since = calendar.few_left_from(last, windows)
        return times | {
            each.name: at
            for each in rivals
            if (at := max(since, earliest[each.name])) < times.get(each.name, each.due)
        }

    counts = range(calendar.count(backlog.now, last) + 1)
    return in_last(bisect_left(counts, len(rescued), key=lambda n: backlog.count_saved(in_last(n))))


def _crowded_groups(
    backlog: Backlog, demands: Sequence[Demand], at_risk: set[str]
) -> Iterator[list[tuple[Demand, datetime]]]:
    """Yield each run of nodes that compete for time with a node at risk, beginning with the last run.

    Each node comes with the time at which it must be due.
    """
    last = max((index for index, each in enumerate(demands) if each.name in at_risk), default=-1)
    if last < 0:
        return
    usual, failing, slow = _backward_schedules(backlog, demands, last + 1)
    # A node is due one rotation before its start, because another node may have just taken the lane.
    lead = max((each.lane_time for each in demands), default=timedelta())
    group: list[tuple[Demand, datetime]] = []
    for each in reversed(demands[: last + 1]):
        own = backlog.last_starts[each.name]
        if group and own is not None and add_clamped(own, lead) <= group[-1][1]:
            yield group[::-1]
            group = []
        if group or each.name in at_risk:
            name = each.name
            now = backlog.now
            start = min(usual.get(name, now), failing.get(name, now), slow.get(name, now))
            group.append((each, add_clamped(start, -lead)))
    if group:
        yield group[::-1]


def _backward_schedules(
    backlog: Backlog, demands: Sequence[Demand], count: int
) -> Iterator[Mapping[str, datetime]]:
    """Yield the latest starts, and those of the first ``count`` nodes with failed and with slow attempts."""
    policy = backlog.timetable.policy
    lanes = len(backlog.lanes)
    yield latest_starts(backlog.time, lanes, demands)
    demands = demands[:count]
    failure = policy.ready_timeout + failure_pause(policy)
    # A last chance can come up to one slow drain later than planned, and other nodes may have to wait for it.
    forced = (each for each in backlog.demands if each.name in backlog.forced)
    taken = merge_periods(
        Occurrence(e.earliest, add_clamped(e.earliest, 2 * e.lane_time)) for e in forced
    )
    shortened = [
        Occurrence(each.start, each.end - min(failure, (each.end - each.start) / 2))
        for period in backlog.time.periods
        for each in outside(taken, period)
    ]
    hurried = [
        Demand(e.name, add_clamped(e.latest, -failure), e.lane_time, workloads=e.workloads)
        for e in demands
        if e.name not in backlog.forced
    ]
    yield latest_starts(OpenTime(shortened), lanes, hurried)
    # Multiplying a duration by a float is slow, and most nodes have the same lane time.
    slowed = {time: time * SLOWDOWN for time in {each.lane_time for each in demands}}
    slow = [Demand(e.name, e.latest, slowed[e.lane_time], workloads=e.workloads) for e in demands]
    yield latest_starts(backlog.time, lanes, slow)
