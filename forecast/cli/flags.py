"""The flags that the three commands share, handed to them as two values."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields
from datetime import timedelta
from functools import wraps
from typing import Any, Final, TypeAlias

import click

from forecast.cli.source import Source
from forecast.model.agenda import TooLarge
from forecast.model.life import Assumptions
from hooks.cli.access import connection_flags
from hooks.cli.inputs import file_flags
from hooks.rotation.model.durations import format_people, parse_flag_duration

Callback: TypeAlias = Callable[..., None]
LONGEST: Final = timedelta(days=1100)


def _duration(_context: click.Context, flag: click.Parameter, text: str | None) -> timedelta | None:
    if text is None:
        return None
    try:
        span = parse_flag_duration(text)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None
    least = timedelta(seconds=1 if flag.name == "span" else 0)
    if not least <= span <= LONGEST:
        bounds = f"{format_people(least)} to {format_people(LONGEST)}"
        raise click.BadParameter(f"{text!r} is out of range: write a duration from {bounds}")
    return span


def _share(_context: click.Context, _flag: click.Parameter, share: float) -> float:
    if not 0 <= share <= 1:
        raise click.BadParameter(f"{share:g} is no share from 0 to 1: for one in ten write 0.1")
    return share


_TIMES: Final = (
    click.option(
        "--for",
        "span",
        default="30d",
        show_default=True,
        metavar="DURATION",
        callback=_duration,
        help=f"How far to look ahead, {format_people(LONGEST)} at most.",
    ),
    click.option(
        "--provisioning",
        metavar="DURATION",
        callback=_duration,
        help="How long a new node takes; otherwise the policy's provisioningEstimate, or 5m.",
    ),
    click.option(
        "--drain",
        metavar="DURATION",
        callback=_duration,
        help="How long a drain takes; otherwise the policy's drainEstimate, or 10m.",
    ),
)
_WHAT_IF: Final = (
    click.option(
        "--failure-rate",
        default=0.0,
        metavar="SHARE",
        callback=_share,
        help="The share of attempts that get no successor in time, from 0 to 1.",
    ),
    click.option("--seed", default=0, show_default=True, help="Chooses which attempts fail."),
    click.option("--as-if-active", is_flag=True, help="As if nothing were suspended or a dry run."),
    click.argument("more", nargs=-1, metavar="[FILE]..."),
)


def what_if_flags(command: Callback) -> Callback:
    """Add what ``plan`` and ``page`` take beyond :func:`forecast_flags`."""
    for flag in reversed(_WHAT_IF):
        command = flag(command)
    return command


def forecast_flags(command: Callback) -> Callback:
    """Add the flags from which a command gets its ``source`` and what is ``assumed``."""

    @wraps(command)
    def gathered(**flags: object) -> None:
        given: dict[str, Any] = dict(flags)
        given["files"] += given.pop("more", ())
        source, assumed = (
            kind(**{each.name: given.pop(each.name) for each in fields(kind) if each.name in given})
            for kind in (Source, Assumptions)
        )
        try:
            command(source=source, assumed=assumed, **given)
        except TooLarge as error:
            raise click.UsageError(f"{error}: look less far ahead with --for") from None

    flagged: Callback = connection_flags(gathered)
    for flag in reversed(_TIMES):
        flagged = flag(flagged)
    return file_flags(flagged)
