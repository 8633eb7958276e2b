"""Validated string types for the fields of a RotationPolicy: durations, times, time zones and labels.

Each type has a regular expression, which the CRD repeats, and an error message for users. Some types
also check what a regular expression cannot, such as the range of a duration.
"""

import re
from dataclasses import dataclass
from datetime import datetime, timedelta
from math import inf
from typing import Annotated, Final, cast

from pydantic import AfterValidator, BeforeValidator, GetCoreSchemaHandler, WithJsonSchema
from pydantic_core import CoreSchema, PydanticCustomError, core_schema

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


@dataclass(frozen=True, slots=True)
class _Format:
    """A string that matches ``pattern`` and fits within ``max_length``, both in Python and in the CRD.

    The check runs before pydantic's type check. A user who wrote a number therefore sees the expected format
    in ``message``, and not just that a string is required.
    """

    pattern: str
    max_length: int
    message: str
    kind: str = "format"

    def __get_pydantic_core_schema__(
        self, source: object, handler: GetCoreSchemaHandler
    ) -> CoreSchema:
        return core_schema.no_info_before_validator_function(self._check, handler(source))

    def __get_pydantic_json_schema__(self, *_: object) -> dict[str, object]:
        return {"type": "string", "maxLength": self.max_length, "pattern": self.pattern}

    def _check(self, value: object) -> str:
        if (
            isinstance(value, str)
            and len(value) <= self.max_length
            and re.fullmatch(self.pattern, value)
        ):
            return value
        raise _validation_error(self.kind, self.message)


def _at_least(minimum: timedelta, message: str) -> AfterValidator:
    """Return a validator that requires a duration string to be at least ``minimum``.

    A shorter duration raises an error with the text ``message``. A keyword that the field's pattern allows
    is accepted. Like the CRD, the validator rejects a duration beyond Go's limit of about 292 years.
    """

    def check(text: str) -> str:
        try:
            long_enough = text in {*AGE_KEYWORDS, NO_DEADLINE} or parse_duration(text) >= minimum
        except ValueError:
            raise _validation_error("format", "must be shorter than 292 years") from None
        if not long_enough:
            raise _validation_error("format", message)
        return text

    return AfterValidator(check)


def _validate_time_zone(text: str) -> str:
    if not is_known_zone(text):
        raise _validation_error("zone", _TIME_ZONE_MESSAGE)
    return text


def _validate_timestamp(text: str) -> str:
    if not isinstance(parse_timestamp(text), datetime):
        raise _validation_error("format", "must be a date and time that exist in the calendar")
    return text


_DURATION_MESSAGE: Final = "must be a duration such as 15m or 1h30m"
_TIME_ZONE_MESSAGE: Final = "must be an IANA time zone name such as Europe/Berlin"
_DURATION: Final = _Format(DURATION, 64, _DURATION_MESSAGE, "duration")
_POSITIVE: Final = _at_least(
    timedelta.resolution, "must be a duration greater than zero, such as 15m"
)
LABEL_VALUE_MESSAGE: Final = (
    "must be a label value (at most 63 letters, digits, dashes, underscores or dots, with a letter or"
    " digit at each end)"
)

PositiveDuration = Annotated[str, _DURATION, _POSITIVE]
NonNegativeDuration = Annotated[str, _DURATION, _at_least(ZERO, "must be 0s or longer")]
Deadline = Annotated[
    str, _Format(DEADLINE, 64, 'must be "Never" or a duration such as 120h', "duration"), _POSITIVE
]
AgeThreshold = Annotated[
    str,
    _Format(AGE_THRESHOLD, 64, 'must be "auto", "calendar" or a duration such as 240h', "duration"),
    _at_least(timedelta.min, "must be a duration"),
]
"""The CRD rejects a zero or negative duration. This type accepts one, and a later check reports it."""

WindowStart = Annotated[
    str, _Format(WINDOW_START, 16, 'must be a quoted HH:MM time from "00:00" to "23:59"')
]
WindowEnd = Annotated[
    str, _Format(WINDOW_END, 16, 'must be a quoted HH:MM time from "00:00" to "24:00"')
]
"""Both 00:00 and 24:00 mean the first midnight after the window opens."""

TimeZoneName = Annotated[
    str, _Format(TIME_ZONE, 64, _TIME_ZONE_MESSAGE, "zone"), AfterValidator(_validate_time_zone)
]
TimestampString = Annotated[
    str,
    _Format(
        TIMESTAMP,
        35,
        "must be an RFC 3339 time such as 2026-12-24T00:00:00Z (the start of that day)",
    ),
    AfterValidator(_validate_timestamp),
    WithJsonSchema(
        {"type": "string", "format": "date-time", "maxLength": 35, "pattern": TIMESTAMP}
    ),
]
LabelKey = Annotated[
    str,
    _Format(
        LABEL_KEY,
        _MAX_LABEL_KEY_LENGTH,
        "must be a label key such as topology.kubernetes.io/zone",
        "label",
    ),
]
LabelValue = Annotated[str, _Format(LABEL_VALUE, 63, LABEL_VALUE_MESSAGE, "label")]
SecretName = Annotated[
    str, _Format(OBJECT_NAME, 253, "must be the name of a Secret, such as registry-credentials")
]
HoldName = Annotated[
    str,
    _Format(
        _HOLD_NAME,
        63,
        "must be a name of at most 63 letters, digits, '-', '_' and '.', such as critical-alerts",
    ),
]
PromQL = Annotated[
    str,
    _Format(
        _NOT_BLANK,
        4096,
        "must be a PromQL query of at most 4,096 characters, such as up == 0",
        "query",
    ),
]
"""Only Prometheus can tell whether a query is valid."""


def _number_or_percentage(most: float, numbers: str, advice: str = "") -> BeforeValidator:
    """Return a validator for a number from 1 to ``most``, which ``numbers`` describes, or a percentage."""

    def validate(value: object) -> int | str:
        is_number = type(value) is int and 1 <= value <= most
        if not is_number and not (isinstance(value, str) and re.fullmatch(_PERCENTAGE, value)):
            message = f'must be {numbers}, without quotes, or a percentage from "1%" to "100%"'
            raise _validation_error("format", message + advice)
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
