"""Define the flags of ``plan`` and ``page`` for the working hours and for the run time of Jobs."""

from __future__ import annotations

import re
from typing import Final

import click

from forecast.model.working_hours import WorkingHours
from hooks.protocol.suggestions import as_sentence, format_value, time_zone_hint
from hooks.rotation.policy.windows import WEEKDAY_NAMES
from hooks.rotation.policy.zones import is_known_zone
from noderotation.flags.forecast import Callback, parse_duration_flag

_DAY: Final = f"(?:{'|'.join(WEEKDAY_NAMES)})"
_DAYS: Final = f"{_DAY}(?:-{_DAY})?"
_TIME: Final = r"(\d\d?)(?::([0-5]\d))?"
_HOURS: Final = rf"(?ai)(?:({_DAYS}(?:, ?{_DAYS})*) +)?{_TIME}-{_TIME}"
_MINUTES_PER_DAY: Final = 24 * 60


def _parse_hours(_context: click.Context, _flag: click.Parameter, text: str | None) -> WorkingHours:
    if text is None:
        return WorkingHours()
    if match := re.fullmatch(_HOURS, text.strip()):
        start, end = (int(match[n]) * 60 + int(match[n + 1] or 0) for n in (2, 4))
        if start != end and start < _MINUTES_PER_DAY and end <= _MINUTES_PER_DAY:
            return WorkingHours(_days(match[1]) if match[1] else WorkingHours().days, start, end)
    raise click.BadParameter(
        f"{format_value(text)} is not a range of working hours. Write the days and the hours, such as"
        " 'Mon-Fri 08:00-18:00' or 'Mon,Wed,Sat 10:00-14:00'. Give the time zone with --timezone."
    )


def _days(text: str) -> frozenset[int]:
    week, days = len(WEEKDAY_NAMES), set[int]()
    for part in text.title().split(","):
        ends = [WEEKDAY_NAMES.index(name) for name in part.strip().split("-")]
        days.update((ends[0] + n) % week for n in range((ends[-1] - ends[0]) % week + 1))
    return frozenset(days)


def _parse_zone(_context: click.Context, _flag: click.Parameter, name: str | None) -> str | None:
    if name is None or is_known_zone(name):
        return name
    hint = time_zone_hint(name) or "write a name such as Europe/Berlin"
    raise click.BadParameter(f"{format_value(name)} is not a known time zone{as_sentence(hint)}.")


_FLAGS: Final = (
    click.option(
        "--working-hours",
        metavar="'DAYS HH:MM-HH:MM'",
        callback=_parse_hours,
        help="The hours in which a drain counts as being in working hours. The default is"
        " 'Mon-Fri 09:00-17:00'.",
    ),
    click.option(
        "--timezone",
        "working_zone",
        metavar="ZONE",
        callback=_parse_zone,
        help="The time zone of the working hours, such as Europe/Berlin. The default is the zone of"
        " the first maintenance window, or UTC if there is no RotationPolicy.",
    ),
    click.option(
        "--job-time",
        metavar="DURATION",
        callback=parse_duration_flag,
        help="How long the Jobs that run now are assumed to keep running. By default, a Job runs until"
        " its activeDeadlineSeconds, or else for as long again as it has already run.",
    ),
)


def comparison_flags(command: Callback) -> Callback:
    """Add ``--working-hours``, ``--timezone`` and ``--job-time`` to a command that has the forecast flags."""
    for flag in reversed(_FLAGS):
        command = flag(command)
    return command
