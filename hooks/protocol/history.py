"""Parsing of RotationRecords and NodeInventories into the classes of :mod:`hooks.history.model`.

Unknown JSON members are ignored, so that a later release can add some.
"""

from typing import TypedDict

from pydantic import ConfigDict, with_config

from hooks.history.manifests import json_name
from hooks.history.model import NodeInventory, RotationRecord
from hooks.protocol.records import check_stored_times
from hooks.protocol.validation import from_object


@with_config(ConfigDict(alias_generator=json_name))
class HistoryShape[Spec](TypedDict):
    """The schema of a RotationRecord or a NodeInventory."""

    spec: Spec


def parse_rotation_record(value: object) -> RotationRecord:
    """Parse a whole RotationRecord object, or raise ShapeError with the path of the invalid field."""
    record = from_object(HistoryShape[RotationRecord], value)["spec"]
    check_stored_times(record, "spec")
    return record


def parse_node_inventory(value: object) -> NodeInventory:
    """Parse a whole NodeInventory object, or raise ShapeError with the path of the invalid field."""
    inventory = from_object(HistoryShape[NodeInventory], value)["spec"]
    check_stored_times(inventory, "spec")
    return inventory
