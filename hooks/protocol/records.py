"""Parsing of the JSON records that workload safety, moves and the pre-pull store in annotations.

:mod:`hooks.rotation.model.records` defines the records. Unknown JSON members are ignored, so that a later
release can add some.
"""

from collections.abc import Mapping
from dataclasses import fields, is_dataclass
from datetime import datetime
from functools import lru_cache
from typing import Any, Final, TypeVar

from pydantic import ValidationError

from hooks.protocol.former_records import FORMER_TRIALS, FORMER_TYPES, Conversion
from hooks.protocol.validation import adapter_for
from hooks.rotation.model.disruption import ManagedBudgets
from hooks.rotation.model.healing import Healing
from hooks.rotation.model.holds import Hold
from hooks.rotation.model.images import PullRecord
from hooks.rotation.model.moves import MoveState, Returns
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.records import (
    DriftProbe,
    HealthUnknown,
    Shortages,
    Unrecovered,
    VerificationRecord,
)
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.model.urgent import UrgentRequest

# Two functions share these constraints, which type parameters would have to repeat.
Record = TypeVar(
    "Record",
    VerificationRecord,
    Trial,
    Halt,
    Unrecovered,
    Shortages,
    DriftProbe,
    PullRecord,
    HealthUnknown,
    Hold,
    MoveState,
    Returns,
    UrgentRequest,
    Healing,
    ManagedBudgets,
)

STORED_YEARS: Final = range(1970, 9000)
"""The years that a stored time may have. The range leaves room to add any duration to the time."""


def parse_record(kind: type[Record], text: str | None) -> Record | Malformed | None:  # noqa: UP047
    """Parse an annotation's value as a record. Return None if it is missing, and ``Malformed`` if invalid."""
    shape: type = kind
    record: Record | Malformed | None = None if text is None else _parse(shape, text)
    return record


# A sync reads the same NodePool several times, and each lane's record can list 250 workloads.
@lru_cache(maxsize=128)
def _parse(kind: type, text: str) -> Any:  # noqa: ANN401 - the cache cannot be generic
    try:
        record: object = adapter_for(kind).validate_json(text, strict=True)
    except ValidationError:
        return _convert(FORMER_TYPES[kind], text) if kind in FORMER_TYPES else Malformed(text)
    return record if _has_valid_times(record) else Malformed(text)


def _convert(conversion: Conversion, text: str) -> Any:  # noqa: ANN401 - each has its own result
    kind, convert = conversion
    record = _parse(kind, text)
    return record if isinstance(record, Malformed) else convert(record)


def former_trials(annotations: Mapping[str, object]) -> dict[str, Trial | Malformed | None]:
    """Return the trials that an earlier release has stored, by the keys of their annotations."""
    present = (key for key in FORMER_TRIALS if key in annotations)
    return {key: _convert(FORMER_TRIALS[key], str(annotations[key])) for key in present}


def _has_valid_times(value: object) -> bool:
    # A named tuple, such as a workload, has no times.
    if type(value) is tuple:
        return all(map(_has_valid_times, value))
    if is_dataclass(value):
        return all(_has_valid_times(getattr(value, field.name)) for field in fields(value))
    return not isinstance(value, datetime) or (
        value.tzinfo is not None and value.year in STORED_YEARS
    )


def valid_record(kind: type[Record], text: str | None) -> Record | None:  # noqa: UP047
    """Return the record that ``text`` contains, or None if the annotation is missing or invalid."""
    record = parse_record(kind, text)
    return None if isinstance(record, Malformed) else record
