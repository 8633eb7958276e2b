"""Builds the JSON Patches that set annotations and labels, cordon or taint a Node, or restart a Deployment.

The functions edit a copy of the object, and jsonpatch computes the operations. Every patch begins with a
``test`` of the resourceVersion that was read, so the patch fails if the object has changed since then. This
module makes no API calls.
"""

import json
from collections.abc import Mapping, Sequence
from copy import deepcopy
from typing import Final

from jsonpatch import JsonPatch, JsonPatchTestFailed, apply_patch

from hooks import names
from hooks.cluster.responses import Json
from hooks.rotation.state.node_marks import NodeChange

MAX_PATCH_ATTEMPTS: Final = 4
"""How many times a patch is tried. After a conflict, the object is read again and the patch recomputed."""
NO_CHANGES: Mapping[str, str | None] = frozendict()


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
    wanted = deepcopy(observed)
    update_map(wanted, ["metadata", "annotations"], annotations)
    update_map(wanted, ["metadata", "labels"], labels)
    if unschedulable is not None:
        # Kubernetes omits the field from a Node that is not cordoned.
        update_map(wanted, ["spec"], {"unschedulable": True if unschedulable else None})
    if closed is not None:
        present = (wanted.get("spec") or {}).get("taints") or []
        taints = [taint for taint in present if taint["key"] != names.CLOSED]
        if closed:
            taints.append({"key": names.CLOSED, "effect": "NoSchedule"})
        if taints != present:
            update_map(wanted, ["spec"], {"taints": taints or None})
    if restarted_at is not None:
        path = ["spec", "template", "metadata", "annotations"]
        update_map(wanted, path, {names.POD_TEMPLATE_RESTARTED_AT: restarted_at})
    return patch_between(observed, wanted)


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


def patch_between(observed: Json, wanted: Json) -> list[Json]:
    """Return the JSON Patch that turns ``observed`` into ``wanted``, or an empty list if they are equal.

    Both may be the same part of an object. The patch leaves the fields that neither of them has as they are.
    """
    # The optimization would report two unrelated keys that have the same value as a move of one to the other.
    difference = JsonPatch.from_diff(_sorted(observed), _sorted(wanted), optimization=False)
    changes = list(difference.patch)
    if not changes:
        return []
    version = observed["metadata"]["resourceVersion"]
    return [{"op": "test", "path": "/metadata/resourceVersion", "value": version}, *changes]


def failed_test(ops: Sequence[Json], live: Json) -> Json | None:
    """Return the first ``test`` operation of a JSON Patch that fails on an object, or None if all pass."""
    for op in ops:
        if op["op"] != "test":
            continue
        try:
            apply_patch(live, [op])
        except JsonPatchTestFailed:
            return op
    return None


def _sorted(obj: Json) -> object:
    """Return a copy with sorted keys, because jsonpatch lists the operations in the order of the keys."""
    return json.loads(json.dumps(obj, sort_keys=True))


def update_map(obj: Json, path: Sequence[str], changes: Mapping[str, object]) -> None:
    """Set the keys of the map at ``path`` in ``obj``, and remove the keys whose new value is None.

    A missing map is created only if it gets a key.
    """
    name, *deeper = path
    child = obj.get(name) or {}
    if deeper:
        update_map(child, deeper, changes)
    else:
        for key, value in changes.items():
            if value is None:
                child.pop(key, None)
            else:
                child[key] = value
    if child:
        obj[name] = child
