"""Validated string types for the fields of a RotationPolicy: durations, times, time zones and labels.

Each type has a regular expression, which the CRD repeats, and an error message for users. Some types
also check what a regular expression cannot, such as the range of a duration.
"""

import re
from collections.abc import Callable
from datetime import datetime, timedelta
from math import inf
from typing import Annotated, Final, cast

from pydantic import AfterValidator, BeforeValidator, WithJsonSchema
from pydantic_core import PydanticCustomError

from hooks.rotation.model.durations import ZERO, parse_duration, parse_timestamp
from hooks.rotation.model.lane import MAX_LANES
from hooks.rotation.policy.zones import is_known_zone

CALENDAR: Final = "calendar"
AGE_KEYWORDS: Final = ("auto", CALENDAR)
NO_DEADLINE: Final = "Never"
_GO_DURATION: Final = (
    "[+-]?(0|((([0-9]+([.][0-9]*)?)|([.][0-9]+))(ns|us|\u00b5s|\u03bcs|ms|s|m|h))+)"
)
DURATION: Final = f"^{_GO_DURATION}$"
AGE_THRESHOLD: Final = f"^({'|'.join(AGE_KEYWORDS)}|{_GO_DURATION})$"
DEADLINE: Final = f"^({NO_DEADLINE}|{_GO_DURATION})$"
WINDOW_START: Final = "^([01][0-9]|2[0-3]):[0-5][0-9]$"
WINDOW_END: Final = "^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$"
TIME_ZONE: Final = "^[A-Za-z][A-Za-z0-9_+-]*(/[A-Za-z0-9_+-]+)*$"
TIMESTAMP: Final = (
    "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?"
    "(Z|[+-]([01][0-9]|2[0-3]):[0-5][0-9])$"
)
LABEL_KEY: Final = (
    "^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$"
)
OBJECT_NAME: Final = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
LABEL_VALUE: Final = "^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$"
_HOLD_NAME: Final = "^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$"
_NOT_BLANK: Final = r"^\s*\S[\s\S]*$"
_PERCENTAGE: Final = "(100|[1-9][0-9]?)%"

_MIN_POSITIVE_DURATION: Final = timedelta(microseconds=1)
"""The smallest positive duration that a timedelta can represent."""


_LABEL_KEY_REGEX: Final = re.compile(LABEL_KEY)
_MAX_LABEL_KEY_LENGTH: Final = 317
"""The maximum length of a label key: a prefix of 253 characters, a slash and a name of 63 characters."""


def is_label_key(text: str) -> bool:
    """Return whether ``text`` is a valid Kubernetes label key."""
    return len(text) <= _MAX_LABEL_KEY_LENGTH and _LABEL_KEY_REGEX.fullmatch(text) is not None


def _validation_error(kind: str, message: str) -> PydanticCustomError:
    """Return the pydantic error to raise for an invalid field of a RotationPolicy.

    ``message`` states what the value must be. ``kind`` is the error type, such as "duration".
    :mod:`hooks.protocol.manifests.errors` later adds the invalid value to the message, and uses ``kind``
    to choose a suggested correction.
    """
    return PydanticCustomError(kind, "{says}", {"says": message})


def _pattern_validator(pattern: str, max_length: int, kind: str, message: str) -> BeforeValidator:
    """Return a validator that accepts only strings that match ``pattern`` and fit within ``max_length``.

    Any other value raises an error of type ``kind`` with the text ``message``. The validator runs
    before pydantic's type check. A user who wrote a number therefore sees the expected format, not just
    that a string is required.
    """
    regex = re.compile(pattern)

    def check(value: object) -> str:
        if not isinstance(value, str) or len(value) > max_length or not regex.fullmatch(value):
            raise _validation_error(kind, message)
        return value

    return BeforeValidator(check)


def _duration_validator(minimum: timedelta, message: str) -> Callable[[str], str]:
    """Return a validator that requires a duration string to be at least ``minimum``.

    A shorter duration raises an error with the text ``message``. A keyword that the field's pattern allows
    is accepted. Like the CRD, the validator rejects a duration beyond Go's limit of about 292 years.
    """

    def check(text: str) -> str:
        try:
            long_enough = text in {*AGE_KEYWORDS, NO_DEADLINE} or parse_duration(text) >= minimum
        except ValueError:
            raise _validation_error("size", "must be shorter than 292 years") from None
        if not long_enough:
            raise _validation_error("size", message)
        return text

    return check


def _validate_time_zone(text: str) -> str:
    if not is_known_zone(text):
        raise _validation_error("zone", _TIME_ZONE_MESSAGE)
    return text


def _validate_timestamp(text: str) -> str:
    if not isinstance(parse_timestamp(text), datetime):
        raise _validation_error("size", "must be a date and time that exist in the calendar")
    return text


def _string_schema(pattern: str, max_length: int) -> WithJsonSchema:
    return WithJsonSchema({"type": "string", "maxLength": max_length, "pattern": pattern})


_DURATION_MESSAGE: Final = "must be a duration such as 15m or 1h30m"
_TIME_ZONE_MESSAGE: Final = "must be an IANA time zone name such as Europe/Berlin"
_POSITIVE_MESSAGE: Final = "must be a duration greater than zero, such as 15m"
LABEL_VALUE_MESSAGE: Final = (
    "must be a label value (at most 63 letters, digits, dashes, underscores or dots, with a letter or"
    " digit at each end)"
)

PositiveDuration = Annotated[
    str,
    _pattern_validator(DURATION, 64, "duration", _DURATION_MESSAGE),
    AfterValidator(_duration_validator(_MIN_POSITIVE_DURATION, _POSITIVE_MESSAGE)),
    _string_schema(DURATION, 64),
]
"""A Go duration string, such as ``15m``, that is greater than zero."""

NonNegativeDuration = Annotated[
    str,
    _pattern_validator(DURATION, 64, "duration_or_zero", _DURATION_MESSAGE),
    AfterValidator(_duration_validator(ZERO, "must be 0s or longer")),
    _string_schema(DURATION, 64),
]
"""A Go duration string, such as ``15m``, that is zero or greater."""

Deadline = Annotated[
    str,
    _pattern_validator(DEADLINE, 64, "duration", 'must be "Never" or a duration such as 120h'),
    AfterValidator(_duration_validator(_MIN_POSITIVE_DURATION, _POSITIVE_MESSAGE)),
    _string_schema(DEADLINE, 64),
]
"""The value of ``spec.drift.deadline``: ``Never``, or a Go duration that is greater than zero."""

AgeThreshold = Annotated[
    str,
    _pattern_validator(
        AGE_THRESHOLD, 64, "age", 'must be "auto", "calendar" or a duration such as 240h'
    ),
    AfterValidator(_duration_validator(timedelta.min, "must be a duration")),
    _string_schema(AGE_THRESHOLD, 64),
]
"""The value of ``spec.ageThreshold``: ``auto``, ``calendar`` or a Go duration.

The CRD rejects a zero or negative duration. This type accepts one, and a later check reports it.
"""

WindowStart = Annotated[
    str,
    _pattern_validator(
        WINDOW_START, 16, "clock", 'must be a quoted HH:MM time from "00:00" to "23:59"'
    ),
    _string_schema(WINDOW_START, 16),
]
"""The local time of day, as HH:MM, at which a maintenance window opens."""

WindowEnd = Annotated[
    str,
    _pattern_validator(
        WINDOW_END, 16, "clock", 'must be a quoted HH:MM time from "00:00" to "24:00"'
    ),
    _string_schema(WINDOW_END, 16),
]
"""The local time of day, as HH:MM, at which a maintenance window closes.

Both 00:00 and 24:00 mean the first midnight after the window opens.
"""

TimeZoneName = Annotated[
    str,
    _pattern_validator(TIME_ZONE, 64, "zone", _TIME_ZONE_MESSAGE),
    AfterValidator(_validate_time_zone),
    _string_schema(TIME_ZONE, 64),
]
"""The name of a time zone in the IANA database, such as ``Europe/Berlin``."""

TimestampString = Annotated[
    str,
    _pattern_validator(
        TIMESTAMP, 35, "instant", "must be an RFC 3339 time such as 2026-12-24T00:00:00Z"
    ),
    AfterValidator(_validate_timestamp),
    WithJsonSchema(
        {"type": "string", "format": "date-time", "maxLength": 35, "pattern": TIMESTAMP}
    ),
]
"""An RFC 3339 timestamp, which must end in ``Z`` or a UTC offset."""

LabelKey = Annotated[
    str,
    _pattern_validator(
        LABEL_KEY,
        _MAX_LABEL_KEY_LENGTH,
        "label",
        "must be a label key such as topology.kubernetes.io/zone",
    ),
    _string_schema(LABEL_KEY, _MAX_LABEL_KEY_LENGTH),
]
"""A Kubernetes label key."""

LabelValue = Annotated[
    str,
    _pattern_validator(LABEL_VALUE, 63, "label", LABEL_VALUE_MESSAGE),
    _string_schema(LABEL_VALUE, 63),
]
"""A Kubernetes label value, which may be empty."""

SecretName = Annotated[
    str,
    _pattern_validator(
        OBJECT_NAME, 253, "name", "must be the name of a Secret, such as registry-credentials"
    ),
    _string_schema(OBJECT_NAME, 253),
]
"""The name of a Secret, without a namespace."""


HoldName = Annotated[
    str,
    _pattern_validator(
        _HOLD_NAME,
        63,
        "name",
        "must be a name of at most 63 letters, digits, '-', '_' and '.', such as critical-alerts",
    ),
    _string_schema(_HOLD_NAME, 63),
]
"""The name of a query in ``safety.holdWhile``."""

PromQL = Annotated[
    str,
    _pattern_validator(
        _NOT_BLANK,
        4096,
        "query",
        "must be a PromQL query of at most 4,096 characters, such as up == 0",
    ),
    _string_schema(_NOT_BLANK, 4096),
]
"""A query in ``safety.holdWhile``. Only Prometheus can tell whether it is valid."""


def _number_or_percentage(most: float, numbers: str, advice: str = "") -> BeforeValidator:
    """Return a validator for a number from 1 to ``most``, which ``numbers`` describes, or a percentage."""

    def validate(value: object) -> int | str:
        is_number = type(value) is int and 1 <= value <= most
        if not is_number and not (isinstance(value, str) and re.fullmatch(_PERCENTAGE, value)):
            message = f'must be {numbers}, without quotes, or a percentage from "1%" to "100%"'
            raise _validation_error("size", message + advice)
        return cast("int | str", value)

    return BeforeValidator(validate)


_INT_OR_STRING: Final = WithJsonSchema({"x-kubernetes-int-or-string": True, "maxLength": 16})

NodeCount = Annotated[
    int | str, _number_or_percentage(inf, "a number of nodes from 1"), _INT_OR_STRING
]
"""A number of nodes, or a percentage of a NodePool's nodes such as ``10%``."""

Parallelism = Annotated[
    int | str, _number_or_percentage(MAX_LANES, f"a number from 1 to {MAX_LANES}"), _INT_OR_STRING
]
MaxUnavailable = Annotated[
    int | str,
    _number_or_percentage(1, "1", " (a number of nodes belongs in surge.parallelism)"),
    _INT_OR_STRING,
]
