"""How fast the demo's time passes for the onlooker.

Owns the speeds: slow while a node is being replaced, faster in an open window, fast where nothing
happens. The only place of the demo that knows real time.
"""

from __future__ import annotations

import time
from datetime import datetime
from typing import TYPE_CHECKING, Final

from simulator.demo import schedule

if TYPE_CHECKING:
    from simulator.demo.progress import Progress
    from simulator.demo.view import Screen

UNDER_WAY: Final = 1.0 / 60
IMAGE_UPDATE: Final = 0.35 / 60
"""The speed of the demo's second part. It leaves some seconds in which to read why the NodePool halts."""
OPEN: Final = 0.07 / 60
CLOSED: Final = 0.015 / 60
BEFORE: Final = 1.0 / 1_700_000
"""Real seconds for each second of the cluster: about a minute in all. The last one is for the twenty days
before the installation."""
PATIENCE: Final = 75.0
"""Real seconds after which nothing is slow any more: a rotation that never ends would take a quarter of
an hour."""
FRAME: Final = 0.1
"""Seconds between two pictures."""


class Pacer:
    """Lets real time pass; ``factor`` stretches it, 0 lets none pass."""

    def __init__(self, progress: Progress, screen: Screen, factor: float) -> None:
        """Begin now."""
        self._progress = progress
        self._screen = screen
        self._factor = factor
        self._taken = 0.0
        self._due = time.monotonic()

    def pass_from(self, before: datetime, after: datetime) -> None:
        """Let the time between two moments of the cluster pass before the onlooker's eyes."""
        if self._factor <= 0:
            return
        usual = (after - before).total_seconds() * self._speed()
        self._taken += usual
        real = usual * self._factor
        # What the computing took is made up for, but never by a rush at the end.
        self._due = max(self._due, time.monotonic() - FRAME) + real
        while (left := self._due - time.monotonic()) > 0:
            time.sleep(min(left, FRAME))
            passed = 1 - max(0.0, self._due - time.monotonic()) / real if real else 1.0
            self._progress.move_to(before + passed * (after - before))
            self._screen.show(self._progress)

    def _speed(self) -> float:
        if self._progress.now < schedule.INSTALLED:
            return BEFORE
        if self._progress.open_window == schedule.IMAGE_WINDOW and self._progress.activity:
            return IMAGE_UPDATE
        if self._taken > PATIENCE:
            return CLOSED
        if self._progress.under_way:
            return UNDER_WAY
        return OPEN if self._progress.open_window else CLOSED
