"""Counts the bytes that ``noderotation status POOL`` receives in a cluster of 1,000 nodes.

The embedded API server applies selectors, pages and gzip by the rules of kube-apiserver. Every object has
``managedFields`` and its own random identifiers, so that it does not compress better than a real one.
"""

import gc
import json
from collections.abc import Iterator
from hashlib import sha256
from pathlib import Path
from random import Random
from uuid import UUID

import pytest
import urllib3

from noderotation.inputs.listing import KINDS
from noderotation.simulator.cluster.httpapi.server import ApiServer
from tests.support.forecast.dumps import Object, at, budget, node, pod, policy, pool
from tests.support.forecast.served import run_on, serving

POOLS = {"solo": 1, "batch": 100, "web": 300, "general": 599}
SHARING = ("web", "general")
"""The Deployments of these NodePools run on the nodes of both."""
DAEMONS = ("aws-node", "kube-proxy", "node-exporter")
PODS_PER_NODE = 17
DEPLOYMENTS_PER_NODE = 3
NAMESPACES = 100


def field_set(value: object) -> Object:
    if isinstance(value, dict):
        return {f"f:{key}": field_set(each) for key, each in value.items()}
    items = value if isinstance(value, list) else ()
    named = (each for each in items if isinstance(each, dict) and each.keys() & {"name", "type"})
    return {
        f'k:{{"name":"{each.get("name") or each["type"]}"}}': {".": {}, **field_set(each)}
        for each in named
    }


def stored(obj: Object, chance: Random) -> Object:
    """Return the object with the metadata that the API server adds."""
    managed = [
        {
            "manager": manager,
            "operation": "Update",
            "apiVersion": obj["apiVersion"],
            "time": some_time(chance),
            "fieldsType": "FieldsV1",
            "fieldsV1": field_set({part: obj.get(part) for part in parts}),
        }
        for manager, parts in (
            ("kube-controller-manager", ("metadata", "spec")),
            ("kubelet", ("status",)),
        )
    ]
    added = {
        "uid": str(UUID(bytes=chance.randbytes(16))),
        "resourceVersion": str(chance.randrange(10**9)),
        "creationTimestamp": some_time(chance),
        "managedFields": managed,
    }
    return {**obj, "metadata": added | obj["metadata"]}


def some_time(chance: Random) -> str:
    return at(f"-{chance.randrange(3600, 10**6)}s")


def containers(app: str) -> list[Object]:
    chance = Random(app)  # noqa: S311 - generated test data
    probe = {
        "httpGet": {"path": "/healthz", "port": 8080, "scheme": "HTTP"},
        "timeoutSeconds": 1,
        "periodSeconds": 10,
        "successThreshold": 1,
        "failureThreshold": 3,
    }
    return [
        {
            "name": name,
            "image": f"registry.example.com/{name}:{chance.randbytes(4).hex()}",
            "env": [{"name": f"SETTING_{n}", "value": chance.randbytes(5).hex()} for n in range(8)],
            "ports": [{"name": "http", "containerPort": 8080, "protocol": "TCP"}],
            "resources": {
                "requests": {"cpu": "100m", "memory": "256Mi"},
                "limits": {"memory": "256Mi"},
            },
            "volumeMounts": [
                {
                    "name": "kube-api-access",
                    "readOnly": True,
                    "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount",
                }
            ],
            "livenessProbe": probe,
            "readinessProbe": probe,
            "imagePullPolicy": "IfNotPresent",
            "terminationMessagePath": "/dev/termination-log",
            "terminationMessagePolicy": "File",
        }
        for name in (app, "proxy")
    ]


def running_pod(app: str, namespace: str, on: str, chance: Random) -> Object:
    tolerations = [
        {
            "key": f"node.kubernetes.io/{key}",
            "operator": "Exists",
            "effect": "NoExecute",
            "tolerationSeconds": 300,
        }
        for key in ("not-ready", "unreachable")
    ]
    made, started = (
        pod(app, on, containers=containers(app), tolerations=tolerations),
        some_time(chance),
    )
    owner = (
        {"kind": "DaemonSet", "name": app}
        if app in DAEMONS
        else {"kind": "ReplicaSet", "name": f"{app}-5d8"}
    )
    made["metadata"] |= {
        "name": f"{app}-5d8-{chance.randbytes(4).hex()}",
        "namespace": namespace,
        "labels": {"app": app, "pod-template-hash": "5d8", "team": namespace},
        "ownerReferences": [{**owner, "apiVersion": "apps/v1", "controller": True}],
    }
    made["status"] |= {
        "podIP": "10.{}.{}.{}".format(*chance.randbytes(3)),
        "startTime": started,
        "conditions": [
            {"type": kind, "status": "True", "lastProbeTime": None, "lastTransitionTime": started}
            for kind in (
                "PodReadyToStartContainers",
                "Initialized",
                "Ready",
                "ContainersReady",
                "PodScheduled",
            )
        ],
        "containerStatuses": [
            {
                "name": each["name"],
                "image": each["image"],
                "ready": True,
                "restartCount": 0,
                "imageID": f"{each['image']}@sha256:{sha256(each['image'].encode()).hexdigest()}",
                "containerID": f"containerd://{chance.randbytes(32).hex()}",
                "state": {"running": {"startedAt": started}},
            }
            for each in made["spec"]["containers"]
        ],
    }
    return made


def workloads(name: str, nodes: list[str], chance: Random) -> Iterator[Object]:
    """Yield Deployments with a PDB each, whose Pods are spread over ``nodes`` at random."""
    slots, count = nodes * PODS_PER_NODE, len(nodes) * DEPLOYMENTS_PER_NODE
    chance.shuffle(slots)
    for number in range(count):
        # All NodePools use the same namespaces, so a list of one namespace is not enough to save bytes.
        app, namespace, hosts = (
            f"{name}{number}",
            f"team-{chance.randrange(NAMESPACES)}",
            slots[number::count],
        )
        meta = {"name": app, "namespace": namespace}
        spec = {
            "replicas": len(hosts),
            "selector": {"matchLabels": {"app": app}},
            "template": {"spec": {"containers": containers(app)}},
        }
        yield {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": meta, "spec": spec}
        yield {
            **budget(app, 1),
            "metadata": meta,
            "status": {"expectedPods": len(hosts), "disruptionsAllowed": 1},
        }
        yield from (running_pod(app, namespace, on, chance) for on in hosts)


def cluster(chance: Random) -> Iterator[Object]:
    yield policy("18:00-06:00")
    nodes = {name: [f"{name}-{n}" for n in range(size)] for name, size in POOLS.items()}
    for name, own in nodes.items():
        yield pool(name, life="720h")
        for number, each in enumerate(own):
            # The first node of each NodePool is due, so `status` must find out which NodePools can delay it.
            left = f"{chance.randrange(30, 720) if number else 20}h"
            yield from node(each, left, of=name, life="720h")["items"]
            yield from (running_pod(app, "kube-system", each, chance) for app in DAEMONS)
        if name not in SHARING:
            yield from workloads(name, own, chance)
    yield from workloads("shared", [each for name in SHARING for each in nodes[name]], chance)


def read_everything_uncompressed(server: ApiServer) -> dict[str, int]:
    counts = dict.fromkeys(KINDS, 0)
    for kind, resource in KINDS.items():
        query: Object = {"continue": ""}
        while "continue" in query:
            fields = {"limit": "500", "continue": query["continue"]}
            page = urllib3.request(
                "GET", server.url + resource.collection_path(), fields=fields, timeout=60
            ).json()
            counts[kind] += len(page["items"])
            query = page["metadata"]
    return counts


@pytest.mark.timeout(1200)
def test_one_pool_takes_less_than_a_tenth_of_a_full_read(tmp_path: Path) -> None:
    # The garbage collector would spend most of the time scanning the server's objects.
    gc.disable()
    chance = Random(0)  # noqa: S311 - generated test data
    with serving(stored(each, chance) for each in cluster(chance)) as server:
        gc.freeze()
        gc.enable()
        counts, full = read_everything_uncompressed(server), server.bytes_sent
        assert (counts["Node"], counts["Pod"], counts["PodDisruptionBudget"]) == (1000, 20000, 3000)
        print(
            f"\nall objects without compression: {full / 1e6:.1f} MB in {len(server.calls)} requests"
        )
        shares = []
        for name in ("solo", "batch", "web"):
            before, calls = server.bytes_sent, len(server.calls)
            (status,) = json.loads(run_on(server, tmp_path, f"status {name} --output json"))[
                "pools"
            ]
            assert status["left"] > 0
            sent = server.bytes_sent - before
            shares.append(sent / full)
            print(
                f"status {name} ({POOLS[name]} nodes): {sent / 1e6:.2f} MB"
                f" in {len(server.calls) - calls} requests, {shares[-1]:.1%}"
            )
    assert max(shares) < 0.1
