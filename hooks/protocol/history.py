"""Parsing of RotationRecords and NodeInventories into the classes of :mod:`hooks.history.model`.

Unknown JSON members are ignored, so that a later release can add some.
"""

from dataclasses import fields, is_dataclass
from datetime import datetime
from typing import Final, TypedDict

from pydantic import ConfigDict, with_config

from hooks.history.manifests import json_name
from hooks.history.model import NodeInventory, RotationRecord
from hooks.protocol.errors import ShapeError
from hooks.protocol.records import STORED_YEARS
from hooks.protocol.validation import from_object

_CONFIG: Final = ConfigDict(alias_generator=json_name)


@with_config(_CONFIG)
class RecordShape(TypedDict):
    """The schema of a RotationRecord."""

    spec: RotationRecord


@with_config(_CONFIG)
class InventoryShape(TypedDict):
    """The schema of a NodeInventory."""

    spec: NodeInventory


def parse_rotation_record(value: object) -> RotationRecord:
    """Parse a whole RotationRecord object, or raise ShapeError with the path of the invalid field."""
    record = from_object(RecordShape, value)["spec"]
    _check_times(record, "spec")
    return record


def parse_node_inventory(value: object) -> NodeInventory:
    """Parse a whole NodeInventory object, or raise ShapeError with the path of the invalid field."""
    inventory = from_object(InventoryShape, value)["spec"]
    _check_times(inventory, "spec")
    return inventory


def _check_times(value: object, path: str) -> None:
    if isinstance(value, datetime):
        if value.tzinfo is None or value.year not in STORED_YEARS:
            found = value.isoformat()
            raise ShapeError(path, f"is {found}, but should be a time like 2026-01-31T02:00:00Z")
    elif isinstance(value, dict | tuple):
        for key, part in value.items() if isinstance(value, dict) else enumerate(value):
            _check_times(part, f"{path}[{key}]")
    elif is_dataclass(value):
        for field in fields(value):
            part = getattr(value, field.name)
            if part is not None and not isinstance(part, str | int):
                _check_times(part, f"{path}.{json_name(field.name)}")
