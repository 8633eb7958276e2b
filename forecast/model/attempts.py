"""How an attempt goes once it has begun: the part of a forecast that is Karpenter's."""

from __future__ import annotations

from datetime import datetime, timedelta
from random import Random
from typing import Final

from forecast.model.flights import Flight
from forecast.model.life import Assumptions, Attempt, Life
from hooks.rotation.model.durations import shifted
from hooks.rotation.model.objects import Mode, Observation, Policy
from hooks.rotation.policy.schedule import known

TICK: Final = timedelta(seconds=1)
"""Ages and timeouts count from strictly after their instant."""


class Attempts:
    """Those of one pool. What should have been over before the forecast begins is over then."""

    def __init__(self, obs: Observation, policy: Policy, assumed: Assumptions) -> None:
        self.surge_time = assumed.surge_time(policy)
        self._policy, self._assumed, self._begin = policy, assumed, obs.now
        self._thawed = obs.pool.freeze if isinstance(obs.pool.freeze, datetime) else obs.now
        self._chance = Random(f"{assumed.seed} {obs.pool.name}")

    def begun(self, life: Life, mode: Mode, now: datetime) -> Attempt:
        """One that starts now."""
        if mode is not Mode.SURGE:
            return self._drain(life, mode, now, now)
        return self._surge(life, now, fails=self._chance.random() < self._assumed.failure_rate)

    def resumed(self, life: Life, flight: Flight) -> Attempt:
        """One that is in flight already."""
        if flight.lane.abort == flight.claim.name and not flight.claim.deleting:
            return Attempt(flight.lane.mode, flight.start, None, self._begin)
        if flight.deleted is not None:
            return self._drain(life, flight.lane.mode, flight.start, flight.deleted)
        return self._surge(life, flight.start, fails=life.is_stranded)

    def _surge(self, life: Life, start: datetime, *, fails: bool) -> Attempt:
        ready = max(start + self.surge_time, self._begin, self._thawed)
        over = start + self._policy.ready_timeout + TICK
        over = min(over, life.deadline or over)
        if fails or ready >= over:
            return Attempt(Mode.SURGE, start, None, max(over, self._begin))
        return self._drain(life, Mode.SURGE, start, ready)

    def _drain(self, life: Life, mode: Mode, start: datetime, deleted: datetime) -> Attempt:
        grace = life.claim.termination_grace_period
        takes = known(grace) if life.load.held else self._assumed.drain_time(self._policy, grace)
        end = None if takes is None else max(shifted(deleted, takes), self._begin)
        return Attempt(mode, start, deleted, end)
