"""Finds out whose next apply would revert an edit of a field, or fail because of it.

The hook server, ``suggest --apply`` and ``sweep`` all ask here. Nothing raises an error, because a file can
have anything in these fields.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, Literal

from hooks import names
from hooks.rotation.model.disruption import MANIFEST

_MAX_MANAGER_LENGTH: Final = 128


def applier_of(path: Sequence[str], annotations: Mapping[str, Any], managed_fields: object) -> str:
    """Return the field manager whose manifest lists the field, MANIFEST for a client-side apply, or ""."""
    # A manager with the operation Update proves nothing, because it also owns the CRD's defaults.
    for manager in managers_of(path, managed_fields, "Apply"):
        return manager
    return MANIFEST if is_last_applied(path, annotations) else ""


def managers_of(
    path: Sequence[str], managed_fields: object, operation: Literal["Apply", "Update"]
) -> Iterator[str]:
    """Yield the managers in ``metadata.managedFields`` that own the field through this operation."""
    for entry in managed_fields if isinstance(managed_fields, list) else ():
        if member_at(entry, "operation") == operation and _owns(member_at(entry, "fieldsV1"), path):
            yield str(member_at(entry, "manager"))[:_MAX_MANAGER_LENGTH]


def is_last_applied(path: Sequence[str], annotations: Mapping[str, Any]) -> bool:
    """Return whether the manifest of the last client-side apply has the field."""
    text = str(annotations.get(names.LAST_APPLIED))
    # Each sync asks, so the JSON is parsed only if it can have the field.
    if f'"{path[-1]}"' in text:
        with suppress(ValueError, RecursionError):
            return member_at(json.loads(text), *path) is not None
    return False


def _owns(fields: object, path: Sequence[str]) -> bool:
    for key in path:
        fields = member_at(fields, f"f:{key}")
        # An empty set of fields stands for the whole value.
        if fields == {}:
            return True
    return fields is not None


def member_at(value: object, *path: str) -> object:
    """Return the member of nested mappings, or None."""
    for key in path:
        value = value.get(key) if isinstance(value, dict) else None
    return value


def dict_at(value: object, *path: str) -> dict[str, Any]:
    """Return the dictionary at ``path`` in nested mappings, or an empty one if there is none."""
    member = member_at(value, *path)
    return member if isinstance(member, dict) else {}
