"""Builds the JSON Patches that set annotations and labels, cordon or taint a Node, or restart a Deployment.

Every patch begins with a ``test`` of the resourceVersion that was read, so the patch fails if the
object has changed since then. This module makes no API calls.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Final

from hooks import names
from hooks.cluster.responses import Json
from hooks.rotation.state.node_marks import NodeChange

MAX_PATCH_ATTEMPTS: Final = 4
"""How many times a patch is tried. After a conflict, the object is read again and the patch recomputed."""
NO_CHANGES: Mapping[str, str | None] = MappingProxyType({})


def pointer(*keys: str) -> str:
    """Return the JSON Pointer for a path of keys, escaping slashes and tildes as RFC 6901 requires."""
    return "".join("/" + key.replace("~", "~0").replace("/", "~1") for key in keys)


def build_patch(
    observed: Json,
    *,
    annotations: Mapping[str, str | None] = NO_CHANGES,
    labels: Mapping[str, str | None] = NO_CHANGES,
    unschedulable: bool | None = None,
    closed: bool | None = None,
    restarted_at: str | None = None,
) -> list[Json]:
    """Return a JSON Patch for the Kubernetes object ``observed``, or an empty list if nothing would change.

    The patch sets the ``annotations`` and ``labels``, and removes those whose value is None.
    ``unschedulable`` cordons or uncordons a Node, and ``closed`` adds or removes noderotation's taint.
    ``restarted_at`` restarts a Deployment.
    """
    changes = [
        *_metadata_ops(observed, "annotations", annotations),
        *_metadata_ops(observed, "labels", labels),
        *(() if unschedulable is None else _cordon_ops(observed, cordoned=unschedulable)),
        *(() if closed is None else _taint_ops(observed, closed=closed)),
        *(() if restarted_at is None else _restart_ops(observed, restarted_at)),
    ]
    return [_version_test(observed), *changes] if changes else []


def build_node_patch(observed: Json, change: NodeChange | None) -> list[Json]:
    """Return the JSON Patch that applies ``change`` to the Node ``observed``. None changes nothing."""
    if change is None:
        return []
    return build_patch(
        observed,
        annotations=change.annotations,
        labels=change.labels,
        unschedulable=change.unschedulable,
        closed=change.closed,
    )


def failed_test(ops: Sequence[Json], live: Json) -> Json | None:
    """Return the first ``test`` operation of a JSON Patch that fails on an object, or None if all pass."""
    for op in ops:
        if op["op"] == "test" and _value_at(live, op["path"]) != op["value"]:
            return op
    return None


def _version_test(observed: Json) -> Json:
    version = observed["metadata"]["resourceVersion"]
    return {"op": "test", "path": pointer("metadata", "resourceVersion"), "value": version}


def _metadata_ops(observed: Json, group: str, desired: Mapping[str, str | None]) -> list[Json]:
    present: Mapping[str, str] = observed["metadata"].get(group) or {}
    values = {key: value for key, value in desired.items() if value is not None}
    if values and not present:
        return [{"op": "add", "path": pointer("metadata", group), "value": values}]
    changes = []
    for key, value in desired.items():
        path = pointer("metadata", group, key)
        if value is None and key in present:
            changes.append({"op": "remove", "path": path})
        elif value is not None and present.get(key) != value:
            changes.append({"op": "add", "path": path, "value": value})
    return changes


def _cordon_ops(observed: Json, *, cordoned: bool) -> list[Json]:
    path = pointer("spec", "unschedulable")
    present = (observed.get("spec") or {}).get("unschedulable")
    if cordoned and observed.get("spec") is None:
        return [{"op": "add", "path": pointer("spec"), "value": {"unschedulable": True}}]
    if cordoned:
        return [] if present is True else [{"op": "add", "path": path, "value": True}]
    return [] if present is None else [{"op": "remove", "path": path}]


def _taint_ops(observed: Json, *, closed: bool) -> list[Json]:
    # The other taints are copied as they are. The test of the resourceVersion protects them from a race.
    present = (observed.get("spec") or {}).get("taints") or []
    others = [taint for taint in present if taint["key"] != names.CLOSED]
    wanted = [*others, {"key": names.CLOSED, "effect": "NoSchedule"}] if closed else others
    path = pointer("spec", "taints")
    if wanted == present:
        return []
    if observed.get("spec") is None:
        return [{"op": "add", "path": pointer("spec"), "value": {"taints": wanted}}]
    return [
        {"op": "add", "path": path, "value": wanted} if wanted else {"op": "remove", "path": path}
    ]


def _restart_ops(observed: Json, at: str) -> list[Json]:
    template = (observed.get("spec") or {}).get("template") or {}
    meta = template.get("metadata") or {}
    present = meta.get("annotations") or {}
    keys = ["spec", "template", "metadata"]
    value: object = at
    if present.get(names.POD_TEMPLATE_RESTARTED_AT) == at:
        return []
    if present:
        keys += ["annotations", names.POD_TEMPLATE_RESTARTED_AT]
    elif meta:
        keys, value = [*keys, "annotations"], {names.POD_TEMPLATE_RESTARTED_AT: at}
    else:
        value = {"annotations": {names.POD_TEMPLATE_RESTARTED_AT: at}}
    return [{"op": "add", "path": pointer(*keys), "value": value}]


def _value_at(document: Json, path: str) -> object:
    value: object = document
    for token in path.split("/")[1:]:
        key = token.replace("~1", "/").replace("~0", "~")
        if not isinstance(value, dict) or key not in value:
            return None
        value = value[key]
    return value
