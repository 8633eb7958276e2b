"""Compare a proposal with changing nothing, and withdraw the parts of it that make a NodePool worse off."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from forecast.model.alone import build_alone
from forecast.model.fleet import Fleet
from forecast.model.plan import initial_states_of
from forecast.model.simulated_node import Assumptions, SimulatedNode
from forecast.suggest.needs import Needs, Request
from forecast.suggest.runs import SHORTEST_SPAN, Forecaster, plan_runs
from forecast.wording import counted
from hooks.rotation.model.durations import format_human_duration
from hooks.values import value_class


@value_class
class PoolForecast:
    """What happens to the nodes of one NodePool, with the usual durations."""

    now: datetime
    nodes: list[SimulatedNode]
    span: timedelta
    linked: frozenset[str] = frozenset()
    """The NodePools whose rotations can delay those of this one."""

    def expiries(self, span: timedelta) -> int:
        """Return how many nodes expire within ``span``."""
        return sum(n.missed and (n.deadline or self.now) < self.now + span for n in self.nodes)

    @property
    def is_fine(self) -> bool:
        """Whether every node is rotated in time and without force."""
        return not any(n.cause or (n.rotation and n.rotation.last_chance) for n in self.nodes)

    @property
    def drift_ends(self) -> list[datetime]:
        """When each drifted node is replaced, apart from those that expire or stay."""
        return [n.turn for n in self.nodes if n.claim.drifted and n.turn and not n.missed]

    @property
    def still_drifted(self) -> int:
        """The number of drifted nodes that outlast the forecast."""
        return sum(node.claim.drifted and node.turn is None for node in self.nodes)


def forecast_pools(fleet: Fleet, now: datetime, request: Request) -> dict[str, PoolForecast]:
    """Return the forecast of each NodePool that has a valid policy, as ``noderotation plan`` makes it."""
    states = [state for state in initial_states_of(fleet, now) if state.governance.policy]
    runs = list(plan_runs(states, SHORTEST_SPAN, request.span))
    nodes = Forecaster(runs, now, request.assumed).forecast({})
    forecasts: dict[str, PoolForecast] = {}
    for run in runs:
        names = frozenset(state.obs.pool.name for state in run.states)
        for name in names:
            linked = forecasts[name].linked if name in forecasts else names
            forecasts[name] = PoolForecast(now, nodes[name], run.span, linked)
    return forecasts


def with_karpenter_alone(
    before: Mapping[str, PoolForecast],
    after: Mapping[str, PoolForecast],
    fleet: Fleet,
    request: Request,
) -> dict[str, PoolForecast]:
    """Return ``before``, and what Karpenter does today in each NodePool that only ``after`` has."""
    forecasts = dict(before)
    for name in after.keys() - before.keys():
        only, new = replace(fleet, node_pools={name: fleet.node_pools[name]}), after[name]
        plan = build_alone(only, new.now, replace(request.assumed, span=new.span))
        forecasts[name] = PoolForecast(new.now, list(plan.lives), plan.assumed.span)
    return forecasts


def withdrawals(
    needs: Sequence[Needs], before: Mapping[str, PoolForecast], after: Mapping[str, PoolForecast]
) -> Iterator[tuple[str, str]]:
    """Yield the name of each NodePool whose changes do harm, with a clause that describes the harm."""
    changed = {each.pool.name: each for each in needs if each.is_changed}
    harms = {
        name: harm
        for each in needs
        if (name := each.pool.name) in after and (harm := _harm(each, before[name], after[name]))
    }
    for name, harm in harms.items():
        suspects = [each for other, each in changed.items() if other in after[name].linked]
        if name in changed:
            yield name, harm
        elif suspects and not any(each.pool.name in harms for each in suspects):
            # The NodePool waits for the rotations of another one. The one that gains the least gives way.
            names = [e.pool.name for e in [e for e in suspects if e.takes_over_drift] or suspects]
            other = min(names, key=lambda other: _gain(before[other], after[other]))
            yield other, f"{harm} in {name}, which shares workloads with it"


def _gain(before: PoolForecast, after: PoolForecast) -> int:
    span = min(before.span, after.span)
    return before.expiries(span) - after.expiries(span)


def _harm(needs: Needs, before: PoolForecast, after: PoolForecast) -> str:
    longest = min(before.span, after.span)
    # The user may compare the policies with `noderotation plan`, over its shorter default period.
    shorter = (SHORTEST_SPAN, Assumptions().span) if needs.current else ()
    for span in (longest, *(each for each in shorter if each < longest)):
        old, new = before.expiries(span), after.expiries(span)
        if new > old:
            period = format_human_duration(span)
            return f"{counted(new, 'node')} instead of {old} would expire within {period}"
    if needs.takes_over_drift and after.still_drifted > before.still_drifted:
        return f"{counted(after.still_drifted, 'node')} would stay drifted"
    return ""
