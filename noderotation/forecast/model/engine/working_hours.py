"""The hours in which people work, so that a forecast can count the drains that would disturb them."""

from datetime import MAXYEAR, datetime
from typing import Final, NamedTuple

from hooks.rotation.policy.windows import WEEKDAY_NAMES, day_names, format_clock
from hooks.rotation.policy.zones import load_zone

_WEEK: Final = len(WEEKDAY_NAMES)


class WorkingHours(NamedTuple):
    """A range of hours on some days of the week. Monday is day 0, and times are minutes since midnight.

    If ``end`` is not after ``start``, the range ends on the next day.
    """

    days: frozenset[int] = frozenset(range(5))
    start: int = 9 * 60
    end: int = 17 * 60
    timezone: str = "UTC"

    def include(self, at: datetime) -> bool:
        """Return whether the time ``at`` is within the working hours."""
        # A time at the end of the calendar cannot be converted to another time zone.
        if at.year == MAXYEAR:
            return False
        local = at.astimezone(load_zone(self.timezone))
        minute = local.hour * 60 + local.minute
        day = local.weekday()
        if self.start < self.end:
            return day in self.days and self.start <= minute < self.end
        if minute >= self.start:
            return day in self.days
        return minute < self.end and (day - 1) % _WEEK in self.days

    @property
    def title(self) -> str:
        """The working hours as text, such as "Mon-Fri 09:00-17:00 UTC"."""
        days = day_names(self.days)
        is_range = len(days) > 1 and max(self.days) - min(self.days) == len(days) - 1
        hours = "-".join(format_clock(at) for at in (self.start, self.end))
        return f"{f'{days[0]}-{days[-1]}' if is_range else ','.join(days)} {hours} {self.timezone}"
