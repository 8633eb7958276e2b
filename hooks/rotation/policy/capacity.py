"""Computes when queued rotations can start, given the open periods, the lanes and the nodes' workloads.

:func:`earliest_starts` schedules forwards, and says when each node's turn comes. :func:`latest_starts`
schedules backwards from the deadlines, and says how long each node can wait.
"""

from bisect import insort
from collections import deque
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from enum import IntEnum
from heapq import heappop, heappush, heapreplace
from itertools import repeat
from typing import NamedTuple

from hooks.rotation.model.durations import ALWAYS, NEVER, ZERO, add_clamped
from hooks.rotation.policy.windows import OpenTime


class Priority(IntEnum):
    """The groups in which due nodes are rotated. Within a group, the node that expires first comes first."""

    EXPIRING = -1
    """Under ``maxAge``, the nodes that are also due for their expiry. An overdue node must not delay them."""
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
    """When the node expires. In a plan for ``maxAge``, when it reaches that age, if that can be avoided."""
    drift_due: datetime = NEVER
    """The time from which drift lets the rotation start, after all nodes that are due for another reason."""
    earliest: datetime = ALWAYS
    """The time before which not even an early rotation starts."""
    workloads: frozenset[str] = frozenset()
    """The workloads on the node, if known. Nodes that share a workload are rotated one after another."""


class FreeLane(NamedTuple):
    """The time from which a lane can start a rotation, and the workloads that it reserves until then."""

    at: datetime
    workloads: frozenset[str] = frozenset()


def earliest_starts(
    time: OpenTime,
    free: Sequence[FreeLane],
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
    times = early or {}
    normal = Priority.NORMAL
    due = [(times.get(each.name, each.due), normal, n) for n, each in enumerate(demands)]
    due += [
        (e.drift_due, Priority.DRIFTED, n) for n, e in enumerate(demands) if e.drift_due < e.due
    ]
    arrivals = deque(sorted(due))
    lanes = sorted(lane.at for lane in free)
    starts = dict[str, datetime]()
    queue = list[tuple[Priority, int]]()
    turns = _WorkloadTurns(time, free)
    at = ALWAYS
    periods = iter(time.periods)
    closes = ALWAYS
    while queue or arrivals:
        ready = lanes[0] if queue or arrivals[0][0] < lanes[0] else arrivals[0][0]
        at = max(at, ready)
        while at >= closes:
            if (period := next(periods, None)) is None:
                return starts
            at = max(at, period.start)
            closes = period.end
        while arrivals and arrivals[0][0] <= at:
            heappush(queue, arrivals.popleft()[1:])
        priority, index = heappop(queue)
        each = demands[index]
        if each.name in starts or at >= each.expiry:
            continue
        if each.workloads and (turn := turns.take(each, at)) > at:
            insort(arrivals, (turn, priority, index))
        elif at <= each.latest:
            starts[each.name] = at
            heapreplace(lanes, add_clamped(at, each.lane_time))
        elif too_late_last and priority is not Priority.TOO_LATE:
            heappush(queue, (Priority.TOO_LATE, index))
        else:
            heapreplace(lanes, each.expiry)
    return starts


class _WorkloadTurns:
    """Lets the nodes of each workload start one after another, in the order in which they ask."""

    def __init__(self, time: OpenTime, free: Sequence[FreeLane]) -> None:
        self._reserved = {name: lane.at for lane in sorted(free) for name in lane.workloads}
        self._time = time
        self._promised = dict(self._reserved)
        self._asked = set[str]()

    def take(self, node: Demand, at: datetime) -> datetime:
        """Return when the node should ask again, or reserve its workloads and return ``at``."""
        # Each waiting node gets a later time than the one before it. Otherwise all would ask at every turn.
        taken = self._reserved if node.name in self._asked else self._promised
        self._asked.add(node.name)
        turn = self._time.first_open(max(at, *map(taken.get, node.workloads, repeat(at))))
        # A node whose turn comes too late still keeps others from overtaking it.
        end = add_clamped(turn, node.lane_time) if turn <= node.latest else min(turn, node.expiry)
        promised = self._promised
        for name in node.workloads:
            if promised.get(name, ALWAYS) < end:
                promised[name] = end
        if turn == at:
            for name in node.workloads:
                self._reserved[name] = end
        return turn


def latest_starts(
    time: OpenTime, parallelism: int, demands: Sequence[Demand], reserve: timedelta = ZERO
) -> dict[str, datetime]:
    """Return the latest start of each rotation that leaves enough time for the rotations behind it.

    ``demands`` must be in the order of rotation. No rotation starts within ``reserve`` of a period's ends. A
    node that does not fit is left out, and takes none of the capacity.
    """
    # Both collections hold the times from which a lane or a workload is taken. The lanes are sorted, so
    # that the lane that is free the longest comes last.
    lanes = [NEVER] * parallelism
    workloads = dict[str, datetime]()
    starts = {}
    for each in reversed(demands):
        taken = min((lanes[-1], *map(workloads.get, each.workloads, repeat(NEVER))))
        latest = min(each.latest, add_clamped(taken, -each.lane_time))
        if (start := time.last_open(latest, reserve)) is not None:
            lanes.pop()
            insort(lanes, start)
            for name in each.workloads:
                workloads[name] = start
            starts[each.name] = start
    return starts
