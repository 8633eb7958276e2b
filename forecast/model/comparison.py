"""Compare a plan with what Karpenter does alone, by applying the same measures to both."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from functools import partial
from typing import NamedTuple

from forecast.model.drains import Drain, busiest_moment, drains_of
from forecast.model.fleet import Fleet
from forecast.model.graceful_drain import Protection
from forecast.model.job_ends import expected_end
from forecast.model.moves import Outage, PodMove, moves_of, outages_of, tied_moves
from forecast.model.plan import Plan
from forecast.model.replicas import Replicas, replicas_of
from forecast.model.simulated_node import SimulatedNode
from forecast.model.working_hours import WorkingHours
from hooks.rotation.model.records import Workload


class Measures(NamedTuple):
    """How much the drains of one NodePool, or of all NodePools, disturb. Lower is better for each number."""

    # The nodes that are drained, whether they are rotated or expire. Future nodes count too.
    drained: int
    expired: int
    # The drains that begin before a new node is Ready.
    without_new_node: int
    # The drains that begin in working hours.
    in_working_hours: int
    most_at_once: int
    most_at_once_at: datetime | None
    # The drains that force-delete a Pod or never end. Pods that run to completion are not counted.
    blocked: int
    # The Pods that run to completion now, and that a drain stops before their assumed end.
    jobs_killed: int
    # The workloads that have no Ready Pod at some time, by their number of replicas.
    several_replicas_down: int
    single_replicas_down: int
    # The workloads of both kinds that go down in working hours.
    down_in_working_hours: int
    # The time without a Ready Pod, summed over all workloads whose Pods are created again.
    downtime: timedelta

    @property
    def workloads_down(self) -> int:
        """The number of workloads that lose all their replicas at some time."""
        return self.several_replicas_down + self.single_replicas_down


class Side(NamedTuple):
    """What happens to the nodes and Pods of all NodePools, either with or without noderotation."""

    total: Measures
    pools: Mapping[str, Measures]
    # The drains and the outages are ordered by time.
    drains: Sequence[Drain]
    outages: Sequence[Outage]
    moves: Mapping[Workload, Sequence[PodMove]]
    # The nodes whose drain begins in working hours.
    in_working_hours: set[SimulatedNode]


class Comparison(NamedTuple):
    """The effects of a plan beside those of Karpenter alone. Both sides cover all NodePools."""

    hours: WorkingHours
    alone: Side
    # None if the input has no RotationPolicy. A NodePool without a valid policy has the drains of `alone`.
    planned: Side | None
    replicas: Replicas
    # When each Pod that runs to completion is assumed to finish, by namespace and name.
    job_ends: Mapping[str, datetime]
    # What ties all Ready Pods of a workload to one node, for the workloads that have such a tie.
    ties: Mapping[Workload, str]
    # Karpenter's drains with the graceful drain. Set only if the input has no RotationPolicy.
    drain_only: Side | None = None

    @property
    def expected(self) -> Side:
        """The side that shows what will happen with the policies in the input, if there are any."""
        return self.planned or self.drain_only or self.alone

    def narrowed(
        self, pools: Container[str], keeps: Callable[[SimulatedNode], bool], only: Workload | None
    ) -> Comparison:
        """Return the comparison of the nodes that ``keeps`` accepts, and of one workload or all."""

        def narrow(side: Side) -> Side:
            drains = [drain for drain in side.drains if keeps(drain.life)]
            lives = {drain.life for drain in drains}
            outages = [o for o in side.outages if o.life in lives and only in {None, o.workload}]
            moves = {
                workload: [move for move in own if move.drain.life in lives]
                for workload, own in side.moves.items()
                if only in {None, workload}
            }
            names = (name for name in side.pools if name in pools)
            return _measure(names, drains, outages, moves, self.hours, self.job_ends)

        planned = None if self.planned is None else narrow(self.planned)
        drain_only = None if self.drain_only is None else narrow(self.drain_only)
        return self._replace(alone=narrow(self.alone), planned=planned, drain_only=drain_only)


def compare(fleet: Fleet, plan: Plan, alone: Plan) -> Comparison:
    """Measure the plan and Karpenter alone, over the period that ``alone`` covers."""
    governed = {each.pool.name: each for each in plan.pools if each.policy is not None}
    policies = {name: each.policy for name, each in governed.items() if each.policy}
    zones = (window.timezone for policy in policies.values() for window in policy.windows)
    zone = plan.assumed.working_zone or next(zones, "UTC")
    hours = plan.assumed.working_hours._replace(timezone=zone)
    replicas = replicas_of(fleet, {name: policy.safety for name, policy in policies.items()})
    ends = {
        each.pod.key: expected_end(fleet, each.pod, plan.now, plan.assumed.job_time)
        for workload, pods in replicas.items()
        if workload.finite
        for each in pods
    }
    expiries, rotations = {}, {}
    for each in alone.pools:
        name, policy = each.pool.name, policies.get(each.pool.name)
        expiries[name] = list(drains_of(each.lives, alone, policy))
        if name in governed:
            rotations[name] = list(drains_of(governed[name].lives, alone, policy))
    protections = {
        workload: fleet.protection_of(pods[0].pod) for workload, pods in replicas.items()
    }
    ties = {
        workload: tie
        for workload, pods in replicas.items()
        if not workload.finite and (tie := fleet.tie_of([r.pod for r in pods if r.pod.ready]))
    }
    side = partial(_side, replicas=replicas, hours=hours, job_ends=ends, tied=ties)
    result = Comparison(hours, side(expiries, {}), None, replicas, ends, ties)
    if fleet.policies:
        return result._replace(planned=side(expiries | rotations, protections))
    return result._replace(drain_only=side(expiries, protections) if fleet.graceful_drain else None)


def _side(
    by_pool: Mapping[str, Sequence[Drain]],
    protections: Mapping[Workload, Protection],
    *,
    replicas: Replicas,
    hours: WorkingHours,
    job_ends: Mapping[str, datetime],
    tied: Iterable[Workload],
) -> Side:
    drains = sorted((d for each in by_pool.values() for d in each), key=lambda drain: drain.start)
    by_origin = defaultdict(list)
    for drain in drains:
        by_origin[drain.life.origin].append(drain)
    moves = {
        workload: moves_of(workload, pods, by_origin, protections.get(workload, Protection()))
        for workload, pods in replicas.items()
    }
    moves |= {workload: tied_moves(moves[workload]) for workload in tied}
    outages = sorted(
        (each for key, own in moves.items() for each in outages_of(key, replicas[key], own)),
        key=lambda outage: outage.start,
    )
    return _measure(by_pool, drains, outages, moves, hours, job_ends)


def _measure(
    pools: Iterable[str],
    drains: Sequence[Drain],
    outages: Sequence[Outage],
    moves: Mapping[Workload, Sequence[PodMove]],
    hours: WorkingHours,
    job_ends: Mapping[str, datetime],
) -> Side:
    killed = Counter(
        move.drain.life
        for workload, own in moves.items()
        if workload.finite
        for move in own
        if move.left and move.left < job_ends[move.replica.pod.key] and not move.drain.awaits_jobs
    )
    blocked = {
        move.drain.life
        for workload, own in moves.items()
        for move in own
        if move.how in {"forced", "stuck"} and not workload.finite
    }
    by_day = {drain.life for drain in drains if hours.include(drain.start)}

    def measure(some: Sequence[Drain], down: Sequence[Outage]) -> Measures:
        most, most_at = busiest_moment(some)
        return Measures(
            drained=len(some),
            expired=sum(drain.life.missed for drain in some),
            without_new_node=sum(not drain.has_new_node_first for drain in some),
            in_working_hours=sum(drain.life in by_day for drain in some),
            most_at_once=most,
            most_at_once_at=most_at,
            blocked=sum(drain.life in blocked for drain in some),
            jobs_killed=sum(killed.get(drain.life, 0) for drain in some),
            several_replicas_down=len({each.workload for each in down if each.replicas > 1}),
            single_replicas_down=len({each.workload for each in down if each.replicas == 1}),
            down_in_working_hours=len({o.workload for o in down if hours.include(o.start)}),
            downtime=downtime_of(down),
        )

    by_pool = {
        name: measure(
            [drain for drain in drains if drain.life.claim.pool == name],
            [outage for outage in outages if outage.pool == name],
        )
        for name in pools
    }
    return Side(measure(drains, outages), by_pool, drains, outages, moves, by_day)


def downtime_of(outages: Iterable[Outage]) -> timedelta:
    """Return the total length of the outages that end."""
    return sum((each.end - each.start for each in outages if each.end), timedelta())
