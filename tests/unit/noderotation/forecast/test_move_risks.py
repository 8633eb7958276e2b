"""Tests which risks to Pods ``plan`` reports under the MoveFirst strategy."""

from typing import Any

import pytest

from tests.support.forecast.dumps import (
    Object,
    at,
    budget,
    minimal,
    node,
    ours,
    planned,
    policy,
    pool,
    run,
    starts,
)
from tests.support.forecast.moves import (
    MOVE_FIRST,
    PROVEN,
    counted,
    move_minutes,
    moving,
    pods,
    prose,
)
from tests.support.forecast.status import status

WEEK = 7 * 24 * 3600


def chart_pdb(replicas: int, **spec: str) -> Object:
    pdb = counted(budget("web", 1), 1, replicas)
    pdb["metadata"]["name"] = "from-the-chart"
    pdb["spec"] |= spec
    return pdb


def codes(plan: Any) -> set[str]:
    return {each["code"] for each in plan["findings"]}


@pytest.mark.parametrize("left", ["40h", "300h"], ids=["due", "after-the-plan"])
@pytest.mark.parametrize("flags", ["", "--all", "-o json", "-o html", "--workload shop/web-5d8"])
def test_the_pdb_that_would_refuse_a_return_is_named(flags: str, left: str) -> None:
    world = (MOVE_FIRST, pool(), node("a", left), *PROVEN, *pods("web", "a", 1))
    command = f"plan --for 3d {flags}"
    text = prose(command, *world, chart_pdb(1))
    assert "unless PodDisruptionBudget from-the-chart" in text
    assert "unhealthyPodEvictionPolicy: AlwaysAllow" in text
    assert run(command, *world, chart_pdb(1)).exit_code == run(command, *world).exit_code


@pytest.mark.parametrize(
    ("rules", "replicas", "pdb", "is_named"),
    [
        (MOVE_FIRST, 1, chart_pdb(1), True),
        (MOVE_FIRST, 1, chart_pdb(1, unhealthyPodEvictionPolicy="AlwaysAllow"), False),
        (MOVE_FIRST, 2, chart_pdb(2), False),
        (MOVE_FIRST, 1, counted(budget("api", 1), 1, 1), False),
        (policy(), 1, chart_pdb(1), False),
    ],
    ids=["single", "always-allow", "replicated", "other-pdb", "surge"],
)
def test_no_other_pdb_is_named(
    rules: Object, replicas: int, pdb: Object, *, is_named: bool
) -> None:
    plan = planned(rules, pool(), node("a", "40h"), *PROVEN, *pods("web", "a", replicas), pdb)
    assert ("PDBBlocksReturn" in codes(plan)) is is_named


REPAIRS = policy(rotateDrifted=True, drift={"repairOutsideWindows": True})


@pytest.mark.parametrize(
    ("rules", "pdb", "is_named"),
    [
        (REPAIRS, chart_pdb(2), True),
        (REPAIRS, chart_pdb(2, unhealthyPodEvictionPolicy="AlwaysAllow"), False),
        (REPAIRS, counted(budget("api", 1), 1, 1), False),
        (MOVE_FIRST, chart_pdb(2), False),
        (minimal(), chart_pdb(2), False),
    ],
    ids=["default", "always-allow", "other-pdb", "no-repairs", "may-delete"],
)
def test_a_pdb_that_would_keep_dead_pods_is_named(
    rules: Object, pdb: Object, *, is_named: bool
) -> None:
    text = prose("plan --for 3d", rules, pool(), node("a", "40h"), *pods("web", "a", 2), pdb)
    assert ("AlwaysAllow in PodDisruptionBudget shop/from-the-chart" in text) is is_named


def slow_to_stop(on: str) -> list[Object]:
    replicas = pods("web", on, 2)
    for each in replicas:
        each["spec"]["terminationGracePeriodSeconds"] = WEEK
    return replicas


def test_a_long_grace_period_matters_only_if_karpenter_drains_the_pods() -> None:
    load = (node("a", "40h"), *PROVEN, *slow_to_stop("a"), chart_pdb(2))
    move = planned(MOVE_FIRST, pool(), *load)
    assert (starts(move), move["outages"]) == ("a 2 02:00", [])
    assert not codes(move) & {"PodGracePeriodTooLong", "DisruptionNotAllowed", "DrainForced"}
    assert status(MOVE_FIRST, pool(), *load)["skipped"] == []
    assert "PodGracePeriodTooLong" in codes(planned(policy(), pool(), *load))
    frozen = pool(marks=ours(freeze=at("50h")))
    assert "PodGracePeriodTooLong" in codes(planned(MOVE_FIRST, frozen, *load))


def test_a_long_grace_period_skips_no_node_while_the_workload_is_being_moved() -> None:
    used_up = chart_pdb(5)
    used_up["status"] |= {"disruptionsAllowed": 0, "currentHealthy": 4}
    plan = planned(*moving(), node("b", "41h"), *slow_to_stop("b"), used_up)
    rotations = [(each["nodeClaim"], each["lastChance"]) for each in plan["rotations"]]
    assert rotations == [("a", False), ("b", False)]


def test_pods_with_many_old_restarts_are_moved_and_timed_by_their_last_start() -> None:
    replicas = pods("web", "a", 2, "30m58s", age="72h")
    crash = {"exitCode": 1, "startedAt": at("-71h32m"), "finishedAt": at("-71h31m")}
    for each in replicas:
        each["status"]["containerStatuses"] = [
            {
                "name": "web",
                "ready": True,
                "restartCount": 10,
                "state": {"running": {"startedAt": at("-71h30m")}},
                "lastState": {"terminated": crash},
            }
        ]
    (rotation,) = planned(MOVE_FIRST, pool(), node("a", "40h"), *PROVEN, *replicas)["rotations"]
    assert (rotation["move"]["pods"], move_minutes(rotation)) == (2, 2)
