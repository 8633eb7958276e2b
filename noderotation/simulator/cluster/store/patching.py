"""Patches: what the patched object looks like.

Owns JSON Patch (RFC 6902) as the API server applies it, merge patch (RFC 7386), and as much of the
strategic merge patch as kubectl sends here. Seen in: apiserver v0.36.3 pkg/endpoints/handlers/patch.go,
gopkg.in/evanphx/json-patch.v4, apimachinery v0.36.3 pkg/util/strategicpatch.
"""

from http import HTTPStatus
from typing import Final

import jsonpatch
import jsonpointer

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.store.apierrors import (
    RefusedError,
    bad_request,
    inapplicable_patch,
)
from noderotation.simulator.cluster.store.identity import copied
from noderotation.simulator.cluster.store.kinds import is_custom

JSON_PATCH: Final = "application/json-patch+json"
MERGE_PATCH: Final = "application/merge-patch+json"
STRATEGIC_PATCH: Final = "application/strategic-merge-patch+json"
APPLY_PATCH: Final = "application/apply-patch+yaml"
_MERGE_KEYS: Final = {"containers": "name", "conditions": "type"}
"""The lists that a strategic patch merges item by item, and the key of their items."""


def patched(resource: Resource, stored: Obj, patch: Obj | list[Obj], content_type: str) -> Obj:
    """Return a new object; raises ApiError 422 for a JSON Patch that can't be applied.

    A server-side apply counts as a merge patch: fields have no owners here.
    """
    if isinstance(patch, list):
        if content_type != JSON_PATCH:
            raise bad_request("error decoding patch: a list is no merge patch")
        if not all(isinstance(operation, dict) for operation in patch):
            raise bad_request("error decoding patch: an operation is no object")
        return _json_patched(copied(stored), patch)
    if content_type == JSON_PATCH:
        raise bad_request("error decoding patch: json: cannot unmarshal object into Go value")
    if content_type == STRATEGIC_PATCH:
        if is_custom(resource):
            raise RefusedError(
                HTTPStatus.UNSUPPORTED_MEDIA_TYPE,
                "UnsupportedMediaType",
                "the body of the request was in an unknown format - accepted media types include: "
                f"{JSON_PATCH}, {MERGE_PATCH}, {APPLY_PATCH}",
            )
        return copied(_strategically_merged(stored, patch))
    return copied(_merged(stored, patch))


def _json_patched(obj: Obj, operations: list[Obj]) -> Obj:
    for operation in operations:
        try:
            # Go's library lets a test for null pass where nothing is.
            if operation.get("op") == "test" and operation.get("value", "") is None:
                pointer = jsonpointer.JsonPointer(operation.get("path", ""))
                if pointer.resolve(obj, default=None) is None:
                    continue
            obj = jsonpatch.apply_patch(obj, [operation], in_place=True)
        except (jsonpatch.JsonPatchException, jsonpointer.JsonPointerException) as error:
            raise inapplicable_patch() from error
    return obj


def _merged(target: Obj, patch: Obj) -> Obj:
    result = dict(target)
    for key, value in patch.items():
        if value is None:
            result.pop(key, None)
        elif isinstance(value, dict):
            before = result.get(key)
            result[key] = _merged(before if isinstance(before, dict) else {}, value)
        else:
            result[key] = value
    return result


def _strategically_merged(target: Obj, patch: Obj) -> Obj:
    result = dict(target)
    for key, value in patch.items():
        if key.startswith("$"):
            # An order of items, or keys to retain: nothing here depends on them.
            continue
        if value is None:
            result.pop(key, None)
        elif isinstance(value, dict):
            result[key] = _strategically_merged(result.get(key) or {}, value)
        elif by := _MERGE_KEYS.get(key):
            items = {item[by]: item for item in result.get(key) or ()}
            for item in value:
                items[item[by]] = _strategically_merged(items.get(item[by], {}), item)
            result[key] = list(items.values())
        else:
            result[key] = value
    return result
