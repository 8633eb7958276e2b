"""The steps that end a rotation after it has succeeded, or when it cannot continue.

A rotation cannot continue if someone else deletes the old NodeClaim or the NodePool, or if no
RotationPolicy applies any more. The steps remove the annotations and labels that the rotation set.
"""

from dataclasses import replace

from hooks import names
from hooks.rotation.checks.may_write.pre_delete import created_during_attempt
from hooks.rotation.cleanup.unused_nodes import unused_node_deletions
from hooks.rotation.context import Rotation, View
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY, Decision, LogLine, LogValue, Step
from hooks.rotation.model.durations import NEVER, ZERO, format_go_duration
from hooks.rotation.model.lane import Lane, Mode
from hooks.rotation.model.nodes import ClaimState, remains
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent, UndoRestarts, Write
from hooks.rotation.policy.governance import NOT_GOVERNED
from hooks.rotation.reports import events
from hooks.rotation.state.annotations import (
    clear_delete_decision,
    clear_rotation,
    record_attempt_end,
    record_rotation_success,
)
from hooks.rotation.steps.protect import record_successor, release, unprotect


def stand_down(view: View) -> Decision:
    """Undo the rotation's changes to Nodes, such as the cordon, because the NodePool is being deleted."""
    claim = view.claim
    writes: tuple[Write, ...] = ()
    # No later sync may come to undo a move's restarts.
    if remains(claim) and claim.has_begun_move:
        rotation = Rotation(view, claim)
        end_attempt = rotation.patch(record_attempt_end(None, view.now))
        writes = (
            rotation.claim_precondition(),
            UndoRestarts(claim.node_name, view.now),
            end_attempt,
        )
    writes += unprotect(view)
    # No rotation starts and no NodeClaim is deleted in a NodePool that is being deleted.
    return Decision(Step.STAND_DOWN, Reason.POOL_DELETING, claim=view.lane.anchor, writes=writes)


def completed(view: View) -> Decision:
    """Record a successful rotation, because the old NodeClaim that noderotation deleted is now gone."""
    changed = _outcome_changed(view)
    if changed is not None:
        return view.stop(changed)
    announce = events.completed_event(view)
    fields: list[tuple[str, LogValue]] = [("mode", view.lane.mode.value)]
    fields += [(phase, format_go_duration(span)) for phase, span in announce.durations]
    if events.DRAIN in dict(announce.durations):
        total = sum((span for _, span in announce.durations), ZERO)
        fields.append(("total", format_go_duration(total)))
    report = LogLine("rotation complete", tuple(fields), once=announce.name)
    policy = view.governance.policy
    # The successor stays protected during the verification. Its markers are removed as orphans afterwards.
    kept = view.lane.record.successor if policy else None
    released = (write for write in unprotect(view) if write.node != kept)
    return Decision(
        Step.COMPLETED,
        Reason.ROTATION_COMPLETED,
        claim=view.lane.anchor,
        writes=(*released, announce),
        annotations=record_rotation_success(view.lane, policy, view.now),
        reports=(report,),
        events=_fallback_events(view),
    )


def vanished(view: View) -> Decision:
    """End the rotation, because something other than noderotation has removed the old NodeClaim."""
    changed = _outcome_changed(view)
    if changed is not None:
        return view.stop(changed)
    # The NodeClaim is gone before noderotation decided to delete it, for example because Karpenter expired
    # the node. The outcome is counted as "expired" whatever the cause was.
    announce = events.expired_event(view)
    return Decision(
        Step.VANISHED,
        Reason.ROTATION_EXPIRED,
        claim=view.lane.anchor,
        writes=(*unprotect(view), announce),
        annotations=clear_rotation(view.lane),
        reports=(LogLine("rotation expired", once=announce.name, warning=True),),
    )


def deleted_by_others(rotation: Rotation) -> Decision:
    """End the rotation, because a user or another controller is deleting the old NodeClaim."""
    # The Event counts the outcome as "expired", whoever deleted the NodeClaim.
    announce = events.expired_event(rotation.view)
    end_attempt = rotation.patch(record_attempt_end(ClaimState.EXPIRED, rotation.now))
    return Decision(
        Step.DELETED_BY_OTHERS,
        Reason.ROTATION_EXPIRED,
        claim=rotation.claim.name,
        # Create the Event before marking the NodeClaim, so that a crash in between cannot lose the Event.
        writes=(*release(rotation), announce, end_attempt),
        annotations=clear_rotation(rotation.lane),
        reports=(LogLine("rotation expired", once=announce.name, warning=True),),
    )


def expired(rotation: Rotation) -> Decision:
    """Finish cleaning up after a user or another controller deleted the old NodeClaim during the rotation."""
    # An earlier sync (deleted_by_others) marked the NodeClaim `expired` and emitted the Event. This step
    # only releases the Nodes and ends the rotation.
    return Decision(
        Step.EXPIRED,
        Reason.ROTATION_EXPIRED,
        claim=rotation.claim.name,
        writes=unprotect(rotation.view),
        annotations=clear_rotation(rotation.lane),
    )


def governance_lost(rotation: Rotation) -> Decision:
    """Roll back the rotation, because no valid RotationPolicy applies to the NodePool any more."""
    claim = rotation.claim
    view = rotation.view
    if claim.state is ClaimState.DRAINING and claim.move is not None:
        # A moved Pod may have failed just before the deletion, so the move must end in its own way.
        return Decision(
            Step.GOVERNANCE_LOST,
            Reason.WITHDRAWING,
            claim=claim.name,
            writes=(rotation.patch({names.STATE: ClaimState.MOVING}),),
            resync_after=SHORT_RESYNC_DELAY,
        )
    has_new_node = any(
        created_during_attempt(other, claim) and not other.deleting for other in view.obs.all_claims
    )
    needs_cleanup = has_new_node and rotation.is_surge and claim.state is ClaimState.PENDING
    undo = (UndoRestarts(claim.node_name, view.now),) if claim.has_begun_move else ()
    if needs_cleanup and (view.kept_placeholder is not None or view.lane.delete_decided):
        # As in a rollback, the new node may be deleted only after a hook response has removed the
        # placeholder Pod.
        return Decision(
            Step.GOVERNANCE_LOST,
            Reason.WITHDRAWING,
            claim=claim.name,
            writes=(rotation.patch(record_successor(rotation)),),
            annotations=clear_delete_decision(view.lane),
            resync_after=SHORT_RESYNC_DELAY,
        )
    cleanup = unused_node_deletions(view.obs, claim, None) if needs_cleanup else ()
    has_leftovers = claim.started_at < NEVER or claim.surge_claim is not None
    # A NodeClaim that is `failed` from an earlier attempt keeps that state, so its retry delay still
    # applies.
    in_flight = claim.state in {ClaimState.PENDING, ClaimState.DRAINING}
    needs_reset = in_flight or claim.has_begun_move or (claim.state is None and has_leftovers)
    reason = NOT_GOVERNED[view.governance.kind]
    writes = release(rotation, (*undo, *cleanup))
    report = LogLine("governance lost", (("why", reason.value),), on_change=True, warning=True)
    # Create the Event first, because the patch removes the timestamp that the Event's name is based on.
    if event := events.governance_lost_event(view, claim, reason):
        writes += (event,)
        report = replace(report, once=event.name)
    if needs_reset:
        writes += (rotation.patch(record_attempt_end(None, rotation.now)),)
    return Decision(
        Step.GOVERNANCE_LOST,
        Reason.GOVERNANCE_LOST,
        detail=reason.value,
        claim=claim.name,
        writes=writes,
        annotations=clear_rotation(rotation.lane),
        reports=(report,),
    )


def _outcome_changed(view: View) -> Reason | None:
    """Return a reason to stop the sync if the request's NodePool is out of date, or None if it is current.

    The request is out of date if the API server shows that the NodePool is gone, or that rotation
    annotations such as ``active-rotation`` have changed.
    """
    # Compare the request with the API server, so that a stale request cannot count a rotation as completed
    # or expired.
    current = view.reader.pool(view.pool.name)
    if current is None:
        return Reason.POOL_GONE
    is_same = _rotation_state(current.lane(view.lane.number)) == _rotation_state(view.lane)
    return None if is_same else Reason.OUTCOME_CHANGED


def _rotation_state(lane: Lane) -> tuple[str | None, str | None, bool, Mode]:
    return lane.anchor, lane.anchor_uid, lane.delete_decided, lane.mode


def _fallback_events(view: View) -> tuple[EmitEvent, ...]:
    """Return the Event that reports that noderotation deleted the old node without waiting for a new node.

    Return ``()`` if the rotation did wait, or if the deletion is older than ``EVENT_REPEAT_PERIOD``.
    """
    # The sync that deleted the old NodeClaim may have crashed before it emitted this Event, and the
    # NodeClaim may be gone by the next sync. The Event is therefore attempted again when the rotation
    # completes.
    lane = view.lane
    recent = view.now - lane.draining_at <= events.EVENT_REPEAT_PERIOD
    fallback = lane.mode is not Mode.SURGE and lane.anchor_uid is not None
    return (events.deleted_without_successor_event(view),) if fallback and recent else ()
