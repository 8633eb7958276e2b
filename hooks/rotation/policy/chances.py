"""Counts the maintenance windows in which a rotation can start between two times.

Each such window is one "chance" to rotate a node. A window does not count if the policy's ``exclusions``
(periods in which no rotation is allowed to start) block the window.

:mod:`.due` and :mod:`.findings` decide what to do when a node has too few chances.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Final, TypeAlias

from hooks.rotation.model.durations import ZERO, add_clamped
from hooks.rotation.model.policy import Exclusion, Policy
from hooks.rotation.policy.schedule import multiply_duration
from hooks.rotation.policy.windows import (
    HORIZON,
    Occurrence,
    Windows,
    is_continuous,
    merge_periods,
    occurrences,
    split_long_occurrences,
)

Exclusions: TypeAlias = tuple[Exclusion, ...]

# Nobody plans exclusions further ahead, so a node that expires later becomes due at its usual age.
EXCLUSION_LOOKAHEAD: Final = 10 * HORIZON
"""How far ahead to look for periods in which a policy forbids rotations: about ten years."""
MIN_OPEN_TIME: Final = timedelta(minutes=1)
"""The minimum time that a maintenance window must allow rotations in order to count as usable."""


@dataclass(frozen=True, slots=True)
class Chances:
    """The times at which each maintenance window starts and stops allowing new rotations."""

    # Both tuples are sorted by time and have one entry for each window.
    usable_from: tuple[datetime, ...]
    """For each maintenance window, the time at which the window has allowed rotations for one minute."""
    ends: tuple[datetime, ...]
    """For each maintenance window, the time after which no more rotations can start in that window."""

    def count(self, after: datetime, until: datetime) -> int:
        """Return how many maintenance windows let a rotation start between ``after`` and ``until``."""
        # A window that is already open at `after` counts. A window that has not been open for a minute by
        # `until` does not count.
        return max(0, self.count_usable_by(until) - bisect_right(self.ends, after))

    def count_usable_by(self, until: datetime) -> int:
        """Return how many maintenance windows open in time to start a rotation by ``until``."""
        return bisect_right(self.usable_from, until)

    def at_most_left_from(self, until: datetime, wanted: int) -> datetime | None:
        """Return the time from which only ``wanted`` maintenance windows remain before ``until``.

        Return None if this timeline has at most ``wanted`` windows before ``until``.
        """
        # Find the window just before the last `wanted` windows. The result is that window's end.
        index = self.count_usable_by(until) - wanted - 1
        return self.ends[index] if index >= 0 else None


def chances_between(
    policy: Policy, after: datetime, until: datetime, max_duration: timedelta
) -> int:
    """Return the number of maintenance windows in which a rotation can start between two times."""
    # If the windows never close, count how many rotations of `max_duration` each fit into the time
    # outside exclusions.
    if is_continuous(policy.windows, after):
        return time_outside_exclusions(policy.exclusions, after, until) // max_duration
    return usable_windows(policy, after, until).count(after, until)


def usable_windows(policy: Policy, after: datetime, until: datetime) -> Chances:
    """Return a timeline of the maintenance windows in which a rotation can start from ``after`` to ``until``.

    For a policy whose windows are open all the time, use :func:`time_outside_exclusions` instead.
    """
    # The timeline covers more than was asked for: from the midnight before `after` to at least `until`.
    day = after.replace(hour=0, minute=0, second=0, microsecond=0)
    horizons = max(1, -(-(until - day) // HORIZON))
    return _cached_chances(policy.windows, policy.exclusions, day, horizons)


def last_chances_begin_at(
    policy: Policy, after: datetime, until: datetime, max_duration: timedelta
) -> datetime | None:
    """Return the time from which only ``minRotationChances`` maintenance windows remain before ``until``.

    Return None if at most that many windows lie between ``after`` and ``until``.
    """
    # If the windows never close, divide the time outside exclusions into slots, and count each slot as
    # one window. A slot lasts `max_duration`, the longest that a rotation can take.
    if is_continuous(policy.windows, after):
        return _open_time_runs_short_at(
            policy.exclusions, after, until, multiply_duration(policy.chances + 1, max_duration)
        )
    since = usable_windows(policy, after, until).at_most_left_from(until, policy.chances)
    return since if since is not None and since > after else None


def open_periods(policy: Policy, after: datetime, until: datetime) -> list[Occurrence]:
    """Return, in order, the periods in which a rotation may start that overlap ``after`` to ``until``."""
    excluded = merge_exclusions(policy.exclusions)
    return [
        part
        for occurrence in occurrences(policy.windows, after, max(until, after))
        for part in _subtract_exclusions(occurrence, excluded)
        if part.end > after
    ]


def time_outside_exclusions(exclusions: Exclusions, after: datetime, until: datetime) -> timedelta:
    """Return how much time between ``after`` and ``until`` lies outside the given no-rotation periods."""
    parts = _subtract_exclusions(Occurrence(after, until), merge_exclusions(exclusions))
    return sum((part.end - part.start for part in parts), ZERO)


@lru_cache(maxsize=256)
def merge_exclusions(exclusions: Exclusions) -> tuple[Occurrence, ...]:
    """Return the given no-rotation periods in order of time, with overlapping or adjacent periods merged."""
    return merge_periods(Occurrence(e.start, e.end) for e in exclusions if e.start < e.end)


def _open_time_runs_short_at(
    exclusions: Exclusions, after: datetime, until: datetime, wanted: timedelta
) -> datetime | None:
    """Return the first moment at which less than ``wanted`` time remains for rotations before ``until``.

    Rotations can use any time outside ``exclusions``, the policy's no-rotation periods. Return None if the
    whole range from ``after`` to ``until`` offers less than ``wanted``.
    """
    for part in reversed(
        tuple(_subtract_exclusions(Occurrence(after, until), merge_exclusions(exclusions)))
    ):
        length = part.end - part.start
        if length >= wanted:
            # At `part.end - wanted`, exactly `wanted` still remains, so return the next instant.
            return part.end - wanted + timedelta.resolution
        wanted -= length
    return None


@lru_cache(maxsize=256)
def _cached_chances(
    windows: Windows, exclusions: Exclusions, day: datetime, horizons: int
) -> Chances:
    excluded = merge_exclusions(exclusions)
    usable: list[datetime] = []
    over: list[datetime] = []
    # A window that stays open for weeks counts as one window a day.
    for occurrence in split_long_occurrences(
        occurrences(windows, day, add_clamped(day, horizons * HORIZON))
    ):
        parts = tuple(_subtract_exclusions(occurrence, excluded))
        since = _usable_from(parts)
        if since is not None:
            usable.append(since)
            over.append(parts[-1].end)
    return Chances(tuple(usable), tuple(over))


def _usable_from(parts: tuple[Occurrence, ...]) -> datetime | None:
    """Return the time at which one maintenance window completes its first minute of allowing rotations.

    ``parts`` are what remains of the window after removing the policy's no-rotation periods. Return None if
    the parts add up to less than a minute.
    """
    missing = MIN_OPEN_TIME
    for part in parts:
        if part.end - part.start >= missing:
            return part.start + missing
        missing -= part.end - part.start
    return None


def _subtract_exclusions(
    occurrence: Occurrence, excluded: tuple[Occurrence, ...]
) -> Iterator[Occurrence]:
    """Yield, in order, the parts of an open window that lie outside the ``excluded`` periods.

    ``excluded`` must be sorted and must not overlap.
    """
    start = occurrence.start
    first = bisect_right(excluded, start, key=lambda span: span.end)
    for span in excluded[first:]:
        if span.start >= occurrence.end:
            break
        if span.start > start:
            yield Occurrence(start, span.start)
        start = span.end
    if start < occurrence.end:
        yield Occurrence(start, occurrence.end)
