"""Compute the small timelines of the overview, which share one time axis and one scale for their heights.

An x coordinate is a percentage of the width, so that symbols keep their shape on every screen.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime, tzinfo
from math import sqrt
from typing import Final, NamedTuple

from noderotation.forecast.model.plan.plan import Plan
from noderotation.page.overview import PoolRow
from noderotation.page.timeline import zoom_to

_BAR_DISTANCE: Final = 1.6
"""Events that are closer together than this percentage of the width share a bar."""
_MAX_HEIGHT: Final = 26
_MIN_HEIGHT: Final = 3


class Bar(NamedTuple):
    """The rotations or expiries of one NodePool that happen at about the same time."""

    x: float
    nodes: int
    first: datetime


class FleetChart:
    """The time axis of the overview, and the bars of each NodePool on that axis."""

    def __init__(self, plan: Plan, rows: Sequence[PoolRow], zone: tzinfo) -> None:
        self._now, self._until = plan.now, plan.until
        self.axis = zoom_to("", plan.now, plan.until, plan.now, zone)
        self.rotations = {row.name: list(self._bars(row.rotations)) for row in rows}
        self.expiries = {row.name: list(self._bars(row.expiries)) for row in rows}
        every = (*self.rotations.values(), *self.expiries.values())
        self._most = max((bar.nodes for bars in every for bar in bars), default=1)

    def height(self, bar: Bar) -> float:
        """Return the bar's height in pixels. The square root keeps one node visible beside a hundred."""
        return round(max(_MAX_HEIGHT * sqrt(bar.nodes / self._most), _MIN_HEIGHT), 1)

    def windows(self, row: PoolRow) -> str:
        """Return the SVG path data that shades the NodePool's windows, in a box of 100 by 1."""
        edges = ((self._x(window.start), self._x(window.end)) for window in row.plan.windows)
        return "".join(f"M{left} 0H{right}V1H{left}Z" for left, right in edges)

    def _x(self, at: datetime) -> float:
        return round(100 * min(max((at - self._now) / (self._until - self._now), 0), 1), 2)

    def _bars(self, times: Sequence[datetime]) -> Iterator[Bar]:
        places, first = [self._x(at) for at in times], 0
        for end in range(1, len(places) + 1):
            if end == len(places) or places[end] - places[first] >= _BAR_DISTANCE:
                middle = round((places[first] + places[end - 1]) / 2, 2)
                yield Bar(middle, end - first, times[first])
                first = end
