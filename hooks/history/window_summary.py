"""Summarizes a policy's maintenance window after it has closed, from its NodePools and their records."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from hooks import names
from hooks.history.model import Incident, Outcome, RotationRecord
from hooks.rotation.model.durations import SECOND, format_timestamp, known
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.present import Present
from hooks.rotation.model.writes import EmitEvent, Notice
from hooks.rotation.policy.calendar import calendar_of
from hooks.rotation.policy.windows import window_figures
from hooks.rotation.reports.events import NOT_COUNTED, event_name
from hooks.rotation.state.halt import halt_of

MAX_WAIT: Final = timedelta(minutes=20)
"""How long after the window's end the summary waits for the rotations that are still in progress."""
REPORT_PERIOD: Final = timedelta(minutes=45)
"""How long after its end a window is summarized. Events last longer, so no summary is sent twice."""
_RECORD_DELAY: Final = timedelta(seconds=15)
"""How long the hook server may need to write the record of a rotation that has ended."""
_LAST_SYNCS: Final = timedelta(seconds=45)
"""The time before the next window in which the summary no longer waits."""
_MAX_NAMES: Final = 3
_ROTATED: Final = "Nodes rotated"
_RETURNED: Final = "Moves that went back"
_FAILED: Final = "Failed attempts"
_CANCELLED: Final = "Cancelled attempts"
_EXPIRED: Final = "Nodes that expired"
_FORCED: Final = "Forced Pods"
_LABELS: Final = {
    Outcome.ROTATED: _ROTATED,
    Outcome.FAILED: _FAILED,
    Outcome.CANCELLED: _CANCELLED,
    Outcome.EXPIRED: _EXPIRED,
}


@dataclass(frozen=True, slots=True)
class ClosedWindow:
    """A maintenance window that has just closed, and the NodePools in which something happened."""

    policy: Policy
    opened: datetime
    closed: datetime
    wait_ends: datetime
    """When the summary stops waiting for the rotations in progress."""
    pools: tuple[Pool, ...]

    @property
    def event_name(self) -> str:
        """The name of the summary's Event, which is the same for every replica."""
        closed = format_timestamp(self.closed)
        return event_name(self.policy.uid, self.policy.name, names.WINDOW_SUMMARY, closed)

    def is_settled(self, now: datetime) -> bool:
        """Return whether the window's rotations have ended and have their records, or have had their time."""
        if now >= self.wait_ends:
            return True
        # A hold is removed soon after the window, and leaves no trace on the NodePool.
        is_held = any(pool.hold is not None for pool in self.pools)
        if not is_held and any(pool.active_lanes for pool in self.pools):
            return False
        return all(now - at >= _RECORD_DELAY for pool in self.pools for at in _times_of(pool))

    def days(self, now: datetime) -> list[str]:
        """Return the values that the ``ended-on`` label of the window's records can have."""
        first = self.opened.astimezone(UTC).date()
        count = (now.astimezone(UTC).date() - first).days + 1
        return [(first + timedelta(days=n)).isoformat() for n in range(count)]


def window_to_summarize(
    policy: Policy, pools: Sequence[Pool], now: datetime
) -> ClosedWindow | None:
    """Return the window that has just closed, or None if there is none or nothing happened in it."""
    calendar = calendar_of(policy, now)
    closed = calendar.last_closing(now)
    if now - closed > REPORT_PERIOD or window_figures(policy.windows, now).continuous:
        return None
    # Once the next window is open, the NodePools no longer show which window a rotation belongs to.
    reopens = calendar.first_open(closed)
    if now >= reopens:
        return None
    wait_ends = min(closed + MAX_WAIT, reopens - _LAST_SYNCS)
    opened = calendar.last_window(closed - SECOND)[0]
    busy = []
    for pool in pools:
        is_busy_now = pool.active_lanes or pool.hold is not None
        if is_busy_now or any(at >= opened for at in _times_of(pool)):
            busy.append(pool)
    # A window in which nothing happened needs no summary.
    if not busy:
        return None
    return ClosedWindow(policy, opened, closed, wait_ends, tuple(busy))


def _times_of(pool: Pool) -> Iterator[datetime]:
    """Yield the times at which the NodePool's latest rotations have ended, failed or gone back."""
    ends = (pool.last_failure_at, *(lane.last_rotation_at for lane in pool.lanes))
    yield from filter(None, map(known, ends))
    yield from (each.at for each in pool.returns.moves)
    if pool.halt is not None:
        yield pool.halt.at


def summary_event(
    window: ClosedWindow,
    records: Sequence[RotationRecord] | None,
    incidents: Sequence[Incident],
    present: Present | None,
    now: datetime,
) -> EmitEvent:
    """Return the WindowSummary Event. ``records`` and ``present`` are None if they are not available."""
    policy = window.policy
    counts = None if records is None else _count(window, records)
    figures = "The history is not available, so nothing was counted."
    if counts is not None:
        figures = " ".join(
            f"{label}: {n}." for label, n in counts.items() if n or label == _ROTATED
        )
    troubles = list(_troubles(window))
    pools = format_name_list([pool.name for pool in window.pools], _MAX_NAMES)
    period = f"{format_timestamp(window.opened)} to {format_timestamp(window.closed)}"
    failures = list(_failures(window, records or (), incidents))
    sentences = (f"The window lasted from {period}. NodePools: {pools}.", figures)
    has_setbacks = counts is not None and any(
        counts[e] for e in (_RETURNED, _FAILED, _EXPIRED, _FORCED)
    )
    advice = "Nothing. `noderotation status` shows whether nodes are still due."
    if troubles or present is None or counts is None:
        advice = "Run `noderotation status` to see what is down now, and the next step."
    elif failures or has_setbacks:
        advice = "Run `noderotation history` to see what has failed, and check that it is fixed for good."
    # A pause or a rotation in progress is no reason to overlook what has failed.
    only_waits = present is not None and not present.step.needs_a_person
    keeps_advice = only_waits and bool(failures or has_setbacks)
    title = f"The maintenance window of RotationPolicy {policy.name} has closed"
    return EmitEvent(
        name=window.event_name,
        reason=names.WINDOW_SUMMARY,
        outcome=NOT_COUNTED,
        warning=False,
        kind=names.POLICY_KIND,
        regarding=policy.name,
        regarding_uid=policy.uid,
        note=" ".join((*sentences, *troubles, *failures)),
        at=now,
        notice=Notice(title, advice, present=present, keeps_advice=keeps_advice),
    )


def _failures(
    window: ClosedWindow, records: Sequence[RotationRecord], incidents: Sequence[Incident]
) -> Iterator[str]:
    """Yield sentences about the failures in the window, of which a fix leaves no trace on a NodePool."""
    recent = [each for each in incidents if (each.resumed_at or each.at) >= window.opened]
    if failed := sorted({title for each in recent for title in each.workloads}):
        yield f"Workloads that failed after a rotation: {format_name_list(failed, _MAX_NAMES)}."
    if ended := sum(each.resumed_at is not None for each in recent):
        yield f"Halts that have ended: {ended}."
    own = (each for each in records if each.policy == window.policy.name)
    returns = [e for e in own if e.times.returned_at and e.times.ended_at >= window.opened]
    for record in sorted(returns, key=lambda each: each.times.ended_at)[-_MAX_NAMES:]:
        yield f"NodeClaim {record.node.node_claim}: {record.message}"


def _count(window: ClosedWindow, records: Sequence[RotationRecord]) -> Counter[str]:
    counts = Counter(
        dict.fromkeys((_ROTATED, _RETURNED, _FAILED, _CANCELLED, _EXPIRED, _FORCED), 0)
    )
    for record in records:
        if record.policy != window.policy.name or record.times.ended_at < window.opened:
            continue
        counts[_FORCED] += len(record.forced_pods)
        if record.outcome is Outcome.FAILED and record.times.returned_at is not None:
            counts[_RETURNED] += 1
        elif record.outcome in _LABELS:
            counts[_LABELS[record.outcome]] += 1
    return counts


def _troubles(window: ClosedWindow) -> Iterator[str]:
    """Yield a sentence for each kind of trouble that lasts beyond the window."""
    if running := sum(len(pool.active_lanes) for pool in window.pools):
        yield f"Rotations still in progress: {running}."
    if returned := [p.name for p in window.pools if p.returns.standing]:
        yield f"NodePools that keep a node after a return: {format_name_list(returned, _MAX_NAMES)}."
    if halted := [pool.name for pool in window.pools if halt_of(pool, window.policy)]:
        yield f"Halted NodePools: {format_name_list(halted, _MAX_NAMES)}."
    if held := [pool.name for pool in window.pools if pool.hold is not None]:
        yield f"NodePools on hold: {format_name_list(held, _MAX_NAMES)}."
