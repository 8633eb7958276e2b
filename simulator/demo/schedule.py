"""When things happen in the demo: the nodes' lives, the installation, and the windows.

The nodes come up on a Monday in May and live twenty days; each night has two windows, before and
after a nightly batch, and this software is installed before the last two windows of their lives.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, time, timedelta
from typing import Final

BEGIN: Final = datetime(2026, 5, 18, 8, 0, tzinfo=UTC)
"""A Monday: the first nodes come up."""
LIFETIME: Final = timedelta(hours=480)
GROWTH: Final = tuple(timedelta(hours=hours) for hours in range(4))
"""When each workload gets one replica more, and so a node more: the nodes' ages differ. With the last
ones comes the singleton."""
INSTALLED: Final = datetime(2026, 6, 6, 21, 30, tzinfo=UTC)
"""The Saturday evening on which the controllers and the policy come."""
HOURS: Final = (("22:00", "24:00"), ("04:00", "06:00"))


@dataclass(frozen=True, slots=True)
class Window:
    """One window: open from ``start`` until ``end``."""

    start: datetime
    end: datetime

    @property
    def closes(self) -> str:
        """The time of day at which it ends; midnight as policies spell it."""
        return "24:00" if self.end.time() == time() else f"{self.end:%H:%M}"


WINDOWS: Final = (
    Window(datetime(2026, 6, 6, 22, tzinfo=UTC), datetime(2026, 6, 7, 0, tzinfo=UTC)),
    Window(datetime(2026, 6, 7, 4, tzinfo=UTC), datetime(2026, 6, 7, 6, tzinfo=UTC)),
)
"""The windows of one night; all deadlines come in the morning after it."""
LAST_DEADLINE: Final = BEGIN + GROWTH[-1] + LIFETIME + timedelta(minutes=5)
IMAGE_WINDOW: Final = Window(
    datetime(2026, 6, 7, 6, 30, tzinfo=UTC), datetime(2026, 6, 7, 8, tzinfo=UTC)
)
"""The extra window in which the bad image is rolled out, after all nodes have been rotated."""
IMAGE_ROLLBACK: Final = IMAGE_WINDOW.start + timedelta(minutes=35)
"""When the image is rolled back. The canary's drain, the cooldown and recoveryTimeout have passed by then."""
