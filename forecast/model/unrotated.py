"""Simulate a NodePool that is not rotated, so that its nodes end only by drift or expiry.

Karpenter deletes a NodeClaim as soon as its ``expireAfter`` runs out. Neither the NodePool's disruption
budgets nor ``do-not-disrupt`` on the Node delay this. Karpenter then provisions a new node during the drain,
and the new node expires in its turn.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from functools import partial

from forecast.model.attempts import TICK
from forecast.model.drift import KarpenterDrift
from forecast.model.nodes import successor_of
from forecast.model.simulated_node import Cause, SimulatedNode
from hooks.rotation.model.nodepool import Pool


class UnrotatedLives:
    """The nodes of one NodePool without a valid RotationPolicy. Those that expire get ``cause``."""

    def __init__(
        self, pool: Pool, karpenter: KarpenterDrift, cause: Cause, *, adds_successors: bool = True
    ) -> None:
        self._pool, self._karpenter, self._events = pool, karpenter, karpenter.events
        self._cause, self._adds_successors = cause, adds_successors
        self._nodes: list[SimulatedNode] = []

    def begin(self, nodes: Sequence[SimulatedNode]) -> list[SimulatedNode]:
        """Add the existing nodes. Return the list to which the simulation adds future nodes that expire."""
        self._nodes += nodes
        self._karpenter.add_pool(self._pool, nodes, self)
        for node in nodes:
            self._schedule_expiry(node, self._events.now)
        return self._nodes

    def protected_until(self, node: SimulatedNode) -> None:
        """Return None, because noderotation protects no Node of such a NodePool."""
        del node

    def replace_node(self, node: SimulatedNode, created: datetime | None) -> None:
        """Add the new node that Karpenter provisions in place of ``node``, if one is ``created``."""
        if created is not None and self._adds_successors:
            self._schedule_expiry(successor_of(node, self._pool, created), created + TICK)

    def _schedule_expiry(self, node: SimulatedNode, earliest: datetime) -> None:
        if node.deadline is not None and not node.claim.deleting:
            self._events.schedule_at(max(node.deadline, earliest), partial(self._expire, node))

    def _expire(self, node: SimulatedNode) -> None:
        if node.drift is None:
            node.missed, node.cause = True, self._cause
            if node.generation:
                self._nodes.append(node)
            self._karpenter.record_end(node)
            self.replace_node(node, self._events.now)
