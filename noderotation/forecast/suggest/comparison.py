"""Compare a proposal with changing nothing, and withdraw the parts of it that make a NodePool worse off."""

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta

from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.windows import open_occurrence
from noderotation.forecast.model.comparison.alone import build_alone
from noderotation.forecast.model.comparison.comparison import Comparison, compare
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import Assumptions, SimulatedNode
from noderotation.forecast.model.plan.failed_nodes import FailedNode, find_failed_nodes
from noderotation.forecast.model.plan.plan import ExistingNodes, Plan, PoolPlan, initial_states_of
from noderotation.forecast.suggest.needs import Needs, Request
from noderotation.forecast.suggest.runs import SHORTEST_SPAN, Forecaster, plan_runs
from noderotation.forecast.wording import counted, local


@dataclass(frozen=True, slots=True)
class PoolForecast:
    """What happens to the nodes of one NodePool, with the usual durations."""

    now: datetime
    nodes: list[SimulatedNode]
    span: timedelta
    linked: frozenset[str] = frozenset()
    """The NodePools whose rotations can delay those of this one."""
    policy: Policy | None = None
    failed: Sequence[FailedNode] = ()

    def expiries(self, span: timedelta) -> list[datetime]:
        """Return the times within ``span`` at which nodes expire, in order."""
        times = (max(n.deadline or self.now, self.now) for n in self.nodes if n.missed)
        return sorted(time for time in times if time < self.now + span)

    def drift_outside(self, policy: Policy | None) -> list[datetime]:
        """Return when Karpenter begins to replace Drifted nodes outside the policy's windows."""
        starts = (node.drift.start for node in self.nodes if node.drift)
        return [at for at in starts if policy is None or not open_occurrence(policy.windows, at)]


def forecast_pools(
    fleet: Fleet, now: datetime, request: Request, known: ExistingNodes | None = None
) -> dict[str, PoolForecast]:
    """Return the forecast of each NodePool that has a valid policy, as ``noderotation plan`` makes it."""
    states = [
        state for state in initial_states_of(fleet, now, known=known) if state.governance.policy
    ]
    runs = list(plan_runs(states, SHORTEST_SPAN, request.span))
    nodes = Forecaster(runs, now, request.assumed).forecast({})
    forecasts: dict[str, PoolForecast] = {}
    for run in runs:
        names = frozenset(state.obs.pool.name for state in run.states)
        for state in run.states:
            name = state.obs.pool.name
            policy = state.governance.policy
            linked = forecasts[name].linked if name in forecasts else names
            failed = find_failed_nodes(states, nodes[name])
            forecasts[name] = PoolForecast(now, nodes[name], run.span, linked, policy, failed)
    return forecasts


def forecast_alone(fleet: Fleet, pool: str, now: datetime, assumed: Assumptions) -> PoolForecast:
    """Return what Karpenter does in a NodePool that has no valid policy."""
    plan = build_alone(fleet, now, assumed, only=pool)
    return PoolForecast(now, list(plan.lives), plan.assumed.span)


def compare_with_today(
    fleets: tuple[Fleet, Fleet],
    alone: Plan,
    today: Mapping[str, PoolForecast],
    after: Mapping[str, PoolForecast],
) -> Comparison:
    """Return the comparison of ``noderotation plan``, with the unchanged cluster as its side ``alone``.

    ``fleets`` are the cluster today and after the changes.
    """

    def measured(
        fleet: Fleet, forecasts: Mapping[str, PoolForecast], zone: str | None
    ) -> Comparison:
        pools = [
            PoolPlan(fleet.node_pools[name], each.policy, each.nodes, (), (), ())
            for name, each in sorted(forecasts.items())
        ]
        plan = replace(alone, pools=pools, assumed=replace(alone.assumed, working_zone=zone))
        policies = tuple(each.policy for each in pools if each.policy)
        return compare(replace(fleet, policies=policies), plan, alone)

    unchanged, changed = fleets
    result = measured(changed, after, None)
    if today or unchanged.graceful_drain:
        return result._replace(alone=measured(unchanged, today, result.hours.timezone).expected)
    return result


def withdrawals(
    needs: Sequence[Needs], before: Mapping[str, PoolForecast], after: Mapping[str, PoolForecast]
) -> Iterator[tuple[str, str]]:
    """Yield the name of each NodePool whose changes do harm, with a clause that describes the harm."""
    changed = {each.pool.name: each for each in needs if each.is_changed}
    by_name = {each.pool.name: each for each in needs if each.pool.name in after}
    harms = {}
    for name, each in by_name.items():
        # What one NodePool gains from blocked drift can outweigh what those linked to it lose.
        group = (
            [each] if each.is_skipped else [by_name[other] for other in sorted(after[name].linked)]
        )
        if harm := _harm(name, group, before, after):
            harms[name] = harm
    for name, harm in harms.items():
        suspects = [each for other, each in changed.items() if other in after[name].linked]
        if name in changed:
            yield name, harm
        elif suspects and not any(each.pool.name in harms for each in suspects):
            # The NodePool waits for the rotations of another one. The one that gains the least gives way.
            names = [e.pool.name for e in [e for e in suspects if e.takes_over_drift] or suspects]
            other = min(names, key=lambda other: _gain(before[other], after[other]))
            yield other, f"{harm} in NodePool {name}, which runs the same workloads"


def _gain(before: PoolForecast, after: PoolForecast) -> int:
    span = min(before.span, after.span)
    return len(before.expiries(span)) - len(after.expiries(span))


def _harm(
    pool: str,
    group: Sequence[Needs],
    before: Mapping[str, PoolForecast],
    after: Mapping[str, PoolForecast],
) -> str:
    """Return a clause if, at any time, more of the NodePool's nodes have expired than without the changes.

    A Drifted node that Karpenter replaces by day counts like an expired one. Each such replacement
    that the changes prevent in ``group`` therefore makes up for one more expiry in ``group``.
    """
    names = [each.pool.name for each in group]
    span = min(side[name].span for side in (before, after) for name in names)
    own_span = min(before[pool].span, after[pool].span)
    old, new = (
        {name: side[name].expiries(own_span if name == pool else span) for name in names}
        for side in (before, after)
    )
    prevented = sorted(
        time
        for each in group
        if each.takes_over_drift
        for time in before[each.pool.name].drift_outside(each.policy)
    )
    for time in new[pool]:
        more = {
            name: bisect_right(new[name], time) - bisect_right(old[name], time) for name in names
        }
        lost = sum(count for count in more.values() if count > 0)
        if more[pool] > 0 and lost > bisect_right(prevented, time):
            return f"{counted(more[pool], 'more node')} would expire by {local(time, UTC)}"
    return ""
