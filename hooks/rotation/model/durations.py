"""Parses and formats durations and timestamps, and adds them without overflow.

Durations in Kubernetes objects use the syntax of Go's ``time.ParseDuration``. Durations in command line
flags may also use days. Timestamps must be strict RFC 3339. The caller decides what an invalid value
means.
"""

import re
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from fractions import Fraction
from functools import lru_cache
from typing import Final

from hooks.rotation.model.parsed import Malformed, ParsedDuration, ParsedTime

ZERO: Final = timedelta(0)
_MAX_TEXT_LENGTH: Final = 64
_MAX_NANOSECONDS: Final = 2**63 - 1
"""The longest duration, about 292 years. Go stores a duration as a signed 64-bit count of nanoseconds."""

_SECOND: Final = 10**9
_GO_UNITS: Final[Mapping[str, int]] = frozendict(
    {
        "ns": 1,
        "us": 10**3,
        "\u00b5s": 10**3,
        "\u03bcs": 10**3,
        "ms": 10**6,
        "s": _SECOND,
        "m": 60 * _SECOND,
        "h": 3600 * _SECOND,
    },
)
_FLAG_UNITS: Final[Mapping[str, int]] = frozendict({**_GO_UNITS, "d": 86_400 * _SECOND})

SECOND: Final = timedelta(seconds=1)
MAX_CLOCK_SKEW: Final = timedelta(minutes=5)
"""How far an annotation such as ``started-at`` may lie in the future and still count as clock skew.

A timestamp that lies further in the future is treated as invalid.
"""
ALWAYS: Final = datetime.min.replace(tzinfo=UTC)
"""The time from which something applies that has no beginning."""
NEVER: Final = datetime.max.replace(tzinfo=UTC)
"""The time of something that does not happen, such as the expiry of a node with ``expireAfter: Never``."""

_COMPONENT: Final = re.compile(r"(?!\Z)([0-9]*(?:\.[0-9]*)?)([^0-9.]*)")
_ZERO_COMPONENTS: Final = re.compile(r"(?<=[hm])0[ms]")
_RFC3339: Final = re.compile(
    r"[0-9]{4}-[0-9]{2}-[0-9]{2}[Tt](?:[01][0-9]|2[0-3]):[0-9]{2}:[0-9]{2}(?:\.[0-9]+)?"
    r"(?P<zone>[Zz]|[+-](?:[01][0-9]|2[0-3]):[0-5][0-9])",
)


@lru_cache(maxsize=1024)
def parse_duration(text: str) -> timedelta:
    """Parse a Go duration such as ``1h17m`` or ``1.5s``, truncated to whole microseconds.

    Raise :class:`ValueError` with a message for the user if the text is invalid, too long or out of range.
    """
    return _parse(text, _GO_UNITS)


def parse_flag_duration(text: str) -> timedelta:
    """Parse a duration from a command line flag: a Go duration that can include days, such as ``1d12h``.

    Raise :class:`ValueError` if the text is invalid, too long or out of range.
    """
    return _parse(text, _FLAG_UNITS)


def parse_karpenter_duration(text: str | None) -> ParsedDuration:
    """Parse the value of Karpenter's ``expireAfter`` or ``terminationGracePeriod`` field.

    Return None if the field is missing or ``Never``. Return :class:`Malformed` if the value is invalid or
    negative.
    """
    if text is None or text == "Never":
        return None
    try:
        span = parse_duration(text)
    except ValueError:
        return Malformed(text)
    return span if span >= ZERO else Malformed(text)


def parse_timestamp(text: str | None) -> ParsedTime:
    """Parse an RFC 3339 timestamp into a UTC datetime, truncated to microseconds.

    Return None if ``text`` is None, and :class:`Malformed` if ``text`` is invalid.
    """
    if text is None:
        return None
    if len(text) > _MAX_TEXT_LENGTH:
        return Malformed(text)
    return _parse_stamp(text)


def parse_time(text: str | None, default: datetime) -> datetime:
    """Parse an RFC 3339 timestamp. Return ``default``, which is ALWAYS or NEVER, if there is no valid one."""
    parsed = parse_timestamp(text)
    return parsed if isinstance(parsed, datetime) else default


def format_go_duration(span: timedelta) -> str:
    """Format a duration exactly as Go's ``Duration.String`` does, such as ``1h17m0s``, ``25s`` or ``0s``."""
    sign, micros = _sign_and_micros(span)
    if micros == 0:
        return "0s"
    if micros < 10**3:
        return f"{sign}{micros}\u00b5s"
    if micros < 10**6:
        return f"{sign}{_format_decimal(micros, 3)}ms"
    minutes, rest = divmod(micros, 60 * 10**6)
    hours, minutes = divmod(minutes, 60)
    seconds = f"{_format_decimal(rest, 6)}s"
    if hours:
        return f"{sign}{hours}h{minutes}m{seconds}"
    return f"{sign}{minutes}m{seconds}" if minutes else f"{sign}{seconds}"


def format_manifest_duration(span: timedelta) -> str:
    """Format a duration as a user would write it in a manifest, such as ``337h17m`` or ``336h``.

    This is Go's format without components that are zero.
    """
    return _ZERO_COMPONENTS.sub("", format_go_duration(span))


def format_human_duration(span: timedelta) -> str:
    """Format a duration for display, with days and without zero components, such as ``5d22h43m``.

    Fractions of a second are dropped, unless the duration is shorter than one second.
    """
    sign, micros = _sign_and_micros(span)
    seconds = micros // 10**6
    if seconds == 0:
        return format_go_duration(span)
    minutes, seconds = divmod(seconds, 60)
    hours, minutes = divmod(minutes, 60)
    days, hours = divmod(hours, 24)
    parts = ((days, "d"), (hours, "h"), (minutes, "m"), (seconds, "s"))
    return sign + "".join(f"{count}{unit}" for count, unit in parts if count)


def format_timestamp(at: datetime) -> str:
    """Format a timezone-aware datetime as RFC 3339 in UTC, in whole seconds: ``2026-11-29T22:00:00Z``."""
    return at.astimezone(UTC).replace(tzinfo=None).isoformat(timespec="seconds") + "Z"


def known(at: datetime) -> datetime | None:
    """Return the time, or None for ALWAYS and NEVER, which no record or report can show."""
    return at if ALWAYS < at < NEVER else None


def add_clamped(at: datetime, by: timedelta) -> datetime:
    """Return the UTC time ``at`` plus ``by``. An overflow gives ALWAYS or NEVER, and those never change."""
    if not ALWAYS < at < NEVER:
        return at
    try:
        return at + by
    except OverflowError:
        return NEVER if by > ZERO else ALWAYS


def elapsed(since: datetime, now: datetime) -> timedelta:
    """Return the time from ``since`` to ``now`` in whole seconds, or zero if ``since`` is in the future."""
    # Fractions of a second are dropped because the timestamps in annotations have none.
    return timedelta(seconds=max(int((now - since).total_seconds()), 0))


def _parse(text: str, units: Mapping[str, int]) -> timedelta:
    # The length is checked before parsing, because malicious input may be megabytes long.
    if len(text) > _MAX_TEXT_LENGTH:
        raise ValueError(
            f"the duration has {len(text)} characters, but at most {_MAX_TEXT_LENGTH} are allowed"
        )
    sign, body = (text[0], text[1:]) if text[:1] in {"-", "+"} else ("", text)
    if body == "0":
        return ZERO
    if not body:
        raise ValueError(f"{text!r} is not a duration such as 15m or 1h30m")
    nanos = sum(_parse_component(text, part, units) for part in _COMPONENT.finditer(body))
    if nanos > _MAX_NANOSECONDS:
        raise ValueError(f"the duration {text!r} is longer than the maximum of about 292 years")
    return timedelta(microseconds=nanos // 1000) * (-1 if sign == "-" else 1)


def _parse_component(text: str, part: re.Match[str], units: Mapping[str, int]) -> int:
    """Return the nanoseconds of one number and unit of ``text``, such as the ``17m`` in ``1h17m``."""
    number, unit = part.groups()
    if not number.strip("."):
        raise ValueError(f"{text!r} is not a duration such as 15m or 1h30m")
    if unit not in units:
        problem = f"has the unknown unit {unit!r}" if unit else "has a number without a unit"
        valid = sorted(
            (name for name in units if name.isascii()), key=units.__getitem__, reverse=True
        )
        raise ValueError(f"the duration {text!r} {problem}. The valid units are {', '.join(valid)}")
    return int(Fraction(number) * units[unit])


@lru_cache(maxsize=16_384)
def _parse_stamp(text: str) -> datetime | Malformed:
    # Python would accept a timestamp without a time zone, and the hour 24. Go accepts neither.
    match = _RFC3339.fullmatch(text)
    if match is None:
        return Malformed(text)
    try:
        return datetime.fromisoformat(text.upper()).astimezone(UTC)
    except OverflowError:
        # For example, the last second of year 9999 in a zone west of UTC is in year 10000 in UTC.
        return NEVER if match["zone"].startswith("-") else ALWAYS
    except ValueError:
        return Malformed(text)


def _sign_and_micros(span: timedelta) -> tuple[str, int]:
    """Return the sign of a duration ("-" or "") and its absolute value in microseconds."""
    micros = span // timedelta(microseconds=1)
    return ("-", -micros) if micros < 0 else ("", micros)


def _format_decimal(amount: int, places: int) -> str:
    """Format ``amount / 10**places`` as a decimal number without trailing zeros."""
    whole, rest = divmod(amount, 10**places)
    return f"{whole}.{rest:0{places}d}".rstrip("0") if rest else str(whole)
