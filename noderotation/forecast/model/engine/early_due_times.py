"""Decide which simulated nodes are rotated before they are due, with the controller's own calculation."""

from collections.abc import Iterable
from dataclasses import replace
from datetime import date, datetime, timedelta
from typing import Final

from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Exclusion
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.ahead import NOTHING_AHEAD, plan_ahead
from hooks.rotation.policy.backlog import Backlog, DemandBuilder, free_lanes, paced_by_jobs
from hooks.rotation.policy.capacity import Demand
from hooks.rotation.policy.due import OrderKey, active_exclusion
from hooks.rotation.policy.last_chance import Queued
from hooks.rotation.policy.loads import loads_of, sample_of
from hooks.rotation.policy.timetable import Timetable
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.cluster import SimulatedPool
from noderotation.forecast.model.engine.simulated_node import SimulatedNode

_NEVER_ROTATED: Final = frozenset({Reason.OPTED_OUT, causes.NOT_READY, Reason.MALFORMED_STATE})
"""The causes for which the controller knows that a node needs no time in a window."""
_LARGE_POOL: Final = 50
_QUICK_SURPRISES: Final = 5
_MAX_PLAN_AGE: Final = timedelta(hours=6)
"""How long the plan of a large NodePool is reused while every rotation starts as planned, to save time."""


class AheadPredictor:
    """Tracks the plan for the early rotations of one simulated NodePool that has ``rotateAhead``."""

    def __init__(self, state: SimulatedPool, *, quick: bool) -> None:
        self.plan = NOTHING_AHEAD
        self._quick = quick
        self._state = state
        self._policy = state.policy
        self._until = state.pool.ahead_until
        self._nodes: dict[str, SimulatedNode] = {}
        self._demands: dict[str, tuple[Claim, tuple[datetime, OrderKey], Demand]] = {}
        self._demands_of: tuple[date, Exclusion | None] | None = None
        self._turns: dict[str, datetime] = {}
        self._reusable_until: datetime | None = None
        self._surprises = 0
        """The number of attempts since the last plan that did not go as planned."""
        self._has_loads = False
        self._review_at: datetime | None = None

    def add(self, node: SimulatedNode) -> None:
        """Include a node in all further plans, unless it will never be rotated."""
        if node.skip_cause is None or node.skip_cause.code not in _NEVER_ROTATED:
            self._nodes[node.claim.name] = node
            shares = node.load.workloads and self._policy.parallelism > 1
            self._has_loads |= bool(node.load.held or shares)

    def due_nodes(self, timetable: Timetable, now: datetime) -> list[SimulatedNode]:
        """Update the plan, and return the nodes that may be rotated early now."""
        if self._reusable_until is None or self._reusable_until <= now:
            self._replan(timetable, now)
        due = self._waiting(name for name, at in self.plan.times.items() if at <= now)
        reserves = [node.claim.name for node in self._waiting(self.plan.reserves)]
        if len(reserves) < len(self.plan.reserves):
            self.plan = replace(self.plan, reserves=reserves)
        return [node for node in due if node.skip_cause is None]

    def next_change(self, now: datetime) -> datetime | None:
        """Return when the plan must be looked at again."""
        # The Pods of more nodes matter as their expiries come nearer.
        if self._has_loads and (self._review_at is None or self._review_at <= now):
            self._review_at = now + _MAX_PLAN_AGE
        return min(filter(None, (self.plan.next_change(now), self._review_at)), default=None)

    def record_start(self, node: SimulatedNode, now: datetime) -> None:
        """Record that an attempt to rotate the node has started."""
        records = node.trigger == "Ahead" and self.plan.until is not None
        self._until = (self.plan.until if records else None) or self._until
        if records or node.rotation is None or self._turns.get(node.claim.name) != now:
            self._surprises += 1
        # The cost of a plan grows with the nodes. If each deviation caused a new plan, the cost of a
        # forecast would grow with their square.
        tolerated = len(self._nodes) // _LARGE_POOL * (_QUICK_SURPRISES if self._quick else 1)
        if self._surprises > tolerated:
            self._reusable_until = None

    def _waiting(self, names: Iterable[str]) -> list[SimulatedNode]:
        nodes = (self._nodes[name] for name in names)
        return [node for node in nodes if node.turn is None and node not in self._state.in_progress]

    def _replan(self, timetable: Timetable, now: datetime) -> None:
        policy = self._policy
        self._nodes = {name: node for name, node in self._nodes.items() if node.turn is None}
        # A due time depends on the present only through the date and the exclusions.
        present = (now.date(), active_exclusion(policy, now))
        known = self._demands if present == self._demands_of else {}
        self._demands = {}
        self._demands_of = present
        for_max_age = policy.max_age is not None
        builder = DemandBuilder(timetable, now, for_max_age=for_max_age)
        rotating = self._state.in_progress
        for claim in (node.claim for node in self._nodes.values() if node not in rotating):
            entry = known.get(claim.name)
            if entry is None or entry[0] is not claim or builder.is_outdated(entry[2]):
                entry = (claim, builder.order(claim), builder.build(claim))
            self._demands[claim.name] = entry
        demands = [entry[2] for entry in sorted(self._demands.values(), key=lambda entry: entry[1])]
        demands = paced_by_jobs(policy, demands)
        lanes = free_lanes(policy, self._state.pool, self._state.claims, now)
        backlog = Backlog(timetable, now, demands, lanes, for_max_age=for_max_age)
        if self._has_loads:
            contested = [self._nodes[name].claim for name in backlog.contested]
            sample = [self._nodes[claim.name] for claim in sample_of(contested)]
            loads = {
                node.claim.name: Queued(node.claim, bool(node.load.held), node.load.workloads)
                for node in sample
            }
            backlog = backlog.with_loads(loads_of(contested, loads))
        self.plan = plan_ahead(backlog, self._until)
        self._reusable_until = None
        self._surprises = 0
        if self._quick or len(demands) > _LARGE_POOL:
            times = self.plan.times
            self._turns = backlog.turns_with(times) if times else backlog.turns
            self._reusable_until = now + _MAX_PLAN_AGE
