"""Applies the verdict to the Pods of a move, with what the move's record knows about their workload."""

from collections.abc import Container, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.health.verdict import Terms, judge
from hooks.rotation.health.versions import is_restarted_since, version_hash
from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.moves import FailedWorkload, MoveState, MovingWorkload, Stake
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.verdicts import Sign, Verdict

_MAX_SECONDS: Final = 366 * 24 * 3600
PATIENCE_BESIDE_HEALTHY_PODS: Final = 3
"""How many times ``recoveryTimeout`` a running Pod gets on a node that is known to work."""


def seconds(stored: int) -> timedelta:
    """Return a stored number of seconds as a duration, even if a user has edited it to any size."""
    return timedelta(seconds=min(max(stored, 0), _MAX_SECONDS))


def time_waited(record: MovingWorkload, now: datetime) -> timedelta:
    """Return how long the workload's current wait has lasted, or zero if it has none."""
    return now - (record.since or now)


def judge_replacement(
    pod: Pod,
    move: MoveState,
    record: MovingWorkload,
    timeout: timedelta,
    now: datetime,
    working_nodes: Container[str] = (),
) -> Verdict:
    """Return the verdict on a Pod that is newer than the move. ``working_nodes`` have healthy moved Pods."""
    has_healthy_neighbour = pod.node_name in working_nodes
    time_to_start = seconds(record.limit)
    # A StatefulSet's new Pod is created when the old one has stopped. Any other may have to wait for that.
    if record.workload.kind != "StatefulSet":
        time_to_start += seconds(record.time_to_stop)
    # A Pod that runs no container loses no work by going back.
    if has_healthy_neighbour and pod.idle_since is None and not record.is_slow_anywhere:
        time_to_start = max(time_to_start, PATIENCE_BESIDE_HEALTHY_PODS * timeout)
    terms = Terms(
        timeout,
        time_to_start,
        was_unsteady=record.was_unsteady,
        is_slow_anywhere=record.is_slow_anywhere,
        is_new_version=is_new_version(pod, record),
        flaps_since=_flaps_since(pod, move, record),
        has_healthy_neighbour=has_healthy_neighbour,
        changes_revision=move.changes_revision,
    )
    return judge(pod, now, terms)


def _flaps_since(pod: Pod, move: MoveState, record: MovingWorkload) -> datetime:
    if record.sign is not Sign.RELAPSED or pod.is_newer(record.failed_at or ALWAYS):
        return NEVER
    relapsed_at = record.relapsed_at or NEVER
    # Such a Pod has only started since then. Another move may have sent it back to that move's old node.
    if pod.is_newer(relapsed_at) and pod.node_name != move.successor and not pod.restarts:
        return NEVER
    return relapsed_at


def slow_anywhere(reader: Reader) -> dict[str, str]:
    """Return the key of each workload that a return has not helped, with the image that it had tried."""
    return dict(entry for pool in reader.pools() for entry in pool.slow_anywhere)


def is_new_version(pod: Pod, record: MovingWorkload | FailedWorkload) -> bool:
    """Return whether the Pod comes from a release that was not running when the move began."""
    # An older release of noderotation has recorded no versions.
    return bool(record.versions) and version_hash(pod) not in record.versions


def with_restarted_version(
    record: MovingWorkload, new: Sequence[Pod], started: datetime
) -> MovingWorkload:
    """Return the record with the version of the graceful drain's restart, once a Pod of it exists.

    A restart changes the template, but not the version. A later release inherits the restart's annotation.
    """
    others = [pod for pod in new if is_new_version(pod, record)]
    if record.has_other_template or not others:
        return record
    first = min(others, key=lambda pod: (pod.created, pod.key))
    versions = record.versions
    if is_restarted_since(first, started):
        versions += (version_hash(first),)
    return replace(record, versions=versions, has_other_template=True)


def without_superseded_pods(record: MovingWorkload, new: list[Pod], started: datetime) -> list[Pod]:
    """Return the new Pods without an unready one that the graceful drain's restart will remove anyway.

    If the only Pod is lost during its restart, both ReplicaSets create a Pod. Sent back together, the two
    would take the room of another workload on the old node.
    """
    restarted = [pod for pod in new if is_restarted_since(pod, started)]
    if record.stake is not Stake.ONE_RESTART or not restarted:
        return new
    return [pod for pod in new if pod.ready or pod in restarted]


def can_going_back_help(verdict: Verdict, record: MovingWorkload) -> bool:
    """Return whether the Pod, which is not healthy, may do better on the old node."""
    if is_new_version(verdict.pod, record):
        return False
    return not (record.is_slow_anywhere and verdict.sign is Sign.NOT_READY)
