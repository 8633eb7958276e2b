"""Define the flags with which ``noderotation suggest`` is given the hours in which rotations may start."""

import re
from typing import Final

import click

from hooks.protocol.weekdays import parse_weekdays
from hooks.rotation.policy.windows import format_clock
from noderotation.flags.shared import combined, grouped
from noderotation.flags.values import parsed_flag, zone_flag
from noderotation.forecast.suggest.needs import Hours

_CLOCK: Final = re.compile("([01]?[0-9]|2[0-3]):([0-5][0-9])")
_MIDNIGHT: Final = 24 * 60


def _parse_days(text: str) -> frozenset[int]:
    if days := parse_weekdays(text):
        return frozenset(days)
    raise ValueError(
        f"{text[:64]!r} is not a list of days. Write, for example, Mon-Fri, Sat,Sun or daily."
    )


def _parse_clock(text: str) -> int:
    match = _CLOCK.fullmatch(text)
    if match is None:
        raise ValueError(f"{text[:64]!r} is not a time of day. Write HH:MM, for example 02:00.")
    return int(match[1]) * 60 + int(match[2])


def _parse_end(text: str) -> int:
    return _MIDNIGHT if text == "24:00" else _parse_clock(text) or _MIDNIGHT


def _hours_of(
    days: frozenset[int] | None, start: int | None, end: int | None, timezone: str | None
) -> Hours | None:
    """Return the parts of a window that the flags describe, or None if none of them was given."""
    if (days, start, end, timezone) == (None, None, None, None):
        return None
    if (start is None) != (end is None):
        raise click.UsageError(
            "Give both --start and --end, for example --start 22:00 --end 04:00."
        )
    if start is not None and start == end:
        raise click.UsageError(
            f"--start and --end are both {format_clock(start)}. For the whole day, write"
            " --start 00:00 --end 24:00."
        )
    return Hours(timezone, days, start, end)


hours_flags: Final = combined(
    parsed_flag(
        "--days",
        metavar="DAYS",
        parse=_parse_days,
        help="The days on which the window opens, such as Mon-Fri or Sat,Sun. The default is daily.",
    ),
    parsed_flag(
        "--start",
        metavar="HH:MM",
        parse=_parse_clock,
        help="The time of day from which rotations may start. The default is 02:00.",
    ),
    parsed_flag(
        "--end",
        metavar="HH:MM",
        parse=_parse_end,
        help="The time of day from which no rotation starts. It may be on the next day. The default is"
        " 06:00.",
    ),
    zone_flag(
        help="The time zone of the days and times, such as Europe/Berlin. The default is UTC, but"
        " --apply asks before it creates windows.",
    ),
    grouped("hours", _hours_of),
)
