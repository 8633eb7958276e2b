"""Tests for the weekly pauses that keep consolidation away from rotations."""

from datetime import UTC, datetime, timedelta

import pytest

from hooks.rotation.model.policy import Window
from hooks.rotation.policy.consolidation import (
    ALWAYS_PAUSED,
    Pause,
    missing_pauses,
    paused_time,
)

NOW = datetime(2026, 11, 29, 22, tzinfo=UTC)
HOUR = timedelta(hours=1)
MON, TUE, WED, SAT, SUN = 0, 1, 2, 5, 6
DAILY = tuple(range(7))


def window(start: int, end: int, *days: int, zone: str = "UTC") -> Window:
    return Window(zone, frozenset(days), start * 60, end * 60)


def pause(start: int, hours: float, *days: int) -> Pause:
    return Pause((0,), (start,), days, hours * HOUR)


def missing(
    *windows: Window, existing: tuple[Pause, ...] = (), after: timedelta = HOUR, limit: int = 49
) -> tuple[Pause, ...]:
    return missing_pauses(windows, after, existing, NOW, limit=limit)


def test_windows_of_the_same_length_share_one_pause() -> None:
    assert missing(window(2, 4, MON, WED), window(20, 22, MON, WED)) == (
        Pause((0,), (2, 20), (MON, WED), 3 * HOUR),
    )


def test_a_pause_covers_summer_and_winter_time_across_the_end_of_the_week() -> None:
    assert missing(window(1, 5, MON, zone="Europe/Berlin")) == (pause(23, 6, SUN),)


def test_a_part_of_a_minute_is_rounded_up() -> None:
    (found,) = missing(window(2, 4, MON), after=timedelta(seconds=1))
    assert found.duration == timedelta(hours=2, minutes=1)


def test_a_policy_without_windows_needs_no_pause() -> None:
    assert missing() == ()


@pytest.mark.parametrize(("end", "after"), [(24, HOUR), (23, HOUR), (1, timedelta(days=9000))])
def test_consolidation_is_always_paused_if_rotations_leave_no_gap(
    end: int, after: timedelta
) -> None:
    assert missing(window(0, end, *DAILY), after=after) == (ALWAYS_PAUSED,)
    assert missing(window(0, end, *DAILY), after=after, existing=(ALWAYS_PAUSED,)) == ()


def test_only_windows_that_are_not_fully_covered_get_a_pause() -> None:
    existing = (pause(1, 2, MON), pause(3, 2, MON), pause(2, 2.5, SAT))
    assert missing(window(2, 4, MON, SAT), existing=existing) == (pause(2, 3, SAT),)


def test_the_shortest_gaps_are_paused_too_if_there_are_too_many_pauses() -> None:
    windows = (window(2, 3, MON), window(2, 4, WED), window(20, 23, SUN))
    assert len(missing(*windows, limit=3)) == 3
    assert missing(*windows, limit=2) == (pause(2, 3, WED), pause(20, 8, SUN))
    assert missing(*windows, limit=1) == missing(*windows, limit=0) == (pause(20, 57, SUN),)


def test_overlapping_pauses_count_once() -> None:
    assert paused_time([pause(22, 4, SUN), pause(0, 3, MON, TUE)]) == 8 * HOUR
