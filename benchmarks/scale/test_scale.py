"""What a rotation costs the hook server with 100 nodes, and with 1,000 nodes, 20,000 Pods and 3,000 PDBs."""

from collections import Counter
from collections.abc import Sequence
from typing import Final

import pytest
import yaml

from benchmarks.scale.crowd import ENVIRONMENT, Size
from benchmarks.scale.stage import LargeStage
from hooks.rotation.model.quantity import parse_quantity
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.queries import anchors, is_ready
from tests.support.checkout import ROOT
from tests.support.scenarios.apps import budget_over
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import policy
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import ZONE, apart_from, spread

POOL: Final = "large"
MOST_GROWTH: Final = 1.15
LANES: Final = 50
LONGEST_SYNC: Final = 2.0
CHART_VALUES: Final = ROOT / "charts/noderotation/values.yaml"
MEMORY_REQUEST: Final = yaml.safe_load(CHART_VALUES.read_bytes())["resources"]["requests"]["memory"]
MOST_MEGABYTES: Final = float(parse_quantity(MEMORY_REQUEST)) / 1e6
DUE: Final = {"metadata": {"annotations": {"noderotation.io/due": "true"}}}

pytestmark = pytest.mark.timeout(900)


def _app(name: str, cpu: str, replicas: int, **wishes: object) -> list[Object]:
    app = lodgers(POOL, name, cpu, replicas, **wishes)
    app["spec"]["template"]["spec"]["containers"][0]["env"] = ENVIRONMENT
    return [app, budget_over(name_of(app))]


def _run(stage: LargeStage, *objects: Object) -> None:
    stage.api.apply_objects(*objects)
    stage.pause(180)
    assert all(map(is_ready, stage.api.find("Pod")))


def _rotate(stage: LargeStage, claims: Sequence[str]) -> int:
    """Rotate the NodeClaims up to the end of their verification. Return the most rotations at once."""
    at_once = 0

    def is_over() -> bool:
        nonlocal at_once
        active = len(anchors(stage.api.get("NodePool", POOL)))
        at_once = max(at_once, active)
        return not active and set(claims).isdisjoint(map(name_of, stage.api.find("NodeClaim")))

    for claim in claims:
        stage.api.patch("NodeClaim", claim, DUE)
    stage.wait_until("the nodes are rotated", is_over, 3600)
    stage.pause(900)
    assert all(map(is_ready, stage.api.find("Pod")))
    return at_once


def _one_rotation(size: Size, strategy: str, replicas: int = 1) -> int:
    """Return the bytes that the hook server reads to rotate one node with 20 Pods of 20 Deployments."""
    with LargeStage(POOL, replicas) as stage:
        apart = apart_from({"app": f"{POOL}-quorum"})
        zonal = spread({"app": f"{POOL}-zonal"}, ZONE)
        _run(
            stage,
            node_class(POOL),
            node_pool(POOL, Shape()),
            *_app("zonal", "2500m", 3, **zonal),
        )
        small = (
            each
            for n in range(18)
            for each in _app(f"web{n}", "50m", 3, **spread({"app": f"{POOL}-web{n}"}, ZONE))
        )
        _run(stage, *_app("quorum", "50m", 3, **apart), *small)
        stage.grow_and_install(size)
        stage.api.apply_objects(policy(POOL, strategy=strategy))
        stage.pause(60)
        sent: Counter[str] = stage.api_server.sent
        sent.clear()
        used = stage.cpu_seconds()
        _rotate(stage, [name_of(stage.api.find("NodeClaim")[0])])
        # Without its evictions, MoveFirst would be measured as a rotation that has moved nothing.
        assert ("create pods/eviction" in sent) == (strategy == "MoveFirst"), sorted(sent)
        inventory = sum(count for call, count in sent.items() if call.endswith("nodeinventories"))
        largest = ", ".join(f"{call} {count / 1e6:.2f}" for call, count in sent.most_common(3))
        print(
            f"\n{strategy}, {size}, {replicas} replica(s): {sent.total() / 1e6:.2f} MB read ({largest}), "
            f"of which {inventory / 1e6:.2f} MB are the inventory, "
            f"{stage.cpu_seconds() - used:.1f} s of CPU, {stage.peak_megabytes():.0f} MB of memory"
        )
        assert stage.peak_megabytes() <= MOST_MEGABYTES
        return sent.total()


@pytest.mark.parametrize(
    ("strategy", "pending"), [("Surge", 0), ("MoveFirst", 0), ("Recreate", 500)]
)
def test_the_reads_of_a_rotation_do_not_grow_with_the_cluster(strategy: str, pending: int) -> None:
    small = _one_rotation(Size(100, namespaces=10, pending=pending), strategy)
    large = _one_rotation(Size(1000, namespaces=100, pending=10 * pending), strategy)
    print(f"{strategy}: the reads grow by {large / small:.2f} times")
    assert large / small <= MOST_GROWTH


def test_a_rotation_fits_into_memory_with_all_pdbs_in_one_namespace() -> None:
    # No selector finds the PDBs of a Pod, so the reads grow here. They are printed, and have no bound.
    _one_rotation(Size(1000, namespaces=1), "Surge")


@pytest.mark.parametrize("nodes", [100, 1000])
def test_a_rotation_fits_into_memory_if_two_replicas_take_turns(nodes: int) -> None:
    # A replica reads the inventory, which lists every node, after the other replica has written it.
    # Those reads grow. They are printed, and have no bound.
    _one_rotation(Size(nodes, namespaces=nodes // 10), "Surge", replicas=2)


def test_no_sync_of_fifty_lanes_takes_more_than_two_seconds() -> None:
    with LargeStage(POOL) as stage:
        apps = (each for n in range(LANES) for each in _app(f"big{n}", "2500m", 1))
        _run(stage, node_class(POOL), node_pool(POOL, Shape()), *apps)
        _run(stage, *(each for n in range(2 * LANES) for each in _app(f"small{n}", "300m", 1)))
        stage.grow_and_install(Size(1000, namespaces=3))
        stage.api.apply_objects(policy(POOL, surge={"parallelism": LANES}))
        stage.pause(60)
        at_once = _rotate(stage, [name_of(claim) for claim in stage.api.find("NodeClaim")])
        slowest, memory = max(stage.syncs), stage.peak_megabytes()
        print(
            f"\n{at_once} lanes: the slowest of {len(stage.syncs)} syncs took {slowest.wall:.2f} s "
            f"({slowest.cpu:.2f} s of CPU), the most CPU was {max(s.cpu for s in stage.syncs):.2f} s. "
            f"{stage.api_server.sent.total() / 1e6:.0f} MB read, {memory:.0f} MB of memory"
        )
    assert at_once == LANES
    assert memory <= MOST_MEGABYTES
    assert slowest.wall <= LONGEST_SYNC
