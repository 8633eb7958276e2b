"""Parses Kubernetes' times and durations, and works out the time of day of each change in a history.

A history's own clock can start at any value. Objects carry whole seconds, so every comparison allows for
:data:`SLACK`.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from noderotation.simulator.verdict.history import Change

SLACK = timedelta(seconds=1)
"""What is lost where a time is cut to whole seconds."""
EARLIEST, LATEST = datetime(1970, 1, 1, tzinfo=UTC), datetime(2200, 1, 1, tzinfo=UTC)
"""Outside of these a time is a mistake, and sums of several could not be written down."""
LONGEST = timedelta(days=200 * 365)
NEVER = "Never"
DAYS = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
UNTIMED = "the history contains no timestamp that gives the time of day"
_UNITS = {"h": 3600.0, "m": 60.0, "s": 1.0, "ms": 1e-3, "us": 1e-6, "µs": 1e-6, "ns": 1e-9}
_PART = re.compile(r"([0-9]{1,12}(?:\.[0-9]{1,12})?)(h|ms|m|s|us|µs|ns)")


def parse_time(text: str) -> datetime:
    """Parse an RFC 3339 time. Raise ValueError if the text is invalid or the time is out of range."""
    found = datetime.fromisoformat(text)
    if found.tzinfo is None or not EARLIEST <= found <= LATEST:
        raise ValueError(f"{text!r} is not a time between 1970 and 2200 with a time zone")
    return found


def parse_duration(text: str) -> timedelta | None:
    """Parse a Go duration, or return None for "Never". Raise ValueError if the text is invalid."""
    if text == NEVER:
        return None
    parts = list(_PART.finditer(text))
    if not parts or "".join(part[0] for part in parts) != text:
        raise ValueError(f"{text!r} is not a valid duration")
    seconds = sum(float(part[1]) * _UNITS[part[2]] for part in parts)
    if seconds > LONGEST.total_seconds():
        raise ValueError(f"{text!r} is longer than two hundred years")
    return timedelta(seconds=seconds)


@dataclass(frozen=True, slots=True)
class WallClock:
    """Converts a history's clock to the time of day. ``origin`` is when that clock showed zero."""

    origin: datetime

    def of(self, change: Change) -> datetime:
        """Return when the change happened, to within :data:`SLACK`."""
        return self.origin + timedelta(seconds=change.at)


def wall_clock(changes: Sequence[Change]) -> WallClock | None:
    """Return the clock that fits the objects' creation times, or None if no object was created.

    An object that predates the recording, or that was reported late, was created before it was seen. The
    latest of the possible origins is therefore the right one.
    """
    origins = [
        parse_time(created) - timedelta(seconds=change.at)
        for change in changes
        if change.type == "ADDED"
        and (created := change.object["metadata"].get("creationTimestamp"))
    ]
    return WallClock(max(origins)) if origins else None
