"""Computes the NodePool disruption budgets that pause Karpenter's consolidation while nodes are rotated.

Karpenter's budget schedules repeat in UTC, but maintenance windows follow daylight saving time. This module
therefore folds a year of windows into one UTC week, and pauses consolidation in every minute of that week in
which a rotation can run in any season. Minute 0 of the week is Monday 00:00 UTC.
"""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple

from hooks.rotation.policy.windows import HORIZON, Windows, occurrences

_MINUTE: Final = timedelta(minutes=1)
_HOUR_MINUTES: Final = 60
_DAY_MINUTES: Final = 24 * _HOUR_MINUTES
WEEK_MINUTES: Final = 7 * _DAY_MINUTES
_A_MONDAY: Final = datetime(2024, 1, 1, tzinfo=UTC)


@dataclass(frozen=True, slots=True)
class Pause:
    """The times at which one disruption budget is active: a weekly cron schedule in UTC, and a duration."""

    minutes: tuple[int, ...]
    hours: tuple[int, ...]
    days: tuple[int, ...]
    """The weekdays, from 0 (Monday) to 6 (Sunday)."""
    duration: timedelta


ALWAYS_PAUSED: Final = Pause((0,), (0,), (0,), timedelta(weeks=1))
"""The pause of a budget that has no schedule."""


class _Span(NamedTuple):
    """Consecutive minutes of the week. A span can continue past the end of the week."""

    start: int
    length: int


def missing_pauses(
    windows: Windows, after: timedelta, existing: Iterable[Pause], now: datetime, *, limit: int
) -> tuple[Pause, ...]:
    """Return the pauses to add to ``existing``, to cover each window and the time ``after`` its end.

    The result is empty if ``existing`` suffices. If more than ``limit`` pauses would be needed, the shortest
    gaps between them are paused too. A ``limit`` below 1 counts as 1.
    """
    needed = _minutes_of(
        _Span(start := (one.start - _A_MONDAY) // _MINUTE, _minutes_until(one.end, after) - start)
        for one in occurrences(windows, now, now + HORIZON)
    )
    covered = _minutes_of(span for pause in existing for span in _spans_of(pause))
    spans = [span for span in _runs(needed) if not _minutes_of([span]) <= covered]
    if spans == [_Span(0, WEEK_MINUTES)]:
        return (ALWAYS_PAUSED,)
    while len(pauses := _combine(spans)) > max(limit, 1):
        # There are too many pauses, so the two closest neighbours are joined.
        gaps = (
            _Span(end := span.start + span.length, (following.start - end) % WEEK_MINUTES)
            for span, following in zip(spans, (*spans[1:], spans[0]), strict=True)
        )
        spans = _runs(_minutes_of([*spans, min(gaps, key=lambda gap: gap.length)]))
    return pauses


def paused_time(pauses: Iterable[Pause]) -> timedelta:
    """Return for how long in each week at least one of the pauses is active."""
    return len(_minutes_of(span for pause in pauses for span in _spans_of(pause))) * _MINUTE


def _minutes_until(end: datetime, after: timedelta) -> int:
    return -(-(end - _A_MONDAY + after) // _MINUTE)


def _spans_of(pause: Pause) -> list[_Span]:
    return [
        _Span(day * _DAY_MINUTES + hour * _HOUR_MINUTES + minute, pause.duration // _MINUTE)
        for day in pause.days
        for hour in pause.hours
        for minute in pause.minutes
    ]


def _minutes_of(spans: Iterable[_Span]) -> set[int]:
    """Return the minutes of the week that the spans cover."""
    minutes: set[int] = set()
    reached = 0
    for start, length in sorted((span.start % WEEK_MINUTES, span.length) for span in spans):
        end = start + min(length, WEEK_MINUTES)
        minutes.update(minute % WEEK_MINUTES for minute in range(max(start, reached), end))
        reached = max(reached, end)
    return minutes


def _runs(minutes: set[int]) -> list[_Span]:
    """Return the longest possible spans that consist of these minutes, sorted by their start."""
    if len(minutes) == WEEK_MINUTES:
        return [_Span(0, WEEK_MINUTES)]
    starts = sorted(minute for minute in minutes if (minute - 1) % WEEK_MINUTES not in minutes)
    return [
        _Span(
            start, next(n for n in range(WEEK_MINUTES) if (start + n) % WEEK_MINUTES not in minutes)
        )
        for start in starts
    ]


def _combine(spans: Iterable[_Span]) -> tuple[Pause, ...]:
    """Return pauses that cover exactly the spans. Spans share a pause if a cron schedule can list them."""
    days: defaultdict[tuple[int, int], list[int]] = defaultdict(list)
    for start, length in spans:
        day, time_of_day = divmod(start, _DAY_MINUTES)
        days[time_of_day, length].append(day)
    hours: defaultdict[tuple[int, tuple[int, ...], int], list[int]] = defaultdict(list)
    for (time_of_day, length), on_days in sorted(days.items()):
        hour, minute = divmod(time_of_day, _HOUR_MINUTES)
        hours[minute, tuple(on_days), length].append(hour)
    return tuple(
        Pause((minute,), tuple(at_hours), on_days, length * _MINUTE)
        for (minute, on_days, length), at_hours in hours.items()
    )
