"""Judges the evidence of a verification: which workloads are broken, and whether the new nodes are to blame.

These are the rules by which one rotation alone leads to a halt. They change nothing themselves.
:mod:`hooks.rotation.health.evidence` examines the single Pods for them, and
:mod:`hooks.rotation.trust.setbacks` records their results.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

from hooks.rotation.context import View
from hooks.rotation.health.controllers import read_health, read_pods
from hooks.rotation.health.evidence import (
    got_no_node,
    recovered_only_elsewhere,
    witness_of,
)
from hooks.rotation.health.groups import group_labels
from hooks.rotation.health.recovery import (
    has_scaled_down,
    is_progressing,
    is_stuck,
    judge_moved_pods,
    pods_after_drain,
    quote_cause,
    terms_after_drain,
    time_to_recover,
)
from hooks.rotation.health.verdict import judge
from hooks.rotation.model.blame import blame
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import WHOLE_LIST_LIMIT, ListTooLongError
from hooks.rotation.model.records import Broken, FailedRotations, VerificationRecord, Workload
from hooks.rotation.model.verdicts import Cause, Sign, State, Verdict
from hooks.rotation.state.records import recovery_deadline
from hooks.rotation.trust.verify.review import Setback
from hooks.rotation.trust.verify.successor import successor_has_failed, with_successor


def counts_as_failure(setback: Setback, earlier: FailedRotations | None) -> bool:
    """Return whether the setback is a failed verification, which counts towards ``failureThreshold``."""
    if setback.blames_nodes:
        return True
    # The new nodes have failed before, and nothing has shown since that they work.
    return earlier is not None and any(each.suspect for each in setback.broken)


def unproven_successor_has_failed(view: View, record: VerificationRecord) -> bool:
    """Return whether the successor is NotReady, and that is evidence against its revision."""
    # Any node can fail. That says something only about a revision that has not been proven.
    return record.tests_revision and successor_has_failed(view, record)


def has_pod_with_time_left(
    view: View, safety: Safety, record: VerificationRecord, workload: Workload
) -> bool:
    """Return whether a replacement Pod needs more than the usual time to show how it is doing."""
    # Pods that keep being replaced must not prolong the wait for ever.
    usual_end = recovery_deadline(record, safety, (workload,))
    verdicts = judge_moved_pods(view.reader, record, safety, workload, view.now)
    in_time = (each for each in verdicts if not each.is_healthy and view.now < each.deadline)
    return any(
        _deserves_more_time(each, safety) for each in in_time if not each.pod.is_newer(usual_end)
    )


def _deserves_more_time(verdict: Verdict, safety: Safety) -> bool:
    has_long_probe = verdict.pod.probe_time > safety.recovery_timeout
    # Only a single crash has time left by now, and it may not repeat.
    is_running_again = verdict.sign is Sign.CRASHING and verdict.pod.ready
    return is_running_again or (verdict.state is State.STARTING and has_long_probe)


def judge_overdue(
    view: View, safety: Safety, record: VerificationRecord, overdue: Sequence[Workload]
) -> Setback | None:
    """Return what is broken among workloads whose time to recover has run out, or None if nothing is."""
    if not overdue:
        return None
    reader = view.reader
    rotation = with_successor(view, safety, record)
    broken = tuple(each for each in overdue if _is_broken(view, safety, rotation, each))
    if not broken:
        return None
    found = (witness_of(reader, view.obs, safety, rotation, each) for each in broken)
    witnesses = [each for each in found if each is not None]
    no_node = any(got_no_node(reader, rotation, each) for each in broken)
    return Setback(
        # The record of a failure awaits nothing, so it needs no times to wait.
        replace(rotation, workloads=broken, startups=(), waiting=False),
        blames_nodes=blame(witnesses) is Cause.REVISION or no_node,
        broken=tuple(_describe(view, safety, record, each) for each in broken),
        on_new_nodes=bool(witnesses) or no_node,
    )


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


def stalls_on_canary(
    view: View, safety: Safety, record: VerificationRecord, workload: Workload
) -> bool:
    """Return whether a Pod has failed on a canary's node for half of its workload's time to recover."""
    # Only a surge has a known node that can be blamed later, and only a changed revision is on trial.
    if not (record.canary and record.surge and record.changes_revision):
        return False
    # The Pods of a Job come and go, so a Ready Pod on another node would not be this Pod's replacement.
    if workload.finite:
        return False
    since = view.now - time_to_recover(record, safety, workload) / 2
    if since < record.finished:
        return False
    if not is_stuck(view.reader, record, workload, since):
        return False
    return witness_of(view.reader, view.obs, safety, record, workload) is not None


def judge_stall(view: View, safety: Safety, record: VerificationRecord) -> Setback | None:
    """Return the setback of a stalled workload that has recovered only by leaving the successor, or None."""
    rotation = with_successor(view, safety, record)
    stalled = next((each for each in rotation.workloads if each.title == rotation.stalled), None)
    if stalled is None or not recovered_only_elsewhere(view.reader, rotation, stalled):
        return None
    cause = "A Pod stayed unready on that Node, and only a Pod on another node became Ready"
    broken = replace(_describe(view, safety, record, stalled), cause=cause)
    return Setback(replace(rotation, workloads=(stalled,)), blames_nodes=True, broken=(broken,))


def _describe(view: View, safety: Safety, record: VerificationRecord, workload: Workload) -> Broken:
    verdicts = judge_moved_pods(view.reader, record, safety, workload, view.now)
    is_explained = {each.cause for each in verdicts if not each.is_healthy} == {Cause.WORKLOAD}
    pods = pods_after_drain(view.reader, record, workload)
    terms = terms_after_drain(record, safety, workload)
    unhealthy = [pod for pod in pods if not judge(pod, view.now, terms).is_healthy]
    cause = quote_cause(view.reader, workload, unhealthy)
    return Broken(workload, record.claim, record.started, cause, suspect=not is_explained)
