"""Parses the annotations that a dataclass declares with ``Stored``. The type of each field decides how."""

import re
import sys
from collections.abc import Callable, Mapping
from datetime import datetime
from functools import cache, partial
from operator import eq
from typing import Any, Final, get_args

from hooks import names
from hooks.protocol.errors import ShapeError
from hooks.protocol.records import parse_record, valid_record
from hooks.rotation.model.durations import parse_karpenter_duration, parse_timestamp
from hooks.rotation.model.lane import NO_WORKLOADS, Mode
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.parsed import Malformed, ParsedDuration, ParsedTime
from hooks.rotation.model.shares import parse_reservation
from hooks.rotation.model.stored import Stored, stored_fields

Parser = Callable[[str], Any]
"""Returns the value of a field, or None if the field keeps its default."""

_COUNT_PATTERN: Final = re.compile(r"[0-9]{1,9}")
_STATES: Final = {state.value: state for state in ClaimState}


def _count(text: str) -> int | Malformed:
    return int(text) if _COUNT_PATTERN.fullmatch(text) else Malformed(text)


def _hashes(text: str) -> frozenset[str]:
    return parse_reservation(frozenset(text.split(",") if text else ()) - {NO_WORKLOADS})


def _pairs(text: str) -> tuple[tuple[str, str], ...]:
    """Return the keys and values of a list such as ``a=1,b=2``."""
    parts = (each.partition("=") for each in text.split(",") if each)
    return tuple((key, value) for key, _, value in parts)


def _other_failures(text: str) -> int:
    # If the count is invalid, every failure is put down to another cause, so no requirement is relaxed.
    count = _count(text)
    return sys.maxsize if isinstance(count, Malformed) else count


def _round_divisor(text: str) -> int:
    # An invalid value is overwritten when the round turns out to be too large.
    count = _count(text)
    return count if isinstance(count, int) and count else 1


_BY_KEY: Final[Mapping[str, Parser]] = {
    names.OTHER_FAILURES: _other_failures,
    names.ROUND_DIVISOR: _round_divisor,
    names.SLOW_ANYWHERE: _pairs,
}
_BY_TYPE: Final[Mapping[object, Parser]] = {
    str: str,
    str | None: lambda text: text or None,
    int | Malformed: _count,
    datetime: parse_timestamp,
    ParsedTime: parse_timestamp,
    ParsedDuration: parse_karpenter_duration,
    Mode: lambda text: next((mode for mode in Mode if mode == text), None),
    ClaimState | Malformed | None: lambda text: _STATES.get(text) or Malformed(text),
    frozenset[str]: _hashes,
    frozenset[str] | None: _hashes,
}


def parse_stored(kind: type, annotations: Mapping[str, object]) -> dict[str, Any]:
    """Return the fields of ``kind`` that the annotations set. Raise ShapeError if a value is no string.

    The field ``invalid_values`` lists what cannot be parsed.
    """
    fields = _fields_by_key(kind)
    values: dict[str, Any] = {}
    invalid = []
    for key, text in annotations.items():
        if key not in fields:
            continue
        if not isinstance(text, str):
            raise ShapeError(f"metadata.annotations.{key}", "should be a valid string")
        name, hint, stored, parse = fields[key]
        value = parse(text)
        if isinstance(value, Malformed):
            invalid.append((key, text))
            value = stored.if_invalid if hint is datetime else value
        if value is not None:
            values[name] = value
    return values | {"invalid_values": tuple(sorted(invalid))}


def vital_records(kind: type) -> dict[str, Any]:
    """Return the type of each JSON record of ``kind`` that must be valid, by the key of its annotation."""
    fields = stored_fields(kind).values()
    return {stored.key: _alternatives(hint)[0] for hint, stored in fields if stored.must_be_valid}


def _alternatives(hint: object) -> tuple[Any, ...]:
    return get_args(hint) or (hint,)


@cache
def _fields_by_key(kind: type) -> dict[str, tuple[str, object, Stored, Parser]]:
    fields = stored_fields(kind).items()
    return {
        stored.key: (name, hint, stored, _parser_for(hint, stored))
        for name, (hint, stored) in fields
    }


def _parser_for(hint: object, stored: Stored) -> Parser:
    if hint is bool:
        return partial(eq, stored.true_value)
    if parser := _BY_KEY.get(stored.key) or _BY_TYPE.get(hint):
        return parser
    # Any other type is a JSON record. If the type does not allow Malformed, an invalid record is ignored.
    record, *others = _alternatives(hint)
    return partial(parse_record if Malformed in others else valid_record, record)
