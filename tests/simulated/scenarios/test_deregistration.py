"""Tests whole rotations with ``surge.deregistrationDelay`` on the embedded cluster."""

import json
from collections.abc import Iterator
from datetime import datetime

import pytest

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.verdict.history import replay
from noderotation.simulator.verdict.queries import is_ready, label
from noderotation.simulator.verdict.rotations import rotations
from tests.support.scenarios.hard_pools import Pools, WithCommands
from tests.support.scenarios.load_balancers import EXCLUDED, service, taken_out
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object

MINUTE = 60
DELAY = {"deregistrationDelay": "3m"}


@pytest.fixture
def stage() -> Iterator[Pools]:
    with WithCommands("p", pace=Pace()) as made:
        made.pool()
        yield made


@pytest.mark.long
@pytest.mark.parametrize("cordon", ["AtOnce", "WhenReady"])
def test_the_load_balancer_gets_three_minutes_whatever_the_ready_timeout(
    stage: Pools, cordon: str
) -> None:
    stage.app("web", "3")
    stage.api.apply_objects(service("web", "Cluster", app="pa-web"))
    stage.rotate(DELAY | {"readyTimeout": "2m", "cordon": cordon})
    stage.pause(8 * MINUTE)
    (rotation,), (labelled,) = rotations(stage.changes, "pa"), taken_out(stage.changes).values()
    assert rotation.deleted is not None
    assert 180 <= rotation.deleted.at - labelled.at <= 185
    assert labelled.object["spec"]["unschedulable"]
    assert len(stage.told("DeregistrationStarted")) == len(stage.told("RotationCompleted")) == 1


@pytest.mark.long
def test_two_lanes_always_leave_a_local_service_a_target(stage: Pools) -> None:
    stage.app("blue", "3")
    stage.app("green", "3")
    stage.api.apply_objects(service("web", pool="pa"))
    stage.rotate(DELAY | {"parallelism": 2})
    stage.pause(12 * MINUTE)
    assert len(stage.told("RotationCompleted")) == 2
    assert len(taken_out(stage.changes)) == 2
    began = min(each.revision for each in taken_out(stage.changes).values())
    for moment in replay(stage.changes):
        pods = (pod for pod in moment.world["Pod"].values() if label(pod, "app") and is_ready(pod))
        hosts = (moment.world["Node"]["", pod["spec"]["nodeName"]] for pod in pods)
        assert moment.change.revision < began or any(not label(node, EXCLUDED) for node in hosts)


def test_the_node_returns_and_is_not_drained_while_the_other_endpoint_is_briefly_down(
    stage: Pools,
) -> None:
    stage.app("blue", "3")
    stage.app("green", "3")
    stage.api.apply_objects(service("web", pool="pa"))
    stage.rotate(DELAY)
    stage.wait_until("the wait has begun", lambda: bool(taken_out(stage.changes)), 5 * MINUTE)
    (node,) = taken_out(stage.changes)
    slow: Object = {"spec": {"template": {"metadata": {"annotations": {READY_AFTER: "2m"}}}}}
    slow["spec"] |= {"strategy": {"type": "Recreate", "rollingUpdate": None}}
    stage.api.patch("Deployment", "pa-green", slow, NAMESPACE)
    stage.pause(90)
    assert label(stage.api.get("Node", node), EXCLUDED) is None
    stage.wait_until(
        "the node is rotated", lambda: bool(stage.told("RotationCompleted")), 6 * MINUTE
    )
    assert stage.told("DeregistrationSkipped") == []


def test_status_and_plan_show_the_wait_and_the_uninstall_ends_it(stage: Pools) -> None:
    stage.app("web", "3")
    stage.rotate(DELAY)
    stage.wait_until("the wait has begun", lambda: bool(taken_out(stage.changes)), 5 * MINUTE)
    stage.pause(MINUTE)
    now = f"--at={stamp(stage.now())}"
    (pool,) = json.loads(stage.command("status", "--output=json", now).output)["pools"]
    (rotation,) = pool["rotations"]
    assert (pool["reason"], rotation["boundSeconds"]) == ("Deregistering", 8 * MINUTE)
    left = datetime.fromisoformat(rotation["deregisteringUntil"]) - stage.now()
    assert 115 <= left.total_seconds() <= 121
    assert "deregistrationDelay ends in 2m" in " ".join(stage.command("status", now).output.split())
    planned = json.loads(stage.command("plan", "--output=json", now).output)["rotations"][0]
    assert planned["drainStart"] == rotation["deregisteringUntil"]
    assert "first waits 3m for load balancers" in " ".join(
        stage.command("plan", "--all").output.split()
    )

    stage.api.delete("DecoratorController", names.DECORATOR_CONTROLLER)
    assert stage.command("sweep").status == 0
    assert "noderotation" not in json.dumps(stage.api.find("Node"))
