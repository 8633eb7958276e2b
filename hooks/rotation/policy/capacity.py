"""Computes when queued rotations can start, given a policy's windows, exclusions and lanes.

:func:`earliest_starts` schedules forwards, and says when each node's turn comes. :func:`latest_starts`
schedules backwards from the deadlines, and says how long each node can wait.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from enum import IntEnum
from heapq import heappop, heappush, heapreplace
from typing import Final, NamedTuple

from hooks.lazy import lazy
from hooks.rotation.model.durations import ZERO, add_clamped
from hooks.rotation.policy.windows import Occurrence

NEVER: Final = datetime.max.replace(tzinfo=UTC)
"""A time that stands for a deadline or a due time that a node does not have."""
SECOND: Final = timedelta(seconds=1)


class Priority(IntEnum):
    """The groups in which due nodes are rotated. Within a group, the node that expires first comes first."""

    NORMAL = 0
    DRIFTED = 1
    TOO_LATE = 2


class Demand(NamedTuple):
    """What the rotation of one NodeClaim needs from the maintenance windows."""

    name: str
    latest: datetime
    """The last moment at which the rotation can start in time."""
    lane_time: timedelta
    """How long the rotation occupies its lane, including the pause afterwards."""
    due: datetime = NEVER
    """The time from which the rotation may start."""
    expiry: datetime = NEVER
    drift_due: datetime = NEVER
    """The time from which drift lets the rotation start, after all nodes that are due for another reason."""
    retry: datetime | None = None
    """When the backoff after a failed attempt ends. Not even an early rotation starts before then."""
    workloads: frozenset[str] = frozenset()
    """The workloads on the node, if known. Only :func:`latest_starts` keeps their nodes apart."""


class Slot(NamedTuple):
    """The time at which a rotation starts, and the open period that contains this time."""

    start: datetime
    period: Occurrence


@dataclass(frozen=True)
class Capacity:
    """The time that a NodePool has for starting rotations."""

    periods: Sequence[Occurrence]
    """The periods in which a rotation may start, in order."""
    lanes: Sequence[datetime]
    """For each lane, the time from which the lane can start a rotation."""

    @lazy
    def _starts(self) -> list[datetime]:
        return [period.start for period in self.periods]

    def count_opened_by(self, at: datetime) -> int:
        """Return how many of the periods have begun by ``at``."""
        return bisect_right(self._starts, at)

    def first_open(self, at: datetime) -> datetime | None:
        """Return the first moment from ``at`` on at which a rotation may start, or None if there is none."""
        index = bisect_right(self._starts, at)
        if index and at < self.periods[index - 1].end:
            return at
        return self._starts[index] if index < len(self._starts) else None

    def last_open(self, at: datetime, reserve: timedelta = ZERO) -> Slot | None:
        """Return the last moment up to ``at`` at which a rotation may start, or None if there is none.

        The moment lies at least ``reserve`` away from both ends of its period.
        """
        index = bisect_right(self._starts, add_clamped(at, -reserve) if reserve else at)
        if not index:
            return None
        period = self.periods[index - 1]
        return Slot(min(at, period.end - (reserve or SECOND)), period)


def earliest_starts(
    capacity: Capacity,
    demands: Sequence[Demand],
    *,
    too_late_last: bool,
    early: Mapping[str, datetime] | None = None,
) -> dict[str, datetime]:
    """Return when each rotation starts if a free lane always takes the most urgent node that is due.

    ``demands`` must be in the order of rotation. A node that is not rotated in time is left out. Its attempt
    still occupies a lane until the node expires. With ``too_late_last``, all other due nodes go before it.
    ``early`` gives the times from which some nodes may be rotated before they are due.
    """
    times, normal = early or {}, Priority.NORMAL
    arrivals = [
        (times.get(each.name, each.due), normal, index) for index, each in enumerate(demands)
    ]
    arrivals += [
        (each.drift_due, Priority.DRIFTED, index)
        for index, each in enumerate(demands)
        if each.drift_due < each.due
    ]
    arrivals.sort(reverse=True)
    lanes, starts = sorted(capacity.lanes), dict[str, datetime]()
    queue: list[tuple[Priority, int]] = []
    periods = iter(capacity.periods)
    at = closes = lanes[0]
    while queue or arrivals:
        at = max(at, lanes[0]) if queue else max(at, lanes[0], arrivals[-1][0])
        while at >= closes:
            if (period := next(periods, None)) is None:
                return starts
            at, closes = max(at, period.start), period.end
        while arrivals and arrivals[-1][0] <= at:
            heappush(queue, arrivals.pop()[1:])
        priority, index = heappop(queue)
        each = demands[index]
        if each.name in starts or at >= each.expiry:
            continue
        if at <= each.latest:
            starts[each.name] = at
            heapreplace(lanes, add_clamped(at, each.lane_time))
        elif too_late_last and priority is not Priority.TOO_LATE:
            heappush(queue, (Priority.TOO_LATE, index))
        else:
            heapreplace(lanes, each.expiry)
    return starts


def latest_starts(
    capacity: Capacity, demands: Sequence[Demand], reserve: timedelta = ZERO
) -> dict[str, Slot]:
    """Return the latest start of each rotation that leaves enough time for the rotations behind it.

    ``demands`` must be in the order of rotation. No rotation starts within ``reserve`` of a period's ends. A
    node that does not fit is left out, and takes none of the capacity.
    """
    # Both collections hold the times from which a lane or a workload is taken. The heap of the lanes is
    # ordered by the distance from NEVER, so that the lane that is free the longest comes first.
    lanes, workloads = [(ZERO, NEVER)] * len(capacity.lanes), dict[str, datetime]()
    slots = {}
    for each in reversed(demands):
        taken = lanes[0][1]
        for name in each.workloads:
            taken = min(taken, workloads.get(name, NEVER))
        slot = capacity.last_open(min(each.latest, add_clamped(taken, -each.lane_time)), reserve)
        if slot is not None:
            heapreplace(lanes, (NEVER - slot.start, slot.start))
            for name in each.workloads:
                workloads[name] = slot.start
            slots[each.name] = slot
    return slots
