"""The manifests of the workloads. All run the same server, and shut down in the same way."""

from dataclasses import dataclass

from tests.support.real.e2e.api import Object
from tests.support.real.node.traffic import timers
from tests.support.scenarios.manifests import NAMESPACE

PORT = 8080
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
OTHER_NODES = "other-nodes"
"""The label ``pool`` of the two nodes that are not replaced."""
GRACEFUL_DRAIN = "noderotation-e2e/graceful-drain"
"""The graceful drain protects only the Deployments on which this annotation is "true"."""
FAULTS = "/var/lib/faults"
CRASH_FILE = f"{FAULTS}/crash"
"""A server crashes when it starts on a node that has this file."""


@dataclass(frozen=True)
class Workload:
    """A workload with a Service. If ``is_spread``, each Pod has its own node."""

    name: str
    replicas: int
    kind: str = "Deployment"
    cpu: str = "300m"
    is_spread: bool = False
    pdb: Object | None = None


STATEFUL = Workload("stateful", 1, "StatefulSet")
_SPREAD = Workload("three", 3, is_spread=True, pdb={"maxUnavailable": 1})
MOVED = (Workload("single", 1), _SPREAD, Workload("two", 2), STATEFUL)
"""The workloads of the node that is replaced. They request 75 % of its CPUs."""
BYSTANDERS = (
    Workload("by-single", 1, cpu="650m"),
    Workload("by-stateful", 1, "StatefulSet", cpu="650m"),
)
"""The workloads of the second node. Neither fits on the old node, but both fit beside two moved Pods."""
PROTECTED = Workload("protected", 2, cpu="750m", pdb={"minAvailable": 2})
"""It has nights of its own, because it blocks every drain, and beside others it is never the scout."""


def bystanders_pool(pool: str) -> str:
    """Return the name of the second node's NodePool, whose template never changes."""
    return f"{pool}-by"


def app_name(pool: str, workload: Workload) -> str:
    """Return the name of the workload, its Service and its PDB."""
    return f"{pool}-{workload.name}"


def manifests(pool: str, workload: Workload, image: str, *, graceful_drain: bool) -> list[Object]:
    """Return the objects of a workload that runs on the NodePool ``pool``."""
    name = app_name(pool, workload)
    labels = {"pool": pool, "app": name}
    metadata = {"name": name, "namespace": NAMESPACE}
    controller = {
        "apiVersion": "apps/v1",
        "kind": workload.kind,
        "metadata": {**metadata, "annotations": {GRACEFUL_DRAIN: str(graceful_drain).lower()}},
        "spec": {
            "replicas": workload.replicas,
            "selector": {"matchLabels": labels},
            "template": {
                "metadata": {"labels": labels},
                "spec": _pod_spec(image, workload.cpu) | _placement(pool, workload),
            },
        },
    }
    service = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": metadata,
        "spec": {"selector": labels, "ports": [{"port": 80, "targetPort": PORT}]},
    }
    if workload.pdb is None:
        return [controller, service]
    budget = {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": metadata,
        "spec": {**workload.pdb, "selector": {"matchLabels": labels}},
    }
    return [controller, service, budget]


def _pod_spec(image: str, cpu: str) -> Object:
    container = {
        "name": "server",
        "image": image,
        "args": [
            f"--listen=:{PORT}",
            f"--startup={timers.STARTUP}s",
            f"--work={timers.WORK}s",
            f"--crash-if-exists={CRASH_FILE}",
        ],
        # The request is also the server's share of a busy machine.
        "resources": {"requests": {"cpu": cpu}},
        "readinessProbe": {"httpGet": {"path": "/ready", "port": PORT}, "periodSeconds": 1},
        # The server keeps running until kube-proxy has stopped sending it new connections.
        "lifecycle": {"preStop": {"sleep": {"seconds": timers.PRE_STOP}}},
        "volumeMounts": [{"name": "faults", "mountPath": FAULTS, "readOnly": True}],
    }
    return {
        "terminationGracePeriodSeconds": timers.POD_GRACE_PERIOD,
        "containers": [container],
        "volumes": [{"name": "faults", "hostPath": {"path": FAULTS, "type": "DirectoryOrCreate"}}],
    }


def _placement(pool: str, workload: Workload) -> Object:
    if workload in BYSTANDERS:
        return {"affinity": _node_affinity(pool, bystanders_pool(pool))}
    if not workload.is_spread:
        return {"nodeSelector": {"pool": pool}}
    siblings = {
        "topologyKey": "kubernetes.io/hostname",
        "labelSelector": {"matchLabels": {"app": app_name(pool, workload)}},
    }
    affinity = _node_affinity(pool, OTHER_NODES) | {"podAntiAffinity": {REQUIRED: [siblings]}}
    return {"affinity": affinity}


def _node_affinity(*pools: str) -> Object:
    nodes = {"key": "pool", "operator": "In", "values": list(pools)}
    return {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [{"matchExpressions": [nodes]}]}}}
