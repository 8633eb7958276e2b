"""Defines :class:`Case`, the input of all checks: one NodePool's history, and what users set on its Nodes.

:mod:`.checks` lists the checks.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import override

from noderotation.simulator.verdict.history import Change, Moment, replay
from noderotation.simulator.verdict.queries import POOL_LABEL, World, is_leaving, label
from noderotation.simulator.verdict.rotations import Rotation, rotations
from noderotation.simulator.verdict.spares import is_spare
from noderotation.simulator.verdict.times import WallClock, wall_clock

CORDON = "cordon"
DO_NOT_DISRUPT = "do-not-disrupt"


@dataclass(frozen=True, slots=True)
class OperatorMark:
    """A cordon or do-not-disrupt annotation that a user set on a Node, and may have removed again.

    A history does not show who wrote a value. ``since`` and ``until`` are the revisions of the user's two
    writes. All other marks are attributed to noderotation.
    """

    node: str
    what: str
    since: int
    until: int | None = None

    def stands_at(self, revision: int) -> bool:
        """Return whether the user had set the mark at this revision, and had not yet removed it."""
        return self.since <= revision and (self.until is None or revision < self.until)

    @override
    def __str__(self) -> str:
        return f"{self.what} on Node {self.node}"


@dataclass(frozen=True)
class Case:
    """The recorded changes in any order, the NodePool to judge, and the marks that users set on Nodes."""

    changes: Sequence[Change]
    pool: str
    operator: tuple[OperatorMark, ...] = field(default=())

    @cached_property
    def rotations(self) -> list[Rotation]:
        """The NodePool's rotations, in the order in which they began."""
        return rotations(self.changes, self.pool)

    @cached_property
    def clock(self) -> WallClock | None:
        """The clock that gives the time of each change, or None if no object was created in the history."""
        return wall_clock(self.changes)

    @cached_property
    def end(self) -> World:
        """The objects after the last change."""
        last = deque(self.moments(), maxlen=1)
        return last[0].world if last else defaultdict(dict)

    def moments(self) -> Iterator[Moment]:
        """Replay the history one change at a time."""
        return replay(self.changes)

    def deletes(self) -> Iterator[Moment]:
        """Return the moments at which the NodePool's NodeClaims were deleted, leaving out spare ones."""
        return (moment for moment in self.moments() if self.is_delete(moment))

    def departures(self) -> Iterator[Moment]:
        """Return the moments at which Pods began to leave the deleted NodeClaims: the move, or the delete."""
        moves = {one.claim: one.moved for one in self.rotations if one.moved and one.deleted}
        for moment in self.moments():
            move = moves.get(moment.change.name)
            if moment.change is move or (move is None and self.is_delete(moment)):
                yield moment

    def is_pool(self, moment: Moment) -> bool:
        """Return whether the changed object is the NodePool."""
        return moment.change.kind == "NodePool" and moment.change.name == self.pool

    def is_delete(self, moment: Moment) -> bool:
        """Return whether this change begins the deletion of a NodeClaim, or removes the NodeClaim at once."""
        change = moment.change
        if change.kind != "NodeClaim" or label(change.object, POOL_LABEL) != self.pool:
            return False
        leaves = is_leaving(change.object) or change.type == "DELETED"
        return leaves and not is_leaving(moment.before) and not is_spare(moment, self.pool)

    def set_by_operators(self, revision: int) -> frozenset[str]:
        """Return descriptions of the users' marks that are in place at a revision."""
        return frozenset(str(mark) for mark in self.operator if mark.stands_at(revision))


type Check = Callable[[Case], list[str]]
"""Tells, one sentence each, what is wrong; the name of the function is the name of the breach."""
