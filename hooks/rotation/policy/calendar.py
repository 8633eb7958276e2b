"""A policy's real calendar: its maintenance windows, minus its exclusions."""

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from typing import Final, override

from hooks.rotation.model.durations import ALWAYS, NEVER, SECOND, ZERO, add_clamped
from hooks.rotation.model.policy import Exclusion, Policy
from hooks.rotation.policy.schedule import multiply_duration
from hooks.rotation.policy.windows import (
    DAY,
    HORIZON,
    Occurrence,
    OpenTime,
    Windows,
    merge_periods,
    occurrences,
    split_long_occurrences,
    window_figures,
)

type Exclusions = tuple[Exclusion, ...]

MIN_OPEN_TIME: Final = timedelta(minutes=1)
"""How long a maintenance window must allow rotations in order to count as usable."""
_MAX_HORIZONS: Final = 10
_DAYS_OF_REUSE: Final = 28


class Calendar(OpenTime):
    """The usable maintenance windows up to ``end``. In all methods, ``until`` is a node's last start."""

    def __init__(self, opened: Sequence[Occurrence], exclusions: Exclusions, end: datetime) -> None:
        self.end = end
        self.exclusions = merge_exclusions(exclusions)
        super().__init__([part for each in opened for part in outside(self.exclusions, each)])
        self._whole = OpenTime(list(split_long_occurrences(opened)))
        usable = (
            [p for p in outside(self.exclusions, each) if p.end - p.start >= MIN_OPEN_TIME]
            for each in self._whole.periods
        )
        edges = [(parts[0].start + MIN_OPEN_TIME, parts[-1].end) for parts in usable if parts]
        self._usable_from = [start for start, _ in edges]
        self._ends = [end for _, end in edges]

    def count(self, after: datetime, until: datetime) -> int:
        """Return the number of usable windows from ``after`` on. A window that is open then counts."""
        return max(0, bisect_right(self._usable_from, until) - bisect_right(self._ends, after))

    def few_left_from(self, until: datetime, windows: int) -> datetime:
        """Return the time from which no more than the given number of usable windows is left."""
        index = bisect_right(self._usable_from, until) - windows - 1
        return self._ends[index] if index >= 0 else ALWAYS

    def last_window(self, until: datetime) -> tuple[datetime, datetime]:
        """Return when the last usable window opens, and the last start in it. Both may be ALWAYS."""
        last = self.last_open(until, MIN_OPEN_TIME)
        return (ALWAYS, ALWAYS) if last is None else (self._last_opening(until), last)

    def next_usable(self, until: datetime) -> datetime:
        """Return the earliest last start that has a later last window than ``until`` has."""
        index = bisect_right(self._usable_from, until)
        return self._usable_from[index] if index < len(self._ends) else NEVER

    def window_over(self, at: datetime) -> datetime:
        """Return the end of the maintenance window that is open at ``at``, or ``at`` if none is open."""
        return window.end if (window := self._whole.period_at(at)) else at

    def last_closing(self, at: datetime) -> datetime:
        """Return the last time up to ``at`` at which a usable window closed."""
        index = bisect_right(self._ends, at)
        return self._ends[index - 1] if index else ALWAYS

    def _last_opening(self, until: datetime) -> datetime:
        return self.first_open(self.few_left_from(until, 1))


class _AlwaysOpen(Calendar):
    """A calendar whose windows never close. Each ``length`` of open time counts as one window."""

    def __init__(self, whole: Occurrence, exclusions: Exclusions, length: timedelta) -> None:
        super().__init__((), exclusions, whole.end)
        OpenTime.__init__(self, list(outside(self.exclusions, whole)))
        self._length = length
        self._ends = [period.end for period in self.periods]

    @override
    def count(self, after: datetime, until: datetime) -> int:
        return time_outside(self.exclusions, after, until) // self._length

    @override
    def few_left_from(self, until: datetime, windows: int) -> datetime:
        wanted = multiply_duration(windows + 1, self._length)
        for period in reversed(self.between(ALWAYS, until)):
            wanted -= min(period.end, until) - period.start
            if wanted <= ZERO:
                return period.start - wanted + SECOND
        return ALWAYS

    @override
    def next_usable(self, until: datetime) -> datetime:
        return add_clamped(self.first_open(until), MIN_OPEN_TIME)

    @override
    def window_over(self, at: datetime) -> datetime:
        return add_clamped(at, self._length)

    @override
    def _last_opening(self, until: datetime) -> datetime:
        return self.few_left_from(until, 0)


def calendar_of(policy: Policy, now: datetime, stretch: timedelta = DAY) -> Calendar:
    """Return the policy's calendar for two years from ``now``, or for up to ten to cover the exclusions."""
    day = max(1, (now.toordinal() - 1) // _DAYS_OF_REUSE * _DAYS_OF_REUSE)
    length = stretch if window_figures(policy.windows, now).continuous else None
    return _calendar(policy.windows, policy.exclusions, day, length)


@lru_cache(maxsize=128)
def _calendar(
    windows: Windows, exclusions: Exclusions, day: int, length: timedelta | None
) -> Calendar:
    start = datetime.fromordinal(day).replace(tzinfo=UTC)
    last = max((start, *(each.end for each in exclusions)))
    end = add_clamped(start, min((last - start) // HORIZON + 2, _MAX_HORIZONS) * HORIZON)
    if length is None:
        return Calendar(occurrences(windows, start, end), exclusions, end)
    return _AlwaysOpen(Occurrence(start, end), exclusions, length)


def merge_exclusions(exclusions: Exclusions) -> tuple[Occurrence, ...]:
    """Return the exclusions in order of time, with those that overlap or touch as one."""
    return merge_periods(Occurrence(e.start, e.end) for e in exclusions if e.start < e.end)


def time_outside(excluded: Sequence[Occurrence], after: datetime, until: datetime) -> timedelta:
    """Return how much time between ``after`` and ``until`` lies outside the merged exclusions."""
    return sum((p.end - p.start for p in outside(excluded, Occurrence(after, until))), ZERO)


def outside(excluded: Sequence[Occurrence], period: Occurrence) -> Iterator[Occurrence]:
    """Yield, in order, the parts of ``period`` that lie outside the merged exclusions."""
    start = period.start
    for span in excluded[bisect_right(excluded, start, key=lambda span: span.end) :]:
        if span.start >= period.end:
            break
        if span.start > start:
            yield Occurrence(start, span.start)
        start = span.end
    if start < period.end:
        yield Occurrence(start, period.end)
