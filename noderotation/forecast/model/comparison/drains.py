"""Describe how each node of a plan is drained, in the same terms for a rotation, drift and an expiry."""

from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta
from itertools import accumulate
from typing import NamedTuple

from hooks.rotation.model.policy import DEFAULT_POLICY, Policy
from hooks.rotation.policy.schedule import duration_or_none
from noderotation.forecast.model.engine.attempts import TICK
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.plan.plan import Plan


class Drain(NamedTuple):
    """The drain of one existing or future node."""

    life: SimulatedNode
    start: datetime
    # When the drain ends if no Pod blocks it.
    end: datetime
    # When the node that takes over the Pods is Ready.
    capacity_at: datetime
    # The NodeClaim's terminationGracePeriod.
    grace: timedelta | None

    @property
    def awaits_jobs(self) -> bool:
        """Whether the drain begins only when the Pods that ``spec.jobs`` waits for have finished."""
        rotation = self.life.rotation
        return bool(self.life.load.job_wait and rotation and not rotation.last_chance)


def drains_of(lives: Iterable[SimulatedNode], plan: Plan, policy: Policy | None) -> Iterator[Drain]:
    """Yield the drain of each node that ends within the plan.

    The estimates of ``policy`` determine how long a new node and a drain take.
    """
    policy = policy or DEFAULT_POLICY
    provisioning = plan.assumed.surge_time(policy)
    for life in lives:
        begin = life.deleted_at
        grace = life.claim.termination_grace_period
        # A drain that is already in progress is not part of the forecast.
        if begin is None or life.claim.deleting or (life.turn or begin) >= plan.until:
            continue
        start = max(begin, plan.now)
        move = None if life.rotation is None else life.rotation.move
        end = start + max(plan.assumed.drain_time_after(move, policy, grace), TICK)
        if life.drift and life.drift.end:
            # An empty node is gone sooner.
            end = min(end, life.drift.end)
        capacity_at = start if life.has_new_node_first else start + provisioning
        yield Drain(life, start, end, capacity_at, duration_or_none(grace))


def busiest_moment(drains: Iterable[Drain]) -> tuple[int, datetime | None]:
    """Return the highest number of nodes that are drained at once, and when that first happens."""
    edges = sorted(edge for drain in drains for edge in ((drain.start, 1), (drain.end, -1)))
    counts = list(accumulate(step for _, step in edges))
    most = max(counts, default=0)
    return most, edges[counts.index(most)][0] if most else None
