"""Define the flags of ``plan`` and ``page`` for the working hours and for the run time of Jobs."""

import re
from typing import Final

import click

from hooks.protocol.manifests.suggestions import format_value
from hooks.protocol.weekdays import parse_weekdays
from noderotation.flags.shared import combined
from noderotation.flags.values import duration_flag, zone_flag
from noderotation.forecast.model.engine.working_hours import WorkingHours

_TIME: Final = r"(\d\d?)(?::([0-5]\d))?"
_HOURS: Final = rf"(?ai)(?:([a-z][-a-z, ]*) )?{_TIME}-{_TIME}"
_MINUTES_PER_DAY: Final = 24 * 60


def _parse_hours(_context: click.Context, _flag: click.Parameter, text: str | None) -> WorkingHours:
    if text is None:
        return WorkingHours()
    if match := re.fullmatch(_HOURS, text.strip()):
        start, end = (int(match[n]) * 60 + int(match[n + 1] or 0) for n in (2, 4))
        days = frozenset(parse_weekdays(match[1])) if match[1] else WorkingHours().days
        if days and start != end and start < _MINUTES_PER_DAY and end <= _MINUTES_PER_DAY:
            return WorkingHours(days, start, end)
    raise click.BadParameter(
        f"{format_value(text)} is not a range of working hours. Write the days and the hours, such as"
        " 'Mon-Fri 08:00-18:00' or 'Mon,Wed,Sat 10:00-14:00'. Give the time zone with --timezone."
    )


comparison_flags: Final = combined(
    click.option(
        "--working-hours",
        metavar="'DAYS HH:MM-HH:MM'",
        callback=_parse_hours,
        help="The hours in which a drain counts as being in working hours. The default is"
        " 'Mon-Fri 09:00-17:00'.",
    ),
    zone_flag(
        "working_zone",
        help="The time zone of the working hours, such as Europe/Berlin. The default is the zone of"
        " the first maintenance window, or UTC if there is no RotationPolicy.",
    ),
    duration_flag(
        "--job-time",
        help="How long the Jobs that run now are assumed to keep running. By default, a Job runs until"
        " its activeDeadlineSeconds, or else for as long again as it has already run.",
    ),
)
