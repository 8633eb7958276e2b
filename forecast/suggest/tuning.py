"""Strengthen the suggested policies, one setting at a time, until no node is late in a pessimistic forecast.

The settings are tried from the mildest to the strongest, and a setting is kept only if it saves nodes. No
setting of ``spec.safety`` is tried, and neither is one that deletes a node before its successor exists.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from math import ceil
from typing import Final, TypeAlias

from forecast.model.remedies import Results, with_policy
from forecast.model.simulated_node import Assumptions, SimulatedNode
from forecast.model.simulation import InitialPoolState, simulate
from forecast.suggest.needs import rotates_too_often, suits
from forecast.suggest.runs import Run
from hooks.rotation.checks.hazards import HAZARD_REASONS
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.backlog import max_closed_nodes
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.windows import next_opening, open_occurrence
from hooks.values import value_class

Policies: TypeAlias = Mapping[str, Policy]

SLOWDOWN: Final = 1.5
"""How many times as long as usual each provisioning and each drain takes in the pessimistic forecast."""
FAILURE_RATE: Final = 0.05
_MINUTE: Final = timedelta(minutes=1)
_LEAST_GAIN: Final = 0.05
"""The share of one NodePool's late nodes that a setting must save to be kept."""


@value_class
class _Scope:
    """The facts that limit how far one policy can be changed."""

    pools: Sequence[Pool]
    """The NodePools to which the policy applies, before or after the changes to the NodePools."""
    size: int
    """The number of nodes in the largest of those NodePools."""
    slow: Assumptions
    now: datetime


def _rotate_ahead(policy: Policy, scope: _Scope) -> Policy:
    # rotateAhead starts just in time for the policy's estimates, so they have to include the margin.
    drain, graces = scope.slow.drain, (p.termination_grace_period for p in scope.pools)
    fits = all(drain and drain <= grace for grace in filter(None, map(duration_or_none, graces)))
    return replace(
        policy,
        rotate_ahead=True,
        provisioning_estimate=min(scope.slow.surge_time(policy), policy.ready_timeout),
        drain_estimate=drain if fits else policy.drain_estimate,
    )


def _parallelism(lanes: int, policy: Policy, scope: _Scope) -> Policy:
    lanes = max(min(lanes, scope.size), policy.parallelism)
    return policy if policy.recreate else replace(policy, parallelism=lanes)


def _closed_nodes(percent: int, policy: Policy, scope: _Scope) -> Policy:
    if policy.jobs is None or not policy.closes_ahead:
        return policy
    jobs = replace(policy.jobs, max_closed=percent, is_percentage=True)
    is_more = max_closed_nodes(jobs, scope.size) > max_closed_nodes(policy.jobs, scope.size)
    return replace(policy, jobs=jobs) if is_more else policy


def _chances(count: int, policy: Policy, scope: _Scope) -> Policy:
    changed = replace(policy, chances=max(count, policy.chances))
    is_mild = policy.age_threshold is None and all(
        suits(changed, pool, scope.now) and not rotates_too_often(changed, pool, scope.now)
        for pool in scope.pools
    )
    return changed if is_mild else policy


def _cooldown(minutes: int, policy: Policy, _: _Scope) -> Policy:
    return replace(policy, cooldown_after=min(policy.cooldown_after, minutes * _MINUTE))


_STEPS: Final[Sequence[Callable[[Policy, _Scope], Policy]]] = (
    _rotate_ahead,
    partial(_closed_nodes, 25),
    partial(_parallelism, 2),
    partial(_chances, 3),
    partial(_cooldown, 5),
    partial(_closed_nodes, 50),
    partial(_parallelism, 4),
    partial(_cooldown, 2),
    partial(_parallelism, 8),
    partial(_chances, 5),
    # Early rotations may help only now that the windows have time for them.
    _rotate_ahead,
)


def pessimistic(policies: Iterable[Policy]) -> Assumptions:
    """Return assumptions under which rotations are slower than the policies expect, and some fail."""
    usual, provisioning, drain = Assumptions(), timedelta(), timedelta()
    for policy in policies:
        provisioning = max(provisioning, usual.surge_time(policy))
        drain = max(drain, usual.drain_time(policy, None))
    provisioning, drain = (ceil(t * SLOWDOWN / _MINUTE) * _MINUTE for t in (provisioning, drain))
    return Assumptions(
        provisioning=provisioning, drain=drain, failure_rate=FAILURE_RATE, quick=True
    )


class Tuner:
    """Simulates the NodePools under varying policies, and finds the mildest policies that work."""

    def __init__(self, runs: Sequence[Run], now: datetime, assumed: Assumptions) -> None:
        self._runs, self._now, self._assumed = runs, now, assumed
        self._cache: dict[object, Results] = {}

    def forecast(self, policies: Policies) -> Results:
        """Return the simulated nodes of all NodePools under ``policies``, which are keyed by name."""
        nodes: dict[str, list[SimulatedNode]] = {}
        for run in self._runs:
            for name, later in self._simulate(run, policies).items():
                earlier = [node for node in nodes.get(name, ()) if not self._is_for(run, node)]
                nodes[name] = earlier + later
        return nodes

    def tune(self, policies: Policies, pools: Mapping[str, Sequence[Pool]]) -> Policies:
        """Return the policies with the settings that save nodes. ``pools`` is keyed by policy name."""
        states = [state for run in self._runs for state in run.states]
        scopes = {}
        for name in policies:
            size = max((len(s.lives) for s in states if _name_of(s) == name), default=0)
            scopes[name] = _Scope(pools[name], size, self._assumed, self._now)
        # To save time, a setting is tried only on the NodePools that have late nodes. The other NodePools
        # are simulated again at the end, and cause another round if they have late nodes by then.
        tried: set[Run] = set()
        while not tried.issuperset(runs := [r for r in self._runs if self._harm([r], policies)]):
            tried.update(runs)
            tuned = self._improve(runs, policies, scopes)
            if self._harm(self._runs, tuned).total() >= self._harm(runs, policies).total():
                break
            policies = tuned
        return policies

    def _improve(
        self, runs: Sequence[Run], policies: Policies, scopes: Mapping[str, _Scope]
    ) -> Policies:
        for step in _STEPS:
            for names, own in self._competing(runs, policies):
                trial = {**policies, **{name: step(policies[name], scopes[name]) for name in names}}
                before, after = self._harm(own, policies), self._harm(own, trial)
                helps = any(after[pool] <= n * (1 - _LEAST_GAIN) for pool, n in before.items())
                if helps and after.total() < before.total():
                    policies = trial
            runs = [run for run in runs if self._harm([run], policies)]
        return policies

    def _competing(
        self, runs: Iterable[Run], policies: Policies
    ) -> list[tuple[set[str], list[Run]]]:
        """Return the sets of policies that have late nodes in the same runs, each with those runs.

        The NodePools of such policies wait for each other, so the policies are changed together.
        """
        sets: list[tuple[set[str], list[Run]]] = []
        for run in runs:
            harm, own = self._harm([run], policies), [run]
            names = {_name_of(state) for state in run.states if harm[state.obs.pool.name]}
            for other in [other for other in sets if names & other[0]]:
                sets.remove(other)
                names, own = names | other[0], other[1] + own
            sets.append((names, own))
        return sets

    def _harm(self, runs: Iterable[Run], policies: Policies) -> Counter[str]:
        """Return the harm that other settings might avoid, for each NodePool that has any."""
        harm, now = Counter[str](), self._now
        for run in runs:
            results = self._simulate(run, policies)
            for state in (state for state in run.states if _name_of(state) in policies):
                windows, name = policies[_name_of(state)].windows, state.obs.pool.name
                opens = now if open_occurrence(windows, now) else next_opening(windows, now) or now
                harm[name] += sum(_avoidable_harm(node, opens) for node in results[name])
        return +harm

    def _simulate(self, run: Run, policies: Policies) -> Results:
        key = run, tuple(policies.get(_name_of(state)) for state in run.states)
        if key not in self._cache:
            states = [
                with_policy(s, replace(policies[_name_of(s)], suspend=False, dry_run=False))
                if _name_of(s) in policies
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


def _name_of(state: InitialPoolState) -> str:
    return state.governance.names[0]


def _avoidable_harm(node: SimulatedNode, first_window: datetime) -> int:
    """Return 2 if the node is late and 1 if its Jobs are cut short, unless no timing could change that."""
    if node.skip_cause is not None or (node.deadline is not None and node.deadline <= first_window):
        return 0
    waits_for_jobs = node.load.job_wait is not None
    if node.cause is not None:
        return 2 if waits_for_jobs or node.cause.code not in HAZARD_REASONS else 0
    forced = node.rotation is not None and node.rotation.last_chance
    return int(forced and waits_for_jobs and not node.load.hazards)
