"""Tests whole rotations with the pre-pull on the embedded cluster, whose kubelets pull slowly or fail."""

import json
from collections.abc import Iterator
from datetime import datetime

import pytest

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES, PULL_TIME
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.checks import ALWAYS, AT_THE_END, violations
from noderotation.simulator.verdict.queries import is_ready
from noderotation.simulator.verdict.rotations import rotations
from tests.support.scenarios.hard_pools import Pools, WithCommands
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object

pytestmark = pytest.mark.long

MINUTE = 60
STRICT: Object = {"enabled": True, "failurePolicy": "Fail"}


@pytest.fixture
def stage() -> Iterator[Pools]:
    with WithCommands("p", pace=Pace()) as made:
        yield made


def run_apps(stage: Pools, *images: str, new_nodes: dict[str, str]) -> None:
    """Give each image a node of its own, and then set the annotations that new nodes get."""
    stage.pool()
    for image in images:
        container = {"name": "work", "image": image, "resources": {"requests": {"cpu": "3"}}}
        stage.app(image, "3", containers=[container])
    stage.api.patch(
        "NodePool", "pa", {"spec": {"template": {"metadata": {"annotations": new_nodes}}}}
    )


def own_pods(stage: Pools) -> list[str]:
    found = (pod["metadata"]["name"] for pod in stage.api.find("Pod"))
    return [name for name in found if name.startswith("noderotation-")]


@pytest.mark.parametrize(("enabled", "least", "most"), [(True, 0, 15), (False, 120, 135)])
def test_a_moved_pod_starts_at_once_only_after_a_pre_pull(
    stage: Pools, least: int, most: int, *, enabled: bool
) -> None:
    run_apps(stage, "large", new_nodes={PULL_TIME: "2m"})
    stage.rotate(prePull={"enabled": enabled})
    stage.pause(12 * MINUTE)
    (pod,) = stage.api.find("Pod", labelSelector="app=pa-large")
    created, started = pod["metadata"]["creationTimestamp"], pod["status"]["startTime"]
    waited = datetime.fromisoformat(started) - datetime.fromisoformat(created)
    assert least <= waited.total_seconds() <= most
    assert len(stage.told("RotationCompleted")) == 1
    assert own_pods(stage) == []
    assert list(violations(Case(stage.changes, "pa"), (*ALWAYS, *AT_THE_END))) == []


def test_a_deleted_tag_evicts_nothing_and_the_other_node_is_rotated(stage: Pools) -> None:
    run_apps(stage, "deleted", "fine", new_nodes={MISSING_IMAGES: "deleted"})
    (before,) = stage.api.find("Pod", labelSelector="app=pa-deleted")
    stage.rotate({"failurePause": "1h"}, prePull=STRICT)
    stage.pause(12 * MINUTE)
    (after,) = stage.api.find("Pod", labelSelector="app=pa-deleted")
    assert (after["metadata"]["uid"], is_ready(after)) == (before["metadata"]["uid"], True)
    assert [one.deleted is not None for one in rotations(stage.changes, "pa")] == [False, True]
    assert "Image deleted of Pod" in stage.told("PrePullFailed")[0]
    assert (own_pods(stage), len(stage.api.find("NodeClaim"))) == ([], 2)
    assert "failed in the pre-pull" in " ".join(stage.command("status", "--all").output.split())


def test_status_and_plan_show_a_pull_and_the_uninstall_removes_it(stage: Pools) -> None:
    run_apps(stage, "large", new_nodes={PULL_TIME: "3m"})
    stage.rotate(prePull=STRICT)
    stage.wait_until("the pull has begun", lambda: len(own_pods(stage)) == 2, 10 * MINUTE)
    stage.pause(5)
    (pool,) = json.loads(stage.command("status", "--output", "json").output)["pools"]
    (rotation,) = pool["rotations"]
    assert (pool["reason"], rotation["boundSeconds"]) == ("PrePulling", 15 * MINUTE)
    assert (rotation["prePull"]["state"], rotation["prePull"]["missing"]) == ("pulling", 1)
    assert "is pulling 1 image onto" in " ".join(stage.command("status", "--all").output.split())
    assert "the pre-pull is assumed to take 2m" in stage.command("plan", "--all").output
    planned = json.loads(
        stage.command("plan", "--output=json", f"--at={stamp(stage.now())}").output
    )["rotations"][0]
    timeout_at = datetime.fromisoformat(rotation["prePull"]["timeoutAt"])
    assert (
        timeout_at - datetime.fromisoformat(planned["drainStart"])
    ).total_seconds() == 8 * MINUTE

    stage.api.delete("DecoratorController", names.DECORATOR_CONTROLLER)
    assert stage.command("sweep").status == 0
    stage.pause(5)
    assert own_pods(stage) == []
    assert names.PRE_PULL not in json.dumps(stage.api.find("NodeClaim"))
