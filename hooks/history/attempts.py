"""Derives the attempts to rotate a node from the annotations on its NodeClaim and its NodePool.

The start time identifies an attempt. A surge stores that time on the NodeClaim (``started-at``), and an
attempt without a successor stores it on the NodePool (``draining-at``).
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.history.model import Attempt, Outcome, Successor
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import ALWAYS, NEVER, known
from hooks.rotation.model.lane import Lane, Mode, lane_key
from hooks.rotation.model.moves import Return
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.policy.ahead import is_ahead
from hooks.rotation.policy.due import is_requested
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.windows import open_occurrence

MAX_WORKLOADS: Final = 30
_MAX_FORCED_PODS: Final = 250
MAX_MESSAGE: Final = 1024
"""The longest message that the CRDs allow, in a record and in an inventory."""
_MODES: Final = {Mode.SURGE: "Surge", Mode.RECREATE: "Recreate", Mode.FALLBACK: "Fallback"}
_MOVE_FIRST: Final = "MoveFirst"
"""The mode that a surge has from the decision to move the Pods."""
_START_DELAY: Final = timedelta(minutes=1)
"""How long after the choice of a node its attempt still counts as started in the same window."""
_STEPS_THAT_KEEP_THE_NODE: Final = frozenset(
    {
        Step.ROLL_BACK,
        Step.END_MOVE,
        Step.ABORT_FALLBACK,
        Step.WITHDRAW_FALLBACK,
        Step.GIVE_WAY,
        Step.GOVERNANCE_LOST,
    }
)
_ROUND_ENDED: Final = (
    "The new node had no room for more Pods. The rotation continued with another round."
)
_WITHOUT_DETAILS: Final = {
    Outcome.FAILED: "The attempt failed and was rolled back. The cause was not recorded.",
    Outcome.CANCELLED: "The attempt was cancelled. The cause was not recorded.",
}


def lane_rotating(pool: Pool, claim: Claim) -> Lane | None:
    """Return the lane of the NodePool that is rotating the NodeClaim, or None."""
    lanes = (lane for lane in pool.lanes if lane.is_rotating(claim.name, claim.uid))
    return next(lanes, None)


def current_attempt(
    pool: Pool, lane: Lane, claim: Claim, policy: Policy | None, claims: Mapping[str, Claim]
) -> Attempt | None:
    """Return the attempt that ``lane`` is making on the NodeClaim, or None if none has begun.

    ``claims`` are the NodePool's NodeClaims by UID.
    """
    started = claim.started_at if lane.mode is Mode.SURGE else lane.draining_at
    if not known(started):
        return None
    number = None
    if isinstance(claim.retry_count, int):
        # An aborted attempt without a successor is counted on the NodeClaim before it leaves the NodePool.
        failed = claim.failed_at if lane.mode is not Mode.SURGE else ALWAYS
        counted = failed >= started
        number = max(claim.retry_count + (not counted), 1)
    attempt = replace(
        attempt_of_lane(lane, started, policy),
        number=number,
        reason=_why_started(pool, claim, policy, started),
    )
    if claim.move is not None:
        attempt = replace(attempt, mode=_MOVE_FIRST)
    attempt = with_return(attempt, pool.returns.of_claim(claim.name), NEVER)
    new = next((other for other in claims.values() if other.name == claim.surge_claim), None)
    if new is None and attempt.successor is not None and claim.surge_claim:
        # The successor is in another NodePool.
        return replace(attempt, successor=replace(attempt.successor, node_claim=claim.surge_claim))
    if new is None:
        return attempt
    return replace(attempt, successor=Successor(new.name, new.node_name, new.revision.image))


def with_return(attempt: Attempt, returns: Iterable[Return], before: datetime) -> Attempt:
    """Return the attempt with its return, if its node had one between its start and ``before``."""
    for each in returns:
        if attempt.started_at < each.at <= before:
            cause = each.cause[:MAX_MESSAGE]
            return replace(attempt, mode=_MOVE_FIRST, returned_at=each.at, return_cause=cause)
    return attempt


def attempt_of_lane(lane: Lane, started: datetime, policy: Policy | None) -> Attempt:
    """Return what the NodePool's annotations alone say about the lane's attempt."""
    record, decided = lane.to_verify, lane.draining_at
    chosen = record.started if record and abs(started - record.started) <= _START_DELAY else started
    is_ready = lane.mode is Mode.SURGE and lane.delete_decided
    return replace(
        Attempt(started) if record is None else attempt_of_move(record),
        started_at=started,
        mode=_MOVE_FIRST if lane.moves_first else _MODES[lane.mode],
        reason="Drift" if lane.for_drift == lane.anchor else "",
        in_window=None if policy is None else open_occurrence(policy.windows, chosen) is not None,
        last_chance=lane.last_chance == lane.anchor,
        successor_ready_at=known(decided) if is_ready else None,
    )


def attempt_of_move(record: VerificationRecord) -> Attempt:
    """Return what a ``moving`` or ``verifying`` annotation says about its attempt."""
    titles = sorted(workload.title for workload in record.workloads)
    image = record.new.image if record.new else ""
    return Attempt(
        record.started,
        canary=record.canary,
        successor=Successor(name=record.successor, image_id=image) if record.successor else None,
        workloads=tuple(titles[:MAX_WORKLOADS]),
        more_workloads=len(titles[MAX_WORKLOADS:]),
    )


def _why_started(pool: Pool, claim: Claim, policy: Policy | None, started: datetime) -> str:
    if pool.is_urgent(claim.name, started):
        return "RequestedNow"
    if pool.lane_of(claim.name).for_drift == claim.name:
        return "Drift"
    if is_requested(pool, claim):
        return "Requested"
    if policy is None:
        return ""
    return "Ahead" if is_ahead(Timetable(policy, pool, started), claim, started) else "Age"


def merge_attempts(known: Iterable[Attempt], newer: Iterable[Attempt]) -> tuple[Attempt, ...]:
    """Return the attempts of both groups, oldest first. An attempt that is in both appears once."""
    merged = {attempt.started_at: attempt for attempt in known}
    for new in newer:
        old = merged.get(new.started_at)
        merged[new.started_at] = new if old is None else combine(old, new)
    return tuple(merged[started] for started in sorted(merged))


def combine(old: Attempt, new: Attempt) -> Attempt:
    """Return two views of one attempt as one: its start as first seen, and its progress as last seen."""
    moved = new if new.workloads else old
    ended = old if old.outcome or not (new.outcome or new.ended_at) else new
    successor = new.successor or old.successor
    if successor and old.successor and old.successor.name == successor.name:
        successor = successor if successor.node_claim else old.successor
    return Attempt(
        old.started_at,
        _MOVE_FIRST if new.mode == _MOVE_FIRST else old.mode or new.mode,
        old.number or new.number,
        old.reason or new.reason,
        new.in_window if old.in_window is None else old.in_window,
        old.last_chance or new.last_chance,
        old.canary or new.canary,
        successor,
        new.successor_ready_at or old.successor_ready_at,
        moved.workloads,
        moved.more_workloads,
        ended.ended_at,
        ended.message,
        ended.outcome,
        _joined_pods(old.forced_pods, new.forced_pods),
        old.returned_at or new.returned_at,
        old.return_cause or new.return_cause,
    )


def _joined_pods(known: Iterable[str], more: Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted({*known, *more})[:_MAX_FORCED_PODS])


def after_decision(attempt: Attempt, decision: Decision, now: datetime) -> Attempt:
    """Return the attempt with the decision's forced Pods, or with its end if the decision keeps the node."""
    if decision.forced_pods:
        return replace(attempt, forced_pods=_joined_pods(attempt.forced_pods, decision.forced_pods))
    if decision.step is Step.NEXT_ROUND:
        # Each round has its own start time and successor, and therefore its own record.
        return replace(attempt, ended_at=now, message=_ROUND_ENDED, outcome=Outcome.CANCELLED)
    anchor = lane_key(decision.lane, names.ACTIVE_ROTATION)
    if decision.step not in _STEPS_THAT_KEEP_THE_NODE or anchor not in decision.annotations:
        return attempt
    event = next((write for write in decision.writes if isinstance(write, EmitEvent)), None)
    why = ": ".join(filter(None, (decision.reason, decision.detail)))
    message = event.note if event else f"The attempt was cancelled before the drain ({why})."
    # The other steps end an attempt only through the hook response, which can still be lost.
    outcome = Outcome.CANCELLED if decision.step in {Step.ROLL_BACK, Step.END_MOVE} else None
    if event is not None and event.reason == Reason.ROTATION_FAILED:
        outcome = Outcome.FAILED
    return replace(attempt, ended_at=now, message=message[:MAX_MESSAGE], outcome=outcome)


def is_running(attempt: Attempt, claim: Claim, pool: Pool | None, *, is_last: bool) -> bool:
    """Return whether the attempt is still in progress, or will end together with its node."""
    if claim.started_at < NEVER:
        return claim.started_at == attempt.started_at
    if claim.deleting and is_last and claim.state in {ClaimState.DRAINING, ClaimState.EXPIRED}:
        return True
    lane = None if pool is None else lane_rotating(pool, claim)
    return (
        lane is not None and lane.mode is not Mode.SURGE and lane.draining_at == attempt.started_at
    )


def concluded(attempt: Attempt, *, failed: bool, at: datetime) -> Attempt:
    """Return an attempt that is known to be over with its outcome, and with an end if none was noted."""
    outcome = Outcome.FAILED if failed else Outcome.CANCELLED
    return replace(
        attempt,
        outcome=outcome,
        ended_at=attempt.ended_at or max(at, attempt.started_at),
        message=attempt.message or _WITHOUT_DETAILS[outcome],
    )
