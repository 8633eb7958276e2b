"""Lists the workloads that a move takes off a node, in the order in which they are suited to go first."""

from __future__ import annotations

from collections.abc import Container, Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from hooks import names
from hooks.rotation.health.controllers import read_workloads
from hooks.rotation.health.recovery import startup_time
from hooks.rotation.model.moves import MovingWorkload
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader, ReadError, ReadTimeoutError
from hooks.rotation.model.records import Workload
from hooks.rotation.move.movable import movable_pods
from hooks.rotation.move.progress import count_steady_pods, read_members
from hooks.rotation.state.workloads import workload_key


def plan_workloads(
    reader: Reader,
    pods: Sequence[Pod],
    patience: timedelta,
    failed: Container[str],
    now: datetime,
    *,
    can_retry: bool = False,
) -> tuple[MovingWorkload, ...]:
    """Return a record for each workload of ``pods``, which are the Pods to move.

    ``patience`` is the policy's ``recoveryTimeout``. ``failed`` has the keys of the workloads that have
    failed in an earlier move. A workload that cannot be read is left out, unless ``can_retry`` is set.
    """
    planned: list[MovingWorkload] = []
    seen: set[str] = set()
    moving = {pod.key for pod in pods}
    for pod in pods:
        if pod.key in seen:
            continue
        try:
            (workload,) = read_workloads(reader, (pod,))
            members = read_members(reader, workload, (pod.node_name,))
        except ReadError as error:
            if can_retry or isinstance(error, ReadTimeoutError):
                raise
            # The replacement could not be watched. The error blocks the drain too, until the last chance.
            continue
        keys = {member.key for member in members.pods}
        own = [each for each in pods if each.key in keys]
        seen |= keys
        # A workload that has been deleted has no Pods.
        if own:
            counted = workload._replace(ready=max(count_steady_pods(members, now), 1))
            neighbours = (each for each in members.pods if each.node_name == pod.node_name)
            staying = (
                each.name for each in movable_pods(neighbours, now) if each.key not in moving
            )
            record = _record_of(counted, own, patience, failed)
            planned.append(replace(record, staying=tuple(staying)))
    return tuple(sorted(planned, key=lambda each: _stakes(reader, each.workload)))


def _record_of(
    workload: Workload, pods: Sequence[Pod], patience: timedelta, failed: Container[str]
) -> MovingWorkload:
    key = workload_key(pods[0])
    limit = max(patience, *(2 * startup_time(pod) for pod in pods))
    # The earlier failure may only have been a slow start.
    if key in failed:
        limit *= 2
    grace = max(pod.grace for pod in pods)
    return MovingWorkload(
        workload,
        key,
        pods=len(pods),
        left=len(pods),
        limit=int(limit.total_seconds()),
        grace=int(grace.total_seconds()),
    )


def _stakes(reader: Reader, workload: Workload) -> tuple[int, bool, int, str]:
    """Return a sort key by which the workload comes first that loses the least if its new Pod fails."""
    is_stateful = workload.kind != "Deployment"
    if workload.ready > 1:
        rank = 0
    elif is_stateful or workload.namespace in names.UNPROTECTED_NAMESPACES:
        rank = 2
    else:
        # The graceful drain keeps the old Pod until the new one is Ready.
        rank = 1 if reader.is_rolled(workload.namespace, workload.name) else 2
    return rank, is_stateful, -workload.ready, workload.title
