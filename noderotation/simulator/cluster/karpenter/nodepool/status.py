"""A NodePool's own state: defaults, hash, conditions, and what its machines amount to.

Owns ``status`` of NodePools and their hash annotations. The count lags behind by up to five seconds, as
the real one does. Seen in ``pkg/controllers/nodepool`` (hash, validation, readiness,
registrationhealth, counter) and the recorded rotation.
"""

from datetime import datetime, timedelta
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import condition_of
from noderotation.simulator.cluster.karpenter import names
from noderotation.simulator.cluster.karpenter.conditions import OF_POOLS, Conditions
from noderotation.simulator.cluster.karpenter.nodepool.registrationhealth import HEALTHY
from noderotation.simulator.cluster.karpenter.nodepool.template import hash_of, template_of
from noderotation.simulator.cluster.karpenter.quantities import resource_list
from noderotation.simulator.cluster.karpenter.reconciler import Reconciler
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    generation_of,
    is_terminating,
    name_of,
)
from noderotation.simulator.cluster.scheduling.resources import ZERO
from noderotation.simulator.cluster.store.defaults import complete
from noderotation.simulator.cluster.store.kinds import KWOKNODECLASSES, NODECLAIMS, NODEPOOLS, NODES

COUNT_PERIOD: Final = timedelta(seconds=5)
_COUNTED: Final = ("cpu", "memory", "pods", "ephemeral-storage", "nodes")


class PoolStatus(Reconciler):
    """Fills in defaults, keeps the hash and the conditions."""

    watches = frozenset({NODEPOOLS, KWOKNODECLASSES})

    @override
    def reconcile(self, now: datetime) -> None:
        for pool in self.context.pools():
            self.modify(NODEPOOLS, pool, _complete)
            self.modify(NODEPOOLS, pool, lambda obj: self._judge(obj, now), "status")

    def _judge(self, pool: Obj, now: datetime) -> None:
        conditions = Conditions(pool, OF_POOLS, now)
        conditions.begin()
        requirements: list[Obj] = template_of(pool).get("requirements") or []
        if any(item.get("key") == names.POOL for item in requirements):
            wrong = f'invalid key: "{names.POOL}" in requirements, restricted'
            conditions.set_false("ValidationSucceeded", "NodePoolValidationFailed", wrong)
        else:
            conditions.set_true("ValidationSucceeded")
        reference: Obj = template_of(pool).get("nodeClassRef") or {}
        node_class = self.store.find(KWOKNODECLASSES, "", reference.get("name", ""))
        _judge_class(conditions, node_class)
        if node_class is None:
            return
        known = condition_of(pool, HEALTHY)
        observed = pool["status"].get("nodeClassObservedGeneration")
        if (
            known is None
            or observed != generation_of(node_class)
            or known["observedGeneration"] != generation_of(pool)
        ):
            conditions.set_unknown(
                HEALTHY, "AwaitingReconciliation", "object is awaiting reconciliation"
            )
        pool["status"]["nodeClassObservedGeneration"] = generation_of(node_class)


class PoolCounts(Reconciler):
    """Counts what each pool's machines amount to."""

    watches = frozenset({NODEPOOLS, NODECLAIMS, NODES})

    @override
    def reconcile(self, now: datetime) -> None:
        stale = [pool for pool in self.context.pools() if self._is_stale(pool)]
        if not stale or not self.context.view().is_complete:
            # Nothing is counted while an instance is being launched.
            self._tick = None
            return
        fresh = [pool for pool in stale if "resources" not in (pool.get("status") or {})]
        self._tick = self._tick or self.next_tick(COUNT_PERIOD)
        is_time = now >= self._tick
        for pool in stale if is_time else fresh:
            self.modify(NODEPOOLS, pool, self._count, "status")
        if is_time:
            self._tick = None
        elif len(fresh) < len(stale):
            self.wake_at(self._tick)

    def _is_stale(self, pool: Obj) -> bool:
        status: Obj = pool.get("status") or {}
        return bool(status.get("resources") != self._resources(pool))

    def _count(self, pool: Obj) -> None:
        status: Obj = pool.setdefault("status", {})
        status["resources"] = self._resources(pool)
        status["nodes"] = int(status["resources"]["nodes"])

    def _resources(self, pool: Obj) -> dict[str, str]:
        known = self.context.view().resources_of(name_of(pool))
        return resource_list({**dict.fromkeys(_COUNTED, ZERO), **known})


def _complete(pool: Obj) -> None:
    # Durations stay as they were written: Karpenter's patches carry only what it changes itself. Seen
    # on the real control plane (v1.14.1), where a pool's `1h` is `1h` to its end.
    complete(NODEPOOLS, pool)
    pool["metadata"]["annotations"] = {
        **annotations_of(pool),
        names.HASH: hash_of(pool),
        names.HASH_VERSION: names.HASH_IS_V3,
    }


def _judge_class(conditions: Conditions, node_class: Obj | None) -> None:
    kind = "NodeClassReady"
    if node_class is None:
        conditions.set_false(kind, "NodeClassNotFound", "NodeClass not found on cluster")
    elif is_terminating(node_class):
        conditions.set_false(kind, "NodeClassTerminating", "NodeClass is Terminating")
    elif (ready := condition_of(node_class, names.READY)) and ready["status"] == "False":
        conditions.set_false(kind, ready.get("reason", ""), ready.get("message", ""))
    else:
        conditions.set_true(kind)
