"""Reports the nodes that were still due when a maintenance window closed.

The start checks give the reason, as of the window's last second. The report therefore needs no stored state,
and a hook server that has just started can make it too.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.may_start import start
from hooks.rotation.checks.may_start.candidate import Candidate, Reservations, Situation
from hooks.rotation.checks.may_start.node_checks import claim_is_ready, new_revision_has_soaked
from hooks.rotation.context import View
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY, SHORT_RESYNC_DELAY, Upkeep
from hooks.rotation.model.durations import NEVER, SECOND, format_timestamp
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent, Notice
from hooks.rotation.policy.backlog import max_closed_nodes, time_to_delete
from hooks.rotation.policy.due import is_due, mode_for, order_key
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reports.events import event_about, event_name, with_period

LAST_WINDOW: Final = "last-window"
"""The outcome of an Event about a node that has no usable window left."""
REPORT_PERIOD: Final = timedelta(minutes=30)
"""How long after its end a window is reported. Events last longer, so their names prevent a second count."""
MAX_EVENTS: Final = 100
"""The most nodes that are reported for one window. The most urgent ones come first."""
MAX_NODE_READS: Final = 10
_MAX_DETAIL: Final = 600
_STOPPING_CHECKS: Final = tuple(c for c in start.POOL_CHECKS if c.reopens or not c.routine)


def report_missed_windows(view: View) -> Upkeep:
    """Return a ``WindowMissed`` Event for each node that is left over from a window that has just closed."""
    situation = view.situation
    if situation is None or situation.policy.dry_run:
        return Upkeep()
    closed = situation.timetable.calendar.last_closing(view.now)
    if view.now - closed > REPORT_PERIOD or closed <= situation.policy.created:
        return Upkeep()
    # In a lane that the policy does not have, every rotation in progress counts as that of another lane.
    obs = replace(view.obs, now=closed - SECOND, lane_number=situation.policy.parallelism + 1)
    then = Situation(obs, situation.policy)
    reader = view.reader.briefly()
    then.timetable = situation.timetable
    reservations = Reservations(then, reader)
    left_over = _left_over(view, then)
    unreported = [
        claim
        for claim in left_over[:MAX_EVENTS]
        if _event_name(claim, closed) not in view.obs.emitted_events
    ]
    events = []
    for claim in unreported[:MAX_NODE_READS]:
        mode = mode_for(then.policy, claim, then.now)
        blocker = _blocker(Candidate(then, reader, reservations, claim, mode))
        event = _event(view, then, claim, blocker)
        events.append(replace(event, notice=_notice(then, claim, left_over)))
    has_more = len(unreported) > MAX_NODE_READS
    delay = SHORT_RESYNC_DELAY if has_more else DEFAULT_RESYNC_DELAY
    return Upkeep(events=tuple(events), resync_after=delay)


def _notice(then: Situation, claim: Claim, left_over: Sequence[Claim]) -> Notice | None:
    """Return one notice for all nodes that have missed their last window, if ``claim`` is the first."""
    if not _has_missed_last_window(then, claim):
        return None
    missed = (each for each in left_over if _has_missed_last_window(then, each))
    if next(missed) is not claim:
        return None
    count = 1 + sum(1 for _ in missed)
    pool = then.pool.name
    subject = (
        f"A node of NodePool {pool} has missed its"
        if count == 1
        else f"{count} nodes of NodePool {pool} have missed their"
    )
    advice = (
        f"Run `noderotation status {pool}`, and remove the obstacle. Then add a maintenance window before"
        " the expiry, or Karpenter drains without a successor."
    )
    return Notice(f"{subject} last window", advice, keeps_advice=True)


def _windows_left(then: Situation, claim: Claim) -> int:
    # A window after the last start still saves the node if the rotation takes its usual time.
    last_start = deadline(claim) - time_to_delete(then.policy)
    return then.timetable.calendar.count(then.now + SECOND, last_start)


def _has_missed_last_window(then: Situation, claim: Claim) -> bool:
    return deadline(claim) < NEVER and not _windows_left(then, claim)


def _event_name(claim: Claim, closed: datetime) -> str:
    return event_name(claim.uid, names.WINDOW_MISSED, format_timestamp(closed))


def _left_over(view: View, then: Situation) -> list[Claim]:
    """Return the NodeClaims that were due at the end of the window and still wait, most urgent first."""
    since_then = then.now < view.pool.due_before <= view.now
    at_once = view.now - then.now <= DEFAULT_RESYNC_DELAY and not since_then
    # A paused rotation will not delete its node.
    rotating = () if view.is_paused else then.claims_of_other_lanes
    left = []
    for claim in view.obs.remaining_claims:
        if not is_due(then.timetable, claim, then.now):
            continue
        if claim.created > then.now or claim.name in rotating:
            continue
        # A node that waits for the soak of a new revision was not meant to be rotated yet.
        if new_revision_has_soaked(then, claim) is not None:
            continue
        # Neither a request nor drift has a time here, so only the first syncs can tell that it came in time.
        came_in_time = at_once or then.timetable.due_at(claim, then.now) <= then.now
        if came_in_time or _event_name(claim, then.now + SECOND) in view.obs.failed_events:
            left.append(claim)
    return sorted(left, key=order_key)


def _blocker(candidate: Candidate) -> StartBlocker | None:
    then = candidate.situation
    claim = candidate.claim
    if blocker := start.first_blocker(then, _STOPPING_CHECKS) or claim_is_ready(then, claim):
        return blocker
    if _is_in_window(then, claim.failed_at):
        detail = (
            f"Failed attempts: {claim.failed_attempts}. The RotationFailed Events give the causes"
        )
        return StartBlocker(Reason.ROTATION_FAILED, detail=detail)
    try:
        return (
            start.claim_blocker(then, claim)
            or start.first_blocker(candidate, start.CANDIDATE_CHECKS)
            or start.first_blocker(then, start.POOL_CHECKS)
        )
    except ReadError as error:
        return StartBlocker(
            Reason.HEALTH_UNKNOWN, detail=f"The Node cannot be read (error: {error})"
        )


def _is_in_window(then: Situation, at: datetime) -> bool:
    """Return whether ``at`` is a time after the opening of the window that has just closed."""
    return at >= then.timetable.calendar.last_window(then.now)[0]


def _describe(then: Situation, blocker: StartBlocker | None) -> str:
    if blocker is None:
        lanes = then.pool.lanes
        if any(e.is_in_use or _is_in_window(then, e.last_rotation_at) for e in lanes):
            return "Reason: Queued. Other nodes of the NodePool were being rotated."
        return "Reason: Unknown. Nothing blocks the node now. Check noderotation's log for that window."
    if blocker.reason is Reason.NO_CANDIDATE:
        return (
            f"Reason: {blocker.counted_as}. Run `noderotation status {then.pool.name}` for details."
        )
    why = blocker.held_by.why if blocker.held_by else blocker.reason.traits.meaning
    detail = blocker.detail[:_MAX_DETAIL] or f"No rotation started, because {why}"
    return f"Reason: {blocker.reason}. {with_period(detail)}"


def _event(view: View, then: Situation, claim: Claim, blocker: StartBlocker | None) -> EmitEvent:
    closed = then.now + SECOND
    expiry = deadline(claim)
    left = _windows_left(then, claim)
    outlook = (
        f"The node has {left} usable window(s) left, and expires at {format_timestamp(expiry)}."
        if expiry < NEVER
        else "The node never expires."
    )
    note = (
        f"NodeClaim {claim.name} was due, but was not rotated in the maintenance window that closed at "
        f"{format_timestamp(closed)}. {outlook} {_describe(then, blocker)}"
    )
    remark = _remark_on_closing(view, then, claim) if blocker and blocker.awaits_jobs else ""
    note += remark
    name = _event_name(claim, closed)
    if _has_missed_last_window(then, claim):
        return event_about(claim, name, names.WINDOW_MISSED, note, view.now, LAST_WINDOW)
    event = event_about(claim, name, names.WINDOW_MISSED, note, view.now)
    # The topic is that of the Warning that may have reported the node's wait already.
    if any(_is_in_window(then, each.at) for each in then.pool.returns.of_claim(claim.name)):
        return replace(event, topic=Reason.WAITING_AFTER_RETURN)
    # No earlier Warning about the node's Jobs has the remark.
    if blocker is None or remark:
        return replace(event, topic=names.WINDOW_MISSED)
    return replace(event, topic=blocker.reason)


def _remark_on_closing(view: View, then: Situation, claim: Claim) -> str:
    """Return sentences if only ``maxClosedNodes`` lets further Jobs come to the node, and else ""."""
    closed = [name for name, node in view.obs.closed_nodes.items() if node.closed_for is None]
    jobs = then.policy.jobs
    if jobs is None or claim.node_name in closed:
        return ""
    limit = max_closed_nodes(jobs, len(view.obs.claims))
    if len(closed) < limit:
        return ""
    return (
        f" The node still takes new Jobs, because jobs.maxClosedNodes lets only {limit} node(s) be closed."
        " Raise it to empty more nodes at once."
    )
