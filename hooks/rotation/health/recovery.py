"""Decides whether the workloads that a rotation moved have recovered, and quotes the cause if not."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.health.controllers import (
    Health,
    controller_of,
    members_on,
    read_health,
    read_pods,
    read_workloads,
    ready_pods_to_move,
    version_of,
    workload_of,
    workloads_of_pods,
)
from hooks.rotation.health.dead_pods import read_siblings
from hooks.rotation.health.verdict import MAX_STARTUP, Terms, judge, time_needed_to_start
from hooks.rotation.health.versions import has_same_version, workload_hash
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import (
    ListTooLongError,
    Reader,
    ReadError,
    ReadFailure,
)
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.model.trial import Trial
from hooks.rotation.model.verdicts import Cause, Verdict

SLOW_STARTUP: Final = timedelta(minutes=5)
_MAX_QUOTE_LENGTH: Final = 200


def count_before_drain(
    reader: Reader, node: str, safety: Safety, now: datetime
) -> Iterator[Workload]:
    """Yield each workload that has a Ready Pod on the Node, with its current numbers of Pods."""
    # A Pod whose template names its node cannot recover anywhere else.
    pods = [p for p in ready_pods_to_move(reader.pods_on(node)) if not p.assigned_at_creation]
    workloads = workloads_of_pods(pods)
    with suppress(ReadError):
        workloads = read_workloads(reader, pods)
    for workload in workloads:
        try:
            health = read_health(reader, workload)
        except ReadFailure:
            # The error blocks the drain as a hazard. If the node is drained anyway, on its last chance,
            # there is no count to compare with afterwards.
            continue
        if health.size:
            # A Pod on another node that is Ready only between its crashes must not be awaited.
            others = (pod for pod in health.pods if pod.ready and pod.node_name != node)
            terms = Terms(safety.recovery_timeout)
            ready = health.ready - sum(judge(pod, now, terms).is_failing for pod in others)
            yield workload._replace(ready=max(ready, 1), unready=health.unready)


def slow_startups(pods: Iterable[Pod]) -> tuple[tuple[str, int], ...]:
    """Return the title of each workload whose Pods started slowly, with the seconds of the slowest Pod."""
    found: dict[str, int] = {}
    for pod in ready_pods_to_move(pods):
        took = time_needed_to_start(pod)
        if took > SLOW_STARTUP and (workload := workload_of(pod)):
            found[workload.title] = max(found.get(workload.title, 0), took.seconds)
    return tuple(sorted(found.items()))


def startup_allowance(record: VerificationRecord, workload: Workload) -> timedelta:
    """Return twice the time that the workload's Pods needed to start, or zero if they started quickly."""
    seconds = dict(record.startups).get(workload.title, 0)
    return timedelta(seconds=2 * min(max(seconds, 0), MAX_STARTUP.seconds))


def time_to_recover(record: VerificationRecord, safety: Safety, *workloads: Workload) -> timedelta:
    """Return how long the slowest of the workloads may take to recover from the rotation."""
    return max((safety.recovery_timeout, *(startup_allowance(record, each) for each in workloads)))


def missing_pods(reader: Reader, workload: Workload, since: datetime) -> int:
    """Return how many more Ready Pods the workload needs in order to have recovered from a drain.

    A workload has recovered when it has as many Ready Pods as before, or as many as it now wants. ``since``
    is the start of the rotation.
    """
    health = read_health(reader, workload)
    # An operator may be slow to recreate a Pod, so fewer Pods do not yet mean that fewer are wanted.
    unknown = health.wanted is None and not workload.finite
    missing = min(workload.ready, workload.ready if unknown else health.size) - health.ready
    if missing > 0 and workload.finite:
        with suppress(ListTooLongError):
            if _new_pods_run(read_pods(reader, workload), since):
                return 0
    return max(missing, 0)


def _new_pods_run(pods: Iterable[Pod], since: datetime) -> bool:
    """Return whether a Job's Pods that were created after ``since`` are able to run.

    Short-lived Pods are never all Ready at the same time, so one Ready Pod is enough. It must be among the
    oldest, or a Pod that runs on an old node would hide one that is stuck on a new node.
    """
    new = [pod for pod in pods if pod.node_name and pod.is_newer(since)]
    first = min((pod.created for pod in new), default=None)
    return any(pod.ready and pod.created == first for pod in new)


def has_recovered(
    reader: Reader, record: VerificationRecord, safety: Safety, workload: Workload, now: datetime
) -> bool:
    """Return whether the workload has its Ready Pods again, and the moved ones among them are healthy."""
    if missing_pods(reader, workload, record.started):
        return False
    # The Pods of a Job come and go, and those of a large workload are not listed.
    if workload.finite or not read_health(reader, workload).pods:
        return True
    verdicts = judge_moved_pods(reader, record, safety, workload, now)
    return all(v.is_healthy or v.cause is Cause.WORKLOAD for v in verdicts if v.pod.ready)


def has_no_working_pod(workload: Workload, health: Health, terms: Terms, now: datetime) -> bool:
    """Return whether the workload wants Pods, and has none that is Ready and outside a crash loop."""
    crashing = sum(pod.ready and judge(pod, now, terms).sign.is_error for pod in health.pods)
    return not workload.finite and health.size > 0 and health.ready <= crashing


def terms_after_drain(record: VerificationRecord, safety: Safety, workload: Workload) -> Terms:
    """Return the terms on which the Pods of one of the rotation's workloads are judged."""
    return Terms(
        safety.recovery_timeout,
        startup_allowance(record, workload),
        was_unsteady=workload_hash(workload) in record.unsteady,
        changes_revision=record.changes_revision,
    )


def judge_moved_pods(
    reader: Reader, record: VerificationRecord, safety: Safety, workload: Workload, now: datetime
) -> list[Verdict]:
    """Return the verdicts on those of the workload's Pods that were created since the rotation started."""
    terms = terms_after_drain(record, safety, workload)
    return [
        judge(pod, now, replace(terms, is_new_version=not has_same_version(pod, record)))
        for pod in moved_pods(reader, record, workload)
    ]


def judge_new_pods(
    reader: Reader, trial: Trial, workload: Workload, terms: Terms, now: datetime
) -> list[Verdict]:
    """Return the verdicts on those of the workload's Pods that were created since the trial began."""
    pods = read_siblings(reader, workload, trial.nodes)
    return [judge(pod, now, terms) for pod in pods if pod.is_newer(trial.since)]


def pods_after_drain(reader: Reader, record: VerificationRecord, workload: Workload) -> list[Pod]:
    """Return the workload's Pods. For a very large workload, the successor's Pods stand for all."""
    return list(read_siblings(reader, workload, filter(None, (record.successor,))))


def moved_pods(reader: Reader, record: VerificationRecord, workload: Workload) -> list[Pod]:
    """Return those of the workload's Pods that were created since the rotation started."""
    return [
        pod for pod in pods_after_drain(reader, record, workload) if pod.is_newer(record.started)
    ]


def has_scaled_down(reader: Reader, record: VerificationRecord, workload: Workload) -> bool:
    """Return whether a custom controller has fewer Pods than before, all of which are Ready.

    Ask this only after the controller has had ample time to recreate its Pods.
    """
    health = read_health(reader, workload)
    if workload.labels is None or health.unready:
        return False
    # An operator that has created no Pod may be down, so the next drain would cost another member.
    return workload.finite or not health.ready or bool(moved_pods(reader, record, workload))


def is_progressing(
    reader: Reader, record: VerificationRecord, workload: Workload, recently: datetime
) -> bool:
    """Return whether a workload lacks Ready Pods only because it keeps replacing Pods that do start.

    A StatefulSet lacks one Ready Pod throughout a rolling update, and a Job always has Pods that are just
    starting. A Pod that was created before ``recently`` and is still not Ready is stuck.
    """
    pods = pods_after_drain(reader, record, workload)
    unready = [pod for pod in pods if not pod.ready]
    if not all(pod.is_newer(recently) for pod in unready):
        return False
    if workload.finite:
        # A Job is stuck if its Pods have failed on the successor, and none has succeeded there.
        phases = {pod.phase for pod in members_on(reader, workload, record.successor)}
        return "Failed" not in phases or "Succeeded" in phases
    drained = record.finished
    working = {version_of(pod) for pod in pods if pod.ready and pod.is_newer(drained)} - {None}
    return bool(unready) and all(version_of(pod) in working for pod in unready)


def is_stuck(
    reader: Reader, record: VerificationRecord, workload: Workload, since: datetime
) -> bool:
    """Return whether the workload's moved Pods have been unready since ``since``, or cannot be created."""
    unready = [pod for pod in moved_pods(reader, record, workload) if not pod.ready]
    if unready:
        return not any(pod.is_newer(since) for pod in unready)
    # A Pod that is only missing may have left the old node a moment ago.
    return bool(quote_cause(reader, workload, ()))


def lags_during_drain(reader: Reader, record: VerificationRecord, workload: Workload) -> bool:
    """Return whether the workload lacks Ready Pods, or a canary has a new Pod of it that is not Ready."""
    if missing_pods(reader, workload, record.started):
        return True
    # The graceful drain keeps the old Pod Ready while its replacement fails.
    was_steady = record.canary and not workload.unready and not workload.finite
    return was_steady and not all(pod.ready for pod in moved_pods(reader, record, workload))


def quote_cause(reader: Reader, workload: Workload, pods: Sequence[Pod]) -> str:
    """Return a sentence that quotes why the workload's ``pods`` are not healthy, or "" if none says why."""
    controller = controller_of(reader, workload)
    if controller and controller.problem:
        return f'{workload.title} reports "{_shortened(controller.problem)}"'
    # What the kubelet reports about a container says more than a condition of the Pod.
    in_order = sorted(pods, key=lambda pod: (not pod.problem and pod.last_crash is None, pod.key))
    return next(filter(None, map(quote_pod, in_order)), "")


def quote_pod(pod: Pod) -> str:
    """Return a sentence that quotes why the Pod is not Ready or has crashed, or "" if it reports nothing."""
    conditions = (
        message
        for kind, status, message in pod.conditions
        if kind in {"PodScheduled", "Ready"} and status != "True"
    )
    report = pod.problem or next(filter(None, conditions), "")
    quote = f'Pod {pod.key} reports "{_shortened(report)}"'
    if pod.last_crash is None:
        return quote if report else ""
    # The kubelet's report of a crash loop only says that the container waits for its restart.
    crash = _shortened(pod.last_crash.description)
    return f"{quote}, and its {crash}" if report else f"In Pod {pod.key}, {crash}"


def _shortened(text: str) -> str:
    """Return the beginning and the end of a long message. A wrapped error has its cause at the end."""
    if len(text) <= _MAX_QUOTE_LENGTH:
        return text
    half = _MAX_QUOTE_LENGTH // 2
    return f"{text[:half]} ... {text[-half:]}"
