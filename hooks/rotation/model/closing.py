"""Defines what noderotation knows about a Node when it decides whether to close the Node to new Pods."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime


@dataclass(frozen=True, slots=True)
class ClosingCheck:
    """The result of reading a Node and its Pods for ``spec.jobs``."""

    obstacle: str = ""
    """Why the Node must be open, as a clause that follows "because". Empty if the Node may be closed."""
    busy_since: datetime | None = None
    """When the oldest Pod that the rotation waits for started, or None if closing would achieve nothing."""
    is_idle: bool = False
    """Whether the Node is closed, and is known to run no Pod that the rotation waits for."""
    until: datetime | None = None
    """When to read the Node again. None leaves that to the cache."""
