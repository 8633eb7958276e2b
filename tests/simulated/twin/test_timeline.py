"""Tests which of the NodeClaims that noderotation has deleted count as rotated."""

import json

import pytest

from hooks.names import MOVE, STATE
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.store.kinds import NODECLAIMS, PODS
from noderotation.simulator.cluster.store.storage import StoreEvent
from tests.support.twin.clusters import MONDAY, Cluster
from tests.support.twin.timeline import Timeline

NOW = MONDAY.isoformat()


def claim(name: str, **metadata: object) -> StoreEvent:
    metadata |= {"name": name, "uid": name, "creationTimestamp": NOW}
    made = {"metadata": metadata, "status": {"nodeName": name}}
    return StoreEvent(0, MONDAY, "MODIFIED", NODECLAIMS, made)


def pod(*, node: str = "new", ready: bool = True, owner: str = "ReplicaSet") -> StoreEvent:
    owners = [{"kind": owner, "controller": True}]
    made: Obj = {
        "metadata": {"uid": "web", "labels": {"app": "web"}, "ownerReferences": owners},
        "spec": {"nodeName": node},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]},
    }
    return StoreEvent(0, MONDAY, "MODIFIED", PODS, made)


A_MOVE = claim("old", annotations={STATE: "moving", MOVE: json.dumps({"successor": "new"})})
DELETION = claim("new", deletionTimestamp=NOW)
OWN_ROTATION = claim("new", deletionTimestamp=NOW, annotations={STATE: "draining"})
POD_GONE = pod()._replace(type="DELETED")


@pytest.mark.parametrize(
    ("changes", "rotated"),
    [
        pytest.param([pod(node="old"), DELETION], False, id="never had a Pod"),
        pytest.param([pod(owner="DaemonSet"), DELETION], False, id="only a DaemonSet"),
        pytest.param([pod(), POD_GONE, DELETION], True, id="no successor"),
        pytest.param([A_MOVE, pod(ready=False), DELETION], False, id="the Pod fails"),
        pytest.param([A_MOVE, pod(), POD_GONE, DELETION], False, id="the Pod leaves first"),
        pytest.param([A_MOVE, pod(), DELETION, POD_GONE], True, id="the Pod leaves afterwards"),
        pytest.param([A_MOVE, pod(), POD_GONE, OWN_ROTATION], True, id="rotated in its turn"),
    ],
)
def test_the_deletion_of_an_unused_successor_is_no_rotation(
    changes: list[StoreEvent], rotated: bool
) -> None:
    """All changes happen in the same instant, so only their order differs."""
    ordered = [each._replace(revision=number) for number, each in enumerate(changes)]
    (drain,) = Timeline(Cluster(()), ordered, {"new"}, (), pages=(), commands=()).drains
    assert (drain.ours, drain.rotated) == (True, rotated)
