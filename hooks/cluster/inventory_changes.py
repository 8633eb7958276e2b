"""Transfers the changes of a NodeInventory instead of the whole object, which lists every node.

A replica writes a change as a JSON merge patch, and stores a copy of the patch in an annotation that is named
after the resulting ``metadata.generation``. Another replica then needs only the metadata to update its own
copy. If a generation has no annotation, for example because an older release wrote it, that replica reads
the whole inventory.
"""

from __future__ import annotations

import json
from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import Final

from hooks import names
from hooks.cluster.responses import Json
from hooks.history.manifests import to_json
from hooks.history.model import NodeInventory
from hooks.protocol.errors import ShapeError
from hooks.protocol.history import parse_node_inventory

KEPT_CHANGES: Final = 8
"""The number of generations whose annotations are kept. A rotation makes about four."""
MAX_CHANGE_BYTES: Final = 16 * 1024
"""The size of the largest change that gets an annotation. All annotations may have 256 KiB together."""


def inventory_patch(old: NodeInventory, meta: Json, new: NodeInventory) -> Json:
    """Return the merge patch that turns ``old``, which is stored with the metadata ``meta``, into ``new``."""
    changed = {uid for uid, _ in old.nodes.items() ^ new.nodes.items()}
    change = _difference(_spec_with(old, changed), _spec_with(new, changed))
    generation = meta["generation"]
    kept = {_key(generation - age) for age in range(KEPT_CHANGES - 1)}
    annotations: dict[str, str | None] = {
        key: None
        for key in meta.get("annotations") or ()
        if key.startswith(names.INVENTORY_CHANGE) and key not in kept
    }
    text = json.dumps(change, separators=(",", ":"), sort_keys=True)
    # An empty change starts no generation.
    if change and len(text) <= MAX_CHANGE_BYTES:
        annotations[_key(generation + 1)] = text
    metadata = {"resourceVersion": meta["resourceVersion"], "annotations": annotations}
    return {"metadata": metadata, "spec": change}


def replay_changes(inventory: NodeInventory, meta: Json, current: Json) -> NodeInventory | None:
    """Return the inventory that has the metadata ``current``, from an earlier one with ``meta``.

    Return None if the annotation of a change between them is missing or invalid.
    """
    if current["uid"] != meta["uid"] or current["generation"] < meta["generation"]:
        return None
    try:
        for generation in range(meta["generation"] + 1, current["generation"] + 1):
            change = json.loads(current["annotations"][_key(generation)])
            uids = change.get("nodes", {}).keys()
            part = parse_node_inventory({"spec": _merged(_spec_with(inventory, uids), change)})
            others = {uid: node for uid, node in inventory.nodes.items() if uid not in uids}
            inventory = replace(part, nodes={**others, **part.nodes})
    except (KeyError, AttributeError, ValueError, RecursionError, ShapeError):
        return None
    return inventory


def _key(generation: int) -> str:
    return f"{names.INVENTORY_CHANGE}{generation}"


def _spec_with(inventory: NodeInventory, uids: AbstractSet[str]) -> Json:
    """Return the inventory's spec with only these nodes, because converting a thousand nodes is slow."""
    nodes = {uid: inventory.nodes[uid] for uid in uids & inventory.nodes.keys()}
    spec: Json = to_json(replace(inventory, nodes=nodes))
    return spec


def _difference(old: Json, new: Json) -> Json:
    """Return the JSON merge patch that turns ``old`` into ``new``."""
    patch: Json = dict.fromkeys(old.keys() - new.keys())
    for key, value in new.items():
        before = old.get(key)
        if value != before:
            is_nested = isinstance(value, dict) and isinstance(before, dict)
            patch[key] = _difference(old[key], value) if is_nested else value
    return patch


def _merged(old: object, patch: object) -> object:
    """Return ``old`` after a JSON merge patch."""
    if not isinstance(patch, dict):
        return patch
    base = old if isinstance(old, dict) else {}
    result = base | {key: _merged(base.get(key), value) for key, value in patch.items()}
    return {key: value for key, value in result.items() if value is not None}
