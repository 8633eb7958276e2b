"""Compares the answer to a what-if with what happens when the embedded cluster gets the change."""

import json
from datetime import datetime, timedelta
from typing import Any

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from tests.support.forecast.dumps import Object, dump
from tests.support.forecast.move_truth import a_pool, rotate_all
from tests.support.forecast.outages import TOLERANCE, first_outage
from tests.support.hook_calls.mergepatch import merged
from tests.support.scenarios.foreseen import KINDS, happened
from tests.support.scenarios.manifests import NAMESPACE, Shape, job
from tests.support.scenarios.policies import policy, stamp
from tests.support.scenarios.world import World
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.slow


def plan_of(stage: DirectStage, *manifests: Object) -> Any:
    objects = [
        {**one, "kind": kind, "apiVersion": version}
        for kind, version in KINDS.items()
        for one in stage.api.find(kind)
    ]
    words = f"plan - -o json --for 50m --provisioning 64s --drain 6s --at {stamp(stage.now())}"
    return json.loads(
        CliRunner().invoke(group, words.split(), input=dump(*objects, *manifests)).stdout
    )


def ready_pods(stage: DirectStage) -> int:
    pods = (pod for pod in stage.api.find("Pod") if pod["metadata"]["namespace"] == NAMESPACE)
    conditions = (each for pod in pods for each in pod["status"].get("conditions", ()))
    return sum((each["type"], each["status"]) == ("Ready", "True") for each in conditions)


@pytest.mark.parametrize("has_policy", [False, True])
def test_a_taint_takes_the_workload_down_when_its_nodes_expire(*, has_policy: bool) -> None:
    taints = [{"key": "team", "value": "ml", "effect": "NoSchedule"}]
    change = {
        "spec": {
            "template": {"spec": {"taints": taints}},
            "disruption": {"budgets": [{"nodes": "1"}]},
        }
    }
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=2, lifetime="40m", grace="2m"))
        world.create()
        stage.pause(10)
        rules = [policy(world.name, strategy="MoveFirst", rotateDrifted=True)] if has_policy else []
        now = stage.now()
        named = {"apiVersion": KINDS["NodePool"], "kind": "NodePool", "metadata": {"name": "w0"}}
        plan = plan_of(stage, named | change, *rules)
        stage.api.patch("NodePool", "w0", change)
        stage.api.apply_objects(*rules)
        stage.pause(50 * 60)
        real = first_outage(list(stage.changes), now)
        assert ready_pods(stage) == 0
    (outage,) = plan["outages"]
    assert real is not None
    assert outage["end"] is None
    assert abs(datetime.fromisoformat(outage["start"]) - real) < TOLERANCE


def test_a_pod_that_needs_seven_minutes_is_down_for_as_long_as_forecast() -> None:
    with DirectStage("w") as stage:
        world = a_pool(stage, "100m", java=(1, "7m"))
        rotate_all(stage, world)
        (outage,) = plan_of(stage)["outages"]
        down = timedelta()
        for _ in range(72):
            stage.pause(10)
            down += timedelta(seconds=0 if ready_pods(stage) else 10)
    told = datetime.fromisoformat(outage["end"]) - datetime.fromisoformat(outage["start"])
    assert abs(told - down) < TOLERANCE


def test_the_node_of_a_pod_that_never_finishes_is_rotated_when_forecast() -> None:
    with DirectStage("w") as stage:
        world = World(stage, "w0", Shape(stateful=0, stateless=1, lifetime="50m", grace="2m"))
        world.create()
        stage.api.apply_objects(job("w0", "100m"))
        stage.pause(30)
        world.live_for("720h")
        world.register_after("1m")
        rotate_all(stage, world, safety={"recoveryTimeout": "2m", "canarySoak": "0s"})
        (worker,) = (pod for pod in stage.api.find("Pod") if "job" in pod["metadata"]["name"])
        # The dump shows the Pod as it would be after some days, which would take too long to play.
        aged = merged(
            worker,
            {
                "apiVersion": "v1",
                "kind": "Pod",
                "status": {"startTime": stamp(stage.now() - timedelta(days=4))},
            },
        )
        (rotation,) = plan_of(stage, aged)["rotations"]
        stage.pause(50 * 60)
        (real,) = happened(list(stage.changes), "w0")
    assert rotation["lastChance"]
    assert abs(datetime.fromisoformat(rotation["start"]) - real.at) < TOLERANCE
