"""Tell from the heartbeat whether noderotation has stopped syncing."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY
from hooks.rotation.model.present import Action, NextStep
from noderotation.forecast.wording import local, roughly

_PATIENCE: Final[timedelta] = 3 * DEFAULT_RESYNC_DELAY
"""A heartbeat is due every minute. One may be lost, and Metacontroller may have to restart."""
RESTART: Final = NextStep(
    Action.INVESTIGATE,
    "Get noderotation and Metacontroller running again. To find out which one is down, run:",
    "noderotation doctor",
)


@dataclass(frozen=True, slots=True)
class Heartbeat:
    """What the RotationPolicies of a cluster show about the last sync."""

    since: datetime
    """The time of the last NodePool sync, or of the first policy's creation if nothing was ever synced."""
    dumped_at: datetime | None
    """The newest time in the file that has the policies, or None if they were read from the cluster."""


@dataclass(frozen=True, slots=True)
class Standstill:
    """A time in which no NodePool has been synced."""

    since: datetime
    length: timedelta

    @property
    def message(self) -> str:
        """The sentences with which ``status`` begins."""
        return (
            f"noderotation is not running: it has checked no NodePool since {local(self.since, UTC)}"
            f" ({roughly(self.length)} ago). No rotation continues, and no Pod goes back. Any forecast"
            " assumes that it runs again."
        )


def standstill_of(heartbeat: Heartbeat | None, clock: datetime) -> Standstill | None:
    """Return since when noderotation has stood still, or None if it runs or the input cannot show it.

    ``clock`` is the time at which the cluster was read. A dump has only its own times.
    """
    if heartbeat is None:
        return None
    length = (heartbeat.dumped_at or clock) - heartbeat.since
    return Standstill(heartbeat.since, length) if length > _PATIENCE else None
