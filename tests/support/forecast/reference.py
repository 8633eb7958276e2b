"""A plain model of the calendar and of ``ageThreshold: calendar``. It shares no logic with the product."""

from collections.abc import Sequence
from datetime import UTC, datetime, time, timedelta
from zoneinfo import ZoneInfo

from hooks.rotation.model.policy import Policy

type Span = tuple[datetime, datetime]
MINUTE = timedelta(minutes=1)


def windows_of(policy: Policy, after: datetime, days: int) -> list[Span]:
    """Return the maintenance windows in UTC, with those that touch as one."""
    spans = []
    for window in policy.windows:
        for day in (after.date() + timedelta(days=n) for n in range(-9, days)):
            if day.weekday() in window.days:
                opens = (
                    datetime.combine(day, time(), ZoneInfo(window.timezone)) + window.start * MINUTE
                )
                length = ((window.end - window.start) % 1440 or 1440) * MINUTE
                start = opens.astimezone(UTC)
                end = max((opens + length).replace(fold=n).astimezone(UTC) for n in (0, 1))
                spans.append((start, end if end > start else start + length))
    merged: list[Span] = []
    for start, end in sorted(spans):
        if merged and start <= merged[-1][1]:
            merged[-1] = (merged[-1][0], max(end, merged[-1][1]))
        else:
            merged.append((start, end))
    return merged


def open_parts(policy: Policy, window: Span) -> list[Span]:
    """Return what the exclusions leave of a window."""
    parts = [window]
    for each in policy.exclusions:
        cut = ((a, min(b, each.start)) for a, b in parts), ((max(a, each.end), b) for a, b in parts)
        parts = sorted((a, b) for side in cut for a, b in side if a < b)
    return parts


def replacements(
    policy: Policy, births: Sequence[datetime], life: timedelta, longest: timedelta, period: Span
) -> int:
    """Return how often the nodes are replaced if every rotation happens as its window opens.

    ``longest`` is the longest that a rotation can take.
    """
    now, until = period
    windows = windows_of(policy, now, (until - now + life).days + 60)
    usable = [
        (w[0], parts[0][0], parts[-1][1]) for w in windows if (parts := open_parts(policy, w))
    ]

    def left(at: datetime, born: datetime) -> int:
        return sum(at < end and opens + MINUTE <= born + life - longest for _, opens, end in usable)

    def end_of_life(born: datetime) -> datetime:
        for begins, opens, end in usable:
            at = max(opens, now)
            if born < begins and at < min(end, born + life):
                own = left(at, born)
                if own <= 1 or (own <= policy.chances and left(at, at) > own):
                    return at
                # The reserve is a week, or a quarter of the life.
                if (due := born + life - min(7 * 1440 * MINUTE, life / 4)) < end:
                    return max(at, due)
        return born + life

    count = 0
    for birth in births:
        born = birth
        while (born := end_of_life(born)) < until:
            count += 1
    return count
