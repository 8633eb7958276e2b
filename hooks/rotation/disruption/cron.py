"""Parse the cron schedule of a NodePool disruption budget by Karpenter's rules. All times are in UTC."""

from collections.abc import Sequence
from datetime import UTC, date, datetime, time
from functools import lru_cache
from typing import Final, NamedTuple

DAYS: Final = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
_MONTHS: Final = (
    "jan",
    "feb",
    "mar",
    "apr",
    "may",
    "jun",
    "jul",
    "aug",
    "sep",
    "oct",
    "nov",
    "dec",
)
_MONTH_LENGTHS: Final = (31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31)
_FIELDS: Final = (
    ("minute", 0, 59, ()),
    ("hour", 0, 23, ()),
    ("day of the month", 1, 31, ()),
    ("month", 1, 12, _MONTHS),
    ("day of the week", 0, 6, DAYS),
)
_ANY: Final = frozenset({"*", "?", "*/1", "?/1"})
_SHORTHANDS: Final = frozendict(
    {
        "@yearly": "0 0 1 1 *",
        "@annually": "0 0 1 1 *",
        "@monthly": "0 0 1 * *",
        "@weekly": "0 0 * * 0",
        "@daily": "0 0 * * *",
        "@midnight": "0 0 * * *",
        "@hourly": "0 * * * *",
    }
)


class Cron(NamedTuple):
    """The sorted values of each field of a schedule. A field of days that is ``*`` has no values."""

    minutes: tuple[int, ...]
    hours: tuple[int, ...]
    dates: tuple[int, ...]
    months: tuple[int, ...]
    weekdays: tuple[int, ...]

    @property
    def is_weekly(self) -> bool:
        """Whether the schedule is the same in every week."""
        return not self.dates and len(self.months) == len(_MONTHS)

    @property
    def is_impossible(self) -> bool:
        """Whether the schedule names only dates that do not exist, such as 30 February."""
        longest = max(_MONTH_LENGTHS[month - 1] for month in self.months)
        return not self.weekdays and min(self.dates, default=0) > longest

    def last_start(self, since: datetime, now: datetime) -> datetime | None:
        """Return the schedule's last time that is after ``since`` and not after ``now``, or None."""
        now = now.astimezone(UTC)
        days = map(date.fromordinal, range(now.toordinal(), max(since.toordinal() - 2, 0), -1))
        present = (now.date(), now.hour, now.minute)
        starts = (
            datetime.combine(day, time(hour, minute), UTC)
            for day in filter(self._is_day, days)
            for hour in reversed(self.hours)
            if (day, hour, 0) <= present
            for minute in reversed(self.minutes)
            if (day, hour, minute) <= present
        )
        last = next(starts, since)
        return last if last > since else None

    def _is_day(self, day: date) -> bool:
        # If both fields of days are given, one of them is enough.
        is_named = day.day in self.dates or day.isoweekday() % len(DAYS) in self.weekdays
        return day.month in self.months and (is_named or not (self.dates or self.weekdays))


@lru_cache(maxsize=256)
def parse_cron(text: str) -> Cron:
    """Return the schedule, or raise ValueError with a sentence that says what to write instead."""
    fields = _SHORTHANDS.get(text.strip(), text).lower().split()
    if len(fields) != len(_FIELDS):
        raise ValueError(
            'Write five fields, in UTC and without a time zone, such as "0 9 * * mon-fri".'
        )
    minutes, hours, dates, months, weekdays = (
        _parse_field(field, *rules) for field, rules in zip(fields, _FIELDS, strict=True)
    )
    has_dates, has_weekdays = (_ANY.isdisjoint(fields[n].split(",")) for n in (2, 4))
    return Cron(
        minutes, hours, dates if has_dates else (), months, weekdays if has_weekdays else ()
    )


def _parse_field(
    field: str, title: str, lowest: int, highest: int, names: Sequence[str]
) -> tuple[int, ...]:
    """Return the values of a cron field such as "1,4-8/2"."""
    values: set[int] = set()
    # Karpenter ignores a stray comma.
    for part in [part for part in field.split(",") if part] or [field]:
        span, has_step, step = part.partition("/")
        ends = [str(lowest), str(highest)] if span in _ANY else span.split("-", 1)
        first, *rest = (lowest + names.index(end) if end in names else _number(end) for end in ends)
        last = rest[0] if rest else (highest if has_step else first)
        stride = _number(step) if has_step else 1
        if not lowest <= first <= last <= highest or stride < 1:
            by_name = f" or {names[0]}-{names[-1]}" if names else ""
            raise ValueError(
                f'For the {title}, replace "{part}" with a value or an ascending range within'
                f" {lowest}-{highest}{by_name}."
            )
        values.update(range(first, last + 1, stride))
    return tuple(sorted(values))


def _number(text: str) -> int:
    return int(text) if text.isascii() and text.isdigit() else -1
