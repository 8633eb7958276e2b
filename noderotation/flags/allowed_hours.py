"""Define the flags with which ``noderotation suggest`` is given the hours in which rotations may start."""

from __future__ import annotations

import re
from typing import Final

import click

from forecast.suggest.needs import DEFAULT_WINDOW
from hooks.protocol.suggestions import as_sentence, time_of_day_hint, time_zone_hint
from hooks.rotation.model.policy import Window
from hooks.rotation.policy.zones import is_known_zone
from noderotation.flags.forecast import Callback

_DAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_DAY_NUMBERS: Final = {
    name[:length]: n for n, name in enumerate(_DAYS) for length in range(3, len(name) + 1)
}
_DAY_SETS: Final = {
    "daily": "mon-sun",
    "weekdays": "mon-fri",
    "weekend": "sat-sun",
    "weekends": "sat-sun",
}
_CLOCK: Final = re.compile("([01]?[0-9]|2[0-3]):([0-5][0-9])")
_MIDNIGHT: Final = 24 * 60


def _parse_days(
    _: click.Context, _flag: click.Parameter, text: str | None
) -> frozenset[int] | None:
    if text is None:
        return None
    days: set[int] = set()
    for part in text.lower().replace(" ", "").split(","):
        first, dash, last = _DAY_SETS.get(part, part).partition("-")
        begin, finish = _DAY_NUMBERS.get(first), _DAY_NUMBERS.get(last if dash else first)
        if begin is None or finish is None:
            raise click.BadParameter(
                f"{text[:64]!r} is not a list of days. Write, for example, Mon-Fri, Sat,Sun or daily."
            )
        days.update((begin + n) % len(_DAYS) for n in range((finish - begin) % len(_DAYS) + 1))
    return frozenset(days)


def _parse_clock(_: click.Context, flag: click.Parameter, text: str | None) -> int | None:
    if text is None:
        return None
    if flag.name == "end" and text == "24:00":
        return _MIDNIGHT
    match = _CLOCK.fullmatch(text)
    if match is None:
        hint = as_sentence(time_of_day_hint(text) or "write HH:MM, for example 02:00")
        raise click.BadParameter(f"{text[:64]!r} is not a time of day{hint}.")
    minutes = int(match[1]) * 60 + int(match[2])
    return minutes or _MIDNIGHT if flag.name == "end" else minutes


def _check_zone(_: click.Context, _flag: click.Parameter, text: str | None) -> str | None:
    if text is not None and not is_known_zone(text):
        hint = as_sentence(time_zone_hint(text) or "write a name such as Europe/Berlin")
        raise click.BadParameter(f"{text[:64]!r} is not an IANA time zone name{hint}.")
    return text


_FLAGS: Final = (
    click.option(
        "--days",
        metavar="DAYS",
        callback=_parse_days,
        help="The days on which the window opens, such as Mon-Fri or Sat,Sun. The default is daily.",
    ),
    click.option(
        "--start",
        metavar="HH:MM",
        callback=_parse_clock,
        help="The time of day from which rotations may start. The default is 02:00.",
    ),
    click.option(
        "--end",
        metavar="HH:MM",
        callback=_parse_clock,
        help="The time of day from which no rotation starts. It may be on the next day. The default is"
        " 06:00.",
    ),
    click.option(
        "--timezone",
        metavar="ZONE",
        callback=_check_zone,
        help="The time zone of the days and times, such as Europe/Berlin. The default is UTC.",
    ),
)


def hours_flags(command: Callback) -> Callback:
    """Add ``--days``, ``--start``, ``--end`` and ``--timezone`` to a click command."""
    for flag in reversed(_FLAGS):
        command = flag(command)
    return command


def window_of(
    days: frozenset[int] | None, start: int | None, end: int | None, timezone: str | None
) -> Window | None:
    """Return the maintenance window that the flags describe, or None if none of them was given."""
    if (days, start, end, timezone) == (None, None, None, None):
        return None
    if (start is None) != (end is None):
        raise click.UsageError(
            "Give both --start and --end, for example --start 22:00 --end 04:00."
        )
    if start is not None and start == end:
        raise click.UsageError(
            f"--start and --end are both {start // 60:02}:{start % 60:02}. For the whole day, write"
            " --start 00:00 --end 24:00."
        )
    return Window(
        timezone or DEFAULT_WINDOW.timezone,
        days or DEFAULT_WINDOW.days,
        DEFAULT_WINDOW.start if start is None else start,
        end or DEFAULT_WINDOW.end,
    )
