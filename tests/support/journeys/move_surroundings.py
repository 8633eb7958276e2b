"""The surroundings of a move: controllers that replace evicted Pods, and the graceful drain's rollouts."""

import json
from collections.abc import Callable
from datetime import datetime
from typing import override

from structlog.testing import capture_logs

from hooks.sync.deployment import DeploymentSync
from tests.support.api.live import DEPLOYMENT, NODE, POD, Json
from tests.support.hook_calls.calls import settings_from
from tests.support.journeys.surroundings import Surroundings
from tests.support.journeys.way_back import OLD_NODE
from tests.support.objects.rollouts import SINGLE, restart_of, second_pod
from tests.support.objects.workloads import app_of, is_ready, replace_evicted, set_ready


class MoveSurroundings(Surroundings):
    """The rules of :class:`Surroundings`, and those that a move needs.

    The Pods of the ReplicaSets in ``failing`` become Ready only on the old node.
    """

    @override
    def rules(self) -> tuple[Callable[[], bool], ...]:
        return (
            self._sync_deployment,
            self._roll_out,
            self._replace,
            self._schedule,
            *super().rules(),
        )

    def _apps(self) -> list[Json]:
        return [pod for pod in self.cluster.objects[POD].values() if app_of(pod)]

    def _replace(self) -> bool:
        evicted = [pod for pod in self._apps() if "deletionTimestamp" in pod["metadata"]]
        for pod in evicted:
            replace_evicted(pod, self.cluster.now)
            self.cluster.touch(pod)
        return bool(evicted)

    def _schedule(self) -> bool:
        """Bind the new Pods. The scheduler prefers the newest Node, and then the old one."""
        waiting = [pod for pod in self._apps() if "nodeName" not in pod["spec"]]
        specs = {name: host["spec"] for name, host in self.cluster.objects[NODE].items()}
        hosts = [
            n
            for n, spec in specs.items()
            if not spec.get("unschedulable") and not spec.get("taints")
        ]
        new_hosts = [name for name in hosts if name.startswith("node-new")]
        where = max(new_hosts, default=None) or min(hosts, default=None)
        if where is None:
            return False
        for pod in waiting:
            pod["spec"]["nodeName"] = where
            self.cluster.touch(pod)
        return bool(waiting)

    @override
    def _start(self) -> bool:
        starting = [pod for pod in self._apps() if not is_ready(pod) and self._can_start(pod)]
        for pod in starting:
            set_ready(pod, self.cluster.now)
            self.cluster.touch(pod)
        return bool(starting)

    def _can_start(self, pod: Json) -> bool:
        where = pod["spec"].get("nodeName")
        if where is None or not self.pods_start:
            return False
        return where == OLD_NODE or app_of(pod) not in self.failing

    def _sync_deployment(self) -> bool:
        """Call the graceful drain's own hook, apply its response, and return whether anything changed."""
        deployments = self.cluster.objects[DEPLOYMENT]
        before = deployments.get(f"default/{SINGLE}")
        if before is None:
            return False
        version = before["metadata"]["resourceVersion"]
        now = datetime.fromisoformat(self.cluster.now)
        hook = DeploymentSync(settings_from({}), self.cluster.within, lambda: now)
        with capture_logs():
            response = json.loads(hook(json.dumps({"object": before}).encode(), deadline=0.0))
        deployment = deployments[f"default/{SINGLE}"]
        for key, value in response.get("annotations", {}).items():
            if value is None:
                self.cluster.notes(deployment).pop(key, None)
            else:
                self.cluster.notes(deployment)[key] = value
            self.cluster.touch(deployment)
        return bool(deployment["metadata"]["resourceVersion"] != version)

    def _roll_out(self) -> bool:
        """Take one step of the Deployment controller, with maxSurge 1 and maxUnavailable 0."""
        deployment = self.cluster.objects[DEPLOYMENT].get(f"default/{SINGLE}")
        if deployment is None:
            return False
        current, outdated = self._pods_of(deployment)
        pods = self.cluster.objects[POD]
        if not current:
            pod = second_pod(deployment, self.cluster.now)
            self.cluster.touch(pod)
            pods[f"default/{pod['metadata']['name']}"] = pod
        elif any(map(is_ready, current)):
            for pod in outdated:
                del pods[f"default/{pod['metadata']['name']}"]
        return self._update_status(deployment)

    def _pods_of(self, deployment: Json) -> tuple[list[Json], list[Json]]:
        """Return the Deployment's Pods that have its current template, and the others."""
        wanted = restart_of(deployment["spec"]["template"])
        pods = [pod for pod in self._apps() if app_of(pod) == SINGLE]
        current = [pod for pod in pods if restart_of(pod) == wanted]
        return current, [pod for pod in pods if pod not in current]

    def _update_status(self, deployment: Json) -> bool:
        current, outdated = self._pods_of(deployment)
        ready = sum(map(is_ready, current + outdated))
        status = deployment["status"] | {
            "observedGeneration": deployment["metadata"]["generation"],
            "replicas": len(current + outdated),
            "updatedReplicas": len(current),
            "readyReplicas": ready,
            "availableReplicas": ready,
        }
        if status == deployment["status"]:
            return False
        deployment["status"] = status
        self.cluster.touch(deployment)
        return True
