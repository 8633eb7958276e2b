"""Builds the Deployment ``store``, which has several replicas and one ReplicaSet, and its Pods."""

from functools import cache
from typing import Final

from hooks import names
from tests.support.api.live import DEPLOYMENT, Json
from tests.support.objects.workloads import APP, replica
from tests.support.objects.world import template, uid_of
from tests.support.search.things import Thing, thing

STORE: Final = "store"
_HASH: Final = "5c5c5c5c5c"
REPLICA_SET: Final = f"{STORE}-{_HASH}"
OWNER: Final = {
    "apiVersion": "apps/v1",
    "kind": "ReplicaSet",
    "name": REPLICA_SET,
    "uid": uid_of(REPLICA_SET),
    "controller": True,
}


def store(replicas: int) -> Thing:
    """Return the Deployment. Its status is constant, because noderotation counts so few Pods itself."""
    return thing(DEPLOYMENT, _from_template("deployment", STORE, {APP: STORE}, replicas))


@cache
def replica_set_of(deployment: Thing) -> Json:
    """Return the Deployment's ReplicaSet."""
    labels = {APP: STORE, names.POD_TEMPLATE_HASH_LABEL: _HASH}
    made = _from_template("replicaset", REPLICA_SET, labels, replicas_of(deployment))
    made["metadata"]["ownerReferences"][0] |= {"name": STORE, "uid": deployment.uid}
    return made


def replicas_of(deployment: Thing | None) -> int:
    """Return how many Pods the Deployment wants."""
    assert deployment is not None
    return int(deployment.obj["spec"]["replicas"])


def _from_template(kind: str, name: str, labels: dict[str, str], replicas: int) -> Json:
    made = template(kind)
    made["metadata"] |= {"name": name, "uid": uid_of(name), "labels": labels}
    made["spec"] |= {"replicas": replicas, "selector": {"matchLabels": labels}}
    made["spec"]["template"]["metadata"]["labels"] = labels
    made["status"] |= dict.fromkeys(("replicas", "readyReplicas", "availableReplicas"), replicas)
    return made


def store_pods(on: str, count: int) -> list[Json]:
    """Return Ready Pods of the Deployment on the Node of the NodeClaim ``on``."""
    pods = []
    for number in range(1, count + 1):
        pod = replica(STORE, on)
        meta = pod["metadata"]
        name = f"{REPLICA_SET}-{on}-{number}"
        meta |= {"name": name, "uid": uid_of(name)}
        meta["labels"][names.POD_TEMPLATE_HASH_LABEL] = _HASH
        meta["ownerReferences"] = [dict(OWNER)]
        pods.append(pod)
    return pods
