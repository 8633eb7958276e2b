"""Read from a snapshot which Pods the MoveFirst strategy moves off a node, and how fast they start."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from statistics import median_low
from typing import Final

from hooks.rotation.checks.may_move.drain_blockers import pdbs_after_failover
from hooks.rotation.checks.may_move.rounds import pods_of_all_rounds
from hooks.rotation.health.verdict import startup_time
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY
from hooks.rotation.model.durations import ALWAYS, NEVER, SECOND, add_clamped
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Budget, Pod, pdb_selects_pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import LIST_LIMIT
from hooks.rotation.move.movable import hung_pods, pods_that_close
from hooks.rotation.move.pace import has_scout_arrived
from hooks.rotation.move.plan import plan_workloads
from hooks.rotation.move.progress import Progress, read_members
from noderotation.forecast.model.engine.evictions import POD_START
from noderotation.forecast.model.engine.failing_moves import progress_of_move
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.move_pace import MovablePods, MovableWorkload

_POD_STOP: Final = timedelta(seconds=10)
"""How long an evicted Pod is assumed to take to stop, unless its grace period is shorter."""
_MAX_SAMPLE: Final = 15
"""The number of a workload's Pods whose start times are looked at."""


def movable_pods_of(
    fleet: Fleet, safety: Safety, claim: Claim, now: datetime
) -> MovablePods | None:
    """Return what a move has yet to take off the node, or None if a rotation would move nothing."""
    on_node = fleet.pods_on(claim.node_name)
    budgets = pdbs_after_failover(fleet, safety, on_node)
    pods = pods_of_all_rounds(fleet, safety, claim, now)
    # A Pod that is not Ready now is assumed to stay so.
    patience = safety.recovery_timeout
    later = add_clamped(now, patience)
    unready = hung_pods(on_node, patience, later)
    hung = {pod.key: pod for pdb in budgets for pod in pods_that_close(pdb, unready)}
    in_order = [*hung.values(), *pods]
    if isinstance(claim.move, MoveState):
        begun = progress_of_move(fleet, safety, claim, now)
        return MovablePods(
            tuple(_continued(fleet, claim, e, in_order, budgets, now) for e in begun)
        )
    records = plan_workloads(fleet, pods, patience, (), now)
    workloads = tuple(_workload(fleet, claim, each, in_order, budgets) for each in records)
    return MovablePods(workloads) if workloads else None


def _continued(
    fleet: Fleet,
    claim: Claim,
    progress: Progress,
    pods: Sequence[Pod],
    budgets: Sequence[Budget],
    now: datetime,
) -> MovableWorkload:
    """Return a workload of a move in progress, with the replacements that are already on their way."""
    # The graceful drain keeps the old Pod until the awaited one is Ready.
    left = () if progress.is_restarted and progress.outstanding else pods
    workload = _workload(fleet, claim, progress.record, left, budgets)
    waited = now - (progress.record.since or now)
    rest = max(workload.start_time - waited, SHORT_RESYNC_DELAY)
    return replace(
        workload,
        awaited=(rest,) * min(progress.outstanding, LIST_LIMIT),
        replaced=tuple(progress.healthy),
        has_arrived=has_scout_arrived(claim.progress, (progress,)),
        soaks_from=_soaks_from(claim.progress, progress),
    )


def _soaks_from(move: MoveState, progress: Progress) -> datetime:
    """Return when the last of the workload's healthy replacements began its soak, or began it again."""
    # No relapse restarts the soak of a Pod that was unsteady before its move.
    if progress.record.was_unsteady and progress.replacements:
        return move.recovered or ALWAYS
    # A Pod that an autoscaler has added after the last replacement does not have to soak.
    later = NEVER if move.recovered is None else move.recovered + SECOND
    healthy = (each for each in progress.soaking if each.is_healthy)
    return max((each.since for each in healthy if not each.pod.is_newer(later)), default=ALWAYS)


def _workload(
    fleet: Fleet,
    claim: Claim,
    record: MovingWorkload,
    pods: Sequence[Pod],
    budgets: Sequence[Budget],
) -> MovableWorkload:
    """Return the workload of ``record`` with those of ``pods`` that belong to it."""
    members = read_members(fleet, record.workload, (claim.node_name,)).pods
    keys = {member.key for member in members if member.node_name == claim.node_name}
    own = tuple(pod for pod in pods if pod.key in keys)
    covering = {pod.key: [pdb for pdb in budgets if pdb_selects_pod(pdb, pod)] for pod in own}
    time_to_replace = usual_start_time(members)
    # Only a ReplicaSet creates the new Pod before the old one has stopped.
    if members and members[0].controller_kind != "ReplicaSet":
        time_to_replace += min(members[0].grace, _POD_STOP)
    # The move sees the replacement in its next sync.
    return MovableWorkload(record, own, time_to_replace + SHORT_RESYNC_DELAY, covering)


def usual_start_time(members: Sequence[Pod]) -> timedelta:
    """Return how long a Pod of the workload takes to become Ready once it has a node."""
    known = [time for time in map(startup_time, members[:_MAX_SAMPLE]) if time is not None]
    # A Pod that was unready for a moment looks like one that has started slowly, so the median counts.
    return median_low(known) if known else POD_START
