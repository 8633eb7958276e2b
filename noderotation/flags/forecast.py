"""Define the command-line flags that the ``plan``, ``status`` and ``page`` commands share.

A command receives the flags as two objects: a :class:`Source` (what to read) and an :class:`Assumptions`
(what the forecast assumes).
"""

import re
from functools import wraps
from typing import Final

import click

from hooks.protocol.manifests.suggestions import format_value
from hooks.protocol.weekdays import parse_weekdays
from hooks.rotation.model.durations import format_human_duration
from noderotation.flags.connection import connection_flags
from noderotation.flags.shared import (
    Callback,
    combined,
    file_arguments,
    file_flags,
    grouped,
)
from noderotation.flags.values import MAX_DURATION, SECOND, duration_flag, zone_flag
from noderotation.forecast.model.engine.event_queue import ForecastTooLarge
from noderotation.forecast.model.engine.simulated_node import Assumptions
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


def _validate_fraction(_context: click.Context, _flag: click.Parameter, fraction: float) -> float:
    if not 0 <= fraction <= 1:
        raise click.BadParameter(
            f"{fraction:g} is not a fraction from 0 to 1. For example, use 0.1 for 10 %."
        )
    return fraction


def limited_forecast(command: Callback) -> Callback:
    """Report a forecast that is too large to simulate as a usage error."""

    @wraps(command)
    def wrapper(**values: object) -> None:
        try:
            command(**values)
        except ForecastTooLarge as error:
            raise click.UsageError(f"{error} Choose a shorter period with --for.") from None

    return wrapper


forecast_flags: Final = combined(
    file_flags,
    duration_flag(
        "--for",
        "span",
        least=SECOND,
        default="30d",
        show_default=True,
        help=f"How far into the future to forecast. The maximum is {format_human_duration(MAX_DURATION)}.",
    ),
    duration_flag(
        "--provisioning",
        help="How long a new node is assumed to take to become Ready. The default is the"
        " RotationPolicy's surge.provisioningEstimate, or 5m if that field is not set.",
    ),
    duration_flag(
        "--drain",
        help="How long a drain is assumed to take. The default is the RotationPolicy's"
        " surge.drainEstimate, or 10m if that field is not set.",
    ),
    connection_flags,
    grouped("assumed", Assumptions),
    limited_forecast,
)
what_if_flags: Final = combined(
    click.option(
        "--failure-rate",
        default=0.0,
        metavar="FRACTION",
        callback=_validate_fraction,
        help="The fraction of rotations that fail in the forecast, from 0 to 1. In each simulated "
        "failure, the new node is not Ready within surge.readyTimeout.",
    ),
    click.option(
        "--seed",
        default=0,
        show_default=True,
        help="The random seed that decides which simulated rotations fail when you use --failure-rate.",
    ),
    click.option(
        "--as-if-active",
        is_flag=True,
        help=(
            "Forecast as if rotations were neither suspended nor in dry-run mode. Use this flag to "
            "preview what will happen once you turn rotations on."
        ),
    ),
    click.option(
        "--new-image",
        is_flag=True,
        help="Forecast as if a new machine image were released now, so that every node is Drifted.",
    ),
    click.option(
        "--graceful-drain",
        is_flag=True,
        help="Forecast as if the graceful drain were installed, by default with protectLastReplica.",
    ),
    click.option(
        "--protect-last-replica",
        is_flag=True,
        help="Like --graceful-drain, even if the installation has turned protectLastReplica off.",
    ),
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
    file_arguments,
)
"""``plan`` and ``page`` have these flags in addition to ``forecast_flags``."""
