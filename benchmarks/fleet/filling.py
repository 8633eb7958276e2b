"""Creates the NodePool of :mod:`benchmarks.fleet.pool` on a control plane.

Karpenter and the scheduler would pack the Pods differently each time. This module therefore creates the
NodeClaims and binds the Pods itself, so that every run starts from the same cluster.
"""

import json
from typing import Final

from benchmarks.fleet import pool
from noderotation.simulator.verdict.history import Object
from tests.support.real.e2e.api import Api
from tests.support.waiting import wait_until

TIMEOUT: Final = 180
"""The seconds that each step may take."""


def fill(api: Api) -> None:
    """Create the nodes and the workloads, and return when all Pods are Ready."""
    nodes = _launch_nodes(api)
    _cordon(api, nodes, unschedulable=True)
    api.apply_objects(*pool.workload_manifests())
    expected = pool.REPLICAS.total() + len(nodes)
    wait_until("all Pods exist", lambda: len(_pods(api)) == expected, TIMEOUT, every=1)
    _bind_pods(api, nodes)
    _cordon(api, nodes, unschedulable=False)
    wait_until("all Pods are Ready", lambda: pods_are_ready(api), TIMEOUT, every=1)
    api.patch("NodePool", pool.NAME, {"spec": {"limits": None}})


def pods_are_ready(api: Api) -> bool:
    """Return whether every workload has exactly its number of replicas, and all Pods are Ready."""
    pods = _pods(api)
    apps = [pod["metadata"]["labels"]["app"] for pod in pods]
    complete = all(apps.count(name) == count for name, count in pool.REPLICAS.items())
    return complete and all(_has_condition(pod, "Ready") for pod in pods)


def _launch_nodes(api: Api) -> dict[str, pool.Machine]:
    """Create a NodeClaim for each machine, and return the machines by the names of their Nodes."""
    api.apply_objects(pool.node_class(), pool.node_pool())

    def is_hashed() -> bool:
        annotations = api.get("NodePool", pool.NAME)["metadata"].get("annotations", {})
        return "karpenter.sh/nodepool-hash" in annotations

    def are_initialized() -> bool:
        return all(_has_condition(claim, "Initialized") for claim in api.find("NodeClaim"))

    wait_until("Karpenter has hashed the NodePool", is_hashed, TIMEOUT)
    stored = api.get("NodePool", pool.NAME)
    machines = {f"{pool.NAME}-old-{index:02}": one for index, one in enumerate(pool.MACHINES)}
    api.apply_objects(*(pool.node_claim(name, one, stored) for name, one in machines.items()))
    wait_until("all nodes are initialized", are_initialized, TIMEOUT, every=1)
    return {
        claim["status"]["nodeName"]: machines[claim["metadata"]["name"]]
        for claim in api.find("NodeClaim")
    }


def _cordon(api: Api, nodes: dict[str, pool.Machine], *, unschedulable: bool) -> None:
    for node in nodes:
        api.patch("Node", node, {"spec": {"unschedulable": unschedulable}})


def _bind_pods(api: Api, nodes: dict[str, pool.Machine]) -> None:
    unbound: dict[str, list[str]] = {}
    for pod in _pods(api):
        unbound.setdefault(pod["metadata"]["labels"]["app"], []).append(pod["metadata"]["name"])
    bindings = [
        {
            "apiVersion": "v1",
            "kind": "Binding",
            "metadata": {"name": unbound[app].pop(), "namespace": pool.NAMESPACE},
            "target": {"kind": "Node", "name": node},
        }
        for node, machine in nodes.items()
        for app in machine.workloads
    ]
    manifest = json.dumps({"apiVersion": "v1", "kind": "List", "items": bindings})
    api.kubectl("create", "--validate=false", "-f", "-", given=manifest)


def _pods(api: Api) -> list[Object]:
    return api.find("Pod", labelSelector=f"pool={pool.NAME},app")


def _has_condition(resource: Object, kind: str) -> bool:
    conditions = resource.get("status", {}).get("conditions", ())
    return any(one["type"] == kind and one["status"] == "True" for one in conditions)
