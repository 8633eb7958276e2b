"""Decides which workloads a rotation has broken. The trial decides whether the new nodes are to blame."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from hooks.rotation.context import View
from hooks.rotation.health.controllers import read_health, read_pods
from hooks.rotation.health.groups import group_labels
from hooks.rotation.health.recovery import (
    has_scaled_down,
    is_progressing,
    judge_moved_pods,
    pods_after_drain,
    quote_cause,
    terms_after_drain,
)
from hooks.rotation.health.verdict import judge
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import WHOLE_LIST_LIMIT, ListTooLongError
from hooks.rotation.model.records import Broken, VerificationRecord, Workload
from hooks.rotation.model.verdicts import Cause, State
from hooks.rotation.state.records import recovery_deadline
from hooks.rotation.trust.verify.review import Setback
from hooks.rotation.trust.verify.successor import with_successor


def has_pod_with_time_left(
    view: View, safety: Safety, record: VerificationRecord, workload: Workload
) -> bool:
    """Return whether a replacement Pod needs more than the usual time to show how it is doing."""
    usual_end = recovery_deadline(record, safety, (workload,))
    for verdict in judge_moved_pods(view.reader, record, safety, workload, view.now):
        if verdict.is_healthy or verdict.deadline <= view.now:
            continue
        # Pods that keep being replaced must not prolong the wait for ever.
        if verdict.pod.is_newer(usual_end):
            continue
        # Only a single crash has time left by now, and it may not repeat.
        if verdict.is_running_again:
            return True
        # The Pod's own probes allow it a longer start.
        if verdict.state is State.STARTING and verdict.pod.probe_time > safety.recovery_timeout:
            return True
    return False


def judge_overdue(
    view: View, safety: Safety, record: VerificationRecord, overdue: Sequence[Workload]
) -> Setback | None:
    """Return what is broken among workloads whose time to recover has run out, or None if nothing is."""
    if not overdue:
        return None
    rotation = with_successor(view, safety, record)
    broken = tuple(each for each in overdue if _is_broken(view, safety, rotation, each))
    if not broken:
        return None
    described = tuple(_describe(view, safety, record, each) for each in broken)
    return Setback(replace(rotation, workloads=broken), described)


def _is_broken(view: View, safety: Safety, record: VerificationRecord, workload: Workload) -> bool:
    """Return whether the rotation has broken a workload that still lacks Ready Pods."""
    # While a drain waits, a later rotation can move and break a workload that the drain has released.
    for each in view.pool.unrecovered.broken:
        if each.workload.identity == workload.identity and each.started > record.started:
            return False
    # A custom controller does not say how many Pods it wants. By now it would have recreated them.
    if has_scaled_down(view.reader, record, workload):
        return False
    # A rollout lacks a Ready Pod all the time, although each of its new Pods starts.
    recently = view.now - safety.recovery_timeout / 2
    if is_progressing(view.reader, record, workload, recently):
        return False
    # A Pod that the rotation has not moved can fail by itself in the meantime.
    return not _lacks_only_unmoved_pods(view, safety, record, workload, recently)


def _lacks_only_unmoved_pods(
    view: View, safety: Safety, record: VerificationRecord, workload: Workload, recently: datetime
) -> bool:
    """Return whether a stateless workload has all its Pods, and the new ones are healthy or just starting."""
    try:
        # A moved Pod can fail on any node. This long list is read only when the time to recover is over.
        pods = read_pods(view.reader, workload, WHOLE_LIST_LIMIT)
    except ListTooLongError:
        return False
    if len(pods) < read_health(view.reader, workload).size:
        return False
    # The member of a quorum can fail because another one has moved.
    if any(pod.controller_kind != "ReplicaSet" or any(group_labels(pod)) for pod in pods):
        return False
    terms = terms_after_drain(record, safety, workload)
    moved = [judge(pod, view.now, terms) for pod in pods if pod.is_newer(record.started)]
    unhealthy = [each for each in moved if not each.is_healthy]
    if len(unhealthy) == len(moved):
        return False
    return all(each.state is State.STARTING and each.pod.is_newer(recently) for each in unhealthy)


def _describe(view: View, safety: Safety, record: VerificationRecord, workload: Workload) -> Broken:
    verdicts = judge_moved_pods(view.reader, record, safety, workload, view.now)
    is_explained = {each.cause for each in verdicts if not each.is_healthy} == {Cause.WORKLOAD}
    pods = pods_after_drain(view.reader, record, workload)
    terms = terms_after_drain(record, safety, workload)
    unhealthy = [pod for pod in pods if not judge(pod, view.now, terms).is_healthy]
    cause = quote_cause(view.reader, workload, unhealthy)
    return Broken(workload, record.claim, record.started, cause, suspect=not is_explained)
