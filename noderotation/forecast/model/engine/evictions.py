"""Predict which Pods make Karpenter skip a Drifted node, and how long they prolong a drain.

A drain uses up the NodePool's disruption budget for as long as it lasts. Drains that run at the same time
also delay each other, if their Pods share a PodDisruptionBudget (PDB).
"""

from bisect import bisect_right, insort
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from hooks.rotation.checks.may_move.budgets import (
    is_operator_managed,
    is_replaced_by_rollout,
    is_role_pdb,
)
from hooks.rotation.checks.may_move.drain_blockers import describe_blocking_pods, pods_to_drain
from hooks.rotation.checks.may_move.jobs import is_expected_to_finish
from hooks.rotation.model.durations import NEVER, add_clamped, known
from hooks.rotation.model.eviction import do_not_disrupt_blocker
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Budget, Pod, pdb_selects_pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.successor.pod_requests import reschedulable_pods
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.job_ends import expected_end, protection_period
from noderotation.forecast.model.engine.new_capacity import PodRank, rank_of

POD_START: Final = timedelta(minutes=1)
"""How long a new Pod is assumed to take to become Ready once it has a node."""
STILL_STARTING: Final = timedelta(minutes=10)
"""The age up to which a Pod that is not Ready is expected to become Ready."""


class Tenant(NamedTuple):
    """One Pod of a node, and what limits its eviction."""

    # What refuses the eviction now, and until when. An evictable Pod has "" and the start of the forecast.
    blocker: str
    until: datetime
    # Whether the blocker also prolongs a drain. Some PDBs open once the drain has begun.
    blocks_drain: bool
    # When the Pod has run to completion, or NEVER.
    finishes: datetime
    # From when Karpenter provisions capacity for the Pod before the drain. None if the Pod needs none.
    moves_from: datetime | None
    # The Pod's PDB, if that allows evictions.
    pdb: Budget | None
    rank: PodRank
    pod: Pod

    def moves_at(self, at: datetime) -> bool:
        """Return whether Karpenter provisions capacity for the Pod if it disrupts the node at that time."""
        return (self.moves_from or NEVER) <= at < self.finishes


class Evictions:
    """The Pods on the existing nodes, and the evictions that have used up each PDB so far."""

    def __init__(self, fleet: Fleet, now: datetime, job_time: timedelta | None) -> None:
        self._fleet = fleet
        self._now = now
        self._job_time = job_time
        self._pdbs: dict[str, Budget] = {}
        self._gaps = defaultdict[str, list[tuple[datetime, datetime]]](list)
        """For each PDB, when each evicted Pod is Ready again and when it left, in order."""

    def tenants_of(self, claim: Claim, safety: Safety) -> Iterator[Tenant]:
        """Yield the running Pods of an existing node."""
        fleet = self._fleet
        now = self._now
        for pod in fleet.pods_on(claim.node_name):
            if pod.is_leaving or pod.surge_for:
                continue
            is_drained = bool(pods_to_drain((pod,)))
            near = fleet.pdbs_near((pod,)) if is_drained else ()
            pdbs = [self._settled(pdb) for pdb in near if pdb_selects_pod(pdb, pod)]
            finishes = NEVER
            if is_expected_to_finish(pod, now):
                finishes = expected_end(fleet, pod, now, self._job_time)
            until = moves_from = now
            if blocker := do_not_disrupt_blocker(pod, now):
                blocker = f"{pod.key} ({blocker})"
                period = protection_period(pod)
                until = NEVER if period is None else add_clamped(known(pod.started) or now, period)
                moves_from = until
            unprotected = replace(pod, do_not_disrupt=None) if pod.do_not_disrupt else pod
            refusals = describe_blocking_pods((unprotected,), pdbs, now) if pdbs else ()
            if refusals:
                is_drained = bool(blocker) or not self._opens_in_drain(pdbs, pod, safety)
                blocker = refusals[0]
                until = NEVER
                if len(pdbs) > 1 or not pdbs[0].opens_with_more_pods:
                    moves_from = NEVER
            yield Tenant(
                blocker,
                min(until, finishes),
                is_drained,
                finishes,
                moves_from if reschedulable_pods((pod,)) else None,
                pdbs[0] if pdbs and pdbs[0].allowed > 0 and not refusals else None,
                rank_of(pod),
                pod,
            )

    def _settled(self, pdb: Budget) -> Budget:
        """Return the PDB as it will be when the Pods that are moving now have become Ready."""
        key = pdb.key
        if key not in self._pdbs:
            is_exhausted = pdb.allowed <= 0 and not pdb.never_allows
            recovers = is_exhausted and (pdb.stale or self._has_moving_pod(pdb))
            self._pdbs[key] = replace(pdb, allowed=1) if recovers else pdb
        return self._pdbs[key]

    def _has_moving_pod(self, pdb: Budget) -> bool:
        pods = self._fleet.pods_in(pdb.namespace, pdb.selector)
        starting = (pod.created for pod in pods if not pod.ready)
        return any(pod.deleting for pod in pods) or any(
            self._now - at < STILL_STARTING for at in starting
        )

    def _opens_in_drain(self, pdbs: list[Budget], pod: Pod, safety: Safety) -> bool:
        pdb, *others = pdbs
        return not others and (
            is_operator_managed(safety, pdb)
            or is_replaced_by_rollout(self._fleet, pdb, pod)
            or is_role_pdb(self._fleet, pdb, pod)
        )

    def opens_at(self, pdb: Budget, earliest: datetime) -> datetime:
        """Return the first time from ``earliest`` on at which the drains so far leave the PDB an eviction."""
        gaps = self._gaps[pdb.key]
        gaps = gaps[bisect_right(gaps, (earliest, NEVER)) :]
        departures = sorted(left for _, left in gaps)
        times = enumerate((earliest, *(back for back, _ in gaps)))
        return next(at for back, at in times if bisect_right(departures, at) - back < pdb.allowed)

    def next_handover(self, pdb: Budget, after: datetime) -> datetime:
        """Return when the PDB next opens only for a drain that already waits for it, or NEVER."""
        gaps = self._gaps[pdb.key]
        gaps = gaps[bisect_right(gaps, (after, NEVER)) :]
        departures = {left for _, left in gaps}
        return next((back for back, _ in gaps if back in departures), NEVER)

    def drain_end(
        self, claim: Claim, tenants: list[Tenant], start: datetime, usual: timedelta
    ) -> datetime:
        """Return when a drain that is not recorded yet would end, which may be NEVER.

        ``usual`` is how long the drain takes if neither a blocked Pod nor another drain delays it.
        """
        ends = (min(add_clamped(self._evictable_at(e, start), usual), e.finishes) for e in tenants)
        return min(max((add_clamped(start, usual), *ends)), _forced_end(claim, start))

    def drain(
        self,
        claim: Claim,
        tenants: list[Tenant],
        start: datetime,
        capacity_at: datetime,
        usual: timedelta,
    ) -> list[datetime]:
        """Record a drain, and return when each Pod leaves, which may be NEVER."""
        limit = _forced_end(claim, start)
        departures = []
        for each in tenants:
            forced = NEVER if limit == NEVER else max(add_clamped(limit, -each.pod.grace), start)
            # A Pod that is still on its node has yet to leave, even if the drain began in the past.
            departures.append(left := max(min(self._evictable_at(each, start), forced), self._now))
            if each.pdb is not None and left < NEVER:
                back = add_clamped(max(left, capacity_at), min(POD_START, usual))
                insort(self._gaps[each.pdb.key], (back, left))
        return departures

    def _evictable_at(self, tenant: Tenant, start: datetime) -> datetime:
        free = max(tenant.until, start) if tenant.blocker and tenant.blocks_drain else start
        opens = free if tenant.pdb is None else self.opens_at(tenant.pdb, max(free, self._now))
        return opens if opens > self._now else free


def _forced_end(claim: Claim, start: datetime) -> datetime:
    grace = duration_or_none(claim.termination_grace_period)
    return NEVER if grace is None else add_clamped(start, grace)
