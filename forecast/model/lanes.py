"""Track the concurrent rotations of a simulated NodePool. Each runs in a numbered slot, called a lane."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from typing import TypeAlias

from forecast.model.simulated_node import SimulatedNode
from hooks.rotation.model.objects import Policy, Pool
from hooks.rotation.state.lanes import idle_lane_sort_key, in_lane, lanes_of
from hooks.rotation.state.workloads import reserved_until

SimulatedReservation: TypeAlias = tuple[frozenset[str], datetime | None]
"""The workloads that one rotation has reserved, and when the reservation may end (None means never)."""


class SimulatedLanes:
    """The slots for concurrent rotations (lanes) of one simulated NodePool, and the state of each slot.

    A lane's state includes its cooldown, which is the pause after a successful rotation. Each lane is
    stored as a copy of the :class:`Pool` with that state, because the checks before a rotation expect a
    ``Pool``. ``in_progress`` maps each node that is being rotated to its lane number.
    """

    def __init__(self, pool: Pool, policy: Policy) -> None:
        self.in_progress: dict[SimulatedNode, int] = {}
        self._policy = policy
        self._usable_numbers = range(1, policy.parallelism + 1)
        numbers = {*self._usable_numbers, *(lane_state.lane for lane_state in lanes_of(pool))}
        self._pool_by_lane = {number: in_lane(pool, number) for number in sorted(numbers)}

    @property
    def have_rotated(self) -> bool:
        """Whether the NodePool has completed at least one rotation, before or during the simulation."""
        return any(lane.last_rotation_at for lane in self._pool_by_lane.values())

    def free(self) -> Pool | None:
        """Return the lane (slot for a concurrent rotation) to use next, or None if all lanes are busy.

        The lane that has been idle the longest is chosen. The result is the NodePool with that lane's
        state.
        """
        if len(self.in_progress) >= len(self._usable_numbers):
            return None
        busy = set(self.in_progress.values())
        idle = (self._pool_by_lane[number] for number in self._usable_numbers if number not in busy)
        return min(idle, key=lambda lane: idle_lane_sort_key(lane.last_rotation_at))

    def reservations(self, now: datetime) -> Iterator[SimulatedReservation]:
        """Yield the workloads that other rotations must not disturb at ``now``, and until when.

        A rotation reserves the workloads whose Pods it moves, while it runs and during the cooldown that
        follows. Each item is one rotation's workloads and an end time, which is None if the drain never
        ends.
        """
        for node in self.in_progress:
            yield node.load.workloads, node.attempts[-1].end
        for lane in self._pool_by_lane.values():
            if lane.last_workloads and (until := reserved_until(lane, self._policy, now)):
                yield lane.last_workloads, until

    def cool_down(self, number: int, workloads: frozenset[str], now: datetime) -> None:
        """Record a successful rotation in lane (rotation slot) ``number``, which then pauses for a cooldown.

        ``workloads`` are the workloads whose Pods the rotation moved. Other rotations must not disturb them
        during the cooldown.
        """
        self._pool_by_lane[number] = replace(
            self._pool_by_lane[number], last_rotation_at=now, last_workloads=workloads
        )

    def pause(self, now: datetime) -> None:
        """Record that a rotation attempt has failed, so that the NodePool starts no rotation for a while.

        The policy's ``surge.failurePause`` sets the length of the pause.
        """
        self._pool_by_lane = {
            n: replace(lane, last_failure_at=now) for n, lane in self._pool_by_lane.items()
        }
