"""Decides whether the workloads that a rotation moved have recovered, and whose fault it is if not."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.health.controllers import (
    belongs_to,
    read_health,
    read_pods,
    ready_pods_to_move,
    workloads_of_pods,
)
from hooks.rotation.health.revisions import proven_at
from hooks.rotation.model.durations import ZERO
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ListTooLongError, Reader, ReadError, ReadTimeoutError
from hooks.rotation.model.records import Move, Revision, Workload

_TEMPLATE_LABELS: Final = (names.POD_TEMPLATE_HASH_LABEL, "controller-revision-hash")
_MAX_PODS_EXAMINED: Final = 100


def count_before_drain(reader: Reader, node: str) -> Iterator[Workload]:
    """Yield each workload that has a Ready Pod on the Node, with its current numbers of Pods."""
    # A Pod whose template names its node cannot recover anywhere else.
    pods = (p for p in ready_pods_to_move(reader.pods_on(node)) if not p.assigned_at_creation)
    for workload in workloads_of_pods(pods):
        try:
            health = read_health(reader, workload)
        except ReadTimeoutError:
            raise
        except ReadError:
            # The error blocks the drain as a hazard. If the node is drained anyway, on its last chance,
            # there is no count to compare with afterwards.
            continue
        if health.size:
            yield workload._replace(ready=max(health.ready, 1), unready=health.unready)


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
    new = [pod for pod in pods if pod.node_name and _is_newer(pod, since)]
    first = min((pod.created for pod in new if isinstance(pod.created, datetime)), default=None)
    return any(pod.ready and pod.created == first for pod in new)


def has_relapsed(reader: Reader, move: Move, workload: Workload, recovered: datetime) -> bool:
    """Return whether a Pod that the move created before the time ``recovered`` is unready again.

    Pods that an autoscaler or a rollout has created since then do not count.
    """
    return any(
        not pod.ready and not _is_newer(pod, recovered)
        for pod in _moved_pods(reader, move, workload)
    )


def may_be_crash_looping(reader: Reader, move: Move, workload: Workload, since: datetime) -> bool:
    """Return whether a moved Pod has crashed before, and has only been Ready since after ``since``."""
    return any(
        (move.relapsed or pod.restarted) and _changed_after(pod, since)
        for pod in _moved_pods(reader, move, workload)
    )


def _moved_pods(reader: Reader, move: Move, workload: Workload) -> list[Pod]:
    try:
        pods = [] if workload.finite else read_pods(reader, workload)
    except ListTooLongError:
        pods = [pod for pod in reader.pods_on(move.successor) if belongs_to(pod, workload)]
    return [pod for pod in pods if _is_newer(pod, move.started)]


def has_scaled_down(reader: Reader, workload: Workload) -> bool:
    """Return whether a custom controller has fewer Pods than before, all of which are Ready.

    Ask this only after the controller has had ample time to recreate its Pods.
    """
    return workload.labels is not None and not read_health(reader, workload).unready


def fails_by_itself(
    reader: Reader,
    claims: Sequence[Claim],
    move: Move,
    workload: Workload,
    now: datetime,
    timeout: timedelta,
    *,
    suspects: frozenset[Revision],
) -> bool:
    """Return whether a workload that has not recovered fails for a reason other than the new nodes.

    That is the case if its Pods fail on old nodes too, for example because of a broken rollout, or if a
    rollout keeps replacing its Pods. A node with one of the revisions in ``suspects`` is not an old node,
    even if an earlier rotation created it.
    """
    try:
        pods = read_pods(reader, workload)
    except ListTooLongError:
        # The workload is very large, so the successor's Pods have to stand for it.
        return not any(
            not pod.ready and belongs_to(pod, workload) for pod in reader.pods_on(move.successor)
        )
    unready = [pod for pod in pods if not pod.ready][:_MAX_PODS_EXAMINED]
    on_old = [pod for pod in unready if _is_on_old_node(reader, claims, move, pod, suspects)]
    on_new = [pod for pod in unready if pod not in on_old]
    if workload.finite:
        # A Job always has Pods that are just starting. The evidence is a Pod that is stuck, or that
        # every Pod on the successor has failed.
        tried = {pod.phase for pod in reader.pods_on(move.successor) if belongs_to(pod, workload)}
        only_failures = "Failed" in tried and "Succeeded" not in tried
        return not only_failures and all(_is_newer(pod, now - timeout / 2) for pod in on_new)
    if not on_new:
        # Pods are missing. A StatefulSet, for one, creates none while an earlier Pod is not Ready.
        return bool(on_old)
    if _is_rolling_out(pods, move.completed or move.started, now - timeout / 2):
        return True
    broken_templates = {_template_of(pod) for pod in on_old} - {
        _template_of(pod) for pod in pods if pod.ready
    }
    # A Pod that was failing on an old node before the drain excuses nothing, unless its whole rollout fails.
    # Nor does one that has only just failed, perhaps under the load of the missing Pods.
    lasting = [pod for pod in on_old if not _changed_after(pod, now - timeout / 2)]
    return len(lasting) > workload.unready or all(
        _template_of(pod) in broken_templates - {None} for pod in on_new
    )


def _is_rolling_out(pods: Sequence[Pod], drained: datetime, recently: datetime) -> bool:
    """Return whether the Pods that are not Ready are only the latest ones of a rollout that progresses.

    A StatefulSet lacks one Ready Pod throughout a rolling update, which can outlast ``recoveryTimeout``.
    """
    working = {_template_of(pod) for pod in pods if pod.ready and _is_newer(pod, drained)}
    return all(
        _is_newer(pod, recently) and _template_of(pod) in working - {None}
        for pod in pods
        if not pod.ready
    )


def _is_on_old_node(
    reader: Reader, claims: Sequence[Claim], move: Move, pod: Pod, suspects: frozenset[Revision]
) -> bool:
    if pod.node_name in {"", move.successor}:
        return False
    claim = next((claim for claim in claims if claim.node_name == pod.node_name), None)
    if claim is not None:
        if claim.created >= move.started or claim.revision in suspects:
            return False
        # A revision between the old and the new one may have the same fault, unless other Pods run on it.
        return claim.revision == move.old or (
            proven_at(reader, claims, claim.revision, ZERO, move.started, first=claim.name)
            is not None
        )
    node = reader.node(pod.node_name)
    return node is not None and isinstance(node.created, datetime) and node.created < move.started


def _template_of(pod: Pod) -> str | None:
    return next((pod.labels[key] for key in _TEMPLATE_LABELS if key in pod.labels), None)


def _changed_after(pod: Pod, time: datetime) -> bool:
    """Return whether the Pod was created, or its Ready condition last changed, after ``time``."""
    return _is_newer(pod, time) or (
        isinstance(pod.ready_since, datetime) and pod.ready_since > time
    )


def _is_newer(pod: Pod, than: datetime) -> bool:
    return isinstance(pod.created, datetime) and pod.created >= than
