"""Defines the records of the MoveFirst strategy, which moves a node's Pods before it deletes the node.

The field names are the JSON member names of the ``move`` and ``returns`` annotations, and are therefore part
of the stored format. :mod:`hooks.rotation.move` has the rules.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Final, NamedTuple

from hooks.rotation.model.records import Workload


@dataclass(frozen=True, slots=True)
class MovingWorkload:
    """A workload whose Pods noderotation evicts from the old node, and how far that has got."""

    workload: Workload
    """The controller, with the number of Ready Pods that it must have again after each eviction."""
    key: str
    """The hash under which rotations reserve the workload. The members of a quorum share one."""
    pods: int
    """The number of Pods that were to be moved when the move began."""
    left: int
    """The number of those Pods that are still on the old node."""
    limit: int
    """The seconds that a replacement Pod has to become Ready."""
    grace: int = 0
    """The seconds that an evicted Pod has to stop. A StatefulSet creates its replacement only afterwards."""
    staying: tuple[str, ...] = ()
    """The names of the Pods that are left for a later round, or for Karpenter."""
    since: datetime | None = None
    """When the current wait began, or None if the workload is done or its turn has not come."""
    awaits_replacement: bool = False
    """Whether that wait is for a replacement Pod. Otherwise it is for an eviction to be accepted."""
    failed_at: datetime | None = None
    """When a replacement Pod was found to be late."""


@dataclass(frozen=True, slots=True)
class MoveState:
    """The progress of one attempt to move the Pods off a node. It is written before each action."""

    started: datetime
    successor: str
    """The name of the successor's Node."""
    workloads: tuple[MovingWorkload, ...] = ()
    """The workloads, beginning with the one that loses the least if its Pod fails on the successor."""
    scouts: bool = False
    """Whether one Pod at a time is moved until one is Ready on the successor."""
    has_next_round: bool = False
    """Whether the successor has room for only a part of the Pods."""
    awaited: str = ""
    """What the move is waiting for, as ``noderotation status`` shows it."""
    closed: tuple[str, ...] = ()
    """The names of the Nodes that the move keeps closed to new Pods."""
    recovered: datetime | None = None
    """When all Pods had first been replaced. ``canarySoak`` counts from then."""
    returned: datetime | None = None
    """When the move began to go back, because a replacement Pod was late."""
    has_faulty_successor: bool = False
    """Whether the successor stays closed after the return, because its image or template may be bad."""
    ended: str = ""
    """The reason for which the move has ended without a deletion, or empty."""
    cause: str = ""
    """The sentences that explain ``returned`` or ``ended``."""

    @property
    def total_pods(self) -> int:
        """The number of Pods that the move has to take off the old node."""
        return sum(max(each.pods, each.left) for each in self.workloads)

    @property
    def moved_pods(self) -> int:
        """The number of Pods that have left the old node."""
        return self.total_pods - sum(each.left for each in self.workloads)


@dataclass(frozen=True, slots=True)
class Return:
    """A move that went back, and whose old node has not been rotated since."""

    claim: str
    node: str
    at: datetime
    workloads: tuple[str, ...] = ()
    """The keys of the workloads that failed. See :attr:`MovingWorkload.key`."""
    cause: str = ""
    expires: datetime | None = None
    """When Karpenter expires the old node, or None if it never does."""
    drifted: bool = False
    """Whether the old node was Drifted."""
    faulty: str = ""
    """The name of the successor's Node, if it stays closed."""


@dataclass(frozen=True, slots=True)
class Returns:
    """The returns of a NodePool, oldest first."""

    moves: tuple[Return, ...] = ()

    @property
    def latest_of_each_node(self) -> tuple[Return, ...]:
        """The last return of each NodeClaim."""
        return tuple({each.claim: each for each in self.moves}.values())

    def of_claim(self, claim: str) -> list[Return]:
        """Return the returns to the node of the named NodeClaim."""
        return [each for each in self.moves if each.claim == claim]

    def keeps(self, node: str, claim: str | None) -> bool:
        """Return whether the Node keeps ``do-not-disrupt``, because a move of ``claim`` went back to it."""
        return any(each.node == node and each.claim == claim for each in self.moves)


NO_RETURNS: Final = Returns()


class MoveRefusals(NamedTuple):
    """The messages with which the API server refuses dry runs of a move's writes. Empty means allowed."""

    eviction: str = ""
    taint: str = ""
