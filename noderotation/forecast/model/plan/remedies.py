"""Find changes to a RotationPolicy that keep nodes from expiring, by simulating each change.

A change is reported only if the simulation shows that it helps one NodePool and harms no other.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

from hooks.rotation.model.policy import Policy
from hooks.rotation.model.selectors import Selector
from hooks.rotation.policy.findings import findings
from hooks.rotation.policy.timetable import Timetable
from noderotation.forecast.model.engine.causes import as_sentence
from noderotation.forecast.model.engine.event_queue import ForecastTooLarge
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.job_ends import longest_protected_job
from noderotation.forecast.model.engine.node_limit import pausing_pools
from noderotation.forecast.model.engine.nodes import existing_nodes_of
from noderotation.forecast.model.engine.simulated_node import Assumptions, SimulatedNode
from noderotation.forecast.model.engine.simulation import InitialPoolState, simulate
from noderotation.forecast.model.plan.linked_pools import reserved_by
from noderotation.forecast.model.plan.policy_changes import (
    SHORT_OF_TIME,
    TESTED_CAUSES,
    PolicyChange,
    changes_of,
    own_recreate_policy,
)

type Results = Mapping[str, list[SimulatedNode]]
"""The simulated nodes of each NodePool, by NodePool name."""

_MAX_NODES_PER_POLICY: Final = 2000
"""The most simulated nodes for which the changes of one policy are tested."""
_MAX_NODES_IN_TOTAL: Final = 8000
"""The most simulated nodes, added up over all policies, for which changes are tested."""


@dataclass(frozen=True, slots=True)
class Remedy:
    """A suggested RotationPolicy change, such as longer windows, and how many nodes the change helps.

    A node is helped if it no longer expires or has to be drained before its replacement exists.
    """

    change: str
    # The number of nodes in one NodePool that are not rotated in time for one of the causes `codes`.
    before: int
    # The same number with the change applied.
    after: int
    # The codes of the causes that the two numbers count.
    codes: frozenset[str] = SHORT_OF_TIME
    # The names of the NodeClaims that are late for any cause with the change applied.
    still_late: frozenset[str] = frozenset()

    def saves(self, node: SimulatedNode) -> bool:
        """Return whether the node is late for one of the causes ``codes``, but not with the change."""
        is_addressed = node.cause is not None and node.cause.code in self.codes
        return is_addressed and node.claim.name not in self.still_late


def find_remedies(
    fleet: Fleet, states: Sequence[InitialPoolState], results: Results, assumed: Assumptions
) -> dict[str, list[Remedy]]:
    """Return, by NodePool name, the tested changes that help, with the most effective change first.

    ``results`` holds the simulated nodes under the current policies. The cause of each late node gets the
    best change as its advice. A NodePool is left out if it needs a change but is too large for the tests.
    """
    remedies: dict[str, list[Remedy]] = {state.obs.pool.name: [] for state in states}
    late: defaultdict[Policy, list[InitialPoolState]] = defaultdict(list)
    for state in states:
        if state.governance.policy and _count(results[state.obs.pool.name], TESTED_CAUSES):
            late[state.governance.policy].append(state)
    groups = linked_groups(states) if late else []
    allowance = _MAX_NODES_IN_TOTAL
    for policy, targets in late.items():
        linked = (group for group in groups if any(s.governance.policy == policy for s in group))
        affected = [state for group in linked for state in group]
        size = sum(len(results[state.obs.pool.name]) for state in affected)
        if size > min(_MAX_NODES_PER_POLICY, allowance):
            for state in targets:
                del remedies[state.obs.pool.name]
            continue
        allowance -= size
        for name, remedy in _test_policy(fleet, policy, affected, results, assumed):
            remedies[name].append(remedy)
        for name in (state.obs.pool.name for state in targets):
            remedies[name].sort(key=lambda remedy: remedy.after - remedy.before)
            _advise(results[name], policy, remedies[name])
    return remedies


def linked_groups(states: Sequence[InitialPoolState]) -> list[list[InitialPoolState]]:
    """Split the NodePools into groups that do not delay each other, and can be simulated separately."""
    groups: list[tuple[set[str], set[int]]] = []
    for index, state in enumerate(states):
        workloads = set[str]().union(*(n.load.workloads for n in state.lives))
        members = {index}
        pool = state.obs.pool
        pausing = pausing_pools(state.fleet, pool, state.obs.claims)
        # A NodePool that pauses drift links the groups as a shared workload does.
        workloads |= reserved_by(pool) | {f"NodePool {name}" for name in (pool.name, *pausing)}
        for group in [group for group in groups if not workloads.isdisjoint(group[0])]:
            groups.remove(group)
            workloads |= group[0]
            members |= group[1]
        groups.append((workloads, members))
    return [[states[index] for index in sorted(members)] for _, members in groups]


def with_policy(state: InitialPoolState, policy: Policy) -> InitialPoolState:
    """Return the NodePool under a policy that differs from its current one only in timing."""
    policy = replace(policy, drift_since=state.obs.pool.drift_since)
    return replace(state, governance=replace(state.governance, policy=policy))


def _test_policy(
    fleet: Fleet,
    policy: Policy,
    affected: Sequence[InitialPoolState],
    results: Results,
    assumed: Assumptions,
) -> Iterator[tuple[str, Remedy]]:
    """Simulate each change of ``policy`` once, and yield it for every NodePool that it helps."""
    governed = [state for state in affected if state.governance.policy == policy]
    largest = max(len(state.lives) for state in governed)
    job_time = max(longest_protected_job(fleet, s.obs, assumed.job_time) for s in governed)
    trials = [(change, governed) for change in changes_of(policy, assumed, largest, job_time)]
    trials += [(own_recreate_policy(policy), [s]) for s in governed if s.obs.pool.static]
    for change, targets in trials:
        names = [state.obs.pool.name for state in targets]
        before = {name: _count(results[name], change.codes) for name in names}
        if not any(before.values()) or any(_adds_finding(s, policy, change) for s in targets):
            continue
        changed = [
            _apply(fleet, s, change, assumed) if s.obs.pool.name in before else s for s in affected
        ]
        with suppress(ForecastTooLarge):
            new = simulate(changed, affected[0].obs.now, assumed)
            saved = {name: _count(results[name]) - _count(nodes) for name, nodes in new.items()}
            for name in names if min(saved.values()) >= 0 else ():
                # A node that is still late for another cause does not count as helped.
                after = max(_count(new[name], change.codes), before[name] - saved[name])
                if after < before[name]:
                    late = frozenset(node.claim.name for node in new[name] if node.cause)
                    yield name, Remedy(change.description, before[name], after, change.codes, late)


def _adds_finding(state: InitialPoolState, policy: Policy, change: PolicyChange) -> bool:
    """Return whether ``check`` would report a new problem, which may lie beyond the end of the forecast."""
    pool = state.obs.pool
    now = state.obs.now
    old, new = (
        {finding.code for finding in findings(Timetable(p, pool, now), (), now)}
        for p in (policy, change.policy)
    )
    return not new <= old


def _apply(
    fleet: Fleet, state: InitialPoolState, change: PolicyChange, assumed: Assumptions
) -> InitialPoolState:
    changed = with_policy(state, change.policy)
    if not change.affects_nodes:
        return changed
    obs = replace(state.obs, policies=(replace(change.policy, selector=Selector()),))
    return replace(changed, obs=obs, lives=existing_nodes_of(fleet, obs, assumed.job_time))


def _advise(nodes: Sequence[SimulatedNode], policy: Policy, remedies: Sequence[Remedy]) -> None:
    """Replace the general advice of each late node with the most effective change for its cause.

    A change counts for a cause only if the change saves a node that is late for this cause.
    """
    best_by_code = {
        node.cause.code: remedy.change
        for remedy in reversed(remedies)
        for node in nodes
        if node.cause and remedy.saves(node)
    }
    for node in nodes:
        cause = node.cause
        if cause is None or cause.code not in best_by_code:
            continue
        change = best_by_code[cause.code]
        advice = f'In RotationPolicy "{policy.name}", {change}.'
        if change == own_recreate_policy(policy).description:
            advice = as_sentence(change)
        node.cause = replace(cause, advice=advice)


def _count(nodes: Iterable[SimulatedNode], codes: frozenset[str] | None = None) -> int:
    """Count the nodes that are not rotated in time, for any cause or for one of the causes ``codes``.

    Such a node expires, or has to be drained before its replacement exists.
    """
    return sum(n.cause is not None and (codes is None or n.cause.code in codes) for n in nodes)
