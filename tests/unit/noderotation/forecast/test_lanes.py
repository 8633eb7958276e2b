"""Plans for several nodes at once, for drifted ones, and without a successor."""

import json

import pytest

from tests.support.forecast.dumps import (
    NO_DRIFT,
    at,
    node,
    ours,
    planned,
    pod,
    policy,
    pool,
    run,
    starts,
)

FOUR = [node(name, "20h") for name in "abcd"]
THREE_LANES = policy(surge={"parallelism": 3})


def test_each_lane_has_its_own_cooldown() -> None:
    plan = planned(THREE_LANES, pool(), *FOUR)
    assert starts(plan) == "a 2 02:00, b 2 02:00, c 2 02:00, d 2 02:25"
    assert plan["windows"][0]["capacity"] == 9


def test_nobody_overtakes_the_first_that_waits_with_one_of_its_workloads() -> None:
    pods = (pod("web", "a"), pod("web", "b"), pod("cart", "b"), pod("cart", "c"), pod("till", "d"))
    plan = planned(THREE_LANES, pool(), *FOUR, *pods)
    assert starts(plan) == "a 2 02:00, d 2 02:00, b 2 02:25, c 2 02:50"


def test_limits_let_fewer_lanes_surge_at_once() -> None:
    tight = pool(limits={"nodes": 6}) | {"status": {"nodes": 4}}
    assert (
        starts(planned(THREE_LANES, tight, *FOUR)) == "a 2 02:00, b 2 02:00, c 2 02:05, d 2 02:25"
    )


def test_recreate_waits_for_each_replacement_and_is_no_fallback() -> None:
    plan = planned(
        policy(strategy="Recreate"), pool(replicas=2), *FOUR[:2], flags="--provisioning 30m"
    )
    assert starts(plan) == "a 2 02:00, b 2 02:30"
    assert (plan["rotations"][0]["mode"], plan["summary"]["fallbacks"]) == ("recreate", 0)


def test_a_node_that_has_only_drifted_comes_last() -> None:
    drifted, asked = node("a", "200h"), node("b", "300h", marks=ours(due="true"))
    drifted["items"][0]["status"]["conditions"].append({"type": "Drifted", "status": "True"})
    plan = planned(policy(rotateDrifted=True), pool(disruption=NO_DRIFT), drifted, asked)
    assert [(r["nodeClaim"], r["reason"]) for r in plan["rotations"]] == [
        ("b", "Requested"),
        ("a", "Drifted"),
    ]


def test_the_status_lists_each_lane_with_a_successor_of_its_own() -> None:
    anchors = ours(active_rotation="a") | {"lane-2.noderotation.io/active-rotation": "b"}
    old = (node(name, "20h", marks=ours(state="pending", started_at=at("-2m"))) for name in "ab")
    new = (node(name, "335h59m", ready=False) for name in "xy")
    said = run("status --output json", THREE_LANES, pool(marks=anchors), *old, *new).stdout
    (told,) = json.loads(said)["pools"]
    assert [(r["nodeClaim"], r["successor"]) for r in told["rotations"]] == [("a", "x"), ("b", "y")]
    assert (told["reason"], told["doneAt"]) == ("OutsideWindow", at("13m"))


def test_recreate_does_not_wait_for_a_node_that_karpenter_is_replacing() -> None:
    leaving = node("c", "20h")
    leaving["items"][1]["spec"] = {
        "taints": [{"key": "karpenter.sh/disrupted", "effect": "NoSchedule"}]
    }
    plan = planned(policy(strategy="Recreate"), pool(replicas=3), *FOUR[:2], leaving)
    assert starts(plan) == "a 2 02:00, b 2 02:20"


@pytest.mark.parametrize(("successor", "start"), [({"surge_claim": "x"}, "00:00"), ({}, "00:04")])
def test_a_node_of_another_size_waits_only_until_a_surge_has_its_successor(
    successor: dict[str, str], start: str
) -> None:
    lane = ours(active_rotation="a", successor_size="* cpu=64,memory=64")
    surging = node("a", "20h", marks=ours(state="pending", started_at=at("-1m"), **successor))
    two_lanes = policy("00:00-01:00", surge={"parallelism": 2})
    asked = node("b", "300h", marks=ours(due="true"))
    plan = planned(two_lanes, pool(marks=lane), surging, node("x", "335h59m"), asked)
    assert starts(plan).endswith(f"b 2 {start}")


def test_a_successor_counts_towards_the_limits_during_its_pre_pull() -> None:
    tight = pool(limits={"nodes": 3}) | {"status": {"nodes": 2}}
    pulling = policy(surge={"parallelism": 2}, prePull={"enabled": True})
    first, second = planned(pulling, tight, *FOUR[:2])["rotations"]
    assert first["start"] < first["drainStart"] == second["start"]


def test_a_freeze_explains_a_late_node_better_than_a_drain_that_no_lane_records() -> None:
    draining = node("a", "20h", marks=ours(state="draining"), deleted="-1m")
    frozen = pool(marks=ours(freeze=at("48h")))
    plan = planned(policy("00:00-00:05"), frozen, draining, FOUR[1])
    assert [(each["nodeClaim"], each["reason"]) for each in plan["missed"]] == [("b", "Frozen")]
