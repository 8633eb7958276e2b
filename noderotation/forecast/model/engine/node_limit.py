"""Predict when a static NodePool at its limit for nodes pauses the drift of the dynamic NodePools.

Such a NodePool gets a new node only when an old one is gone. Karpenter's trial before each replacement
includes the Pods of all draining nodes in the cluster, and fails if one of those Pods fits on no node.
"""

from collections.abc import Iterable
from datetime import datetime
from heapq import heappushpop
from typing import NamedTuple

from hooks.rotation.model.durations import ALWAYS
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.successor.pod_constraints import combine_pod_constraints
from noderotation.forecast.model.engine.fleet import Fleet


def has_tight_limit(pool: Pool) -> bool:
    """Return whether the NodePool is static, and its limit does not let it replace all nodes at once."""
    return pool.static and "nodes" in pool.limits and pool.limits["nodes"] < 2 * pool.replicas


def pausing_pools(fleet: Fleet, pool: Pool, claims: Iterable[Claim]) -> list[str]:
    """Return the NodePools that can pause the drift of ``pool``. Every forecast of it must include them."""
    if pool.static or not any(c.drifted and not c.deleting for c in claims) or pool.drift_is_held:
        return []
    return [each.name for each in fleet.pools() if has_tight_limit(each) and not each.deleting]


def fits_dynamic_pool(fleet: Fleet, pod: Pod) -> bool:
    """Return whether Karpenter can provision a node for the Pod. If the input lacks its Node, assume so."""
    node = fleet.node(pod.node_name)
    return node is None or any(
        not pool.static
        and not isinstance(combine_pod_constraints(pool, node, (pod,), surging=False), str)
        for pool in fleet.pools()
    )


class ConfinedPod(NamedTuple):
    """A Pod of a draining node that no dynamic NodePool can run. It has one place on a new node."""

    moves_from: datetime
    leaves: datetime
    node_created: datetime
    node_ready: datetime


class NodeLimit:
    """The new nodes that the limit of one static NodePool allows, and the Pods that wait for them."""

    def __init__(self, pool: Pool) -> None:
        self._free_from = [ALWAYS] * (int(pool.limits["nodes"]) - pool.replicas)
        self._pods: list[ConfinedPod] = []

    def reserve(self, drain_end: datetime) -> datetime:
        """Record when an old node is gone, and return from when the limit allows its new node."""
        return heappushpop(self._free_from, drain_end)

    def add(self, pods: Iterable[ConfinedPod]) -> None:
        """Record the Pods of a drain."""
        self._pods += pods

    def pauses_until(self, now: datetime) -> datetime:
        """Return when to try again if more Pods have yet to leave than fit on new nodes, or else ``now``."""
        pods = self._pods = [e for e in self._pods if now < max(e.leaves, e.node_ready)]
        # The replacement of an evicted Pod is younger, so it gets a place only once the node is Ready.
        places = sum(each.node_created <= now for each in pods)
        if sum(each.moves_from <= now < each.leaves for each in pods) <= places:
            return now
        return min(at for each in pods for at in each if at > now)
