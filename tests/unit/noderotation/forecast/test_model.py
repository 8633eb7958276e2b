"""What a plan says of small worlds, each worked out from the rules."""

from typing import Any

import pytest

from tests.support.forecast.dumps import (
    KEPT,
    Object,
    at,
    budget,
    deployment,
    node,
    ours,
    planned,
    pod,
    policy,
    pool,
    starts,
)

FALLBACK = {"forcefulFallback": {"enabled": True}}
FOUR = [node(name, "20h") for name in "abcd"]


def missed(plan: Any) -> dict[str, str]:
    return {each["nodeClaim"]: each["reason"] for each in plan["missed"]}


def test_the_nearest_deadline_goes_first_and_nobody_before_being_due() -> None:
    plan = planned(
        policy(), pool(), node("a", "40h"), node("b", "30h"), node("c", "60h"), node("d", "200h")
    )
    assert starts(plan) == "b 2 02:00, a 2 02:25, c 3 02:00"
    assert [each["nodeClaim"] for each in plan["staying"]] == ["d"]


def test_a_window_keeps_its_hour_when_the_clocks_change() -> None:
    world = (policy("09:00-10:00", "America/New_York"), pool(life="8000h"))
    nodes = (node("a", "30h"), node("b", "4000h", life="8000h"))
    plan = planned(*world, *nodes, flags="--for 200d")
    assert [each["start"][11:16] for each in plan["rotations"]] == ["14:00", "13:00"]


def test_successors_are_rotated_in_their_turn() -> None:
    plan = planned(policy(), pool(life="120h"), node("a", "20h"), flags="--for 7d")
    assert starts(plan) == "a 2 02:00, a+1 5 02:00, a+2 8 02:00"


def test_demand_stands_against_capacity_and_what_is_said_to_help_does() -> None:
    plan = planned(policy(), pool(), *FOUR)
    assert missed(plan) == {"d": "WindowsFull"}
    assert [(w["demand"], w["capacity"], w["rotations"]) for w in plan["windows"][:2]] == [
        (4, 3, 3),
        (0, 3, 0),
    ]
    helping = {
        "set surge.parallelism to 2": policy(surge={"parallelism": 2}),
        "set surge.cooldownAfter to 2m": policy(surge={"cooldownAfter": "2m"}),
        "extend maintenanceWindows to end at 04:00": policy("02:00-04:00"),
    }
    assert {r["change"]: r["lateAfter"] for r in plan["remedies"]} == dict.fromkeys(helping, 0)
    for changed in helping.values():
        assert missed(planned(policy(), pool(), *FOUR, changed)) == {}


def test_flags_go_before_the_estimates_of_the_policy() -> None:
    world = (policy(surge={"provisioningEstimate": "2m", "drainEstimate": "3m"}), pool(), *FOUR[:2])
    assert starts(planned(*world)) == "a 2 02:00, b 2 02:15"
    assert starts(planned(*world, flags="--provisioning 1m --drain 20m")) == "a 2 02:00, b 2 02:31"


A = node("a", "20h")
HOLIDAY = {"start": at("0s"), "end": at("48h")}
ARM = {"kubernetes.io/arch": "arm64"}
LATE = {
    "NoWindow": [policy(), pool(), node("a", "1h")],
    "DueTooLate": [policy(ageThreshold="200h"), pool(), node("a", "20h", life="30h")],
    "Overdue": [policy(), pool(), node("a", "-1h")],
    "OptedOut": [policy(), pool(), node("a", "20h", marks=KEPT)],
    "NodeNotReady": [policy(), pool(), node("a", "20h", ready=False)],
    "NoSuccessorPossible": [policy(), pool(), A, pod("web", "a", nodeSelector=ARM)],
    "DrainCannotEnd": [policy(), pool(), node("a", "20h", grace=None), pod("web", "a", KEPT)],
    "NoHeadroom": [policy(), pool(limits={"nodes": 1}) | {"status": {"nodes": 1}}, A],
    "StaticNodePool": [policy(), pool(replicas=1), A],
    "Frozen": [policy(), pool(marks=ours(freeze=at("5h"))), A],
    "MalformedState": [policy(), pool(marks=ours(freeze="soon")), A],
    "Excluded": [policy(exclusions=[HOLIDAY]), pool(), A],
    "Suspended": [policy(suspend=True), pool(), A],
    "DryRun": [policy(dryRun=True), pool(), A],
    "FatalFinding": [policy(minRotationChances=20), pool(), A],
    "PolicyInvalid": [policy(zone="Nowhere"), pool(), A],
    "PolicyConflict": [policy(), policy() | {"metadata": {"name": "other"}}, pool(), A],
}


@pytest.mark.parametrize("reason", LATE)
def test_a_miss_has_its_reason(reason: str) -> None:
    plan = planned(*LATE[reason])
    assert (missed(plan), plan["rotations"]) == ({"a": reason}, [])


@pytest.mark.parametrize("reason", ["Suspended", "DryRun"])
def test_what_is_switched_off_can_be_previewed(reason: str) -> None:
    assert starts(planned(*LATE[reason], flags="--as-if-active")) == "a 2 02:00"


def test_a_freeze_that_costs_no_window_is_not_blamed() -> None:
    plan = planned(policy(), pool(marks=ours(freeze=at("2h"))), *FOUR)
    assert missed(plan) == {"d": "WindowsFull"}


def test_an_exclusion_ahead_and_a_request_bring_nodes_forward() -> None:
    young = node("a", "200h")
    away = [{"start": at("48h"), "end": at("220h")}]
    assert starts(planned(policy(), pool(), young)) == ""
    assert starts(planned(policy(exclusions=away), pool(), young)) == "a 2 02:00"
    assert starts(planned(policy(), pool(marks=ours(due_before=at("0s"))), young)) == "a 2 02:00"


def test_a_fallback_takes_only_what_is_too_late_for_a_surge() -> None:
    plan = planned(policy(surge=FALLBACK), pool(), node("a", "3h"), node("b", "5h"))
    assert starts(plan) == "a 2 02:00, b 2 02:20"
    assert [each["mode"] for each in plan["rotations"]] == ["forceful-fallback", "surge"]
    assert plan["summary"] == {"rotations": 2, "missed": 0, "fallbacks": 1}


def test_a_static_pool_waits_for_its_fallback() -> None:
    assert starts(planned(policy(surge=FALLBACK), pool(replicas=1), node("a", "4h"))) == "a 2 02:43"


def test_a_node_that_expires_while_it_waits_for_its_successor_is_missed() -> None:
    plan = planned(policy(), pool(), node("a", "2h3m"), node("b", "9h"))
    assert (list(missed(plan)), starts(plan)) == (["a"], "b 2 02:03")


def test_failures_back_off_and_follow_the_seed() -> None:
    plan = planned(policy("02:00-08:00"), pool(), node("a", "27h20m"), flags="--failure-rate 1")
    assert [each["start"][11:16] for each in plan["failedAttempts"]] == [
        "02:00",
        "02:45",
        "04:00",
        "06:15",
        # A backoff that would outlast the window is cut short for one more attempt in it.
        "07:30",
        # In the last window, only failurePause applies.
        *("02:00", "02:25", "02:50", "03:15"),
    ]
    assert missed(plan) == {"a": "AttemptsFailed"}
    world = (policy("02:00-08:00"), pool(), *FOUR)
    one, again, other = (planned(*world, flags=f"--failure-rate 0.5 --seed {n}") for n in (1, 1, 2))
    assert one == again != other


@pytest.mark.parametrize(("app", "second"), [("web", "02:25"), ("cart", "02:00")])
def test_pools_wait_for_each_other_where_they_share_a_workload(app: str, second: str) -> None:
    pools = (pool(), A, pod("web", "a"), pool("jobs"), node("b", "20h", of="jobs"), pod(app, "b"))
    assert starts(planned(policy(), *pools)) == f"a 2 02:00, b 2 {second}"


def test_a_strict_budget_makes_the_drain_take_its_whole_grace() -> None:
    plan = planned(policy(), pool(), A, pod("web", "a"), budget("web"))
    (rotation,) = plan["rotations"]
    assert (rotation["drainStart"], rotation["end"]) == (at("2h5m"), at("3h5m"))


@pytest.mark.parametrize(
    ("objects", "codes"),
    [
        ([pod("web", "a")], ["SingleReplica"]),
        ([pod("web", "a"), pod("web", "elsewhere")], []),
        ([pod("web", "a"), deployment("web"), pod("noderotation-eviction", "elsewhere")], []),
        (
            [pod("web", "a"), pod("web", "elsewhere"), budget("web")],
            ["DisruptionNotAllowed", "DrainForced"],
        ),
        ([pod("web", "a", nodeSelector=ARM), pod("web", "elsewhere")], ["NoSuccessorPossible"]),
    ],
)
def test_obstacles_are_named_long_before_their_time(
    objects: list[Object], codes: list[str]
) -> None:
    plan = planned(policy(), pool(), node("a", "300h"), *objects)
    assert [f["code"] for f in plan["findings"] if "shop/web-a" in f["message"]] == codes


def test_a_surge_in_flight_goes_on_and_its_successor_counts_once() -> None:
    full = pool(marks=ours(active_rotation="a"), limits={"nodes": 3}) | {"status": {"nodes": 3}}
    old = node("a", "20h", marks=ours(state="pending", started_at=at("-2m")))
    world = (policy(), full, old, node("b", "21h"), node("new", "335h59m", ready=False))
    plan = planned(*world, flags="--for 14d")
    assert [each["nodeClaim"] for each in plan["rotations"]] == ["a", "b", "new", "b+1"]
    assert (plan["rotations"][0]["start"], plan["rotations"][0]["end"]) == (at("-2m"), at("13m"))


def test_a_drain_without_an_end_blocks_only_the_nodes_of_its_workload() -> None:
    draining = pool(marks=ours(active_rotation="z", active_rotation_state="draining"))
    old = node("z", "9h", grace=None, marks=ours(state="draining"), deleted="-1h")
    plan = planned(
        policy(), draining, old, pod("web", "z", KEPT), A, pod("web", "a"), node("b", "21h")
    )
    assert (missed(plan), plan["rotations"][0]["end"]) == ({"a": "DrainStuck"}, None)


def test_a_shortfall_beyond_the_plan_is_still_warned_of() -> None:
    plan = planned(policy(), pool(), *(node(name, "300h") for name in "abcdefgh"))
    assert (missed(plan), [f["code"] for f in plan["findings"]]) == (
        {},
        ["ThroughputBurstShortfall"],
    )
