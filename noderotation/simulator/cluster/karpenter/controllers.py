"""All of Karpenter's controllers, in their order.

Owns how they are put together.
"""

from random import Random

from noderotation.simulator.cluster.clock import VirtualClock
from noderotation.simulator.cluster.controller import Controller, Pace
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.disruption.commands import Commands
from noderotation.simulator.cluster.karpenter.disruption.controller import Disruption
from noderotation.simulator.cluster.karpenter.instancetypes import Catalogue, kwok_catalogue
from noderotation.simulator.cluster.karpenter.node.evictions import EvictionCall, Evictions
from noderotation.simulator.cluster.karpenter.node.termination import NodeTermination
from noderotation.simulator.cluster.karpenter.nodeclaim.conditions import ClaimConditions, PodEvents
from noderotation.simulator.cluster.karpenter.nodeclaim.expiration import Expiration, LostInstances
from noderotation.simulator.cluster.karpenter.nodeclaim.lifecycle import Lifecycle
from noderotation.simulator.cluster.karpenter.nodeclaim.termination import ClaimTermination
from noderotation.simulator.cluster.karpenter.nodepool.static import StaticPools
from noderotation.simulator.cluster.karpenter.nodepool.status import PoolCounts, PoolStatus
from noderotation.simulator.cluster.karpenter.provider import Provider
from noderotation.simulator.cluster.karpenter.provisioning.controller import Provisioning
from noderotation.simulator.cluster.karpenter.provisioning.plans import Plans
from noderotation.simulator.cluster.store.store import ObjectStore


class Karpenter:
    """Karpenter with its KWOK provider, as one process."""

    def __init__(
        self,
        store: ObjectStore,
        clock: VirtualClock,
        pace: Pace,
        rng: Random,
        catalogue: Catalogue | None = None,
        *,
        evict: EvictionCall,
    ) -> None:
        """Without a catalogue there are KWOK's own instance types.

        ``evict`` is the way to the eviction API where it passes admission webhooks.
        """
        self.context = Context(store, clock, pace, rng, catalogue or kwok_catalogue())
        self._evict = evict

    def controllers(self) -> list[Controller]:
        """Return new controllers; their memory begins empty, as after a restart."""
        context = self.context
        plans = Plans(context)
        provider = Provider(context)
        evictions = Evictions(context, self._evict)
        commands = Commands(context, plans)
        return [
            PoolStatus(context),
            Expiration(context),
            LostInstances(context),
            ClaimTermination(context, provider),
            NodeTermination(context, evictions),
            evictions,
            Lifecycle(context, provider),
            provider,
            PodEvents(context),
            ClaimConditions(context),
            StaticPools(context, plans),
            Provisioning(context, plans),
            commands,
            Disruption(context, plans, commands),
            PoolCounts(context),
        ]
