"""Compare a plan with what Karpenter does alone, by applying the same measures to both."""

from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import NamedTuple

from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.records import Workload
from noderotation.forecast.model.comparison.drain_effects import (
    DrainEffect,
    effects_of,
    extra_node_time,
)
from noderotation.forecast.model.comparison.drains import Drain, busiest_moment, drains_of
from noderotation.forecast.model.comparison.moves import (
    Outage,
    PodMove,
    moves_of,
    outages_of,
    tied_moves,
)
from noderotation.forecast.model.comparison.replicas import Replica, Replicas, replicas_of
from noderotation.forecast.model.engine.attempts import TICK
from noderotation.forecast.model.engine.failing_moves import awaited_pods
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.graceful_drain import Protection
from noderotation.forecast.model.engine.job_ends import expected_end
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.engine.starting_pods import as_started
from noderotation.forecast.model.engine.working_hours import WorkingHours
from noderotation.forecast.model.plan.plan import Plan, PoolPlan


class Measures(NamedTuple):
    """How much the drains of one NodePool, or of all NodePools, disturb. Lower is better for each number."""

    # The nodes that are drained, whether they are rotated or expire. Future nodes count too.
    drained: int
    expired: int
    # The drains that begin before a new node is Ready.
    without_new_node: int
    # The drains that stop a Pod in working hours. A drain that stops no known Pod counts when it begins.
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
    # The Pods that drains stop, by eviction, by force or by a rollout. DaemonSet Pods are not counted.
    evictions: int
    # How long old nodes and their replacements run side by side.
    extra_node_time: timedelta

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
    # The nodes whose drain counts as being in working hours.
    in_working_hours: set[SimulatedNode]
    # The share of each node in `Measures.extra_node_time`. A node that stays can have failed attempts.
    extra_node_times: Mapping[SimulatedNode, timedelta]

    def claims_drained_again(self) -> set[str]:
        """Return the names of today's NodeClaims whose successors are drained too."""
        return {drain.life.origin for drain in self.drains if drain.life.generation}


class _Course(NamedTuple):
    """The events of one side, before they are measured."""

    drains: Sequence[Drain]
    outages: Sequence[Outage]
    moves: Mapping[Workload, Sequence[PodMove]]
    effects: Mapping[SimulatedNode, DrainEffect]
    extra_node_times: Mapping[SimulatedNode, timedelta]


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
    protections: Mapping[Workload, Protection]
    # Karpenter's drains with the graceful drain. Set only if the input has no RotationPolicy.
    drain_only: Side | None = None
    # The Pods that the plan counts as Ready, because a move waits for them before it evicts another replica.
    awaited: frozenset[str] = frozenset()

    @property
    def expected(self) -> Side:
        """The side that shows what will happen with the policies in the input, if there are any."""
        return self.planned or self.drain_only or self.alone

    def narrowed(
        self,
        pools: Container[str],
        keeps: Callable[[SimulatedNode], bool],
        includes: Callable[[Workload], bool],
    ) -> Comparison:
        """Return the comparison of the nodes that ``keeps`` accepts, and of the included workloads."""

        def narrow(side: Side) -> Side:
            drains = [drain for drain in side.drains if keeps(drain.life)]
            lives = {drain.life for drain in drains}
            outages = [o for o in side.outages if o.life in lives and includes(o.workload)]
            moves = {
                workload: [move for move in own if move.drain.life in lives]
                for workload, own in side.moves.items()
                if includes(workload)
            }
            names = (name for name in side.pools if name in pools)
            times = {life: time for life, time in side.extra_node_times.items() if keeps(life)}
            course = _Course(
                drains, outages, moves, effects_of(drains, moves, self.job_ends), times
            )
            return _measure(names, course, self.hours)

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
    protections = {
        workload: fleet.protection_of(pods[0].pod) for workload, pods in replicas.items()
    }
    ties = {
        workload: tie
        for workload, pods in replicas.items()
        if not workload.finite and (tie := fleet.tie_of([r.pod for r in pods if r.pod.ready]))
    }

    def side(
        pools: Sequence[PoolPlan], replicas: Replicas, protected: Mapping[Workload, Protection]
    ) -> Side:
        drains = [d for p in pools for d in drains_of(p.lives, alone, policies.get(p.pool.name))]
        drains.sort(key=lambda drain: drain.start)
        moves = _moves(drains, replicas, protected, ties)
        outages = [
            each for key, own in moves.items() for each in outages_of(key, replicas[key], own)
        ]
        outages.sort(key=lambda outage: outage.start)
        effects = effects_of(drains, moves, ends)
        # If no Pod ever leaves a node, Karpenter launches no successor that could be drained in its turn.
        last = {
            life.origin: life.generation
            for life, effect in effects.items()
            if effect.end == NEVER and not (effect.has_evictable_pod or life.has_new_node_first)
        }
        times = {
            life: extra_node_time(life, effects.get(life), alone.now, alone.until)
            for each in pools
            for life in each.lives
            if life.generation <= last.get(life.origin, life.generation)
        }
        drains = [drain for drain in drains if drain.life in times]
        names = (each.pool.name for each in pools)
        return _measure(names, _Course(drains, outages, moves, effects, times), hours)

    result = Comparison(
        hours, side(alone.pools, replicas, {}), None, replicas, ends, ties, protections
    )
    if fleet.policies:
        pools = [governed.get(each.pool.name, each) for each in alone.pools]
        awaited = _awaited_by_moves(fleet, plan)
        planned = side(pools, _with_ready_pods(replicas, awaited), protections)
        return result._replace(planned=planned, awaited=awaited)
    return result._replace(
        drain_only=side(alone.pools, replicas, protections) if fleet.graceful_drain else None
    )


def _awaited_by_moves(fleet: Fleet, plan: Plan) -> frozenset[str]:
    keys: set[str] = set()
    for pool in plan.pools:
        if pool.policy is None:
            continue
        for life in pool.lives:
            # Neither an expiry nor a drain without a move waits for a new Pod.
            if life.generation or life.rotation is None or life.rotation.move is None:
                continue
            keys |= awaited_pods(fleet, pool.policy, fleet.claims[life.origin], plan.now)
    return frozenset(keys)


def _with_ready_pods(replicas: Replicas, keys: Container[str]) -> Replicas:
    def once_started(replica: Replica) -> Replica:
        return replica._replace(pod=as_started(replica.pod)) if replica.pod.key in keys else replica

    return {workload: list(map(once_started, own)) for workload, own in replicas.items()}


def _moves(
    drains: Sequence[Drain],
    replicas: Replicas,
    protections: Mapping[Workload, Protection],
    tied: Iterable[Workload],
) -> dict[Workload, list[PodMove]]:
    by_origin = defaultdict(list)
    for drain in drains:
        by_origin[drain.life.origin].append(drain)
    moves = {
        workload: moves_of(workload, pods, by_origin, protections.get(workload, Protection()))
        for workload, pods in replicas.items()
    }
    return moves | {workload: tied_moves(moves[workload]) for workload in tied}


def _measure(pools: Iterable[str], course: _Course, hours: WorkingHours) -> Side:
    drains, outages, moves, effects, times = course
    by_day = {
        drain.life
        for drain in drains
        if any(map(hours.include, set(effects[drain.life].stops) or (drain.start,)))
    }

    def is_by_day(outage: Outage) -> bool:
        return hours.include(outage.start) or bool(outage.end and hours.include(outage.end - TICK))

    def measure(names: Container[str]) -> Measures:
        some = [drain for drain in drains if drain.life.claim.pool in names]
        down = [outage for outage in outages if outage.pool in names]
        done = [effects[drain.life] for drain in some]
        extra = (time for life, time in times.items() if life.claim.pool in names)
        most, most_at = busiest_moment(some)
        return Measures(
            drained=len(some),
            expired=sum(drain.life.missed for drain in some),
            without_new_node=sum(not drain.life.has_new_node_first for drain in some),
            in_working_hours=sum(drain.life in by_day for drain in some),
            most_at_once=most,
            most_at_once_at=most_at,
            blocked=sum(effect.is_blocked for effect in done),
            jobs_killed=sum(effect.jobs_killed for effect in done),
            several_replicas_down=len({each.workload for each in down if each.replicas > 1}),
            single_replicas_down=len({each.workload for each in down if each.replicas == 1}),
            down_in_working_hours=len({each.workload for each in down if is_by_day(each)}),
            downtime=downtime_of(down),
            evictions=sum(len(effect.stops) for effect in done),
            extra_node_time=sum(extra, timedelta()),
        )

    by_pool = {name: measure({name}) for name in pools}
    total = next(iter(by_pool.values())) if len(by_pool) == 1 else measure(by_pool)
    return Side(total, by_pool, drains, outages, moves, by_day, times)


def downtime_of(outages: Iterable[Outage]) -> timedelta:
    """Return the total length of the outages that end."""
    return sum((each.end - each.start for each in outages if each.end), timedelta())
