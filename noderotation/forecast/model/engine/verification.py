"""Predict how long the verification of a rotation takes, and which rotations are canaries.

The forecast assumes that every verification succeeds. The Pods of a simulated rotation are Ready when its
drain ends. Workloads that have not recovered in the snapshot take all of ``recoveryTimeout``, unless
their Pods only wait for a new node that is still starting. Pods that keep failing after an earlier rotation
are assumed to be fixed within half a day.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.checks.may_move.failing_pods import blocker_of_any_drain, failures_under
from hooks.rotation.checks.may_start.drift_soak import SoakStarts, read_soak_starts
from hooks.rotation.health.recovery import has_recovered
from hooks.rotation.health.revisions import expected_revision, proven_at
from hooks.rotation.health.trial import FailingPod
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy, Safety
from hooks.rotation.model.reader import ListTooLongError
from hooks.rotation.model.records import Revision, VerificationPhase, VerificationRecord, Workload
from hooks.rotation.policy.last_chance import Queued, last_chances
from hooks.rotation.state.records import recovery_deadline
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import SimulatedNode

_RECHECK_INTERVAL: Final = timedelta(hours=1)
TIME_TO_FIX: Final = timedelta(hours=12)


@dataclass(frozen=True, slots=True)
class PendingVerification:
    """A finished rotation in the snapshot whose verification still blocks its lane."""

    lane: int
    record: VerificationRecord
    awaited: tuple[Workload, ...]
    """The workloads that have fewer Ready Pods than before the rotation."""
    recovered_by: datetime
    until: datetime
    """When the verification is expected to end, including the soak of a canary."""

    @property
    def soaking(self) -> bool:
        """Whether the workloads have recovered, and the canary only has to run for ``canarySoak``."""
        return not self.awaited and self.until > self.recovered_by


@dataclass(frozen=True, slots=True)
class Evidence:
    """What the snapshot shows about the revision of a NodePool's next node, and about its last rotations."""

    revision: Revision | None = None
    """The revision of the next node, or None if no node has that revision yet."""
    proven: datetime | None = None
    """When the revision was or will be proven, or None if none of its nodes runs a workload."""
    pending: tuple[PendingVerification, ...] = ()
    moved_pods_blocker: StartBlocker | None = None
    """Why the Pods on the nodes on trial allow no drain, or None if they do."""
    failures: tuple[FailingPod, ...] = ()
    """Those Pods, as far as they have kept failing."""
    soak_starts: SoakStarts = field(default_factory=dict)

    def with_nodes_ready_at(self, ready_at: datetime, now: datetime) -> Evidence:
        """Return the evidence, given that the NodePool's starting nodes will be Ready at ``ready_at``.

        The Pods that a rotation without a successor has evicted are expected to recover at that time.
        """
        pending = (
            replace(each, recovered_by=ready_at, until=each.until - (each.recovered_by - ready_at))
            if not each.record.surge and now < ready_at < each.recovered_by
            else each
            for each in self.pending
        )
        return replace(self, pending=tuple(pending))


def read_evidence(fleet: Fleet, obs: Observation, policy: Policy) -> Evidence:
    """Return whether the revision of the NodePool's next node is proven, and the pending verifications."""
    source = obs.of_pool(_pool_of_last_successor(obs.pool, policy))
    # A NodeClaim that is Ready has registered, even if a handwritten file omits that condition.
    claims = tuple(replace(c, registered=True) if c.ready else c for c in source.claims)
    revision = expected_revision(replace(source, claims=claims))
    proven = None
    for claim in claims:
        at = proven_at(fleet, (claim,), revision, policy.safety, obs.now)
        proven = min(filter(None, (proven, at)), default=None)
        if proven is not None and proven <= obs.now:
            break
    pending = pending_verifications(fleet, obs, policy)
    blocker = blocker_of_any_drain(policy, fleet, obs.pool, obs.now)
    failing = failures_under(policy, fleet, obs.pool, obs.now)
    failures = tuple(each for each in failing if each.verdict.deadline <= obs.now)
    soak_starts = read_soak_starts(fleet, obs, policy)
    return Evidence(revision, proven, pending, blocker, failures, soak_starts)


def _pool_of_last_successor(pool: Pool, policy: Policy) -> str:
    """Return the other NodePool that Karpenter has last chosen and is assumed to choose again, or ""."""
    if policy.successor_pools is None:
        return ""
    records: list[VerificationRecord] = []
    for lane in pool.lanes:
        records += (each for each in (lane.to_verify, lane.verifying) if each and each.successor)
    last = max(records, key=lambda record: record.started, default=None)
    known = last or pool.trial
    return "" if known is None else known.pool


def pending_verifications(
    fleet: Fleet, obs: Observation, policy: Policy
) -> tuple[PendingVerification, ...]:
    """Return the verifications that block a lane of the NodePool, in the order of the lanes."""
    pending = []
    safety = policy.safety
    now = obs.now
    for lane in obs.pool.lanes:
        record = lane.verifying
        if record is None or not record.pending:
            continue
        awaited = tuple(e for e in record.workloads if _is_awaited(fleet, record, safety, e, now))
        timeout = recovery_deadline(record, safety, awaited)
        # A canary whose Pods turn unready during the soak gets more time, and then soaks again.
        if record.phase is VerificationPhase.SOAKING:
            timeout = add_clamped(timeout, safety.canary_soak)
        until = recovered = max(timeout, now) if awaited else now
        if record.canary and record.changes_revision:
            proof = proven_at(fleet, obs.all_claims, record.new, safety, now)
            soaked = add_clamped(
                recovered if awaited else record.recovered or now, safety.canary_soak
            )
            until = max(min(soaked, proof or soaked), recovered)
        pending.append(PendingVerification(lane.number, record, awaited, recovered, until))
    return tuple(pending)


def _is_awaited(
    fleet: Fleet, record: VerificationRecord, safety: Safety, workload: Workload, now: datetime
) -> bool:
    try:
        return not has_recovered(fleet, record, safety, workload, now)
    except ListTooLongError:
        return True


class CanaryPredictor:
    """Tracks whether the revision of a simulated NodePool's new nodes is proven."""

    def __init__(self, obs: Observation, policy: Policy, evidence: Evidence) -> None:
        self._policy = policy
        self._revision = evidence.revision
        self._proven = evidence.proven
        self.soak_starts = dict(evidence.soak_starts)
        """When each new node has got its first Pods, from which ``drift.soak`` counts."""
        self._has_failed = obs.pool.is_under_suspicion
        for verification in evidence.pending:
            if verification.record.canary:
                self._prove(verification.until)

    def is_canary(self, node: SimulatedNode, now: datetime) -> bool:
        """Return whether a rotation of ``node`` that starts at ``now`` must run alone."""
        unproven = self._has_failed or self.is_untested(now)
        return unproven and bool(node.load.moved)

    def is_untested(self, now: datetime) -> bool:
        """Return whether workloads have yet to prove the revision of the NodePool's new nodes."""
        return self._proven is None or self._proven > now

    def record_new_node(self, node: SimulatedNode, ready_at: datetime) -> None:
        """Record that the Pods of ``node`` run on a new node from ``ready_at`` on."""
        if node.load.moved:
            self.soak_starts.setdefault(node.successor_name, ready_at)
            self._prove(add_clamped(ready_at, self._policy.safety.canary_soak))

    def verify(
        self, node: SimulatedNode, recovered: datetime, queue: Iterable[SimulatedNode]
    ) -> datetime:
        """Return when the verification of a canary ends, if its workloads are Ready at ``recovered``.

        ``queue`` holds the nodes that wait for their rotation. The soak ends early for their last chance.
        """
        self._has_failed = False
        self.record_new_node(node, recovered)
        if node.generation or (node.claim.revision == self._revision and not node.claim.drifted):
            return recovered
        return self._unless_pressed(self._proven or recovered, queue, recovered)

    def blocks_while_waiting(
        self, node: SimulatedNode, now: datetime, queue: Iterable[SimulatedNode]
    ) -> datetime:
        """Return until when, at least, a canary whose drain only waits keeps other nodes from starting."""
        if node.load.blocked != node.load.workloads:
            self.record_new_node(node, node.attempts[-1].deleted or now)
        # Without a proof, only a deadline ends the canary, and further nodes can become due.
        return self._unless_pressed(self._proven or now + _RECHECK_INTERVAL, queue, now)

    def _unless_pressed(
        self, end: datetime, queue: Iterable[SimulatedNode], now: datetime
    ) -> datetime:
        waiting = (Queued(other.claim, blocked=False) for other in queue)
        return max(min((end, *last_chances(self._policy, waiting, now).values())), now)

    def _prove(self, at: datetime) -> None:
        self._proven = min(at, self._proven or at)
