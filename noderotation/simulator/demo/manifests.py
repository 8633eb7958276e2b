"""The objects of the demo: a NodePool with twelve nodes in three zones, a web shop, and a RotationPolicy.

:mod:`.installation` has the objects of noderotation itself.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final

from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.demo.schedule import LIFETIME, ONE_WINDOW, WINDOWS, Window

POOL: Final = "shop"
NAMESPACE: Final = "shop"
SIZE: Final = 12
ZONES: Final = ("test-zone-a", "test-zone-b", "test-zone-c")


@dataclass(frozen=True, slots=True)
class Workload:
    """One workload of the shop, with its PDB. Each of its Pods fills a node in its zone."""

    name: str
    kind: str
    zone: str
    budget: Mapping[str, int | str]


WORKLOADS: Final = (
    Workload("web", "Deployment", ZONES[0], {"maxUnavailable": 1}),
    Workload("cart", "Deployment", ZONES[1], {"minAvailable": "75%"}),
    Workload("orders", "StatefulSet", ZONES[2], {"minAvailable": 3}),
)
SINGLETON: Final = Workload("till", "Deployment", ZONES[0], {"maxUnavailable": 1})
"""The single-replica Deployment, whose Pod shares a node. Its PDB always allows the eviction, so only the
graceful drain keeps the Pod until a second Pod is Ready."""
APPS: Final = frozenset(workload.name for workload in (*WORKLOADS, SINGLETON))
WARMING_UP: Final = timedelta(seconds=20)
"""From the start of the singleton's Pod until it is Ready."""
REQUESTS: Final = {"cpu": "2500m", "memory": "1Gi"}
"""More than half of a node with 4 CPUs: no two Pods, and no placeholder, share one with another."""
LITTLE: Final = {"cpu": "500m", "memory": "256Mi"}
"""The requests of the single-replica Deployment. Two of its Pods fit next to any other Pod, because
Karpenter counts both the old Pod and the new Pod."""
AGENT: Final = "agent"
GOOD_IMAGE: Final = "image-v1"
BAD_IMAGE: Final = "image-v2"
"""The image on which workload Pods never become Ready."""


def namespace(name: str) -> Obj:
    """Return the shop's Namespace."""
    return {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}


def node_class() -> Obj:
    """Return the node class, in the format of Karpenter's KWOK provider."""
    return {
        "apiVersion": "karpenter.kwok.sh/v1alpha1",
        "kind": "KWOKNodeClass",
        "metadata": {"name": POOL},
        "spec": {"nodeRegistrationDelay": "0s", "image": GOOD_IMAGE},
    }


def node_pool() -> Obj:
    """Return the NodePool. Its nodes expire after twenty days, and drain within ten minutes."""
    requirements = {
        "karpenter.kwok.sh/instance-cpu": ["4"],
        "kubernetes.io/arch": ["amd64"],
        "karpenter.sh/capacity-type": ["on-demand"],
        "topology.kubernetes.io/zone": list(ZONES),
    }
    template = {
        "metadata": {"labels": {"pool": POOL}},
        "spec": {
            "nodeClassRef": {"group": "karpenter.kwok.sh", "kind": "KWOKNodeClass", "name": POOL},
            "requirements": [
                {"key": key, "operator": "In", "values": values}
                for key, values in requirements.items()
            ],
            "expireAfter": f"{LIFETIME // timedelta(hours=1)}h",
            "terminationGracePeriod": "10m",
        },
    }
    return {
        "apiVersion": "karpenter.sh/v1",
        "kind": "NodePool",
        "metadata": {"name": POOL, "labels": {"workload": POOL}},
        "spec": {
            "template": template,
            "disruption": {
                "consolidationPolicy": "WhenEmpty",
                "consolidateAfter": "Never",
            },
        },
    }


def budget(workload: Workload) -> Obj:
    """Return the PodDisruptionBudget of a workload."""
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": workload.name, "namespace": NAMESPACE},
        "spec": {**workload.budget, "selector": {"matchLabels": {"app": workload.name}}},
    }


def workload_object(
    workload: Workload, replicas: int, requests: Mapping[str, str] = REQUESTS
) -> Obj:
    """Return the Deployment or StatefulSet of a workload."""
    spec: dict[str, Any] = {"replicas": replicas}
    if workload.kind == "StatefulSet":
        spec |= {"serviceName": workload.name, "podManagementPolicy": "Parallel"}
    place = {"topology.kubernetes.io/zone": workload.zone}
    return _workload(workload.kind, workload.name, requests, place, spec)


def singleton() -> list[Obj]:
    """Return the single-replica Deployment with its PDB and its Service."""
    deployment = workload_object(SINGLETON, 1, LITTLE)
    template = deployment["spec"]["template"]["metadata"]
    template["annotations"] = {READY_AFTER: f"{WARMING_UP // timedelta(seconds=1)}s"}
    service = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": SINGLETON.name, "namespace": NAMESPACE},
        "spec": {
            "selector": {"app": SINGLETON.name},
            "ports": [{"name": "http", "port": 80, "targetPort": 8080, "protocol": "TCP"}],
        },
    }
    return [budget(SINGLETON), deployment, service]


def agent() -> Obj:
    """Return a DaemonSet that runs on every node."""
    return _workload("DaemonSet", AGENT, {"cpu": "100m", "memory": "64Mi"}, {}, {})


def policy(windows: Sequence[Window] = ONE_WINDOW) -> Obj:
    """Return the RotationPolicy, which has only a selector and these windows in each night."""
    days = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"]
    return {
        "apiVersion": "noderotation.io/v1alpha1",
        "kind": "RotationPolicy",
        "metadata": {"name": "nightly"},
        "spec": {
            "nodePoolSelector": {"matchLabels": {"workload": POOL}},
            "maintenanceWindows": [window(each) | {"days": days} for each in windows],
        },
    }


def surge_policy() -> Obj:
    """Return the RotationPolicy with the strategy Surge, and with estimates for this fast cluster."""
    settings = {
        "strategy": "Surge",
        "surge": {"cooldownAfter": "15m", "provisioningEstimate": "2m", "drainEstimate": "3m"},
    }
    minimal = policy(WINDOWS)
    return minimal | {"spec": minimal["spec"] | settings}


def window(once: Window) -> Obj:
    """Return an entry of ``maintenanceWindows`` that opens at the window's time, on its day of the week."""
    hours = {"timezone": "UTC", "start": f"{once.start:%H:%M}", "end": once.closes}
    return {**hours, "days": [f"{once.start:%a}"]}


def _workload(
    kind: str,
    name: str,
    requests: Mapping[str, str],
    place: Mapping[str, str],
    spec: Mapping[str, Any],
) -> Obj:
    labels = {"app": name}
    container = {"name": name, "image": name, "resources": {"requests": dict(requests)}}
    pod = {
        "nodeSelector": {"pool": POOL, **place},
        "terminationGracePeriodSeconds": 30,
        "containers": [container],
    }
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": name, "namespace": NAMESPACE},
        "spec": {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
            **spec,
        },
    }
