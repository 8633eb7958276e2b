"""Tell from the heartbeat whether noderotation has stopped syncing."""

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
    "If you have uninstalled noderotation, only its RotationPolicies are left to delete, after `noderotation"
    " sweep --unblock-drift`. Otherwise find out whether noderotation or Metacontroller is down:",
    "noderotation doctor",
)


@dataclass(frozen=True, slots=True)
class Heartbeat:
    """What the RotationPolicies of a cluster show about the last sync."""

    since: datetime
    """The time of the last NodePool sync, or of the first policy's creation if nothing was ever synced."""
    read_at: datetime
    """The newest time in the file that has the policies, or the API server's time when they were read."""
    is_live: bool = False
    is_uninstalled: bool = False
    """Whether Metacontroller is known to have no controller for the NodePools, so that no sync can follow."""


@dataclass(frozen=True, slots=True)
class Standstill:
    """A time in which no NodePool has been synced."""

    since: datetime
    length: timedelta

    @property
    def message(self) -> str:
        """The sentences with which ``status`` begins."""
        return (
            f"{self.fact} No rotation continues, and no Pod goes back. Any forecast assumes that it runs"
            " again."
        )

    @property
    def warning(self) -> str:
        """The sentences for a command whose answer relies on a running hook server."""
        return f"{self.fact} Nothing happens until it runs again. Run `noderotation doctor`."

    @property
    def fact(self) -> str:
        """The sentence that says since when nothing has been synced."""
        return (
            f"noderotation is not running: it has checked no NodePool since {local(self.since, UTC)}"
            f" ({roughly(self.length)} ago)."
        )


def standstill_of(heartbeat: Heartbeat | None, at: datetime | None = None) -> Standstill | None:
    """Return since when noderotation has stood still, or None if it runs or the input cannot show it.

    This machine's clock does not count, because it can be wrong. With ``at``, the user names an earlier time
    for a live cluster.
    """
    if heartbeat is None:
        return None
    read_at = heartbeat.read_at
    if heartbeat.is_live and at is not None:
        read_at = min(read_at, at)
    length = read_at - heartbeat.since
    if heartbeat.is_uninstalled or length > _PATIENCE:
        return Standstill(heartbeat.since, max(length, timedelta()))
    return None
