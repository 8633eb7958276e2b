"""Pools of a fixed size: as many machines as ``spec.replicas`` says.

Owns filling up and cutting back; machines that are pending disruption don't count as running. Seen in
``pkg/controllers/static`` and ``pkg/controllers/state/statenodepool.go``.

A difference: KWOK's provider can't launch a NodeClaim without instance types among its requirements,
so on the real one a static pool must name them; here anything that the pool allows is launched.
"""

from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.context import Context
from noderotation.simulator.cluster.karpenter.nodepool.template import is_static, spec_of
from noderotation.simulator.cluster.karpenter.pods import (
    eviction_cost,
    is_of_daemon_set,
    is_protected,
)
from noderotation.simulator.cluster.karpenter.provisioning.claimplan import static_plan
from noderotation.simulator.cluster.karpenter.provisioning.plans import Plans
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.karpenter.times import created_at, span_of
from noderotation.simulator.cluster.karpenter.view import provider_id_of_claim
from noderotation.simulator.cluster.objects import Obj, is_terminating, name_of
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, NODEPOOLS

FULL_AGAIN: Final = timedelta(seconds=30)
"""How long it waits when the pool's limit on nodes is reached."""


class StaticPools(Reconciler):
    """Keeps each pool of a fixed size at its size."""

    watches = frozenset({NODEPOOLS, NODECLAIMS})

    def __init__(self, context: Context, plans: Plans) -> None:
        """Create NodeClaims through ``plans``."""
        super().__init__(context)
        self._plans = plans

    @override
    def reconcile(self, now: datetime) -> None:
        for pool in self.context.pools():
            if is_static(pool) and not is_terminating(pool):
                self._keep(pool, now)

    def _keep(self, pool: Obj, now: datetime) -> None:
        claims = self.context.view().claims_of(name_of(pool))
        running, pending = [], []
        for claim in claims:
            if is_terminating(claim):
                continue
            machine = self.context.view().machine_of(claim)
            if machine is None or not machine.is_leaving:
                running.append(claim)
            elif provider_id_of_claim(claim) in self.context.memory.given_up:
                # It only waits for its replacement.
                pending.append(claim)
        wanted = int(spec_of(pool)["replicas"])
        if len(running) > wanted:
            running.sort(key=lambda claim: self._worth(claim, now))
            for claim in running[: len(running) - wanted]:
                self.delete(NODECLAIMS, claim)
        elif len(running) + len(pending) < wanted and is_true(pool, names.READY):
            limit: str | None = (spec_of(pool).get("limits") or {}).get("nodes")
            room = wanted if limit is None else int(limit) - len(claims)
            missing = min(wanted - len(running), room)
            if missing <= 0:
                self.wake_at(now + FULL_AGAIN)
            for number in range(missing):
                template = self._plans.template(pool)
                self._plans.create(static_plan(template, f"static-{number}"))

    def _worth(self, claim: Obj, now: datetime) -> tuple[bool, bool, bool, float, str]:
        """Return a key that sorts first the NodeClaims that can best be spared."""
        machine = self.context.view().machine_of(claim)
        pods = () if machine is None else machine.pods
        is_protecting = any(is_protected(pod, now) for pod in pods)
        is_empty = all(is_of_daemon_set(pod) for pod in pods) and not is_protecting
        lifetime = span_of(spec_of(claim).get("expireAfter"))
        left = 1.0 if lifetime is None else 1 - (now - created_at(claim)) / lifetime
        cost = sum(map(eviction_cost, pods)) * max(0.0, left)
        is_launched = bool(provider_id_of_claim(claim))
        return is_launched, not is_empty, is_protecting, 0.0 if is_empty else cost, name_of(claim)
