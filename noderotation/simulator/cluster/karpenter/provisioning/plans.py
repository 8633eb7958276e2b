"""Simulations of the cluster as it is, and the NodeClaims that come of them.

Owns which machines, pools and Pods take part: Pods that found no place, and Pods of leaving machines
that will have to move. Seen in ``provisioning/provisioner.go`` (Schedule, NewScheduler, Create) and
``disruption/helpers.go`` (SimulateScheduling).
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.controllers.podfacts import phase_of
from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.nodeclaim.conditions import is_settling
from noderotation.simulator.cluster.karpenter.nodepool.template import by_weight, is_static, spec_of
from noderotation.simulator.cluster.karpenter.pods import BudgetLimits, is_ignored, is_provisionable
from noderotation.simulator.cluster.karpenter.provisioning.claimplan import ClaimPlan, Template
from noderotation.simulator.cluster.karpenter.provisioning.simulation import Plan, Simulation
from noderotation.simulator.cluster.karpenter.view import Machine
from noderotation.simulator.cluster.objects import (
    Obj,
    is_terminating,
    labels_of,
    metadata_of,
    name_of,
    uid_of,
)
from noderotation.simulator.cluster.scheduling.resources import amounts_of
from noderotation.simulator.cluster.scheduling.volumes import Volumes
from noderotation.simulator.cluster.store.identity import LETTERS
from noderotation.simulator.cluster.store.kinds import (
    DAEMONSETS,
    NAMESPACES,
    NODECLAIMS,
    NODEPOOLS,
    PODDISRUPTIONBUDGETS,
    STORAGE,
)

_SUFFIX: Final = 5


@dataclass(frozen=True, slots=True)
class Prospect:
    """A plan, and the Pods that it is about beside those that wait."""

    plan: Plan
    moving: Sequence[Obj] = field(default_factory=tuple)
    """Pods of machines that are leaving already."""


class Plans:
    """Simulations for everybody who needs one."""

    def __init__(self, context: Context) -> None:
        """Look through ``context``."""
        self._context = context
        self._templates: dict[tuple[str, int, str], Template] = {}
        self._catalogue = context.catalogue

    def limits(self) -> BudgetLimits:
        """Return the PodDisruptionBudgets as they are now."""
        return BudgetLimits(self._context.store.all(PODDISRUPTIONBUDGETS))

    def waiting(self) -> list[Obj]:
        """Return the Pods that found no place, except for those that Karpenter ignores."""
        pods = self._context.view().pods
        return [pod for pod in pods if is_provisionable(pod) and not is_ignored(pod)]

    def coming_up(self) -> set[str]:
        """Return the provider IDs of machines that nothing should rest on yet."""
        return {one.provider_id for one in self._context.view().machines if not one.is_initialized}

    def moving(self) -> list[Obj]:
        """Return the Pods of leaving machines that will need a place elsewhere."""
        limits, now = self.limits(), self._context.clock.now()
        return [
            pod
            for machine in self._context.view().leaving
            for pod in machine.pods
            if limits.will_move(pod, now)
        ]

    def prospect(
        self,
        without: Collection[str] = (),
        also: Iterable[Obj] = (),
        *,
        consolidating: bool = False,
    ) -> Prospect:
        """Simulate; ``without`` these machines (provider IDs), and with ``also`` these Pods."""
        waiting, moving = self.waiting(), self.moving()
        pods = [*waiting, *also, *moving]
        if not pods:
            return Prospect(Plan(), moving)
        simulation = Simulation(
            [one for one in self._context.view().staying if one.provider_id not in without],
            self.templates(),
            self.daemons(),
            {name_of(one): labels_of(one) for one in self._context.store.all(NAMESPACES)},
            self._is_closed(moving) if consolidating else None,
            volumes=Volumes(*map(self._context.store.all, STORAGE)),
        )
        return Prospect(simulation.solve(pods), moving)

    def templates(self) -> list[Template]:
        """Return the pools that new machines may come from, by weight."""
        usable = [
            pool
            for pool in self._context.pools()
            if not is_static(pool) and is_true(pool, names.READY) and not is_terminating(pool)
        ]
        return [self.template(pool) for pool in by_weight(usable)]

    def template(self, pool: Obj) -> Template:
        """Return a pool with its offers; kept until the pool or a DaemonSet changes."""
        if self._catalogue is not self._context.catalogue:
            self._templates.clear()
            self._catalogue = self._context.catalogue
        daemons = self.daemons()
        versions = ",".join(
            f"{uid_of(one)}@{metadata_of(one).get('generation')}"
            for one in self._context.store.all(DAEMONSETS)
        )
        key = (uid_of(pool), int(metadata_of(pool).get("generation") or 0), versions)
        if key not in self._templates:
            self._templates[key] = Template(pool, self._context.catalogue, daemons)
        # The offers are kept; what else is read from the pool must be its latest state.
        self._templates[key].pool = pool
        return self._templates[key]

    def daemons(self) -> list[Obj]:
        """Return a Pod of each DaemonSet, as it would be made."""
        return [_pod_of(one) for one in self._context.store.all(DAEMONSETS)]

    def create(self, plan: ClaimPlan) -> str | None:
        """Create a planned NodeClaim and return its name; None when its pool is gone or full."""
        pool = self._context.store.find(NODEPOOLS, "", plan.template.name)
        if pool is None:
            return None
        limits = amounts_of(spec_of(pool).get("limits"))
        used = self._context.view().resources_of(name_of(pool))
        if any(used.get(name, 0) > amount for name, amount in limits.items()):
            return None
        claim = plan.claim()
        rng = self._context.rng
        for _ in range(10):
            suffix = "".join(rng.choice(LETTERS) for _ in range(_SUFFIX))
            claim["metadata"]["name"] = f"{claim['metadata']['generateName']}{suffix}"
            try:
                return name_of(self._context.store.create(NODECLAIMS, claim))
            except ApiError as error:
                if not error.is_already_exists:
                    raise
        return None

    def _is_closed(self, moving: Iterable[Obj]) -> Callable[[Machine, Obj], bool]:
        """Return the rule that keeps Pods that needn't move away from machines that are still settling."""
        pools = {name_of(pool): pool for pool in self._context.pools()}
        must_move = {uid_of(pod) for pod in moving}

        def is_closed(machine: Machine, pod: Obj) -> bool:
            pool = pools.get(machine.pool)
            if pool is None or machine.claim is None or uid_of(pod) in must_move:
                return False
            if phase_of(pod) == "Pending":
                return False
            return is_settling(pool, machine.claim, self._context.clock.now())

        return is_closed


def _pod_of(daemon_set: Obj) -> Obj:
    template: Obj = spec_of(daemon_set).get("template") or {}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            **(template.get("metadata") or {}),
            "namespace": metadata_of(daemon_set).get("namespace", ""),
        },
        "spec": spec_of(template),
    }
