"""Defines why a Node is closed to new Pods, and what noderotation knows when it decides that."""

from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import NamedTuple


class Purpose(StrEnum):
    """What a closed Node is closed for."""

    JOBS = "jobs"
    HALT = "halt"
    MOVE = "move"
    REPAIR = "repair"


class Closing(NamedTuple):
    """Why a Node is closed."""

    purpose: Purpose
    claim: str = ""
    """For a move, the name of its old NodeClaim. For healing, that of the Node's own NodeClaim."""


@dataclass(frozen=True, slots=True)
class ClosingCheck:
    """The result of reading a Node and its Pods for ``spec.jobs``."""

    obstacle: str = ""
    """Why the Node must be open, as a clause that follows "because". Empty if the Node may be closed."""
    busy_since: datetime | None = None
    """When the oldest Pod that the rotation waits for started, or None if closing would achieve nothing."""
    until: datetime | None = None
    """When to read the Node again. None leaves that to the cache."""
