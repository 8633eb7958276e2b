"""The texts of a RotationPolicy: how each kind is spelt, and what people are told when it isn't.

Owns the patterns, which the CRD repeats, and the bounds that no pattern can say.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Annotated, Final

from pydantic import AfterValidator, BeforeValidator, WithJsonSchema
from pydantic_core import PydanticCustomError

from hooks.rotation.model.durations import ZERO, parse_duration, parse_stamp
from hooks.rotation.policy.zones import is_known_zone

AUTO: Final = "auto"
_GO: Final = "[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|\u00b5s|\u03bcs|ms|s|m|h))+)"
DURATION: Final = f"^{_GO}$"
AGE_THRESHOLD: Final = f"^({AUTO}|{_GO})$"
START: Final = "^([01][0-9]|2[0-3]):[0-5][0-9]$"
END: Final = "^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$"
ZONE: Final = "^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+)*$"
INSTANT: Final = (
    "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?"
    "(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$"
)
LABEL_KEY: Final = (
    "^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$"
)
LABEL_VALUE: Final = "^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$"

_SHORTEST: Final = timedelta(microseconds=1)
"""Finer than that a timedelta can't be."""


_KEY_GRAMMAR: Final = re.compile(LABEL_KEY)
_LONGEST_KEY: Final = 317
"""A prefix of 253 characters, a slash, and a name of 63."""


def is_label_key(text: str) -> bool:
    """Whether a label can have this key."""
    return len(text) <= _LONGEST_KEY and _KEY_GRAMMAR.fullmatch(text) is not None


def _refusal(kind: str, says: str) -> PydanticCustomError:
    """What must be; ``kind`` is that of :mod:`hooks.protocol.problems`, which tells what was found."""
    return PydanticCustomError(kind, "{says}", {"says": says})


def _spelt(pattern: str, longest: int, kind: str, says: str) -> BeforeValidator:
    """A check of the spelling that says for people what the pattern says for machines.

    It comes before that of the type: who wrote a number needs to know what to write, not only that it
    is to be a text.
    """
    grammar = re.compile(pattern)

    def check(given: object) -> str:
        if not isinstance(given, str) or len(given) > longest or not grammar.fullmatch(given):
            raise _refusal(kind, says)
        return given

    return BeforeValidator(check)


def _duration(least: timedelta, says: str) -> Callable[[str], str]:
    """A check of a duration's size. Its range is Go's, as in the API server's own rule."""

    def check(text: str) -> str:
        try:
            long_enough = text == AUTO or parse_duration(text) >= least
        except ValueError:
            raise _refusal("size", "must be shorter than 292 years") from None
        if not long_enough:
            raise _refusal("size", says)
        return text

    return check


def _known_zone(text: str) -> str:
    if not is_known_zone(text):
        raise _refusal("zone", _ZONE_TEXT)
    return text


def _real_instant(text: str) -> str:
    if not isinstance(parse_stamp(text), datetime):
        raise _refusal("size", "must be a time that exists")
    return text


def _schema(pattern: str, longest: int) -> WithJsonSchema:
    return WithJsonSchema({"type": "string", "maxLength": longest, "pattern": pattern})


_GO_TEXT: Final = "must be a Go duration such as 15m or 1h30m"
_ZONE_TEXT: Final = "must be a time zone of the IANA database, such as Europe/Berlin"
_POSITIVE: Final = "must be greater than zero, for example 15m"

PositiveDuration = Annotated[
    str,
    _spelt(DURATION, 64, "duration", _GO_TEXT),
    AfterValidator(_duration(_SHORTEST, _POSITIVE)),
    _schema(DURATION, 64),
]
"""A Go duration above zero."""

ZeroOrMore = Annotated[
    str,
    _spelt(DURATION, 64, "duration", _GO_TEXT),
    AfterValidator(_duration(ZERO, "must not be negative")),
    _schema(DURATION, 64),
]
"""A Go duration that may be zero."""

AgeThreshold = Annotated[
    str,
    _spelt(AGE_THRESHOLD, 64, "age", 'must be "auto" or a Go duration such as 240h'),
    AfterValidator(_duration(timedelta.min, "must be a duration")),
    _schema(AGE_THRESHOLD, 64),
]
"""``auto``, or a Go duration. The CRD refuses one of nothing; here it can be read, and is a finding."""

WindowStart = Annotated[
    str,
    _spelt(START, 16, "clock", 'must be HH:MM from "00:00" to "23:59", in quotes'),
    _schema(START, 16),
]
"""When a window opens, on a wall clock."""

WindowEnd = Annotated[
    str,
    _spelt(END, 16, "clock", 'must be HH:MM from "00:00" to "24:00", in quotes'),
    _schema(END, 16),
]
"""When a window closes; both 00:00 and 24:00 are the midnight that follows."""

Zone = Annotated[
    str,
    _spelt(ZONE, 64, "zone", _ZONE_TEXT),
    AfterValidator(_known_zone),
    _schema(ZONE, 64),
]
"""A time zone by its name in the IANA database."""

Instant = Annotated[
    str,
    _spelt(INSTANT, 35, "instant", "must be an RFC 3339 time such as 2026-12-24T00:00:00Z"),
    AfterValidator(_real_instant),
    WithJsonSchema({"type": "string", "format": "date-time", "maxLength": 35, "pattern": INSTANT}),
]
"""A time with its zone."""

LabelKey = Annotated[
    str,
    _spelt(
        LABEL_KEY, _LONGEST_KEY, "label", "must be a label key such as topology.kubernetes.io/zone"
    ),
    _schema(LABEL_KEY, _LONGEST_KEY),
]
"""A label's key."""

LabelValue = Annotated[
    str,
    _spelt(
        LABEL_VALUE, 63, "label", "must be a label value: at most 63 letters, digits, -, _ or ."
    ),
    _schema(LABEL_VALUE, 63),
]
"""A label's value; may be empty."""
