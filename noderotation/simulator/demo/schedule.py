"""The demo's timetable: the nodes' lifetimes, the installation, and the maintenance windows.

The nodes are created on a Monday in May and expire after twenty days. noderotation is installed on the
evening before the first of them expire.
"""

from dataclasses import dataclass
from datetime import UTC, datetime, time, timedelta
from typing import Final

BEGIN: Final = datetime(2026, 5, 18, 8, 0, tzinfo=UTC)
"""The Monday on which the first nodes are created."""
LIFETIME: Final = timedelta(hours=480)
GROWTH: Final = tuple(timedelta(hours=hours) for hours in range(4))
"""When each workload gets another replica, and therefore another node, so that the nodes' ages differ.
The single-replica Deployment is created in the last step."""
INSTALLED: Final = datetime(2026, 6, 6, 21, 30, tzinfo=UTC)
"""The Saturday evening on which noderotation and the policy are installed."""


@dataclass(frozen=True, slots=True)
class Window:
    """A maintenance window that is open from ``start`` until ``end``."""

    start: datetime
    end: datetime

    @property
    def closes(self) -> str:
        """Return the time of day at which the window ends. Midnight is 24:00, as in a policy."""
        return "24:00" if self.end.time() == time() else f"{self.end:%H:%M}"

    @property
    def hours(self) -> str:
        """Return the times of day at which the window opens and ends, such as 22:00-24:00."""
        return f"{self.start:%H:%M}-{self.closes}"


WINDOWS: Final = (
    Window(datetime(2026, 6, 6, 22, tzinfo=UTC), datetime(2026, 6, 7, 0, tzinfo=UTC)),
    Window(datetime(2026, 6, 7, 4, tzinfo=UTC), datetime(2026, 6, 7, 6, tzinfo=UTC)),
)
"""The windows of that night in the scenario ``faults``. All deadlines come in the morning after them."""
ONE_WINDOW: Final = (Window(WINDOWS[0].end, WINDOWS[1].end),)
"""The window of the scenario ``defaults``, in which all nodes fit with a policy's default estimates."""
LAST_DEADLINE: Final = BEGIN + GROWTH[-1] + LIFETIME + timedelta(minutes=5)
ALL_EXPIRED: Final = LAST_DEADLINE + timedelta(minutes=45)
"""By this time, Karpenter has replaced every old node that was not rotated."""
IMAGE_WINDOW: Final = Window(
    datetime(2026, 6, 7, 6, 30, tzinfo=UTC), datetime(2026, 6, 7, 8, tzinfo=UTC)
)
"""The extra window in which the bad image is rolled out, after all nodes have been rotated."""
IMAGE_ROLLBACK: Final = IMAGE_WINDOW.start + timedelta(minutes=35)
"""When the image is rolled back. The canary's drain, the cooldown and recoveryTimeout have passed by then."""
