"""Converts records and inventories to the JSON objects that are stored in the cluster."""

import hashlib
from collections.abc import Mapping
from dataclasses import fields, is_dataclass
from datetime import UTC, datetime
from functools import cache
from typing import Any, Final

from hooks import names
from hooks.history.model import NodeInventory, RotationRecord
from hooks.rotation.model.durations import format_timestamp

API_VERSION: Final = f"{names.POLICY_GROUP}/{names.POLICY_VERSION}"
_IRREGULAR_NAMES: Final = {"image_id": "imageID", "since": "from"}
_MAX_NAME_PREFIX: Final = 200


@cache
def json_name(field: str) -> str:
    """Return the JSON member name of a field in :mod:`hooks.history.model`."""
    first, *others = field.split("_")
    return _IRREGULAR_NAMES.get(field) or first + "".join(word.title() for word in others)


def to_json(value: object) -> Any:  # noqa: ANN401 - any JSON value
    """Return a value of :mod:`hooks.history.model` as JSON, without the fields that have their defaults."""
    if is_dataclass(value):
        members = ((field, getattr(value, field.name)) for field in fields(value))
        return {json_name(f.name): to_json(part) for f, part in members if part != f.default}
    if isinstance(value, Mapping):
        return {key: to_json(part) for key, part in value.items()}
    if isinstance(value, tuple):
        return [to_json(part) for part in value]
    if isinstance(value, datetime):
        return format_timestamp(value)
    return str(value) if isinstance(value, str) else value


def record_name(record: RotationRecord) -> str:
    """Return the object name of a record. Every replica derives the same name for the same event.

    The name of a record that ends a node does not depend on the outcome, so a node cannot end twice.
    """
    node, started = record.node, record.times.started_at
    attempt = "" if record.outcome.ends_node or started is None else format_timestamp(started)
    digest = hashlib.sha256(f"{node.uid or node.node_claim}\0{attempt}".encode()).hexdigest()
    return f"{node.node_claim[:_MAX_NAME_PREFIX].rstrip('.-')}-{digest[:10]}"


def record_manifest(record: RotationRecord) -> dict[str, Any]:
    """Return the RotationRecord object for a record."""
    labels = {
        names.NODEPOOL_LABEL: record.node_pool,
        names.OUTCOME_LABEL: record.outcome.value,
        names.ENDED_ON_LABEL: record.times.ended_at.astimezone(UTC).date().isoformat(),
    }
    metadata: dict[str, object] = {"name": record_name(record), "labels": labels}
    if record.node.age_seconds is not None:
        metadata["annotations"] = {names.NODE_AGE: _format_age(record.node.age_seconds)}
    return {
        "apiVersion": API_VERSION,
        "kind": names.RECORD_KIND,
        "metadata": metadata,
        "spec": to_json(record),
    }


def _format_age(seconds: int) -> str:
    """Return an age in its two largest units, as kubectl does: ``20d3h``, ``5h12m`` or ``3m20s``."""
    days, hours, minutes = seconds // 86400, seconds // 3600 % 24, seconds // 60 % 60
    if days:
        return f"{days}d{hours}h"
    return f"{hours}h{minutes}m" if hours else f"{minutes}m{seconds % 60}s"


def inventory_manifest(inventory: NodeInventory) -> dict[str, Any]:
    """Return the NodeInventory object for an inventory."""
    return {
        "apiVersion": API_VERSION,
        "kind": names.INVENTORY_KIND,
        "metadata": {"name": inventory.node_pool},
        "spec": to_json(inventory),
    }
