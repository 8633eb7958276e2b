"""Define the command-line flags that the ``plan``, ``status`` and ``page`` commands share.

A command receives the flags as two objects: a :class:`Source` (what to read) and an :class:`Assumptions`
(what the forecast assumes).
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields
from datetime import timedelta
from functools import wraps
from typing import Any, Final, TypeAlias

import click

from forecast.model.event_queue import ForecastTooLarge
from forecast.model.simulated_node import Assumptions
from hooks.rotation.model.durations import format_human_duration, parse_flag_duration
from noderotation.flags.shared import connection_flags, file_flags
from noderotation.inputs.source import Source

Callback: TypeAlias = Callable[..., None]
MAX_DURATION: Final = timedelta(days=1100)


def parse_duration_flag(
    _context: click.Context, flag: click.Parameter, text: str | None
) -> timedelta | None:
    """Return the value of a flag that takes a duration, or None if the flag is absent."""
    if text is None:
        return None
    try:
        span = parse_flag_duration(text)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None
    minimum = timedelta(seconds=1 if flag.name == "span" else 0)
    if not minimum <= span <= MAX_DURATION:
        bounds = f"{format_human_duration(minimum)} to {format_human_duration(MAX_DURATION)}"
        raise click.BadParameter(f"{text!r} is out of range. Use a duration from {bounds}.")
    return span


def _validate_fraction(_context: click.Context, _flag: click.Parameter, fraction: float) -> float:
    if not 0 <= fraction <= 1:
        raise click.BadParameter(
            f"{fraction:g} is not a fraction from 0 to 1. For example, use 0.1 for 10 %."
        )
    return fraction


_DURATION_FLAGS: Final = (
    click.option(
        "--for",
        "span",
        default="30d",
        show_default=True,
        metavar="DURATION",
        callback=parse_duration_flag,
        help=f"How far into the future to forecast. The maximum is {format_human_duration(MAX_DURATION)}.",
    ),
    click.option(
        "--provisioning",
        metavar="DURATION",
        callback=parse_duration_flag,
        help="How long a new node is assumed to take to become Ready. The default is the"
        " RotationPolicy's surge.provisioningEstimate, or 5m if that field is not set.",
    ),
    click.option(
        "--drain",
        metavar="DURATION",
        callback=parse_duration_flag,
        help="How long a drain is assumed to take. The default is the RotationPolicy's"
        " surge.drainEstimate, or 10m if that field is not set.",
    ),
)
_WHAT_IF_FLAGS: Final = (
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
    click.argument("more", nargs=-1, metavar="[FILE]..."),
)


def what_if_flags(command: Callback) -> Callback:
    """Add ``--failure-rate``, ``--seed``, ``--as-if-active`` and the FILE arguments to a click command.

    ``plan`` and ``page`` use this decorator in addition to :func:`forecast_flags`.
    """
    for flag in reversed(_WHAT_IF_FLAGS):
        command = flag(command)
    return command


def forecast_flags(command: Callback) -> Callback:
    """Add the flags for input files, cluster access and assumed durations to a click command.

    The command receives the flag values grouped into two arguments, ``source`` and ``assumed``.
    """

    @wraps(command)
    def wrapper(**flags: object) -> None:
        values: dict[str, Any] = dict(flags)
        values["files"] += values.pop("more", ())
        source, assumed = (
            cls(
                **{
                    field.name: values.pop(field.name)
                    for field in fields(cls)
                    if field.name in values
                }
            )
            for cls in (Source, Assumptions)
        )
        try:
            command(source=source, assumed=assumed, **values)
        # A forecast that is too large to simulate is reported as a usage error.
        except ForecastTooLarge as error:
            raise click.UsageError(f"{error} Choose a shorter period with --for.") from None

    decorated: Callback = connection_flags(wrapper)
    for flag in reversed(_DURATION_FLAGS):
        decorated = flag(decorated)
    return file_flags(decorated)
