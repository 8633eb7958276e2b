"""Demand against capacity, window by window."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from forecast.model.life import Assumptions, Life
from hooks.rotation.model.objects import Observation, Policy
from hooks.rotation.policy.chances import open_time
from hooks.rotation.policy.windows import occurrences, turns


@dataclass(frozen=True, slots=True)
class Demand:
    """One opening of the windows; of those that never close, one day."""

    start: datetime
    end: datetime
    due: int
    """Nodes that wait for their turn at some time in it."""
    capacity: int
    """Starts that fit what is left of it, beside exclusions and a freeze."""
    started: int


def demand(
    obs: Observation, policy: Policy, lives: Sequence[Life], assumed: Assumptions
) -> Iterator[Demand]:
    """All windows of the forecast."""
    now, until, pool = obs.now, obs.now + assumed.span, obs.pool
    waiting = [life for life in lives if life.due is not None and life.refusal is None]
    came = sorted(life.due for life in waiting if life.due)
    went = sorted(life.turn for life in waiting if life.turn)
    starts = sorted(life.rotation.start for life in waiting if life.rotation)
    surge = assumed.surge_time(policy)
    drain = assumed.drain_time(policy, pool.termination_grace_period)
    rest = drain + policy.cooldown_after
    service = max(max(surge, rest) if policy.recreate else surge + rest, timedelta(seconds=1))
    thawed = pool.freeze if isinstance(pool.freeze, datetime) else now
    for turn in turns(occurrences(policy.windows, now, until)):
        start, end = max(turn.start, now), min(turn.end, until)
        if start < end:
            usable = open_time(policy.exclusions, min(max(start, thawed), turn.end), turn.end)
            yield Demand(
                turn.start,
                turn.end,
                due=bisect_left(came, end) - bisect_left(went, start),
                capacity=-(-usable // service) * policy.parallelism,
                started=bisect_left(starts, end) - bisect_left(starts, start),
            )
