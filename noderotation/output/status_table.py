"""Format the table of ``noderotation status``, which has one row for each NodePool."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import Final

from hooks.rotation.model.present import Condition
from hooks.rotation.model.reason_traits import Topic
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.status import Phase
from noderotation.console import printable
from noderotation.forecast.model.requests.outcomes import last_end, unblocked
from noderotation.forecast.model.status.pool_status import PoolStatusReport, RotationProgress
from noderotation.forecast.wording import local, roughly
from noderotation.output.layout import row_lines
from noderotation.wrapping import terminal_width

_UNKNOWN: Final = "unknown"
_FORECAST: Final = ("NEXT", "LEFT", "DONE (UTC)")
_STOPS: Final = {
    Reason.POOL_DELETING: "Being deleted",
    Reason.NO_POLICY: "No policy",
    Reason.POLICY_CONFLICT: "Two policies",
    Reason.POLICY_INVALID: "Invalid policy",
    Reason.FATAL_FINDING: "Invalid setting",
    Reason.MALFORMED_STATE: "Invalid annotation",
    Reason.HALTED: "Halted",
    Reason.FROZEN: "Paused",
    Reason.ON_HOLD: "On hold",
}
"""The states that matter more than a rotation in progress."""
_WAITS: Final = {
    Reason.SUSPENDED: "Suspended",
    Reason.DRY_RUN: "Dry run",
    Reason.OUTSIDE_WINDOW: "Between windows",
    Reason.EXCLUDED: "In an exclusion",
    Reason.COOLING_DOWN: "Between rotations",
    Reason.OTHER_SURGES_FIRST: "Between rotations",
    Reason.WORKLOAD_BUSY: "Waiting its turn",
    Reason.FAILURE_PAUSE: "Waiting to retry",
    Reason.BACKING_OFF: "Waiting to retry",
    Reason.REPEATED_RETURNS: "After a return",
    Reason.WAITING_AFTER_RETURN: "After a return",
    Reason.JOB_RUNNING: "Waiting for Jobs",
    Reason.JOB_PROTECTED: "Waiting for Jobs",
    Reason.AWAITING_REPLACEMENT: "Verifying",
    Reason.AWAITING_CANARY: "Verifying",
    Reason.DRIFT_SOAK: "Soaking",
    Reason.MOVED_PODS_FAILING: "Moved Pods fail",
}
_PHASES: Final = {
    Phase.SURGING: "Adding a node",
    Phase.MOVING: "Moving Pods",
    Phase.DRAINING: "Draining",
}


def table_with_reasons(pools: Sequence[PoolStatusReport], now: datetime) -> list[list[str]]:
    """Return the rows of ``--all``, which has the phases and reasons of the JSON output."""
    rows = [
        (printable(each.pool), each.phase.value, each.reason.value, *_forecast_cells(each, now))
        for each in pools
    ]
    return row_lines(("POOL", "PHASE", "REASON", *_FORECAST), rows, terminal_width())


def table_in_words(pools: Sequence[PoolStatusReport], now: datetime) -> list[list[str]]:
    """Return the rows in plain words. Quiet NodePools come last."""
    rows = [
        (printable(each.pool), _state(each, now), *_forecast_cells(each, now))
        for each in sorted(pools, key=attention_order)
    ]
    return row_lines(("POOL", "STATE", *_FORECAST), rows, terminal_width())


def attention_order(status: PoolStatusReport) -> tuple[bool, ...]:
    """Return a sort key that puts the NodePools with problems first, and then the busy ones."""
    present = status.present
    signs = (
        present.titles(Condition.DOWN),
        present.step.needs_a_person,
        not present.is_quiet,
        status.policy is None,
        status.rotations,
        status.left,
    )
    return tuple(not each for each in signs)


def _state(status: PoolStatusReport, now: datetime) -> str:
    reason = status.reason
    if reason in _STOPS:
        return _STOPS[reason]
    if status.stuck_claims(now):
        return "Drain is stuck"
    # The reason of a rotation in progress can name its own step instead.
    if status.is_paused:
        return _STOPS[Reason.FROZEN]
    if status.rotations:
        return _activity(status.rotations)
    return _idle_state(status)


def _idle_state(status: PoolStatusReport) -> str:
    reason = status.reason
    if reason in _WAITS:
        return _WAITS[reason]
    if reason.traits.topic not in {Topic.POOL, Topic.NODE}:
        return "Rotating"
    return "Nothing is due" if reason is Reason.NO_CANDIDATE and not status.left else "Blocked"


def _activity(rotations: Sequence[RotationProgress]) -> str:
    if any(each.rotation.stop_reason == Reason.MOVE_RETURNED for each in rotations):
        return "Going back"
    if len(rotations) > 1:
        return f"Rotating {len(rotations)} nodes"
    if rotations[0].rotation.stop_reason is not None:
        return "Stopping a move"
    return _PHASES[rotations[0].phase]


def _forecast_cells(status: PoolStatusReport, now: datetime) -> tuple[str, str, str]:
    return _format_next(status, now), str(status.left), _format_done(status, now)


def _format_next(status: PoolStatusReport, now: datetime) -> str:
    upcoming = status.upcoming
    if upcoming is None:
        return _UNKNOWN if status.left else "-"
    if upcoming.at <= now:
        return f"{upcoming.event} now"
    return (
        f"{upcoming.event} {'within' if upcoming.is_limit else 'in'} {roughly(upcoming.at - now)}"
    )


def _format_done(status: PoolStatusReport, now: datetime) -> str:
    at, requested, remark = status.done, status.request.left if status.request else (), ""
    if at is None:
        return _UNKNOWN if status.left else "-"
    if blocked := sum(bool(each.blocker) for each in requested):
        remark = f" ({blocked} blocked)"
        if len(requested) >= status.left:
            at = last_end(unblocked(requested)) or at
    elif status.missing:
        remark = f" ({status.missing} will expire)"
    return local(at, UTC, "%a %H:%M" if at - now < timedelta(days=6) else "%b %d %H:%M") + remark
