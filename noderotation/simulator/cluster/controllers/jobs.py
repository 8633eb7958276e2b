"""Runs the Pods of each batch/v1 Job until enough of them have succeeded.

The kubelets finish a Pod that has the annotation
:data:`noderotation.simulator.cluster.controllers.kubelets.RUN_FOR`. Failures, ``backoffLimit``, ``suspend``
and indexed Jobs are not modelled, so an evicted Pod is always replaced. The numbers follow Kubernetes v1.36.3
``pkg/controller/job/job_controller.go`` (manageJob).
"""

from collections.abc import Sequence
from datetime import datetime
from typing import Final, override

from noderotation.simulator.cluster.controllers.conditions import is_true
from noderotation.simulator.cluster.controllers.namespaced import NamespacedController
from noderotation.simulator.cluster.controllers.podfacts import is_active, is_ready, phase_of
from noderotation.simulator.cluster.controllers.replicasets import by_worth
from noderotation.simulator.cluster.controllers.template import pod_from
from noderotation.simulator.cluster.objects import Obj, annotations_of, is_terminating, uid_of
from noderotation.simulator.cluster.store.identity import stamp
from noderotation.simulator.cluster.store.kinds import JOBS, PODS

_UID_LABEL: Final = "batch.kubernetes.io/controller-uid"
_COUNTED: Final = "sandbox.noderotation.io/counted"
"""Marks a Pod that ``status.succeeded`` includes. The real controller removes a finalizer instead."""


class Jobs(NamespacedController):
    """Creates and deletes the Pods of Jobs, and counts those that have succeeded."""

    watches = frozenset({JOBS, PODS})

    @override
    def reconcile_namespace(self, namespace: str, now: datetime) -> None:
        for job in self.store.all(JOBS, namespace):
            if "selector" not in job["spec"]:
                self.modify(JOBS, job, _generate_selector)
            elif not is_terminating(job) and not is_true(job, "Complete"):
                self._sync(job, self.owned(PODS, job), now)

    def _sync(self, job: Obj, pods: Sequence[Obj], now: datetime) -> None:
        active = [pod for pod in pods if is_active(pod)]
        succeeded = (job.get("status") or {}).get("succeeded", 0)
        for pod in pods:
            # The mark keeps the next sync from counting the Pod again.
            if phase_of(pod) == "Succeeded" and _COUNTED not in annotations_of(pod):
                self.modify(PODS, pod, _mark_counted)
                succeeded += 1
        wanted = _wanted(job["spec"], succeeded, len(active))
        for _ in range(wanted - len(active)):
            self.attempt(uid_of(job), lambda: self.store.create(PODS, pod_from(job)))
        for pod in by_worth(active)[: max(len(active) - wanted, 0)]:
            self.delete(PODS, pod)
        status: Obj = {
            "active": len(active),
            "ready": sum(map(is_ready, active)),
            "succeeded": succeeded,
        }
        if not active and succeeded >= job["spec"].get("completions", 1):
            complete = {"type": "Complete", "status": "True", "lastTransitionTime": stamp(now)}
            status |= {"conditions": [complete], "completionTime": stamp(now)}
        self.put_status(JOBS, job, status)


def _wanted(spec: Obj, succeeded: int, active: int) -> int:
    """Return how many Pods should run now."""
    parallelism = int(spec.get("parallelism", 1))
    if "completions" not in spec:
        # A work queue starts no more Pods once one Pod has succeeded.
        return active if succeeded else parallelism
    return max(min(parallelism, int(spec["completions"]) - succeeded), 0)


def _generate_selector(job: Obj) -> None:
    """Give the Job a selector for its own Pods. A real API server does this when it creates the Job."""
    labels = {_UID_LABEL: uid_of(job)}
    job["spec"]["selector"] = {"matchLabels": labels}
    job["spec"]["template"].setdefault("metadata", {}).setdefault("labels", {}).update(labels)


def _mark_counted(pod: Obj) -> None:
    pod["metadata"].setdefault("annotations", {})[_COUNTED] = "true"
