"""Decide which NodePools are simulated together, and for how long.

Every NodePool is simulated for at least one lifetime of its nodes. To keep that affordable, NodePools with
short-lived nodes drop out of the simulation of NodePools whose nodes live much longer.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from math import ceil
from typing import Final

from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.governance import as_applied_to
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.windows import DAY
from noderotation.forecast.model.engine.simulated_node import Assumptions, SimulatedNode
from noderotation.forecast.model.engine.simulation import InitialPoolState, simulate
from noderotation.forecast.model.plan.remedies import Results, linked_groups, with_policy

type Policies = Mapping[str, Policy]

SHORTEST_SPAN: Final = 31 * DAY
"""This covers the default period of `noderotation plan`, and Karpenter's default ``expireAfter``."""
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
        remaining = group
        covered = ZERO
        while remaining:
            spans = sorted(max(_full_life(state), shortest) for state in remaining)
            rate = sum(len(state.lives) / (_full_life(state) / DAY) for state in remaining)
            affordable = (each for each in spans if each / DAY * rate <= _EXPIRIES_PER_RUN)
            length = max(affordable, default=spans[0])
            yield Run(remaining, length, covered)
            remaining = [s for s in remaining if _full_life(s) > length]
            covered = length


class Forecaster:
    """Simulates the runs under varying policies, and remembers the results."""

    def __init__(self, runs: Sequence[Run], now: datetime, assumed: Assumptions) -> None:
        self._runs = runs
        self._now = now
        self._assumed = assumed
        self._cache: dict[object, Results] = {}

    def forecast(self, policies: Policies) -> Results:
        """Return the simulated nodes of all NodePools under ``policies``, which are keyed by name."""
        nodes: dict[str, list[SimulatedNode]] = {}
        for run in self._runs:
            for name, later in self._simulate(run, policies).items():
                earlier = [node for node in nodes.get(name, ()) if not self._is_for(run, node)]
                nodes[name] = earlier + later
        return nodes

    def _simulate(self, run: Run, policies: Policies) -> Results:
        key = run, tuple(policies.get(policy_name(state)) for state in run.states)
        if key not in self._cache:
            states = [
                with_policy(s, as_applied_to(policies[policy_name(s)], s.obs.pool))
                if policy_name(s) in policies
                else s
                for s in run.states
            ]
            results = simulate(states, self._now, replace(self._assumed, span=run.span))
            self._cache[key] = {
                name: [node for node in nodes if self._is_for(run, node)]
                for name, nodes in results.items()
            }
        return self._cache[key]

    def _is_for(self, run: Run, node: SimulatedNode) -> bool:
        """Return whether the node lives beyond the period that the runs before ``run`` cover."""
        return not run.covered or node.deadline is None or node.deadline >= self._now + run.covered


def policy_name(state: InitialPoolState) -> str:
    """Return the name of the NodePool's policy."""
    return state.governance.names[0]


def _full_life(state: InitialPoolState) -> timedelta:
    """Return a number of days in which each node, and one that is created now, reaches its deadline."""
    lifetimes = (state.obs.pool.expire_after, *(node.claim.expire_after for node in state.lives))
    longest = max(filter(None, map(duration_or_none, lifetimes)), default=29 * DAY)
    return (ceil(min(longest, _LONGEST_SPAN - DAY) / DAY) + 1) * DAY
