"""Scales the targets of HorizontalPodAutoscalers. Annotations stand for the metrics."""

from datetime import datetime, timedelta
from math import ceil
from typing import Final, override

from noderotation.simulator.cluster.controllers.leveltriggered import LevelTriggeredController
from noderotation.simulator.cluster.objects import (
    Obj,
    annotations_of,
    is_terminating,
    labels_of,
    namespace_of,
)
from noderotation.simulator.cluster.store.kinds import AUTOSCALERS, DEPLOYMENTS, PODS, STATEFULSETS
from noderotation.simulator.cluster.store.patching import MERGE_PATCH

LOAD: Final = "sandbox.noderotation.io/load"
"""On a HorizontalPodAutoscaler: the number of Pods that the load needs. Without it, nothing is scaled."""
MEMORY: Final = "sandbox.noderotation.io/memory"
"""On a HorizontalPodAutoscaler: the share of its target, such as 0.85, that each Pod uses at any load."""
_FIRST_METRICS: Final = timedelta(seconds=45)
"""How long after its start a Pod has metrics."""
_TOLERANCE: Final = 0.1
_TARGETS: Final = {each.kind: each for each in (DEPLOYMENTS, STATEFULSETS)}


class Autoscalers(LevelTriggeredController):
    """Sets the replicas of each target to the load, within the autoscaler's limits."""

    watches = frozenset({AUTOSCALERS, PODS, *_TARGETS.values()})

    @override
    def reconcile(self, now: datetime) -> None:
        for autoscaler in self.store.all(AUTOSCALERS):
            spec = autoscaler["spec"]
            resource = _TARGETS.get(spec["scaleTargetRef"]["kind"])
            if resource is None:
                continue
            where = (resource, namespace_of(autoscaler), spec["scaleTargetRef"]["name"])
            target = self.store.find(*where)
            # Kubernetes does not scale a target that has no replicas.
            if target is None or not target["spec"]["replicas"]:
                continue
            notes = annotations_of(autoscaler)
            needed = [int(notes[LOAD])] if LOAD in notes else []
            if MEMORY in notes:
                needed.append(self._needed_for_memory(target, float(notes[MEMORY])))
            if not needed:
                continue
            wanted = min(max(*needed, spec.get("minReplicas", 1)), spec["maxReplicas"])
            if wanted != target["spec"]["replicas"]:
                self.store.patch(*where, {"spec": {"replicas": wanted}}, MERGE_PATCH)

    def _needed_for_memory(self, target: Obj, share: float) -> int:
        """Return the share times the number of Pods that the selector matches, whoever owns them."""
        labels = target["spec"]["selector"]["matchLabels"].items()
        starts = [
            pod.get("status", {}).get("startTime")
            for pod in self.store.all(PODS, namespace_of(target))
            if labels <= labels_of(pod).items() and not is_terminating(pod)
        ]
        replicas: int = target["spec"]["replicas"]
        if not starts or not all(starts) or abs(1 - share) <= _TOLERANCE:
            return replicas
        # While a Pod has no metrics, a usage below the target causes no scale-up.
        measured = datetime.fromisoformat(max(starts)) + _FIRST_METRICS
        if not self.is_due(measured):
            return replicas
        return ceil(share * len(starts))
