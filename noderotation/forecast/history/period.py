"""Define the period that a command looks at, and format times and ages for it."""

import re
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo
from typing import Final, override

from hooks.rotation.model.durations import format_human_duration
from noderotation.forecast.wording import local

EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
"""The earliest start of a period."""


@dataclass(frozen=True, slots=True)
class Period:
    """A period that includes both of its ends, and the time zone in which times are shown."""

    since: datetime
    until: datetime
    zone: tzinfo = UTC

    def __contains__(self, at: datetime) -> bool:
        return self.since <= at <= self.until

    @override
    def __str__(self) -> str:
        return self.between(self.since, self.until)

    def between(self, since: datetime, until: datetime) -> str:
        """Return a phrase such as "from 2026-11-02 08:00 to 2026-11-03 08:00 UTC"."""
        return f"from {self.minute(since)} to {self.moment(until)}"

    def moment(self, at: datetime | None) -> str:
        """Format a time for a sentence, with its time zone."""
        return local(at, self.zone, "%Y-%m-%d %H:%M %Z")

    def minute(self, at: datetime | None) -> str:
        """Format a time without its time zone."""
        return local(at, self.zone, "%Y-%m-%d %H:%M")

    def briefly(self, at: datetime) -> str:
        """Format a time of the period for a table. If the weekday identifies the day, the date is omitted."""
        is_short = self.until - self.since < timedelta(days=6)
        return local(at, self.zone, "%a %H:%M") if is_short else self.minute(at)


def format_age(age: timedelta) -> str:
    """Format a duration with its two largest units that are not zero, such as ``20d3h`` or ``21d40s``.

    An age just above a limit of whole days therefore never looks equal to the limit.
    """
    text = format_human_duration(timedelta(seconds=max(int(age.total_seconds()), 0)))
    return "".join(re.findall(r"\d+[a-z]", text)[:2]) or "0s"
