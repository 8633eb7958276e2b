"""The steps that wait for the new node to be ready, up to the decision to delete the old node.

These steps apply only to rotations that provision the new node (the successor) first.
"""

from dataclasses import replace
from datetime import datetime, timedelta

from hooks import names
from hooks.rotation.checks.may_start.canary import plan_verification
from hooks.rotation.checks.may_write.pre_delete import read_claim_of_node
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import (
    POLL_DELAY,
    SHORT_RESYNC_DELAY,
    Decision,
    LogLine,
    LogValue,
    Step,
    delay_until_next_sync,
)
from hooks.rotation.model.durations import (
    NEVER,
    SECOND,
    add_clamped,
    elapsed,
    format_go_duration,
    format_timestamp,
)
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodes import ClaimState, remains
from hooks.rotation.model.policy import Cordon
from hooks.rotation.model.reader import read_again
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent, Write
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reports.events import (
    EVENT_REPEAT_PERIOD,
    shortfall_events,
    spread_events,
    started_event,
)
from hooks.rotation.reports.move_events import surge_instead_event
from hooks.rotation.reports.slow_surge import (
    explain_slow_surge,
    report_surge_wait,
    warning_starts_at,
)
from hooks.rotation.state.annotations import (
    Changes,
    clear_delete_decision,
    record_delete_decision,
    reserve_workloads,
)
from hooks.rotation.state.records import annotation_or_removal
from hooks.rotation.state.workloads import workloads_on
from hooks.rotation.steps.deregistration import advance_deregistration
from hooks.rotation.steps.placeholder import (
    desired_placeholder,
    larger_node_deadline,
    placeholder_creation_deadline,
    record_larger_node,
)
from hooks.rotation.steps.pre_pull import PullProgress, advance_pre_pull
from hooks.rotation.steps.protect import (
    protect,
    protect_successor,
    record_freeze,
    record_successor,
    reject_unsuitable_successor,
)
from hooks.rotation.steps.rounds import record_round_size, round_deadline
from hooks.rotation.steps.spread import record_relaxed_spread, spread_deadline
from hooks.rotation.successor.node_fit import AvoidReason
from hooks.rotation.upkeep.move_permissions import check_permissions


def await_successor(rotation: GovernedRotation) -> Decision:
    """Wait for the new node, keeping the placeholder Pod in place and ``do-not-disrupt`` on both nodes.

    This also cordons the old node. The placeholder Pod requests capacity for the old node's Pods, which
    makes Karpenter provision the new node.
    """
    claim = rotation.claim
    now = rotation.now
    view = rotation.view
    started_at = rotation.began
    rejection = reject_unsuitable_successor(rotation)
    # Every sync restores missing annotations on the NodeClaim, such as `state: pending`. That write comes
    # before the cordon, because it records the failovers that the cordon may cause.
    writes = _update_claim(rotation, has_host=rejection is None) + _protect_old_node(rotation)
    writes += protect_successor(rotation) if rejection is None else (rejection,)
    placeholder = desired_placeholder(rotation, settled=not writes and not view.strays.writes)
    if placeholder.refused:
        return view.stop(placeholder.reason)
    has_host = placeholder.placeholder is not None and rejection is None
    pull = advance_pre_pull(rotation, settled=not writes) if has_host else PullProgress()
    deregistration, deregistered_by = advance_deregistration(rotation)
    reason = placeholder.reason
    detail = placeholder.detail
    if view.pause_reason is not None and rotation.placeholder_is_running:
        # The placeholder Pod is running, so only the freeze or the hold blocks the drain.
        reason = view.pause_reason
    elif placeholder.placeholder is not None and rotation.objection is not None:
        reason = rotation.objection.reason
        detail = rotation.objection.detail
    if reason is Reason.ON_HOLD and view.pool.hold is not None:
        detail = view.pool.hold.message
    reason, detail = explain_slow_surge(rotation, reason, detail, started_at)
    resync_times = (
        # An attempt times out only when it is strictly older than its limit, so add one second.
        add_clamped(started_at, rotation.time_limit + SECOND),
        placeholder_creation_deadline(rotation),
        larger_node_deadline(rotation),
        spread_deadline(rotation),
        round_deadline(rotation),
        view.pool.freeze,
        pull.ends_at,
        deregistered_by,
        now + _poll_delay(rotation, reason, started_at) if detail else None,
        warning_starts_at(rotation, reason, started_at),
    )
    start_events, lines = _report_start(rotation)
    delay_lines, warnings = report_surge_wait(rotation, reason, detail, started_at)
    creation_pending = (
        view.pod is None and placeholder.placeholder is None and not view.is_paused and not detail
    )
    return Decision(
        Step.AWAIT_SUCCESSOR,
        reason,
        detail,
        claim=claim.name,
        writes=writes + pull.writes + deregistration,
        placeholder=placeholder.placeholder,
        pre_pull_pod=pull.pod,
        resync_after=SHORT_RESYNC_DELAY
        if creation_pending
        else delay_until_next_sync(now, *resync_times),
        reports=(*lines, *delay_lines, *placeholder.reports),
        events=(*placeholder.announcements, *start_events, *warnings),
    )


def _poll_delay(rotation: GovernedRotation, reason: Reason, started_at: datetime) -> timedelta:
    """Return how soon to look again at Pods, whose changes cause no sync."""
    # Nearly every surge waits a few seconds for the DaemonSets of its new node.
    starting = rotation.now < warning_starts_at(rotation, reason, started_at)
    return SHORT_RESYNC_DELAY if starting and reason is Reason.DAEMON_SET_NOT_READY else POLL_DELAY


def _protect_old_node(rotation: GovernedRotation) -> tuple[Write, ...]:
    """Return the update that sets ``do-not-disrupt`` on the old Node and keeps the placeholder Pod off it.

    The update cordons or labels the Node to keep the Pod off. Return ``()`` if the Node needs no change.
    """
    node = rotation.claim.node_name
    if _cordons_at_once(rotation):
        return protect(rotation, node, cordon=True)
    # Until the new node is ready, the node gets only the `avoid` label, which placeholder Pods stay away
    # from.
    cordon = _is_ready_for_cordon(rotation)
    return protect(rotation, node, cordon=cordon, avoid=AvoidReason.CANDIDATE.value)


def _cordons_at_once(rotation: GovernedRotation) -> bool:
    if rotation.policy.cordon is not None:
        return rotation.policy.cordon is Cordon.AT_ONCE
    # A cordon makes a database fail over, which would be in vain if the attempt then got no new node.
    return rotation.is_cordoned or not rotation.primaries


def _is_ready_for_cordon(rotation: GovernedRotation) -> bool:
    """Return whether the drain lacks only what comes after the cordon, such as a failover."""
    if not rotation.placeholder_is_running or rotation.view.is_paused:
        return False
    return rotation.not_ready_reason in {None, Reason.DEREGISTERING} or rotation.awaits_failover


def _record_failovers(rotation: GovernedRotation) -> Changes:
    """Return the annotation that names the PDBs of the primaries that the cordon asks to fail over."""
    if rotation.is_cordoned:
        # Someone else may have cordoned the node, or an older release.
        is_asking = rotation.awaits_failover
    else:
        is_asking = _cordons_at_once(rotation) or _is_ready_for_cordon(rotation)
    if not is_asking:
        return {}
    recorded = set(rotation.claim.failovers.split(",")) - {""}
    budgets = recorded | {each.budget.key for each in rotation.primaries}
    return {} if budgets == recorded else {names.FAILOVERS: ",".join(sorted(budgets))}


def decide_to_delete(rotation: GovernedRotation) -> Decision:
    """Record on the NodePool that the old NodeClaim will be deleted, because the new node is ready.

    A later sync performs the deletion.
    """
    changes: Changes = {}
    if rotation.will_move_pods:
        # A permission may have been withdrawn since the last check. The next sync acts on the result.
        checked = check_permissions(rotation.view, rotation.reader, rotation.host_name)
        if checked:
            return replace(rotation.view.stop(Reason.STATE_CHANGED), annotations=checked)
        changes[names.MOVES_FIRST] = names.TRUE
    writes = rotation.patches(record_successor(rotation)) + protect_successor(rotation)
    # Reserve the workloads again, because Pods may have arrived between the start and the cordon.
    percent = rotation.policy.unavailable_percent
    workloads = workloads_on(rotation.reader, rotation.claim.node_name, percent)
    changes |= reserve_workloads(rotation.lane, workloads)
    # Count the Ready Pods again too. The successor is known now, which decides whether this is a canary.
    # The request's copy of the successor may still lack its Node's name and its image, so use the one that
    # the checks have just read.
    view = rotation.view
    host = rotation.host
    successor = (
        None if host is None else read_claim_of_node(rotation.reader, host, rotation.successor)
    )
    move = plan_verification(
        view.obs,
        rotation.reader,
        rotation.policy,
        rotation.claim,
        Mode.SURGE,
        successor,
        rotation.departures,
    )
    if move is not None or names.MOVING in rotation.lane.leftovers:
        changes[names.MOVING] = annotation_or_removal(move)
    if rotation.policy.move_first and rotation.pool.move_problem:
        writes += (surge_instead_event(rotation, rotation.pool.move_problem),)
    start_events, lines = _report_start(rotation)
    return Decision(
        Step.DECIDE_DELETE,
        Reason.SURGE_READY,
        claim=rotation.claim.name,
        writes=writes,
        # The NodeClaim is deleted only once a sync request shows that this decision has been persisted.
        annotations=record_delete_decision(rotation.lane, rotation.started_at, view.now) | changes,
        placeholder=rotation.view.kept_placeholder,
        reports=lines,
        events=(*start_events, *shortfall_events(rotation), *spread_events(rotation)),
    )


def wait_again(rotation: GovernedRotation) -> Decision:
    """Cancel the planned deletion of the old NodeClaim, and go back to waiting for the new node.

    This happens, for example, when the new node is no longer ready or the user has paused rotations.
    """
    if pause := rotation.view.pause_reason:
        reason = pause
    elif rotation.aborted:
        reason = rotation.abort_reason
    else:
        reason = rotation.cancellation or rotation.not_ready_reason or Reason.STATE_CHANGED
    return _cancel_delete_decision(rotation, Step.WAIT_AGAIN, reason)


def begin_again(rotation: GovernedRotation) -> Decision:
    """Start over instead of deleting the old NodeClaim, because it lost its ``state`` annotation."""
    # If the RotationPolicy stops applying to the NodePool, a rollback removes the annotation from the old
    # NodeClaim. If the policy applies again before that rollback is complete, the NodePool still records
    # the decision to delete. Removing that record makes the rotation start over.
    return _cancel_delete_decision(rotation, Step.BEGIN_AGAIN, Reason.RETRYING)


def _cancel_delete_decision(rotation: GovernedRotation, step: Step, reason: Reason) -> Decision:
    """Call off the deletion of the old NodeClaim, by removing the NodePool annotations that announce it."""
    claim = rotation.claim
    current = read_again(rotation.reader, claim)
    # Change nothing if the API server shows that the old NodeClaim is gone or is being deleted, or that its
    # `state` annotation differs from the sync request.
    if not remains(current) or current.state != claim.state:
        return rotation.view.stop(Reason.STATE_CHANGED)
    return Decision(
        step,
        reason,
        claim=claim.name,
        annotations=clear_delete_decision(rotation.lane),
        placeholder=desired_placeholder(rotation, settled=False).placeholder,
        resync_after=SHORT_RESYNC_DELAY,
    )


def _update_claim(rotation: GovernedRotation, *, has_host: bool) -> tuple[Write, ...]:
    """Return the patch that records the rotation's progress in the old NodeClaim's annotations.

    Examples are the start time and the name of the new NodeClaim. Return ``()`` if the annotations are up
    to date.
    """
    claim = rotation.claim
    # A freeze delays the attempt only if there is no placeholder Pod. Karpenter provisions a node for an
    # existing Pod even during a freeze.
    changes = record_freeze(rotation) if rotation.view.pod is None else {}
    changes |= record_larger_node(rotation)
    changes |= _record_failovers(rotation)
    changes |= record_relaxed_spread(rotation)
    changes |= record_round_size(rotation)
    if claim.state is None:
        changes[names.STATE] = ClaimState.PENDING
    if rotation.started_at is None:
        changes[names.STARTED_AT] = format_timestamp(rotation.now)
    if not has_host:
        # The intended new node has just been rejected as unsuitable, so remove the name of its NodeClaim.
        changes |= {names.SURGE_CLAIM: None} if claim.surge_claim else {}
    elif claim.state is not None:
        # An attempt that inherits a placeholder Pod records its successor one sync after reporting its
        # start.
        changes |= record_successor(rotation)
    return rotation.patches(changes)


def candidate_selected_line(rotation: GovernedRotation, once: str | None = None) -> LogLine:
    """Return the "candidate selected" log line, which reports the NodeClaim chosen for rotation.

    If ``once`` names an Event, the line is logged only by the sync that creates that Event.
    """
    due = deadline(rotation.claim)
    fields: list[tuple[str, LogValue]] = [
        ("mode", rotation.lane.mode.value),
        ("age", format_go_duration(elapsed(rotation.claim.created, rotation.now))),
    ]
    if due < NEVER:
        fields.append(("deadline", format_timestamp(due)))
    return LogLine("candidate selected", tuple(fields), once=once)


def _report_start(rotation: GovernedRotation) -> tuple[tuple[EmitEvent, ...], tuple[LogLine, ...]]:
    """Return the Event and the log line that announce that a rotation attempt has started.

    Both tuples are empty once the attempt is well under way, for example when the new node is known.
    """
    claim = rotation.claim
    started_earlier = rotation.started_at is None and rotation.view.pod is not None
    under_way = claim.state is not None and (claim.surge_claim is not None or started_earlier)
    # An earlier sync may have crashed before it emitted the Event, so later syncs return the Event again.
    # They stop once the new node is recorded on the old NodeClaim, or after EVENT_REPEAT_PERIOD.
    if under_way or rotation.now - rotation.began > EVENT_REPEAT_PERIOD:
        return (), ()
    start_event = started_event(rotation.view, claim, rotation.began)
    return (start_event,), (candidate_selected_line(rotation, start_event.name),)
