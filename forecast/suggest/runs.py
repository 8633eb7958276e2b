"""Decide which NodePools are simulated together, and for how long.

Every NodePool is simulated for at least one lifetime of its nodes. To keep that affordable, NodePools with
short-lived nodes drop out of the simulation of NodePools whose nodes live much longer.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from math import ceil
from typing import Final

from forecast.model.remedies import linked_groups
from forecast.model.simulation import InitialPoolState
from hooks.rotation.model.durations import ZERO
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.windows import DAY

_LONGEST_SPAN: Final = 1100 * DAY
_EXPIRIES_PER_RUN: Final = 300
"""The number of node lifetimes in one simulation from which short-lived NodePools drop out."""


@dataclass(frozen=True, slots=True, eq=False)
class Run:
    """One simulation of some NodePools."""

    states: Sequence[InitialPoolState]
    span: timedelta
    covered: timedelta = ZERO
    """The period for which an earlier run, with more NodePools, has the better result."""


def plan_runs(
    states: Sequence[InitialPoolState], shortest: timedelta, span: timedelta | None
) -> Iterator[Run]:
    """Yield runs that last for ``span``, or else for one node lifetime but not less than ``shortest``."""
    for group in linked_groups(states):
        if span is not None:
            yield Run(group, span)
            continue
        remaining, covered = group, ZERO
        while remaining:
            spans = sorted(max(_full_life(state), shortest) for state in remaining)
            rate = sum(len(state.lives) / (_full_life(state) / DAY) for state in remaining)
            affordable = (each for each in spans if each / DAY * rate <= _EXPIRIES_PER_RUN)
            length = max(affordable, default=spans[0])
            yield Run(remaining, length, covered)
            remaining, covered = [s for s in remaining if _full_life(s) > length], length


def _full_life(state: InitialPoolState) -> timedelta:
    """Return a number of days in which each node, and one that is created now, reaches its deadline."""
    lifetimes = (state.obs.pool.expire_after, *(node.claim.expire_after for node in state.lives))
    longest = max(filter(None, map(duration_or_none, lifetimes)), default=29 * DAY)
    return (ceil(min(longest, _LONGEST_SPAN - DAY) / DAY) + 1) * DAY
