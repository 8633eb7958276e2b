"""What a PodDisruptionBudget counts."""

import pytest

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.controllers.budgets import Budgets, covered
from noderotation.simulator.cluster.objects import Obj, name_of
from noderotation.simulator.cluster.store.kinds import (
    DEPLOYMENTS,
    PODDISRUPTIONBUDGETS,
    PODS,
    REPLICASETS,
    STATEFULSETS,
)
from tests.support.simulator.cluster.controllers.worlds import World, at, counts, guarded, workload


@pytest.mark.parametrize(
    ("spec", "figures"),
    [
        ({"minAvailable": 2}, (3, 3, 2, 1)),
        ({"minAvailable": "50%"}, (3, 3, 2, 1)),
        ({"minAvailable": "100%"}, (3, 3, 3, 0)),
        ({"maxUnavailable": 1}, (3, 3, 2, 1)),
        ({"maxUnavailable": "34%"}, (3, 3, 1, 2)),
        ({"maxUnavailable": 0}, (3, 3, 3, 0)),
        ({"maxUnavailable": 5}, (3, 3, 0, 3)),
    ],
)
def test_a_budget_counts(spec: Obj, figures: tuple[int, int, int, int]) -> None:
    assert counts(guarded(3, **spec)) == figures


def test_the_status_is_whole() -> None:
    world = guarded(2, minAvailable=2)
    assert world.status(PODDISRUPTIONBUDGETS, "web") == {
        "currentHealthy": 2,
        "desiredHealthy": 2,
        "disruptionsAllowed": 0,
        "expectedPods": 2,
        "observedGeneration": 1,
        "conditions": [
            {
                "type": "DisruptionAllowed",
                "status": "False",
                "reason": "InsufficientPods",
                "message": "",
                "observedGeneration": 1,
                "lastTransitionTime": at(0),
            }
        ],
    }


def test_a_budget_over_pods_without_a_scale_allows_nothing() -> None:
    world = guarded(1)
    world.daemon_set()
    world.budget("agent", maxUnavailable=1)
    world.run(10)
    assert world.status(PODDISRUPTIONBUDGETS, "agent") == {
        "currentHealthy": 0,
        "desiredHealthy": 0,
        "disruptionsAllowed": 0,
        "expectedPods": 0,
        "conditions": [
            {
                "type": "DisruptionAllowed",
                "status": "False",
                "reason": "SyncFailed",
                "message": "apps/v1/DaemonSet does not implement the scale subresource",
                "observedGeneration": 0,
                "lastTransitionTime": at(10),
            }
        ],
    }


def test_pods_without_a_workload_count_only_with_a_plain_number() -> None:
    world = World()
    world.node("n")
    world.pod("lone")
    world.budget("lone", minAvailable=1)
    world.run(10)
    status = world.status(PODDISRUPTIONBUDGETS, "lone")
    assert (status["expectedPods"], status["currentHealthy"]) == (1, 1)
    world.change(PODDISRUPTIONBUDGETS, "lone", lambda it: it["spec"].update(minAvailable="50%"))
    world.run(1)
    status = world.status(PODDISRUPTIONBUDGETS, "lone")
    assert (status["expectedPods"], status["disruptionsAllowed"]) == (0, 0)


def test_pods_whose_workload_is_gone_can_not_be_counted() -> None:
    world = guarded(1, maxUnavailable=1)
    (name,) = world.names("web")
    reference = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "gone", "uid": "u"}
    owned = {**reference, "controller": True}
    world.controllers = [Budgets(world.store, world.clock)]
    world.change(PODS, name, lambda it: it["metadata"].update(ownerReferences=[owned]))
    world.settle()
    condition = world.status(PODDISRUPTIONBUDGETS, "web")["conditions"][0]
    assert (condition["reason"], condition["message"]) == (
        "SyncFailed",
        f'found no controllers for pod "{name}"',
    )


@pytest.mark.parametrize(
    ("owned", "api_version", "kind"),
    [
        pytest.param(DEPLOYMENTS, "example.com/v1", "Gateway", id="an operator's Deployment"),
        pytest.param(STATEFULSETS, "example.com/v1", "Database", id="an operator's StatefulSet"),
        pytest.param(REPLICASETS, "example.com/v1", "Rollout", id="an operator's ReplicaSet"),
        pytest.param(REPLICASETS, "apps/v1", "Deployment", id="the Deployment is gone"),
    ],
)
def test_a_workload_with_an_owner_counts_its_own_replicas(
    owned: Resource, api_version: str, kind: str
) -> None:
    world = World()
    world.node("n")
    if owned == STATEFULSETS:
        world.store.create(STATEFULSETS, workload("web", replicas=3, serviceName="web"))
    else:
        world.deployment(3)
    world.run(60)
    world.controllers = [Budgets(world.store, world.clock)]
    (name,) = map(name_of, world.store.all(owned))
    owner = {"apiVersion": api_version, "kind": kind, "name": "x", "uid": "u", "controller": True}
    world.change(owned, name, lambda it: it["metadata"].update(ownerReferences=[owner]))
    world.change(owned, name, lambda it: it["spec"].update(replicas=4))
    world.budget("web", maxUnavailable=2)
    world.settle()
    assert counts(world) == (4, 3, 2, 1)


def test_a_budget_without_a_selector_covers_nobody_and_an_empty_one_everybody() -> None:
    world = guarded(1)
    pods = world.pods("web")
    metadata = {"name": "b", "namespace": "default"}
    assert covered({"metadata": metadata, "spec": {}}, pods) == []
    assert covered({"metadata": metadata, "spec": {"selector": {}}}, pods) == pods
