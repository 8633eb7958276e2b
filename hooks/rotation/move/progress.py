"""Reads how far each workload of a move has got.

The Pods are counted here, because neither an accepted eviction nor a controller's status proves that the
previous replacement is Ready.
"""

from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import NamedTuple

from hooks.rotation.health.controllers import (
    belongs_to,
    is_restarted,
    members_on,
    read_health,
    read_pods,
)
from hooks.rotation.health.revisions import claim_of_node
from hooks.rotation.health.verdict import Terms, sign_of
from hooks.rotation.model.decision import POLL_DELAY
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ListTooLongError, Reader
from hooks.rotation.model.records import Workload
from hooks.rotation.model.verdicts import Sign, Verdict
from hooks.rotation.move.movable import movable_pods
from hooks.rotation.move.terms import (
    can_going_back_help,
    is_new_version,
    judge_replacement,
    seconds,
    time_waited,
    with_restarted_version,
    without_superseded_pods,
)
from hooks.rotation.state.sharing import successors_in_use


class Members(NamedTuple):
    """The Pods of a workload that are not terminating, and the number of Pods that the workload wants."""

    pods: Sequence[Pod]
    wanted: int | None
    """None for a custom controller, whose object is not read."""
    ready_elsewhere: int = 0
    """The number of Ready Pods that ``pods`` leaves out, because the workload is too large to be listed."""
    leaving: Sequence[Pod] = ()
    """The terminating Pods of such a workload, on the Nodes that have been read."""
    detached: Sequence[Pod] = ()
    """The Pods that have been taken out of their ReplicaSet, which ``pods`` leaves out too."""

    def surely_ready_elsewhere(self, now: datetime) -> int:
        """Return ``ready_elsewhere`` without the Pods whose eviction the controller may not have counted."""
        uncounted = sum(now - (pod.ends_by - pod.grace) < POLL_DELAY for pod in self.leaving)
        return max(self.ready_elsewhere - uncounted, 0)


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
    replacements: Sequence[Verdict]
    """The verdicts on the Pods that were created since the move began, and are not on the old node."""
    is_restarted: bool
    """Whether the graceful drain is replacing a Pod on the old node with a rollout."""
    is_given_up: bool = False
    """Whether the stored record says so. The delete guard knows only the stored record."""
    is_set_aside: bool = False
    """Whether the other workloads do not wait for this one, because it may only lack a lock."""
    is_shared: bool = False
    """Whether other moves may be replacing Pods of the workload too. No Pod shows whose it is."""
    moved_by_others: Sequence[Verdict] = ()
    """The verdicts on a shared workload's unready Pods that a slightly earlier move may have caused."""
    stuck: Sequence[Pod] = ()
    """The Pods that stay Terminating on the old node, if no replacement can start until they are gone."""
    detached: Sequence[Pod] = ()
    """The Pods that this move has detached. They count as evicted, although they still run."""

    @property
    def is_down(self) -> bool:
        """Whether no Pod of the workload serves, not even a detached one."""
        return not self.ready and not any(pod.ready for pod in self.detached)

    @property
    def needs_deletion(self) -> bool:
        """Whether the workload cannot wait for the end of the move, because a stuck Pod blocks it."""
        if not self.stuck:
            return False
        # The workload is down, or its other Pods would wait for ever for the stuck Pod's replacement.
        return not self.ready or bool(self.to_move)

    @property
    def healthy(self) -> list[Verdict]:
        """The replacements that are healthy."""
        return [each for each in self.replacements if each.is_healthy]

    @property
    def unhealthy(self) -> list[Verdict]:
        """The replacements that are starting or failing."""
        return [each for each in self.replacements if not each.is_healthy]

    @property
    def returnable(self) -> list[Verdict]:
        """The replacements that are not healthy, and may do better on the old node."""
        return [each for each in self.unhealthy if can_going_back_help(each, self.record)]

    @property
    def soaking(self) -> list[Verdict]:
        """The replacements whose relapse would say something about their node."""
        if self.is_given_up or self.record.was_unsteady:
            return []
        return [each for each in self.replacements if not is_new_version(each.pod, self.record)]

    @property
    def outstanding(self) -> int:
        """The number of replacement Pods that the move is waiting for."""
        if self.is_given_up:
            return 0
        # The deletion of the old node frees the stuck Pod. Until then, the other replicas serve.
        if self.stuck and not self.needs_deletion:
            return 0
        # During the rollout no Pod is missing, because the old Pod runs until the new one is available.
        has_second_pod = self.is_restarted and bool(self.unhealthy) and not self.record.stops_first
        return max(self.missing, int(has_second_pod))

    @property
    def is_done(self) -> bool:
        """Whether all Pods have left the old node, and have been replaced."""
        return not self.to_move and not self.outstanding

    def is_refused_for(self, span: timedelta, now: datetime) -> bool:
        """Return whether the workload's evictions have had no effect for longer than ``span``."""
        return not self.outstanding and time_waited(self.record, now) > span


def read_members(reader: Reader, workload: Workload, nodes: Iterable[str]) -> Members:
    """Return the workload's Pods. For a very large workload, only the Pods on ``nodes`` are listed."""
    health = read_health(reader, workload)
    try:
        listed = read_pods(reader, workload)
    except ListTooLongError:
        on_nodes = (pod for node in dict.fromkeys(nodes) for pod in reader.pods_on(node))
        own = [pod for pod in on_nodes if belongs_to(pod, workload)]
        near = _members_among([pod for pod in own if not pod.deleting], health.wanted)
        elsewhere = max(health.ready - sum(pod.ready for pod in near.pods), 0)
        return near._replace(ready_elsewhere=elsewhere, leaving=[p for p in own if p.deleting])
    return _members_among(listed, health.wanted)


def _members_among(pods: Sequence[Pod], wanted: int | None) -> Members:
    attached = [pod for pod in pods if not pod.detached]
    return Members(attached, wanted, detached=[pod for pod in pods if pod.detached])


def _nodes_to_read(
    reader: Reader, move: MoveState, old_node: str, *, is_shared: bool
) -> Iterator[str]:
    """Yield the Nodes whose Pods stand for a workload that is too large to be listed."""
    yield old_node
    yield move.successor
    # The scheduler spreads the Pods of all moves over all their successors.
    if is_shared:
        yield from successors_in_use(reader)


def is_counted(pod: Pod, old_node: str, terms: Terms, now: datetime) -> bool:
    """Return whether a Pod that is no replacement counts among its workload's Ready Pods."""
    # Every Ready Pod of the old node is moved and awaited, even between two crashes.
    return pod.ready and (pod.node_name == old_node or not sign_of(pod, now, terms).is_error)


def read_progress(
    reader: Reader,
    move: MoveState,
    old_node: str,
    timeout: timedelta,
    now: datetime,
    shared: Container[str] = (),
) -> list[Progress]:
    """Return the state of each workload of the move. Raise ReadError if a workload cannot be read.

    ``shared`` has the keys of the workloads that other rotations may move at the same time.
    """
    workloads = [
        _read_workload(reader, move, each, old_node, timeout, now, is_shared=each.key in shared)
        for each in move.workloads
    ]
    # Whether a Pod is healthy does not depend on its neighbours, but its time and its cause do.
    working_nodes = {verdict.pod.node_name for each in workloads for verdict in each.healthy}
    for index, each in enumerate(workloads):
        pods = (verdict.pod for verdict in each.replacements)
        verdicts = [
            judge_replacement(p, move, each.record, timeout, now, working_nodes) for p in pods
        ]
        workloads[index] = replace(each, replacements=verdicts)
    if all(map(_is_same_wait, move.workloads, (each.record for each in workloads), strict=True)):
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
    reader: Reader,
    move: MoveState,
    record: MovingWorkload,
    old_node: str,
    timeout: timedelta,
    now: datetime,
    *,
    is_shared: bool,
) -> Progress:
    workload = record.workload
    nodes = _nodes_to_read(reader, move, old_node, is_shared=is_shared)
    members = read_members(reader, workload, nodes)
    pods = sorted(members.pods, key=lambda pod: pod.key)
    on_old_node = [pod for pod in pods if pod.node_name == old_node]
    new = [pod for pod in pods if pod.may_replace(old_node, move.started)]
    new_keys = {pod.key for pod in new}
    others = [pod for pod in pods if pod.key not in new_keys]
    record = with_restarted_version(record, new, move.started)
    new = without_superseded_pods(record, new, move.started)
    # A detached Pod still serves, and must not be given up for a single Pod that is about to go itself.
    if members.detached and len(new) == 1:
        new = [pod for pod in new if not _goes_with_its_node(reader, pod)]
    if seconds(record.grace) > timeout:
        record = _with_time_to_stop(reader, record, old_node, now)
    replacements = [judge_replacement(pod, move, record, timeout, now) for pod in new]
    ready = members.surely_ready_elsewhere(now) + sum(each.is_healthy for each in replacements)
    unready = [pod for pod in others if not is_counted(pod, old_node, Terms(timeout), now)]
    ready += len(others) - len(unready)
    of_other_moves: list[Pod] = []
    failed_unmoved = 0
    if is_shared:
        # These Pods may be the scouts of earlier moves, and may still go back.
        since = min(move.started, add_clamped(now, -2 * timeout))
        of_other_moves = [pod for pod in unready if pod.is_newer(since)]
        failed_unmoved = len(unready) - len(of_other_moves)
    target = workload.ready
    if members.wanted is not None:
        # An autoscaler may have added Pods, which must not make up for the evicted ones, or removed some.
        # If a shared workload's failed Pods were awaited, each lane in turn would wait for them.
        target = min(max(target, ready), members.wanted - failed_unmoved)
    progress = Progress(
        record=replace(record, workload=workload._replace(ready=max(target, workload.ready))),
        target=target,
        missing=max(target - ready, 0),
        size=max(target, len(pods)) if members.wanted is None else members.wanted,
        ready=ready,
        on_old_node=on_old_node,
        to_move=[pod for pod in movable_pods(on_old_node, now) if pod.name not in record.staying],
        replacements=replacements,
        is_given_up=record.is_given_up,
        is_shared=is_shared,
        moved_by_others=[judge_replacement(p, move, record, timeout, now) for p in of_other_moves],
        is_restarted=is_restarted(reader, workload, on_old_node),
        detached=[
            p for p in members.detached if p.node_name == old_node or p.is_newer(move.started)
        ],
    )
    progress = replace(progress, stuck=_stuck_pods(reader, progress, old_node, now))
    return replace(progress, record=_with_timer(progress, now))


def _goes_with_its_node(reader: Reader, pod: Pod) -> bool:
    if not pod.ready:
        return False
    node = reader.node(pod.node_name)
    return node is None or node.is_being_removed(claim_of_node(reader, node))


def _stuck_pods(reader: Reader, progress: Progress, old_node: str, now: datetime) -> list[Pod]:
    """Return the workload's Pods that stay Terminating, if they explain all of its missing Pods."""
    if not progress.missing:
        return []
    # A replacement that has started needs nothing from its predecessor, and may still have to go back.
    if any(each.sign is not Sign.NOT_RUNNING for each in progress.unhealthy):
        return []
    waiting = [each.pod for each in progress.unhealthy]
    # A StatefulSet creates no replacement. Another controller's replacement may wait for the volume.
    if not all(pod.volumes for pod in waiting):
        return []
    own = members_on(reader, progress.record.workload, old_node)
    stuck = [pod for pod in own if pod.is_stuck_terminating(now)]
    mounted = {volume.claim for pod in stuck for volume in pod.volumes}
    for pod in waiting:
        if mounted.isdisjoint(volume.claim for volume in pod.volumes):
            return []
    return sorted(stuck, key=lambda pod: pod.key)


def _with_time_to_stop(
    reader: Reader, record: MovingWorkload, old_node: str, now: datetime
) -> MovingWorkload:
    """Return the record with the part of the grace period that the evicted Pods have used, once known."""
    if any(pod.deleting for pod in members_on(reader, record.workload, old_node)):
        return replace(record, stopped_after=None)
    if record.stopped_after is not None:
        return record
    return replace(record, stopped_after=int(time_waited(record, now).total_seconds()))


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
