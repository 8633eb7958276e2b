"""Reads how far each workload of a move has got, and decides whether a wait has lasted too long.

The Pods are counted here, because neither an accepted eviction nor a controller's status proves that the
previous replacement is Ready.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from hooks.rotation.health.controllers import belongs_to, read_health, read_pods
from hooks.rotation.health.recovery import is_newer, is_restarting, is_stable
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ListTooLongError, Reader
from hooks.rotation.model.records import Workload
from hooks.rotation.move.movable import movable_pods

_MAX_SECONDS: Final = 366 * 24 * 3600


class Members(NamedTuple):
    """The Pods of a workload that are not terminating, and the number of Pods that the workload wants."""

    pods: Sequence[Pod]
    wanted: int | None
    """None for a custom controller, whose object is not read."""
    ready_elsewhere: int = 0
    """The number of Ready Pods that ``pods`` leaves out, because the workload is too large to be listed."""


@dataclass(frozen=True, slots=True)
class Progress:
    """One workload of a move, as this sync has read it."""

    record: MovingWorkload
    """The record to store, with this sync's counts and timer."""
    target: int
    """The number of Ready Pods that the workload must have."""
    missing: int
    size: int
    """The number of Pods that the workload wants. It exceeds ``target`` if the workload was degraded."""
    ready: int
    on_old_node: Sequence[Pod]
    """All of the workload's Pods on the old node, including those that are not moved."""
    to_move: Sequence[Pod]
    working: Sequence[Pod]
    """The Pods that were created since the move began, and are Ready."""
    failing: Sequence[Pod]
    """The Pods that were created since the move began, and are not Ready or keep crashing."""
    is_restarted: bool
    """Whether the graceful drain is replacing a Pod on the old node with a rollout."""

    @property
    def outstanding(self) -> int:
        """The number of replacement Pods that the move is waiting for."""
        # During the rollout no Pod is missing, because the old Pod runs until the new one is available.
        has_second_pod = self.is_restarted and bool(self.failing)
        return max(self.missing, int(has_second_pod))

    @property
    def is_done(self) -> bool:
        """Whether all Pods have left the old node, and have been replaced."""
        return not self.to_move and not self.outstanding

    def is_late(self, patience: timedelta, now: datetime) -> bool:
        """Return whether a replacement Pod has had its time. ``patience`` is ``recoveryTimeout``."""
        if self.record.since is None or not self.outstanding:
            return False
        # A workload that keeps getting new Ready Pods is not stuck, for example in its own rolling update.
        successes = (p.ready_since for p in self.working if isinstance(p.ready_since, datetime))
        waited = now - max((self.record.since, *successes))
        limit = seconds(self.record.limit)
        if waited > limit + seconds(self.record.grace):
            return True
        # A StatefulSet creates the new Pod only when the old one has stopped.
        if self.record.workload.kind == "StatefulSet" and _has_had(
            limit, self.failing, waited, now
        ):
            return True
        # The time beyond `patience` is for Pods that start or stop slowly, not for Pods that report an error.
        broken = [pod for pod in self.failing if pod.has_start_error or is_restarting(pod, now)]
        return _has_had(patience, broken, waited, now)

    @property
    def has_all_replacements(self) -> bool:
        """Whether a new Pod works for each Pod that has left, so that any shortage has another cause."""
        return not self.failing and len(self.working) >= self.record.pods - self.record.left

    def is_refused_for(self, span: timedelta, now: datetime) -> bool:
        """Return whether the workload's evictions have had no effect for longer than ``span``."""
        if self.record.since is None or self.outstanding:
            return False
        return now - self.record.since > span


def _has_had(span: timedelta, pods: Sequence[Pod], waited: timedelta, now: datetime) -> bool:
    """Return whether both the wait and the life of one of the Pods have lasted longer than ``span``."""
    return waited > span and any(not is_newer(pod, now - span) for pod in pods)


def seconds(stored: int) -> timedelta:
    """Return a stored number of seconds as a duration, even if a user has edited it to any size."""
    return timedelta(seconds=min(max(stored, 0), _MAX_SECONDS))


def read_members(reader: Reader, workload: Workload, nodes: Iterable[str]) -> Members:
    """Return the workload's Pods. For a very large workload, only the Pods on ``nodes`` are listed."""
    health = read_health(reader, workload)
    try:
        return Members(read_pods(reader, workload), health.wanted)
    except ListTooLongError:
        on_nodes = (pod for node in nodes for pod in reader.pods_on(node))
        pods = [pod for pod in on_nodes if belongs_to(pod, workload) and not pod.deleting]
        return Members(pods, health.wanted, max(health.ready - sum(p.ready for p in pods), 0))


def count_steady_pods(members: Members, now: datetime) -> int:
    """Return the number of Pods that are Ready, and that can be expected to stay Ready."""
    return members.ready_elsewhere + sum(pod.ready and is_stable(pod, now) for pod in members.pods)


def is_working(pod: Pod, move: MoveState, now: datetime) -> bool:
    """Return whether the Pod is Ready, and not only between two crashes."""
    # A database restarts its former primary once during a failover. One crash of a new Pod says more.
    is_suspect = is_newer(pod, move.started) or pod.restarts > 1
    return pod.ready and not (is_suspect and is_restarting(pod, now))


def read_progress(reader: Reader, move: MoveState, old_node: str, now: datetime) -> list[Progress]:
    """Return the state of each workload of the move. Raise ReadError if a workload cannot be read."""
    workloads = [_read_workload(reader, move, each, old_node, now) for each in move.workloads]
    if all(map(_is_same_wait, move.workloads, (each.record for each in workloads))):
        return workloads
    # Workloads can share a PodDisruptionBudget, so a refusal counts only while the whole move stands still.
    return [_with_refusal_from(now, each) for each in workloads]


def _is_same_wait(before: MovingWorkload, after: MovingWorkload) -> bool:
    return (before.left, before.awaits_replacement) == (after.left, after.awaits_replacement)


def _with_refusal_from(now: datetime, progress: Progress) -> Progress:
    if progress.record.since is None or progress.outstanding or progress.is_restarted:
        return progress
    return replace(progress, record=replace(progress.record, since=now.replace(microsecond=0)))


def _read_workload(
    reader: Reader, move: MoveState, record: MovingWorkload, old_node: str, now: datetime
) -> Progress:
    workload = record.workload
    members = read_members(reader, workload, (old_node, move.successor))
    target = workload.ready
    if members.wanted is not None:
        # An autoscaler may have added Pods, which must not make up for the evicted ones, or removed some.
        target = min(max(target, count_steady_pods(members, now)), members.wanted)
    pods = sorted(members.pods, key=lambda pod: pod.key)
    ready = members.ready_elsewhere + sum(is_working(pod, move, now) for pod in pods)
    on_old_node = [pod for pod in pods if pod.node_name == old_node]
    # A Pod that was created in the second in which the move began may already have been on the old node.
    new = [pod for pod in pods if is_newer(pod, move.started) and pod.node_name != old_node]
    progress = Progress(
        record=replace(record, workload=workload._replace(ready=max(target, workload.ready))),
        target=target,
        missing=max(target - ready, 0),
        size=max(target, len(pods)) if members.wanted is None else members.wanted,
        ready=ready,
        on_old_node=on_old_node,
        to_move=[pod for pod in movable_pods(on_old_node, now) if pod.name not in record.staying],
        working=[pod for pod in new if is_working(pod, move, now)],
        failing=[pod for pod in new if not is_working(pod, move, now)],
        is_restarted=_is_restarted(reader, workload, on_old_node),
    )
    return replace(progress, record=_with_timer(progress, now))


def _is_restarted(reader: Reader, workload: Workload, pods: Sequence[Pod]) -> bool:
    deployment = reader.controller(*workload.identity) if workload.kind == "Deployment" else None
    return deployment is not None and any(pod.uid == deployment.replaced_pod for pod in pods)


def _with_timer(progress: Progress, now: datetime) -> MovingWorkload:
    """Return the workload's record with its current wait. Each Pod that leaves starts the wait again."""
    record = replace(
        progress.record, left=len(progress.to_move), awaits_replacement=progress.outstanding > 0
    )
    since = record.since
    if not _is_same_wait(progress.record, record) or progress.is_done:
        since = None
    if since is None and (record.awaits_replacement or progress.is_restarted):
        since = now.replace(microsecond=0)
    return replace(record, since=since)
