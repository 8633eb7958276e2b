"""The start checks that make a node wait for its next attempt, after failed attempts and returns."""

from hooks import names
from hooks.rotation.checks.may_start.candidate import Candidate, PoolSituation
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.moves import Return
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.model.shares import shares_in
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.move.wording import EVIDENCE_OF_RETURNS, describe_next_attempt, return_advice
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.policy.waits import Scope, Wait, returns_of_workloads


def returns_allow_rotations(situation: PoolSituation) -> StartBlocker | None:
    """Return a blocker while the returns of this window make every node wait, else None."""
    for wait in situation.timetable.nodepool_waits:
        if wait.scope is not Scope.NODEPOOL or situation.now >= wait.until:
            continue
        until = situation.first_end_of(wait)
        if situation.now < until:
            detail = (
                f"No further rotation starts before {format_timestamp(until)}, because"
                f" {EVIDENCE_OF_RETURNS[wait.points_to]}. {wait.returns[-1].cause}"
                f" {return_advice(situation.pool.name)}"
            )
            return StartBlocker(Reason.REPEATED_RETURNS, until, detail)
    return None


def node_may_be_tried_again(situation: PoolSituation, claim: Claim) -> StartBlocker | None:
    """Return a blocker until the node's next attempt, as far as that is known without its Pods, else None."""
    # An invalid `failed-at` annotation blocks the NodeClaim until the user fixes the annotation.
    invalid = dict(claim.invalid_values).get(names.FAILED_AT)
    if claim.state is ClaimState.FAILED and invalid is not None:
        detail = (
            f"The annotation {names.FAILED_AT} has the invalid value {invalid[:64]!r}."
            " Remove the annotation to allow the next attempt"
        )
        return StartBlocker(Reason.BACKING_OFF, detail=detail, skip=SkipReason.IN_BACKOFF)
    if claim.state is not ClaimState.FAILED and not situation.pool.returns.moves:
        return None
    return _blocker(situation, claim, situation.timetable.next_attempt(claim))


def workloads_may_be_tried_again(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker until the next attempt, if a workload on the node has failed in a move, else None."""
    situation = candidate.situation
    returns = _returns_of_workloads(candidate)
    if not returns:
        return None
    wait = situation.timetable.next_attempt(candidate.claim, returns)
    return _blocker(situation, candidate.claim, wait)


def shares_may_be_tried_again(situation: PoolSituation, claim: Claim) -> StartBlocker | None:
    """Return a blocker for the lane's rotation if a workload that it shares has failed in another lane."""
    shared = frozenset(shares_in(situation.lane.workloads))
    returns = returns_of_workloads((situation.pool,), shared)
    if not returns:
        return None
    return _blocker(situation, claim, situation.timetable.next_attempt(claim, returns))


def has_failed_before(candidate: Candidate) -> bool:
    """Return whether a move of the node, or of one of its workloads, has gone back."""
    own = candidate.situation.pool.returns.of_claim(candidate.claim.name)
    return bool(own or _returns_of_workloads(candidate))


def _returns_of_workloads(candidate: Candidate) -> list[list[Return]]:
    if not candidate.situation.policy.move_first or not candidate.workloads:
        return []
    pools = (candidate.situation.pool, *candidate.reservations.other_pools)
    return returns_of_workloads(pools, candidate.workloads)


def _blocker(situation: PoolSituation, claim: Claim, wait: Wait) -> StartBlocker | None:
    at = situation.now
    # An attempt that began only to look for a newer revision must not turn into a move as its window closes.
    if wait.points_to is Cause.REVISION and claim.state is ClaimState.PENDING:
        at = min(claim.started_at, at)
    if at >= wait.until:
        return None
    opens = situation.timetable.calendar.first_open(wait.until)
    outlook = "No maintenance window is left for another attempt"
    if opens < deadline(claim):
        outlook = f"The next attempt can start at {format_timestamp(opens)}"
    detail = f"{describe_next_attempt(wait)} {outlook}"
    if wait.scope is Scope.ATTEMPT:
        return StartBlocker(Reason.BACKING_OFF, wait.until, detail, skip=SkipReason.IN_BACKOFF)
    if wait.scope is Scope.NODEPOOL:
        return StartBlocker(Reason.REPEATED_RETURNS, wait.until, detail)
    advice = return_advice(situation.pool.name)
    return StartBlocker(Reason.WAITING_AFTER_RETURN, wait.until, f"{detail}. {advice}")
