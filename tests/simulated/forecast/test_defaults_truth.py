"""The forecast for a policy with only a selector and windows is compared with the embedded cluster."""

import json
from collections.abc import Iterator
from datetime import datetime, timedelta

import pytest

from hooks import names
from hooks.protocol.karpenter import parse_nodeclaim
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.model.plan.plan import build_plan
from tests.support.forecast.deadlines import HOUR, MINUTE, skip_to
from tests.support.forecast.truth import minimal_for, window
from tests.support.scenarios.drifted_fleets import DRAIN, PROVISIONING, slow_shape
from tests.support.scenarios.foreseen import snapshot_of
from tests.support.scenarios.manifests import Shape
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.long

type Endings = list[tuple[datetime, str]]
ONE_AT_A_TIME: Object = {"disruption": {"budgets": [{"nodes": "1"}]}}


@pytest.fixture
def stage() -> Iterator[DirectStage]:
    with DirectStage("w") as made:
        yield made


def a_pool(stage: DirectStage, shape: Shape, **metadata: Object) -> World:
    world = World(stage, "w0", shape)
    world.create()
    world.register_after("20s")
    world.require_available(world.size - 1)
    stage.api.patch("NodePool", "w0", {"metadata": metadata, "spec": ONE_AT_A_TIME})
    return world


def govern(stage: DirectStage, wait: timedelta) -> datetime:
    """Apply the policy, and return when its window of half an hour next opens."""
    opens = (stage.now() + wait).replace(second=0, microsecond=0)
    stage.api.apply_objects(minimal_for("w0", window(opens, 30)))
    stage.pause(60)
    return opens


def release_image(stage: DirectStage) -> None:
    stage.api.patch("KWOKNodeClass", "w0", {"spec": {"image": "next"}})
    stage.pause(60)


def foreseen(stage: DirectStage, until: datetime) -> Endings:
    """Return when and how the plan deletes the NodeClaims of today."""
    now = stage.now().replace(microsecond=0)
    cluster = snapshot_of(stage).with_expected_budgets(now, read_at=now, is_proposal=False)
    plan = build_plan(cluster.fleet, now, Assumptions(until - now, PROVISIONING, DRAIN))
    return sorted(
        (life.deleted_at, "drift" if life.drift else "rotation" if life.rotation else "expiry")
        for life in plan.lives
        if not life.generation and life.deleted_at and life.deleted_at < until
    )


def verify(stage: DirectStage, opens: datetime, expected: list[str]) -> None:
    """Let the cluster run through the window, and assert that it does what the plan has said."""
    until = opens + 40 * MINUTE
    told = foreseen(stage, until)
    began = stage.now()
    stage.pause(300)
    skip_to(stage, opens - 3 * MINUTE)
    stage.pause((until - stage.now()).total_seconds())
    claims = {c.name: parse_nodeclaim(c.object) for c in stage.changes if c.kind == "NodeClaim"}
    real = sorted(
        (
            claim.deleting_since,
            "drift" if claim.disruption else "rotation" if claim.state else "expiry",
        )
        for claim in claims.values()
        if claim.deleting_since and claim.created < began <= claim.deleting_since
    )
    assert [how for _, how in told] == [how for _, how in real] == expected, (told, real)
    for (planned, _), (happened, _) in zip(told, real, strict=True):
        assert opens <= happened, (told, real)
        assert abs(planned - happened) <= 2 * MINUTE, (told, real)


def test_karpenter_replaces_a_static_pools_drifted_nodes_in_the_window(stage: DirectStage) -> None:
    a_pool(stage, slow_shape(3, "5m", static=True))
    opens = govern(stage, 3 * HOUR)
    release_image(stage)
    verify(stage, opens, ["drift"] * 3)


@pytest.mark.parametrize("is_listed", [False, True], ids=["kept budgets", "listed budgets"])
def test_only_the_canary_gets_a_new_image_in_the_first_window(
    stage: DirectStage, *, is_listed: bool
) -> None:
    applied = {names.LAST_APPLIED: json.dumps({"spec": ONE_AT_A_TIME})} if is_listed else {}
    a_pool(stage, slow_shape(3, "5m"), annotations=applied)
    opens = govern(stage, 3 * HOUR)
    release_image(stage)
    verify(stage, opens, ["rotation"])


@pytest.mark.parametrize("static", [False, True])
def test_a_node_is_rotated_before_its_reserve(stage: DirectStage, *, static: bool) -> None:
    """A node of 20 days is due after 15, long before its last two windows."""
    a_pool(stage, slow_shape(1, "5m", "480h", static=static))
    skip_to(stage, stage.now() + 340 * HOUR)
    opens = govern(stage, 3 * HOUR)
    verify(stage, opens, [])
    verify(stage, opens + 24 * HOUR, ["rotation"])
