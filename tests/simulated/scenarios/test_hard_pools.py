"""Pools that can bring no node, or another one than they had, and pools that compete: hours of each."""

from collections.abc import Iterator

import pytest

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.kubelets import STOP_AFTER
from noderotation.simulator.cluster.objects import name_of
from tests.support.scenarios.foreseen import foresee, happened, planned
from tests.support.scenarios.hard_pools import ASSUMED, Pools
from tests.support.scenarios.manifests import NAMESPACE, ZONES, Shape, lodgers
from tests.support.scenarios.wishes import CPU, HOST, ZONE, mounting, zonal_volume

pytestmark = pytest.mark.long


@pytest.fixture
def stage() -> Iterator[Pools]:
    with Pools("p", pace=Pace()) as made:
        yield made


def test_a_pod_that_is_made_anew_still_waits_for_the_replacement(stage: Pools) -> None:
    stage.pool()
    stage.app("a", "3")
    stage.app("b", "3")
    stage.sell_out()
    stage.renew(strategy="Recreate")
    stage.pause(240)
    assert stage.told("AwaitingReplacement") == []
    (waiting,) = stage.pods("Pending")
    stage.api.delete("Pod", name_of(waiting), NAMESPACE)
    stage.pause(420)
    assert len(stage.pods("Running")) == 1
    (warning,) = stage.told("AwaitingReplacement")
    assert name_of(stage.pods("Pending")[0]) in warning


@pytest.mark.slow
def test_a_pod_that_left_early_in_a_long_drain_is_waited_for(stage: Pools) -> None:
    stage.pool(Shape(grace=None))
    stage.app("a", "3")
    slow = lodgers("pa", "slow", "100m", 1, terminationGracePeriodSeconds=4500)
    slow["spec"]["template"]["metadata"]["annotations"] = {STOP_AFTER: "75m"}
    stage.api.apply_objects(slow)
    stage.pause(10)
    stage.app("b", "3")
    stage.sell_out()
    stage.renew(strategy="Recreate")
    stage.pause(4800)
    assert (len(stage.told("RotationStarted")), len(stage.told("RotationCompleted"))) == (1, 1)


def test_recreate_leaves_the_other_replica_in_another_pool(stage: Pools) -> None:
    stage.pool(Shape(limits={"cpu": "4"}))
    stage.app("a", "3800m", nodeSelector={})
    stage.pool(name="pb")
    stage.app("a", "3800m", 2, nodeSelector={})
    stage.sell_out()
    stage.renew(strategy="Recreate")
    stage.renew("pb", strategy="Recreate")
    stage.pause(300)
    assert (len(stage.pods("Running")), len(stage.pods("Pending"))) == (1, 1)


@pytest.mark.slow
def test_nobody_waits_for_a_pod_whose_only_node_is_gone(stage: Pools) -> None:
    stage.pool()
    stage.app("a", "3")
    (node,) = stage.api.find("Node")
    stage.app("pinned", "100m", nodeSelector={HOST: node["metadata"]["labels"][HOST]})
    stage.app("b", "3")
    stage.renew(strategy="Recreate")
    stage.pause(300)
    assert len(stage.told("RotationCompleted")) == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("strategy", "cores", "limit", "refusal"),
    [
        ("Recreate", "4", "8", None),
        ("Recreate", "8", "16", None),
        ("Recreate", "8", "8", "NoHeadroom"),
        ("Recreate", "4", "0", "NoHeadroom"),
        ("Recreate", "2", None, "NoSuccessorPossible"),
        ("Surge", "8", "12", "NoHeadroom"),
        ("Surge", "8", "24", None),
        ("Surge", "2", None, "NoSuccessorPossible"),
    ],
)
def test_the_next_node_is_as_large_as_the_template_says(
    stage: Pools, strategy: str, cores: str, limit: str | None, refusal: str | None
) -> None:
    world = stage.pool()
    stage.app("a", "3800m")
    stage.app("b", "3800m")
    world.allow(CPU, cores)
    stage.limit(limit)
    stage.renew(strategy=strategy)
    assert len(stage.goes_as_planned()) == (0 if refusal else 2)
    assert len(stage.pods("Running")) == 2
    assert stage.told(refusal or "RotationCompleted")


@pytest.mark.slow
@pytest.mark.parametrize(("strategy", "renewed"), [("Surge", 0), ("Recreate", 1)])
def test_pods_that_need_two_of_the_new_nodes(stage: Pools, strategy: str, renewed: int) -> None:
    world = stage.pool(Shape(cpu="8"))
    stage.app("a", "1", 6)
    world.allow(CPU, "4")
    stage.renew(strategy=strategy)
    assert len(stage.goes_as_planned()) == renewed
    assert (len(stage.pods("Running")), len(stage.told("NoSuccessorPossible"))) == (6, 1 - renewed)


@pytest.mark.slow
@pytest.mark.parametrize(("zones", "renewed"), [(ZONES, 0), (ZONES[:1], 1)])
def test_a_static_pool_brings_its_node_in_any_zone(
    stage: Pools, zones: tuple[str, ...], renewed: int
) -> None:
    stage.pool(Shape(static=1, zones=zones))
    stage.pause(60)
    (node,) = stage.api.find("Node")
    stage.api.apply_objects(*zonal_volume("data", node["metadata"]["labels"][ZONE]))
    stage.app("db", "1", **mounting("data"))
    stage.renew(strategy="Recreate")
    assert len(stage.goes_as_planned()) == renewed
    assert (len(stage.pods("Running")), len(stage.told("NoSuccessorPossible"))) == (1, 1 - renewed)


@pytest.mark.slow
def test_a_node_too_large_for_the_limit_holds_no_smaller_one(stage: Pools) -> None:
    world = stage.pool(Shape(allowed={CPU: ["2", "8"]}))
    stage.app("big", "7500m")
    (big,) = world.claims()
    stage.app("a", "1500m")
    stage.app("b", "1500m")
    small = set(world.claims()) - {big}
    stage.limit("16")
    stage.renew()
    assert set(stage.goes_as_planned()) == small
    assert stage.told("NoHeadroom")


@pytest.mark.slow
def test_the_lanes_of_another_pool_make_way_for_an_earlier_deadline(stage: Pools) -> None:
    urgent = stage.pool(Shape(lifetime="3h", limits={"cpu": "4"}), "pb")
    for name in "ab":
        stage.app(name, "1800m", nodeSelector={})
    (claim,) = urgent.claims()
    stage.pool(Shape(cpu="2"))
    for name in "ab":
        stage.app(name, "1800m", 4, nodeSelector={})
    stage.limit(None, "pb")
    stage.renew(surge={"cooldownAfter": "2m"})
    stage.pause(60)
    stage.renew(surge={"cooldownAfter": "2m", "parallelism": 2})
    stage.pause(5)
    stage.renew("pb")
    plan = [one.claim for one in planned(foresee(stage, ASSUMED))]
    stage.pause(900)
    order = [one.claim for one in happened(stage.changes, "p")]
    assert (order.index(claim), plan.index(claim)) == (2, 1)
    assert len(order) >= 7
    assert names.PREFIX + "awaited" not in urgent.pool()["metadata"]["annotations"]


@pytest.mark.slow
def test_to_wait_for_another_lanes_cooldown_is_no_failure(stage: Pools) -> None:
    """The small Pod comes to the second candidate before that is cordoned."""
    stage.pool(Shape(zones=ZONES[:1]))
    for name, cpu in (("a", "3"), ("small", "200m"), ("b", "1")):
        stage.app(name, cpu)
    stage.renew(surge={"cordon": "WhenReady", "cooldownAfter": "7m"})
    stage.pause(20)
    stage.api.patch("RotationPolicy", "pa", {"spec": {"surge": {"parallelism": 2}}})
    stage.pause(600)
    assert (stage.told("RotationFailed"), len(stage.told("RotationCompleted"))) == ([], 2)
    (note,) = stage.told("RotationPostponed")
    assert "A workload on this node also has Pods on" in note


def test_a_replacement_that_never_comes_is_told_though_no_node_is_next(stage: Pools) -> None:
    stage.pool()
    stage.app("a", "3")
    stage.sell_out()
    stage.renew(strategy="Recreate")
    stage.pause(480)
    assert len(stage.told("AwaitingReplacement")) == 1


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "cpu", "renewed"), [(None, "100", 2), ("8", "3800m", 1)])
def test_a_pod_without_a_node_holds_other_workloads_only_where_it_would_take_their_room(
    stage: Pools, limit: str | None, cpu: str, renewed: int
) -> None:
    world = stage.pool()
    stage.limit(limit)
    stage.app("a", "3800m")
    stage.renew(strategy="Recreate")
    stage.pause(480)
    (of_a,) = world.claims()
    stage.app("b", "3800m")
    stage.app("a", cpu, 2 if limit else 1)
    stage.renew(strategy="Recreate")
    stage.pause(120)
    assert (len(stage.told("RotationCompleted")), of_a in world.claims()) == (renewed, True)
    assert {pod["metadata"]["labels"]["app"] for pod in stage.pods("Running")} == {"pa-a", "pa-b"}


@pytest.mark.slow
@pytest.mark.parametrize(("protection", "renewed"), [("720h", 1), ("1m", 2)])
def test_a_pod_protected_beyond_the_deadline_holds_no_other_node(
    stage: Pools, protection: str, renewed: int
) -> None:
    stage.pool(Shape(grace=None))
    job = lodgers("pa", "job", "3800m", 1)
    job["spec"]["template"]["metadata"]["annotations"] = {names.DO_NOT_DISRUPT: protection}
    stage.api.apply_objects(job)
    stage.pause(60)
    stage.app("b", "3800m")
    stage.renew()
    assert len(stage.goes_as_planned()) == len(stage.told("RotationCompleted")) == renewed
    assert len(stage.told("DrainCannotEnd")) == 2 - renewed


@pytest.mark.slow
@pytest.mark.parametrize(("strategy", "held"), [("Recreate", "notReady"), ("Surge", None)])
def test_only_a_surge_tries_a_pool_whose_last_nodes_did_not_join(
    stage: Pools, strategy: str, held: str | None
) -> None:
    world = stage.pool()
    stage.app("a", "3")
    world.register_after("24h")
    stage.app("b", "3")
    stage.pause(2400)
    stage.api.delete("Deployment", "pa-b", NAMESPACE)
    stage.pause(1000)
    stage.renew(strategy=strategy)
    stage.pause(60)
    told = (len(stage.told("NodePoolNotReady")), len(stage.told("RotationStarted")))
    assert told == ((1, 0) if held else (0, 1))
    assert stage.api.get("RotationPolicy", "pa")["status"].get("heldBy") == held
