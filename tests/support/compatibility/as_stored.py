"""Continues a stored cluster whose policy stays as it is, so that it gets today's defaults."""

import copy
from typing import Final

from tests.support.api.live import POD, REPLICASET
from tests.support.compatibility.clusters import Cluster, Json, Objects
from tests.support.compatibility.safeguards import Guarded
from tests.support.journeys.move_surroundings import MoveSurroundings
from tests.support.objects.workloads import APP, app_of, replica_sets, set_ready

_CONTROLLERS: Final = {"ReplicaSet": REPLICASET, "StatefulSet": "statefulsets"}


class AsStored(Guarded):
    """A continuation in which Pods can be moved, although the recorded journey only drained them."""

    turns = Guarded.turns | {"MoveReturned"}
    surroundings = MoveSurroundings

    def __init__(self, stored: Cluster) -> None:
        objects = copy.deepcopy(stored.objects)
        _complete_workloads(objects)
        super().__init__(Cluster(stored.now, objects))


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
