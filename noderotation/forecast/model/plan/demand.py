"""Compare how many nodes need rotation in each maintenance window with how many rotations fit in it."""

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from hooks.rotation.model.durations import known
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.calendar import merge_exclusions, time_outside
from hooks.rotation.policy.schedule import expected_wait_after_ready
from hooks.rotation.policy.windows import occurrences, split_long_occurrences
from noderotation.forecast.model.engine.simulated_node import Assumptions, SimulatedNode


@dataclass(frozen=True, slots=True)
class WindowDemand:
    """The number of nodes that need rotation in one maintenance window, and how many rotations fit in it."""

    start: datetime
    end: datetime
    due: int
    """The number of nodes that are due at some time during the window. Early rotations do not count."""
    capacity: int
    """The number of rotations that can start in the rest of the window, outside exclusions and a freeze."""
    started: int
    early: int = 0
    """The number of the started rotations whose node is not due yet (``rotateAhead``)."""
    excluded: bool = False
    """Whether an exclusion covers the rest of the window, or a part of it."""
    frozen: bool = False
    """Whether the NodePool's freeze covers a part of the window that no exclusion covers."""
    soaks: bool = False
    """Whether due nodes wait for ``drift.soak`` in the window."""


def demand_per_window(
    obs: Observation, policy: Policy, nodes: Sequence[SimulatedNode], assumed: Assumptions
) -> Iterator[WindowDemand]:
    """Yield, for each maintenance window, how many nodes need rotation and how many rotations fit."""
    now = obs.now
    until = obs.now + assumed.span
    pool = obs.pool
    queued = [node for node in nodes if node.due is not None and node.skip_cause is None]
    due_nodes = [node for node in queued if node.trigger != "Ahead"]
    early = sorted(node.turn for node in queued if node.turn and node.is_rotated_early)
    due_times = sorted(node.due for node in due_nodes if node.due)
    leave_times = sorted(node.turn for node in due_nodes if node.turn)
    starts = sorted(node.rotation.start for node in queued if node.rotation)
    soak_waits = {node.soak_wait for node in queued if node.soak_wait}
    surge = assumed.surge_time(policy) + expected_wait_after_ready(policy)
    drain = _usual_drain_time(policy, pool, nodes, assumed)
    drain_and_cooldown = drain + policy.cooldown_after
    start_interval = max(
        max(surge, drain_and_cooldown) if policy.recreate else surge + drain_and_cooldown,
        timedelta(seconds=1),
    )
    exclusions = merge_exclusions(policy.exclusions)
    freeze_end = known(pool.freeze) or now
    # Each result covers one occurrence of a window, from opening to closing. If the maintenance windows
    # never close, each day counts as one occurrence.
    for window in split_long_occurrences(occurrences(policy.windows, now, until)):
        start = max(window.start, now)
        end = min(window.end, until)
        if start < end:
            allowed = time_outside(exclusions, start, window.end)
            usable = time_outside(exclusions, min(max(start, freeze_end), window.end), window.end)
            yield WindowDemand(
                window.start,
                window.end,
                due=bisect_left(due_times, end) - bisect_left(leave_times, start),
                capacity=-(-usable // start_interval) * policy.parallelism,
                # The successful rotations that the simulation starts in this window.
                started=bisect_left(starts, end) - bisect_left(starts, start),
                early=bisect_left(early, end) - bisect_left(early, start),
                excluded=allowed < window.end - start,
                frozen=usable < allowed,
                soaks=any(first < end and start <= last for first, last in soak_waits),
            )


def _usual_drain_time(
    policy: Policy, pool: Pool, nodes: Sequence[SimulatedNode], assumed: Assumptions
) -> timedelta:
    """Return the average time from the first eviction until the old node is gone."""
    grace = pool.termination_grace_period
    moves = [node.rotation.move for node in nodes if node.rotation and node.rotation.move]
    if not moves:
        return assumed.drain_time(policy, grace)
    times = (move.duration + assumed.drain_time_after(move, policy, grace) for move in moves)
    return sum(times, timedelta()) / len(moves)
