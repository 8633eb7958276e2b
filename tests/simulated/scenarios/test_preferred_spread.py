"""A rotation keeps Pods apart that prefer to be apart, unless no new node can be had."""

from collections import Counter
from collections.abc import Iterator

import pytest

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from tests.support.scenarios.hard_pools import Pools
from tests.support.scenarios.manifests import ZONES, Shape
from tests.support.scenarios.policies import policy
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import HOST, ZONE, preferably_apart_from, rule, spread
from tests.support.scenarios.world import World

DB = {"app": "pa-db"}
ONE_ZONE = Shape(zones=ZONES[:1])
APART = preferably_apart_from(DB)
SPREAD = spread(DB, whenUnsatisfiable="ScheduleAnyway")


@pytest.fixture
def stage() -> Iterator[Pools]:
    with Pools("p", pace=Pace()) as made:
        yield made


def _three_nodes(stage: Pools, replicas: int, wishes: Object, shape: Shape = ONE_ZONE) -> World:
    """Run small replicas on three nodes, one in each zone of ``shape``, and nothing else."""
    world = stage.pool(shape)
    in_each_zone = spread({"app": "pa-ballast"}, ZONE)
    stage.app("ballast", "2500m", 3, **in_each_zone)
    stage.app("db", "100m", replicas, **wishes)
    stage.app("ballast", "2500m", 0, **in_each_zone)
    return world


def _replicas_by(stage: Pools, key: str, app: str = "pa-db") -> list[int]:
    pods = stage.api.find("Pod", labelSelector=f"app={app}")
    nodes = (stage.api.get("Node", pod["spec"]["nodeName"]) for pod in pods)
    return sorted(Counter(node["metadata"]["labels"][key] for node in nodes).values())


def _rotate_one(stage: Pools, world: World, surge: Object | None = None) -> str:
    """Request the rotation of one node that runs a replica, and return its NodeClaim."""
    pod = stage.api.find("Pod", labelSelector="app=pa-db")[0]
    claims = {world.claim(name)["status"]["nodeName"]: name for name in world.claims()}
    old = claims[pod["spec"]["nodeName"]]
    stage.api.patch("NodeClaim", old, {"metadata": {"annotations": {names.DUE: "true"}}})
    stage.api.apply_objects(policy("pa", surge=surge))
    return old


@pytest.mark.slow_except("anti-affinity-3")
@pytest.mark.parametrize("replicas", [3, 6])
@pytest.mark.parametrize("wishes", [APART, SPREAD], ids=["anti-affinity", "spread"])
def test_replicas_stay_on_three_nodes(stage: Pools, wishes: Object, replicas: int) -> None:
    world = _three_nodes(stage, replicas, wishes)
    assert _replicas_by(stage, HOST) == [replicas // 3] * 3
    stage.renew()
    stage.pause(300)
    assert (len(stage.told("RotationCompleted")), len(world.claims())) == (3, 3)
    assert len(_replicas_by(stage, HOST)) == 3
    assert stage.told("SpreadNotKept") == []


@pytest.mark.slow
def test_parallel_rotations_keep_two_workloads_apart(stage: Pools) -> None:
    world = stage.pool(ONE_ZONE)
    stage.app("ballast", "2500m", 4)
    apart = preferably_apart_from({"pool": "pa"})
    for name in "abcd":
        stage.app(name, "100m", **apart)
    stage.app("ballast", "2500m", 0)
    stage.renew(surge={"parallelism": 2})
    stage.pause(300)
    assert (len(stage.told("RotationCompleted")), len(world.claims())) == (4, 4)
    assert len({pod["spec"]["nodeName"] for pod in stage.pods("Running")}) == 4


@pytest.mark.slow
def test_the_successor_is_in_the_old_zone_although_the_policy_allows_any(stage: Pools) -> None:
    world = _three_nodes(stage, 3, preferably_apart_from(DB, ZONE), Shape())
    _rotate_one(stage, world, {"matchNodeRequirements": {"required": [names.ARCH_LABEL]}})
    stage.pause(120)
    assert (len(stage.told("RotationCompleted")), _replicas_by(stage, ZONE)) == (1, [1, 1, 1])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replicas", "wishes"),
    [
        pytest.param(2, APART, id="a node without a replica has room"),
        pytest.param(3, preferably_apart_from(DB, ZONE), id="more replicas than zones"),
    ],
)
def test_no_node_is_provisioned_needlessly(stage: Pools, replicas: int, wishes: Object) -> None:
    world = _three_nodes(stage, replicas, wishes)
    before = set(world.claims())
    old = _rotate_one(stage, world)
    stage.pause(60)
    assert set(world.claims()) == before - {old}
    assert stage.told("SpreadNotKept") == []


@pytest.mark.slow_except("sold out")
@pytest.mark.parametrize("trouble", ["sold out", "never registers", "limits"])
def test_the_same_attempt_uses_an_existing_node_if_no_new_one_comes(
    stage: Pools, trouble: str
) -> None:
    world = _three_nodes(stage, 3, APART)
    if trouble == "sold out":
        stage.sell_out()
    if trouble == "never registers":
        world.register_after("24h")
    if trouble == "limits":
        # KWOK counts 7.5 CPUs so far. Another node of the old size would fit, so the rotation starts.
        stage.limit("12")
        world.amend_template(
            requirements=[rule(names.INSTANCE_TYPE_LABEL, "In", "c-8x-amd64-linux")]
        )
    old = _rotate_one(stage, world)
    stage.pause(270)
    assert (old in world.claims(), stage.told("RotationFailed")) == (False, [])
    assert _replicas_by(stage, HOST) == [1, 2]
    (warning,) = stage.told("SpreadNotKept")
    assert "Karpenter provided no new node in time" in warning


@pytest.mark.slow
def test_a_slow_node_is_awaited(stage: Pools) -> None:
    world = _three_nodes(stage, 3, APART)
    world.register_after("3m")
    _rotate_one(stage, world)
    stage.pause(270)
    assert (len(stage.told("RotationCompleted")), _replicas_by(stage, HOST)) == (1, [1, 1, 1])


@pytest.mark.slow
def test_a_node_that_is_about_to_expire_waits_for_no_new_node(stage: Pools) -> None:
    world = stage.pool(Shape(zones=ZONES[:1], lifetime="14m", grace="1m"))
    stage.app("first", "10m")
    _three_nodes(stage, 3, APART)
    world.register_after("24h")
    stage.pause(120)
    stage.api.apply_objects(policy("pa"))
    stage.pause(60)
    assert len(stage.told("RotationCompleted")) == 1
    (warning,) = stage.told("SpreadNotKept")
    assert "the old node would expire before another attempt" in warning
