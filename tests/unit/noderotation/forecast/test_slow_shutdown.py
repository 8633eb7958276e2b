"""Tests that a drained node whose instance is slow to stop does not count as a blocked drain."""

import json

import pytest

from hooks.rotation.model.lane import NO_WORKLOADS
from tests.support.commands.screens import row_of
from tests.support.forecast.advice import said
from tests.support.forecast.dumps import Object, at, node, ours, planned, pod, policy, pool, run
from tests.support.forecast.moves import REQUEST, WEB_KEY


def shutting_down(since: str, **marks: str) -> list[Object]:
    lane = ours(
        active_rotation="a",
        active_rotation_state="draining",
        draining_at=at(since),
        workloads=WEB_KEY,
        **marks,
    )
    old = node("a", "40h", grace="5m", marks=ours(state="draining"), deleted=since)
    drained = {"type": "Drained", "status": "True", "lastTransitionTime": at(since)}
    old["items"][0]["status"]["conditions"].append(drained)
    return [
        policy("00:00-04:00"),
        pool(marks=lane | REQUEST),
        old,
        node("b", "50h"),
        pod("web", "b"),
    ]


@pytest.mark.parametrize("marks", [{}, {"waiting": NO_WORKLOADS}])
def test_the_next_node_does_not_wait_for_the_instance(marks: dict[str, str]) -> None:
    world = shutting_down("-12m", **marks)
    starts = {each["nodeClaim"]: each["start"] for each in planned(*world)["rotations"]}
    assert starts["b"] == at("0s")
    assert said("plan --by 1h", *world).startswith("Yes")
    status = said("status", *world)
    assert "Its drain is over" in status
    assert "will be gone by" in status


def test_an_instance_that_never_stops_is_not_blamed_on_pods() -> None:
    text = said("plan --by 1h", *shutting_down("-3h"))
    assert text.startswith("No: 1 of 2")
    assert "kubectl describe nodeclaim a" in text
    assert "relax" not in text


def test_status_asks_for_nothing_while_the_instance_stops() -> None:
    text = run("status", *shutting_down("-12m")).stdout
    assert row_of(text, "api")["STATE"] == "Draining"
    assert "Next step" not in text


def test_status_points_to_karpenter_if_the_instance_never_stops() -> None:
    (status,) = json.loads(run("status -o json", *shutting_down("-3h")).stdout)["pools"]
    assert status["present"]["nextStep"]["command"] == "kubectl describe nodeclaim a"
