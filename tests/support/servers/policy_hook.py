"""Calls the sync hook of a RotationPolicy."""

import json
from datetime import datetime
from typing import Any

from hooks.sync.rotationpolicy import sync
from tests.support.objects.world import Json


def answer(request: Json, now: datetime) -> Json:
    """The hook's answer."""
    decoded: Json = json.loads(sync(json.dumps(request).encode(), now))
    return decoded


def unknown(value: Any, part: Json, where: str = "status") -> list[str]:
    """Fields that the API server would prune, and nulls that it would drop."""
    if value is None:
        return [where]
    if isinstance(value, list):
        return [one for item in value for one in unknown(item, part["items"], f"{where}[]")]
    if not isinstance(value, dict):
        return []
    known = part["properties"]
    return [
        one
        for key, inner in value.items()
        for one in (unknown(inner, known[key], f"{where}.{key}") if key in known else [key])
    ]
