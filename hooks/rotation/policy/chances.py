"""Counts the maintenance windows in which a rotation can start between two times.

Each such window is called a chance. A window counts only if it is open for at least a minute outside
the policy's exclusions (periods in which no rotation may start). A window that stays open for weeks
counts as one chance a day. If the windows never close, the count is the time outside exclusions divided
by the maximum duration of one rotation.

This module only counts. :mod:`.due` and :mod:`.findings` decide what to do when a node has fewer
chances than ``minRotationChances``.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Final, TypeAlias

from hooks.rotation.model.durations import ZERO, add_clamped
from hooks.rotation.model.objects import Exclusion, Policy
from hooks.rotation.policy.schedule import multiply_duration
from hooks.rotation.policy.windows import (
    HORIZON,
    Occurrence,
    Windows,
    is_continuous,
    occurrences,
    split_long_occurrences,
)

Exclusions: TypeAlias = tuple[Exclusion, ...]

EXCLUSION_LOOKAHEAD: Final = 10 * HORIZON
"""How far ahead exclusions are considered: about ten years.

Nobody plans exclusions beyond that, so a node that expires later becomes due at its usual age.
"""
MIN_OPEN_TIME: Final = timedelta(minutes=1)
"""How long a maintenance window must be open outside exclusions for a rotation to be able to start in it."""


@dataclass(frozen=True, slots=True)
class Chances:
    """A timeline of the maintenance windows in which a rotation can start, used to count those windows.

    Each such window is one "chance" to rotate a node. ``usable_from`` and ``ends`` are sorted by time
    and have one entry for each window. The timeline is meaningless if the policy's windows never close.
    """

    usable_from: tuple[datetime, ...]
    """For each window, the time at which it has been open for one minute outside the policy's exclusions."""
    ends: tuple[datetime, ...]
    """For each window, the time at which it closes, or at which an exclusion blocks the rest of it."""

    def count(self, after: datetime, until: datetime) -> int:
        """Return the number of windows in which a rotation can start between ``after`` and ``until``.

        A window that is already open at ``after`` counts. A window that has not been open for a minute
        by ``until`` does not.
        """
        return max(0, self.count_usable_by(until) - self.count_ended_by(after))

    def count_usable_by(self, until: datetime) -> int:
        """Return the number of maintenance windows that have been open for at least a minute by ``until``.

        The number also identifies the last of those windows. Callers use it to group the NodeClaims
        that have the same last window in which to start rotating.
        """
        return bisect_right(self.usable_from, until)

    def count_ended_by(self, at: datetime) -> int:
        """Return the number of windows that have ended by the given time."""
        return bisect_right(self.ends, at)

    def at_most_left_from(self, until: datetime, wanted: int) -> datetime | None:
        """Return the time at which only ``wanted`` maintenance windows are left before ``until``.

        That is the end of the window just before those last ones. Return None if the timeline has no
        more than ``wanted`` windows before ``until``.
        """
        index = self.count_usable_by(until) - wanted - 1
        return self.ends[index] if index >= 0 else None


def chances_between(
    policy: Policy, after: datetime, until: datetime, max_duration: timedelta
) -> int:
    """Return the number of maintenance windows in which a rotation can start between two times.

    Windows that the policy's exclusions block do not count. If the windows never close, return how many
    rotations of ``max_duration`` each fit into the time outside exclusions.
    """
    if is_continuous(policy.windows, after):
        return time_outside_exclusions(policy.exclusions, after, until) // max_duration
    return usable_windows(policy, after, until).count(after, until)


def usable_windows(policy: Policy, after: datetime, until: datetime) -> Chances:
    """Return a timeline of the maintenance windows in which a rotation can start from ``after`` to ``until``.

    Windows that the policy's exclusions (no-rotation periods) block are left out. The timeline covers
    more than was asked for: it runs from the midnight before ``after`` to at least ``until``. It is
    meaningless if the policy's windows never close.
    """
    day = _midnight(after)
    horizons = max(1, -(-(until - day) // HORIZON))
    return _cached_chances(policy.windows, policy.exclusions, day, horizons)


def last_chances_begin_at(
    policy: Policy, after: datetime, until: datetime, max_duration: timedelta
) -> datetime | None:
    """Return the time at which only ``minRotationChances`` maintenance windows are left before ``until``.

    Return None if no more than that many are left at ``after``. Windows that the policy's exclusions
    (no-rotation periods) block do not count.

    If the windows never close, the time outside exclusions is divided into slots, and each slot counts
    as one window. A slot lasts ``max_duration``, the longest that a rotation can take.
    """
    if is_continuous(policy.windows, after):
        return _open_time_runs_short_at(
            policy.exclusions, after, until, multiply_duration(policy.chances + 1, max_duration)
        )
    since = usable_windows(policy, after, until).at_most_left_from(until, policy.chances)
    return since if since is not None and since > after else None


def time_outside_exclusions(exclusions: Exclusions, after: datetime, until: datetime) -> timedelta:
    """Return how much of the period ``[after, until)`` is not covered by any exclusion."""
    parts = _subtract_exclusions(Occurrence(after, until), merge_exclusions(exclusions))
    return sum((part.end - part.start for part in parts), ZERO)


@lru_cache(maxsize=256)
def merge_exclusions(exclusions: Exclusions) -> tuple[Occurrence, ...]:
    """Return the exclusions as sorted periods, joining any that overlap or touch and dropping empty ones."""
    spans: list[Occurrence] = []
    for exclusion in sorted(exclusions, key=lambda exclusion: (exclusion.start, exclusion.end)):
        if exclusion.start >= exclusion.end:
            continue
        if spans and exclusion.start <= spans[-1].end:
            spans[-1] = Occurrence(spans[-1].start, max(spans[-1].end, exclusion.end))
        else:
            spans.append(Occurrence(exclusion.start, exclusion.end))
    return tuple(spans)


def _open_time_runs_short_at(
    exclusions: Exclusions, after: datetime, until: datetime, wanted: timedelta
) -> datetime | None:
    """Return the moment at which the time left for rotations before ``until`` drops below ``wanted``.

    Time inside ``exclusions`` is not available for rotations, so it does not count. Return None if less
    than ``wanted`` is already left at ``after``.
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


def _midnight(at: datetime) -> datetime:
    return at.replace(hour=0, minute=0, second=0, microsecond=0)


@lru_cache(maxsize=256)
def _cached_chances(
    windows: Windows, exclusions: Exclusions, day: datetime, horizons: int
) -> Chances:
    excluded = merge_exclusions(exclusions)
    usable: list[datetime] = []
    over: list[datetime] = []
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
    """Return the time at which a maintenance window has been open long enough for a rotation to start.

    ``parts`` are the periods of one window that the policy's exclusions do not block. The window must
    be open for one minute in total. Return None if the parts add up to less.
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
