"""Estimates when each NodeClaim's rotation will start, from the sync request and without API calls."""

from collections.abc import Container
from dataclasses import replace
from datetime import datetime
from functools import cached_property

from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_start.node_checks import claim_is_idle, claim_is_ready
from hooks.rotation.checks.may_start.pool_checks import cooldown_is_over, failure_pause_is_over
from hooks.rotation.checks.may_start.retries import node_may_be_tried_again
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import NEVER, add_clamped, known
from hooks.rotation.model.lane import Lane, working_lanes
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.policy.backlog import DemandBuilder
from hooks.rotation.policy.capacity import Demand, FreeLane, Priority, earliest_starts
from hooks.rotation.policy.windows import OpenTime
from hooks.rotation.selection.candidates import queue_key


class Turns:
    """The turns of a NodePool's idle NodeClaims, up to the time ``until``."""

    def __init__(self, obs: Observation, situation: Situation, until: datetime) -> None:
        self._obs = obs
        self._situation = situation
        self._until = until
        self._claims = {claim.name: claim for claim in obs.claims}
        lanes = working_lanes(obs.pool.lanes, situation.policy.parallelism)
        self._lanes = [FreeLane(self._free_at(lane)) for lane in lanes] or [FreeLane(NEVER)]
        self._time = OpenTime(situation.timetable.calendar.between(obs.now, until))
        self._builder = DemandBuilder(situation.timetable, obs.now)
        self._paused_until = self._end_of(failure_pause_is_over(situation))

    def is_near(self, claim: Claim) -> bool:
        """Return whether the NodeClaim's turn could come by ``until``, if no other node were ahead of it.

        Rotations can be much faster than their estimate, so a long queue does not rule that out.
        """
        demand = self._demand(claim)
        opening = NEVER if demand is None else self._time.first_open(_first_due(demand))
        return opening <= self._until and min(self._lanes).at < NEVER

    def in_order(self, skipped: Container[str]) -> list[tuple[Claim, datetime]]:
        """Return the NodeClaims with their expected turns, earliest first.

        The NodeClaims named in ``skipped`` are left out, and delay no other NodeClaim.
        """
        demands = [demand for demand in self._demands if demand.name not in skipped]
        starts = earliest_starts(self._time, self._lanes, demands, too_late_last=False)
        return [(self._claims[name], at) for name, at in starts.items() if at <= self._until]

    @cached_property
    def _demands(self) -> list[Demand]:
        claims = self._obs.claims if self._time.periods else ()
        found = [demand for claim in claims if (demand := self._demand(claim)) is not None]
        return sorted(found, key=self._order)

    def _order(self, demand: Demand) -> tuple[bool, object]:
        # The schedule itself puts Drifted nodes and those that are too late behind the others.
        key = queue_key(self._situation, self._claims[demand.name])
        return key[0] is not Priority.EXPIRING, key[1:]

    def _demand(self, claim: Claim) -> Demand | None:
        """Return what the NodeClaim's rotation needs, or None if the rotation cannot start by ``until``."""
        situation = self._situation
        if (
            claim.name in self._rotating
            or claim_is_idle(situation, claim)
            or claim_is_ready(situation, claim)
        ):
            return None
        allowed = max(self._paused_until, self._end_of(node_may_be_tried_again(situation, claim)))
        own = self._builder.build(claim)
        early = situation.ahead.times.get(claim.name, NEVER)
        due = max(allowed, min(own.due, early))
        drift_due = max(allowed, own.drift_due)
        lane_time = situation.schedule.start_interval
        demand = Demand(claim.name, NEVER, lane_time, due, own.expiry, drift_due)
        return demand if _first_due(demand) <= self._until else None

    @cached_property
    def _rotating(self) -> frozenset[str | None]:
        return frozenset(lane.anchor for lane in self._obs.pool.lanes)

    def _free_at(self, lane: Lane) -> datetime:
        """Return when the lane can start its next rotation. A lane whose rotation is stuck never can."""
        situation = self._situation
        now = self._obs.now
        if lane.anchor is None:
            in_lane = Situation(replace(self._obs, lane_number=lane.number), situation.policy)
            return self._end_of(cooldown_is_over(in_lane))
        claim = self._claims.get(lane.anchor)
        schedule = situation.schedule
        began = (claim and known(claim.started_at)) or known(lane.draining_at) or now
        if now - began > schedule.max_rotation_time:
            return NEVER
        ends = max(now, add_clamped(began, schedule.expected_rotation_time))
        return add_clamped(ends, situation.policy.cooldown_after)

    def _end_of(self, blocker: StartBlocker | None) -> datetime:
        return self._obs.now if blocker is None else blocker.until or NEVER


def _first_due(demand: Demand) -> datetime:
    return min(demand.due, demand.drift_due)
