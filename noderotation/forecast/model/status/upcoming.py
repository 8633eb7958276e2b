"""Name the next thing that will happen in a NodePool, and its time, for the column NEXT of ``status``."""

from datetime import datetime
from typing import Final, NamedTuple

from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from noderotation.forecast.model.engine.active_rotations import ActiveRotation
from noderotation.forecast.model.engine.failing_moves import expected_return, patience_ends
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import Attempt
from noderotation.forecast.model.status.outlook import Outlook

RETURN: Final = "return"
_END_OF_WAIT: Final = {
    Reason.OUTSIDE_WINDOW: "window",
    Reason.FROZEN: "pause ends",
}


class Upcoming(NamedTuple):
    """An event, such as "return", and its time."""

    event: str
    at: datetime
    is_limit: bool = False
    """Whether the event usually comes earlier, because ``at`` is only the end of a timeout."""


def upcoming_in_surge(
    rotation: ActiveRotation, pool: Pool, policy: Policy, limit: datetime, now: datetime
) -> Upcoming:
    """Return what ends the wait for a successor, whose time runs out at ``limit``."""
    if rotation.is_aborted:
        return Upcoming("rollback", now)
    if pool.is_frozen(limit) or pool.hold is not None:
        return Upcoming("rollback", limit)
    moves = policy.move_first and rotation.lane.mode is Mode.SURGE
    return Upcoming("move" if moves else "drain", limit, is_limit=True)


def upcoming_in_move(
    fleet: Fleet, rotation: ActiveRotation, policy: Policy, attempt: Attempt | None, now: datetime
) -> Upcoming | None:
    """Return the next event of a move. ``attempt`` is its forecast."""
    move = rotation.move
    if move is not None and not move.has_turned_back:
        if entry := expected_return(fleet, policy, rotation.claim, now):
            return Upcoming(RETURN, now if rotation.is_aborted else entry.at)
        # The forecast lets a starting Pod become Ready at once, however long it has already taken.
        if late := patience_ends(fleet, policy, rotation.claim, now):
            return Upcoming("Ready or return", late, is_limit=True)
    if attempt is None:
        return None
    if attempt.deleted is not None:
        return Upcoming("drain", attempt.deleted)
    return None if attempt.end is None else Upcoming("move ends", attempt.end)


def upcoming_when_idle(
    reason: Reason, outlook: Outlook, next_due: datetime | None, now: datetime
) -> Upcoming | None:
    """Return the next event of a NodePool without a rotation in progress."""
    if reason in {Reason.ROTATION_STARTED, Reason.FORCEFUL_FALLBACK}:
        return Upcoming("rotation", now)
    # One wait can follow another, so the end of the first is of little use.
    if outlook.start is not None:
        return Upcoming("rotation", outlook.start)
    if outlook.next is None:
        return None
    # Nodes become due even during a wait that does not end by itself, such as a drift loop.
    other = "node due" if outlook.next == next_due else "wait ends"
    return Upcoming(_END_OF_WAIT.get(reason, other), outlook.next)
