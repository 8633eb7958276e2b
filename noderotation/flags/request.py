"""Define and interpret the flags of a rotation request, for ``rotate`` and ``plan``."""

import re
from contextlib import suppress
from datetime import date, datetime, timedelta, tzinfo
from typing import Final, NamedTuple

import click

from hooks.protocol.weekdays import parse_weekdays
from hooks.rotation.model.durations import NEVER, add_clamped, parse_flag_duration, parse_timestamp
from noderotation.flags.shared import combined, grouped
from noderotation.forecast.wording import local
from noderotation.inputs.times import parse_time_flag

_DEADLINE_FORMS: Final = (
    "a day such as friday or 2026-11-20, a time such as 'fri 17:00' or 2026-11-20T17:00+01:00, or a"
    " duration such as 48h"
)
_DAY_AND_CLOCK: Final = r"(?ai)(\d{4}-\d\d-\d\d|[a-z]*) *(\d\d?:\d\d.*)?"
_END_OF_DAY: Final = "23:59:59"

deadline_flag: Final = click.option(
    "--by",
    metavar="TIME",
    help="Show which requested nodes will not be replaced by this time, and what would help. Write"
    f" {_DEADLINE_FORMS}. A day means its end, in UTC unless you give --timezone.",
)


class PreviewFlags(NamedTuple):
    """The flags of ``plan`` that describe a rotation request."""

    images: tuple[str, ...]
    by: str | None


preview_flags: Final = combined(
    click.option(
        "--rotate-image",
        "images",
        metavar="ID",
        multiple=True,
        help="Preview `noderotation rotate --image ID` for all NodePools, or for --pool. Repeatable.",
    ),
    deadline_flag,
    grouped("asked", PreviewFlags),
)


def parse_deadline(text: str | None, now: datetime, zone: tzinfo) -> datetime | None:
    """Return the time that ``--by`` means. Raise BadParameter unless it is after ``now``."""
    if text is None:
        return None
    try:
        by = _parse_time_ahead(text.strip(), now, zone)
    except click.BadParameter:
        message = f"{text[:64]!r} is not a time. Write {_DEADLINE_FORMS}."
        raise click.BadParameter(message, param_hint="--by") from None
    if by <= now:
        raise click.BadParameter(
            f"{text[:64]!r} means {local(by, zone)}, which is in the past. Choose a time after"
            f" {local(now, zone)}.",
            param_hint="--by",
        )
    return by


def _parse_time_ahead(text: str, now: datetime, zone: tzinfo) -> datetime:
    if text.lower() == "now":
        return now
    with suppress(ValueError):
        return add_clamped(now, parse_flag_duration(text))
    if text and (match := re.fullmatch(_DAY_AND_CLOCK, text)):
        day = _named_day(match[1].lower(), now.astimezone(zone).date()) or match[1]
        text = f"{day} {_END_OF_DAY if match[2] in {None, '24:00'} else match[2]}"
    return parse_time_flag(text, "--by", zone)


def _named_day(name: str, today: date) -> date | None:
    """Return the day that a word such as "friday" means. On a Friday, that is today."""
    ahead = {"yesterday": -1, "": 0, "today": 0, "tomorrow": 1}.get(name)
    if len(weekdays := parse_weekdays(name)) == 1:
        ahead = (weekdays[0] - today.weekday()) % 7
    return None if ahead is None else today + timedelta(days=ahead)


def parse_created_before(text: str | None, now: datetime, zone: tzinfo) -> datetime | None:
    """Return the time that ``--created-before`` means. For "now", every node that exists is older."""
    if text is None:
        return None
    if text.strip().lower() == "now":
        return NEVER
    if text.lower() in {"today", "yesterday"}:
        text = str(_named_day(text.lower(), now.astimezone(zone).date()))
    time = parse_timestamp(text)
    try:
        time = time if isinstance(time, datetime) else parse_time_flag(text, "", zone)
    except click.BadParameter:
        raise click.UsageError(
            f"--created-before {text[:64]!r} is not a time. Write now, a date such as 2026-01-31, or a"
            " time such as 2026-01-31T09:00:00Z."
        ) from None
    if time > now:
        raise click.UsageError(
            f"--created-before must not be in the future, but {text[:64]!r} means {local(time, zone)}."
            " To select every node that exists, write --created-before now."
        )
    # Creation timestamps and the annotation have whole seconds. Round up, because rounding down would
    # miss the NodeClaims created earlier in the same second.
    return time.replace(microsecond=0) + timedelta(seconds=1 if time.microsecond else 0)
