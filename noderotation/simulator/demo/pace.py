"""Sets how fast the simulated time passes for the viewer.

Time passes slowly during a rotation, faster in an open window, and fastest when nothing happens. It stands
still for a moment after each announcement.
"""

import time
from datetime import datetime
from typing import Final

from noderotation.simulator.demo import schedule
from noderotation.simulator.demo.progress import AWAITING_CANARY, Progress
from noderotation.simulator.demo.view import Screen

UNDER_WAY: Final = 0.5 / 60
FIRST_ROTATION: Final = 6 / 60
"""The speed at which a newcomer can read each step of a rotation."""
IMAGE_UPDATE: Final = 0.3 / 60
"""The speed of the demo's second part. It leaves some seconds in which to read why the NodePool halts."""
VERIFYING: Final = 0.1 / 60
"""The speed at which the second part waits for the canary's Pods, during which nothing is to be seen."""
OPEN: Final = 0.03 / 60
CLOSED: Final = 0.01 / 60
BEFORE: Final = 1.0 / 1_700_000
"""The speeds are real seconds for each simulated second. This one applies to the twenty days before the
installation."""
READING: Final = 1.0 / 110
"""The pause, in real seconds, for each character of an announcement. The text stays on screen afterwards."""
MOST_PAUSES: Final = 40
"""The number of announcements after which the demo no longer pauses. A correct run has about 30."""
PATIENCE: Final = 45.0
"""Real seconds after which rotations are no longer slowed down. Otherwise a rotation that never ends would
take many minutes."""
FRAME: Final = 0.1
"""Seconds between two pictures."""


class Pacer:
    """Slows the demo down. ``factor`` multiplies every wait, and 0 turns the waits off."""

    def __init__(self, progress: Progress, screen: Screen, factor: float) -> None:
        """Start to count real time."""
        self.slows_first_rotation = False
        self._progress = progress
        self._screen = screen
        self._factor = factor
        self._taken = 0.0
        self._announced = 0
        self._due = time.monotonic()

    def pause_for_announcements(self) -> None:
        """Show the announcements that are new, and give the viewer time to read them."""
        new = self._progress.announcements[self._announced :]
        self._announced += len(new)
        # Announcements of failing hooks can come by the dozen, and must not hold up the verdict.
        if not new or self._factor <= 0 or self._announced > MOST_PAUSES:
            return
        until = time.monotonic() + sum(len(one.text) for one in new) * READING * self._factor
        while (left := until - time.monotonic()) > 0:
            time.sleep(min(left, FRAME))
            self._screen.show(self._progress)

    def pass_from(self, before: datetime, after: datetime) -> None:
        """Wait while the view's clock runs from one simulated time to another."""
        if self._factor <= 0:
            return
        usual = (after - before).total_seconds() * self._speed()
        self._taken += usual
        real = usual * self._factor
        # Computing time counts towards the wait, but the demo never rushes to catch up.
        self._due = max(self._due, time.monotonic() - FRAME) + real
        while (left := self._due - time.monotonic()) > 0:
            time.sleep(min(left, FRAME))
            passed = 1 - max(0.0, self._due - time.monotonic()) / real if real else 1.0
            self._progress.move_to(before + passed * (after - before))
            self._screen.show(self._progress)

    def _speed(self) -> float:
        if self._progress.now < schedule.INSTALLED:
            return BEFORE
        activity = self._progress.activity
        if self._progress.open_window == schedule.IMAGE_WINDOW and activity:
            return VERIFYING if activity == AWAITING_CANARY else IMAGE_UPDATE
        if self._taken > PATIENCE:
            return CLOSED
        if self._progress.under_way:
            is_slow = self.slows_first_rotation and not self._progress.replaced
            return FIRST_ROTATION if is_slow else UNDER_WAY
        return OPEN if self._progress.open_window else CLOSED
