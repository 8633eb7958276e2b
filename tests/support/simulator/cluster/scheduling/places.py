"""Places and Pods for the tests of scheduling."""

from typing import Any

from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.scheduling.resources import amounts_of
from noderotation.simulator.cluster.scheduling.snapshot import Place

ZONE, HOST = "topology.kubernetes.io/zone", "kubernetes.io/hostname"


def place(name: str = "n", zone: str = "a", **fields: Any) -> Place:
    labels = {HOST: name, ZONE: zone, "cpus": "4", **fields.pop("labels", {})}
    allocatable = amounts_of(fields.pop("allocatable", {"cpu": "4", "pods": "3"}))
    return Place(name, labels, fields.pop("taints", ()), allocatable, **fields)


def pod(app: str = "web", cpu: str = "1", namespace: str = "default", **spec: object) -> Obj:
    container = {"resources": {"requests": {"cpu": cpu}}}
    metadata = {"name": app, "namespace": namespace, "labels": {"app": app}}
    return {"metadata": metadata, "spec": {"containers": [container], **spec}}


def required(kind: str, *terms: Obj) -> Obj:
    return {kind: {"requiredDuringSchedulingIgnoredDuringExecution": list(terms)}}


def node_affinity(*terms: Obj) -> Obj:
    selector = {"nodeSelectorTerms": list(terms)}
    return {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": selector}}


def expression(key: str, operator: str, *values: str) -> Obj:
    return {"matchExpressions": [{"key": key, "operator": operator, "values": list(values)}]}


def web(**more: object) -> Obj:
    return {"labelSelector": {"matchLabels": {"app": "web"}}, "topologyKey": ZONE, **more}
