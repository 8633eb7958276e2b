"""The steps of a surge that wait for the successor node, up to the decision to delete the old node."""

from __future__ import annotations

from datetime import datetime, timedelta

from hooks import names
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import POLL, SOON, Decision, Report, Step, Value, look_again
from hooks.rotation.model.durations import elapsed, format_go, format_stamp, shifted
from hooks.rotation.model.objects import Claim, ClaimState, Mode
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce, Write
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reports.events import RECENT, started
from hooks.rotation.reports.slow_surge import delays, unusual_from
from hooks.rotation.state.annotations import decide_delete, holding, undecide
from hooks.rotation.state.workloads import workloads_on
from hooks.rotation.steps.placeholder import listed, refused_from
from hooks.rotation.steps.protect import (
    name_successor,
    note_freeze,
    protect,
    protect_host,
    ruled_out,
)
from hooks.rotation.successor.fit import Cause


def await_successor(rotation: GovernedRotation) -> Decision:
    """Protect and cordon the old node, create or keep the placeholder Pod, and wait for a successor node.

    Every sync also restores missing annotations on the NodeClaim, such as ``state: pending``. If the policy
    has ``cordon: WhenReady``, the cordon is delayed until the successor node is ready.
    """
    claim, now, view = rotation.claim, rotation.now, rotation.view
    started_at = rotation.started_at or now
    rejection = ruled_out(rotation)
    writes = _update_claim(rotation, has_host=rejection is None) + _protect_old_node(rotation)
    writes += protect_host(rotation) if rejection is None else (rejection,)
    placeholder = listed(rotation, settled=not writes and not view.strays.writes)
    if placeholder.refused:
        return view.stop(placeholder.reason)
    reason, detail = placeholder.reason, placeholder.detail
    if view.frozen and rotation.runs:
        # The placeholder Pod is running, so only the freeze blocks the drain.
        reason = Reason.FROZEN
    elif placeholder.placeholder is not None and rotation.objection is not None:
        reason, detail = rotation.objection.reason, rotation.objection.detail
    frozen_until = view.pool.freeze if isinstance(view.pool.freeze, datetime) else None
    resync_times = (
        _after_timeout(rotation, started_at),
        refused_from(rotation),
        frozen_until,
        now + POLL if detail else None,
        unusual_from(rotation, reason, started_at),
    )
    start_events, lines = _report_start(rotation, started_at)
    delay_lines, warnings = delays(rotation, reason, detail, started_at)
    creation_pending = (
        view.pod is None and placeholder.placeholder is None and not view.frozen and not detail
    )
    return Decision(
        Step.AWAIT_SUCCESSOR,
        reason,
        detail,
        claim=claim.name,
        writes=writes,
        placeholder=placeholder.placeholder,
        look_again=SOON if creation_pending else look_again(now, *resync_times),
        reports=(*lines, *delay_lines, *placeholder.reports),
        announcements=(*placeholder.announcements, *start_events, *warnings),
    )


def _protect_old_node(rotation: GovernedRotation) -> tuple[Write, ...]:
    """Return the write that protects the old node and keeps the placeholder Pod off that node.

    Normally the node is cordoned at once. With ``cordon: WhenReady``, the node gets the ``avoid`` label
    instead, and is cordoned only once the successor node is ready.
    """
    claim = rotation.claim
    if rotation.policy.cordon_at_once:
        return protect(rotation, claim.node_name, cordon=True)
    ready = rotation.runs and not rotation.view.frozen and rotation.unready is None
    cordon = ready or rotation.awaits_handover
    return protect(rotation, claim.node_name, cordon=cordon, avoid=Cause.CANDIDATE.value)


def decide_to_delete(rotation: GovernedRotation) -> Decision:
    """Record on the NodePool that the old NodeClaim will be deleted, because the successor node is ready.

    A later sync deletes the NodeClaim, once its request shows that this decision has been persisted.
    """
    started_at = rotation.started_at
    change = name_successor(rotation)
    # Reserve the workloads again, because Pods may have arrived between the start and the cordon.
    reserved = holding(rotation.pool, workloads_on(rotation.reader, rotation.claim.node_name))
    start_events, lines = (
        _report_start(rotation, started_at) if started_at is not None else ((), ())
    )
    return Decision(
        Step.DECIDE_DELETE,
        Reason.SURGE_READY,
        claim=rotation.claim.name,
        writes=((rotation.patch(change),) if change else ()) + protect_host(rotation),
        annotations=decide_delete(rotation.pool, started_at, rotation.now) | reserved,
        placeholder=rotation.view.kept,
        reports=lines,
        announcements=start_events,
    )


def wait_again(rotation: GovernedRotation) -> Decision:
    """Cancel the decision to delete the old NodeClaim, because its conditions are no longer met.

    The surge goes back to waiting, provided that the NodeClaim is still ``pending`` on the API server.
    """
    return _cancel_delete_decision(rotation, Step.WAIT_AGAIN, _cancel_reason(rotation))


def begin_again(rotation: GovernedRotation) -> Decision:
    """Restart a surge whose NodeClaim lost its ``state`` annotation after the decision to delete it.

    This happens when the RotationPolicy stops applying to the NodePool and returns before the rollback is
    complete.
    """
    return _cancel_delete_decision(rotation, Step.BEGIN_AGAIN, Reason.RETRYING)


def _cancel_delete_decision(rotation: GovernedRotation, step: Step, reason: Reason) -> Decision:
    """Return the decision that removes the record of the planned deletion from the NodePool.

    The sync stops instead if the API server shows that the NodeClaim is gone, is being deleted, or has
    another state than in the request.
    """
    claim = rotation.claim
    current = rotation.reader.claim(claim.name)
    if current is None or (current.uid, current.state, current.deleting) != (
        claim.uid,
        claim.state,
        False,
    ):
        return rotation.view.stop(Reason.STATE_CHANGED)
    return Decision(
        step,
        reason,
        claim=claim.name,
        annotations=undecide(rotation.pool),
        placeholder=listed(rotation, settled=False).placeholder,
        look_again=SOON,
    )


def _cancel_reason(rotation: GovernedRotation) -> Reason:
    if rotation.view.frozen:
        return Reason.FROZEN
    if rotation.aborted:
        return Reason.ABORTED
    return rotation.unready or Reason.STATE_CHANGED


def _update_claim(rotation: GovernedRotation, *, has_host: bool) -> tuple[Write, ...]:
    """Return the patch that updates the old NodeClaim's annotations while the surge waits, if any differ.

    ``has_host`` is False if the placeholder Pod's Node has just been rejected as the successor. The
    ``surge-claim`` annotation is removed in that case.
    """
    claim = rotation.claim
    # A freeze delays the attempt only if there is no placeholder Pod. Karpenter provisions a node for an
    # existing Pod even during a freeze.
    changes = note_freeze(rotation) if rotation.view.pod is None else {}
    if claim.state is None:
        changes[names.STATE] = ClaimState.PENDING
    if rotation.started_at is None:
        changes[names.STARTED_AT] = format_stamp(rotation.now)
    if not has_host:
        changes |= {names.SURGE_CLAIM: None} if claim.surge_claim else {}
    elif claim.state is not None:
        # An attempt that inherits a placeholder Pod records its successor one sync after reporting its
        # start.
        changes |= name_successor(rotation)
    return (rotation.patch(changes),) if changes else ()


def selected(
    rotation: GovernedRotation, claim: Claim, mode: Mode, start_event: Announce | None = None
) -> Report:
    """Return the "candidate selected" log line, which reports the NodeClaim chosen for rotation.

    If ``start_event`` is given, the line is logged only by the sync that creates that Event.
    """
    due = deadline(claim)
    fields: list[tuple[str, Value]] = [
        ("mode", mode.value),
        ("age", format_go(elapsed(claim.created, rotation.now))),
    ]
    if due is not None:
        fields.append(("deadline", format_stamp(due)))
    once = None if start_event is None else start_event.name
    return Report("candidate selected", tuple(fields), once=once)


def _report_start(
    rotation: GovernedRotation, at: datetime
) -> tuple[tuple[Announce, ...], tuple[Report, ...]]:
    """Return the Event and the log line that report the start of the attempt, or two empty tuples.

    An earlier sync may have crashed before it emitted the Event. Syncs therefore try again for a limited
    time, until the successor is recorded on the NodeClaim.
    """
    claim = rotation.claim
    started_earlier = rotation.started_at is None and rotation.view.pod is not None
    under_way = claim.state is not None and (claim.surge_claim is not None or started_earlier)
    if under_way or rotation.now - at > RECENT:
        return (), ()
    start_event = started(rotation.view, claim, at)
    return (start_event,), (selected(rotation, claim, Mode.SURGE, start_event),)


def _after_timeout(rotation: GovernedRotation, started_at: datetime) -> datetime:
    # An attempt times out only when it is strictly older than readyTimeout, so add one second.
    return shifted(started_at, rotation.policy.ready_timeout + timedelta(seconds=1))
