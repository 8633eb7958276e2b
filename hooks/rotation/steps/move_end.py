"""The steps that end a move and keep the old node.

As in a rollback, the end takes two syncs. The first withdraws the NodePool's decision to delete the old
NodeClaim, and begins the verification of the Pods that are still starting. Only once that is stored may the
second delete an empty successor, and remove the move's record.
"""

from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.cleanup.unused_nodes import unused_node_deletions
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY, Decision, Step
from hooks.rotation.model.moves import MoveState
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import UndoRestarts, Write
from hooks.rotation.move_context import Ending, MovingRotation, stored_ending
from hooks.rotation.state.annotations import (
    begin_verification,
    clear_delete_decision,
    clear_rotation,
    record_attempt_end,
)
from hooks.rotation.state.records import to_annotation
from hooks.rotation.steps.protect import unprotect
from hooks.rotation.steps.rollback import fail_attempt, postpone_attempt
from hooks.rotation.steps.way_back import uncordon_old_node

NOT_FAILURES: Final = frozenset(
    {
        Reason.FROZEN,
        Reason.HALTED,
        Reason.MODE_CHANGED,
        Reason.MOVE_NOT_PERMITTED,
        Reason.NO_LONGER_DUE,
        Reason.ON_HOLD,
        Reason.WAITING_AFTER_RETURN,
    }
)
"""The reasons after which the node is tried again without a back-off."""
_MAX_QUOTE_LENGTH: Final = 64


def stop_move(rotation: MovingRotation) -> Decision:
    """Record why the move ends, so that no further Pod is evicted, and reopen the old node."""
    reason, cause = rotation.ending or _ending_of(rotation)
    workloads = tuple(each.record for each in rotation.workloads) or rotation.move.workloads
    ended = replace(rotation.move, workloads=workloads, ended=reason.value, cause=cause, awaited="")
    withdrawal = _withdraw(rotation, ended, reason)
    record = rotation.patch({names.MOVE: to_annotation(ended)})
    return replace(withdrawal, detail=reason.value, writes=(record, *withdrawal.writes))


def withdraw_move(rotation: GovernedRotation) -> Decision:
    """Reopen the old node, and withdraw the decision to delete it."""
    return _withdraw(rotation, rotation.claim.progress, _ending_of(rotation).reason)


def _withdraw(rotation: GovernedRotation, move: MoveState, reason: Reason) -> Decision:
    annotations = clear_delete_decision(rotation.lane)
    if _leaves_pods_to_verify(move, reason):
        # Nothing sends these Pods back, so their failure must be noticed as after a drain. This response is
        # repeated until it is stored. The next one is not, because its sync removes the move's record.
        annotations |= begin_verification(rotation.lane, rotation.now)
    return Decision(
        Step.STOP_MOVE,
        Reason.WITHDRAWING,
        claim=rotation.claim.name,
        writes=_undo(rotation),
        annotations=annotations,
        resync_after=SHORT_RESYNC_DELAY,
    )


def end_move(rotation: GovernedRotation) -> Decision:
    """End the attempt of a move that has stopped or gone back. Healthy Pods stay where they are."""
    claim = rotation.claim
    pool = rotation.reader.pool(rotation.pool.name)
    if pool is None or pool.lane_of(claim.name).delete_decided:
        return rotation.view.stop(Reason.STATE_CHANGED)
    reason, cause = _ending_of(rotation)
    cleanup = unused_node_deletions(rotation.view.obs, claim, None)
    text = f"noderotation stopped moving the Pods and keeps the old node, because {cause}"
    if reason is Reason.MOVE_RETURNED:
        ending = _end_return(rotation, cleanup)
    elif reason in NOT_FAILURES:
        ending = postpone_attempt(rotation, reason, text, needs_successor=False)
    else:
        why = f"The move stopped, because {cause}"
        ending = fail_attempt(rotation, Step.END_MOVE, reason, text, cleanup, cause=why)
    annotations = dict(ending.annotations)
    if _leaves_pods_to_verify(claim.progress, reason):
        # The verification has not begun yet if a user or an earlier release has removed the decision.
        annotations |= begin_verification(rotation.lane, rotation.now)
    writes = (*_undo(rotation), *ending.writes)
    return replace(ending, step=Step.END_MOVE, writes=writes, annotations=annotations)


def _leaves_pods_to_verify(move: MoveState, reason: Reason) -> bool:
    if move.has_turned_back:
        return False
    # The next attempt follows as soon as the hold ends, and knows nothing of the Pods that have moved.
    if reason is Reason.ON_HOLD and move.moved_pods:
        return True
    # The verification makes the other nodes of a slow workload wait for its Pod.
    if any(each.is_left_to_start for each in move.workloads):
        return True
    return any(each.awaits_replacement for each in move.workloads)


def _end_return(rotation: GovernedRotation, cleanup: tuple[Write, ...]) -> Decision:
    # The NodeClaim gets no back-off, because the NodePool's `returns` annotation decides when it is retried.
    end_attempt = rotation.patch(record_attempt_end(None, rotation.now))
    return Decision(
        Step.END_MOVE,
        Reason.MOVE_RETURNED,
        claim=rotation.claim.name,
        writes=(*cleanup, *unprotect(rotation.view), end_attempt),
        annotations=clear_rotation(rotation.lane),
    )


def _undo(rotation: GovernedRotation) -> tuple[Write, ...]:
    restarts = UndoRestarts(rotation.claim.node_name, rotation.now)
    return (rotation.claim_precondition(), *uncordon_old_node(rotation), restarts)


def _ending_of(rotation: GovernedRotation) -> Ending:
    """Return the ending that the old NodeClaim records, or why its record cannot be used."""
    move = rotation.claim.move
    if ended := rotation.claim.progress.ended:
        return stored_ending(ended, rotation.claim.progress.cause)
    if isinstance(move, Malformed):
        value = repr(move.text[:_MAX_QUOTE_LENGTH])
        return Ending(
            Reason.MALFORMED_STATE, f"the annotation {names.MOVE} had the invalid value {value}"
        )
    if rotation.aborted:
        return Ending(rotation.abort_reason, rotation.abort_reason.traits.meaning)
    return Ending(
        Reason.MALFORMED_STATE, "an annotation that records the move was changed or removed"
    )
