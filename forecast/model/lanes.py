"""The lanes of a pool in a forecast: who is in flight in which, and what the others cool down from."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from typing import TypeAlias

from forecast.model.life import Life
from hooks.rotation.model.objects import Policy, Pool
from hooks.rotation.state.lanes import in_lane, lanes_of, rested_since
from hooks.rotation.state.workloads import held_until

Hold: TypeAlias = tuple[frozenset[str], datetime | None]
"""Workloads from which nobody else may take, and when that may change."""


class Lanes:
    """Each is the NodePool as the core's gates would see it there."""

    def __init__(self, pool: Pool, policy: Policy) -> None:
        self.flying: dict[Life, int] = {}
        self._policy = policy
        self._usable = range(1, policy.parallelism + 1)
        numbers = {*self._usable, *(each.lane for each in lanes_of(pool))}
        self._seen = {number: in_lane(pool, number) for number in sorted(numbers)}

    @property
    def have_rotated(self) -> bool:
        """Whether any rotation has ended yet."""
        return any(lane.last_rotation_at for lane in self._seen.values())

    def free(self) -> Pool | None:
        """The one that has rested longest; None when all are busy."""
        if len(self.flying) >= len(self._usable):
            return None
        busy = set(self.flying.values())
        idle = (self._seen[number] for number in self._usable if number not in busy)
        return min(idle, key=lambda lane: rested_since(lane.last_rotation_at))

    def holds(self, now: datetime) -> Iterator[Hold]:
        """Of the rotations in flight, and of those that cool down."""
        for life in self.flying:
            yield life.load.workloads, life.attempts[-1].end
        for lane in self._seen.values():
            if lane.last_workloads and (until := held_until(lane, self._policy, now)):
                yield lane.last_workloads, until

    def cool_down(self, number: int, workloads: frozenset[str], now: datetime) -> None:
        """A rotation has ended there."""
        self._seen[number] = replace(
            self._seen[number], last_rotation_at=now, last_workloads=workloads
        )

    def pause(self, now: datetime) -> None:
        """An attempt has failed, which holds all of them."""
        self._seen = {n: replace(lane, last_failure_at=now) for n, lane in self._seen.items()}
