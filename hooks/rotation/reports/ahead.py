"""Explains in an Event why a node is rotated before it is due."""

from __future__ import annotations

from datetime import datetime

from hooks.rotation.context import View
from hooks.rotation.policy.ahead import is_ahead, why_ahead


def why_early(view: View, at: datetime) -> str:
    """Return a sentence, after a space, if the rotation starts before the node is due. Else return ""."""
    governed = view.governed
    claim = view.claim
    if governed is None or claim is None or not governed.policy.rotate_ahead:
        return ""
    early = is_ahead(governed.situation.timetable, claim, at)
    return f" The node is not due yet, but {why_ahead(governed.policy)}." if early else ""
