"""The rotation steps that delete the old NodeClaim and wait for Karpenter to drain its Node.

These steps run after the decision to delete has been recorded on the NodePool. The NodeClaim is first
marked ``draining`` and then deleted. Until it is deleted, the decision can still be cancelled.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.context import GovernedRotation, Rotation
from hooks.rotation.model.decision import (
    RESYNC,
    SOON,
    Decision,
    Report,
    Step,
    Value,
    look_again,
)
from hooks.rotation.model.durations import shifted
from hooks.rotation.model.objects import ClaimState, Mode
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Write
from hooks.rotation.policy.schedule import BUFFER, UNSET_GRACE
from hooks.rotation.reports.events import RECENT, fell_back, of_attempt
from hooks.rotation.reports.stuck_drain import told_of_drain
from hooks.rotation.state.annotations import Changes, clear, decide_delete, undecide
from hooks.rotation.steps.placeholder import listed
from hooks.rotation.steps.protect import protect, protect_host, unprotect
from hooks.rotation.steps.wait import selected
from hooks.rotation.successor.caveats import pinned

TAKEN: Final[Changes] = {names.STATE: ClaimState.DRAINING}
"""The annotation change that marks a NodeClaim ``draining`` just before noderotation deletes it."""


def delete(rotation: GovernedRotation) -> Decision:
    """Delete the old NodeClaim and the placeholder Pod, because the successor node is ready.

    The NodeClaim is marked ``draining`` first. The placeholder Pod is removed at this point, not at the end
    of the drain. Karpenter immediately provisions capacity for the Pods of a node that is being deleted,
    and does not consider preemption. If the placeholder Pod stayed, Karpenter would launch an extra node.
    """
    return Decision(
        Step.DELETE,
        Reason.DRAIN_STARTED,
        claim=rotation.claim.name,
        writes=(*protect_host(rotation), rotation.patch(TAKEN), rotation.deletion()),
        reports=_drain_started_lines(rotation),
    )


def delete_without_successor(rotation: GovernedRotation) -> Decision:
    """Delete the old NodeClaim without waiting for a successor node (forceful fallback or Recreate).

    As in a surge, the NodeClaim is marked ``draining`` first, and both writes are checked against the API
    server just before they are sent.
    """
    claim = rotation.claim
    selected_line = selected(rotation, claim, rotation.pool.mode)
    risk = pinned(rotation.reader.pods_on(claim.node_name))
    warnings = (
        (of_attempt(rotation.pool, claim, names.PODS_MAY_WAIT, risk, rotation.now),) if risk else ()
    )
    return Decision(
        Step.DELETE_WITHOUT_SUCCESSOR,
        Reason.FORCEFUL_FALLBACK if rotation.pool.mode is Mode.FALLBACK else Reason.DRAIN_STARTED,
        claim=claim.name,
        writes=(rotation.patch(TAKEN), rotation.deletion()),
        reports=(selected_line, *_drain_started_lines(rotation)),
        announcements=(fell_back(rotation.view), *warnings),
    )


def resume_delete(rotation: GovernedRotation) -> Decision:
    """Delete a NodeClaim that an interrupted sync marked ``draining`` but did not delete.

    If the NodePool's ``active-rotation-state`` annotation has been lost, this sync only restores the
    annotation, and a later sync deletes the NodeClaim.
    """
    if rotation.pool.delete_decided:
        return Decision(
            Step.RESUME_DELETE,
            Reason.DRAIN_STARTED,
            claim=rotation.claim.name,
            writes=(*protect_host(rotation), rotation.deletion()),
            reports=_drain_started_lines(rotation),
            announcements=() if rotation.surging else (fell_back(rotation.view),),
        )
    return Decision(
        Step.RESUME_DELETE,
        Reason.DECISION_RESTORED,
        claim=rotation.claim.name,
        annotations=decide_delete(rotation.pool, rotation.started_at, rotation.now),
        placeholder=rotation.view.kept,
        look_again=SOON,
    )


def step_back(rotation: GovernedRotation) -> Decision:
    """Return the NodeClaim from ``draining`` to ``pending``, because it may no longer be deleted.

    The NodeClaim has not been deleted, so no Pod has been evicted and the surge can safely wait again.
    """
    return Decision(
        Step.STEP_BACK,
        rotation.refusal or Reason.STATE_CHANGED,
        claim=rotation.claim.name,
        writes=(rotation.patch({names.STATE: ClaimState.PENDING}),),
        annotations=undecide(rotation.pool),
        placeholder=listed(rotation, settled=False).placeholder,
        look_again=SOON,
    )


def withdraw_fallback(rotation: GovernedRotation) -> Decision:
    """Cancel a forceful fallback or Recreate rotation that is no longer allowed, and keep the old node."""
    marked_draining = rotation.is_state(ClaimState.DRAINING)
    reset: Write = (
        rotation.patch({names.STATE: None}) if marked_draining else rotation.claim_precondition()
    )
    refusal = rotation.refusal if marked_draining else None
    return Decision(
        Step.WITHDRAW_FALLBACK,
        Reason.FALLBACK_WITHDRAWN,
        detail=refusal.value if refusal is not None else "",
        claim=rotation.claim.name,
        writes=(reset, *unprotect(rotation.view)),
        annotations=clear(rotation.pool),
    )


def draining(rotation: Rotation) -> Decision:
    """Wait for Karpenter to drain the old node, and keep the lane occupied however long that takes.

    The drain is reported as stuck once it exceeds the NodeClaim's termination grace period plus a margin.
    """
    claim, pool, now = rotation.claim, rotation.pool, rotation.now
    since = claim.deleting_since or now
    grace = claim.termination_grace_period
    max_drain_time = (grace if isinstance(grace, timedelta) else UNSET_GRACE) + BUFFER
    stuck = now - since > max_drain_time
    lines, events = told_of_drain(rotation, since, stuck=stuck)
    if not rotation.surging and now - since <= RECENT:
        # The sync that deleted the NodeClaim may have crashed before it emitted this Event.
        events = (fell_back(rotation.view), *events)
    return Decision(
        Step.DRAINING,
        Reason.DRAIN_STUCK if stuck else Reason.DRAINING,
        claim=claim.name,
        writes=_label_successor(rotation),
        annotations={} if pool.delete_decided else decide_delete(pool, None, since),
        look_again=RESYNC if stuck else look_again(now, shifted(since, max_drain_time)),
        reports=lines,
        announcements=events,
    )


def _label_successor(rotation: Rotation) -> tuple[Write, ...]:
    """Return the write that protects and labels the successor node, or nothing if that is already done.

    A rotation that the original Go controller started has no ``surge-for`` label on its Nodes. Once the old
    NodeClaim is gone, that label is the only way to find the successor node and remove its protection.
    """
    successor = rotation.view.seen(rotation.claim.surge_claim)
    return protect(rotation, successor.node_name) if successor is not None else ()


def _drain_started_lines(rotation: GovernedRotation) -> tuple[Report, ...]:
    """Return the log lines to write after the old NodeClaim has been deleted."""
    mode: tuple[str, Value] = ("mode", rotation.pool.mode.value)
    node: tuple[str, Value] = ("node", rotation.claim.node_name)
    started = Report("drain started", (node, mode))
    if not rotation.surging:
        return (started,)
    host = rotation.host
    fields: list[tuple[str, Value]] = [("node", host.name)] if host is not None else []
    if rotation.pool.surge_wait:
        fields.append(("wait", rotation.pool.surge_wait))
    return (Report("surge node ready", tuple(fields)), started)
