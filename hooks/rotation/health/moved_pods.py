"""Examines again the Pods that earlier rotations have moved, because a bad image can show late or in part.

The examination reads one list of Pods for each watched Node. It reads more only for a Pod that fails, so its
cost grows neither with the NodePool nor with the number of workloads.
"""

from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from hooks.rotation.health.controllers import (
    read_health,
    read_pods,
    workload_of,
)
from hooks.rotation.health.recovery import (
    terms_after_drain,
)
from hooks.rotation.health.revisions import claim_of_node
from hooks.rotation.health.siblings import fails_on_old_node_too
from hooks.rotation.health.verdict import Terms, judge
from hooks.rotation.health.versions import has_same_version, version_hash, version_hashes
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import ListTooLongError, Reader
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.model.verdicts import Cause, Sign, Verdict
from hooks.rotation.successor.pod_requests import reschedulable_pods

_LOSS_COUNTS_FOR: Final = timedelta(hours=1)
"""How long a lost Pod counts against its new node. Nodes are also lost by chance, as spot nodes are."""
_LONGEST_DOUBT: Final = timedelta(hours=1)
"""The longest wait for a Pod to exit again, after an exit that another rotation may have caused."""
_OLDEST: Final = 2
"""How many of the first rotations are watched. A fault that takes long to show shows there first."""
_LATEST: Final = 3
_MAX_FAILURES_PER_NODE: Final = 3
_MAX_EXCUSED_RESTARTS: Final = 10
"""A crash loop reaches this number within half an hour."""
_READY_PER_UNREADY: Final = 3


@dataclass(frozen=True, slots=True)
class FailingPod:
    """A moved Pod that fails or restarts on its new node, and has no known fault of its own."""

    verdict: Verdict
    workload: Workload
    rotation: VerificationRecord
    """The rotation that moved Pods to the Pod's node. It has no ``claim`` if Karpenter launched that node."""
    works_on_old_node: bool = False

    @property
    def pod(self) -> Pod:
        """The Pod that fails."""
        return self.verdict.pod

    @property
    def origin(self) -> str:
        """The name of the rotation's old NodeClaim, or of the Node that Karpenter has launched."""
        return self.rotation.claim or self.pod.node_name

    def counts_at(self, now: datetime) -> bool:
        """Return whether the failure has lasted, and points to the node's revision."""
        return self.verdict.cause is Cause.REVISION and self.verdict.deadline <= now


def first_and_last(rotations: Sequence[VerificationRecord]) -> list[VerificationRecord]:
    """Return the few rotations that are worth watching. ``rotations`` are sorted by their start."""
    return [*rotations[:_OLDEST], *rotations[_OLDEST:][-_LATEST:]]


def steady_pods(record: VerificationRecord, pods: Sequence[Pod]) -> list[Pod]:
    """Return the first Pod of each workload that was healthy before, and still has the same version."""
    # Some workloads always have Pods that are not Ready, such as standby replicas or Jobs that start. One
    # hung Pod among many does not make a workload one of those.
    steady = {
        each.identity
        for each in record.workloads
        if not each.finite and each.unready * _READY_PER_UNREADY <= each.ready
    }
    # A release that follows the graceful drain's restart inherits the restart's annotation, but its Pods
    # are created later.
    first: dict[Workload, Pod] = {}
    for pod in sorted(pods, key=lambda pod: (str(pod.created), pod.key)):
        workload = workload_of(pod)
        if workload is not None and workload.identity in steady and has_same_version(pod, record):
            first.setdefault(workload, pod)
    return list(first.values())


def find_failures(reader: Reader, pool: Pool, safety: Safety, now: datetime) -> list[FailingPod]:
    """Return the failing Pods of the watched rotations, and of the rotations that are not verified yet."""
    rotations = [*pool.watch.rotations, *_unverified_rotations(reader, pool)]
    # A workload that already fails on one new node is not steady any more when its next Pod is moved.
    versions = {version for rotation in rotations for version in rotation.versions.split(",")}
    by_node: dict[str, VerificationRecord] = {}
    for rotation in rotations:
        for node in rotation.hosts:
            by_node.setdefault(node, rotation)
    failures = []
    for node, rotation in by_node.items():
        found = _failures_on(reader, node, rotation, versions, safety, now)
        failures += _one_for_each_workload(found)
    return failures


def _unverified_rotations(reader: Reader, pool: Pool) -> Iterator[VerificationRecord]:
    """Yield the lanes' drains and verifications in the form of watched rotations."""
    draining = (lane.to_verify for lane in pool.active_lanes if lane.delete_decided)
    verifying = (lane.pending_verification for lane in pool.lanes)
    records = [
        record for record in (*draining, *verifying) if record is not None and record.successor
    ]
    for record in first_and_last(
        sorted(records, key=lambda record: (record.started, record.claim))
    ):
        versions = version_hashes(steady_pods(record, reader.pods_on(record.successor)))
        yield replace(record, versions=versions, hosts=(record.successor,))


def _one_for_each_workload(failures: Iterator[FailingPod]) -> list[FailingPod]:
    found: dict[str, FailingPod] = {}
    for failure in failures:
        found.setdefault(failure.workload.title, failure)
        if len(found) == _MAX_FAILURES_PER_NODE:
            break
    return list(found.values())


def _failures_on(
    reader: Reader,
    node: str,
    rotation: VerificationRecord,
    versions: Container[str],
    safety: Safety,
    now: datetime,
) -> Iterator[FailingPod]:
    pods = sorted(reader.pods_on(node), key=lambda pod: pod.key)
    running = {pod.key for pod in reschedulable_pods(pods) if not pod.deleting}
    healthy = {
        pod.key for pod in pods if judge(pod, now, Terms(safety.recovery_timeout)).is_healthy
    }
    runs_workloads = not running.isdisjoint(healthy)
    losses = []
    has_failure = False
    for pod in pods:
        workload = workload_of(pod)
        if workload is None or pod.key in healthy:
            continue
        terms = replace(
            terms_after_drain(rotation, safety, workload),
            is_new_version=version_hash(pod) not in versions,
            has_healthy_neighbour=runs_workloads,
        )
        verdict = judge(pod, now, terms)
        if not verdict.is_failing or verdict.cause is Cause.WORKLOAD:
            continue
        # No node is drained until the Pod could have exited again. Only that exit would count.
        if awaited_until := _end_of_doubt(reader, verdict, safety):
            if pod.ready and now >= awaited_until:
                continue
            verdict = replace(verdict, deadline=max(verdict.deadline, awaited_until))
        failure = FailingPod(verdict, workload, rotation)
        if verdict.sign is Sign.LOST and now - verdict.since < _LOSS_COUNTS_FOR:
            losses.append(failure)
        elif pod.key in running and (
            compared := _compared_with_siblings(reader, failure, terms, now)
        ):
            has_failure = True
            yield compared
    # Any node can be lost, so all its Pods count as one.
    if losses and not has_failure:
        # A lost Pod is the node's doing, so no sibling has to show that the workload works.
        yield replace(losses[0], works_on_old_node=True)


def _end_of_doubt(reader: Reader, verdict: Verdict, safety: Safety) -> datetime | None:
    """Return by when a fault of the node would repeat, if a rotation may have caused the Pod's last exit.

    Many applications exit whenever one of their databases moves, which may happen in any NodePool.
    """
    crash = verdict.pod.last_crash
    if verdict.sign is not Sign.CRASHING or crash is None or crash.exited_at is None:
        return None
    # A single crash never counts anyway. And rotations in other NodePools must not hide a crash loop.
    if not 1 < crash.restarts <= _MAX_EXCUSED_RESTARTS:
        return None
    if not any(_may_have_caused(pool, crash.exited_at, safety) for pool in reader.pools()):
        return None
    return add_clamped(
        crash.exited_at, max(min(2 * crash.ran, _LONGEST_DOUBT), safety.recovery_timeout)
    )


def _may_have_caused(pool: Pool, exited_at: datetime, safety: Safety) -> bool:
    """Return whether one of the NodePool's rotations may have been moving Pods at the time of an exit."""
    for lane in pool.active_lanes:
        # A drain that only waits can last for days.
        if lane.to_verify and lane.to_verify.started <= exited_at and not lane.is_waiting:
            return True
    ends = [lane.last_rotation_at for lane in pool.lanes]
    # A move that has stopped or gone back has restarted Pods too.
    ends += (pool.last_failure_at, *(each.at for each in pool.returns.moves))
    # A moved database has recoveryTimeout to come back.
    return any(
        isinstance(end, datetime) and exited_at - end <= safety.recovery_timeout for end in ends
    )


def _compared_with_siblings(
    reader: Reader, failure: FailingPod, terms: Terms, now: datetime
) -> FailingPod | None:
    """Return the failure with what the workload's other Pods show, or None if they explain it."""
    rotation = failure.rotation
    try:
        siblings = [judge(pod, now, terms) for pod in read_pods(reader, failure.workload)]
    except ListTooLongError:
        return replace(failure, works_on_old_node=read_health(reader, failure.workload).ready > 0)
    is_old = partial(_is_old_node, reader, rotation)
    if rotation.changes_revision and fails_on_old_node_too(
        failure.verdict, siblings, is_old, rotation.started
    ):
        return None
    unmoved = (each for each in siblings if not each.pod.is_newer(rotation.started))
    return replace(failure, works_on_old_node=any(each.is_healthy for each in unmoved))


def _is_old_node(reader: Reader, rotation: VerificationRecord, name: str) -> bool:
    """Return whether the named Node lacks what is being rolled out."""
    claim = claim_of_node(reader, reader.node(name))
    if claim is None or rotation.new is None:
        return False
    if rotation.new == rotation.old:
        return claim.drifted
    # Another image alone shows nothing, because a release has one image for each architecture.
    is_outdated = claim.drifted and claim.revision.image != rotation.new.image
    return is_outdated or claim.revision == rotation.old
