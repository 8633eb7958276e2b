"""The steps that roll back a failed or aborted rotation attempt, and then retry it or wait for a backoff."""

from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.failover import FAILOVER_ADVICE, describe_missing_failovers
from hooks.rotation.checks.may_write.new_nodes import advise_more_time, explain_new_node
from hooks.rotation.checks.may_write.pre_delete import Objection, find_reason_to_wait
from hooks.rotation.cleanup.unused_nodes import is_new_node_ambiguous, unused_node_deletions
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY, Decision, LogLine, LogValue, Step
from hooks.rotation.model.durations import format_go_duration, format_timestamp
from hooks.rotation.model.images import PullProblem
from hooks.rotation.model.nodes import ABORTED_BY_USER, Claim, ClaimState
from hooks.rotation.model.reader import ReadError, node_or_blank
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent, Write
from hooks.rotation.reports import events
from hooks.rotation.reports.events import EVENT_REPEAT_PERIOD, attempt_event, started_event
from hooks.rotation.reports.slow_surge import advise_on_rejection
from hooks.rotation.state.annotations import (
    Changes,
    begin_verification,
    clear_rotation,
    record_attempt_end,
)
from hooks.rotation.state.records import to_annotation
from hooks.rotation.steps.placeholder import (
    placeholder_creation_deadline,
    placeholder_rejection,
    was_placeholder_rejected,
)
from hooks.rotation.steps.protect import record_freeze, record_successor, release
from hooks.rotation.steps.surge import candidate_selected_line
from hooks.rotation.successor.nodepool_limits import limits_blocking_successor

_ABORTS: Final = {
    Reason.ABORTED: (
        "A user aborted the rotation. noderotation will try to rotate the node again later. To "
        "prevent another attempt, annotate the Node with karpenter.sh/do-not-disrupt=true"
    ),
    Reason.WRITE_REFUSED: (
        "The API server refused a change that the rotation needs. The old node keeps running, and"
        " noderotation will try again later. The NodePool's WriteRefused Event quotes the refusal"
        " and says what to change"
    ),
}
_CANCELLATIONS: Final = {
    Reason.HALTED: (
        "The rotation was rolled back, because noderotation has halted all rotations in the "
        "NodePool. See the NodePool's RotationHalted Event"
    ),
    Reason.MALFORMED_STATE: (
        "The rotation was rolled back, because a NodePool annotation is invalid. See the"
        " NodePool's MalformedState Event"
    ),
    Reason.MOVE_NOT_PERMITTED: (
        "The rotation was rolled back, because noderotation may not move the Pods. See the NodePool's"
        " MoveNotPermitted Event"
    ),
    Reason.REPEATED_RETURNS: (
        "The rotation was rolled back, because earlier moves went back. See their MoveReturned Events"
    ),
    Reason.WAITING_AFTER_RETURN: (
        "The rotation was rolled back, because earlier moves have failed on such a node, or with one of"
        " its workloads. See their MoveReturned Events. If the image is bad, pin the last good one"
    ),
    Reason.NO_LONGER_DUE: (
        "The rotation was rolled back, because the node no longer needs to be rotated for drift."
        " No action is needed"
    ),
}
_POSTPONED: Final = (
    "The rotation was rolled back and will start again later, because the drain could not safely "
    "begin within surge.readyTimeout"
)
MAX_RETRY_COUNT: Final = 999_999
"""The highest value written to the ``retry-count`` annotation. The backoff stops growing long before."""


def roll_back(rotation: GovernedRotation) -> Decision:
    """Roll back a rotation whose new node was not ready in time, or that the user aborted.

    The rollback removes the placeholder Pod and any unused new node, and uncordons the old node.
    """
    claim = rotation.claim
    timeout_reason = _pause_during_attempt(rotation) or Reason.ROTATION_FAILED
    failure = timeout_reason if rotation.failed_pull is None else Reason.PRE_PULL_FAILED
    reason = rotation.abort_reason if rotation.aborted else rotation.cancellation or failure
    # The first sync only removes the placeholder Pod. A later sync deletes unused new nodes, removes
    # `do-not-disrupt` and the cordon from the Nodes, and records the failure.
    if rotation.view.kept_placeholder is not None or (
        not rotation.aborted and is_new_node_ambiguous(rotation.view.obs, claim)
    ):
        change = record_successor(rotation) if claim.surge_claim is None else {}
        change |= record_freeze(rotation)
        if reason is Reason.ROTATION_FAILED:
            change |= _record_timeout(rotation)
        return Decision(
            Step.ROLL_BACK,
            Reason.WITHDRAWING,
            reason.value,
            claim.name,
            writes=rotation.patches(change),
            resync_after=SHORT_RESYNC_DELAY,
        )
    # A timeout does not count as a failure if a freeze, a hold or another rotation caused it. The attempt
    # is postponed instead.
    if reason is Reason.FROZEN:
        text = (
            f"The rotation was rolled back, because the NodePool's {names.FREEZE} annotation"
            " paused it for longer than surge.readyTimeout. The rotation will start again"
            " after the pause"
        )
        return postpone_attempt(rotation, reason, text)
    if reason is Reason.ON_HOLD:
        hold = rotation.pool.hold
        text = (
            "The rotation was rolled back, because it was paused and has used up surge.readyTimeout."
            f" It will start again. {'' if hold is None else hold.message}"
        )
        return postpone_attempt(rotation, reason, text.rstrip())
    if reason in _CANCELLATIONS:
        text = _CANCELLATIONS[reason]
        if reason is Reason.NO_LONGER_DUE and claim.drifted:
            text = (
                "The rotation was rolled back, because noderotation has stopped rotating the NodePool's"
                " Drifted nodes. Either the NodePool has a drift loop, or its policy no longer has"
                " rotateDrifted"
            )
        return postpone_attempt(rotation, reason, text, needs_successor=False)
    return _end_attempt(rotation, reason)


def _end_attempt(rotation: GovernedRotation, reason: Reason) -> Decision:
    """Return the changes that postpone the attempt if only its delete had to wait, and else fail it."""
    claim = rotation.claim
    cleanup = unused_node_deletions(rotation.view.obs, claim, rotation.policy)
    if rotation.aborted:
        return fail_attempt(rotation, Step.ROLL_BACK, reason, _ABORTS[reason], cleanup)
    if rotation.failed_pull is not None:
        text = _explain_failed_pull(rotation.failed_pull.detail)
        return fail_attempt(rotation, Step.ROLL_BACK, reason, text, cleanup)
    # A postponed attempt would start again at once, and cordon the primary's node over and over.
    if text := _explain_missing_failover(rotation):
        return fail_attempt(rotation, Step.ROLL_BACK, reason, text, cleanup)
    wait = _reason_to_wait(rotation) if claim.surge_claim else None
    if wait is not None:
        text = f"{_POSTPONED}. {wait.detail}"
        # Only another rotation is sure to end soon. In the other cases the successor would stand idle.
        soon = wait.reason is Reason.WORKLOAD_BUSY
        return postpone_attempt(rotation, wait.reason, text, needs_successor=soon)
    if claim.waited_attempt == claim.started_at:
        return postpone_attempt(rotation, Reason.WORKLOAD_BUSY, _POSTPONED)
    cause = _cause_of_timeout(rotation)
    text = _explain_timeout(rotation, cause)
    return fail_attempt(rotation, Step.ROLL_BACK, reason, text, cleanup, cause=cause)


def abort_fallback(rotation: GovernedRotation) -> Decision:
    """Record a failed attempt, because the user aborted a rotation that would delete the old node first."""
    # The recorded failure delays the next attempt for the old NodeClaim, as a timeout does. Without that
    # delay, the next sync would start the same rotation again.
    reason = rotation.abort_reason
    return fail_attempt(rotation, Step.ABORT_FALLBACK, reason, _ABORTS[reason])


def retry(rotation: GovernedRotation) -> Decision:
    """Start a new attempt to rotate a NodeClaim whose last attempt failed."""
    unreported = _unreported_failure(rotation)
    # The new start time gives the attempt the policy's full readyTimeout to get a new node.
    changes: Changes = {
        names.STATE: ClaimState.PENDING,
        names.STARTED_AT: format_timestamp(rotation.now),
        names.FAILURE_CAUSE: None,
    }
    start_event = started_event(rotation.view, rotation.claim, rotation.now)
    return Decision(
        Step.RETRY,
        Reason.RETRYING,
        claim=rotation.claim.name,
        writes=(rotation.claim_precondition(), *unreported[:1], rotation.patch(changes)),
        placeholder=rotation.view.kept_placeholder,
        resync_after=SHORT_RESYNC_DELAY,
        reports=(*unreported[1:], candidate_selected_line(rotation, start_event.name)),
        events=(start_event,),
    )


def rest(rotation: GovernedRotation) -> Decision:
    """End a failed rotation that cannot be retried yet, so that the NodePool can rotate another node."""
    claim = rotation.claim
    unreported = _unreported_failure(rotation)
    annotations = clear_rotation(rotation.lane)
    # Advance the NodePool's `last-failure-at` to the time of the failure, and never move it back, so that
    # the policy's failurePause always applies.
    # A failed-at in the future must not block every rotation in the NodePool.
    past = min(claim.failed_at, rotation.now)
    is_valid = names.LAST_FAILURE_AT not in dict(rotation.pool.invalid_values)
    if past > rotation.pool.last_failure_at and is_valid and _pauses_pool(claim):
        annotations[names.LAST_FAILURE_AT] = format_timestamp(past)
    blocker = rotation.retry_blocker or StartBlocker(Reason.BACKING_OFF)
    return Decision(
        Step.REST,
        blocker.reason,
        claim=claim.name,
        writes=(*release(rotation), *unreported[:1]),
        annotations=annotations,
        reports=unreported[1:],
    )


def fail_attempt(
    rotation: GovernedRotation,
    step: Step,
    reason: Reason,
    text: str,
    cleanup: tuple[Write, ...] = (),
    *,
    cause: str = "",
) -> Decision:
    """Return the changes that end the rotation and record the attempt as failed.

    The old NodeClaim is marked ``failed`` and its retry count is increased. ``cleanup`` contains the API
    requests that delete unused new nodes. ``cause`` is kept on the old NodeClaim, because those nodes go.
    """
    claim = rotation.claim
    retry_count = min(claim.failed_attempts + 1, MAX_RETRY_COUNT)
    event = events.failed_event(rotation.view, claim, retry_count, text)
    if reason is Reason.ABORTED:
        cause = ABORTED_BY_USER
    changes = record_attempt_end(ClaimState.FAILED, rotation.now) | {
        names.RETRY_COUNT: str(retry_count),
        names.FAILURE_CAUSE: cause or None,
    }
    # Capacity was not the cause if the user aborted the attempt, if the placeholder Pod got a Node, or if
    # the API server rejected the Pod. A pre-pull begins only after the placeholder Pod got a Node.
    got_node = claim.surge_claim or rotation.failed_pull
    if rotation.aborted or got_node or was_placeholder_rejected(rotation):
        changes[names.OTHER_FAILURES] = str(min(claim.other_failures + 1, retry_count))
    # An interruption says nothing about the next attempt, and the next window may be too late for maxAge.
    if claim.has_moved_pods and reason is not Reason.HOST_LEAVING:
        changes[names.MOVED_IN_VAIN] = names.TRUE
    failed_pull = rotation.failed_pull
    if failed_pull is not None:
        changes[names.PRE_PULL] = to_annotation(replace(failed_pull, pulled=()))
    pauses = _pauses_pool(replace(claim, pre_pull=failed_pull))
    failed_at = {names.LAST_FAILURE_AT: format_timestamp(rotation.now)} if pauses else {}
    return Decision(
        step,
        reason,
        claim=claim.name,
        writes=(*release(rotation, cleanup), rotation.patch(changes), event),
        annotations=clear_rotation(rotation.lane) | failed_at | _verify_departures(rotation),
        reports=(_failure_line(rotation, event, text, retry_count, rotation.now),),
    )


def _pauses_pool(claim: Claim) -> bool:
    """Return whether the NodeClaim's failed attempt starts the NodePool's ``failurePause``."""
    # An image that the registry refuses says nothing about the NodePool's other nodes.
    return claim.pre_pull is None or claim.pre_pull.problem is not PullProblem.FAILED


def _explain_failed_pull(detail: str) -> str:
    return (
        f"{events.with_period(detail)} No Pod was evicted, and noderotation will try again later"
        " (spec.prePull.failurePolicy: Fail)"
    )


def postpone_attempt(
    rotation: GovernedRotation, reason: Reason, text: str, *, needs_successor: bool = True
) -> Decision:
    """Return the changes that end the rotation attempt without counting the attempt as a failure.

    If the attempt already has a new node, that node stays for the next attempt, unless the node uses up the
    NodePool's ``spec.limits`` or ``needs_successor`` is false.
    """
    claim = rotation.claim
    note = events.with_period(text)
    event = attempt_event(rotation.pool, claim, names.ROTATION_POSTPONED, note, rotation.now)
    # Do not keep a successor that uses up the NodePool's limits, or the next attempt could not start.
    keep_successor = (
        needs_successor
        and claim.surge_claim
        and not limits_blocking_successor(rotation.view.obs, rotation.reader, claim)
    )
    # A cancelled attempt need not have timed out before its new node is deleted.
    policy = None if reason in _CANCELLATIONS else rotation.policy
    cleanup = () if keep_successor else unused_node_deletions(rotation.view.obs, claim, policy)
    # The NodeClaim is not marked `failed`, so no backoff starts.
    end_attempt = rotation.patch(record_attempt_end(None, rotation.now))
    return Decision(
        Step.ROLL_BACK,
        reason,
        claim=claim.name,
        writes=(*release(rotation, cleanup), event, end_attempt),
        annotations=clear_rotation(rotation.lane) | _verify_departures(rotation),
        reports=(LogLine("attempt postponed", (("why", text),), once=event.name),),
    )


def _verify_departures(rotation: GovernedRotation) -> Changes:
    """Return the annotation that awaits the Pods which left during the attempt, as after a drain.

    Otherwise each attempt's cordon could cost another node's Pods, and nothing would notice their failure.
    """
    # A move has watched these Pods itself.
    if rotation.claim.has_begun_move:
        return {}
    # A slow API server must not delay the rollback.
    with suppress(ReadError):
        if rotation.read_departures(rotation.brief_reader):
            return begin_verification(rotation.lane, rotation.now)
    return {}


def _record_timeout(rotation: GovernedRotation) -> Changes:
    """Return the annotation that keeps the cause of a timeout, which may go with the placeholder Pod."""
    objection = rotation.objection
    # The successor is not to blame. The next sync may no longer be able to tell such a wait from a failure.
    if objection is not None and objection == _reason_to_wait(rotation):
        return {names.WAITED_ATTEMPT: format_timestamp(rotation.began)}
    cause = _cause_of_timeout(rotation)
    return {} if cause == rotation.claim.failure_cause else {names.FAILURE_CAUSE: cause}


def _reason_to_wait(rotation: GovernedRotation) -> Objection | None:
    """Return what keeps the old node from being drained whatever the successor is like, or None."""
    # Return None if the API server does not respond quickly, so that the rollback is not delayed.
    with suppress(ReadError):
        return find_reason_to_wait(
            rotation.reader.briefly(), rotation.deletion(), rotation.pool, rotation.claim
        )
    return None


def _explain_missing_failover(rotation: GovernedRotation) -> str:
    """Return the message for an attempt that had a successor and timed out for a failover, or else ""."""
    claim = rotation.claim
    if not claim.failovers or not claim.surge_claim:
        return ""
    missing = ""
    with suppress(ReadError):
        missing = describe_missing_failovers(rotation.brief_reader, rotation.policy.safety, claim)
    return missing and (
        "The rotation was rolled back, because a failover did not finish within surge.readyTimeout:"
        f" {missing}. The old node keeps running, and noderotation will try again later."
        f" {FAILOVER_ADVICE}"
    )


def _explain_timeout(rotation: GovernedRotation, cause: str) -> str:
    """Return the message for an attempt that has timed out."""
    is_opted_out = False
    with suppress(ReadError):
        is_opted_out = node_or_blank(rotation.brief_reader, rotation.claim.node_name).opted_out
    if is_opted_out:
        return (
            f"The rotation was rolled back, because a user has set {names.DO_NOT_DISRUPT} on Node"
            f" {rotation.claim.node_name}. Remove that annotation to have the node rotated"
        )
    waited = f"within {format_go_duration(rotation.policy.ready_timeout)} (surge.readyTimeout)"
    later = "The old node keeps running, and noderotation will try again later"
    is_missing = rotation.view.obs.none_missing_at is not None and rotation.view.pod is None
    is_overdue = is_missing and rotation.now > placeholder_creation_deadline(rotation)
    if is_overdue or placeholder_rejection(rotation):
        return (
            "The placeholder Pod that makes Karpenter provision the successor could not be "
            f"created {waited}. {later}. {advise_on_rejection(placeholder_rejection(rotation))}"
        )
    general = "Check the NodeClaim's earlier Events and Karpenter's log for the cause"
    return f"No successor was ready {waited}. {later}. {cause or general}"


def _cause_of_timeout(rotation: GovernedRotation) -> str:
    """Return what is wrong with the new node, or "" if that is not known."""
    claim = rotation.claim
    if claim.failure_cause:
        return claim.failure_cause
    obs = rotation.view.obs
    reader = rotation.reader.briefly()
    problem = explain_new_node(obs, reader, claim)
    advice = advise_more_time(obs, reader, claim, rotation.policy.ready_timeout)
    if not advice:
        return problem
    still_starting = "The new node was still starting. Check Karpenter's log for the cause"
    return f"{problem or still_starting}. {advice}"


def _pause_during_attempt(rotation: GovernedRotation) -> Reason | None:
    """Return whether a freeze or a hold has paused rotations during a part of this attempt, or None."""
    if pause := rotation.view.pause_reason:
        return pause
    if rotation.pool.is_frozen(rotation.began):
        return Reason.FROZEN
    if not rotation.claim.was_frozen:
        return None
    # The NodeClaim does not record which of the two it was.
    return Reason.ON_HOLD if rotation.policy.safety.hold_while else Reason.FROZEN


def _failure_line(
    rotation: GovernedRotation, announce: EmitEvent, why: str, count: int, at: datetime
) -> LogLine:
    claim = rotation.claim
    in_vain = claim.moved_in_vain if claim.state is ClaimState.FAILED else claim.has_moved_pods
    failed = replace(
        claim, state=ClaimState.FAILED, failed_at=at, retry_count=count, moved_in_vain=in_vain
    )
    until = rotation.situation.timetable.next_attempt(failed).until
    fields: tuple[tuple[str, LogValue], ...] = (
        ("why", why),
        ("retry", count),
        ("backoff_until", format_timestamp(until)),
    )
    return LogLine("attempt failed", fields, once=announce.name, warning=True)


def _unreported_failure(rotation: GovernedRotation) -> tuple[EmitEvent, LogLine] | tuple[()]:
    """Return the Event and log line for a failed attempt that may not have been reported yet, if any.

    A failure stays unreported if a sync marks the NodeClaim ``failed`` and then crashes.
    """
    claim = rotation.claim
    last = rotation.pool.last_failure_at
    failed_at = claim.failed_at
    if names.LAST_FAILURE_AT in dict(rotation.pool.invalid_values):
        return ()
    # Another lane may have written last-failure-at. In that case, try the Event again for a while: its
    # fixed name prevents the failure from being counted twice.
    recent = rotation.now - failed_at <= EVENT_REPEAT_PERIOD
    in_doubt = rotation.policy.parallelism > 1 and recent
    # After a crash before the Event, the NodePool's `last-failure-at` is missing or older than the
    # NodeClaim's `failed-at`.
    reported = last >= failed_at and not in_doubt
    # A failure that starts no pause leaves no trace on the NodePool, so it is always in doubt for a while.
    if reported if _pauses_pool(claim) else not recent:
        return ()
    count = claim.failed_attempts
    if count < 1:
        # The cleanup of orphaned annotations marked the NodeClaim failed, which is not a failed attempt.
        return ()
    cause = claim.failure_cause or "Check the NodeClaim's earlier Events for the cause"
    why = f"The attempt was rolled back, and noderotation will try again later. {cause}"
    if claim.pre_pull is not None:
        why = _explain_failed_pull(claim.pre_pull.detail)
    announce = events.failed_event(rotation.view, claim, count, why)
    return announce, _failure_line(rotation, announce, why, count, failed_at)
