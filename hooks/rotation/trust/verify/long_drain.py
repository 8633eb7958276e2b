"""Reports the workloads that a drain has broken, without waiting for the drain's last Pod.

That Pod can stay for a day, or for ever, and the verification begins only after it has left.
"""

from contextlib import suppress
from dataclasses import replace

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.health.controllers import belongs_to
from hooks.rotation.health.recovery import is_stuck, lags_during_drain, time_to_recover
from hooks.rotation.model.lane import Lane, lane_key
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.trust.verify.actions import continue_without
from hooks.rotation.trust.verify.judge import has_pod_with_time_left, judge_overdue
from hooks.rotation.trust.verify.review import Review


def review_long_drain(view: View, safety: Safety, lane: Lane) -> Review:
    """Return the setback of the lane's drain, if that has outlasted ``recoveryTimeout`` and has one."""
    record = lane.to_verify
    if record is None or not lane.delete_decided:
        return Review()
    # Other rotations may move the workloads that a drain has released, unless they wait for it as a canary.
    has_released_workloads = lane.reserved != lane.workloads
    claim = view.claim_named(lane.anchor)
    if claim is None or claim.deleting_since is None:
        return Review()
    if has_released_workloads and not record.canary:
        return Review()
    if view.now - claim.deleting_since < safety.recovery_timeout:
        return Review()
    # The evicted Pods are judged as if the rotation had ended when its drain began.
    drained = replace(record, completed=claim.deleting_since)
    with suppress(ReadError):
        stuck = _stuck_workloads(view, safety, drained, claim.node_name)
        setback = judge_overdue(view, safety, drained, stuck)
        if setback is not None:
            key = lane_key(lane.number, names.MOVING)
            return continue_without(key, replace(record, completed=None), setback)
    return Review()


def _stuck_workloads(
    view: View, safety: Safety, record: VerificationRecord, old_node: str
) -> list[Workload]:
    """Return the workloads whose evicted Pods have had all their time to recover, and have not."""
    reader = view.reader
    leaving = [pod for pod in reader.pods_on(old_node) if pod.deleting]
    stuck = []
    for workload in record.workloads:
        # A controller may wait for its old Pod to stop before it creates the new one.
        if any(belongs_to(pod, workload) for pod in leaving):
            continue
        if not lags_during_drain(reader, record, workload):
            continue
        if has_pod_with_time_left(view, safety, record, workload):
            continue
        # A Pod that was evicted late in the drain gets its whole time too.
        if is_stuck(reader, record, workload, view.now - time_to_recover(record, safety, workload)):
            stuck.append(workload)
    return stuck
