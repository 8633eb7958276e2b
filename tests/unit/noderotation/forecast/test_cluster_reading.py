"""A command that reads only a part of a cluster gives the same answer as with a dump of all objects.

``NODEROTATION_FORECASTS=100`` tests that many random clusters.
"""

import json
import math
import os
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path
from random import Random

import pytest

from hooks.cluster.admin import AdminClient
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.state.records import to_annotation
from hooks.rotation.state.workloads import workloads_of
from hooks.rotation.successor.placeholder import placeholder_name_for
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.model.requests.estimate import RequestEstimate, estimate_request
from noderotation.forecast.model.requests.request import Selectors, build_request
from noderotation.inputs import cluster_reading, listing
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.forecast.dumps import (
    KEPT,
    NOW,
    Object,
    at,
    budget,
    node,
    ours,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.graceful_drain import CONTROLLER
from tests.support.forecast.served import run_on, serving
from tests.support.sizes import sized

SEEDS = range(int(os.environ.get("NODEROTATION_FORECASTS", sized("1", soak="4"))))
POOLS = ("api", "batch", "db", "web")
ALL_DAY = "00:00-23:59"
UNRELATED_AUTOSCALER: Object = {
    "apiVersion": "autoscaling/v2",
    "kind": "HorizontalPodAutoscaler",
    "metadata": {"name": "other", "namespace": "other"},
    "spec": {"scaleTargetRef": {"kind": "Deployment", "name": "other"}, "maxReplicas": 3},
}
"""A dump without any autoscaler does not show, as the cluster does, that a workload has none."""


def workload(name: str, nodes: list[str], chance: Random) -> Iterator[Object]:
    """Yield the Pods of one workload on the given nodes, with a controller, a PDB and volumes by chance."""
    namespace, kind = (
        chance.choice(["shop", "lab"]),
        chance.choice(["Deployment", "StatefulSet", "Cluster"]),
    )
    labels = {"app": name, "pod-template-hash": "5d8", "tier": chance.choice("abcdefgh")}
    labels |= {"noderotation.io/workload": "quorum"} if chance.random() < 0.15 else {}
    owner = (
        {"kind": "ReplicaSet", "name": f"{name}-5d8"}
        if kind == "Deployment"
        else {"kind": kind, "name": name}
    )
    owner["apiVersion"] = "example.com/v1" if kind == "Cluster" else "apps/v1"
    spec: Object = {}
    if chance.random() < 0.2:
        labels["repels"] = "yes"
        term = {
            "labelSelector": {"matchLabels": {"repels": "yes"}},
            "topologyKey": "kubernetes.io/hostname",
        }
        spec["affinity"] = {
            "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
        }
    meta, selector = {"name": name, "namespace": namespace}, {"matchLabels": {"app": name}}
    if chance.random() < 0.1:
        spec["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]
        host = {"key": "kubernetes.io/hostname", "operator": "In", "values": nodes[:1]}
        local = {
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [host]}]}}
        }
        yield {
            "apiVersion": "v1",
            "kind": "PersistentVolumeClaim",
            "metadata": meta,
            "spec": {"volumeName": name},
        }
        yield {
            "apiVersion": "v1",
            "kind": "PersistentVolume",
            "metadata": {"name": name},
            "spec": local,
        }
    for on in nodes:
        made = pod(name, on, KEPT if chance.random() < 0.03 else None, **spec)
        made["metadata"] |= {
            "namespace": namespace,
            "labels": labels,
            "ownerReferences": [{**owner, "controller": True}],
        }
        if chance.random() < 0.2:
            made["status"] = {"phase": chance.choice(["Running", "Pending", "Failed", "Succeeded"])}
        yield made
    if kind != "Cluster" and chance.random() < 0.8:
        wanted = {"replicas": len(nodes) + chance.choice([0, 0, 0, 2]), "selector": selector}
        yield {"apiVersion": "apps/v1", "kind": kind, "metadata": meta, "spec": wanted}
    if chance.random() < 0.15:
        selector = {"matchLabels": {"tier": labels["tier"]}}
    if chance.random() < 0.5:
        status = {"expectedPods": len(nodes), "disruptionsAllowed": int(chance.random() < 0.7)}
        least = {"minAvailable": max(len(nodes) - 1, 1), "selector": selector}
        yield {**budget(name), "metadata": meta, "spec": least, "status": status}


def rotation(name: str, chance: Random) -> tuple[Object, Object]:
    """Return the annotations of a NodePool and of its first NodeClaim, in a random state of a rotation."""
    other = Pod(
        "", "shop", controller_kind="StatefulSet", controller_name=f"{chance.choice(POOLS)}0"
    )
    workloads, claim = ",".join(workloads_of([other], ())), f"{name}-0"
    moved = tuple(
        Workload(ns, kind, f"{name}0", 2)
        for ns in ("shop", "lab")
        for kind in ("Deployment", "StatefulSet")
    )
    move = VerificationRecord(
        "gone", NOW - timedelta(minutes=9), moved, successor=claim, completed=NOW
    )
    return chance.choice(
        [
            (ours(verifying=to_annotation(move), last_rotation_at=at("-1h")), {}),
            ({}, {}),
            ({}, {}),
            (ours(last_rotation_at=at("-1m"), last_workloads=workloads), {}),
            (ours(active_rotation=claim), ours(state="pending", started_at=at("-1m"))),
            (
                ours(active_rotation=claim, active_rotation_state="draining", workloads=workloads),
                ours(state="draining", started_at=at("-5m")),
            ),
        ]
    )


def placeholder(claim: str, host: str) -> Object:
    made, marks = pod("placeholder", host), ours(surge_for=claim)
    name = placeholder_name_for(claim)
    return made | {
        "metadata": {"name": name, "namespace": "system", "labels": marks, "annotations": marks}
    }


def random_cluster(seed: int) -> Iterator[Object]:
    chance = Random(seed)
    yield policy(
        chance.choice([ALL_DAY, "02:00-05:00"]), surge={"parallelism": chance.choice([1, 2])}
    )
    nodes = {name: [f"{name}-{n}" for n in range(chance.randint(1, 4))] for name in POOLS}
    for name, own in nodes.items():
        on_pool, on_claim = rotation(name, chance)
        yield pool(name, on_pool)
        for each in own:
            left = f"{chance.choice([chance.randrange(5, 40), chance.randrange(5, 300)])}h"
            yield node(each, left, of=name, marks=on_claim if each == own[0] else None)
        if on_claim and chance.random() < 0.7:
            yield placeholder(own[0], chance.choice(["", *own[1:]]))
        for number in range(3):
            hosts = own + (nodes[chance.choice(POOLS)] if chance.random() < 0.2 else [])
            yield from workload(f"{name}{number}", sorted(set(chance.choices(hosts, k=3))), chance)


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_the_answers_match_those_for_a_full_dump(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    objects = [*random_cluster(seed), CONTROLLER, UNRELATED_AUTOSCALER]
    # One list is always the cheapest for such a small cluster, so make narrow queries appear cheaper.
    monkeypatch.setattr(listing, "_NARROW_SHARE", (math.inf, math.inf, 3, 0.3)[seed % 4])
    expected = json.loads(run("status --output json", *objects).stdout)
    with serving(objects) as server:
        for status in expected["pools"]:
            narrow = run_on(server, tmp_path, f"status {status['nodePool']} --output json")
            assert json.loads(narrow) == {**expected, "pools": [status]}
        for words in ("status --output json", "plan --for 2d --output json"):
            assert run_on(server, tmp_path, words) == run(words, *objects).stdout


@pytest.mark.parametrize("seed", SEEDS[::2])
def test_the_estimate_of_rotate_matches_that_of_a_simulation_of_all_pools(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(listing, "_NARROW_SHARE", math.inf)

    def estimate(fleet: Fleet) -> RequestEstimate:
        fleet.claims_of("web")
        old = Selectors("web", created_before=NOW - timedelta(days=12))
        return estimate_request(fleet, build_request(old, fleet, NOW), NOW, Assumptions())

    with (
        serving(random_cluster(seed)) as server,
        AdminClient(kubeconfig(tmp_path, server.url, {})) as client,
    ):
        narrow = cluster_reading.OnDemandReader(listing.Listing(client.connection, [], ())).answer(
            estimate
        )
        monkeypatch.setattr(
            "noderotation.forecast.model.requests.estimate.linked_pools", lambda *_: POOLS
        )
        assert narrow == estimate(
            cluster_reading.read_all_pools(listing.Listing(client.connection, [], ())).fleet
        )


def test_a_pool_waits_for_a_pool_that_waits_for_a_third(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(listing, "_NARROW_SHARE", math.inf)
    objects, times = (
        [policy(ALL_DAY), pod("x", "api"), pod("x", "db"), pod("y", "db"), pod("y", "web")],
        [],
    )
    objects.append(CONTROLLER)
    for name, left in (("web", "9h"), ("db", "8h"), ("api", "7h")):
        objects += [pool(name), node(name, left, of=name)]
        with serving(objects) as server:
            found = run_on(server, tmp_path, "status web --output json")
        assert found == run("status web --output json", *objects).stdout
        times.append(json.loads(found)["pools"][0]["doneAt"])
    assert len(set(times)) == 3


def test_status_warns_of_an_expiry_before_the_node_is_due(tmp_path: Path) -> None:
    stranded = pod("web", "a", nodeSelector={"disk": "retired"})
    objects = [policy(ALL_DAY), pool(), node("a", "60h"), stranded, CONTROLLER]
    with serving(objects) as server:
        found = run_on(server, tmp_path, "status api --output json")
    assert found == run("status --output json", *objects).stdout
    (status,) = json.loads(found)["pools"]
    assert status["left"] == 0
    (stop,) = status["present"]["stoppedBy"]
    assert stop.startswith("NodeClaim a expires on Wed 2026-11-04 12:00 UTC without a rotation")


def test_the_bytes_for_one_pool_do_not_grow_with_the_other_pools(tmp_path: Path) -> None:
    sent, padding = [], {"example.com/padding": "x" * 5000}
    for size in (200, 400):
        objects = [policy(), pool(), pool("other"), node("a", "20h"), pod("web", "a")]
        objects += [node(f"n{n}", "20h", of="other", marks=padding) for n in range(size)]
        pods = [pod("other", f"n{n}", padding) for n in range(size)]
        for each in pods:
            each["metadata"]["namespace"] = "other"
        with serving([*objects, *pods]) as server:
            assert (
                json.loads(run_on(server, tmp_path, "status api --output json"))["pools"][0]["left"]
                == 1
            )
            sent.append(server.bytes_sent)
    assert sent[1] < sent[0] + 100


def test_every_read_of_the_rotation_logic_is_recorded() -> None:
    # These methods use kinds that are read completely at the start, or that a forecast never reads.
    complete = {
        "briefly",
        "pool",
        "pools",
        "placeholder",
        "placeholder_rejection",
        "eviction_denial",
        "deletion_denial",
        "detach_denial",
        "quotas",
        "move_refusals",
        "pod_events",
        "services",
        "endpoint_nodes",
        "daemon_set",
        "daemon_sets",
        "is_rolled",
        "is_single_node_claim",
        "volume_limits",
    }
    reads = {name for name in vars(Reader) if not name.startswith("_")}
    # `once` only passes the reader on, and each round of look-ups begins without its earlier answers.
    assert reads - complete - {"once"} <= set(vars(cluster_reading.RecordingFleet))
