"""Predict when Karpenter postpones a Drifted node because another new node is still starting.

Before each replacement, Karpenter schedules the node's Pods in a trial, together with the Pods of the nodes
that it is already replacing. It takes the largest Pods first, and fills initialized nodes first. If one of
the node's own Pods lands on a node that is not initialized yet, Karpenter skips the node for now. So a
NodePool usually gets only one or a few new nodes at a time, however large its disruption budget is.
"""

from bisect import bisect_left
from collections.abc import Iterable
from datetime import datetime
from typing import NamedTuple

from hooks.rotation.model.durations import NEVER, known
from hooks.rotation.model.pods import Pod
from hooks.rotation.successor.pod_requests import effective_requests

type PodRank = tuple[float, float, datetime, str]


def rank_of(pod: Pod) -> PodRank:
    """Return the key by which Karpenter sorts the Pods that it schedules."""
    requests = effective_requests(pod)
    created = known(pod.created) or NEVER
    return -float(requests.get("cpu", 0)), -float(requests.get("memory", 0)), created, pod.uid


class _Mover(NamedTuple):
    rank: PodRank
    leaves: datetime
    capacity_at: datetime


class NewCapacity:
    """The Pods of one NodePool that have yet to move. Each has one place on a new node."""

    def __init__(self) -> None:
        self._movers: list[_Mover] = []

    def add(self, departures: Iterable[tuple[PodRank, datetime]], capacity_at: datetime) -> None:
        """Record when the Pods of a node leave, and when their new node is initialized."""
        self._movers += (_Mover(rank, leaves, capacity_at) for rank, leaves in departures)
        self._movers.sort()

    def postpones_until(self, ranks: Iterable[PodRank], now: datetime) -> datetime:
        """Return when to try a node with these Pods again, or ``now`` if none lands on a starting node."""
        movers = self._movers = [e for e in self._movers if now < max(e.leaves, e.capacity_at)]
        starting = [each.capacity_at for each in movers if now < each.capacity_at]
        # The replacement of an evicted Pod is younger than the node's Pods, so it comes after them.
        ahead = [each.rank for each in movers if now < each.leaves]
        places = (n + bisect_left(ahead, rank) for n, rank in enumerate(sorted(ranks)))
        if any(len(movers) - len(starting) <= place < len(movers) for place in places):
            return min(*starting, *(e.leaves for e in movers if now < e.leaves), NEVER)
        return now
