"""The trial judges every new node by its Pods, whoever has launched the node.

**A Pod that fails on a new node is a witness if its version has worked on an old node, and fails on none.
One witness causes a Warning. Two halt the NodePool, and so does one that a drain has put on the canary.**

For example, an image is released at 05:30, and ``web`` scales from two to ten Pods at 06:00. Karpenter
launches one node, on which all eight hang. The two Pods on the Drifted node are Ready, so each of the eight
is a witness after ``recoveryTimeout``. Had those two hung as well, ``web`` would have a fault of its own.

:meth:`Hearing._examine` has the rules for a witness, and :mod:`hooks.rotation.model.blame` says when
there are enough. :mod:`hooks.rotation.trust.trial` chooses the nodes, and stores the result.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cached_property
from itertools import chain
from typing import Final

from hooks.rotation.health.controllers import has_stopping_pod, workload_of
from hooks.rotation.health.dead_pods import may_be_a_standby, read_siblings
from hooks.rotation.health.recovery import terms_after_drain
from hooks.rotation.health.revisions import claim_of_node
from hooks.rotation.health.shortages import short_since
from hooks.rotation.health.verdict import (
    LONG_RUN,
    Terms,
    has_worked,
    is_unsteady,
    judge,
    time_needed_to_start,
    time_to_fail,
)
from hooks.rotation.health.versions import is_restarted_since, version_hash, workload_hash
from hooks.rotation.health.workload_keys import workload_key
from hooks.rotation.model.durations import ALWAYS, ZERO, add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.model.trial import Trial
from hooks.rotation.model.verdicts import Cause, Sign, Verdict
from hooks.rotation.successor.pod_requests import is_disrupted, reschedulable_pods

FIRST_HOUR: Final = timedelta(hours=1)
"""How long the loss of a node or a Pod is evidence. Nodes are also lost by chance, as spot nodes are."""
_LONGEST_DOUBT: Final = timedelta(hours=1)
"""The longest wait for a Pod to exit again, after an exit that another rotation may have caused."""
_TIME_TO_RESTART: Final = timedelta(minutes=1)
"""How soon after a restart its Pod is created."""
_OLDEST: Final = 2
"""How many of the first nodes are read before each drain. A slow fault shows there first."""
_LATEST: Final = 3
_MAX_WORKLOADS: Final = 10
_MAX_PODS: Final = 5
"""How many failing Pods of one workload are examined."""
_MAX_OLD_NODES: Final = 3
"""How many nodes are read in search of an old one with a Ready Pod, and how many for an unready Pod."""
_MAX_EXCUSED_RESTARTS: Final = 10
"""A crash loop reaches this number within half an hour."""
_READY_PER_UNREADY: Final = 3


@dataclass(frozen=True, slots=True)
class FailingPod:
    """A Pod that fails on a node on trial, and has no known fault of its own."""

    verdict: Verdict
    workload: Workload
    works_on_old_node: bool = False
    rotation: VerificationRecord | None = None
    """The rotation that has just moved the Pod, if one has."""
    drained: str = ""
    """The old NodeClaim whose rotation has moved or broken the workload, or empty."""

    @property
    def pod(self) -> Pod:
        """The Pod that fails."""
        return self.verdict.pod

    def is_witness(self, now: datetime) -> bool:
        """Return whether the failure has lasted, and points to the node's revision."""
        return self.verdict.cause is Cause.REVISION and self.verdict.deadline <= now


def first_and_last[Item](items: Sequence[Item]) -> list[Item]:
    """Return the few items that are read before each drain. They must be sorted by their age."""
    return [*items[:_OLDEST], *items[_OLDEST:][-_LATEST:]]


def recent_rotations(pool: Pool) -> list[VerificationRecord]:
    """Return the rotations whose Pods are leaving their old node or have just left it, oldest first."""
    draining = (lane.to_verify for lane in pool.decided_lanes)
    records = filter(None, (*draining, *(lane.verifying for lane in pool.lanes)))
    return sorted(records, key=lambda record: (record.started, record.claim))


def with_successors(stored: Trial | None, recent: Sequence[VerificationRecord]) -> Trial | None:
    """Return the trial with the rotations' successors. They are on trial even if no revision has changed."""
    rotations = [each for each in recent if each.pending]
    if not rotations:
        return stored
    first = rotations[0]
    trial = stored or Trial(first.started, first.old, first.new, outdated=first.outdated)
    nodes = (*trial.nodes, *(each.successor for each in first_and_last(rotations)))
    return replace(trial, nodes=tuple(dict.fromkeys(filter(None, nodes))))


def has_first_node_failed(reader: Reader, trial: Trial | None, now: datetime) -> bool:
    """Return whether the first node of a changed revision has Pods, and is NotReady in its first hour."""
    if trial is None or not trial.nodes or not trial.changes_revision:
        return False
    node = reader.node(trial.nodes[0])
    if node is None or node.ready:
        return False
    claim = claim_of_node(reader, node)
    is_young = now - max(trial.since, claim.created if claim else trial.since) < FIRST_HOUR
    # An earlier halt has used an older failure up.
    if not is_young or not node.has_failed_after(trial.since, claim):
        return False
    # An empty successor only fails its rotation. That deletes it, and no node would be left to end a halt.
    return bool(reschedulable_pods(reader.pods_on(node.name)))


def steady_pods(pods: Iterable[Pod], now: datetime, timeout: timedelta) -> list[Pod]:
    """Return those long-running Pods that are Ready, and have had no recent trouble."""
    services = (pod for pod in pods if pod.ready and not pod.runs_to_completion)
    return [pod for pod in services if not is_unsteady(pod, now, timeout, FIRST_HOUR)]


@dataclass(frozen=True)
class Hearing:
    """Examines the Pods on some nodes of a trial. It reads more than their lists only if a Pod fails."""

    reader: Reader
    pool: Pool
    trial: Trial
    safety: Safety
    now: datetime
    rotations: Sequence[VerificationRecord] = ()
    """The rotations whose Pods are leaving their old node, or have just left it."""
    others: Sequence[str] = ()
    """The names of all Nodes on trial, oldest first, as far as they are known."""
    controls: Sequence[str] = ()
    """A few old Nodes, whose Pods stand for a workload that is too large to be listed."""

    def failing_pods(self, nodes: Iterable[str]) -> list[FailingPod]:
        """Return a few of the Pods that fail on the named Nodes, and have no fault of their own."""
        troubled: dict[Workload, list[Verdict]] = {}
        nodes = list(dict.fromkeys(nodes))
        for node in nodes:
            for verdict in self._troubled_on(node):
                if workload := workload_of(verdict.pod):
                    troubled.setdefault(workload, []).append(verdict)
        # The apps that are always sick must not crowd out the latest failures.
        latest = sorted(troubled, key=lambda each: troubled[each][0].since, reverse=True)
        found = (
            self._examine(verdict.pod, workload, nodes)
            for workload in latest[:_MAX_WORKLOADS]
            for verdict in troubled[workload][:_MAX_PODS]
        )
        # What had failed before the trial, as for an earlier halt, is no evidence.
        news = (each for each in filter(None, found) if each.verdict.deadline > self.trial.since)
        return [each for each in news if each.verdict.cause is not Cause.WORKLOAD]

    def _troubled_on(self, node: str) -> Iterator[Verdict]:
        terms = Terms(self.safety.recovery_timeout)
        pods = sorted(self.reader.pods_on(node), key=lambda pod: pod.key)
        verdicts = [judge(pod, self.now, terms) for pod in pods if not pod.is_daemon]
        running = (e for e in verdicts if is_disrupted(e.pod) and not e.pod.deleting)
        # Each run of a broken CronJob is another workload, and would crowd the witnesses out.
        failing = (e for e in running if e.may_blame_its_node)
        yield from (each for each in failing if each.sign is not Sign.LOST)
        # Any node can be lost, so all its Pods count as one: the first that it has lost.
        lost = [e for e in verdicts if e.sign is Sign.LOST and self.now - e.since < FIRST_HOUR]
        services = (each for each in lost if not each.pod.runs_to_completion)
        yield from sorted(services, key=lambda each: each.since)[:1]

    def _examine(self, pod: Pod, workload: Workload, nodes: Sequence[str]) -> FailingPod | None:
        """Return the failure of a troubled Pod, or None if it shows nothing about the Pod's node."""
        now = self.now
        timeout = self.safety.recovery_timeout
        # A Job has no sibling to compare with, so only the runtime's refusal to start it counts.
        if workload.finite:
            verdict = judge(pod, now, Terms(timeout))
            is_refused = verdict.sign is Sign.START_ERROR and "ConfigError" not in pod.problem
            return FailingPod(verdict, workload) if is_refused and not pod.has_started else None

        siblings = read_siblings(self.reader, workload, (*nodes, *self.controls))
        on_old_nodes = self._on_old_nodes(siblings)
        working = [each for each in on_old_nodes if each.ready]
        steady = set(map(version_hash, steady_pods(working, now, timeout)))
        # A Pod that has only just recovered shows that its app has had a fault on every node.
        if working and not steady:
            return None
        if version_hash(pod) not in steady and not self._has_worked_before(pod, workload):
            return None

        rotation = self._rotation_of(pod, workload)
        terms = self._terms_of(pod, workload, rotation, working)
        verdict = judge(pod, now, terms)
        began = self.trial.since if rotation is None else rotation.started
        if not verdict.is_failing or self._fails_alike(verdict, on_old_nodes, terms, began):
            return None
        short = short_since(self.reader, workload)
        # The shortage that has caused a launch is younger than this.
        was_short = ALWAYS < short < add_clamped(self.trial.since, -timeout)
        if rotation is None and (was_short or may_be_a_standby(verdict, workload, siblings)):
            return None
        # An app that has lost its database was short before its latest Pods were created.
        unready = (judge(each, now, terms) for each in siblings if not each.ready)
        have_worked = any(map(has_worked, (verdict, *unready)))
        failed_on_arrival = not have_worked and not pod.is_newer(add_clamped(short, timeout))
        # A lost Pod is the node's doing, so no sibling has to show that the workload works.
        works_on_old_node = bool(steady) or failed_on_arrival or verdict.sign is Sign.LOST
        verdict = self._weighed(verdict, workload, siblings, terms)
        drained = self._broken_by(workload) if rotation is None else rotation.claim
        return FailingPod(verdict, workload, works_on_old_node, rotation, drained)

    @cached_property
    def _seen_healthy(self) -> set[str]:
        """The hashes of the versions and the workloads that have been healthy on old nodes."""
        # A Pod can have come from the old node of another NodePool.
        trials = (self.trial, *filter(None, (pool.trial for pool in self.reader.pools())))
        records: tuple[Trial | VerificationRecord, ...] = (*trials, *self.rotations)
        versions = ",".join(each.versions for each in records)
        moved = chain.from_iterable(each.workloads for each in self.rotations)
        return {*versions.split(","), *map(workload_hash, moved)}

    def _has_worked_before(self, pod: Pod, workload: Workload) -> bool:
        """Return whether the Pod's version was healthy on an old node that it has left since."""
        known = self._seen_healthy
        # The graceful drain moves a Ready Pod with a restart, which changes the template but not the version.
        # A later release inherits the restart's annotation, but its Pods are created later.
        earliest = max(self.trial.since, add_clamped(pod.created, -_TIME_TO_RESTART))
        # A release that has worked for long is as good as its predecessor. Many apps have one every day.
        is_proven = is_restarted_since(pod, earliest) or time_to_fail(pod) >= LONG_RUN
        is_known = version_hash(pod) in known or (is_proven and workload_hash(workload) in known)
        return is_known or bool(self._broken_by(workload))

    def _rotation_of(self, pod: Pod, workload: Workload) -> VerificationRecord | None:
        """Return the recent rotation that has moved the Pod's workload while that was healthy."""
        for record in (each for each in self.rotations if pod.is_newer(each.started)):
            before = (each for each in record.workloads if each.identity == workload.identity)
            # Some workloads always have Pods that are not Ready, such as standby replicas. One hung Pod
            # among many does not make a workload one of those.
            if any(each.unready * _READY_PER_UNREADY <= each.ready for each in before):
                return record
        return None

    def _weighed(
        self, verdict: Verdict, workload: Workload, siblings: Sequence[Pod], terms: Terms
    ) -> Verdict:
        """Return the verdict with the time from which the Pod is a witness, and with what it points to."""
        if verdict.cause is Cause.WORKLOAD:
            return verdict
        # No node is drained until the Pod could have exited again. Only that exit would count.
        awaited_until = self._end_of_doubt(verdict)
        if awaited_until is not None and verdict.pod.ready and self.now >= awaited_until:
            return replace(verdict, cause=Cause.WORKLOAD)
        verdict = replace(verdict, deadline=max(verdict.deadline, awaited_until or ALWAYS))
        # Only time tells a node that cannot reach the registry from a registry that is down for a moment.
        is_cut_off = self.now - verdict.deadline >= terms.timeout
        # The verification gives a moved Pod its time from the drain on, however often it relapses.
        if self._broken_by(workload):
            verdict = replace(verdict, deadline=min(verdict.deadline, self.now))
            # The next drain would follow now, and nothing has started on this node.
            is_cut_off = is_cut_off or not terms.has_healthy_neighbour
        if verdict.sign is Sign.PULL_FAILED and is_cut_off and self.trial.changes_revision:
            return replace(verdict, cause=Cause.REVISION)
        if verdict.sign.is_error or verdict.sign is Sign.LOST:
            return verdict
        # The Pod may need a lock or a volume of its predecessor.
        is_down = not any(each.ready for each in siblings)
        if is_down and has_stopping_pod(self.reader, workload, self.now):
            return replace(verdict, cause=Cause.UNKNOWN)
        # Any Pod can hang now and then. A revision on which half of the workload's Pods work is no cause.
        on_trial = [each.ready for each in siblings if self._is_on_trial(each.node_name)]
        is_rare = 2 * sum(on_trial) >= max(len(on_trial), 1)
        return replace(verdict, cause=Cause.UNKNOWN) if is_rare else verdict

    def _is_on_trial(self, node: str) -> bool:
        return node in self.trial.nodes or node in self.others

    def _on_old_nodes(self, pods: Sequence[Pod]) -> list[Pod]:
        """Return some of the Pods whose nodes lack what is being rolled out."""
        # The oldest Pods are the most likely to be on old nodes.
        elsewhere = (pod for pod in pods if pod.node_name and not self._is_on_trial(pod.node_name))
        oldest = sorted(elsewhere, key=lambda pod: (pod.created, pod.key))
        old = set()
        for is_ready in (True, False):
            alike = (pod for pod in oldest if (pod.ready and not pod.restarts) is is_ready)
            for node in list(dict.fromkeys(pod.node_name for pod in alike))[:_MAX_OLD_NODES]:
                claim = claim_of_node(self.reader, self.reader.node(node))
                if claim is not None and self._is_old(claim):
                    old.add(node)
        return [pod for pod in oldest if pod.node_name in old]

    def _is_old(self, claim: Claim) -> bool:
        # An edit of the template makes the first nodes of a new image Drifted, but they keep its faults.
        if self.trial.old.image != claim.revision.image == self.trial.new_image:
            return False
        return claim.drifted or claim.revision.is_like(self.trial.old)

    def _terms_of(
        self,
        pod: Pod,
        workload: Workload,
        rotation: VerificationRecord | None,
        working: Sequence[Pod],
    ) -> Terms:
        timeout = self.safety.recovery_timeout
        terms = (
            Terms(timeout)
            if rotation is None
            else terms_after_drain(rotation, self.safety, workload)
        )
        # One failed probe long ago looks like a slow start, so the quickest Pod counts.
        quickest = min(map(time_needed_to_start, working), default=ZERO)
        neighbours = (each for each in self.reader.pods_on(pod.node_name) if is_disrupted(each))
        return replace(
            terms,
            time_to_start=max(terms.time_to_start, 2 * quickest),
            has_healthy_neighbour=any(
                judge(e, self.now, Terms(timeout)).is_healthy for e in neighbours
            ),
            changes_revision=self.trial.changes_revision,
            is_slow_anywhere=workload_key(pod) in dict(self.pool.slow_anywhere),
        )

    def _fails_alike(
        self, failed: Verdict, pods: Sequence[Pod], terms: Terms, began: datetime
    ) -> bool:
        """Return whether a Pod of the same version fails in the same way on an old node.

        ``began`` is the start of the rotation that has moved the failed Pod, or else of the trial.
        """
        # A release that is stuck says nothing about the version that it was meant to replace.
        alike = (pod for pod in pods if version_hash(pod) == version_hash(failed.pod))
        on_old_nodes = [judge(pod, self.now, terms) for pod in alike]
        some_work = any(each.is_healthy for each in on_old_nodes)
        for other in on_old_nodes:
            if other.sign.is_error:
                return True
            # A Pod that had hung before then, while others of its version worked, explains nothing.
            is_telling = other.since >= began or not some_work
            # Nor does a Pod that hangs explain a crash.
            if other.is_failing and is_telling and not failed.sign.is_error:
                return True
        return False

    def _broken_by(self, workload: Workload) -> str:
        """Return the NodeClaim whose rotation has left the workload broken for an unknown cause, or ""."""
        suspects = {e.workload.identity: e.claim for e in self.pool.unrecovered.broken if e.suspect}
        return suspects.get(workload.identity, "")

    def _end_of_doubt(self, verdict: Verdict) -> datetime | None:
        """Return by when a fault of the node would repeat, if a rotation may have caused the Pod's last exit.

        Many applications exit whenever one of their databases moves, which may happen in any NodePool.
        """
        crash = verdict.pod.last_crash
        if verdict.sign is not Sign.CRASHING or crash is None or crash.exited_at is None:
            return None
        # A single crash never counts anyway. And rotations in other NodePools must not hide a crash loop.
        if not 1 < crash.restarts <= _MAX_EXCUSED_RESTARTS:
            return None
        timeout = self.safety.recovery_timeout
        if not any(
            _may_have_caused(pool, crash.exited_at, timeout) for pool in self.reader.pools()
        ):
            return None
        return add_clamped(crash.exited_at, max(min(2 * crash.ran, _LONGEST_DOUBT), timeout))


def _may_have_caused(pool: Pool, exited_at: datetime, timeout: timedelta) -> bool:
    """Return whether one of the NodePool's rotations may have been moving Pods at the time of an exit."""
    for lane in pool.active_lanes:
        # A drain that only waits can last for days.
        if lane.to_verify and lane.to_verify.started <= exited_at and not lane.is_waiting:
            return True
    ends = [lane.last_rotation_at for lane in pool.lanes]
    # A move that has stopped or gone back has restarted Pods too.
    ends += (pool.last_failure_at, *(each.at for each in pool.returns.moves))
    # A moved database has recoveryTimeout to come back.
    return any(exited_at - end <= timeout for end in ends)
