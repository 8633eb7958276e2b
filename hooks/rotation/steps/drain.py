"""The rotation steps that delete the old NodeClaim and wait for Karpenter to drain its Node.

The old NodeClaim is first annotated as ``draining`` and then deleted. This module also has the steps that
cancel a planned deletion.
"""

from dataclasses import replace
from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.hazards import (
    blocking_hazard,
    hazards_under,
    is_last_chance,
)
from hooks.rotation.checks.may_start.node_checks import claim_is_due
from hooks.rotation.checks.may_start.simultaneous_drains import end_of_head_start
from hooks.rotation.context import GovernedRotation, Rotation
from hooks.rotation.model.decision import (
    SHORT_RESYNC_DELAY,
    Decision,
    LogLine,
    LogValue,
    Step,
    delay_until_next_sync,
)
from hooks.rotation.model.durations import ALWAYS, add_clamped
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import DeletePlaceholder, UnprotectNode, Write
from hooks.rotation.policy.last_chance import Queued, first_forced_start, on_last_chance
from hooks.rotation.policy.schedule import ASSUMED_GRACE_PERIOD, SYNC_MARGIN
from hooks.rotation.reports.events import (
    EVENT_REPEAT_PERIOD,
    deleted_without_successor_event,
    pods_may_wait_events,
)
from hooks.rotation.reports.forced_pods import (
    find_forced_pods,
    record_longest_grace,
    watch_for_forced_pods,
)
from hooks.rotation.reports.safety_events import forced_drain_events
from hooks.rotation.reports.stuck_drain import report_drain_problems
from hooks.rotation.state.annotations import (
    Changes,
    clear_delete_decision,
    clear_rotation,
    record_delete_decision,
)
from hooks.rotation.state.node_marks import marked_for
from hooks.rotation.steps.blocked_drain import review_drain
from hooks.rotation.steps.deregistration import skipped_wait_events
from hooks.rotation.steps.placeholder import desired_placeholder
from hooks.rotation.steps.protect import protect, protect_successor, unprotect
from hooks.rotation.steps.surge import candidate_selected_line
from hooks.rotation.successor.scheduling_warnings import pinned_pod_risks

MARK_DRAINING: Final[Changes] = {names.STATE: ClaimState.DRAINING}
"""The annotation change that marks a NodeClaim ``draining`` just before noderotation deletes it."""


def await_head_start(rotation: GovernedRotation) -> Decision | None:
    """Return the decision to keep the placeholder Pod until another lane's Pods are scheduled, or None."""
    until = end_of_head_start(rotation.situation, rotation.lane.draining_at)
    if until is None:
        return None
    waiting = rotation.view.stop(Reason.OTHER_SURGES_FIRST)
    return replace(waiting, resync_after=delay_until_next_sync(rotation.now, until))


def delete(rotation: GovernedRotation) -> Decision:
    """Delete the old NodeClaim and the placeholder Pod, because the new node is ready."""
    if rotation.claim.move is None and (waiting := await_head_start(rotation)):
        return waiting
    # The decision omits the placeholder Pod, so the Pod is deleted now and not at the end of the drain.
    # Karpenter immediately provisions capacity for the Pods of a node that is being deleted, and does not
    # consider preemption. If the placeholder Pod stayed, Karpenter would launch an extra node.
    return Decision(
        Step.DELETE,
        Reason.DRAIN_STARTED,
        claim=rotation.claim.name,
        writes=(
            *protect_successor(rotation),
            rotation.patch(MARK_DRAINING | record_longest_grace(rotation)),
            *_warn_and_delete(rotation),
        ),
        reports=_drain_started_lines(rotation),
        forced_pods=find_forced_pods(rotation, rotation.now).keys,
    )


def delete_without_successor(rotation: GovernedRotation) -> Decision:
    """Delete the old NodeClaim without waiting for a new node.

    The RotationPolicy allows this for nodes that are about to expire (``forcefulFallback``), or for all
    nodes (``strategy: Recreate``).
    """
    claim = rotation.claim
    risks = pinned_pod_risks(rotation.reader.pods_on(claim.node_name))
    warnings = pods_may_wait_events(rotation.pool, claim, risks, rotation.now)
    return Decision(
        Step.DELETE_WITHOUT_SUCCESSOR,
        Reason.FORCEFUL_FALLBACK if rotation.lane.mode is Mode.FALLBACK else Reason.DRAIN_STARTED,
        claim=claim.name,
        # Both writes are checked against the API server just before they are sent.
        writes=(
            rotation.patch(MARK_DRAINING | record_longest_grace(rotation)),
            *_warn_and_delete(rotation),
        ),
        reports=(candidate_selected_line(rotation), *_drain_started_lines(rotation)),
        events=(deleted_without_successor_event(rotation.view), *warnings),
        forced_pods=find_forced_pods(rotation, rotation.now).keys,
    )


def resume_delete(rotation: GovernedRotation) -> Decision:
    """Delete a NodeClaim that an interrupted sync marked ``draining`` but did not delete."""
    if rotation.lane.delete_decided:
        return Decision(
            Step.RESUME_DELETE,
            Reason.DRAIN_STARTED,
            claim=rotation.claim.name,
            writes=(*protect_successor(rotation), *_warn_and_delete(rotation)),
            reports=_drain_started_lines(rotation),
            events=() if rotation.is_surge else (deleted_without_successor_event(rotation.view),),
            forced_pods=find_forced_pods(rotation, rotation.now).keys,
        )
    # The NodePool's `active-rotation-state` annotation has been lost. This sync only restores the
    # annotation, and a later sync deletes the NodeClaim.
    return Decision(
        Step.RESUME_DELETE,
        Reason.DECISION_RESTORED,
        claim=rotation.claim.name,
        annotations=record_delete_decision(rotation.lane, rotation.started_at, rotation.now),
        placeholder=rotation.view.kept_placeholder,
        resync_after=SHORT_RESYNC_DELAY,
    )


def _warn_and_delete(rotation: GovernedRotation) -> tuple[Write, ...]:
    """Return the deletions of the old NodeClaim and the placeholder, after Warnings about their harm."""
    # A move has already taken the Pods from behind the load balancers.
    skipped = skipped_wait_events(rotation) if rotation.claim.move is None else ()
    warnings = (*skipped, *_hazard_warnings(rotation))
    return (*warnings, rotation.deletion(), *free_successor(rotation))


def free_successor(rotation: GovernedRotation) -> tuple[Write, ...]:
    """Return the deletion of the placeholder Pod, whose capacity the evicted Pods are about to need."""
    # Metacontroller may delete the Pod only after the first evictions. If an evicted Pod's replacement
    # preempts the placeholder at that moment, kube-scheduler can leave the replacement pending.
    pod = rotation.view.pod
    return (
        (DeletePlaceholder(rotation.view.obs.settings.namespace, pod.name, pod.uid),) if pod else ()
    )


def _hazard_warnings(rotation: GovernedRotation) -> tuple[Write, ...]:
    pool = rotation.pool
    claim = rotation.claim
    now = rotation.now
    policy = rotation.policy
    lane = rotation.lane
    # Of all hazards, a lasting one that refuses the eviction has the earliest last chance.
    earliest = Queued(claim, not_before=first_forced_start(policy, claim, ALWAYS, now))
    if lane.last_chance != claim.name and not on_last_chance(policy, (earliest,), now):
        # No hazard can be overridden yet, and the delete guard refuses a harmful drain.
        return ()
    hazards = hazards_under(policy, rotation.reader, claim, now, moves_first=False)
    last_chance = is_last_chance(policy, lane, claim, hazards, now)
    if blocking_hazard(hazards, policy, claim, now, last_chance=last_chance) is not None:
        return ()
    return tuple(forced_drain_events(policy, pool, claim, hazards, now))


def step_back(rotation: GovernedRotation) -> Decision:
    """Go back to waiting for the new node, because the last check before deleting the old NodeClaim failed.

    This resets the old NodeClaim's ``state`` annotation from ``draining`` to ``pending``.
    """
    refusal = rotation.delete_refusal or Reason.STATE_CHANGED
    if rotation.claim.move is not None:
        # The move continues, and ends in its own way if the refusal lasts.
        patch = rotation.patch({names.STATE: ClaimState.MOVING})
        return replace(rotation.view.stop(refusal), step=Step.STEP_BACK, writes=(patch,))
    # delete_guard has refused the deletion. The NodeClaim has not been deleted, so no Pod has been evicted
    # and the rotation can safely wait again.
    return Decision(
        Step.STEP_BACK,
        rotation.abort_reason if rotation.aborted else refusal,
        claim=rotation.claim.name,
        writes=(rotation.patch({names.STATE: ClaimState.PENDING}),),
        annotations=clear_delete_decision(rotation.lane),
        placeholder=desired_placeholder(rotation, settled=False).placeholder,
        resync_after=SHORT_RESYNC_DELAY,
    )


def withdraw_fallback(rotation: GovernedRotation) -> Decision:
    """Cancel a rotation that would delete the old node first, because that deletion is no longer allowed.

    For example, the maintenance window closed before noderotation deleted the old NodeClaim.
    """
    reset = rotation.claim_precondition()
    refusal = None
    if rotation.is_state(ClaimState.DRAINING):
        reset = rotation.patch({names.STATE: None})
        refusal = rotation.delete_refusal
    return Decision(
        Step.WITHDRAW_FALLBACK,
        Reason.FALLBACK_WITHDRAWN,
        detail=refusal.value if refusal is not None else "",
        claim=rotation.claim.name,
        writes=(reset, *unprotect(rotation.view)),
        annotations=clear_rotation(rotation.lane),
    )


def draining(rotation: Rotation) -> Decision:
    """Wait for Karpenter to drain the old node, and report the drain as stuck if it takes too long."""
    claim = rotation.claim
    lane = rotation.lane
    now = rotation.now
    since = claim.drain_start(now)
    grace = claim.termination_grace_period
    max_drain_time = (grace if isinstance(grace, timedelta) else ASSUMED_GRACE_PERIOD) + SYNC_MARGIN
    stuck = now - since > max_drain_time
    lines, events = report_drain_problems(rotation, since, stuck=stuck)
    if not rotation.is_surge and now - since <= EVENT_REPEAT_PERIOD:
        # The sync that deleted the NodeClaim may have crashed before it emitted this Event.
        events = (deleted_without_successor_event(rotation.view), *events)
    wait = review_drain(rotation, since)
    forced = watch_for_forced_pods(rotation, since)
    next_sync = delay_until_next_sync(now, add_clamped(since, max_drain_time), forced.next_look)
    decided = {} if lane.delete_decided else record_delete_decision(lane, None, since)
    return Decision(
        Step.DRAINING,
        Reason.DRAIN_STUCK if stuck else Reason.DRAINING,
        claim=claim.name,
        writes=(*_label_successor(rotation), *wait.writes),
        annotations={**decided, **wait.annotations},
        resync_after=min(next_sync, wait.resync_after),
        reports=lines,
        events=events,
        forced_pods=forced.keys,
    )


def _label_successor(rotation: Rotation) -> tuple[Write, ...]:
    """Return the update that sets ``do-not-disrupt`` and this rotation's label on the new Node.

    Return ``()`` if the Node already has both, or if the new Node is unknown. A drain that only waits
    sets nothing again, because the Node may have its own rotation by now.
    """
    # The Go controller that preceded noderotation may have started the rotation, and it set no `surge-for`
    # label. Once the old NodeClaim is gone, that label is the only way to find the new node and remove its
    # protection.
    successor = rotation.view.claim_named(rotation.claim.surge_claim)
    if successor is None:
        return ()
    if not rotation.lane.is_waiting:
        return protect(rotation, successor.node_name)
    situation = rotation.view.situation
    node = rotation.view.shown_node(successor.node_name)
    if situation is None or not marked_for(node, rotation.claim.name):
        return ()
    # If the drain has lasted until the successor is due, the successor must be free for its own rotation.
    is_due = claim_is_due(situation, successor) is None
    return (UnprotectNode(node.name, rotation.claim.name),) if is_due else ()


def _drain_started_lines(rotation: GovernedRotation) -> tuple[LogLine, ...]:
    """Return the "drain started" log line, preceded by "surge node ready" if the new node came first."""
    mode: tuple[str, LogValue] = ("mode", rotation.lane.mode.value)
    node: tuple[str, LogValue] = ("node", rotation.claim.node_name)
    started = LogLine("drain started", (node, mode))
    if not rotation.is_surge:
        return (started,)
    host = rotation.host
    fields: list[tuple[str, LogValue]] = [("node", host.name)] if host is not None else []
    if rotation.lane.surge_wait:
        fields.append(("wait", rotation.lane.surge_wait))
    return (LogLine("surge node ready", tuple(fields)), started)
