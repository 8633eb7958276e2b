"""Machines that Karpenter may disrupt, and what each of them is worth.

Owns what makes a machine untouchable: do-not-disrupt on the Node or a Pod, budgets that let no Pod
go, a Pod expected there, a disruption under way. Seen in ``disruption/types.go`` (NewCandidate) and
``state/statenode.go`` (ValidateNodeDisruptable, ValidatePodsDisruptable).
"""

from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from datetime import datetime

from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.instancetypes import InstanceType
from noderotation.simulator.cluster.karpenter.nodepool.template import is_static, spec_of
from noderotation.simulator.cluster.karpenter.pods import (
    eviction_cost,
    is_disruptable,
    is_reschedulable,
)
from noderotation.simulator.cluster.karpenter.provisioning.plans import Plans
from noderotation.simulator.cluster.karpenter.view import Machine
from noderotation.simulator.cluster.objects import Obj, name_of

_BASE_COST = 1.0


@dataclass(frozen=True)
class Candidate:
    """A machine that may be disrupted."""

    machine: Machine
    claim: Obj
    pool: Obj
    instance: InstanceType | None
    moving: tuple[Obj, ...]
    """The Pods that would need a place elsewhere."""

    @property
    def provider_id(self) -> str:
        """The instance's ID."""
        return self.machine.provider_id

    @property
    def pool_name(self) -> str:
        """The NodePool's name."""
        return name_of(self.pool)

    @property
    def is_of_static_pool(self) -> bool:
        """Whether its pool is of a fixed size."""
        return is_static(self.pool)

    @property
    def cost(self) -> float:
        """What it costs to disrupt it."""
        return _BASE_COST + sum(max(0.0, eviction_cost(pod)) for pod in self.moving)

    @property
    def is_empty(self) -> bool:
        """Whether nothing would have to move."""
        return self.cost <= _BASE_COST

    @property
    def capacity_type(self) -> str:
        """Spot or on demand."""
        return self.machine.labels.get(names.CAPACITY_TYPE, "")

    @property
    def price(self) -> float:
        """What the machine costs, 0 when nobody knows."""
        zone = self.machine.labels.get(names.ZONE)
        offerings = () if self.instance is None else self.instance.offerings
        prices = (
            one.price
            for one in offerings
            if one.zone == zone and one.capacity_type == self.capacity_type
        )
        return next(prices, 0.0)


def candidates(
    context: Context, plans: Plans, busy: Collection[str], now: datetime, *, forceful: bool
) -> list[Candidate]:
    """Return all machines that may be disrupted, the most saved for the least trouble first.

    ``busy`` are those of commands under way. A ``forceful`` disruption passes by what blocks
    evictions, where the claim has a terminationGracePeriod that will end it.
    """
    pools = {name_of(pool): pool for pool in context.pools()}
    limits = plans.limits()
    found = []
    for machine in context.view().machines:
        claim = machine.claim
        if claim is None or machine.pool not in pools or machine.provider_id in busy:
            continue
        if machine.node is None or not machine.is_initialized or machine.is_leaving:
            continue
        # A plan counts on this machine for Pods that are still pending.
        if context.is_nominated(machine.provider_id):
            continue
        if machine.annotations.get(names.DO_NOT_DISRUPT) == "true":
            continue
        lets_pods_go = all(
            is_disruptable(pod, now) and limits.may_be_evicted(pod, now) for pod in machine.pods
        )
        is_forced = forceful and spec_of(claim).get("terminationGracePeriod") is not None
        if not lets_pods_go and not is_forced:
            continue
        instance = context.catalogue.find(machine.labels.get(names.INSTANCE_TYPE, ""))
        moving = tuple(pod for pod in machine.pods if is_reschedulable(pod))
        found.append(Candidate(machine, claim, pools[machine.pool], instance, moving))
    return sorted(found, key=lambda one: (-one.price / one.cost, one.provider_id))


def within_budgets(found: Iterable[Candidate], allowed: dict[str, int]) -> list[Candidate]:
    """Return the first candidates of each NodePool, as many as its disruption budgets allow."""
    left = Counter(allowed)
    chosen: list[Candidate] = []
    for one in found:
        if left[one.pool_name] > 0:
            left[one.pool_name] -= 1
            chosen.append(one)
    return chosen
