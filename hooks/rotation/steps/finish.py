"""The ends of a rotation that worked, or that others made of it: marks and anchor go."""

from __future__ import annotations

from datetime import datetime

from hooks.rotation.checks.pre_delete import came_for
from hooks.rotation.cleanup.unused_nodes import reaps
from hooks.rotation.context import Rotation, View
from hooks.rotation.model.decision import SOON, Decision, Report, Step, Value
from hooks.rotation.model.durations import ZERO, format_go
from hooks.rotation.model.objects import ClaimState, Mode, Pool
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce
from hooks.rotation.reports import events
from hooks.rotation.state.annotations import attempt_over, clear, cooling, undecide
from hooks.rotation.state.lanes import in_lane
from hooks.rotation.steps.protect import name_successor, unprotect
from hooks.rotation.steps.start import NOT_GOVERNED


def stand_down(view: View) -> Decision:
    """The NodePool is being deleted: nothing starts and nothing is deleted; the marks go."""
    anchor, writes = view.pool.anchor, unprotect(view)
    return Decision(Step.STAND_DOWN, Reason.POOL_DELETING, claim=anchor, writes=writes)


def completed(view: View) -> Decision:
    """The candidate is gone after our drain."""
    changed = _outcome_changed(view)
    if changed is not None:
        return view.stop(changed)
    announce = events.completed(view)
    report = Report("rotation complete", _durations(view, announce), once=announce.name)
    return Decision(
        Step.COMPLETED,
        Reason.ROTATION_COMPLETED,
        claim=view.pool.anchor,
        writes=(*unprotect(view), announce),
        annotations=cooling(view.pool, view.governance.policy, view.now),
        reports=(report,),
        announcements=_without_successor(view),
    )


def vanished(view: View) -> Decision:
    """The candidate is gone, and its delete was never decided."""
    changed = _outcome_changed(view)
    if changed is not None:
        return view.stop(changed)
    announce = events.expired(view)
    return Decision(
        Step.VANISHED,
        Reason.ROTATION_EXPIRED,
        claim=view.pool.anchor,
        writes=(*unprotect(view), announce),
        annotations=clear(view.pool),
        reports=(Report("rotation expired", once=announce.name, warning=True),),
    )


def deleted_by_others(rotation: Rotation) -> Decision:
    """Somebody else deletes the candidate before our drain; the Event that counts it comes first."""
    announce = events.expired(rotation.view)
    over = rotation.patch(attempt_over(ClaimState.EXPIRED, rotation.now))
    return Decision(
        Step.DELETED_BY_OTHERS,
        Reason.ROTATION_EXPIRED,
        claim=rotation.claim.name,
        writes=(rotation.claim_precondition(), *unprotect(rotation.view), announce, over),
        annotations=clear(rotation.pool),
        reports=(Report("rotation expired", once=announce.name, warning=True),),
    )


def expired(rotation: Rotation) -> Decision:
    """What deleted-by-others began is taken up again; it was counted then."""
    return Decision(
        Step.EXPIRED,
        Reason.ROTATION_EXPIRED,
        claim=rotation.claim.name,
        writes=unprotect(rotation.view),
        annotations=clear(rotation.pool),
    )


def governance_lost(rotation: Rotation) -> Decision:
    """Nobody governs the pool any more: rolled back; a claim that failed before keeps its backoff."""
    claim, view = rotation.claim, rotation.view
    brought = any(came_for(other, claim) and not other.deleting for other in view.obs.claims)
    reaped = brought and rotation.surging and claim.state is ClaimState.PENDING
    if reaped and (view.kept is not None or view.pool.delete_decided):
        # As in a roll-back: the new node may go only once an answer has taken the placeholder away.
        return Decision(
            Step.GOVERNANCE_LOST,
            Reason.WITHDRAWING,
            claim=claim.name,
            writes=(rotation.patch(name_successor(rotation)),),
            annotations=undecide(view.pool),
            look_again=SOON,
        )
    reap = reaps(view.obs, claim, None) if reaped else ()
    traces = claim.started_at is not None or claim.surge_claim is not None
    in_flight = claim.state in {ClaimState.PENDING, ClaimState.DRAINING}
    mine = in_flight or (claim.state is None and traces)
    over = rotation.patch(attempt_over(None, rotation.now)) if mine else None
    why = NOT_GOVERNED[view.governance.kind]
    announce = events.governance_lost(view, claim, why)
    # The Event goes before the patch that takes away what it is named after.
    last = tuple(write for write in (announce, over) if write is not None)
    report = Report(
        "governance lost",
        (("why", why.value),),
        once=None if announce is None else announce.name,
        on_change=True,
        warning=True,
    )
    return Decision(
        Step.GOVERNANCE_LOST,
        Reason.GOVERNANCE_LOST,
        detail=why.value,
        claim=claim.name,
        writes=(rotation.claim_precondition(), *reap, *unprotect(view), *last),
        annotations=clear(rotation.pool),
        reports=(report,),
    )


def _outcome_changed(view: View) -> Reason | None:
    """The outcome guard: what is counted rests on the live pool saying what the request said."""
    live = view.reader.pool(view.pool.name)
    if live is None:
        return Reason.POOL_GONE
    return (
        None
        if _outcome(in_lane(live, view.pool.lane)) == _outcome(view.pool)
        else Reason.OUTCOME_CHANGED
    )


def _outcome(pool: Pool) -> tuple[str | None, str | None, bool, Mode]:
    return pool.anchor, pool.anchor_uid, pool.delete_decided, pool.mode


def _without_successor(view: View) -> tuple[Announce, ...]:
    """Told once more for a while: a claim may be gone before the pass after the one that died."""
    pool = view.pool
    since = pool.draining_at
    recent = isinstance(since, datetime) and view.now - since <= events.RECENT
    fallback = pool.mode is not Mode.SURGE and pool.anchor_uid is not None
    return (events.fell_back(view),) if fallback and recent else ()


def _durations(view: View, announce: Announce) -> tuple[tuple[str, Value], ...]:
    fields: list[tuple[str, Value]] = [("mode", view.pool.mode.value)]
    fields += [(phase, format_go(span)) for phase, span in announce.durations]
    if events.DRAIN in dict(announce.durations):
        total = sum((span for _, span in announce.durations), ZERO)
        fields.append(("total", format_go(total)))
    return tuple(fields)
