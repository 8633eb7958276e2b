"""Says of a JSON value what is different in it: merge patches as in RFC 7386, and a little more.

- A list is patched by an object, whose keys are the ``type``, ``name`` or ``key`` of its items, or
  their places where they have none of these in common.
- ``{"like": "old", …}`` begins a member as a copy of the one beside it that is called ``old``.
- ``{"is": …}`` stands for a value as it is, where a patch would mean something else: null, or an
  object instead of a list. With ``times`` a text is repeated.
"""

import copy
from typing import Any

LIKE, IS, TIMES = "like", "is", "times"
HANDLES = ("type", "name", "key")


def merged(thing: Any, patch: Any) -> Any:
    """The value after the patch; the two given ones stay as they are."""
    if isinstance(patch, dict) and IS in patch:
        return copy.deepcopy(patch[IS]) if TIMES not in patch else patch[IS] * patch[TIMES]
    if isinstance(thing, list) and isinstance(patch, dict):
        return list(merged(_by_handle(thing), patch).values())
    if not isinstance(thing, dict) or not isinstance(patch, dict):
        return copy.deepcopy(patch)
    changed = dict(thing)
    for key, part in patch.items():
        if part is None:
            changed.pop(key, None)
        elif isinstance(part, dict) and LIKE in part:
            rest = {name: value for name, value in part.items() if name != LIKE}
            changed[key] = merged((changed | thing)[part[LIKE]], rest)
        else:
            changed[key] = merged(thing.get(key), part)
    return changed


def _by_handle(items: list[Any]) -> dict[str, Any]:
    """The items of a list by what tells them apart."""
    for handle in HANDLES:
        found = {item[handle]: item for item in items
                 if isinstance(item, dict) and isinstance(item.get(handle), str)}  # fmt: skip
        if len(found) == len(items):
            return found
    return {str(place): item for place, item in enumerate(items)}


def difference(thing: Any, wanted: Any) -> Any:
    """The patch that makes ``wanted`` of a value."""
    if isinstance(thing, dict) and isinstance(wanted, dict):
        changed = {
            key: difference(thing.get(key), value)
            for key, value in wanted.items()
            if key not in thing or thing[key] != value
        }
        return changed | dict.fromkeys(key for key in thing if key not in wanted)
    if isinstance(thing, list) and isinstance(wanted, list):
        patch = difference(_by_handle(thing), _by_handle(wanted))
        if merged(thing, patch) == wanted:
            return patch
    return wanted if wanted is not None and merged(thing, wanted) == wanted else {IS: wanted}
