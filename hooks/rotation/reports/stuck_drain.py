"""Reports a drain that takes too long or can never finish, with the blocking Pods and Karpenter's progress.

This module reads the Pods, the PodDisruptionBudgets and the NodeClaim from the API server. A read that
gets no response does not fail the sync. :mod:`hooks.rotation.checks.may_move.drain_blockers` decides which
Pods are blocking.
"""

from collections.abc import Callable, Sequence
from datetime import datetime
from typing import Final

from hooks.rotation.checks.may_move.budgets import read_budgets
from hooks.rotation.checks.may_move.drain_blockers import (
    MAX_PODS_NAMED,
    blocker_after_drain,
    describe_unevictable_pods,
    join_for_event,
)
from hooks.rotation.checks.may_move.drain_blockers import describe_blocking_pods as blocking
from hooks.rotation.checks.may_move.drain_blockers import termination_progress as progress_of
from hooks.rotation.context import Rotation
from hooks.rotation.health.controllers import read_health, ready_pods_to_move, workloads_of_pods
from hooks.rotation.health.recovery import quote_cause
from hooks.rotation.model.decision import LogLine
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader, ReadError, budgets_of, read_again
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import attempt_event, drain_stuck_event

_PROGRESS_UNKNOWN: Final = "unknown, because the API request for the NodeClaim failed"


def report_drain_problems(
    rotation: Rotation, since: datetime, *, stuck: bool
) -> tuple[tuple[LogLine, ...], tuple[EmitEvent, ...]]:
    """Return the log lines and Events for a drain that is stuck or can never finish.

    ``since`` is when the NodeClaim was deleted, and ``stuck`` is whether the drain has taken too long.
    Both tuples are empty for a normal drain.
    """
    claim = rotation.claim
    # The line is logged again when the blocking Pods change. The Event is repeated every half hour.
    if stuck:
        return _report_stuck_drain(rotation, since)
    if claim.termination_grace_period is None:
        return _report_endless_drain(rotation, since)
    return (), ()


def _report_stuck_drain(
    rotation: Rotation, since: datetime
) -> tuple[tuple[LogLine, ...], tuple[EmitEvent, ...]]:
    reader = rotation.brief_reader
    claim = rotation.claim
    blockers = describe_blockers(reader, claim.node_name, rotation.now)
    try:
        current_claim = read_again(reader, claim)
    except ReadError:
        progress = _PROGRESS_UNKNOWN
    else:
        if current_claim is None:
            # The NodeClaim is gone, so the hook request is stale. It may be a repeat from long ago.
            return (), ()
        progress = progress_of(current_claim.conditions)
        blockers = blocker_after_drain(current_claim.conditions) or blockers
    # The line is logged whenever a field changes, so no field may change merely because time passes.
    fields = (("since", format_timestamp(since)), ("blockers", blockers), ("progress", progress))
    line = LogLine("drain stuck", fields, on_change=True, warning=True)
    return (line,), (drain_stuck_event(rotation, since, blockers),)


def _report_endless_drain(
    rotation: Rotation, since: datetime
) -> tuple[tuple[LogLine, ...], tuple[EmitEvent, ...]]:
    """Return a log line and an Event if the draining Node has Pods that can never be evicted."""
    reader = rotation.brief_reader
    claim = rotation.claim
    # noderotation also looks for such Pods before deleting a NodeClaim. This report covers a cause that
    # appeared after the drain began.
    pods = _read_or_none(lambda: reader.pods_on(claim.node_name)) or ()
    safety = rotation.view.policy.safety
    budgets = _read_or_none(lambda: read_budgets(reader, safety, pods)) or []
    unevictable = _read_or_none(lambda: describe_unevictable_pods(reader, pods, budgets))
    if not unevictable:
        return (), ()
    blocked_pods = join_for_event(unevictable.values())
    fields = (("since", format_timestamp(since)), ("blockers", blocked_pods))
    note = (
        f"The drain cannot finish, because Karpenter can never evict {blocked_pods}. Remove"
        " what blocks the eviction, or delete the Pod yourself."
    )
    event = attempt_event(rotation.pool, claim, Reason.DRAIN_CANNOT_END, note, rotation.now)
    return (LogLine("drain can't end", fields, on_change=True, warning=True),), (event,)


def describe_blockers(reader: Reader, node: str, now: datetime) -> str:
    """Return sentences that name the Pods that block the Node's drain, and why they are not replaced."""
    pods = _read_or_none(lambda: reader.pods_on(node))
    if pods is None:
        return "noderotation could not check which Pods block the drain"
    budgets = _read_or_none(lambda: budgets_of(reader, pods))
    blocked_pods = join_for_event(blocking(pods, budgets or (), now))
    parts = [f"These Pods block the drain: {blocked_pods}"] if blocked_pods else []
    parts += filter(None, [_read_or_none(lambda: _why_not_replaced(reader, pods))])
    if budgets is None:
        parts.append("noderotation could not check whether a PodDisruptionBudget blocks the drain")
    return ". ".join(parts) or "No Pod blocks the drain"


def _why_not_replaced(reader: Reader, pods: Sequence[Pod]) -> str:
    """Return what Kubernetes reports about the first of the Pods' workloads that cannot get another Pod."""
    workloads = workloads_of_pods(ready_pods_to_move(pods))[:MAX_PODS_NAMED]
    causes = (quote_cause(reader, each, read_health(reader, each).pods) for each in workloads)
    return next(filter(None, causes), "")


def _read_or_none[T](read: Callable[[], T]) -> T | None:
    try:
        return read()
    except ReadError:
        return None
