"""Simulate a NodePool that is not rotated, so that its nodes end only by drift or expiry.

Karpenter deletes a NodeClaim as soon as its ``expireAfter`` runs out. Neither the NodePool's disruption
budgets nor ``do-not-disrupt`` on the Node delay this. Karpenter then provisions a new node during the drain,
and the new node expires in its turn.
"""

import sys
from collections.abc import Iterable, Sequence
from datetime import datetime
from functools import partial
from typing import Final

from hooks.rotation.model.durations import known
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.schedule import deadline
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.attempts import TICK
from noderotation.forecast.model.engine.drift import KarpenterDrift
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.node_limit import pausing_pools
from noderotation.forecast.model.engine.nodes import is_disrupted, successor_of
from noderotation.forecast.model.engine.simulated_node import Cause, SimulatedNode

_UNREPORTED_GENERATIONS: Final = 100
"""How often a node is replaced, at most, in a NodePool that is simulated only because it pauses drift."""


def unrotated_nodes(fleet: Fleet, pool: str) -> list[SimulatedNode]:
    """Return a simulated node for each NodeClaim of the NodePool that is not being removed."""
    claims = (claim for claim in fleet.claims_of(pool) if not is_disrupted(fleet, claim))
    return [SimulatedNode(c, c.name, known(deadline(c)), node_name=c.node_name) for c in claims]


def add_pausing_pools(
    karpenter: KarpenterDrift, simulated: Sequence[tuple[Pool, Iterable[Claim]]]
) -> None:
    """Add the missing NodePools that can pause the drift of the ``simulated`` ones, without rotations."""
    fleet = karpenter.fleet
    cause = Cause(causes.KARPENTER_ALONE)
    needed = {name for pool, claims in simulated for name in pausing_pools(fleet, pool, claims)}
    for name in sorted(needed - {pool.name for pool, _ in simulated}):
        lives = UnrotatedLives(
            fleet.node_pools[name], karpenter, cause, generations=_UNREPORTED_GENERATIONS
        )
        lives.begin(unrotated_nodes(fleet, name))


class UnrotatedLives:
    """The nodes of one NodePool without a valid RotationPolicy. Those that expire get ``cause``."""

    def __init__(
        self, pool: Pool, karpenter: KarpenterDrift, cause: Cause, *, generations: int = sys.maxsize
    ) -> None:
        self._pool = pool
        self._karpenter = karpenter
        self._events = karpenter.events
        self._cause = cause
        self._generations = generations
        self._nodes: list[SimulatedNode] = []

    def begin(self, nodes: Sequence[SimulatedNode]) -> list[SimulatedNode]:
        """Add the existing nodes. Return the list to which the simulation adds future nodes that expire."""
        self._nodes += nodes
        self._karpenter.add_pool(self._pool, nodes, self)
        for node in nodes:
            self._schedule_expiry(node, self._events.now)
        return self._nodes

    def protected_until(self, _node: SimulatedNode) -> None:
        """Return None, because noderotation protects no Node of such a NodePool."""

    def replace_node(self, node: SimulatedNode, created: datetime | None) -> None:
        """Add the new node that Karpenter provisions in place of ``node``, if one is ``created``."""
        if created is not None and node.generation < self._generations:
            self._schedule_expiry(successor_of(node, self._pool, created), created + TICK)

    def _schedule_expiry(self, node: SimulatedNode, earliest: datetime) -> None:
        if node.deadline is not None and not node.claim.deleting:
            self._events.schedule_at(max(node.deadline, earliest), partial(self._expire, node))

    def _expire(self, node: SimulatedNode) -> None:
        if node.drift is None:
            node.missed = True
            node.cause = self._cause
            if node.generation:
                self._nodes.append(node)
            self.replace_node(node, self._karpenter.record_end(node))
