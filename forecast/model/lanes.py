"""Track the lanes of a simulated NodePool. A lane runs one of the NodePool's concurrent rotations."""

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
    """The lanes (slots for concurrent rotations) of one simulated NodePool, with their cooldowns.

    Each lane is stored as a :class:`Pool` with that lane's state, which is the form that the start checks
    expect. ``in_progress`` maps each node that is being rotated to its lane number.
    """

    def __init__(self, pool: Pool, policy: Policy) -> None:
        self.in_progress: dict[SimulatedNode, int] = {}
        self._policy = policy
        self._usable_numbers = range(1, policy.parallelism + 1)
        numbers = {*self._usable_numbers, *(lane_state.lane for lane_state in lanes_of(pool))}
        self._pool_by_lane = {number: in_lane(pool, number) for number in sorted(numbers)}

    @property
    def have_rotated(self) -> bool:
        """Whether any lane of the NodePool has completed a rotation."""
        return any(lane.last_rotation_at for lane in self._pool_by_lane.values())

    def free(self) -> Pool | None:
        """Return the lane that has been idle the longest, or None if all lanes are running a rotation."""
        if len(self.in_progress) >= len(self._usable_numbers):
            return None
        busy = set(self.in_progress.values())
        idle = (self._pool_by_lane[number] for number in self._usable_numbers if number not in busy)
        return min(idle, key=lambda lane: idle_lane_sort_key(lane.last_rotation_at))

    def reservations(self, now: datetime) -> Iterator[SimulatedReservation]:
        """Yield the workloads reserved by each rotation that is in progress or still in its cooldown."""
        for node in self.in_progress:
            yield node.load.workloads, node.attempts[-1].end
        for lane in self._pool_by_lane.values():
            if lane.last_workloads and (until := reserved_until(lane, self._policy, now)):
                yield lane.last_workloads, until

    def cool_down(self, number: int, workloads: frozenset[str], now: datetime) -> None:
        """Start the cooldown of lane ``number`` after a rotation that moved ``workloads``."""
        self._pool_by_lane[number] = replace(
            self._pool_by_lane[number], last_rotation_at=now, last_workloads=workloads
        )

    def pause(self, now: datetime) -> None:
        """Record that a rotation attempt has failed, which starts the failure pause in all lanes."""
        self._pool_by_lane = {
            n: replace(lane, last_failure_at=now) for n, lane in self._pool_by_lane.items()
        }
