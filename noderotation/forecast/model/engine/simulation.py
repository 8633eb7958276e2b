"""Run the simulation for all NodePools of a cluster.

The NodePools share one simulated clock because they affect each other: two rotations must not move Pods of
the same workload at once, even in different NodePools.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.observation import Observation
from hooks.rotation.policy.governance import NOT_GOVERNED, Governance
from hooks.rotation.policy.schedule import duration_or_none
from noderotation.forecast.model.engine.attempts import TICK
from noderotation.forecast.model.engine.cluster import SimulatedCluster
from noderotation.forecast.model.engine.drift import KarpenterDrift
from noderotation.forecast.model.engine.event_queue import (
    MAX_ATTEMPTS_AND_EXPIRIES,
    EventQueue,
    ForecastTooLarge,
    ProgressCallback,
)
from noderotation.forecast.model.engine.failing_moves import with_expected_returns
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.pool_model import World
from noderotation.forecast.model.engine.pool_simulator import PoolSimulator
from noderotation.forecast.model.engine.simulated_node import Assumptions, Cause, SimulatedNode
from noderotation.forecast.model.engine.unrotated import UnrotatedLives, add_pausing_pools
from noderotation.forecast.model.engine.verification import Evidence

_SPAN_GROWTH: Final = 8


@dataclass(frozen=True, slots=True)
class InitialPoolState:
    """One NodePool at the start of a simulation, with its nodes and the RotationPolicy that selects it."""

    obs: Observation
    governance: Governance
    lives: tuple[SimulatedNode, ...]
    evidence: Evidence
    fleet: Fleet


def simulate(
    initial_states: Sequence[InitialPoolState],
    now: datetime,
    assumed: Assumptions,
    progress: ProgressCallback | None = None,
) -> dict[str, list[SimulatedNode]]:
    """Simulate the forecast period, and return the existing and future nodes, keyed by NodePool name.

    ``initial_states`` is not modified. Raise :class:`ForecastTooLarge` if there are too many rotations and
    expiries to simulate.
    """
    if not initial_states:
        return {}
    # Reject a forecast that is too large without simulating it first.
    replacements = sum(_min_replacements(state, assumed.span) for state in initial_states)
    if replacements > MAX_ATTEMPTS_AND_EXPIRIES:
        raise ForecastTooLarge
    events = EventQueue(now)
    until = now + assumed.span
    fleet = initial_states[0].fleet
    karpenter = KarpenterDrift(fleet, events, assumed)
    world = World(events, SimulatedCluster(fleet), karpenter, assumed, [])
    nodes_by_pool = {}
    for state in initial_states:
        nodes = [replace(node, attempts=[]) for node in state.lives]
        policy = state.governance.policy
        if policy is None:
            # The NodePool's RotationPolicy is invalid or several policies conflict, so there are no
            # rotations to simulate.
            policies = " and ".join(f"RotationPolicy {name}" for name in state.governance.names)
            detail = f"The NodePool is selected by {policies}."
            cause = Cause(NOT_GOVERNED[state.governance.kind], detail)
            lives = UnrotatedLives(state.obs.pool, karpenter, cause, generations=0)
            nodes = lives.begin(nodes)
        else:
            obs = with_expected_returns(state.fleet, policy, state.obs)
            nodes = PoolSimulator(obs, policy, state.evidence, world).begin(nodes)
        nodes_by_pool[state.obs.pool.name] = nodes
    add_pausing_pools(karpenter, [(s.obs.pool, s.obs.claims) for s in initial_states])
    events.run(until, progress)
    return nodes_by_pool


def simulate_until(
    initial_states: Sequence[InitialPoolState],
    now: datetime,
    assumed: Assumptions,
    watched: Callable[[SimulatedNode], bool],
) -> dict[str, list[SimulatedNode]]:
    """Simulate until every node that ``watched`` selects is being replaced or has expired.

    Return all simulated nodes, keyed by NodePool name. The simulation ends earlier if it reaches the end of
    the forecast period or becomes too large.
    """
    span = timedelta(minutes=1)
    results: dict[str, list[SimulatedNode]] = {}
    # Repeat the simulation with a growing period, up to assumed.span. If a simulation has too many events,
    # keep the results of the previous one.
    with suppress(ForecastTooLarge):
        while True:
            results = simulate(initial_states, now, replace(assumed, span=min(span, assumed.span)))
            nodes = (node for nodes in results.values() for node in nodes if watched(node))
            if span >= assumed.span or all(node.turn for node in nodes):
                break
            span *= _SPAN_GROWTH
    return results


def _min_replacements(state: InitialPoolState, span: timedelta) -> int:
    """Return how many node replacements, at least, the NodePool's ``expireAfter`` forces during ``span``."""
    lifetime = duration_or_none(state.obs.pool.expire_after)
    until = state.obs.now + span
    if lifetime is None or state.governance.policy is None:
        return 0
    deadlines = (node.deadline for node in state.lives if node.deadline and node.deadline < until)
    return sum(min(until - deadline, span) // max(lifetime, TICK) for deadline in deadlines)
