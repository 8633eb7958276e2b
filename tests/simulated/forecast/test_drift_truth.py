"""The forecast of Karpenter's drift is compared with the embedded cluster, node by node."""

from typing import override

import pytest

from tests.support.scenarios.drifted_fleets import (
    DRAIN,
    MINUTE,
    PoolDraw,
    assert_agreement,
    build_fleet,
    compare,
    draw_fleet,
    slow_shape,
)
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.policies import policy, stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World
from tests.support.sizes import sized

SEEDS = sized((47, 60, 95), soak=tuple(range(100)))


class Uninstalled(EmbeddedStage):
    """A cluster on which nothing calls the hook server."""

    @override
    def _install_controllers(self) -> None:
        """Install nothing, which saves the time of the syncs."""


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_karpenter_alone_ends_each_node_within_one_drain_of_the_forecast(seed: int) -> None:
    with Uninstalled("w", seed=seed) as stage:
        build_fleet(stage, draw_fleet(seed))
        assert_agreement(compare(stage, 30 * MINUTE), print)


@pytest.mark.slow
@pytest.mark.parametrize("nodes", sized(["100%"], soak=["10%", "3", "100%"]))
def test_nodes_with_several_pods_that_drift_together_keep_the_forecast_pace(nodes: str) -> None:
    """The order of such nodes is random, so only the times of the drains are compared."""
    with Uninstalled("w") as stage:
        world = World(stage, "w0", slow_shape(5, "10m"))
        world.create()
        world.require_available(0)
        world.lodge("small", "1", world.size)
        world.register_after("20s")
        world.live_for("700h")
        stage.pause(30)
        stage.api.patch("NodePool", "w0", {"spec": {"disruption": {"budgets": [{"nodes": nodes}]}}})
        told, real = map(sorted, zip(*compare(stage, 10 * MINUTE).values(), strict=True))
    assert {each.how for each in real} == {"drift"}
    assert all(abs(a.at - b.at) <= DRAIN for a, b in zip(told, real, strict=True))


@pytest.mark.slow
def test_a_new_node_at_the_limit_starts_to_age_only_when_an_old_node_is_gone() -> None:
    static = PoolDraw(slow_shape(4, None, "5m", static=True), 1, ["pod"], 4, [{"nodes": "0"}], 0)
    dynamic = PoolDraw(slow_shape(5, "5m"), None, (), 5, [{"nodes": "1"}], None)
    with Uninstalled("w", seed=1) as stage:
        build_fleet(stage, [static, dynamic])
        assert_agreement(compare(stage, 12 * MINUTE), print)


PAUSE = {"nodes": "0", "schedule": ("{0.minute} * * * *", 0), "duration": "1m"}
SITUATIONS: dict[str, tuple[Object, set[str]]] = {
    "paused": (PAUSE, {"rotation", "drift"}),
    "frozen": (PAUSE, {"drift"}),
    "held": ({"nodes": "0", "reasons": ["Drifted"]}, {"rotation", "stays"}),
    "invalid schedule": (PAUSE | {"schedule": ("0 9 * * 7", 0)}, {"rotation", "stays"}),
}


@pytest.mark.slow
@pytest.mark.parametrize("situation", sized(["paused"], soak=list(SITUATIONS)))
def test_drift_beside_rotations_follows_the_forecast(situation: str) -> None:
    """After the pause, the first rotation's drain still uses up the budget."""
    extra, expected = SITUATIONS[situation]
    draw = PoolDraw(slow_shape(3, "5m"), None, (), 3, [{"nodes": "1"}, extra], None)
    with EmbeddedStage("w") as stage:
        (world,) = build_fleet(stage, [draw])
        if situation == "frozen":
            world.annotate_pool(freeze=stamp(stage.now() + 60 * MINUTE))
        surge = {"cooldownAfter": "10m"}
        stage.api.apply_objects(policy(world.name, surge=surge, rotateDrifted=True))
        endings = compare(stage, 6 * MINUTE)
    assert_agreement(endings, print)
    assert {real.how for _, real in endings.values()} == expected
