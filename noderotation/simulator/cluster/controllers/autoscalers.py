"""Scales the targets of HorizontalPodAutoscalers. An annotation stands for the metrics."""

from datetime import datetime
from typing import ClassVar, Final, override

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.objects import annotations_of, namespace_of
from noderotation.simulator.cluster.store.kinds import AUTOSCALERS, DEPLOYMENTS, STATEFULSETS
from noderotation.simulator.cluster.store.patching import MERGE_PATCH

LOAD: Final = "sandbox.noderotation.io/load"
"""On a HorizontalPodAutoscaler: the number of Pods that the load needs. Without it, nothing is scaled."""
_TARGETS: Final = {each.kind: each for each in (DEPLOYMENTS, STATEFULSETS)}


class Autoscalers(LevelTriggeredController):
    """Sets the replicas of each target to the load, within the autoscaler's limits."""

    watches: ClassVar[frozenset[Resource]] = frozenset({AUTOSCALERS, *_TARGETS.values()})

    @override
    def reconcile(self, now: datetime) -> None:
        for autoscaler in self.store.all(AUTOSCALERS):
            load, spec = annotations_of(autoscaler).get(LOAD), autoscaler["spec"]
            resource = _TARGETS.get(spec["scaleTargetRef"]["kind"])
            if load is None or resource is None:
                continue
            where = (resource, namespace_of(autoscaler), spec["scaleTargetRef"]["name"])
            wanted = min(max(int(load), spec.get("minReplicas", 1)), spec["maxReplicas"])
            # Kubernetes does not scale a target that has no replicas.
            if (target := self.store.find(*where)) and target["spec"]["replicas"] not in {
                0,
                wanted,
            }:
                self.store.patch(*where, {"spec": {"replicas": wanted}}, MERGE_PATCH)
