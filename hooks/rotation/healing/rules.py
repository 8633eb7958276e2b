"""Healing replaces the dead Pods of Drifted nodes. It never moves a healthy Pod, and rotates no node.

**A dead Pod is removed only on evidence against its node. Otherwise it stays while a replacement is tried.**

For example, the three Pods of ``web`` hang on a bad image, the NodePool halts, and a user pins the old image.
The halt blames their nodes, so one Pod is evicted. When its replacement is healthy, the others follow, and
are deleted if their PodDisruptionBudget (PDB) refuses. At the same time, the only Pod of ``api`` has lost its
database. Nothing blames its node, and a new Pod may be unable to pull its image. So that Pod is only
detached, and is given back to its ReplicaSet when it recovers.

:meth:`Examiner._weigh` asks the questions in order: what is the evidence, is the Pod left alone, how would it
be removed, what keeps it, and is it its turn? The methods that answer them follow in the same order.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final, NamedTuple

from hooks import names
from hooks.rotation.checks.may_move.detach import can_detach
from hooks.rotation.checks.may_start.closing import can_add_nodes
from hooks.rotation.context import View
from hooks.rotation.disruption.managed import heals_by_drift
from hooks.rotation.health.controllers import (
    first_unready_predecessor,
    read_health,
    version_of,
    workload_of,
)
from hooks.rotation.health.dead_pods import (
    is_dead,
    may_be_a_standby,
    may_replay_a_log,
    read_siblings,
)
from hooks.rotation.health.revisions import claim_of_node, expected_revision, proven_at
from hooks.rotation.health.sampling import share_of
from hooks.rotation.health.shortages import short_since
from hooks.rotation.health.verdict import (
    Terms,
    failing_since,
    has_worked,
    judge,
    time_needed_to_start,
)
from hooks.rotation.health.workload_keys import workload_key
from hooks.rotation.model.durations import ALWAYS, ZERO
from hooks.rotation.model.eviction import do_not_disrupt_blocker, refusing_budgets
from hooks.rotation.model.healing import TIME_TO_JUDGE, Eviction, KeptPod, Removal
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, ReadError, ReadFailure, budgets_of
from hooks.rotation.model.records import Workload
from hooks.rotation.model.verdicts import Cause, Sign, Verdict
from hooks.rotation.move.movable import may_be_evicted
from hooks.rotation.move.terms import PATIENCE_BESIDE_HEALTHY_PODS
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.reports.present.workloads import moves_in_progress, time_to_start
from hooks.rotation.state.halt import halt_of, may_replace_during_halt
from hooks.rotation.successor.nodepool_limits import has_no_room_for

MAX_WORKLOADS: Final = 15
"""How many workloads with dead Pods one sync reads."""
_SAMPLED_NODES: Final = 4
_OLD_SHORTAGE: Final = timedelta(days=3)
"""A workload that was short so long before the drift has its own fault. That covers a weekend."""
_PATIENCE: Final = timedelta(minutes=45)
"""How long a Pod may recover by itself, and how long an eviction in vain delays the next one."""
_SMALLEST_QUORUM: Final = 3
_TIME_TO_FOLLOW: Final = timedelta(minutes=1)
"""How long the dead Pods get to recover by themselves after a sibling has, as when a dependency is back."""


class Evidence(StrEnum):
    """What points to the node of a dead Pod. The value is a sentence of the Event."""

    WORKS_ELSEWHERE = "The same version is healthy on a node that is not Drifted."
    BLAMED = "The NodePool's halt blames that node."
    NEVER_WORKED = "The Pod has never worked on that node."
    OLDER_THAN_DRIFT = "The Pod was already failing when that node became Drifted."
    NONE = "The replacement will show whether that node is at fault."


@dataclass(frozen=True, slots=True)
class DeadPod:
    """A Pod that has failed for ``recoveryTimeout`` on a Drifted node."""

    verdict: Verdict
    workload: Workload
    claim: Claim
    drifted_at: datetime
    began: datetime
    """When the Pod began to fail, or the workload if that was earlier."""
    is_blamed: bool
    """Whether the NodePool's halt blames the node."""

    @property
    def pod(self) -> Pod:
        """The Pod itself."""
        return self.verdict.pod

    @property
    def is_always_sick(self) -> bool:
        """Whether the failure is so much older than the drift that no change can have been its cure."""
        return not self.is_blamed and self.drifted_at - self.began > _OLD_SHORTAGE

    def is_chosen(self, view: View) -> bool:
        """Return whether the NodePool records the decision to remove the Pod now."""
        return any(e.is_for(self.claim.name, self.workload, view.now) for e in view.pool.evictions)


class Cure(NamedTuple):
    """A dead Pod to replace."""

    dead: DeadPod
    evidence: Evidence
    removal: Removal


@dataclass(slots=True)
class Diagnosis:
    """What one sync has found on some Drifted nodes."""

    cures: list[Cure] = field(default_factory=list)
    kept: list[KeptPod] = field(default_factory=list)
    weighed: set[str] = field(default_factory=set)
    """The NodeClaims whose dead Pods have all been weighed."""
    present: set[str] = field(default_factory=set)
    """The Pods on the nodes that have been read, without those that are terminating."""


class Examiner:
    """Reads the Pods of Drifted nodes, and the other Pods of the workloads that are dead there."""

    def __init__(self, view: View, reader: Reader, policy: Policy) -> None:
        self._view = view
        self._reader = reader
        self._policy = policy
        self._pool = view.pool
        self._now = view.now
        self._halt = halt_of(view.pool, policy)
        self._claims = {claim.node_name: claim for claim in view.obs.claims}

    def diagnose(self, claims: Sequence[Claim], turn: int = 0) -> Diagnosis:
        """Return what the dead Pods on the nodes need. A failed read leaves the remaining ones undecided."""
        diagnosis = Diagnosis()
        undecided: dict[tuple[str, str, str], list[DeadPod]] = defaultdict(list)
        with suppress(ReadError):
            for claim in claims:
                for dead in self._dead_pods_on(claim):
                    undecided[dead.workload.identity].append(dead)
                pods = self._reader.pods_on(claim.node_name)
                diagnosis.present.update(pod.key for pod in pods if not pod.deleting)
                diagnosis.weighed.add(claim.name)
        # The workloads of the latest decision cannot wait for their turn.
        latest = (e for e in self._pool.evictions if e.at == self._pool.last_eviction)
        decided = {each.workload.identity for each in latest}
        first = sorted(undecided.keys() & decided)
        others = share_of(sorted(undecided.keys() - decided), MAX_WORKLOADS, turn)
        with suppress(ReadError):
            for identity in [*first, *others][:MAX_WORKLOADS]:
                self._weigh(undecided[identity], diagnosis)
                del undecided[identity]
        diagnosis.weighed -= {dead.claim.name for pods in undecided.values() for dead in pods}
        return diagnosis

    # --- The rules. ---

    def _weigh(self, found: Sequence[DeadPod], diagnosis: Diagnosis) -> None:
        """Add to the diagnosis what the dead Pods of one workload need."""
        workload = found[0].workload
        siblings = self.siblings_of(workload)
        # A release that fails everywhere says nothing about the version that it was meant to replace.
        versions = {version_of(each.pod) for each in found}
        alike = (each for each in siblings if version_of(each.pod) in versions)
        elsewhere = [each for each in alike if self.is_current(each.pod.node_name)]
        # A workload that was broken before its Pod was replaced has a new Pod, but an old shortage.
        short = short_since(self._reader, workload)
        cures = []
        for each in found:
            dead = replace(each, began=min(each.began, short)) if short > ALWAYS else each
            evidence = self._evidence_against_node(dead, elsewhere)
            if self._is_left_alone(dead, evidence, siblings, elsewhere):
                continue
            removal = self._removal_of(dead, evidence)
            if removal is None:
                continue
            cure = Cure(dead, evidence, removal)
            if why := self._obstacle_to_removal(dead.pod):
                diagnosis.kept += self._as_kept((cure,), why)
            elif self._may_go_now(cure, siblings, elsewhere):
                cures.append(cure)
        if not cures:
            return
        # One Pod of the workload goes first. But one member of a quorum may be unable to work alone.
        chosen = [each for each in cures if each.evidence is Evidence.WORKS_ELSEWHERE]
        if _may_lack_a_quorum(workload, siblings):
            chosen = cures
        chosen = chosen or [min(cures, key=self._rank_as_scout)]
        if why := self._refusal_of_dry_run(chosen[0].dead.pod, chosen[0].removal):
            diagnosis.kept += self._as_kept(cures, why)
        else:
            # A Pod that is Ready between its crashes is removed only during the next one.
            diagnosis.cures += (each for each in chosen if not each.dead.pod.ready)

    @staticmethod
    def _evidence_against_node(dead: DeadPod, elsewhere: Sequence[Verdict]) -> Evidence:
        """Return the strongest evidence. ``elsewhere`` are the workload's Pods on current nodes."""
        if _healthy_alike(dead, elsewhere):
            return Evidence.WORKS_ELSEWHERE
        if dead.is_blamed:
            return Evidence.BLAMED
        if not has_worked(dead.verdict):
            return Evidence.NEVER_WORKED
        return Evidence.OLDER_THAN_DRIFT if dead.began <= dead.drifted_at else Evidence.NONE

    def _is_left_alone(
        self,
        dead: DeadPod,
        evidence: Evidence,
        siblings: Sequence[Verdict],
        elsewhere: Sequence[Verdict],
    ) -> bool:
        """Return whether a replacement could do no better than the Pod."""
        if dead.is_always_sick:
            return True
        # A slow Pod would only start all over. It gets twice the time that another replica has needed.
        needs = self._time_to_start(dead.workload, [each.pod for each in siblings])
        is_known = bool(needs) or any(each.pod.ready for each in siblings)
        is_new = not dead.is_blamed and dead.began > dead.drifted_at
        # Karpenter's drift also stops healthy Pods. It needs a change that may have been meant as the cure.
        if is_new and heals_by_drift(self._pool, self._policy):
            return True
        if dead.verdict.sign is Sign.NOT_READY and is_new and not is_known:
            needs = PATIENCE_BESIDE_HEALTHY_PODS * self._view.terms.timeout
        if not is_dead(dead.pod, self._now, self._terms_of(dead.pod, needs)):
            return True
        is_certain = evidence in {Evidence.WORKS_ELSEWHERE, Evidence.BLAMED}
        alike = (each.pod for each in siblings if version_of(each.pod) == version_of(dead.pod))
        is_standby = may_be_a_standby(dead.verdict, dead.workload, alike)
        if not is_certain and (is_standby or any(each.is_failing for each in elsewhere)):
            return True
        # An eviction in vain is repeated only after something has changed.
        recovered = max((each.since for each in elsewhere if each.is_healthy), default=ALWAYS)
        changed = max(dead.drifted_at, recovered)
        # Nothing shows when a second bad image has been corrected, as it may be early in an incident.
        if is_certain or self._now - dead.began < TIME_TO_JUDGE:
            changed = max(changed, self._now - _PATIENCE)
        own = (each for each in self._pool.evictions if each.is_of(dead.workload))
        return any(each.in_vain and each.at >= changed for each in own)

    def _removal_of(self, dead: DeadPod, evidence: Evidence) -> Removal | None:
        """Return how the Pod makes way for its replacement, or None if it must stay for now."""
        # An image can also arrive in the middle of an outage that it has nothing to do with.
        may_recover = evidence in {Evidence.OLDER_THAN_DRIFT, Evidence.NONE}
        if may_recover and can_detach(self._reader, self._policy.safety, dead.pod):
            return Removal.DETACH
        if evidence is Evidence.NONE and self._now - dead.began < _PATIENCE:
            return None
        if not refusing_budgets(dead.pod, budgets_of(self._reader, (dead.pod,))):
            return Removal.EVICT
        # A PDB protects unready Pods for exactly this case.
        if not dead.is_blamed and may_replay_a_log(dead.verdict, self._now):
            return None
        if evidence is Evidence.NONE and open_occurrence(self._policy.windows, self._now) is None:
            return None
        return Removal.DELETE

    def _obstacle_to_removal(self, pod: Pod) -> str:
        """Return why the Pod cannot be taken off its Node, as a clause after "because", or "" if it can."""
        node = self._reader.node(pod.node_name)
        if node is None:
            return "its Node is gone"
        if node.opted_out:
            return f"its Node has {names.DO_NOT_DISRUPT}"
        if not may_be_evicted(pod, self._now):
            protection = do_not_disrupt_blocker(pod, self._now)
            return f"it has {protection}" if protection else "only a drain can move it"
        policy = self._policy
        if policy.recreate and (not can_add_nodes(self._pool) or has_no_room_for(self._pool, node)):
            return "the NodePool has no capacity for its replacement"
        needs_window = not policy.repairs_outside_windows
        if needs_window and open_occurrence(policy.windows, self._now) is None:
            return "drift.repairOutsideWindows is false, and no maintenance window is open"
        return ""

    def _may_go_now(
        self, cure: Cure, siblings: Sequence[Verdict], elsewhere: Sequence[Verdict]
    ) -> bool:
        """Return whether it is the Pod's turn."""
        dead = cure.dead
        if self._awaits_a_rotation(dead):
            return False
        # Its StatefulSet would not recreate it.
        if first_unready_predecessor(self._reader, dead.pod):
            return False
        if cure.evidence is Evidence.WORKS_ELSEWHERE:
            first = min(each.since for each in _healthy_alike(dead, elsewhere))
            return self._now - first >= _TIME_TO_FOLLOW
        # The Pod may recover where it is, but never on a bad image.
        if self._is_next_node_in_doubt():
            return False
        if _may_lack_a_quorum(dead.workload, siblings):
            return True
        return not self._has_sent_a_scout(dead, siblings, elsewhere)

    def _awaits_a_rotation(self, dead: DeadPod) -> bool:
        """Return whether a rotation may have caused the failure, and may yet undo it."""
        # A Pod that goes back needs the room on its old node.
        if any(move.has_turned_back for _, move in moves_in_progress(self._view)):
            return True
        # The clients of a moved database recover when it does.
        for lane in (lane for lane in self._pool.active_lanes if not lane.is_waiting):
            record = lane.to_verify
            if record is None or record.started > dead.began:
                continue
            if all(each.identity != dead.workload.identity for each in record.workloads):
                return True
        return False

    def _is_next_node_in_doubt(self) -> bool:
        """Return whether a move has gone back from a node like the next one, and no Pod works on any."""
        changes = (each for each in self._pool.returns.standing if each.revision is not None)
        if Cause.REVISION not in {each.points_to for entry in changes for each in entry.failures}:
            return False
        obs = self._view.obs
        revision = expected_revision(obs)
        return proven_at(self._reader, obs.claims, revision, self._policy.safety, self._now) is None

    def _has_sent_a_scout(
        self, dead: DeadPod, siblings: Sequence[Verdict], elsewhere: Sequence[Verdict]
    ) -> bool:
        """Return whether another Pod of the workload is on its way to a current node, or starts there."""
        pods = [each.pod for each in siblings]
        if not all(each.is_healthy for each in elsewhere) or not all(pod.node_name for pod in pods):
            return True
        for eviction in self._pool.evictions:
            if not eviction.is_of(dead.workload) or not eviction.is_open(self._now):
                continue
            if eviction.claim != dead.claim.name:
                return True
            if any(pod.is_newer(eviction.at) for pod in pods):
                return True
            # A detached Pod belongs to an earlier attempt if it is on another node, or has its replacement.
            is_detached = dead.pod.node_name in (pod.node_name for pod in pods if pod.detached)
            attached = sum(not pod.detached for pod in pods)
            if is_detached and attached < read_health(self._reader, dead.workload).size:
                return True
            # A StatefulSet creates the replacement only when the evicted Pod has stopped.
            leaving = (pod for pod in self._reader.pods_on(dead.claim.node_name) if pod.deleting)
            if dead.workload in map(workload_of, leaving):
                return True
        return False

    def _rank_as_scout(self, cure: Cure) -> tuple[bool, bool, datetime, str]:
        """Prefer a Pod that can go now, and then the one that has been chosen already."""
        dead = cure.dead
        return dead.pod.ready, not dead.is_chosen(self._view), dead.began, dead.pod.key

    def _refusal_of_dry_run(self, pod: Pod, removal: Removal) -> str:
        """Return why the API server would refuse the removal, so that no Node is closed in vain, or ""."""
        # The choice of a detach includes its dry run.
        if removal is Removal.DETACH:
            return ""
        if removal is Removal.DELETE:
            denial = self._reader.deletion_denial(pod)
            return denial and f"its PodDisruptionBudget refuses the eviction, and {denial}"
        try:
            denial = self._reader.eviction_denial(pod)
        except ReadFailure:
            return f"it lacks the permission to evict Pods (ClusterRole {names.EVICTION_ROLE})"
        return denial and "an admission webhook or policy denies the eviction"

    def _as_kept(self, cures: Sequence[Cure], why: str) -> list[KeptPod]:
        """Return the records of the Pods that must go another way. That can page, so it needs evidence."""
        weak = {Evidence.NONE}
        # An app that works nowhere must wake nobody. But only this record lets Karpenter's drift help.
        if not heals_by_drift(self._pool, self._policy):
            weak.add(Evidence.NEVER_WORKED)
        dead = (each.dead for each in cures if each.evidence not in weak)
        return [
            KeptPod(Eviction(e.claim.name, e.workload, e.drifted_at), e.pod.key, why) for e in dead
        ]

    # --- What the rules read. ---

    def _dead_pods_on(self, claim: Claim) -> Iterator[DeadPod]:
        drifted_at = min(claim.drifted_at, self._now)
        is_blamed = self._halt is not None and may_replace_during_halt(self._halt, claim)
        for pod in sorted(self._reader.pods_on(claim.node_name), key=lambda pod: pod.key):
            workload = workload_of(pod)
            if workload is None or pod.detached or not is_dead(pod, self._now, self._terms_of(pod)):
                continue
            verdict = judge(pod, self._now, self._view.terms)
            dead = DeadPod(verdict, workload, claim, drifted_at, failing_since(verdict), is_blamed)
            # An app that is always sick costs no further read.
            if not dead.is_always_sick:
                yield dead

    def _terms_of(self, pod: Pod, needs: timedelta = ZERO) -> Terms:
        is_slow = any(key == workload_key(pod) for key, _ in self._pool.slow_anywhere)
        return Terms(self._view.terms.timeout, needs, is_slow_anywhere=is_slow)

    def siblings_of(self, workload: Workload) -> list[Verdict]:
        """Return the verdicts on the workload's Pods, each with the time that such a Pod needs to start."""
        current = (c for c in self._view.obs.claims if c.is_current)
        newest = sorted(current, key=lambda claim: claim.created)[-_SAMPLED_NODES:]
        pods = read_siblings(self._reader, workload, (claim.node_name for claim in newest))
        needs = self._time_to_start(workload, pods)
        return [judge(pod, self._now, self._terms_of(pod, needs)) for pod in pods]

    def _time_to_start(self, workload: Workload, pods: Sequence[Pod]) -> timedelta:
        """Return twice the time that the workload's Pods are known to need, or zero if that is unknown."""
        # One failed probe long ago looks like a slow start, so the quickest Pod counts.
        measured = (2 * time_needed_to_start(pod) for pod in pods if pod.ready)
        return max((time_to_start(self._view, workload), min(measured, default=ZERO)))

    def is_current(self, node: str) -> bool:
        """Return whether the named Node exists and is not Drifted."""
        if not node:
            return False
        claim = self._claims.get(node) or claim_of_node(self._reader, self._reader.node(node))
        return claim is None or not claim.drifted


def _may_lack_a_quorum(workload: Workload, siblings: Sequence[Verdict]) -> bool:
    has_members = workload.kind == "StatefulSet" and len(siblings) >= _SMALLEST_QUORUM
    return has_members and not any(each.pod.ready for each in siblings)


def _healthy_alike(dead: DeadPod, verdicts: Sequence[Verdict]) -> list[Verdict]:
    """Return the healthy Pods that have the dead Pod's version."""
    version = version_of(dead.pod)
    return [each for each in verdicts if each.is_healthy and version_of(each.pod) == version]
