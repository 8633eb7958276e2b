"""Compares the forecast of the MoveFirst strategy with what the real hooks do on the embedded cluster."""

import json
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

import pytest

from hooks import names
from noderotation.forecast.model.plan.plan import Plan
from noderotation.simulator.cluster.controllers import kubelets
from noderotation.simulator.verdict.queries import is_leaving
from tests.support.forecast.move_truth import a_pool, rotate_all
from tests.support.forecast.truth import ASSUMED, MINUTE, compare, window
from tests.support.scenarios.apps import budget_over
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.faults import fail_pod, ready_after, set_image
from tests.support.scenarios.foreseen import foresee, planned
from tests.support.scenarios.manifests import lodgers
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.world import World
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.slow
TOLERANCE = timedelta(seconds=25)
"""What the syncs around a rotation's steps can add to the forecast."""


def assert_deletes_agree(stage: EmbeddedStage, made: Plan) -> None:
    deleted = {
        change.name: datetime.fromisoformat(change.object["metadata"]["deletionTimestamp"])
        for change in stage.changes
        if change.kind == "NodeClaim" and is_leaving(change.object)
    }
    rotations = [life for life in made.lives if life.rotation]
    assert rotations
    for number, life in enumerate(rotations, start=1):
        assert life.deleted_at is not None
        assert abs(deleted[life.claim.name] - life.deleted_at) <= number * TOLERANCE


@pytest.mark.parametrize(
    ("has_pdb", "is_canary", "rounds"), [(False, False, 4), (True, False, 12), (False, True, 4)]
)
def test_a_move_takes_as_long_as_forecast(*, has_pdb: bool, is_canary: bool, rounds: int) -> None:
    with DirectStage("w") as stage:
        world = a_pool(stage, "100m", web=(12, "40s"), api=(2, "50s"))
        if has_pdb:
            stage.api.apply_objects(budget_over("w0-web"))
        if is_canary:
            world.live_for("700h")
        stage.pause(30)
        rotate_all(stage, world, safety={"canarySoak": "3m"})
        made = compare(stage, [world], replace(ASSUMED, span=12 * MINUTE))
        assert_deletes_agree(stage, made)
    (rotation,) = (life.rotation for life in made.lives if life.rotation)
    assert rotation.move is not None
    assert rotation.canary is is_canary
    assert rotation.move.duration >= rounds * timedelta(seconds=40)


def test_a_plan_made_in_mid_move_comes_true() -> None:
    with DirectStage("w") as stage:
        world = a_pool(stage, "1500m", web=(4, "2m"))
        world.live_for("700h")
        stage.pause(30)
        rotate_all(stage, world, safety={"canarySoak": "3m"})
        stage.pause(120)
        assert names.MOVES_FIRST in world.pool()["metadata"]["annotations"]
        made = compare(stage, [world], replace(ASSUMED, span=16 * MINUTE))
        assert_deletes_agree(stage, made)
    assert len(planned(made)) == 2


def test_single_pods_follow_the_scout_together() -> None:
    with DirectStage("w") as stage:
        world = a_pool(stage, "100m", web=(1, "2m"), api=(1, "2m"), mail=(1, "2m"))
        rotate_all(stage, world)
        made = compare(stage, [world], replace(ASSUMED, span=12 * MINUTE))
        assert_deletes_agree(stage, made)
    (rotation,) = (life.rotation for life in made.lives if life.rotation)
    assert rotation.move is not None
    assert 4 * MINUTE <= rotation.move.duration < 5 * MINUTE


@pytest.mark.parametrize("planned_after", [10, 120], ids=["starting", "soaking"])
def test_a_stopped_move_ends_when_forecast_and_keeps_its_node(planned_after: int) -> None:
    def is_moving() -> bool:
        return names.MOVES_FIRST in world.pool()["metadata"]["annotations"]

    with DirectStage("w") as stage:
        world = a_pool(stage, "500m", web=(2, "2m"))
        (old,) = world.claims()
        world.live_for("700h")
        stage.pause(30)
        rotate_all(stage, world, safety={"canarySoak": "3m"})
        stage.pause(120)
        world.annotate_pool(freeze=stamp(stage.now() + 60 * MINUTE))
        stage.pause(planned_after)
        lives = foresee(stage, ASSUMED).lives
        stopped = next(life for life in lives if life.claim.name == old).attempts[0]
        assert stopped.deleted is None
        assert stopped.end is not None
        stage.pause((stopped.end - TOLERANCE - stage.now()).total_seconds())
        assert is_moving()
        stage.pause(2 * TOLERANCE.total_seconds())
        assert not is_moving()
        assert not world.is_deleting(old)


def test_the_node_of_a_hung_pod_goes_first_and_the_others_follow() -> None:
    with DirectStage("w") as stage:
        world = a_pool(stage, "1500m", web=(6, "20s"))
        stage.api.apply_objects(budget_over("w0-web"))
        last = world.node_of(world.claims()[-1])["metadata"]["name"]
        hung = next(pod for pod in world.pods() if pod["spec"]["nodeName"] == last)
        fail_pod(world, hung["metadata"]["name"])
        stage.pause(10)
        rotate_all(stage, world, safety={"recoveryTimeout": "3m"})
        made = compare(stage, [world], replace(ASSUMED, span=16 * MINUTE))
    assert [life.node_name == last for life in made.lives if life.rotation] == [True, False, False]


def break_new_nodes(stage: EmbeddedStage, world: World, minutes: int) -> None:
    """Keep Pods from becoming Ready on new nodes for a while, without a change to the template."""
    old = set(world.claims())
    fault = {"metadata": {"annotations": {kubelets.READY_AFTER: "never"}}}
    for _ in range(2 * minutes):
        stage.pause(30)
        for name in set(world.claims()) - old:
            stage.api.patch("NodeClaim", name, fault)
    for name in world.claims():
        world.annotate_node(world.node_of(name)["metadata"]["name"], {kubelets.READY_AFTER: None})


def test_after_returns_the_nodes_wait_for_the_next_window() -> None:
    with DirectStage("w") as stage:
        world = a_pool(stage, "2500m", web=(2, "20s"), api=(2, "20s"))
        first = stage.now().replace(second=0, microsecond=0)
        second = first + 22 * MINUTE
        windows = [window(first, 18), window(second, 30)]
        rotate_all(stage, world, maintenanceWindows=windows, safety={"recoveryTimeout": "2m"})
        # A repair of the template would end the wait at once.
        break_new_nodes(stage, world, 12)
        assert len(foresee(stage, ASSUMED).pools[0].pool.returns.moves) == 2
        made = compare(stage, [world], replace(ASSUMED, span=30 * MINUTE))
    assert (planned(made)[0].at, len(planned(made))) == (second, 4)


def test_a_retired_nodepool_is_emptied_as_forecast() -> None:
    def status(*pool: str) -> Any:
        ran = stage.command("status", *pool, "-o", "json", "--at", asked_at)
        return json.loads(ran.output)["pools"]

    with EmbeddedStage("w") as stage:
        world = a_pool(stage, "2500m", web=(2, "1m"))
        spare = world.pool()
        del spare["status"]
        stage.api.apply_objects(spare | {"metadata": {"name": "w1", "labels": {"pool": "w0"}}})
        stage.api.patch("NodePool", "w0", {"spec": {"limits": {"cpu": "0"}}})
        stage.pause(30)
        rotate_all(stage, world, surge={"successorNodePools": {}})
        stage.pause(90)
        asked_at = stamp(stage.now())
        retired, other = status()
        assert [retired, other] == status("w0") + status("w1")
        assert retired["rotations"][0]["successorNodePool"] == "w1"
        assert (other["reason"], other["blockers"]) == ("NoCandidate", [])
        made = compare(stage, [world], replace(ASSUMED, span=8 * MINUTE))
        assert_deletes_agree(stage, made)
        pools = [
            each["metadata"]["labels"][names.NODEPOOL_LABEL] for each in stage.api.find("NodeClaim")
        ]
    assert (len(planned(made)), pools) == (2, ["w1", "w1"])


def test_status_resume_and_abort_work_on_a_running_cluster() -> None:
    def status() -> Any:
        ran = stage.command("status", "w0", "-o", "json", "--at", stamp(stage.now()))
        return json.loads(ran.output)["pools"][0]

    with EmbeddedStage("w") as stage:
        world = a_pool(stage, "500m", web=(2, "20s"))
        (old,) = world.claims()
        set_image(world, "never")
        rotate_all(stage, world, safety={"recoveryTimeout": "2m", "canarySoak": "10m"})
        stage.pause(6 * 60)
        waiting = status()
        assert (waiting["reason"], waiting["returns"][0]["nodeClaim"]) == (
            "WaitingAfterReturn",
            old,
        )
        set_image(world, "20s")
        assert f"Ended the wait of NodeClaim {old}" in stage.command("resume", "w0").output
        stage.pause(4 * 60)
        move = status()["rotations"][0]["move"]
        assert (move["movedPods"], "stay healthy" in move["awaited"]) == (2, True)
        assert stage.command("abort", "w0").status == 0
        stage.pause(30)
        # The old node is uncordoned at once, and stays the way back until the soak is over.
        assert not world.node_of(old)["spec"].get("unschedulable")
        stopped = status()
        assert stopped["rotations"][0]["move"]["stopReason"] == "Aborted"
        ends = datetime.fromisoformat(stopped["nextEdge"])
        assert stamp(ends) in stopped["rotations"][0]["move"]["awaited"]
        stage.pause((ends + TOLERANCE - stage.now()).total_seconds())
        assert status()["phase"] == "Idle"
        assert not world.is_deleting(old)
        assert not world.node_of(old)["spec"].get("unschedulable")


def test_pods_that_only_a_move_may_evict_move_as_forecast() -> None:
    with DirectStage("w") as stage:
        world = a_pool(stage, "100m", web=(2, "40s"))
        protected = lodgers("w0", "db", "100m", 1)
        annotations = {names.DO_NOT_DISRUPT: "true", names.MOVE_IN_WINDOW: "true"}
        protected["spec"]["template"]["metadata"]["annotations"] = ready_after("40s") | annotations
        stage.api.apply_objects(protected)
        stage.pause(600)
        rotate_all(stage, world)
        made = compare(stage, [world], replace(ASSUMED, span=12 * MINUTE))
        assert_deletes_agree(stage, made)
    (rotation,) = (life.rotation for life in made.lives if life.rotation)
    assert rotation.move is not None
    assert len(rotation.move.pods) == 3
