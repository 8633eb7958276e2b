"""Compute the coordinates of the node timelines that the forecast page and the SVG image draw.

An x coordinate is the number of minutes since the start of the forecast.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo
from functools import partial
from typing import Final

from hooks.rotation.model.durations import known
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.plan.plan import Plan, PoolPlan
from noderotation.forecast.wording import local
from noderotation.output import words

_MINUTE: Final = timedelta(minutes=1)
_DAY: Final = 24 * 60
_TICK_INTERVALS: Final = (
    1,
    5,
    15,
    30,
    60,
    120,
    240,
    720,
    *(_DAY * n for n in (1, 2, 4, 7, 14, 28, 91, 364)),
)
_MAX_LOOKBACK: Final = timedelta(days=400)
_MAX_TICKS: Final = 6
_MAX_WINDOW_ZOOMS: Final = 14


@dataclass(frozen=True, slots=True)
class Shape:
    """One element drawn on a node's timeline: a bar for a period, or a symbol for a point in time.

    ``kind`` is the CSS class. ``width`` is None for a point in time.
    """

    kind: str
    x: float
    width: float | None = None


@dataclass(frozen=True, slots=True)
class Zoom:
    """A time range that the user can zoom in to on the timeline."""

    name: str
    # The SVG viewBox of the range.
    box: str
    # The axis labels. Each entry is the position, as a percentage of the width, and the text.
    ticks: Sequence[tuple[float, str]]


class Timeline:
    """The drawing data for one NodePool's timeline: zoom levels, maintenance windows and node shapes."""

    def __init__(self, plan: Plan, pool: PoolPlan, zone: tzinfo | None = None) -> None:
        self._now, self._until, self._pool = plan.now, plan.until, pool
        first_created = min((life.claim.created for life in pool.lives), default=plan.now)
        self._earliest = max(min(first_created, plan.now), plan.now - _MAX_LOOKBACK)
        self.zone = zone or words.zone_of(pool.policy)
        busy_windows = [window for window in pool.windows if window.started][:_MAX_WINDOW_ZOOMS]
        ends = (
            node.deadline or plan.until for node in pool.lives if node.cause or not node.generation
        )
        ahead = max(max(ends, default=plan.until) - plan.now, plan.assumed.span / 100)
        ahead = min(ahead * 1.08, plan.assumed.span)
        zoom = partial(zoom_to, now=plan.now, zone=self.zone)
        self.zooms = [
            zoom("From now until the nodes expire", plan.now - ahead / 8, plan.now + ahead),
            zoom("From node creation to the end of the plan", self._earliest, plan.until),
        ]
        for window in busy_windows:
            margin = (window.end - window.start) / 8
            name = f"Window of {local(window.start, self.zone, '%a %d %b %H:%M')}"
            self.zooms.append(zoom(name, window.start - margin, window.end + margin))

    @property
    def windows(self) -> str:
        """The SVG path data that shades the periods in which a maintenance window is open."""
        return self._path([(window.start, window.end) for window in self._pool.windows])

    @property
    def held(self) -> str:
        """The SVG path data that shades the periods in which the user has paused rotations."""
        # Rotations are paused during the policy's exclusions, and while a user has frozen the NodePool.
        policy, freeze = self._pool.policy, self._pool.pool.freeze
        spans = (
            [(exclusion.start, exclusion.end) for exclusion in policy.exclusions] if policy else []
        )
        return self._path([*spans, (self._now, freeze)] if known(freeze) else spans)

    def shapes(self, life: SimulatedNode) -> Iterator[Shape]:
        """Yield the shapes that show one node from its creation to its expiry deadline.

        The shapes are in drawing order, so later shapes cover earlier ones.
        """
        deadline, rotation = life.deadline or self._until, life.rotation or life.drift
        yield self._span("spare", life.claim.created, deadline)
        yield self._span("life", life.claim.created, life.due or life.turn or deadline)
        if life.due is not None:
            yield self._span("due", life.due, life.turn or deadline)
        for attempt in life.failures:
            yield self._span("failed", attempt.start, attempt.end or deadline)
        if deadline < self._until:
            yield Shape("expired" if life.missed else "deadline", self._x(deadline))
        if rotation is not None and rotation.deleted is not None:
            yield self._span("drain", rotation.deleted, rotation.end or self._until)
            yield self._span(words.fate(life), rotation.start, rotation.deleted)
            yield Shape(words.fate(life), self._x(rotation.start))

    def _x(self, at: datetime) -> float:
        return round((min(max(at, self._earliest), self._until) - self._now) / _MINUTE, 1)

    def _span(self, kind: str, start: datetime, end: datetime) -> Shape:
        return Shape(kind, self._x(start), max(round(self._x(end) - self._x(start), 1), 0))

    def _path(self, spans: Sequence[tuple[datetime, datetime]]) -> str:
        edges = ((self._x(start), self._x(end)) for start, end in spans)
        return "".join(f"M{left} 0H{right}V24H{left}Z" for left, right in edges if left < right)


def zoom_to(name: str, start: datetime, end: datetime, now: datetime, zone: tzinfo) -> Zoom:
    """Return the range from ``start`` to ``end``, with axis labels at round times of the time zone."""
    width = (end - start) / _MINUTE
    step = next(
        (interval for interval in _TICK_INTERVALS if width / interval <= _MAX_TICKS),
        _TICK_INTERVALS[-1],
    )
    time_format = "%d %b" if step >= _DAY else "%a %H:%M" if width > _DAY else "%H:%M"
    if step == _TICK_INTERVALS[-1]:
        time_format = "%b %Y"
    margin, ticks = (end - start) / 16, []
    at = start.astimezone(zone).replace(hour=0, minute=0, second=0, microsecond=0)
    while at < end - margin:
        if at > start + margin:
            fraction = (at.astimezone(UTC) - start) / (end - start)
            ticks.append((round(100 * fraction, 2), at.strftime(time_format)))
        at += step * _MINUTE
    return Zoom(name, f"{(start - now) / _MINUTE:.2f} 0 {width:.2f} 24", ticks)
