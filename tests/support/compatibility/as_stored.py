"""Continues a stored cluster whose policy stays as it is, so that it gets today's defaults."""

import copy
from collections.abc import Callable
from typing import Final, override

from tests.support.api.live import POD, REPLICASET
from tests.support.compatibility.clusters import Cluster, Json, Objects
from tests.support.compatibility.safeguards import Guarded
from tests.support.journeys.move_surroundings import MoveSurroundings
from tests.support.objects.workloads import APP, app_of, replica_sets, set_ready

FAULTY_NODE: Final = "node-new"
_CONTROLLERS: Final = {"ReplicaSet": REPLICASET, "StatefulSet": "statefulsets"}


class AsStored(Guarded):
    """A continuation in which Pods can be moved, although the recorded journey only drained them."""

    turns = Guarded.turns | {"MoveReturned"}
    surroundings = MoveSurroundings

    def __init__(self, stored: Cluster) -> None:
        objects = copy.deepcopy(stored.objects)
        _complete_workloads(objects)
        super().__init__(Cluster(stored.now, objects))


class _FaultyNode(MoveSurroundings):
    """Surroundings in which no Pod starts on the faulty Node, and a Pod without a node gets a new one."""

    @override
    def rules(self) -> tuple[Callable[[], bool], ...]:
        return (*super().rules(), self._provision)

    def _provision(self) -> bool:
        if all("nodeName" in pod["spec"] for pod in self._apps()):
            return False
        self.register(self.launch(self.cluster.now), self.cluster.now)
        return True

    @override
    def _can_start(self, pod: Json) -> bool:
        return pod["spec"].get("nodeName") != FAULTY_NODE and super()._can_start(pod)


class Halted(AsStored):
    """A continuation of a halt in which the failed Pod works only on another node."""

    surroundings = _FaultyNode


def _complete_workloads(objects: Objects) -> None:
    """Add what real workloads have and a move needs. A drain does not need it, so many journeys omit it."""
    for kind, plural in _CONTROLLERS.items():
        pods = [pod for pod in objects.get(POD, {}).values() if _owner(pod).get("kind") == kind]
        for pod in pods:
            pod["spec"].setdefault("terminationGracePeriodSeconds", 30)
            if not app_of(pod):
                pod["metadata"].setdefault("labels", {})[APP] = _owner(pod)["name"]
                set_ready(pod, pod["metadata"]["creationTimestamp"])
        missing = {key: each | {"kind": kind} for key, each in replica_sets(pods).items()}
        objects[plural] = missing | objects.get(plural, {})


def _owner(pod: Json) -> Json:
    owner: Json = next(iter(pod["metadata"].get("ownerReferences", ())), {})
    return owner
