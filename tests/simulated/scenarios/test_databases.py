"""Tests whole rotations of a node that runs a database's primary. The tests play the operator."""

from collections.abc import Iterator

import pytest

from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.objects import uid_of
from noderotation.simulator.verdict.queries import is_ready, node_of
from noderotation.simulator.verdict.rotations import rotations
from tests.support.scenarios.databases import protect_primary, set_role
from tests.support.scenarios.faults import fail_pod
from tests.support.scenarios.foreseen import foresee, planned
from tests.support.scenarios.hard_pools import ASSUMED, Pools
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers
from tests.support.scenarios.policies import policy
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World

pytestmark = pytest.mark.long

MINUTE = 60
PRIMARY = "pa-db-0"


@pytest.fixture
def stage() -> Iterator[Pools]:
    with Pools("p", pace=Pace()) as made:
        yield made


def database(stage: Pools, shape: Shape | None = None) -> World:
    """Create two instances on a node each, and request the rotation of the primary's node."""
    world = stage.pool(shape or Shape(grace="2m"))
    members = lodgers("pa", "db", "3", 2)
    members["kind"] = "StatefulSet"
    members["spec"] |= {"serviceName": "db", "podManagementPolicy": "Parallel"}
    stage.api.apply_objects(members)
    stage.pause(MINUTE)
    protect_primary(stage, "pa-db", PRIMARY)
    node = stage.api.get("Pod", PRIMARY, NAMESPACE)["spec"]["nodeName"]
    (claim,) = (name for name in world.claims() if node_of(world.claim(name)) == node)
    due = {"metadata": {"annotations": {"noderotation.io/due": "true"}}}
    stage.api.patch("NodeClaim", claim, due)
    return world


def cordons(stage: Pools) -> int:
    return sum(each.cordoned is not None for each in rotations(stage.changes, "pa"))


def deletes(stage: Pools) -> int:
    return sum(each.deleted is not None for each in rotations(stage.changes, "pa"))


@pytest.mark.slow_except("defaults")
@pytest.mark.parametrize(
    ("shape", "cordon", "safety"),
    [
        pytest.param(None, {}, {}, id="defaults"),
        pytest.param(Shape(grace=None), {}, {}, id="no grace period"),
        pytest.param(None, {"cordon": "AtOnce"}, {}, id="AtOnce"),
        pytest.param(
            Shape(grace="2m", lifetime="40m"), {}, {"onLastChance": "Rotate"}, id="last chance"
        ),
    ],
)
def test_a_primary_whose_role_does_not_move_survives(
    stage: Pools, shape: Shape | None, cordon: Object, safety: Object
) -> None:
    world = database(stage, shape)
    before = stage.api.get("Pod", PRIMARY, NAMESPACE)
    node = before["spec"]["nodeName"]
    world.live_for("720h")
    stage.api.apply_objects(policy("pa", surge=cordon, safety=safety))
    stage.wait_until("the attempt fails", lambda: bool(stage.told("RotationFailed")), 20 * MINUTE)

    assert "PodDisruptionBudget pa-db-primary" in stage.told("RotationFailed")[0]
    stage.pause(5)
    after = stage.api.get("Pod", PRIMARY, NAMESPACE)
    assert (uid_of(after), is_ready(after)) == (uid_of(before), True)
    assert not stage.api.get("Node", node)["spec"].get("unschedulable")


@pytest.mark.parametrize(("cordon", "expected"), [({}, 0), ({"cordon": "AtOnce"}, 1)])
def test_without_capacity_only_an_explicit_setting_cordons_the_primary(
    stage: Pools, cordon: Object, expected: int
) -> None:
    database(stage)
    stage.sell_out()
    stage.api.apply_objects(policy("pa", surge=cordon))
    stage.pause(7 * MINUTE)

    assert "No successor was ready" in stage.told("RotationFailed")[0]
    assert cordons(stage) == expected


def test_the_delete_waits_until_the_former_primary_is_ready_again(stage: Pools) -> None:
    world = database(stage)
    stage.api.apply_objects(policy("pa"))
    stage.wait_until("the node is cordoned", lambda: cordons(stage) == 1)
    set_role(stage, PRIMARY, "replica")
    set_role(stage, "pa-db-1", "primary")
    fail_pod(world, PRIMARY)
    stage.pause(20 * MINUTE)

    assert (cordons(stage), deletes(stage)) == (1, 0)
    assert f"but Pod {NAMESPACE}/{PRIMARY} is not Ready" in stage.told("RotationFailed")[0]


def test_the_primary_of_an_unhealthy_database_is_not_cordoned(stage: Pools) -> None:
    fail_pod(database(stage), "pa-db-1")
    stage.api.apply_objects(policy("pa"))
    stage.pause(MINUTE)

    assert cordons(stage) == 0
    assert "PodDisruptionBudget pa-db-primary" in stage.told("WorkloadDegraded")[0]


@pytest.mark.parametrize(
    ("safety", "expected"), [({}, 0), ({"operatorManagedBudgets": {}}, 1)], ids=["", "vouched for"]
)
def test_recreate_deletes_a_primary_only_if_the_user_vouches_for_its_operator(
    stage: Pools, safety: Object, expected: int
) -> None:
    database(stage)
    stage.api.apply_objects(policy("pa", strategy="Recreate", safety=safety))
    assert len(planned(foresee(stage, ASSUMED))) == expected
    stage.pause(MINUTE)

    assert deletes(stage) == expected
    assert bool(stage.told("DisruptionNotAllowed")) is not bool(expected)


@pytest.mark.parametrize(
    ("lifetime", "safety"),
    [("720h", {}), ("40m", {"onLastChance": "Rotate"})],
    ids=["Warn", "Rotate"],
)
def test_a_primary_whose_only_replica_is_missing_is_not_forced(
    stage: Pools, lifetime: str, safety: dict[str, str]
) -> None:
    world = database(stage, Shape(grace="2m", lifetime=lifetime))
    before = uid_of(stage.api.get("Pod", PRIMARY, NAMESPACE))
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "spec": {"hard": {"pods": "1"}}}
    stage.api.apply_objects(quota | {"metadata": {"name": "one", "namespace": NAMESPACE}})
    stage.api.delete("Pod", "pa-db-1", NAMESPACE)
    stage.pause(60)
    world.live_for("720h")
    stage.api.apply_objects(policy("pa", safety=safety))
    stage.pause(30 * 60)
    assert stage.api.find_one("Pod", "pa-db-1", NAMESPACE) is None
    assert uid_of(stage.api.get("Pod", PRIMARY, NAMESPACE)) == before
