"""A surge from its anchor until the delete is decided: it waits for the successor."""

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
    """The claim's state, its Node's freeze and cordon re-asserted; the placeholder made or kept."""
    claim, now, view = rotation.claim, rotation.now, rotation.view
    began = rotation.started_at or now
    unfit = ruled_out(rotation)
    writes = _taken_up(rotation, has_host=unfit is None) + _closed(rotation)
    writes += protect_host(rotation) if unfit is None else (unfit,)
    shown = listed(rotation, settled=not writes and not view.strays.writes)
    if shown.refused:
        return view.stop(shown.reason)
    why, detail = shown.reason, shown.detail
    if view.frozen and rotation.runs:
        # The successor is up, and what holds the drain back is the freeze alone.
        why = Reason.FROZEN
    elif shown.placeholder is not None and rotation.objection is not None:
        why, detail = rotation.objection.reason, rotation.objection.detail
    until = view.pool.freeze if isinstance(view.pool.freeze, datetime) else None
    edges = (
        _after_timeout(rotation, began),
        refused_from(rotation),
        until,
        now + POLL if detail else None,
        unusual_from(rotation, why, began),
    )
    begins, lines = _beginning(rotation, began)
    told, warnings = delays(rotation, why, detail, began)
    waits = view.pod is None and shown.placeholder is None and not view.frozen and not detail
    return Decision(
        Step.AWAIT_SUCCESSOR,
        why,
        detail,
        claim=claim.name,
        writes=writes,
        placeholder=shown.placeholder,
        look_again=SOON if waits else look_again(now, *edges),
        reports=(*lines, *told, *shown.reports),
        announcements=(*shown.announcements, *begins, *warnings),
    )


def _closed(rotation: GovernedRotation) -> tuple[Write, ...]:
    """The candidate's marks; where the cordon is put off, a label keeps the placeholder away."""
    claim = rotation.claim
    if rotation.policy.cordon_at_once:
        return protect(rotation, claim.node_name, cordon=True)
    ready = rotation.runs and not rotation.view.frozen and rotation.unready is None
    cordon = ready or rotation.awaits_handover
    return protect(rotation, claim.node_name, cordon=cordon, avoid=Cause.CANDIDATE.value)


def decide_to_delete(rotation: GovernedRotation) -> Decision:
    """The successor is up; that the delete is decided is persisted first, and a pass later it is sent."""
    began = rotation.started_at
    change = name_successor(rotation)
    # Pods may have come between the anchor and the cordon.
    held = holding(rotation.pool, workloads_on(rotation.reader, rotation.claim.node_name))
    begins, lines = _beginning(rotation, began) if began is not None else ((), ())
    return Decision(
        Step.DECIDE_DELETE,
        Reason.SURGE_READY,
        claim=rotation.claim.name,
        writes=((rotation.patch(change),) if change else ()) + protect_host(rotation),
        annotations=decide_delete(rotation.pool, began, rotation.now) | held,
        placeholder=rotation.view.kept,
        reports=lines,
        announcements=begins,
    )


def wait_again(rotation: GovernedRotation) -> Decision:
    """Decided, but no longer fit to be drained: back to waiting, if the claim still waits."""
    return _undecided(rotation, Step.WAIT_AGAIN, _why_not(rotation))


def begin_again(rotation: GovernedRotation) -> Decision:
    """Governance was lost and came back while the delete was decided: the surge begins anew."""
    return _undecided(rotation, Step.BEGIN_AGAIN, Reason.RETRYING)


def _undecided(rotation: GovernedRotation, step: Step, why: Reason) -> Decision:
    claim = rotation.claim
    live = rotation.reader.claim(claim.name)
    if live is None or (live.uid, live.state, live.deleting) != (claim.uid, claim.state, False):
        return rotation.view.stop(Reason.STATE_CHANGED)
    return Decision(
        step,
        why,
        claim=claim.name,
        annotations=undecide(rotation.pool),
        placeholder=listed(rotation, settled=False).placeholder,
        look_again=SOON,
    )


def _why_not(rotation: GovernedRotation) -> Reason:
    if rotation.view.frozen:
        return Reason.FROZEN
    if rotation.aborted:
        return Reason.ABORTED
    return rotation.unready or Reason.STATE_CHANGED


def _taken_up(rotation: GovernedRotation, *, has_host: bool) -> tuple[Write, ...]:
    """What the claim has to say while its surge waits."""
    claim = rotation.claim
    # A placeholder that is there brings its node under a freeze as well.
    changes = note_freeze(rotation) if rotation.view.pod is None else {}
    if claim.state is None:
        changes[names.STATE] = ClaimState.PENDING
    if rotation.started_at is None:
        changes[names.STARTED_AT] = format_stamp(rotation.now)
    if not has_host:
        changes |= {names.SURGE_CLAIM: None} if claim.surge_claim else {}
    elif claim.state is not None:
        # One that takes over a placeholder names its successor a pass after its beginning is told.
        changes |= name_successor(rotation)
    return (rotation.patch(changes),) if changes else ()


def selected(
    rotation: GovernedRotation, claim: Claim, mode: Mode, begins: Announce | None = None
) -> Report:
    """The line that says which node's turn it is; with an Event that it begins, as often as that."""
    due = deadline(claim)
    fields: list[tuple[str, Value]] = [
        ("mode", mode.value),
        ("age", format_go(elapsed(claim.created, rotation.now))),
    ]
    if due is not None:
        fields.append(("deadline", format_stamp(due)))
    once = None if begins is None else begins.name
    return Report("candidate selected", tuple(fields), once=once)


def _beginning(
    rotation: GovernedRotation, at: datetime
) -> tuple[tuple[Announce, ...], tuple[Report, ...]]:
    """That the attempt began: until its successor is named, a pass may have died before it said so."""
    claim = rotation.claim
    since_long = rotation.started_at is None and rotation.view.pod is not None
    under_way = claim.state is not None and (claim.surge_claim is not None or since_long)
    if under_way or rotation.now - at > RECENT:
        return (), ()
    begins = started(rotation.view, claim, at)
    return (begins,), (selected(rotation, claim, Mode.SURGE, begins),)


def _after_timeout(rotation: GovernedRotation, began: datetime) -> datetime:
    # Strictly older than readyTimeout counts, hence the second.
    return shifted(began, rotation.policy.ready_timeout + timedelta(seconds=1))
