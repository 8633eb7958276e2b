"""Describes the NodePool that the fleet benchmark rotates: its nodes, its workloads and their manifests.

There are 16 nodes of 2, 4 and 8 CPUs in three zones. They run 27 workloads with 54 Pods, and a DaemonSet.
The Pods request 93 % of the allocatable CPU, so few of them can move without a new node.
"""

from collections import Counter
from typing import Final, NamedTuple

from noderotation.simulator.verdict.history import Object
from tests.support.real.e2e.stages import DIES_AFTER, READY_AFTER

NAME: Final = "fleet"
NAMESPACE: Final = "default"
NODE_READY_AFTER: Final = "15s"
NODE_CLASS: Final = {"group": "karpenter.kwok.sh", "kind": "KWOKNodeClass", "name": NAME}
KARPENTERS_BUDGET: Final = {"nodes": "10%"}


class Workload(NamedTuple):
    """A controller of Pods. :data:`MACHINES` determines its number of replicas."""

    name: str
    millicores: int
    ready_after: int
    """The seconds from the scheduling of a Pod until the Pod is Ready."""
    has_pdb: bool = False
    kind: str = "Deployment"


class Machine(NamedTuple):
    """An original node, with the names of the workloads that have one Pod on it."""

    cpus: int
    zone: str
    workloads: tuple[str, ...]


DAEMON: Final = Workload("agent", 100, 15, kind="DaemonSet")
WORKLOADS: Final = (
    # One replica each.
    Workload("admin", 500, 15),
    Workload("billing", 1000, 25),
    Workload("cron", 250, 15),
    Workload("docs", 250, 15),
    Workload("exporter", 500, 15),
    Workload("grafana", 750, 20),
    Workload("importer", 1750, 25),
    Workload("mailer", 500, 20),
    Workload("reports", 2500, 25),
    Workload("scheduler", 750, 20),
    Workload("webhooks", 500, 20),
    Workload("wiki", 1000, 25),
    # Two replicas each.
    Workload("auth", 750, 20, has_pdb=True),
    Workload("cart", 1000, 20, has_pdb=True),
    Workload("images", 1500, 15),
    Workload("notify", 500, 15),
    Workload("payments", 1250, 25, has_pdb=True),
    Workload("ranking", 2500, 25),
    # Three replicas each.
    Workload("catalog", 1000, 20),
    Workload("checkout", 1500, 20, has_pdb=True),
    Workload("database", 1500, 25, has_pdb=True, kind="StatefulSet"),
    Workload("gateway", 750, 15, has_pdb=True),
    Workload("search", 2000, 25),
    Workload("sessions", 500, 15),
    # Four replicas each.
    Workload("api", 1500, 20, has_pdb=True),
    Workload("web", 1000, 15, has_pdb=True),
    Workload("worker", 1250, 20),
)
MACHINES: Final = (
    Machine(2, "a", ("cart", "scheduler")),
    Machine(2, "b", ("billing", "gateway")),
    Machine(2, "c", ("catalog", "gateway")),
    Machine(2, "a", ("admin", "gateway", "notify")),
    Machine(2, "b", ("cron", "images")),
    Machine(4, "c", ("cart", "database", "web")),
    Machine(4, "a", ("database", "grafana", "worker")),
    Machine(4, "b", ("auth", "checkout", "worker")),
    Machine(4, "c", ("search", "sessions", "web")),
    Machine(4, "a", ("api", "auth", "payments")),
    Machine(4, "b", ("api", "catalog", "sessions", "webhooks")),
    Machine(4, "c", ("checkout", "docs", "notify", "worker")),
    Machine(8, "a", ("catalog", "mailer", "reports", "sessions", "wiki", "worker")),
    Machine(8, "b", ("api", "database", "payments", "search", "web")),
    Machine(8, "c", ("api", "images", "importer", "ranking")),
    Machine(8, "a", ("checkout", "exporter", "ranking", "search", "web")),
)
REPLICAS: Final = Counter(name for machine in MACHINES for name in machine.workloads)


def node_class() -> Object:
    """Return the node class, which sets how long a new node takes to join."""
    return {
        "apiVersion": "karpenter.kwok.sh/v1alpha1",
        "kind": "KWOKNodeClass",
        "metadata": {"name": NAME},
        "spec": {"nodeRegistrationDelay": NODE_READY_AFTER},
    }


def node_pool() -> Object:
    """Return the NodePool as it is while it is being filled: Karpenter may neither add nor remove a node."""
    spec = _claim_spec(cpus=(2, 4, 8), zones=("a", "b", "c"))
    return {
        "apiVersion": "karpenter.sh/v1",
        "kind": "NodePool",
        "metadata": {"name": NAME, "labels": {"pool": NAME}},
        "spec": {
            "template": {"metadata": {"labels": {"pool": NAME}}, "spec": spec},
            "limits": {"cpu": "0"},
            "disruption": {
                "consolidationPolicy": "WhenEmptyOrUnderutilized",
                "consolidateAfter": "30s",
                "budgets": [{"nodes": "0"}],
            },
        },
    }


def node_claim(name: str, machine: Machine, pool: Object) -> Object:
    """Return the NodeClaim that Karpenter would create for ``machine`` from the stored NodePool ``pool``."""
    metadata = pool["metadata"]
    hashes = {key: value for key, value in metadata["annotations"].items() if "-hash" in key}
    owner = {key: pool[key] for key in ("apiVersion", "kind")}
    owner |= {"name": NAME, "uid": metadata["uid"], "blockOwnerDeletion": True}
    labels = {"pool": NAME, "karpenter.sh/nodepool": NAME, "karpenter.kwok.sh/kwoknodeclass": NAME}
    pods = [DAEMON, *(one for one in WORKLOADS if one.name in machine.workloads)]
    requests = _requests(sum(one.millicores for one in pods)) | {"pods": str(len(pods))}
    spec = _claim_spec(cpus=(machine.cpus,), zones=(machine.zone,))
    return {
        "apiVersion": "karpenter.sh/v1",
        "kind": "NodeClaim",
        "metadata": {
            "name": name,
            "labels": labels,
            "annotations": hashes,
            "ownerReferences": [owner],
        },
        "spec": spec | {"resources": {"requests": requests}},
    }


def workload_manifests() -> list[Object]:
    """Return the DaemonSet, the 27 workloads and their PodDisruptionBudgets."""
    controllers = [_controller(one) for one in (DAEMON, *WORKLOADS)]
    return controllers + [_pdb(one) for one in WORKLOADS if one.has_pdb]


def _claim_spec(cpus: tuple[int, ...], zones: tuple[str, ...]) -> Object:
    allowed = {
        "node.kubernetes.io/instance-type": [f"c-{count}x-amd64-linux" for count in cpus],
        "topology.kubernetes.io/zone": [f"test-zone-{zone}" for zone in zones],
        "karpenter.sh/capacity-type": ["on-demand"],
        "kubernetes.io/arch": ["amd64"],
        "kubernetes.io/os": ["linux"],
    }
    return {
        "nodeClassRef": NODE_CLASS,
        "requirements": [
            {"key": key, "operator": "In", "values": values} for key, values in allowed.items()
        ],
        "expireAfter": "720h",
        "terminationGracePeriod": "1h",
    }


def _requests(millicores: int) -> dict[str, str]:
    # The nodes have 2 GiB for each CPU, so CPU is the scarce resource.
    return {"cpu": f"{millicores}m", "memory": f"{millicores}Mi"}


def _controller(workload: Workload) -> Object:
    selector = {"matchLabels": {"app": workload.name}}
    resources = {"requests": _requests(workload.millicores)}
    pod: Object = {
        "nodeSelector": {"pool": NAME},
        "containers": [{"name": "main", "image": workload.name, "resources": resources}],
    }
    metadata = {
        "labels": {"app": workload.name, "pool": NAME},
        "annotations": {READY_AFTER: f"{workload.ready_after}s", DIES_AFTER: "2s"},
    }
    spec: Object = {"selector": selector, "template": {"metadata": metadata, "spec": pod}}
    if workload is not DAEMON:
        spec["replicas"] = REPLICAS[workload.name]
    if workload.kind == "StatefulSet":
        spec |= {"serviceName": workload.name, "podManagementPolicy": "Parallel"}
        apart = [{"labelSelector": selector, "topologyKey": "kubernetes.io/hostname"}]
        pod["affinity"] = {
            "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": apart}
        }
    return {
        "apiVersion": "apps/v1",
        "kind": workload.kind,
        "metadata": {"name": workload.name, "namespace": NAMESPACE},
        "spec": spec,
    }


def _pdb(workload: Workload) -> Object:
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": workload.name, "namespace": NAMESPACE},
        "spec": {"maxUnavailable": 1, "selector": {"matchLabels": {"app": workload.name}}},
    }
