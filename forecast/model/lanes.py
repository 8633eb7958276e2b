"""Track the concurrent rotations of a simulated NodePool.

A NodePool has a fixed number of slots, called lanes. Each lane runs one rotation at a time.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import datetime
from typing import TypeAlias

from forecast.model.simulated_node import SimulatedNode
from forecast.model.verification import PendingVerification
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.schedule import expected_rotation_time
from hooks.rotation.state.lanes import idle_lane_sort_key, in_lane, lanes_of
from hooks.rotation.state.workloads import reserved_until

SimulatedReservation: TypeAlias = tuple[frozenset[str], datetime | None]
"""The workloads that one rotation has reserved, and when the reservation may end (None means never)."""


class SimulatedLanes:
    """Tracks the running and recently finished rotations of one simulated NodePool.

    The NodePool has a fixed number of slots, called lanes. Each lane runs one rotation at a time.
    """

    def __init__(self, pool: Pool, policy: Policy, pending: Iterable[PendingVerification]) -> None:
        # Maps each node that is being rotated to its lane number.
        self.in_progress: dict[SimulatedNode, int] = {}
        self._policy = policy
        self._usable_numbers = range(1, policy.parallelism + 1)
        numbers = {*self._usable_numbers, *(lane_state.lane for lane_state in lanes_of(pool))}
        # A lane's state includes its cooldown, the pause after a successful rotation. Each lane is stored
        # as a copy of the Pool with that state, because the checks before a rotation expect a Pool.
        self._pool_by_lane = {
            number: replace(in_lane(pool, number), verifying=None) for number in sorted(numbers)
        }
        # The verifications in the snapshot would never end, so their expected ends replace them.
        self._recovered_at: dict[int, datetime] = {}
        self.verified_at: dict[int, datetime] = {}
        """When the verification of each lane's last rotation ends, by lane number."""
        self.canary_verified_at: datetime | None = None
        """When the verification of the last canary ends. No lane starts a rotation before that time."""
        self._degraded: list[tuple[frozenset[str], datetime]] = []
        for each in pending:
            self._recovered_at[each.lane] = each.recovered_by
            self.verify_until(each.lane, each.until, canary=each.move.canary)

    @property
    def have_rotated(self) -> bool:
        """Whether the NodePool has completed at least one rotation, before or during the simulation."""
        return any(lane.last_rotation_at for lane in self._pool_by_lane.values())

    def free(self, now: datetime) -> Pool | None:
        """Choose the slot for the next rotation, or return None if every slot already runs a rotation.

        A NodePool has one numbered slot for each rotation that may run concurrently. The result is a copy of
        the NodePool that carries the chosen slot's number and the time at which its last rotation ended.
        """
        # The policy's parallelism sets the number of slots, which are called lanes.
        if len(self.in_progress) >= len(self._usable_numbers):
            return None
        busy = set(self.in_progress.values())
        idle = (self._pool_by_lane[number] for number in self._usable_numbers if number not in busy)
        # Of the lanes that await no verification, choose the one that has been idle the longest.
        return min(
            idle,
            key=lambda lane: (
                max(self.verified_at.get(lane.lane, now), now),
                idle_lane_sort_key(lane.last_rotation_at),
            ),
        )

    def expected_free_times(self, now: datetime) -> list[datetime]:
        """Return when the controller expects each lane to be free, going by the policy's estimates."""
        policy = self._policy
        ends = {number: lane.last_rotation_at for number, lane in self._pool_by_lane.items()}
        for node, number in self.in_progress.items():
            expected = expected_rotation_time(policy, node.claim.termination_grace_period)
            ends[number] = max(add_clamped(node.attempts[-1].start, expected), now)
        return [
            add_clamped(end, policy.cooldown_after) if isinstance(end, datetime) else now
            for end in map(ends.get, self._usable_numbers)
        ]

    def reservations(self, now: datetime) -> Iterator[SimulatedReservation]:
        """Yield the workloads, such as Deployments, whose Pods a new rotation must not move yet.

        Each item is a pair: the workloads that a running or recent rotation evicts from its old node, and the
        time at which another rotation may move their Pods again (None means never).
        """
        # A rotation reserves the workloads whose Pods it moves. The end is None if the drain never ends.
        for node in self.in_progress:
            yield node.load.workloads, node.attempts[-1].end
        # The workloads stay reserved during the cooldown that follows the rotation.
        for lane in self._pool_by_lane.values():
            if lane.last_workloads and (until := reserved_until(lane, self._policy, now)):
                yield lane.last_workloads, until
        for number, recovered in self._recovered_at.items():
            if now < recovered:
                yield self._pool_by_lane[number].last_workloads, recovered

    def record_expiry(self, workloads: frozenset[str], now: datetime, ready_at: datetime) -> None:
        """Record that an expired node's workloads lack Pods until its replacement is Ready."""
        self._degraded = [
            *(each for each in self._degraded if each[1] > now),
            (workloads, ready_at),
        ]

    def degraded_until(self, workloads: frozenset[str], now: datetime) -> datetime | None:
        """Return until when an expiry leaves any of the workloads short of Pods, or None if none does."""
        for degraded, until in reversed(self._degraded):
            if until > now and not degraded.isdisjoint(workloads):
                return until
        return None

    def verify_until(self, number: int, until: datetime, *, canary: bool) -> None:
        """Record that a verification blocks the lane until the given time. A canary's blocks all lanes."""
        self.verified_at[number] = until
        if canary:
            self.canary_verified_at = max(until, self.canary_verified_at or until)

    def cool_down(self, number: int, workloads: frozenset[str], now: datetime) -> None:
        """Record a successful rotation, which starts the policy's ``surge.cooldownAfter`` pause.

        Each concurrent rotation runs in a numbered slot, and only the slot ``number`` pauses. ``workloads``
        are the workloads that had Pods on the old node.
        """
        # Other rotations must not disturb the workloads that this rotation moved until the cooldown ends.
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
