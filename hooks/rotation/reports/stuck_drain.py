"""What is told of a drain that takes too long, or can't end: who blocks it, and how far it is.

Owns the live reads for that, which no normal drain makes. They decide nothing: one that gets no
answer is told as such, and never fails the pass. Leaves the judgement to
:mod:`hooks.rotation.checks.drain_blockers`.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime
from typing import Final, TypeVar

from hooks.rotation.checks.drain_blockers import beyond_pods, listed, never_evicted
from hooks.rotation.checks.drain_blockers import blockers as blocking
from hooks.rotation.checks.drain_blockers import progress as progress_of
from hooks.rotation.context import Rotation
from hooks.rotation.model.decision import Report
from hooks.rotation.model.durations import format_stamp
from hooks.rotation.model.reader import Reader, Unanswered
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce
from hooks.rotation.reports.events import drain_stuck, of_attempt

T = TypeVar("T")

UNREAD: Final = "could not be read"


def told_of_drain(
    rotation: Rotation, since: datetime, *, stuck: bool
) -> tuple[tuple[Report, ...], tuple[Announce, ...]]:
    """What ``draining`` tells of a drain that is stuck, or else of one that can't end; mostly nothing.

    ``since`` is when the claim was deleted. The line is written anew when other Pods block it, the
    Event every half hour.
    """
    claim = rotation.claim
    if stuck:
        return _stuck(rotation, since)
    if claim.termination_grace_period is None:
        return _cannot_end(rotation, since)
    return (), ()


def _stuck(rotation: Rotation, since: datetime) -> tuple[tuple[Report, ...], tuple[Announce, ...]]:
    reader, claim = rotation.reader.briefly(), rotation.claim
    blockers = _blockers(reader, claim.node_name, rotation.now)
    try:
        live = reader.claim(claim.name)
    except Unanswered:
        progress = UNREAD
    else:
        if live is None or live.uid != claim.uid:
            # The request is old: it may have come again long after the drain was over.
            return (), ()
        progress = progress_of(live.conditions)
        blockers = beyond_pods(live.conditions) or blockers
    # Nothing that changes by the clock alone may stand here: the line is written on each change.
    fields = (("since", format_stamp(since)), ("blockers", blockers), ("progress", progress))
    line = Report("drain stuck", fields, on_change=True, warning=True)
    return (line,), (drain_stuck(rotation, since, blockers, progress),)


def _cannot_end(
    rotation: Rotation, since: datetime
) -> tuple[tuple[Report, ...], tuple[Announce, ...]]:
    """What would have kept the delete back has come after it."""
    reader, claim = rotation.reader.briefly(), rotation.claim
    pods = _told(lambda: reader.pods_on(claim.node_name)) or ()
    budgets = (_told(reader.budgets) or ()) if pods else ()
    held = listed(_told(lambda: never_evicted(pods, budgets, reader.is_rolled)) or ())
    if not held:
        return (), ()
    fields = (("since", format_stamp(since)), ("blockers", held))
    note = f"nothing will ever evict {held}: change that, or delete the Pod"
    event = of_attempt(rotation.pool, claim, Reason.DRAIN_CANNOT_END, note, rotation.now)
    return (Report("drain can't end", fields, on_change=True, warning=True),), (event,)


def _blockers(reader: Reader, node: str, now: datetime) -> str:
    pods = _told(lambda: reader.pods_on(node))
    if pods is None:
        return f"the Pods {UNREAD}"
    budgets = _told(reader.budgets)
    held = listed(blocking(pods, budgets or (), now))
    unread = f"the budgets {UNREAD}" if budgets is None else ""
    return "; ".join(part for part in (held, unread) if part) or "no Pod is held"


def _told(read: Callable[[], T]) -> T | None:
    try:
        return read()
    except Unanswered:
        return None
