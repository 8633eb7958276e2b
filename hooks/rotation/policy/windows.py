"""Computes when a policy's maintenance windows are open, and how long and how far apart the openings are.

An "occurrence" is one uninterrupted period in which a window is open. The results are in UTC.

:mod:`hooks.rotation.policy.calendar` subtracts the periods in which the policy forbids rotations.
:mod:`hooks.rotation.policy.schedule` derives the timing of rotations from the windows.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from functools import lru_cache
from itertools import pairwise
from operator import sub
from typing import Final

from hooks.rotation.model.durations import NEVER, SECOND, ZERO, add_clamped
from hooks.rotation.model.policy import Window
from hooks.rotation.policy.zones import load_zone, to_utc

type Windows = tuple[Window, ...]

WEEKDAY_NAMES: Final = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
"""The weekday names used in a RotationPolicy, indexed by weekday number (Monday is 0)."""
HORIZON: Final = timedelta(weeks=54)
"""How far ahead maintenance windows are evaluated.

This is a little over a year, so that it includes every daylight saving time change.
"""
ALWAYS_OPEN_PERIOD: Final = timedelta(minutes=1)
"""The value used as the time between two window openings when the maintenance windows never close."""
DAY: Final = timedelta(days=1)

# A week, plus more than a daylight saving time change can add to a week.
_MAX_WEEKLY_OCCURRENCE: Final = timedelta(days=8)
"""The length beyond which an open maintenance window is known to cover every hour of the week."""
_HORIZON_DAYS: Final = HORIZON.days
# More than a week, so that a window that is open at either end of the range is seen in full.
_MARGIN_DAYS: Final = 9
"""The number of extra days for which maintenance windows are computed before and after a requested range."""
_MINUTES_PER_DAY: Final = 24 * 60
_FIRST_DAY: Final = date.min.toordinal() + 2
_LAST_DAY: Final = date.max.toordinal() - 2


@dataclass(frozen=True, slots=True)
class Occurrence:
    """A period of time ``[start, end)``, usually one in which a maintenance window is open."""

    start: datetime
    end: datetime


class OpenTime:
    """Looks up times in a sorted sequence of open periods that do not overlap."""

    def __init__(self, periods: Sequence[Occurrence]) -> None:
        self.periods = periods
        self.starts = [period.start for period in periods]

    def between(self, after: datetime, until: datetime) -> Sequence[Occurrence]:
        """Return the periods that overlap the time from ``after`` to ``until``."""
        first = bisect_right(self.periods, after, key=lambda period: period.end)
        return self.periods[first : bisect_left(self.starts, max(after, until))]

    def period_at(self, at: datetime) -> Occurrence | None:
        """Return the period that is open at ``at``, or None."""
        index = bisect_right(self.starts, at)
        return period if index and at < (period := self.periods[index - 1]).end else None

    def first_open(self, at: datetime) -> datetime:
        """Return the first open moment from ``at`` on, or NEVER."""
        index = bisect_right(self.starts, at)
        if index and at < self.periods[index - 1].end:
            return at
        return self.starts[index] if index < len(self.starts) else NEVER

    def last_open(self, at: datetime, reserve: timedelta = ZERO) -> datetime | None:
        """Return the last open moment up to ``at`` that is ``reserve`` away from its period's ends."""
        index = bisect_right(self.starts, add_clamped(at, -reserve) if reserve else at)
        if not index:
            return None
        last = self.periods[index - 1].end - (reserve or SECOND)
        return min(at, last)


@dataclass(frozen=True, slots=True)
class WindowFigures:
    """The length and spacing of a policy's maintenance windows over the next 54 weeks.

    All durations are zero if no window ever opens.
    """

    period: timedelta
    """The longest time from one window's opening to the next, or one minute if the windows never close."""
    shortest: timedelta
    """The length of the shortest maintenance window, or 24 hours if the windows never close."""
    gap: timedelta
    """The shortest time from one window's closing to the next opening, or zero if they never close."""
    continuous: bool = False
    """Whether the maintenance windows together are open all the time."""
    openings: tuple[datetime, ...] = field(default=(), compare=False)


def occurrences(windows: Windows, after: datetime, until: datetime) -> tuple[Occurrence, ...]:
    """Return the open periods of the maintenance windows that overlap the range from ``after`` to ``until``.

    The periods are sorted by time. A period that is only partly in the range is not trimmed to the range.
    """
    horizons = max(1, -(-(until - after) // HORIZON))
    # Openings that overlap or touch are merged. An opening that extends more than a week outside the
    # range may come back shorter than it really is.
    return tuple(_timeline(windows, after.toordinal(), horizons).between(after, until))


def split_long_occurrences(timeline: Iterable[Occurrence]) -> Iterator[Occurrence]:
    """Yield the open periods of the maintenance windows, splitting very long periods into single days.

    A period longer than eight days is split, so that each of its days counts as a separate window.
    """
    # Maintenance windows in different time zones can join up for months when daylight saving time closes
    # the daily gap between the windows. Without the split, those months would count as a single opening,
    # as if nodes had to wait half a year for the next opening.
    for occurrence in timeline:
        start = occurrence.start
        while (
            occurrence.end - occurrence.start > _MAX_WEEKLY_OCCURRENCE
            and occurrence.end - start > DAY
        ):
            yield Occurrence(start, start + DAY)
            start += DAY
        yield Occurrence(start, occurrence.end)


def open_occurrence(windows: Windows, now: datetime) -> Occurrence | None:
    """Return the start and end of the maintenance window that is open at ``now``, or None if none is open."""
    return _timeline(windows, now.toordinal(), 1).period_at(now)


def next_opening(windows: Windows, now: datetime) -> datetime | None:
    """Return the next time after ``now`` at which the maintenance windows change from closed to open.

    Return None if there is no such time.
    """
    starts = _timeline(windows, now.toordinal(), 1).starts
    return starts[index] if (index := bisect_right(starts, now)) < len(starts) else None


def window_figures(windows: Windows, now: datetime) -> WindowFigures:
    """Return the shortest maintenance window and the distances between windows, for the next 54 weeks."""
    # The weeks are counted from the UTC date of `now`. The result is cached for each set of windows and
    # date, so repeated calls take only microseconds.
    return _cached_figures(windows, now.toordinal())


@lru_cache(maxsize=1024)
def longest_wait(windows: Windows, day: int, count: int) -> timedelta | None:
    """Return the longest time in which ``count`` windows open, or None if fewer open in 54 weeks."""
    starts = _cached_figures(windows, day).openings
    return max(map(sub, starts[max(count, 0) :], starts, strict=False), default=None)


@lru_cache(maxsize=256)
def _cached_figures(windows: Windows, day: int) -> WindowFigures:
    timeline = _timeline(windows, day, 1).periods
    if not timeline:
        return WindowFigures(ZERO, ZERO, ZERO)
    begin = datetime.fromordinal(day).replace(tzinfo=UTC)
    finish = begin + timedelta(days=min(_HORIZON_DAYS, _LAST_DAY - day))
    if any(occurrence.start <= begin and occurrence.end >= finish for occurrence in timeline):
        return WindowFigures(ALWAYS_OPEN_PERIOD, DAY, ZERO, continuous=True)
    upcoming = [occurrence for occurrence in timeline if begin <= occurrence.start <= finish]
    # A window that stays open for weeks counts as opening once a day.
    openings = tuple(each.start for each in split_long_occurrences(upcoming))
    return WindowFigures(
        openings=openings,
        period=max(map(sub, openings[1:], openings, strict=False), default=HORIZON),
        shortest=min((occurrence.end - occurrence.start for occurrence in upcoming), default=DAY),
        gap=min((b.start - a.end for a, b in pairwise(upcoming)), default=HORIZON),
    )


@lru_cache(maxsize=256)
def _timeline(windows: Windows, day: int, horizons: int) -> OpenTime:
    """Return the periods in which a maintenance window is open, sorted and with overlaps merged.

    The result covers ``horizons`` times 54 weeks, starting on ``day`` (a ``date.toordinal()`` number).
    """
    first = max(day - _MARGIN_DAYS, _FIRST_DAY)
    last = min(day + horizons * _HORIZON_DAYS + _MARGIN_DAYS, _LAST_DAY)
    unmerged = (
        _occurrence_on_day(window, ordinal)
        for window in set(windows)
        for ordinal in range(first, last)
        if (ordinal - 1) % 7 in window.days  # 0001-01-01, ordinal 1, was a Monday
    )
    return OpenTime(merge_periods(unmerged))


def merge_periods(periods: Iterable[Occurrence]) -> tuple[Occurrence, ...]:
    """Return the periods in order of time, with those that overlap or touch as one."""
    merged: list[Occurrence] = []
    for occurrence in sorted(periods, key=lambda period: period.start):
        if merged and occurrence.start <= merged[-1].end:
            merged[-1] = Occurrence(merged[-1].start, max(occurrence.end, merged[-1].end))
        else:
            merged.append(occurrence)
    return tuple(merged)


# Cached because tomorrow's calculation covers almost the same days.
@lru_cache(maxsize=8192)
def _occurrence_on_day(window: Window, ordinal: int) -> Occurrence:
    """Return the UTC start and end of the maintenance window on one local day, given as a date ordinal."""
    local_zone = load_zone(window.timezone)
    # A window that crosses midnight belongs to the local day on which the window starts. The end can also
    # be 24:00.
    end_minute = window.end if window.end > window.start else window.end + _MINUTES_PER_DAY
    start = timedelta(minutes=window.start)
    end = timedelta(minutes=end_minute)
    midnight = datetime.fromordinal(ordinal)
    opens, closes = to_utc(local_zone, midnight + start, midnight + end)
    # The hour skipped for daylight saving time can contain the whole window. Keep the window's normal
    # length in that case, so that a weekly window does not miss a week.
    return Occurrence(opens, closes if closes > opens else opens + (end - start))


def day_names(days: frozenset[int]) -> list[str]:
    """Return the names of the weekdays as a RotationPolicy spells them, beginning with Monday."""
    return [WEEKDAY_NAMES[day] for day in sorted(days)]


def format_clock(minutes: int) -> str:
    """Format a time of day, given in minutes since midnight, as HH:MM."""
    return f"{minutes // 60:02}:{minutes % 60:02}"
