"""Keep the due nodes of a simulated NodePool in the order of their rotation."""

from bisect import bisect_left, insort
from collections.abc import Iterator

from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.selection.candidates import QueueKey, queue_key
from noderotation.forecast.model.engine.simulated_node import SimulatedNode


class RotationQueue:
    """The nodes of one NodePool that are waiting to be rotated.

    The hook server sorts its queue in every sync. That would be too slow for a year of a large NodePool, so
    this queue keeps each node at the place that the same function gives it.
    """

    def __init__(self) -> None:
        self._nodes: list[SimulatedNode] = []
        self._keys: dict[SimulatedNode, QueueKey] = {}

    def __iter__(self) -> Iterator[SimulatedNode]:
        return iter(self._nodes)

    def __len__(self) -> int:
        return len(self._nodes)

    def enter(self, node: SimulatedNode, situation: Situation) -> None:
        """Add a node to the queue, or update the node's place if it is already queued."""
        self.leave(node)
        self._keys[node] = queue_key(situation, node.claim)
        insort(self._nodes, node, key=self._keys.__getitem__)

    def leave(self, node: SimulatedNode) -> None:
        """Remove the node from the queue, if the node is queued."""
        if node in self._keys:
            del self._nodes[bisect_left(self._nodes, self._keys[node], key=self._keys.__getitem__)]
            del self._keys[node]

    def sort(self, situation: Situation) -> None:
        """Update the place of every node."""
        self._keys = {node: queue_key(situation, node.claim) for node in self._nodes}
        self._nodes.sort(key=self._keys.__getitem__)

    def demote_first(self, situation: Situation) -> None:
        """Move back the nodes at the front that have lost their priority, such as for being too late."""
        nodes = self._nodes
        while nodes and queue_key(situation, nodes[0].claim) > self._keys[nodes[0]]:
            self.enter(nodes[0], situation)
