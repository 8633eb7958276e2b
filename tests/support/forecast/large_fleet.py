"""A generated cluster of 6 NodePools, 150 nodes and 2,500 Pods, as kubectl would dump it at ``NOW``.

``large_fleet()`` returns the objects without a RotationPolicy, and ``weeknights()`` returns a policy for
them. ``python -m tests.support.forecast.large_fleet`` prints the dump.

| NodePool | Nodes | What is special |
|---|---|---|
| general | 60 | nodes of all ages, most Deployments, a Pod without an owner, two problematic PDBs |
| web | 36 | 24 nodes were created within 12 minutes, and expire on a Tuesday morning |
| batch | 24 | Jobs, of which half have ``do-not-disrupt`` |
| data | 15 | StatefulSets and databases; the only NodePool without a ``terminationGracePeriod`` |
| gpu | 9 | Pods that take two hours to shut down; one Node has ``do-not-disrupt`` |
| system | 6 | a static NodePool |
"""

import sys
from collections.abc import Iterator, Sequence
from datetime import timedelta
from itertools import count
from random import Random

from hooks.rotation.model.durations import format_timestamp
from tests.support.forecast.dumps import DAYS, KEPT, NOW, Object, dump, policy, pool

POOLS = {
    "general": (60, 504, "1h"),
    "web": (36, 336, "30m"),
    "batch": (24, 168, "6h"),
    "data": (15, 720, None),
    "gpu": (9, 336, "1h"),
    "system": (6, 720, "1h"),
}
"""The number of nodes, the ``expireAfter`` in hours and the ``terminationGracePeriod`` of each NodePool."""
POD_COUNT = 2500
_TEAMS = ("shop", "payments", "search", "identity", "ads", "media", "support", "growth")
_APPS = ("api", "worker", "frontend", "gateway", "cache", "indexer", "mailer", "scheduler")
_READY = [{"type": "Ready", "status": "True"}]


def weeknights(**spec: object) -> Object:
    """Return a RotationPolicy for all NodePools, with a window of three hours before each working day."""
    made = policy("02:00-05:00", "Europe/Berlin", **spec)
    made["spec"]["maintenanceWindows"][0]["days"] = DAYS[:5]
    return made


def large_fleet(seed: int = 0) -> list[Object]:
    """Return the NodePools, NodeClaims, Nodes, Pods, PDBs and controllers of the cluster."""
    cluster = _Cluster(Random(seed))
    for name in POOLS:
        cluster.add_pool(name)
    cluster.add_special_workloads()
    for namespace, name in _deployment_names():
        left = POD_COUNT - cluster.pod_count
        if not left:
            break
        replicas = min(cluster.chance.choice((1, 2, 2, 3, 3, 4, 6, 8, 12, 20)), left)
        nodes = cluster.pick(cluster.chance.choice(("general", "general", "web")), replicas)
        cluster.add_workload("Deployment", namespace, name, nodes)
        if replicas > 1 and cluster.chance.random() < 0.6:
            cluster.add_pdb(namespace, name, replicas, allowed=1, maxUnavailable=1)
    return cluster.objects


def _deployment_names() -> Iterator[tuple[str, str]]:
    for n in count(1):
        yield from ((team, app if n == 1 else f"{app}-{n}") for app in _APPS for team in _TEAMS)


def _object(version: str, kind: str, meta: Object, spec: Object, status: Object) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": meta, "spec": spec, "status": status}


class _Cluster:
    def __init__(self, chance: Random) -> None:
        self.chance, self.pod_count = chance, 0
        self.objects: list[Object] = []
        self._nodes: dict[str, list[Object]] = {}

    def _suffix(self, length: int = 5) -> str:
        return "".join(self.chance.choices("bcdfghjklmnpqrstvwxz2456789", k=length))

    def pick(self, pool_name: str, number: int) -> list[Object]:
        return self.chance.choices(self._nodes[pool_name], k=number)

    def add_pool(self, name: str) -> None:
        size, hours, grace = POOLS[name]
        made = pool(name, life=f"{hours}h")
        made["spec"] |= {"replicas": size} if name == "system" else {}
        made["metadata"]["labels"] = {"tier": name}
        if grace is None:
            del made["spec"]["template"]["spec"]["terminationGracePeriod"]
        else:
            made["spec"]["template"]["spec"]["terminationGracePeriod"] = grace
        self.objects.append(made)
        for n in range(size):
            left = timedelta(minutes=self.chance.randrange(30 * 60, hours * 60 - 60))
            if name == "web" and n < 24:
                left = timedelta(days=8, hours=10, seconds=30 * n)
            self._add_node(name, n, timedelta(hours=hours) - left)

    def _add_node(self, pool_name: str, n: int, age: timedelta) -> None:
        _, hours, grace = POOLS[pool_name]
        address = f"{40 + list(POOLS).index(pool_name)}-{n}-{self.chance.randrange(256)}"
        name = f"ip-10-{address}.eu-central-1.compute.internal"
        labels = {
            "karpenter.sh/nodepool": pool_name,
            "karpenter.sh/capacity-type": "on-demand",
            "kubernetes.io/arch": "amd64",
            "kubernetes.io/hostname": name,
            "node.kubernetes.io/instance-type": "m6i.2xlarge",
            "topology.kubernetes.io/zone": f"eu-central-1{'abc'[n % 3]}",
        }
        meta = {"creationTimestamp": format_timestamp(NOW - age), "labels": labels}
        size = {"cpu": "8", "memory": "32Gi", "pods": "58"}
        status = {"conditions": _READY, "capacity": size, "allocatable": size}
        claim = _object(
            "karpenter.sh/v1",
            "NodeClaim",
            meta | {"name": f"{pool_name}-{self._suffix()}"},
            {"expireAfter": f"{hours}h"} | ({"terminationGracePeriod": grace} if grace else {}),
            status | {"nodeName": name, "imageID": "ami-0a1b2c3d"},
        )
        annotations = KEPT if (pool_name, n) == ("gpu", 0) else {}
        node = _object("v1", "Node", meta | {"name": name, "annotations": annotations}, {}, status)
        self.objects += [claim, node]
        self._nodes.setdefault(pool_name, []).append(node)

    def add_special_workloads(self) -> None:
        everywhere = [node for nodes in self._nodes.values() for node in nodes]
        for name in ("aws-node", "kube-proxy", "fluent-bit"):
            self.add_workload("DaemonSet", "kube-system", name, everywhere)
        self.add_workload("Deployment", "kube-system", "coredns", self._nodes["system"][:2])
        self.add_workload("Deployment", "shop", "checkout", self._nodes["web"][:3])
        self.add_workload("", "default", "debug", self.pick("general", 1))
        self.add_workload("StatefulSet", "monitoring", "prometheus", self.pick("data", 1))
        self.add_workload("StatefulSet", "streaming", "kafka", self._nodes["data"][:5])
        self.add_pdb("streaming", "kafka", 5, allowed=1, maxUnavailable=1)
        self.add_workload("Deployment", "payments", "ledger", self._nodes["general"][:2])
        self.add_pdb("payments", "ledger", 2, allowed=0, maxUnavailable=0)
        broken = self.add_workload("Deployment", "search", "ranker", self._nodes["general"][2:5])[0]
        broken["status"]["conditions"] = [{"type": "Ready", "status": "False"}]
        self.add_pdb("search", "ranker", 3, allowed=0, minAvailable=2)
        for made in self.add_workload("Deployment", "ml", "inference", self._nodes["gpu"]):
            made["spec"]["terminationGracePeriodSeconds"] = 7200
        for n, team in enumerate(_TEAMS[:3]):
            members = self.add_workload("Cluster", team, "postgres", self._nodes["data"][n::5])
            for made in members:
                role = "primary" if made is members[0] else "replica"
                made["metadata"]["labels"]["cnpg.io/instanceRole"] = role
            primary = {"matchLabels": members[0]["metadata"]["labels"]}
            self.add_pdb(team, "postgres-primary", 1, allowed=0, minAvailable=1, selector=primary)
        for n, node in enumerate(self.pick("batch", 40)):
            (made,) = self.add_workload("Job", "etl", f"export-{29_000_000 + 5 * n}", [node])
            started = format_timestamp(NOW - timedelta(minutes=self.chance.randrange(5, 60)))
            made["metadata"] |= {"annotations": KEPT if n % 2 else {}, "creationTimestamp": started}
            made["spec"]["restartPolicy"], made["status"]["startTime"] = "Never", started

    def add_workload(
        self, kind: str, namespace: str, name: str, nodes: Sequence[Object]
    ) -> list[Object]:
        """Add a controller and one Pod on each of the nodes, and return the Pods."""
        labels, owner = {"app": name}, {"kind": kind, "name": name}
        owner["apiVersion"] = {"Job": "batch/v1", "Cluster": "postgresql.cnpg.io/v1"}.get(
            kind, "apps/v1"
        )
        if kind in {"Deployment", "StatefulSet", "Job"}:
            spec: Object = {"selector": {"matchLabels": {"app": name}}}
            spec["parallelism" if kind == "Job" else "replicas"] = len(nodes)
            meta = {"name": name, "namespace": namespace}
            status = {"replicas": len(nodes), "readyReplicas": len(nodes)}
            self.objects.append(_object(owner["apiVersion"], kind, meta, spec, status))
        if kind == "Deployment":
            labels["pod-template-hash"] = self._suffix(9)
            owner |= {"kind": "ReplicaSet", "name": f"{name}-{labels['pod-template-hash']}"}
        requests = {"cpu": self.chance.choice(("50m", "100m", "250m")), "memory": "256Mi"}
        container = {"name": "main", "image": f"{name}:1.4", "resources": {"requests": requests}}
        pods = []
        for n, node in enumerate(nodes):
            suffix = n if kind in {"StatefulSet", "Cluster"} else self._suffix()
            created = node["metadata"]["creationTimestamp"]
            pod_meta = {
                "name": f"{owner['name']}-{suffix}" if kind else name,
                "namespace": namespace,
                "creationTimestamp": created,
                "labels": dict(labels),
                "ownerReferences": [owner | {"controller": True}] if kind else [],
            }
            spec = {
                "nodeName": node["metadata"]["name"],
                "containers": [container],
                "restartPolicy": "Always",
                "terminationGracePeriodSeconds": 30,
            }
            running = {"phase": "Running", "startTime": created, "conditions": _READY}
            pods.append(_object("v1", "Pod", pod_meta, spec, running))
        self.objects += pods
        self.pod_count += len(pods)
        return pods

    def add_pdb(self, namespace: str, name: str, pods: int, allowed: int, **spec: object) -> None:
        desired = spec.get("minAvailable", pods - allowed)
        status = {
            "expectedPods": pods,
            "desiredHealthy": desired,
            "currentHealthy": pods if allowed else desired,
            "disruptionsAllowed": allowed,
        }
        meta = {"name": name, "namespace": namespace}
        spec = {"selector": {"matchLabels": {"app": name}}} | spec
        self.objects.append(_object("policy/v1", "PodDisruptionBudget", meta, spec, status))


if __name__ == "__main__":
    sys.stdout.write(dump(*large_fleet()))
