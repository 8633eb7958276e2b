"""Run the hook server's own start checks and selection on a simulated NodePool.

No rule is repeated here. This module only supplies what the checks read about a node: either what was found
in the snapshot, or what the forecast predicts.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import override

from hooks.rotation.checks.may_move.hazards import Hazard
from hooks.rotation.checks.may_start.candidate import Candidate, Reservations, Situation
from hooks.rotation.checks.may_start.start import (
    CAPACITY_CHECKS,
    WORKLOAD_CHECKS,
    claim_blocker,
    first_blocker,
)
from hooks.rotation.health.recovery import count_before_drain
from hooks.rotation.health.trial import FailingPod
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.policy.due import fallback_applies, mode_for
from hooks.rotation.policy.last_chance import Queued
from hooks.rotation.selection.choice import choose
from hooks.rotation.selection.order import unhurried_claims, widest_workloads_first
from hooks.rotation.selection.search import Examined, Ignore, Search, Selection
from hooks.rotation.successor.nodepool_limits import (
    exceeded_limits,
    instance_capacity,
    with_successors_of,
)
from noderotation.forecast.model.engine.cluster import SimulatedCluster
from noderotation.forecast.model.engine.pool_model import PoolModel
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.engine.verification import TIME_TO_FIX


class SimulatedSearch:
    """One simulated sync's attempt to find a node for a free lane."""

    def __init__(self, situation: Situation, model: PoolModel) -> None:
        self.situation = situation
        self.model = model
        self.reservations = _Reservations(situation, model.cluster)
        self.skipped: list[tuple[SimulatedNode, StartBlocker]] = []
        """The nodes that did not pass the checks, each with the reason."""
        self.next_last_chance: datetime | None = None
        self._candidates: dict[str, Candidate] = {}

    def choose(self, queue: Iterable[SimulatedNode]) -> tuple[Selection, StartBlocker | None]:
        """Return the selection, and the reason why the selected node can get no successor, if any."""
        return choose(
            lambda ignore: _Search(self).select(queue, ignore),
            self.capacity_blocker,
            self.candidate,
        )

    def capacity_blocker(self, claim: Claim) -> StartBlocker | None:
        """Return why no new node can be provisioned to replace ``claim``, or None."""
        return first_blocker(self.candidate(claim), CAPACITY_CHECKS)

    def candidate(self, claim: Claim) -> Candidate:
        """Return the input for the checks of a simulated node."""
        if claim.name not in self._candidates:
            situation = self.situation
            model = self.model
            node = model.cluster.simulated_nodes[claim.name]
            mode = mode_for(situation.policy, claim, situation.now)
            candidate = _Candidate(
                situation, model.cluster, self.reservations, claim, mode, life=node, model=model
            )
            candidate.workloads = node.load.workloads
            self._candidates[claim.name] = candidate
        return self._candidates[claim.name]


class _Search(Search):
    def __init__(self, sync: SimulatedSearch) -> None:
        super().__init__(sync.situation, sync.reservations)
        self._sync = sync
        self._nodes = sync.model.cluster.simulated_nodes

    @override
    def candidate(self, claim: Claim) -> Candidate:
        return self._sync.candidate(claim)

    def select(self, queue: Iterable[SimulatedNode], ignore: Ignore) -> Selection:
        nodes = self._nodes
        unhurried = unhurried_claims(self._situation, (node.claim for node in queue))
        workloads = {claim.name: nodes[claim.name].load.workloads for claim in unhurried}
        if workloads:
            claims = widest_workloads_first([node.claim for node in queue], workloads)
            queue = [nodes[claim.name] for claim in claims]
        found = self.run(
            self._eligible(queue), lambda c: self._cannot_be_replaced(c) or ignore(c), workloads
        )
        self._sync.skipped += ((nodes[claim.name], why) for claim, why in found.blocked)
        return found

    def _eligible(self, queue: Iterable[SimulatedNode]) -> Iterator[Claim]:
        for node in queue:
            # Once a node waits for a workload, most others do too, and these checks are the cheapest.
            blocker = None
            if self._first_waiting is not None:
                blocker = first_blocker(self._sync.candidate(node.claim), WORKLOAD_CHECKS)
            blocker = blocker or claim_blocker(self._situation, node.claim)
            if blocker is None:
                yield node.claim
            else:
                self._sync.skipped.append((node, blocker))

    def _cannot_be_replaced(self, claim: Claim) -> bool:
        node = self._nodes[claim.name]
        situation = self._situation
        return node.skip_cause is not None or (
            node.fallback_skip_cause is not None
            and fallback_applies(situation.policy, claim, situation.now)
        )

    @override
    def _examine(self, claim: Claim) -> Examined | None:
        result, blocker = self._check(self.candidate(claim))
        # The selection does not list these nodes, because the hook server only counts them.
        if blocker is not None and blocker.reason is Reason.NO_CANDIDATE:
            self._sync.skipped.append((self._nodes[claim.name], blocker))
        return result, blocker

    @override
    def _on_last_chance(self, queue: Sequence[Queued], rival: Claim | None) -> frozenset[str]:
        now = self._situation.now
        begins = self._sync.model.hazards.last_chances(queue, now, rival)
        self._sync.next_last_chance = min((at for at in begins.values() if at > now), default=None)
        return frozenset(name for name, at in begins.items() if at <= now)


class _Reservations(Reservations):
    def __init__(self, situation: Situation, cluster: SimulatedCluster) -> None:
        super().__init__(situation, cluster)
        self._cluster = cluster

    @override
    def _policy_of(self, pool: Pool) -> Policy | None:
        # `plan` and `suggest` also simulate policies that the cluster does not have.
        return self._cluster.simulated_pools[pool.name].policy


@dataclass(kw_only=True)
class _Candidate(Candidate):
    life: SimulatedNode
    model: PoolModel

    @override
    def _size_class(self) -> str:
        return self.life.load.size_class

    @override
    def successor_problem(self) -> None:
        """Return None, because a node that has this problem in the snapshot is never queued."""

    @override
    def drain_problem(self) -> None:
        """Return None, because a node that has this problem in the snapshot is never queued."""

    @override
    def has_held_pods(self) -> bool:
        return bool(self.life.load.held)

    @override
    def hazards(self) -> list[Hazard]:
        life = self.life
        if self.mode is not Mode.SURGE and life.load.protected.hazards:
            life = replace(life, load=life.load.without_move())
        return self.model.hazards.at(life, self.situation.now)

    @override
    def moved_pods_blocker(self) -> StartBlocker | None:
        """Return the snapshot's reason to wait for the Pods on the nodes on trial, until it ends."""
        blocker = self.model.evidence.moved_pods_blocker
        if blocker is None or blocker.until is None or blocker.until <= self.situation.now:
            return None
        return blocker

    @override
    def failing_moved_pods(self) -> list[FailingPod]:
        """Return the moved Pods that have kept failing in the snapshot, until they are taken as fixed."""
        is_fixed = self.situation.now - self.model.obs.now >= TIME_TO_FIX
        return [] if is_fixed else list(self.model.evidence.failures)

    @override
    def exceeded_limits(self, obs: Observation) -> tuple[str, ...]:
        elsewhere = self.life.load.room_elsewhere_from
        if elsewhere is not None and elsewhere <= self.situation.now and self.mode is Mode.SURGE:
            return ()
        # The simulated usage leaves out the successors that exist beside their old nodes.
        running = self.situation.running if self.mode is Mode.SURGE else ()
        beside = [e.claim for e in running if not (e.awaits_successor or e.claim.deleting)]
        # Without other surges, the usage is that of the snapshot, for which the answer is known.
        alone = self.life.load.exceeded_limits
        if alone or (obs is self.situation.obs and not beside):
            return alone
        return exceeded_limits(with_successors_of(obs.pool, beside), instance_capacity(self.claim))

    @override
    def _on_own_last_chance(self, hazards: Sequence[Hazard]) -> bool:
        return self.model.hazards.is_last_chance(self.claim, hazards, self.situation.now)

    @override
    def _plan_verification(self) -> VerificationRecord | None:
        now = self.situation.now
        moved = self.life.load.moved
        if not moved:
            return None
        canary = self.model.canaries.is_canary(self.life, now)
        if canary:
            # The choice of the canary depends on which workloads have all their Ready Pods on the node.
            safety = self.situation.policy.safety
            counted = count_before_drain(self.reader, self.claim.node_name, safety, now)
            ready = {each.identity: each.ready for each in counted}
            # A successor has the load of its old node, even if the only Ready Pod is still there.
            moved = tuple(each._replace(ready=ready.get(each.identity, 1)) for each in moved)
        surge = self.mode is Mode.SURGE
        return VerificationRecord(self.claim.name, now, moved, surge=surge, canary=canary)
