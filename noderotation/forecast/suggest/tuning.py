"""Strengthen the suggested policies, one setting at a time, until no node is late in a pessimistic forecast.

The settings are tried from the mildest to the strongest, and a setting is kept only if it saves nodes. No
setting of ``spec.safety`` is tried, and neither is one that deletes a node before its successor exists.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from math import ceil
from typing import Final

from hooks.rotation.checks.may_move.hazards import HAZARD_REASONS
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import DEFAULT_POLICY, Jobs, Policy
from hooks.rotation.model.selectors import Selector
from hooks.rotation.policy.backlog import max_closed_nodes
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.windows import next_opening, open_occurrence
from noderotation.forecast.expected_budgets import with_expected_budgets
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import Assumptions, SimulatedNode
from noderotation.forecast.model.plan.plan import ExistingNodes, initial_states_of
from noderotation.forecast.model.plan.remedies import Results
from noderotation.forecast.suggest.drafts import Draft, group_by_policy
from noderotation.forecast.suggest.needs import (
    Needs,
    Request,
    is_suggested,
    rotates_too_often,
    suits,
)
from noderotation.forecast.suggest.runs import (
    SHORTEST_SPAN,
    Forecaster,
    Policies,
    Run,
    plan_runs,
    policy_name,
)
from noderotation.forecast.suggest.selectors import POLICY_LABEL

_SHORTEST_SLOW_SPAN: Final = timedelta(days=10)
SLOWDOWN: Final = 1.5
"""How many times as long as usual each provisioning and each drain takes in the pessimistic forecast."""
FAILURE_RATE: Final = 0.05
_MINUTE: Final = timedelta(minutes=1)
_LEAST_GAIN: Final = 0.05
"""The share of one NodePool's late nodes that a setting must save to be kept."""


@dataclass(frozen=True, slots=True)
class Tuned:
    """The result of strengthening the policies."""

    needs: list[Needs]
    """The needs with the settings that save nodes."""
    slow_nodes: Results
    """The pessimistic forecast for those settings."""
    existing_nodes: ExistingNodes
    """The nodes with which that forecast starts. They do not depend on any setting that is tried."""


@dataclass(frozen=True, slots=True)
class _Scope:
    """The facts that limit how far one policy can be changed."""

    pools: Sequence[Pool]
    """The NodePools to which the policy applies."""
    origin: Policy
    """The user's existing policy, or the defaults."""
    size: int
    """The number of nodes in the largest of those NodePools."""
    slow: Assumptions
    now: datetime


def _rotate_ahead(policy: Policy, scope: _Scope) -> Policy:
    # rotateAhead starts just in time for the policy's estimates, so they have to include the margin.
    # Estimates that the user has written into a policy stay.
    drain = scope.slow.drain
    graces = (p.termination_grace_period for p in scope.pools)
    fits = all(drain and drain <= grace for grace in filter(None, map(duration_or_none, graces)))
    if fits and scope.origin.drain_estimate is None:
        policy = replace(policy, drain_estimate=drain)
    if scope.origin.provisioning_estimate is None:
        estimate = min(scope.slow.surge_time(policy), policy.ready_timeout)
        policy = replace(policy, provisioning_estimate=estimate)
    return replace(policy, rotate_ahead=True)


def _parallelism(lanes: int, policy: Policy, scope: _Scope) -> Policy:
    lanes = min(lanes, scope.size)
    is_static = all(pool.static for pool in scope.pools)
    if policy.recreate or is_static or lanes <= policy.for_nodes(scope.size).parallelism:
        return policy
    return policy.with_parallelism(lanes)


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
    partial(_chances, 2),
    partial(_closed_nodes, 25),
    partial(_parallelism, 2),
    partial(_chances, 3),
    partial(_cooldown, 5),
    partial(_closed_nodes, 50),
    partial(_parallelism, 4),
    partial(_cooldown, 2),
    partial(_parallelism, 8),
    partial(_chances, 5),
)


def pessimistic(needs: Iterable[Needs], request: Request) -> Assumptions:
    """Return assumptions under which rotations are slower than the policies expect, and some fail."""
    usual = request.assumed
    policies = [e.policy for e in needs if e.policy and not e.left_out]

    def slowest(time_of: Callable[[Policy], timedelta]) -> timedelta:
        def slowed(policy: Policy) -> timedelta:
            return ceil(time_of(policy) * SLOWDOWN / _MINUTE) * _MINUTE

        # The estimates that an earlier run wrote already include the margin.
        plain = slowed(DEFAULT_POLICY)
        times = (
            max(time_of(p), plain)
            if p.rotate_ahead and (is_suggested(p.name) or time_of(p) == plain)
            else slowed(p)
            for p in policies
        )
        return max(times, default=timedelta())

    provisioning = slowest(usual.surge_time)
    drain = slowest(partial(usual.drain_time, grace=None))
    return Assumptions(
        provisioning=provisioning, drain=drain, failure_rate=FAILURE_RATE, quick=True
    )


def tune(
    fleet: Fleet,
    needs: Sequence[Needs],
    now: datetime,
    slow: Assumptions,
    span: timedelta | None,
    progress: Callable[[str], None],
) -> Tuned:
    """Return the needs with the settings that save nodes, and the pessimistic forecast for those settings."""
    free = group_by_policy([each for each in needs if not each.left_out])
    fixed = group_by_policy([each for each in needs if each.left_out])
    # Names and selectors depend on the result, so each group has provisional ones.
    groups = {str(index): group for index, group in enumerate((*free, *fixed))}
    policies = {name: _provisional(name, group) for name, group in groups.items()}
    pools = {each.pool.name: replace(each.changed, labels={}) for each in needs}
    scopes = {}
    for name, group in groups.items():
        pools |= {pool: replace(pools[pool], labels={POLICY_LABEL: name}) for pool in group.names}
        if not group.members[0].left_out:
            size = max(len(fleet.claims_of(pool)) for pool in group.names)
            members = [each.changed for each in group.members]
            scopes[name] = _Scope(members, group.origin or DEFAULT_POLICY, size, slow, now)
    listed = tuple(policies.values())
    pools = {
        name: with_expected_budgets(pool, listed, now, read_at=None, is_proposal=True)
        for name, pool in pools.items()
    }
    fleet = replace(fleet, policies=listed, node_pools=pools, suspended=False)
    excludes = any(each.end > now for group in free for each in group.policy.exclusions)
    shortest = SHORTEST_SPAN if excludes else _SHORTEST_SLOW_SPAN
    states = initial_states_of(fleet, now)
    tuner = _Tuner(list(plan_runs(states, shortest, span)), now, slow)
    tuned = tuner.tune(policies, scopes, progress)
    settings = {pool: _restored(tuned[n], g.policy) for n, g in groups.items() for pool in g.names}
    return Tuned(
        [replace(each, policy=settings.get(each.pool.name)) for each in needs],
        tuner.forecast(tuned),
        {state.obs.pool.name: state.lives for state in states},
    )


def _provisional(name: str, group: Draft) -> Policy:
    longest = max(each.job_time for each in group.members)
    return replace(
        group.policy,
        name=name,
        selector=Selector(((POLICY_LABEL, name),)),
        suspend=False,
        dry_run=False,
        jobs=Jobs(close_before=longest) if longest else group.policy.jobs,
    )


def _restored(tuned: Policy, own: Policy) -> Policy:
    return replace(
        tuned, name=own.name, selector=own.selector, suspend=own.suspend, dry_run=own.dry_run
    )


class _Tuner(Forecaster):
    """Finds the mildest policies that work."""

    def tune(
        self, policies: Policies, scopes: Mapping[str, _Scope], progress: Callable[[str], None]
    ) -> Policies:
        """Return the policies with the settings that save nodes. Only policies with a scope are changed."""
        # To save time, a setting is tried only on the NodePools that have late nodes. The other NodePools
        # are simulated again at the end. A setting may help only after a later one, so the rounds continue
        # until nothing helps.
        progress("Simulating slow rotations")
        while runs := [run for run in self._runs if self._harm([run], policies)]:
            tuned = self._improve(runs, policies, scopes, progress)
            if self._harm(self._runs, tuned).total() >= self._harm(runs, policies).total():
                break
            policies = tuned
        return policies

    def _improve(
        self,
        runs: Sequence[Run],
        policies: Policies,
        scopes: Mapping[str, _Scope],
        progress: Callable[[str], None],
    ) -> Policies:
        for number, step in enumerate(_STEPS, 1):
            progress(f"Trying stronger settings: {number} of {len(_STEPS)}")
            for names, own in self._competing(runs, policies):
                stronger = {n: step(policies[n], scopes[n]) for n in names if n in scopes}
                trial = {**policies, **stronger}
                before = self._harm(own, policies)
                after = self._harm(own, trial)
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
            harm = self._harm([run], policies)
            own = [run]
            names = {policy_name(state) for state in run.states if harm[state.obs.pool.name]}
            for other in [other for other in sets if names & other[0]]:
                sets.remove(other)
                names = names | other[0]
                own = other[1] + own
            sets.append((names, own))
        return sets

    def _harm(self, runs: Iterable[Run], policies: Policies) -> Counter[str]:
        """Return the harm that other settings might avoid, for each NodePool that has any."""
        harm = Counter[str]()
        now = self._now
        for run in runs:
            results = self._simulate(run, policies)
            for state in run.states:
                windows = policies[policy_name(state)].windows
                name = state.obs.pool.name
                opens = now if open_occurrence(windows, now) else next_opening(windows, now) or now
                harm[name] += sum(_avoidable_harm(node, opens) for node in results[name])
        return +harm


def _avoidable_harm(node: SimulatedNode, first_window: datetime) -> int:
    """Return 2 if the node is late and 1 if its Jobs are cut short, unless no timing could change that."""
    if node.skip_cause is not None or (node.deadline is not None and node.deadline <= first_window):
        return 0
    waits_for_jobs = node.load.job_wait is not None
    if node.cause is not None:
        return 2 if waits_for_jobs or node.cause.code not in HAZARD_REASONS else 0
    forced = node.rotation is not None and node.rotation.last_chance
    return int(forced and waits_for_jobs and not node.load.hazards)
