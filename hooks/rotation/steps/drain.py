"""From the decided delete to the drain: the claim is taken, deleted, and drained by Karpenter."""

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
"""What a claim says from right before its delete on."""


def delete(rotation: GovernedRotation) -> Decision:
    """The successor stands: the candidate is taken and deleted, and the placeholder goes.

    It goes now, and not at the end: Karpenter provisions for the Pods of a node that is being deleted
    at once and knows no preemption, so that a placeholder which stays makes it bring one more node.
    """
    return Decision(
        Step.DELETE,
        Reason.DRAIN_STARTED,
        claim=rotation.claim.name,
        writes=(*protect_host(rotation), rotation.patch(TAKEN), rotation.deletion()),
        reports=_drain_started(rotation),
    )


def delete_without_successor(rotation: GovernedRotation) -> Decision:
    """A fallback whose time has come: the same two guarded writes, and nobody to wait for."""
    claim = rotation.claim
    line = selected(rotation, claim, rotation.pool.mode)
    risk = pinned(rotation.reader.pods_on(claim.node_name))
    warned = (
        (of_attempt(rotation.pool, claim, names.PODS_MAY_WAIT, risk, rotation.now),) if risk else ()
    )
    return Decision(
        Step.DELETE_WITHOUT_SUCCESSOR,
        Reason.FORCEFUL_FALLBACK if rotation.pool.mode is Mode.FALLBACK else Reason.DRAIN_STARTED,
        claim=claim.name,
        writes=(rotation.patch(TAKEN), rotation.deletion()),
        reports=(line, *_drain_started(rotation)),
        announcements=(fell_back(rotation.view), *warned),
    )


def resume_delete(rotation: GovernedRotation) -> Decision:
    """The claim was taken, and a crash came before its delete: that is sent again.

    Where the word that it is decided has been lost, that is persisted first.
    """
    if rotation.pool.delete_decided:
        return Decision(
            Step.RESUME_DELETE,
            Reason.DRAIN_STARTED,
            claim=rotation.claim.name,
            writes=(*protect_host(rotation), rotation.deletion()),
            reports=_drain_started(rotation),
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
    """Before the delete nothing drains, so what no longer holds takes a taken claim back."""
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
    """A fallback that no longer may: nothing was deleted, and nothing will be."""
    taken = rotation.is_state(ClaimState.DRAINING)
    back: Write = rotation.patch({names.STATE: None}) if taken else rotation.claim_precondition()
    refusal = rotation.refusal if taken else None
    return Decision(
        Step.WITHDRAW_FALLBACK,
        Reason.FALLBACK_WITHDRAWN,
        detail=refusal.value if refusal is not None else "",
        claim=rotation.claim.name,
        writes=(back, *unprotect(rotation.view)),
        annotations=clear(rotation.pool),
    )


def draining(rotation: Rotation) -> Decision:
    """Karpenter drains; the pool's turn stays taken, however long it takes."""
    claim, pool, now = rotation.claim, rotation.pool, rotation.now
    since = claim.deleting_since or now
    grace = claim.termination_grace_period
    bound = (grace if isinstance(grace, timedelta) else UNSET_GRACE) + BUFFER
    stuck = now - since > bound
    lines, events = told_of_drain(rotation, since, stuck=stuck)
    if not rotation.surging and now - since <= RECENT:
        # The pass that deleted it may have died before it could say so.
        events = (fell_back(rotation.view), *events)
    return Decision(
        Step.DRAINING,
        Reason.DRAIN_STUCK if stuck else Reason.DRAINING,
        claim=claim.name,
        writes=_labelled_host(rotation),
        annotations={} if pool.delete_decided else decide_delete(pool, None, since),
        look_again=RESYNC if stuck else look_again(now, shifted(since, bound)),
        reports=lines,
        announcements=events,
    )


def _labelled_host(rotation: Rotation) -> tuple[Write, ...]:
    """The successor's freeze, if no label relates it: a Go controller's rotation has none.

    Once the candidate is gone nothing else would lead to that Node any more.
    """
    host = rotation.view.seen(rotation.claim.surge_claim)
    return protect(rotation, host.node_name) if host is not None else ()


def _drain_started(rotation: GovernedRotation) -> tuple[Report, ...]:
    """The lines that are due when the candidate's delete has landed."""
    mode: tuple[str, Value] = ("mode", rotation.pool.mode.value)
    node: tuple[str, Value] = ("node", rotation.claim.node_name)
    started = Report("drain started", (node, mode))
    if not rotation.surging:
        return (started,)
    host = rotation.host
    wait: list[tuple[str, Value]] = [("node", host.name)] if host is not None else []
    if rotation.pool.surge_wait:
        wait.append(("wait", rotation.pool.surge_wait))
    return (Report("surge node ready", tuple(wait)), started)
