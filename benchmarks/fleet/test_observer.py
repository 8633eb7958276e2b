"""Tests the observer and the description of the pool. No control plane is needed."""

import json

import pytest

from benchmarks.fleet import pool
from benchmarks.fleet.arms import TEMPLATE_CHANGE
from benchmarks.fleet.observer import Figures, observe
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.verdict.history import Change, Object
from tests.support.scenarios.defaults import NO_DRIFT
from tests.support.scenarios.hard_pools import Pools
from tests.support.scenarios.policies import policy

START = 10


def pod(at: float, name: str, node: str, state: str = "Ready", owner: str = "ReplicaSet") -> Change:
    """Return a change of a Pod, whose workload is the part of ``name`` before the dash."""
    metadata: Object = {
        "name": name,
        "uid": name,
        "labels": {"app": name.partition("-")[0]},
        "ownerReferences": [{"kind": owner}],
    }
    if state == "Terminating":
        metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    conditions = [{"type": "Ready", "status": str(state != "Starting")}]
    body = {
        "metadata": metadata,
        "spec": {"nodeName": node} if node else {},
        "status": {"conditions": conditions},
    }
    return Change(at, 0, "Pod", "DELETED" if state == "Gone" else "MODIFIED", body)


def claim(at: float, name: str, change: str = "ADDED") -> Change:
    return Change(at, 0, "NodeClaim", change, {"metadata": {"name": name}})


def verifying(at: float, **record: object) -> Change:
    annotations = {"lane-2.noderotation.io/verifying": json.dumps(record)}
    return Change(at, 0, "NodePool", "MODIFIED", {"metadata": {"annotations": annotations}})


def figures(*changes: Change) -> Figures:
    """Observe the changes on two nodes that run one Pod of "solo" and three Pods of "web"."""
    before = (
        claim(0, "a"),
        claim(0, "b"),
        pod(0, "solo-1", "a"),
        pod(0, "web-1", "a"),
        pod(0, "web-2", "a"),
        pod(0, "web-3", "b"),
        pod(0, "agent-1", "a", owner="DaemonSet"),
    )
    return observe(
        [*before, *changes, claim(90, "a", "DELETED"), claim(100, "b", "DELETED")], START
    )


def test_a_pod_that_found_no_node_counts_once() -> None:
    waiting = pod(21, "solo-2", "", "Starting")
    waiting.object["status"]["conditions"].append({"type": "PodScheduled", "status": "False"})
    assert figures(waiting, waiting, pod(22, "web-4", "", "Starting")).unschedulable_pods == 1


def test_an_evicted_single_replica_is_down_until_its_replacement_is_ready() -> None:
    assert figures(
        claim(11, "c"),
        pod(20, "solo-1", "a", "Terminating"),
        pod(21, "solo-2", "", "Starting"),
        pod(22, "solo-1", "a", "Gone"),
        claim(23, "c", "MODIFIED"),
        pod(24, "solo-2", "c", "Starting"),
        pod(30, "agent-1", "a", "Gone", owner="DaemonSet"),
        pod(45, "solo-2", "c"),
    ) == Figures(
        old_nodes=2,
        old_pods=4,
        seconds=90,
        soak_seconds=0,
        overlaps=0,
        evictions=1,
        unscheduled_seconds=3,
        single_down_seconds=25,
        new_nodes=1,
    )


def test_a_rollout_counts_as_an_eviction_but_not_as_downtime() -> None:
    seen = figures(pod(20, "solo-2", "c"), pod(21, "solo-1", "a", "Gone"))
    assert (seen.evictions, seen.single_down_seconds) == (1, 0)


def test_a_pod_that_never_gets_a_node_counts_until_the_history_ends() -> None:
    seen = figures(pod(20, "solo-1", "a", "Gone"), pod(30, "solo-2", "", "Starting"))
    assert (seen.unscheduled_seconds, seen.single_down_seconds) == (70, 80)


def test_losing_two_pods_of_one_node_is_no_overlap() -> None:
    assert figures(pod(20, "web-1", "a", "Gone"), pod(21, "web-2", "a", "Gone")).overlaps == 0


@pytest.mark.parametrize(("replacement", "overlaps"), [("Starting", 1), ("Ready", 0)])
def test_a_loss_on_another_node_overlaps_until_the_replacement_is_ready(
    replacement: str, overlaps: int
) -> None:
    seen = figures(
        pod(20, "web-1", "a", "Gone"),
        pod(21, "web-4", "c", replacement),
        pod(22, "web-3", "b", "Terminating"),
        pod(23, "web-3", "b", "Gone"),
    )
    assert (seen.overlaps, seen.evictions) == (overlaps, 2)


def test_only_the_soak_before_the_last_old_node_is_gone_counts() -> None:
    seen = figures(
        verifying(20, canary=True),
        verifying(30, canary=True, recovered="2026-01-01T00:00:00Z"),
        verifying(42),
        verifying(95, canary=True, recovered="2026-01-01T00:01:00Z"),
        verifying(120),
    )
    assert seen.soak_seconds == 12 + 5


@pytest.mark.parametrize("strategy", ["Surge", "MoveFirst"])
def test_the_soak_of_the_real_hooks_is_measured(strategy: str) -> None:
    with Pools("p", pace=Pace()) as stage:
        stage.pool()
        stage.api.patch("NodePool", "pa", {"spec": {"disruption": {"budgets": [NO_DRIFT]}}})
        stage.app("web", "1500m", replicas=2)
        stage.app("shop", "1500m", replicas=2)
        started = stage.changes[-1].at + 1
        stage.pause(3600)
        stage.api.patch("NodePool", "pa", TEMPLATE_CHANGE)
        spec = {"strategy": strategy, "rotateDrifted": True, "safety": {"canarySoak": "5m"}}
        stage.api.apply_objects(policy("pa", name="", surge=None, **spec))
        stage.pause(3600)
        seen = observe(stage.changes, started)
    assert seen.old_nodes == 2
    assert 270 <= seen.soak_seconds <= 330


def test_a_history_in_which_an_old_node_remains_is_refused() -> None:
    with pytest.raises(ValueError, match="not replaced: c"):
        figures(claim(0, "c"))


def test_the_pool_has_the_documented_size_and_is_93_percent_full() -> None:
    requests = {one.name: one.millicores for one in pool.WORKLOADS}
    used = [
        pool.DAEMON.millicores + sum(requests[name] for name in machine.workloads)
        for machine in pool.MACHINES
    ]
    # Karpenter's KWOK provider reserves 100 millicores on each node.
    allocatable = [machine.cpus * 1000 - 100 for machine in pool.MACHINES]
    assert (len(pool.MACHINES), len(pool.REPLICAS), pool.REPLICAS.total()) == (16, 27, 54)
    assert pool.REPLICAS.keys() == requests.keys()
    assert all(one <= limit for one, limit in zip(used, allocatable, strict=True))
    assert round(100 * sum(used) / sum(allocatable)) == 93
