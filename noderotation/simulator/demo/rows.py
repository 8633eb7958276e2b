"""The old nodes of the demo's NodePool, and the states that they pass through.

:mod:`.progress` derives the states from the changes. The demo calls each node by the name of its
NodeClaim, because the KWOK provider gives Nodes very long names.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final


class State(StrEnum):
    """How far the rotation of an old node has progressed."""

    WAITING = "waiting"
    KEPT = "do-not-disrupt"
    NEXT = "rotation started"
    CORDONED = "cordoned"
    COMING = "awaits successor"
    READY = "successor Ready"
    MOVING = "Pods are moving"
    DRAINING = "draining"
    REPLACED = "replaced"
    LOST = "gone, not rotated"


UNDER_WAY: Final = frozenset(
    {State.NEXT, State.CORDONED, State.COMING, State.READY, State.MOVING, State.DRAINING}
)


@dataclass(slots=True)
class Row:
    """One old node.

    ``deadline`` is when the node reaches the policy's ``maxAge``, or else when it expires.
    ``succeeded`` is true if a rotation deleted the node while its successor was Ready.
    ``blocked_by`` names the PDB that blocks the node's drain.
    """

    claim: str
    created: datetime
    deadline: datetime | None
    node: str = ""
    zone: str = ""
    state: State = State.WAITING
    successor: str = ""
    not_ready: bool = False
    blocked_by: str = ""
    succeeded: bool = False
    begun: datetime | None = None
    took: timedelta | None = None
