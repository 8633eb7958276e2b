"""This module defines the flags that mean the same in every command: the output format, and times."""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import UTC, datetime, tzinfo
from typing import Any, Final, TypeVar

import click
from typing_extensions import override

from hooks.cli.documents import print_note
from hooks.rotation.model.durations import format_timestamp, parse_timestamp

Command = TypeVar("Command", bound=Callable[..., Any])

_VALID_YEARS: Final = range(1970, 3000)
_TIME: Final = re.compile(
    r"(?P<date>\d{4}-\d\d-\d\d)"
    r"(?:[T ](?P<hour>\d\d?):(?P<minute>\d\d)(?::(?P<second>\d\d(?:\.\d+)?))?)?"
    r" ?(?P<zone>Z|UTC|[-+]\d\d:?\d\d)?",
    re.ASCII | re.IGNORECASE,
)


class _Format(click.Choice[str]):
    """An output format. As with kubectl, ``-o=json`` means the same as ``-o json``."""

    @override
    def convert(
        self, value: object, param: click.Parameter | None, ctx: click.Context | None
    ) -> str:
        return super().convert(str(value).removeprefix("="), param, ctx)


def output_flag(
    *formats: str, description: str = "The output format."
) -> Callable[[Command], Command]:
    """Return a decorator that adds ``-o`` and ``--output``. The first of the ``formats`` is the default."""
    return click.option(
        "-o",
        "--output",
        type=_Format(formats),
        default=formats[0],
        show_default=True,
        help=description,
    )


def time_flag(name: str, description: str) -> Callable[[Command], Command]:
    """Return a decorator that adds a flag whose value is a time, which :func:`parse_time_flag` reads.

    If the value has no time zone, a note on standard error shows the time that the command uses.
    """
    return click.option(
        name,
        metavar="TIME",
        callback=_note_missing_zone,
        help=f"{description} Write 2026-11-29T22:00:00+01:00, 2026-11-29T22:00 or 2026-11-29. A time "
        "without a zone is in UTC, and a date means 00:00.",
    )


def parse_time_flag(text: str, flag: str, zone: tzinfo = UTC) -> datetime:
    """Return the time that the user gave with ``flag``. A time without a zone is in ``zone``.

    The seconds, or the whole time of day, may be left out. Raise BadParameter if ``text`` is not a time in
    the years 1970 to 2999.
    """
    match = _TIME.fullmatch(text.strip())
    time = None if match is None else parse_timestamp(_as_rfc_3339(match))
    if not isinstance(time, datetime) or time.year not in _VALID_YEARS:
        raise click.BadParameter(
            f"{text[:64]!r} is not an RFC 3339 time such as 2026-11-29T22:00:00Z, or a date such as "
            "2026-11-29, in the years 1970 to 2999.",
            param_hint=flag,
        )
    return time if match and match["zone"] else time.replace(tzinfo=zone).astimezone(UTC)


def _as_rfc_3339(match: re.Match[str]) -> str:
    date, hour, minute, second, _ = match.groups("00")
    zone = match["zone"] or "Z"
    offset = f"{zone[:3]}:{zone[-2:]}" if zone[0] in "+-" else "Z"
    return f"{date}T{hour:0>2}:{minute}:{second}{offset}"


def _note_missing_zone(_: click.Context, flag: click.Parameter, text: str | None) -> str | None:
    match = None if text is None else _TIME.fullmatch(text.strip())
    if match is not None and match["zone"] is None:
        time = format_timestamp(parse_time_flag(match[0], flag.opts[0]))
        print_note(f"{flag.opts[0]} {match[0]} has no time zone, so it means {time} (UTC).")
    return text
