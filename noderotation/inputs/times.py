"""Parse the times that the user gives with flags such as ``--at``."""

import re
from datetime import UTC, datetime, tzinfo
from typing import Final

import click

from hooks.rotation.model.durations import format_timestamp, parse_timestamp
from noderotation.console import print_note

VALID_YEARS: Final = range(1970, 3000)
_TIME: Final = re.compile(
    r"(?P<date>\d{4}-\d\d-\d\d)"
    r"(?:[T ](?P<hour>\d\d?):(?P<minute>\d\d)(?::(?P<second>\d\d(?:\.\d+)?))?)?"
    r" ?(?P<zone>Z|UTC|[-+]\d\d:?\d\d)?",
    re.ASCII | re.IGNORECASE,
)


def parse_time_flag(text: str, flag: str, zone: tzinfo = UTC) -> datetime:
    """Return the time that the user gave with ``flag``. A time without a zone is in ``zone``.

    The seconds, or the whole time of day, may be left out. Raise BadParameter if ``text`` is not a time in
    the years 1970 to 2999.
    """
    match = _TIME.fullmatch(text.strip())
    time = None if match is None else parse_timestamp(_as_rfc_3339(match))
    if not isinstance(time, datetime) or time.year not in VALID_YEARS:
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


def note_missing_zone(_: click.Context, flag: click.Parameter, text: str | None) -> str | None:
    """Return a flag's value unchanged, and print a note if the value is a time without a zone."""
    match = None if text is None else _TIME.fullmatch(text.strip())
    if match is not None and match["zone"] is None:
        time = format_timestamp(parse_time_flag(match[0], flag.opts[0]))
        print_note(f"{flag.opts[0]} {match[0]} has no time zone, so it means {time} (UTC).")
    return text


def parse_at_flag(at: str | None) -> datetime:
    """Return the time given with ``--at``, or the current time if the flag was not given."""
    return datetime.now(UTC) if at is None else parse_time_flag(at, "--at")
