"""Strengthen the suggested policies, one setting at a time, until no node is late in a pessimistic forecast.

The settings are tried from the mildest to the strongest, and a setting is kept only if it saves nodes. No
setting of ``spec.safety`` is tried, and neither is one that deletes a node before its successor exists.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from itertools import product
from math import ceil
from typing import Final, TypeAlias

from forecast.model.remedies import Results, linked_groups, with_policy
from forecast.model.simulated_node import Assumptions, SimulatedNode
from forecast.model.simulation import InitialPoolState, simulate
from forecast.suggest.needs import rotates_too_often, suits
from hooks.rotation.checks.hazards import HAZARD_REASONS
from hooks.rotation.model.objects import Policy, Pool
from hooks.rotation.policy.backlog import max_closed_nodes
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.windows import next_opening, open_occurrence

Policies: TypeAlias = Mapping[str, Policy]

SLOWDOWN: Final = 1.5
"""How many times as long as usual each provisioning and each drain takes in the pessimistic forecast."""
FAILURE_RATE: Final = 0.05
_MINUTE: Final = timedelta(minutes=1)
_LEAST_GAIN: Final = 0.05
"""The share of one NodePool's late nodes that a setting must save to be kept."""


@dataclass(frozen=True, slots=True)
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
    lanes = min(lanes, max(scope.size, 1))
    return policy if policy.recreate else replace(policy, parallelism=lanes)


def _closed_nodes(percent: int, policy: Policy, scope: _Scope) -> Policy:
    if policy.jobs is None:
        return policy
    jobs = replace(policy.jobs, max_closed=percent, is_percentage=True)
    is_more = max_closed_nodes(jobs, scope.size) > max_closed_nodes(policy.jobs, scope.size)
    return replace(policy, jobs=jobs) if is_more else policy


def _chances(count: int, policy: Policy, scope: _Scope) -> Policy:
    changed = replace(policy, chances=count)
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


def pessimistic(policies: Iterable[Policy], span: timedelta) -> Assumptions:
    """Return assumptions under which rotations are slower than the policies expect, and some fail."""
    usual, provisioning, drain = Assumptions(), timedelta(), timedelta()
    for policy in policies:
        provisioning = max(provisioning, usual.surge_time(policy))
        drain = max(drain, usual.drain_time(policy, None))
    provisioning, drain = (ceil(t * SLOWDOWN / _MINUTE) * _MINUTE for t in (provisioning, drain))
    return Assumptions(span, provisioning, drain, FAILURE_RATE)


class Tuner:
    """Simulates the NodePools under varying policies, and finds the mildest policies that work."""

    def __init__(
        self, states: Sequence[InitialPoolState], now: datetime, slow: Assumptions
    ) -> None:
        self._groups, self._now, self._slow = linked_groups(states), now, slow
        self._cache: dict[object, Results] = {}

    def forecast(self, policies: Policies, assumed: Assumptions) -> Results:
        """Return the simulated nodes of all NodePools under ``policies``, which are keyed by name."""
        results = (self._simulate(group, policies, assumed) for group in self._groups)
        return {name: nodes for result in results for name, nodes in result.items()}

    def tune(self, policies: Policies, pools: Mapping[str, Sequence[Pool]]) -> Policies:
        """Return the policies with the settings that save nodes. ``pools`` is keyed by policy name."""
        states = [state for group in self._groups for state in group]
        scopes = {}
        for name in policies:
            size = max((len(s.lives) for s in states if _name_of(s) == name), default=0)
            scopes[name] = _Scope(pools[name], size, self._slow, self._now)
        # To save time, a setting is tried only on the NodePools that have late nodes. The other NodePools
        # are simulated again at the end, and cause another round if they have late nodes by then.
        tried: set[str] = set()
        while not tried.issuperset(harm := self._harm(self._groups, policies)):
            tried.update(harm)
            tuned = self._improve(policies, scopes)
            if self._harm(self._groups, tuned).total() >= harm.total():
                break
            policies = tuned
        return policies

    def _improve(self, policies: Policies, scopes: Mapping[str, _Scope]) -> Policies:
        groups = self._groups
        for step, name in product(_STEPS, scopes):
            groups = [group for group in groups if self._harm([group], policies)]
            harmed = self._harm(groups, policies)
            own = [
                g
                for g in groups
                if any(_name_of(s) == name and s.obs.pool.name in harmed for s in g)
            ]
            trial = {**policies, name: step(policies[name], scopes[name])}
            before, after = self._harm(own, policies), self._harm(own, trial)
            helps = any(after[pool] <= harm * (1 - _LEAST_GAIN) for pool, harm in before.items())
            if helps and after.total() < before.total():
                policies = trial
        return policies

    def _harm(
        self, groups: Iterable[Sequence[InitialPoolState]], policies: Policies
    ) -> Counter[str]:
        """Return the harm that other settings might avoid, for each NodePool that has any."""
        harm = Counter[str]()
        for group in groups:
            results = self._simulate(group, policies, self._slow)
            for state in (state for state in group if _name_of(state) in policies):
                windows, now, name = (
                    policies[_name_of(state)].windows,
                    self._now,
                    state.obs.pool.name,
                )
                opens = now if open_occurrence(windows, now) else next_opening(windows, now) or now
                harm[name] = sum(_avoidable_harm(node, opens) for node in results[name])
        return +harm

    def _simulate(
        self, group: Sequence[InitialPoolState], policies: Policies, assumed: Assumptions
    ) -> Results:
        key = assumed, tuple((s.obs.pool.name, policies.get(_name_of(s))) for s in group)
        if key not in self._cache:
            states = [
                with_policy(s, replace(policies[_name_of(s)], suspend=False, dry_run=False))
                if _name_of(s) in policies
                else s
                for s in group
            ]
            self._cache[key] = simulate(states, self._now, assumed)
        return self._cache[key]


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
