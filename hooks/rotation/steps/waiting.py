"""Lets unrelated nodes be rotated while a drain only waits for Pods that Karpenter cannot evict.

Such a rotation keeps its lane's annotations and reserves the workloads that are still on its node, but it
no longer counts against ``parallelism``. Further rotations start in further lanes.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.drain_blockers import pods_to_drain
from hooks.rotation.context import Rotation
from hooks.rotation.health.recovery import missing_pods
from hooks.rotation.health.revisions import proven_at
from hooks.rotation.model.decision import Upkeep, delay_until_next_sync
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.model.records import Move
from hooks.rotation.reports.events import attempt_event
from hooks.rotation.reports.stuck_drain import describe_blockers
from hooks.rotation.selection.candidates import is_pressed_for_time
from hooks.rotation.state.records import to_annotation
from hooks.rotation.state.workloads import is_disrupted, workloads_on

MIN_TIME_IN_LANE: Final = timedelta(minutes=1)


def may_wait_from(policy: Policy, since: datetime) -> datetime:
    """Return from when a drain or a verification that began at ``since`` may count as waiting."""
    # The next rotation then starts in another lane, which knows nothing of this lane's cooldown.
    return add_clamped(since, max(policy.cooldown_after, MIN_TIME_IN_LANE))


def review_drain(rotation: Rotation, since: datetime) -> Upkeep:
    """Return the changes that record that the drain, which began at ``since``, only waits."""
    governed, lane, now = rotation.view.governed, rotation.lane, rotation.now
    if governed is None:
        return Upkeep()
    earliest = may_wait_from(governed.policy, since)
    if now < earliest:
        return Upkeep(resync_after=delay_until_next_sync(now, earliest))
    # If the Pods cannot be read, the rotation stays as it is.
    with suppress(ReadError):
        if lane.waiting is None:
            return _begin_waiting(rotation, rotation.reader.briefly(), governed.policy, since)
        if lane.moving is not None and lane.moving.canary:
            return _end_canary(rotation, rotation.reader.briefly(), lane.moving)
    return Upkeep()


def _begin_waiting(rotation: Rotation, reader: Reader, policy: Policy, since: datetime) -> Upkeep:
    claim, now = rotation.claim, rotation.now
    pods = [
        pod
        for pod in pods_to_drain(reader.pods_on(claim.node_name))
        if is_disrupted(pod) or pod.deleting
    ]
    # Karpenter evicts at once what it can, so a Pod that is not even Terminating by now is blocked.
    settled = not any(pod.deleting for pod in pods) and _have_recovered(
        reader, rotation.lane.moving
    )
    if not pods or not (settled or now - since >= policy.safety.recovery_timeout):
        return Upkeep()
    note = (
        f"The drain of Node {claim.node_name} is waiting for its remaining Pods, so noderotation"
        " continues with nodes that share no workload with those Pods."
        f" {describe_blockers(reader, claim.node_name, now)}."
    )
    event = attempt_event(rotation.pool, claim, names.ROTATION_WAITING, note, now)
    reserved = ",".join(sorted(workloads_on(reader, claim.node_name)))
    return Upkeep({names.WAITING: reserved}, events=(event,))


def _end_canary(rotation: Rotation, reader: Reader, move: Move) -> Upkeep:
    """Let a canary whose drain waits stop blocking the NodePool, if it has broken nothing so far.

    That happens once its revision is proven, or when a node would otherwise expire. In the second case,
    the next rotation is a canary again.
    """
    view, now = rotation.view, rotation.now
    if view.governed is None or not _have_recovered(reader, move):
        return Upkeep()
    soak = view.governed.policy.safety.canary_soak
    proof = proven_at(reader, view.obs.claims, move.new, soak, now)
    proven = proof is not None and proof <= now
    if not proven and not is_pressed_for_time(view.governed.situation):
        return Upkeep()
    ended = replace(move, canary=False, proven=None if proven else False)
    return Upkeep({names.MOVING: to_annotation(ended)})


def _have_recovered(reader: Reader, move: Move | None) -> bool:
    return move is None or not any(
        missing_pods(reader, workload, move.started) for workload in move.workloads
    )
