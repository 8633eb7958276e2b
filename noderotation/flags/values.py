"""Define the flags whose values are durations or time zones."""

from collections.abc import Callable
from datetime import timedelta
from typing import Any, Final

import click

from hooks.protocol.manifests.suggestions import as_sentence, format_value, time_zone_hint
from hooks.rotation.model.durations import ZERO, format_human_duration, parse_flag_duration
from hooks.rotation.policy.zones import is_known_zone
from noderotation.flags.shared import Flags

SECOND: Final = timedelta(seconds=1)
MAX_DURATION: Final = timedelta(days=1100)


def parsed_flag(*names: str, parse: Callable[[str], object], **settings: Any) -> Flags:  # noqa: ANN401
    """Return a flag with click's ``settings`` whose value, if given, is converted by ``parse``.

    ``parse`` raises ValueError with a message for the user.
    """

    def convert(_context: click.Context, _flag: click.Parameter, text: str | None) -> object:
        try:
            return None if text is None else parse(text)
        except ValueError as error:
            raise click.BadParameter(str(error)) from None

    return click.option(*names, callback=convert, **settings)


def duration_flag(
    *names: str,
    least: timedelta = ZERO,
    most: timedelta = MAX_DURATION,
    problem: str = "{!r} is out of range. Use a duration from {} to {}.",
    **settings: object,
) -> Flags:
    """Return a flag for a duration. The message ``problem`` is formatted with the value and the bounds."""

    def parse(text: str) -> timedelta:
        try:
            span = parse_flag_duration(text)
        except ValueError:
            message = f"{format_value(text)} is not a duration such as 30m, 2h or 1d12h."
            raise ValueError(message) from None
        if not least <= span <= most:
            raise ValueError(problem.format(text, *map(format_human_duration, (least, most))))
        return span

    return parsed_flag(*names, parse=parse, metavar="DURATION", **settings)


def zone_flag(*names: str, **settings: object) -> Flags:
    """Return ``--timezone``, whose value is the name of an IANA time zone."""
    return parsed_flag("--timezone", *names, parse=parse_zone, metavar="ZONE", **settings)


def parse_zone(name: str) -> str:
    """Return the name of a known time zone, or raise ValueError with a message for the user."""
    if not is_known_zone(name):
        hint = as_sentence(time_zone_hint(name) or "write a name such as Europe/Berlin")
        raise ValueError(f"{format_value(name)} is not a known time zone{hint}.")
    return name
