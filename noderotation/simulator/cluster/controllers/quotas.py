"""ResourceQuotas' status: what a namespace may use, and what its Pods use.

Owns the status. Leaves the refusal of a Pod, for which the API server counts itself, to
:mod:`noderotation.simulator.cluster.store.quota`. Only what Pods use is counted. Seen in Kubernetes v1.36.3
``pkg/controller/resourcequota/resource_quota_controller.go`` (syncResourceQuota).
"""

from datetime import datetime
from typing import override

from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.objects import Obj, namespace_of
from noderotation.simulator.cluster.scheduling.resources import format_quantity
from noderotation.simulator.cluster.store.kinds import PODS, RESOURCEQUOTAS
from noderotation.simulator.cluster.store.quota import used_of


class Quotas(LevelTriggeredController):
    """Counts for each quota."""

    watches = frozenset({RESOURCEQUOTAS, PODS})

    @override
    def reconcile(self, now: datetime) -> None:
        for quota in self.store.all(RESOURCEQUOTAS):
            hard: Obj = (quota.get("spec") or {}).get("hard") or {}
            used = used_of(quota, self.store.all(PODS, namespace_of(quota)), now)
            status: Obj = {
                "hard": dict(hard),
                "used": {key: format_quantity(used[key]) for key in hard if key in used},
            }
            self.put_status(RESOURCEQUOTAS, quota, {k: v for k, v in status.items() if v})
