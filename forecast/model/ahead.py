"""Decide which simulated nodes are rotated before they are due, with the controller's own calculation."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from datetime import date, datetime, timedelta
from typing import Final

from forecast.model import causes
from forecast.model.cluster import SimulatedPool
from forecast.model.simulated_node import SimulatedNode
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.parsed import ParsedTime
from hooks.rotation.model.policy import Exclusion
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.ahead import NOTHING_AHEAD, plan_ahead, turns_with
from hooks.rotation.policy.backlog import Backlog, DemandBuilder, paced_by_jobs
from hooks.rotation.policy.capacity import Demand
from hooks.rotation.policy.due import OrderKey, active_exclusion, order_key
from hooks.rotation.policy.schedule import Schedule, expected_rotation_time

_NEVER_ROTATED: Final = frozenset({Reason.OPTED_OUT, causes.NOT_READY, Reason.MALFORMED_STATE})
"""The causes for which the controller knows that a node needs no time in a window."""
_LARGE_POOL: Final = 50
_MAX_PLAN_AGE: Final = timedelta(hours=6)
"""How long the plan of a large NodePool is reused while every rotation starts as planned, to save time."""


class AheadPredictor:
    """Tracks the plan for the early rotations of one simulated NodePool that has ``rotateAhead``."""

    def __init__(self, state: SimulatedPool, *, quick: bool) -> None:
        self.plan, self._quick = NOTHING_AHEAD, quick
        self._state, self._policy, self._until = state, state.policy, state.pool.ahead_until
        self._nodes: dict[str, SimulatedNode] = {}
        self._demands: dict[str, tuple[Claim, OrderKey, Demand]] = {}
        self._demands_of: tuple[date, Exclusion | None] | None = None
        self._turns: dict[str, datetime] = {}
        self._reusable_until: datetime | None = None

    def add(self, node: SimulatedNode) -> None:
        """Include a node in all further plans, unless it will never be rotated."""
        if node.skip_cause is None or node.skip_cause.code not in _NEVER_ROTATED:
            self._nodes[node.claim.name] = node

    def due_nodes(self, schedule: Schedule, now: datetime) -> list[SimulatedNode]:
        """Update the plan, and return the nodes that may be rotated early now."""
        if self._reusable_until is None or self._reusable_until <= now:
            self._replan(replace(self._state.pool, ahead_until=self._until), schedule, now)
        due = self._waiting(name for name, at in self.plan.times.items() if at <= now)
        reserves = [node.claim.name for node in self._waiting(self.plan.reserves)]
        if len(reserves) < len(self.plan.reserves):
            self.plan = replace(self.plan, reserves=reserves)
        return [node for node in due if node.skip_cause is None]

    def record_start(self, node: SimulatedNode, now: datetime) -> None:
        """Record that an attempt to rotate the node has started."""
        records = node.trigger == "Ahead" and self.plan.until is not None
        self._until = self.plan.until if records else self._until
        if records or node.rotation is None or self._turns.get(node.claim.name) != now:
            self._reusable_until = None

    def _waiting(self, names: Iterable[str]) -> list[SimulatedNode]:
        nodes = (self._nodes[name] for name in names)
        return [node for node in nodes if node.turn is None and node not in self._state.in_progress]

    def _replan(self, pool: Pool, schedule: Schedule, now: datetime) -> None:
        policy = self._policy
        self._nodes = {name: node for name, node in self._nodes.items() if node.turn is None}
        # A due time depends on the present only through the date and the exclusions.
        present = (now.date(), active_exclusion(policy, now))
        known, self._demands = self._demands if present == self._demands_of else {}, {}
        self._demands_of, builder = present, DemandBuilder(policy, pool, schedule, now)
        rotating = self._state.in_progress
        for claim in (node.claim for node in self._nodes.values() if node not in rotating):
            entry = known.get(claim.name)
            if entry is None or entry[0] is not claim:
                entry = (claim, order_key(claim), builder.build(claim))
            self._demands[claim.name] = entry
        demands = [entry[2] for entry in sorted(self._demands.values(), key=lambda entry: entry[1])]
        demands = paced_by_jobs(policy, demands)
        backlog = Backlog(policy, pool, now, demands, self._expected_free_times(now))
        self.plan, self._reusable_until = plan_ahead(backlog), None
        if self._quick or len(demands) > _LARGE_POOL:
            times = self.plan.times
            self._turns = turns_with(backlog, times) if times else backlog.turns
            self._reusable_until = now + _MAX_PLAN_AGE

    def _expected_free_times(self, now: datetime) -> list[datetime]:
        """Return when the controller expects each lane to be free, going by the policy's estimates."""
        policy, state = self._policy, self._state
        ends: dict[int | None, ParsedTime] = {n: e.last_rotation_at for n, e in state.lanes.items()}
        for node, number in state.in_progress.items():
            expected = expected_rotation_time(policy, node.claim.termination_grace_period)
            ends[number] = max(add_clamped(node.attempts[-1].start, expected), now)
        return [
            add_clamped(end, policy.cooldown_after) if isinstance(end, datetime) else now
            for end in map(ends.get, range(1, policy.parallelism + 1))
        ]
