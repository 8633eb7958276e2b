"""What :mod:`hooks.rotation.reconcile` is made of: rows, in sections that say what their rows see."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final, Generic, TypeVar

from hooks import names
from hooks.rotation.checks.guards import ROLLBACK, may_fall_back
from hooks.rotation.checks.start import backoff_is_over
from hooks.rotation.context import GovernedRotation, Rotation, View
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.objects import ClaimState, Malformed, Observation
from hooks.rotation.model.reader import Once, Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.gauges import figures, short_leads
from hooks.rotation.reports.invalid_state import malformed
from hooks.rotation.reports.pool_warnings import conditions
from hooks.rotation.reports.request_completed import with_renewal
from hooks.rotation.state.annotations import clear, keyed, rested
from hooks.rotation.state.lanes import lanes_of
from hooks.rotation.steps import drain, finish, rollback, wait
from hooks.rotation.steps.start import begin, give_way

Seen = TypeVar("Seen")


@dataclass(frozen=True, slots=True)
class Row(Generic[Seen]):
    """One row: the step, when it is taken, and what it decides."""

    step: Step
    sees: Callable[[Seen], bool]
    decides: Callable[[Seen], Decision]
    reads: Callable[[Seen], bool] | None = None

    def matches(self, seen: Seen) -> bool:
        """Whether this is the step of the pass."""
        return self.sees(seen) and (self.reads is None or self.reads(seen))


@dataclass(frozen=True, slots=True)
class Section(Generic[Seen]):
    """Rows for what ``finds`` gives of a pass; None: the section is about something else."""

    about: str
    finds: Callable[[View], Seen | None]
    rows: tuple[Row[Seen], ...]

    def decide(self, view: View) -> Decision | None:
        """The decision of the first row that matches."""
        seen = self.finds(view)
        if seen is None:
            return None
        return next((row.decides(seen) for row in self.rows if row.matches(seen)), None)


# The table of a rotation in flight: what one pass does, by what it sees.
#
# A rotation is a sequence of passes, and a pass is a pure function of what it reads. Its writes go out
# before its answer is applied, and either may be lost; so no step rests on what the same pass writes,
# only on what it sees persisted. To begin a rotation is to write its anchor, and nothing else; to delete
# a node is to persist that it is decided, and in a later pass to mark its claim as taken and to delete
# it, with all that this rests on read again right before. Whatever write a process dies after, the next
# pass finds a row for the state that it left.
#
# The state is three annotations and a deletionTimestamp: the NodePool's anchor with its mode and the
# word that the delete is decided, and the claim's own state. The sections of the table follow it from
# the outside in, and each row sees a type that holds what its section has established: a claim that is
# there, a policy that governs. In a section the first row that matches is the step. ``sees`` looks at
# the request alone, ``reads`` at the cluster as it is now, and only where ``sees`` says yes.

WAITING: Final = (None, ClaimState.PENDING, ClaimState.FAILED)
"""States of a claim that hasn't been taken for its delete."""


# --- What the sections find. ---


def _gone(view: View) -> View | None:
    return view if view.claim is None else None


def _there(view: View) -> Rotation | None:
    return None if view.claim is None else Rotation(view, view.claim)


def _governed(view: View) -> GovernedRotation | None:
    claim, governed = view.claim, view.governed
    return None if claim is None or governed is None else GovernedRotation(view, claim, governed)


def _surge(view: View) -> GovernedRotation | None:
    found = _governed(view)
    return found if found is not None and found.surging else None


def _fallback(view: View) -> GovernedRotation | None:
    found = _governed(view)
    return found if found is not None and not found.surging else None


# --- What the rows see. ---


def _taken(seen: Rotation) -> bool:
    return seen.is_state(ClaimState.DRAINING)


def _is_unbegun(seen: GovernedRotation) -> bool:
    backoff = backoff_is_over(seen.governed.situation, seen.claim)
    retries = seen.is_state(ClaimState.FAILED) and backoff is None
    return bool(seen.pool.workloads) and (seen.is_state(None) or retries)


def _may_be_decided(seen: GovernedRotation) -> bool:
    held = seen.view.frozen or seen.cordon_is_due
    return seen.is_state(ClaimState.PENDING) and seen.runs and not held


def _is_late(seen: GovernedRotation) -> bool:
    if isinstance(seen.claim.state, Malformed):
        # Nothing else leads out of a state that can't be read.
        waits = not seen.claim.deleting
    else:
        waits = seen.is_state(ClaimState.PENDING) and not seen.pool.delete_decided
    return waits and (seen.aborted or seen.overdue)


def _is_decided(seen: GovernedRotation) -> bool:
    return seen.pool.delete_decided and seen.is_state(ClaimState.PENDING)


def _already_failed(seen: GovernedRotation) -> bool:
    """Whether the abort of this fallback has failed the claim, and its answer didn't land."""
    failed_at, since = seen.claim.failed_at, seen.pool.draining_at
    if not isinstance(failed_at, datetime) or not isinstance(since, datetime):
        return False
    return seen.is_state(ClaimState.FAILED) and failed_at >= since


# --- What the rows read. ---


def _has_to_give_way(seen: GovernedRotation) -> bool:
    return (seen.surging and seen.view.frozen and seen.is_state(None)) or bool(seen.rivals)


def _successor_is_ready(seen: GovernedRotation) -> bool:
    return seen.unready is None


def _successor_is_up(seen: GovernedRotation) -> bool:
    """The pass that decided has asked about the Pods, and the delete's guard asks again."""
    return seen.not_up is None


def _delete_may_go_on(seen: GovernedRotation) -> bool:
    return seen.refusal in {None, Reason.DECISION_MISSING}


def _delete_is_off(seen: GovernedRotation) -> bool:
    return not _taken(seen) or seen.refusal in ROLLBACK


TABLE: Final[tuple[Section[Any], ...]] = (
    Section(
        "the claim that the anchor names is gone",
        _gone,
        (
            Row(Step.COMPLETED, lambda v: v.pool.delete_decided, finish.completed),
            Row(Step.VANISHED, lambda _: True, finish.vanished),
        ),
    ),
    Section(
        "the claim is there, whoever governs its pool",
        _there,
        (
            Row(Step.DRAINING, lambda r: _taken(r) and r.claim.deleting, drain.draining),
            Row(
                Step.DELETED_BY_OTHERS,
                lambda r: r.is_state(*WAITING) and r.claim.deleting,
                finish.deleted_by_others,
            ),
            Row(Step.EXPIRED, lambda r: r.is_state(ClaimState.EXPIRED), finish.expired),
            Row(Step.GOVERNANCE_LOST, lambda r: r.view.governed is None, finish.governance_lost),
        ),
    ),
    Section(
        "the anchor is all there is yet",
        _governed,
        (Row(Step.GIVE_WAY, _is_unbegun, give_way, _has_to_give_way),),
    ),
    Section(
        "the claim was taken for its delete, and isn't deleted yet",
        _governed,
        (Row(Step.RESUME_DELETE, _taken, drain.resume_delete, _delete_may_go_on),),
    ),
    Section(
        "a surge: the successor first",
        _surge,
        (
            Row(Step.STEP_BACK, _taken, drain.step_back, _delete_is_off),
            Row(Step.ROLL_BACK, _is_late, rollback.roll_back),
            Row(
                Step.DELETE,
                lambda r: _is_decided(r) and not r.view.frozen and not r.aborted,
                drain.delete,
                _successor_is_up,
            ),
            Row(Step.WAIT_AGAIN, _is_decided, wait.wait_again),
            Row(
                Step.BEGIN_AGAIN,
                lambda r: r.pool.delete_decided and r.is_state(None),
                wait.begin_again,
            ),
            Row(
                Step.DECIDE_DELETE,
                _may_be_decided,
                wait.decide_to_delete,
                _successor_is_ready,
            ),
            Row(
                Step.AWAIT_SUCCESSOR,
                lambda r: r.is_state(None, ClaimState.PENDING),
                wait.await_successor,
            ),
            Row(
                Step.RETRY,
                lambda r: r.is_state(ClaimState.FAILED),
                rollback.retry,
                lambda r: r.retry_blocker is None,
            ),
            Row(Step.REST, lambda r: r.is_state(ClaimState.FAILED), rollback.rest),
        ),
    ),
    Section(
        "no successor first: a fallback, or the strategy Recreate",
        _fallback,
        (
            Row(Step.REST, _already_failed, rollback.rest),
            Row(
                Step.ABORT_FALLBACK,
                lambda r: r.aborted and r.is_state(*WAITING, ClaimState.DRAINING),
                rollback.abort_fallback,
                _delete_is_off,
            ),
            Row(
                Step.DELETE_WITHOUT_SUCCESSOR,
                lambda r: (
                    r.is_state(*WAITING)
                    and r.pool.delete_decided
                    and may_fall_back(r.governed.situation, r.claim)
                ),
                drain.delete_without_successor,
            ),
            Row(
                Step.WITHDRAW_FALLBACK,
                lambda r: r.is_state(*WAITING, ClaimState.DRAINING),
                drain.withdraw_fallback,
                _delete_is_off,
            ),
        ),
    ),
)


def decide(obs: Observation, reader: Reader) -> Decision:
    """The decision of one lane; the last of a pass also undoes strays, and tells of the pool.

    Pure but for ``reader``, which is asked only where a step needs to know what is so now.
    Errors: whatever the reader raises; nothing is decided then.
    """
    view = View(obs, Once(reader))
    decision = _step(view)
    decision = replace(
        decision, annotations=keyed(obs.pool, decision.annotations), lane=obs.pool.lane
    )
    if not obs.last_turn:
        return decision
    decision = with_renewal(obs, decision)
    tidied = (
        {} if obs.pool.deleting else rested(lanes_of(obs.pool), view.governance.policy, obs.now)
    )
    if decision.awaited != obs.pool.awaited and not obs.pool.deleting:
        tidied[names.AWAITED] = decision.awaited
    strays, (lines, events), short = view.strays, malformed(obs), short_leads(view)
    return replace(
        decision,
        annotations={**tidied, **decision.annotations},
        writes=strays.writes + decision.writes,
        reports=lines + strays.reports + decision.reports,
        announcements=(
            *decision.announcements,
            *events,
            *conditions(view, decision, short),
        ),
        figures=figures(view, decision, short),
    )


def _step(view: View) -> Decision:
    if view.pool.deleting:
        return finish.stand_down(view)
    if view.pool.anchor is None:
        return begin(view)
    if any(e.anchor == view.pool.anchor and e.lane < view.pool.lane for e in view.pool.siblings):
        # A version that knows one lane only has chosen the same claim.
        return Decision(Step.GIVE_WAY, Reason.ANCHOR_ELSEWHERE, annotations=clear(view.pool))
    found = (section.decide(view) for section in TABLE)
    return next((each for each in found if each is not None), None) or view.stop(_why(view))


def _why(view: View) -> Reason:
    """Why no row matches: a guard that neither lets the delete go on nor calls it off, mostly."""
    seen = _governed(view)
    refusal = seen.refusal if seen is not None and _taken(seen) else None
    return refusal or Reason.UNKNOWN_STATE
