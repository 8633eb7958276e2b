"""Tests that all ReplicaSets of one owner count as one workload, whatever the owner's kind."""

from typing import Any

import pytest

from hooks.cluster.errors import OutOfTime, Refused
from hooks.protocol.controllers import parse_controller
from hooks.rotation.checks.may_move.hazards import find_hazards
from hooks.rotation.health.controllers import (
    Health,
    belongs_to,
    read_health,
    version_of,
    workloads_of_pods,
)
from hooks.rotation.health.recovery import count_before_drain, missing_pods
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.records import Workload
from hooks.rotation.model.shares import reserved_whole, shares_in
from hooks.rotation.state.workloads import workloads_on
from tests.support.rotation.health_objects import NOW, claim, pod, reader_of

ARGO = "rollouts-pod-template-hash"
OWNERS = [("Rollout", ARGO), ("Release", "track"), ("Release", "pod-template-hash")]


def replica(label: str, version: str, node: str, **changes: Any) -> Pod:
    labels = {"app": "web", label: version}
    return pod(f"web-{version}-x", node, controller_kind="ReplicaSet", labels=labels, **changes)


def cluster(kind: str, label: str, *pods: Pod, **objects: Any) -> Reader:
    """Return a reader with the ReplicaSets web-stable and web-canary, which want one Pod each."""
    metadata = {"ownerReferences": [{"kind": kind, "name": "web", "controller": True}]}
    replica_sets = {}
    for version in ("stable", "canary"):
        spec = {"selector": {"matchLabels": {"app": "web", label: version}}}
        manifest = {"metadata": metadata, "spec": spec, "status": {"readyReplicas": 1}}
        replica_sets[f"web-{version}"] = parse_controller("ReplicaSet", manifest)
    return reader_of(*pods, wanted=replica_sets, **objects)


@pytest.mark.parametrize(("kind", "label"), OWNERS)
@pytest.mark.parametrize("is_ready", [False, True])
def test_the_stable_pod_stays_while_the_canary_is_not_ready(
    kind: str, label: str, is_ready: bool
) -> None:
    pods = replica(label, "stable", "old"), replica(label, "canary", "other", ready=is_ready)
    hazards = find_hazards(cluster(kind, label, *pods), Safety(), claim("old"), NOW)
    detail = f"Pod shop/web-stable-x belongs to {kind} shop/web, which has only 1 of 2 Pods Ready"
    assert [each.detail for each in hazards] == ([] if is_ready else [detail])


@pytest.mark.parametrize(("kind", "label"), OWNERS)
def test_two_lanes_do_not_drain_the_stable_pod_and_the_canary_together(
    kind: str, label: str
) -> None:
    pods = replica(label, "stable", "old"), replica(label, "canary", "other")
    reader = cluster(kind, label, *pods)
    assert workloads_on(reader, "old") & workloads_on(reader, "other")


@pytest.mark.parametrize(("kind", "label"), OWNERS)
def test_the_verification_counts_the_pods_of_all_replica_sets(kind: str, label: str) -> None:
    stable, canary = replica(label, "stable", "old"), replica(label, "canary", "other")
    (moved,) = count_before_drain(cluster(kind, label, stable, canary), "old", Safety(), NOW)
    assert missing_pods(cluster(kind, label, canary), moved, NOW) == 1
    assert missing_pods(cluster(kind, label, stable, canary), moved, NOW) == 0


def test_an_unreadable_replica_set_is_still_reserved_by_its_own_name() -> None:
    stable = replica("track", "stable", "old")
    assert len(workloads_on(reader_of(stable, error=Refused(403, "forbidden")), "old")) == 1
    with pytest.raises(OutOfTime):
        workloads_on(reader_of(stable, error=OutOfTime("late")), "old")


def test_a_replica_set_without_pods_still_counts_and_other_workloads_do_not() -> None:
    (rollout,) = workloads_of_pods([replica(ARGO, "stable", "old")])
    labels = {"app": "web", "pod-template-hash": "5d"}
    others = pod("web-0"), pod("admin-5d-x", controller_kind="ReplicaSet", labels=labels)
    reader = cluster("Rollout", ARGO, replica(ARGO, "canary", "other"), *others)
    assert (rollout.title, read_health(reader, rollout)) == ("Rollout shop/web", Health(2, 1, 0))


def test_a_very_large_rollout_is_judged_by_the_status_of_its_replica_set() -> None:
    pods = [replica(ARGO, "stable", "old")] * 500
    (rollout,) = workloads_of_pods(pods)
    assert read_health(cluster("Rollout", ARGO, *pods), rollout) == Health(1, 1, 0)


def test_a_record_that_names_the_replica_set_of_a_rollout_still_finds_its_pods() -> None:
    stored = Workload("shop", "ReplicaSet", "web-stable", ready=1)
    stable = replica(ARGO, "stable", "old")
    assert belongs_to(stable, stored)
    assert read_health(cluster("Rollout", ARGO, stable), stored) == Health(1, 1, 0)
    assert version_of(stable) == "stable"


@pytest.mark.parametrize(("kind", "label"), OWNERS)
def test_all_hashes_of_a_workload_with_a_known_size_are_shared(kind: str, label: str) -> None:
    metadata = {"ownerReferences": [{"kind": kind, "name": "web", "controller": True}]}
    spec = {"replicas": 40, "selector": {"matchLabels": {"app": "web", label: "stable"}}}
    wanted = {"web-stable": parse_controller("ReplicaSet", {"metadata": metadata, "spec": spec})}
    reserved = workloads_on(reader_of(replica(label, "stable", "old"), wanted=wanted), "old", 10)
    assert (set(shares_in(reserved).values()), reserved_whole(reserved)) == ({(1, 4)}, frozenset())


@pytest.mark.parametrize("error", [None, Refused(403, "forbidden")])
def test_a_workload_of_unknown_size_is_reserved_as_a_whole(error: Refused | None) -> None:
    reader = reader_of(replica("pod-template-hash", "stable", "old"), error=error)
    assert workloads_on(reader, "old", 100) == workloads_on(reader, "old") != frozenset()
