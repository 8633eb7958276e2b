"""Lists the workloads that a move takes off a node, in the order in which they are suited to go first."""

from collections.abc import Container, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.health.controllers import REVISION_HASH_LABEL, controller_of, read_workloads
from hooks.rotation.health.departures import Departure
from hooks.rotation.health.recovery import startup_allowance
from hooks.rotation.health.verdict import MAX_STARTUP, Terms, is_unsteady, time_needed_to_start
from hooks.rotation.health.versions import version_hash, workload_hash
from hooks.rotation.health.workload_keys import workload_key
from hooks.rotation.model.eviction import read_refusals
from hooks.rotation.model.moves import MovingWorkload, Stake
from hooks.rotation.model.pods import Budget, Pod
from hooks.rotation.model.reader import Reader, ReadFailure, budgets_of
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.move.movable import movable_pods
from hooks.rotation.move.progress import is_counted, read_members
from hooks.rotation.move.terms import slow_anywhere

_CRASHES_BEFORE_A_MOVE: Final = timedelta(hours=1)
"""How recently a Pod must have crashed again on the old node, for a crash after its move to be excused."""


def plan_workloads(
    reader: Reader,
    pods: Sequence[Pod],
    patience: timedelta,
    failed: Container[str],
    now: datetime,
    *,
    new_image: str | None = None,
    can_retry: bool = False,
    is_last_chance: bool = False,
) -> tuple[MovingWorkload, ...]:
    """Return a record for each workload of ``pods``, which are the Pods to move.

    ``patience`` is the policy's ``recoveryTimeout``. ``failed`` has the keys of the workloads that have
    failed in an earlier move. A workload that cannot be read is left out, unless ``can_retry`` is set.
    ``new_image`` is the image of the successor, or None if its revision is that of the old node.
    """
    planned: list[MovingWorkload] = []
    seen: set[str] = set()
    refused: set[str] = set()
    moving = {pod.key for pod in pods}
    terms = Terms(patience)
    for pod in pods:
        if pod.key in seen:
            continue
        try:
            (workload,) = read_workloads(reader, (pod,))
            members = read_members(reader, workload, (pod.node_name,))
        except ReadFailure:
            if can_retry:
                raise
            # The replacement could not be watched. The error blocks the drain too, until the last chance.
            continue
        keys = {member.key for member in members.pods}
        own = [each for each in pods if each.key in keys]
        seen |= keys
        # A workload that has been deleted has no Pods.
        if own:
            ready = sum(is_counted(each, pod.node_name, terms, now) for each in members.pods)
            counted = workload._replace(ready=max(members.ready_elsewhere + ready, 1))
            neighbours = (each for each in members.pods if each.node_name == pod.node_name)
            staying = (
                each.name for each in movable_pods(neighbours, now) if each.key not in moving
            )
            record = _record_of(reader, counted, own, new_image, patience, failed, now)
            versions = _known_versions(reader, workload, members.pods)
            planned.append(replace(record, staying=tuple(staying), versions=versions))
            if read_refusals(reader, pod):
                refused.add(record.key)
    planned.sort(key=lambda each: _scout_order(each, is_refused=each.key in refused))
    # A Pod may be stopped first only where others work. Otherwise an early failure disturbs the fewest Pods.
    if is_last_chance:
        planned.sort(key=lambda each: (each.stake >= Stake.OUTAGE, each.key in failed))
    return tuple(planned)


def with_departures(
    reader: Reader,
    planned: Sequence[MovingWorkload],
    departures: Sequence[Departure],
    record: VerificationRecord,
    patience: timedelta,
) -> tuple[MovingWorkload, ...]:
    """Return the planned workloads with those whose Pods have left already, so that these can go back."""
    workloads = {each.workload.identity: each for each in planned}
    for workload, pods in departures:
        # The replacements may be failing by now, so only the rotation's record knows how the Pods were.
        allowance = max(patience, startup_allowance(record, workload))
        departed = MovingWorkload(
            workload,
            workload_key(pods[0]),
            pods=0,
            left=0,
            limit=int(allowance.total_seconds()),
            grace=int(pods[0].grace.total_seconds()),
            stake=_stake_of(reader, workload, pods[0]),
            was_unsteady=workload_hash(workload) in record.unsteady,
            is_slow_anywhere=workload_key(pods[0]) in slow_anywhere(reader),
        )
        known = workloads.get(workload.identity, departed)
        workloads[workload.identity] = replace(
            known,
            workload=workload,
            # During the graceful drain's restart, the old Pod and its replacement are the same replica.
            pods=max(min(known.pods + len(pods), workload.ready), known.pods),
            versions=tuple(sorted({*known.versions, *map(version_hash, pods)})),
        )
    return tuple(workloads.values())


def _known_versions(reader: Reader, workload: Workload, pods: Sequence[Pod]) -> tuple[str, ...]:
    """Return the versions whose failure no release in mid-move explains."""
    known = [pod for pod in pods if pod.ready]
    controller = controller_of(reader, workload)
    # With the strategy OnDelete, it is the eviction that applies a pending change.
    if controller is not None and controller.next_version:
        known += [
            replace(pod, labels={REVISION_HASH_LABEL: controller.next_version}) for pod in known
        ]
    return tuple(sorted(set(map(version_hash, known))))


def _record_of(
    reader: Reader,
    workload: Workload,
    pods: Sequence[Pod],
    new_image: str | None,
    patience: timedelta,
    failed: Container[str],
    now: datetime,
) -> MovingWorkload:
    key = workload_key(pods[0])
    tried_on = slow_anywhere(reader).get(key)
    # Another image may be bad, and a workload's only Pod would then stay down.
    is_slow_anywhere = tried_on is not None and (
        workload.ready > 1 or new_image in {None, tried_on}
    )
    stake = Stake.NO_WAY_BACK if is_slow_anywhere else _stake_of(reader, workload, pods[0])
    is_outage = stake >= Stake.OUTAGE
    # One failed probe long ago looks like a slow start, and must not prolong an outage.
    believed = 2 * patience if is_outage else MAX_STARTUP
    took = max(time_needed_to_start(pod, believed) for pod in pods)
    limit = max(patience, 2 * took)
    # The earlier failure may only have been a slow start.
    if key in failed and not is_outage:
        limit *= 2
    return MovingWorkload(
        workload,
        key,
        pods=len(pods),
        left=len(pods),
        limit=int(limit.total_seconds()),
        grace=int(max(pod.grace for pod in pods).total_seconds()),
        stake=stake,
        was_unsteady=any(is_unsteady(pod, now, patience, _CRASHES_BEFORE_A_MOVE) for pod in pods),
        is_slow_anywhere=is_slow_anywhere,
    )


def _stake_of(reader: Reader, workload: Workload, pod: Pod) -> Stake:
    if workload.ready > 1:
        return Stake.ONE_REPLICA
    is_deployment = workload.kind == "Deployment"
    if is_deployment and reader.is_rolled(workload.namespace, workload.name, pod.shared_volume):
        return Stake.ONE_RESTART
    return Stake.OUTAGE if budget_against_a_return(reader, pod) is None else Stake.NO_WAY_BACK


def budget_against_a_return(reader: Reader, pod: Pod) -> Budget | None:
    """Return the PDB that lets the Ready Pod go, but would refuse to evict its unready replacement."""
    for budget in budgets_of(reader, (pod,)):
        # Kubernetes evicts an unready Pod only from a PDB that requires healthy Pods, and has them.
        requires_none = budget.allowed > 0 and not budget.enough_healthy
        if requires_none and not budget.always_evicts_unhealthy:
            return budget
    return None


def _scout_order(
    record: MovingWorkload, *, is_refused: bool
) -> tuple[bool, bool, int, bool, int, bool, int, str]:
    """Return a sort key by which the best scout comes first. It risks little, and shows much and soon."""
    workload = record.workload
    is_stateful = workload.kind != "Deployment"
    is_outage = record.stake >= Stake.OUTAGE
    return (
        is_outage,
        record.was_unsteady,
        record.stake,
        # The return of a detached Pod starts no Pod on the old node, which could show the app's own fault.
        is_refused,
        record.limit,
        is_stateful,
        -workload.ready,
        workload.title,
    )
