"""An attempt that fails, and what comes after it: rolled back, then tried again or left to rest."""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.checks.pre_delete import in_the_way
from hooks.rotation.cleanup.unused_nodes import is_contested, reaps
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import SOON, Decision, Report, Step, Value
from hooks.rotation.model.durations import format_go, format_stamp, shifted
from hooks.rotation.model.objects import ClaimState, Malformed, Mode, StartBlocker
from hooks.rotation.model.reader import Unanswered
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce, Write
from hooks.rotation.policy.schedule import backoff
from hooks.rotation.reports import events
from hooks.rotation.reports.events import RECENT, of_attempt, started
from hooks.rotation.state.annotations import Changes, attempt_over, clear
from hooks.rotation.state.workloads import WorkloadReservation
from hooks.rotation.steps.placeholder import refused_from
from hooks.rotation.steps.protect import name_successor, note_freeze, unprotect
from hooks.rotation.steps.wait import selected
from hooks.rotation.successor.headroom import short_of

ABORTED: Final = "aborted by an operator"
UNREADABLE_COUNT: Final = 4
"""What an unreadable retry-count counts as: the longest backoff (8 times)."""
HIGHEST_COUNT: Final = 999_999
"""Where counting ends; the backoff's cap is long reached."""


def roll_back(rotation: GovernedRotation) -> Decision:
    """The surge took too long, or an operator aborted it: first its placeholder goes, then the rest."""
    claim = rotation.claim
    late = Reason.FROZEN if _was_frozen(rotation) else Reason.ROTATION_FAILED
    why = Reason.ABORTED if rotation.aborted else late
    if rotation.view.kept is not None or (
        not rotation.aborted and is_contested(rotation.view.obs, claim)
    ):
        change = name_successor(rotation) if claim.surge_claim is None else {}
        change |= note_freeze(rotation)
        return Decision(
            Step.ROLL_BACK,
            Reason.WITHDRAWING,
            why.value,
            claim.name,
            writes=(rotation.patch(change),) if change else (),
            look_again=SOON,
        )
    if why is Reason.FROZEN:
        text = f"{names.FREEZE} held the surge beyond readyTimeout; it begins anew after the freeze"
        return _postponed(rotation, why, text)
    hold = _held_by(rotation) if claim.surge_claim and not rotation.aborted else None
    if hold is not None:
        text = f"{hold.worded}, beyond readyTimeout; the surge begins anew when that is free"
        return _postponed(rotation, Reason.WORKLOAD_BUSY, text)
    waited = format_go(rotation.policy.ready_timeout)
    text = ABORTED if rotation.aborted else f"no successor was ready within {waited}"
    return _failure(
        rotation, Step.ROLL_BACK, why, text, reaps(rotation.view.obs, claim, rotation.policy)
    )


def abort_fallback(rotation: GovernedRotation) -> Decision:
    """A failure like a timeout, or the next pass would begin the fallback anew."""
    return _failure(rotation, Step.ABORT_FALLBACK, Reason.ABORTED, ABORTED)


def retry(rotation: GovernedRotation) -> Decision:
    """A failed claim's turn again: it waits for a successor anew, from now on."""
    uncounted = _uncounted(rotation) or ()
    changes: Changes = {
        names.STATE: ClaimState.PENDING,
        names.STARTED_AT: format_stamp(rotation.now),
    }
    begins = started(rotation.view, rotation.claim, rotation.now)
    return Decision(
        Step.RETRY,
        Reason.RETRYING,
        claim=rotation.claim.name,
        writes=(rotation.claim_precondition(), *uncounted[:1], rotation.patch(changes)),
        placeholder=rotation.view.kept,
        look_again=SOON,
        reports=(*uncounted[1:], selected(rotation, rotation.claim, Mode.SURGE, begins)),
        announcements=(begins,),
    )


def rest(rotation: GovernedRotation) -> Decision:
    """A failed claim that has to wait lets the pool go on; the pause after a failure is never voided."""
    claim, last = rotation.claim, rotation.pool.last_failure_at
    uncounted = _uncounted(rotation) or ()
    annotations = clear(rotation.pool)
    failed_at = claim.failed_at
    if isinstance(failed_at, datetime) and not isinstance(last, Malformed):
        # One that lies ahead of the clock must not shut the gate of the whole pool.
        past = min(failed_at, rotation.now)
        latest = past if last is None else max(past, last)
        if latest != last:
            annotations[names.LAST_FAILURE_AT] = format_stamp(latest)
    blocker = rotation.retry_blocker or StartBlocker(Reason.BACKING_OFF)
    return Decision(
        Step.REST,
        blocker.reason,
        claim=claim.name,
        writes=(rotation.claim_precondition(), *unprotect(rotation.view), *uncounted[:1]),
        annotations=annotations,
        reports=uncounted[1:],
    )


def _failure(
    rotation: GovernedRotation, step: Step, why: Reason, text: str, reap: tuple[Write, ...] = ()
) -> Decision:
    claim = rotation.claim
    count = claim.retry_count if isinstance(claim.retry_count, int) else UNREADABLE_COUNT
    retry_count = min(count + 1, HIGHEST_COUNT)
    announce = events.failed(rotation.view, claim, retry_count, text)
    over = attempt_over(ClaimState.FAILED, rotation.now) | {names.RETRY_COUNT: str(retry_count)}
    if not _got_no_node(rotation):
        over[names.OTHER_FAILURES] = str(min(claim.other_failures + 1, retry_count))
    failed_at = {names.LAST_FAILURE_AT: format_stamp(rotation.now)}
    return Decision(
        step,
        why,
        claim=claim.name,
        writes=(
            rotation.claim_precondition(),
            *reap,
            *unprotect(rotation.view),
            rotation.patch(over),
            announce,
        ),
        annotations=clear(rotation.pool) | failed_at,
        reports=(_told(rotation, announce, text, retry_count, rotation.now),),
    )


def _postponed(rotation: GovernedRotation, why: Reason, text: str) -> Decision:
    """No failure and no backoff; a successor that came stays for the next attempt."""
    claim = rotation.claim
    announce = of_attempt(rotation.pool, claim, names.ROTATION_POSTPONED, text, rotation.now)
    # Where it has used up the limits, there would be no next attempt.
    stays = claim.surge_claim and not short_of(rotation.view.obs, rotation.reader, claim)
    reap = () if stays else reaps(rotation.view.obs, claim, rotation.policy)
    over = rotation.patch(attempt_over(None, rotation.now))
    return Decision(
        Step.ROLL_BACK,
        why,
        claim=claim.name,
        writes=(rotation.claim_precondition(), *reap, *unprotect(rotation.view), announce, over),
        annotations=clear(rotation.pool),
        reports=(Report("attempt postponed", (("why", text),), once=announce.name),),
    )


def _held_by(rotation: GovernedRotation) -> WorkloadReservation | None:
    """Another rotation that kept the node from going; a roll-back doesn't wait for the answer."""
    hold, policies = None, rotation.view.obs.policies
    with suppress(Unanswered):
        hold = in_the_way(
            rotation.reader.briefly(), rotation.pool, rotation.claim, policies, rotation.now
        )
    return hold


def _was_frozen(rotation: GovernedRotation) -> bool:
    """Whether a freeze has taken some of the attempt's time."""
    until, began = rotation.pool.freeze, rotation.started_at or rotation.now
    ran_out = isinstance(until, datetime) and until > began
    return rotation.view.frozen or ran_out or rotation.claim.was_frozen


def _got_no_node(rotation: GovernedRotation) -> bool:
    """Whether the attempt failed for want of capacity: its placeholder was there, and found no host."""
    remembered = rotation.view.obs.none_missing_at is not None and rotation.view.pod is None
    never_created = remembered and rotation.now > refused_from(rotation)
    return not (rotation.aborted or rotation.claim.surge_claim or never_created)


def _told(
    rotation: GovernedRotation, announce: Announce, why: str, count: int, at: datetime
) -> Report:
    until = shifted(at, backoff(rotation.policy, count))
    fields: tuple[tuple[str, Value], ...] = (
        ("why", why),
        ("retry", count),
        ("backoff_until", format_stamp(until)),
    )
    return Report("attempt failed", fields, once=announce.name, warning=True)


def _uncounted(rotation: GovernedRotation) -> tuple[Announce, Report] | None:
    """The failure that a pass wrote, and died before it could count it."""
    claim, last = rotation.claim, rotation.pool.last_failure_at
    failed_at = claim.failed_at
    if not isinstance(failed_at, datetime) or isinstance(last, Malformed):
        return None
    # The pool's stamp may be another lane's; for a while the Event's name tells whether it counted.
    in_doubt = rotation.policy.parallelism > 1 and rotation.now - failed_at <= RECENT
    if last is not None and last >= failed_at and not in_doubt:
        return None
    count = claim.retry_count if isinstance(claim.retry_count, int) else UNREADABLE_COUNT
    if count < 1:
        # It was failed as a stray, which was no attempt.
        return None
    why = "the attempt was rolled back"
    announce = events.failed(rotation.view, claim, count, why)
    return announce, _told(rotation, announce, why, count, failed_at)
