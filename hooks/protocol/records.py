"""Parsing of the JSON records that workload safety, moves and the pre-pull store in annotations.

:mod:`hooks.rotation.model.records` defines the records. Unknown JSON members are ignored, so that a later
release can add some.
"""

from collections.abc import Mapping
from dataclasses import fields, is_dataclass
from datetime import datetime
from functools import lru_cache
from typing import Any, Final

from pydantic import ValidationError

from hooks.history.manifests import json_name
from hooks.protocol.errors import ShapeError
from hooks.protocol.former_records import FORMER_TRIALS, FORMER_TYPES, Conversion
from hooks.protocol.validation import adapter_for
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.trial import Trial
from hooks.rotation.state.records import Record

_STORED_YEARS: Final = range(1970, 9000)
"""The years that a stored time may have. The range leaves room to add any duration to the time."""


def parse_record[R: Record](kind: type[R], text: str | None) -> R | Malformed | None:
    """Parse an annotation's value as a record. Return None if it is missing, and ``Malformed`` if invalid."""
    shape: type = kind
    record: R | Malformed | None = None if text is None else _parse(shape, text)
    return record


# A sync reads the same NodePool several times, and each lane's record can list 250 workloads.
@lru_cache(maxsize=128)
def _parse(kind: type, text: str) -> Any:  # noqa: ANN401 - the cache cannot be generic
    try:
        record: object = adapter_for(kind).validate_json(text, strict=True)
        check_stored_times(record, "body")
    except ValidationError:
        return _convert(FORMER_TYPES[kind], text) if kind in FORMER_TYPES else Malformed(text)
    except ShapeError:
        return Malformed(text)
    return record


def _convert(conversion: Conversion, text: str) -> Any:  # noqa: ANN401 - each has its own result
    kind, convert = conversion
    record = _parse(kind, text)
    return record if isinstance(record, Malformed) else convert(record)


def former_trials(annotations: Mapping[str, object]) -> dict[str, Trial | Malformed | None]:
    """Return the trials that an earlier release has stored, by the keys of their annotations."""
    present = (key for key in FORMER_TRIALS if key in annotations)
    return {key: _convert(FORMER_TRIALS[key], str(annotations[key])) for key in present}


def valid_record[R: Record](kind: type[R], text: str | None) -> R | None:
    """Return the record that ``text`` contains, or None if the annotation is missing or invalid."""
    record = parse_record(kind, text)
    return None if isinstance(record, Malformed) else record


def check_stored_times(value: object, path: str) -> None:
    """Raise ShapeError if a time in the record at ``path`` has no time zone or an implausible year."""
    if isinstance(value, datetime):
        if value.tzinfo is None or value.year not in _STORED_YEARS:
            found = value.isoformat()
            raise ShapeError(path, f"is {found}, but should be a time like 2026-01-31T02:00:00Z")
    # A named tuple, such as a workload, has no times.
    elif isinstance(value, dict) or type(value) is tuple:
        for key, part in value.items() if isinstance(value, dict) else enumerate(value):
            check_stored_times(part, f"{path}[{key}]")
    elif is_dataclass(value):
        for field in fields(value):
            part = getattr(value, field.name)
            if part is not None and not isinstance(part, str | int):
                check_stored_times(part, f"{path}.{json_name(field.name)}")
