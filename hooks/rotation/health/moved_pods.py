"""Examines again the Pods that earlier rotations have moved, because a bad image can show late or in part.

The examination reads one list of Pods for each watched Node. It reads more only for a Pod that fails, so its
cost grows neither with the NodePool nor with the number of workloads.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.health.controllers import read_pods, ready_pods_to_move, workload_of
from hooks.rotation.health.evidence import lacks_an_object, may_lack_its_registry
from hooks.rotation.health.recovery import is_newer, is_restarting, time_to_recover
from hooks.rotation.health.revisions import claim_of_node
from hooks.rotation.health.versions import has_same_version, version_hash, version_hashes
from hooks.rotation.model.durations import ZERO, add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import ListTooLongError, Reader
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.successor.pod_requests import reschedulable_pods

_OLDEST: Final = 2
"""How many of the first rotations are watched. A fault that takes long to show shows there first."""
_LATEST: Final = 3
_MAX_FAILURES_PER_NODE: Final = 3
_MAX_SIBLINGS: Final = 3
_READY_PER_UNREADY: Final = 3
_LOSS_COUNTS_FOR: Final = timedelta(hours=1)
_FIRST_REPORT: Final = timedelta(seconds=10)


@dataclass(frozen=True, slots=True)
class FailingPod:
    """A moved Pod that fails or restarts on its new node, and has no known fault of its own."""

    pod: Pod
    workload: Workload
    rotation: VerificationRecord
    """The rotation that moved Pods to the Pod's node."""
    lasting_from: datetime
    """From when the failure is more than a slow or bumpy start, or a single crash."""
    blames_node: bool
    """Whether the failure is evidence against the node's revision, once it is lasting."""

    @property
    def time_to_fail(self) -> timedelta:
        """How long the Pod worked before it failed. This is zero if it never worked."""
        crash = self.pod.last_crash
        return _ready_for(self.pod) if crash is None else crash.ran

    def counts_at(self, now: datetime) -> bool:
        """Return whether the failure counts against the node's revision."""
        return self.blames_node and self.lasting_from <= now


def first_and_last(rotations: Sequence[VerificationRecord]) -> list[VerificationRecord]:
    """Return the few rotations that are worth watching. ``rotations`` are sorted by their start."""
    return [*rotations[:_OLDEST], *rotations[_OLDEST:][-_LATEST:]]


def steady_pods(record: VerificationRecord, pods: Sequence[Pod]) -> list[Pod]:
    """Return the Pods whose workloads were healthy before the rotation, and still have the same version."""
    # Some workloads always have Pods that are not Ready, such as standby replicas or Jobs that start. One
    # hung Pod among many does not make a workload one of those.
    steady = {
        each.identity
        for each in record.workloads
        if not each.finite and each.unready * _READY_PER_UNREADY <= each.ready
    }
    return [
        pod
        for pod in pods
        if (workload := workload_of(pod)) is not None
        and workload.identity in steady
        and has_same_version(pod, record)
    ]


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
        failures += _one_for_each_workload(found) or _loss_on(
            reader, node, rotation, versions, safety, now
        )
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
    pods = sorted(reschedulable_pods(reader.pods_on(node)), key=lambda pod: pod.key)
    runs_workloads = any(not is_restarting(pod, now) for pod in ready_pods_to_move(pods))
    for pod in (pod for pod in pods if is_failing(pod, now)):
        workload = workload_of(pod)
        if workload is None or version_hash(pod) not in versions or lacks_an_object(pod):
            continue
        lasting_from = add_clamped(
            _failing_since(pod, now), time_to_recover(rotation, safety, workload)
        )
        # A Pod that has never been Ready, and that reports no error, may just be starting.
        is_visible = pod.has_start_error or is_restarting(pod, now) or _ready_for(pod)
        if not is_visible and now < lasting_from:
            continue
        # A single crash that has not repeated by now is over.
        if pod.ready and not _keeps_restarting(pod, now) and lasting_from <= now:
            continue
        if _fails_on_old_node_too(reader, pod, workload, rotation, now):
            continue
        blames_node = _blames_node(pod, rotation, runs_workloads=runs_workloads)
        yield FailingPod(pod, workload, rotation, lasting_from, blames_node)


def _loss_on(
    reader: Reader,
    node: str,
    rotation: VerificationRecord,
    versions: Container[str],
    safety: Safety,
    now: datetime,
) -> list[FailingPod]:
    """Return one failure if the kubelet has recently evicted a moved Pod, or has died with one on it.

    Such a Pod is replaced instead of restarted. Any node can be lost, so all its Pods count as one.
    """
    for pod in sorted(reader.pods_on(node), key=lambda pod: pod.key):
        is_abandoned = isinstance(pod.ends_by, datetime) and pod.ends_by + _FIRST_REPORT < now
        if not (pod.phase == "Failed" or is_abandoned) or not pod.unready:
            continue
        workload = workload_of(pod)
        if workload is None or version_hash(pod) not in versions:
            continue
        since = _failing_since(pod, now)
        # A Pod that fails while it shuts down has only been deleted.
        if now - since < _LOSS_COUNTS_FOR and _has_failed_before_deletion(pod, since):
            lasting_from = add_clamped(since, time_to_recover(rotation, safety, workload))
            return [FailingPod(pod, workload, rotation, lasting_from, rotation.changes_revision)]
    return []


def _has_failed_before_deletion(pod: Pod, failed: datetime) -> bool:
    return not isinstance(pod.ends_by, datetime) or failed < pod.ends_by - pod.grace


def is_failing(pod: Pod, now: datetime) -> bool:
    """Return whether the Pod is not Ready, or is Ready only between two crashes."""
    return not pod.deleting and (not pod.ready or is_restarting(pod, now))


def _ready_for(pod: Pod) -> timedelta:
    """Return how long after its start a Pod turned unready, or zero if it has never been Ready."""
    if pod.phase == "Pending" or not pod.unready:
        return ZERO
    if not isinstance(pod.started, datetime) or not isinstance(pod.ready_since, datetime):
        return ZERO
    # The kubelet first sets the Ready condition to False when it accepts the Pod.
    span = pod.ready_since - pod.started
    return span if span > _FIRST_REPORT else ZERO


def _keeps_restarting(pod: Pod, now: datetime) -> bool:
    return pod.last_crash is not None and pod.last_crash.restarts > 1 and is_restarting(pod, now)


def _failing_since(pod: Pod, now: datetime) -> datetime:
    # Each restart changes the Ready condition, so that does not show when a crash loop began.
    from_the_start = pod.phase == "Pending" or _keeps_restarting(pod, now)
    times = (pod.created,) if from_the_start else (pod.ready_since, pod.created)
    return next((at for at in times if isinstance(at, datetime)), now)


def _blames_node(pod: Pod, rotation: VerificationRecord, *, runs_workloads: bool) -> bool:
    if may_lack_its_registry(pod):
        return False
    if not runs_workloads:
        return True
    # A Pod that waits without an error can lack a volume's Secret, which only its Events show.
    if pod.phase == "Pending" and not pod.has_start_error and pod.last_crash is None:
        return False
    # The node works for other Pods, so it is to blame only if it differs from the Pod's old node.
    return rotation.changes_revision


def _fails_on_old_node_too(
    reader: Reader, pod: Pod, workload: Workload, rotation: VerificationRecord, now: datetime
) -> bool:
    """Return whether another Pod of the workload fails on a node that lacks what is being rolled out."""
    if not rotation.changes_revision:
        return False
    siblings: Sequence[Pod] = ()
    with suppress(ListTooLongError):
        siblings = read_pods(reader, workload)
    alike = [other for other in siblings if _fails_like(other, pod, rotation, now)]
    # The Pods that no watched rotation has moved are the most likely to be on old nodes.
    alike.sort(key=lambda other: (str(other.created), other.key))
    nodes = [name for name in dict.fromkeys(p.node_name for p in alike) if name != pod.node_name]
    return any(_is_old_node(reader, name, rotation) for name in nodes[:_MAX_SIBLINGS])


def _fails_like(other: Pod, pod: Pod, rotation: VerificationRecord, now: datetime) -> bool:
    if not other.node_name:
        return False
    if is_restarting(other, now) or other.has_start_error:
        return True
    # A Pod that hangs on an old node explains no crash, and one that is only starting explains nothing.
    is_only_unready = not (is_restarting(pod, now) or pod.has_start_error)
    return is_only_unready and not other.ready and not is_newer(other, rotation.started)


def _is_old_node(reader: Reader, name: str, rotation: VerificationRecord) -> bool:
    claim = claim_of_node(reader, reader.node(name))
    if claim is None or rotation.new is None:
        return False
    if rotation.new == rotation.old:
        return claim.drifted
    # Another image alone shows nothing, because a release has one image for each architecture.
    is_outdated = claim.drifted and claim.revision.image != rotation.new.image
    return is_outdated or claim.revision == rotation.old
