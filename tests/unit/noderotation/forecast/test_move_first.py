"""Tests what ``plan``, ``status``, ``check`` and ``suggest`` say about the MoveFirst strategy."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest

from hooks.rotation.model.durations import parse_duration
from hooks.rotation.model.moves import MovingWorkload, Return, Returns, Stake
from hooks.rotation.model.records import Workload
from hooks.rotation.state.records import to_annotation
from tests.support.forecast.dumps import (
    NOW,
    Object,
    at,
    budget,
    node,
    ours,
    planned,
    policy,
    pool,
    run,
    starts,
)
from tests.support.forecast.moves import (
    CAUSE,
    MOVE,
    MOVE_FIRST,
    PROBLEM,
    PROVEN,
    STOPPED,
    counted,
    minutes,
    move_minutes,
    moving,
    pods,
    prose,
)
from tests.support.forecast.status import status


def returns(*entries: tuple[str, str]) -> str:
    """Return the ``returns`` annotation for NodeClaims and the times at which their moves went back."""
    moves = (Return(name, name, NOW + parse_duration(ago), cause=CAUSE) for name, ago in entries)
    return to_annotation(Returns(tuple(moves)))


@pytest.mark.parametrize(
    ("load", "length"),
    [
        (pods("web", "a", 3), 3),
        (pods("web", "a", 3) + pods("api", "a", 2), 3),
        (pods("web", "a", 9) + pods("web", "elsewhere", 7), 3),
        ([*pods("web", "a", 9), *pods("web", "elsewhere", 7), counted(budget("web", 2), 2, 16)], 5),
        (pods("web", "a", 1, "598s"), 10),
        (pods("web", "a", 1, "50m") + pods("web", "elsewhere", 2), 1),
    ],
    ids=["in-turn", "side-by-side", "a-quarter", "pdb", "slow-start", "once-unready"],
)
def test_the_length_of_a_move_follows_the_pace(load: list[Object], length: int) -> None:
    (rotation,) = planned(MOVE_FIRST, pool(), node("a", "40h"), *PROVEN, *load)["rotations"]
    assert (rotation["move"]["start"], move_minutes(rotation)) == (at("2h5m"), length)
    assert rotation["drainStart"] == rotation["move"]["end"]
    # The move counts towards the ten minutes that a drain is assumed to take.
    assert minutes(at("2h5m"), rotation["end"]) == max(length + 1, 10)


def test_a_canary_sends_a_scout_and_keeps_the_old_node_for_the_soak() -> None:
    old = node("a", "40h")
    old["items"][0]["status"]["conditions"] = [
        {"type": kind, "status": "True"} for kind in ("Ready", "Drifted")
    ]
    held = pool(disruption={"budgets": [{"nodes": "0"}]})
    world = (MOVE_FIRST, held, old, *pods("web", "a", 1), *pods("api", "a", 1))
    (rotation,) = planned(*world)["rotations"]
    assert (rotation["canary"], move_minutes(rotation)) == (True, 2)
    assert minutes(rotation["move"]["end"], rotation["drainStart"]) == 5
    assert "with a move of 2m" in prose("plan --all --for 3d", *world)
    assert "kept until its moved Pods are Ready" in prose("plan --node a --for 3d", *world)
    assert "Pods are moved: 02:05 to 02:07" in prose("plan -o html --for 3d", *world)


def test_a_move_stops_an_hour_after_its_window_and_the_next_one_takes_the_rest() -> None:
    slow = pods("web", "a", 4, "2398s")
    plan = planned(MOVE_FIRST, pool(), node("a", "40h"), *PROVEN, *slow)
    (stopped,), (rotation,) = plan["failedAttempts"], plan["rotations"]
    assert (stopped["move"]["pods"], stopped["end"]) == (3, at("4h5m"))
    assert (rotation["start"], rotation["move"]["pods"]) == (at("26h"), 1)


def test_replicas_on_one_node_go_down_with_surge_but_not_with_a_move() -> None:
    world = (pool(), node("a", "40h"), *PROVEN, *pods("web", "a", 2))
    surge, move = (planned(rules, *world) for rules in (policy(), MOVE_FIRST))
    assert (len(surge["outages"]), len(move["outages"])) == (1, 0)
    codes = [{each["code"] for each in plan["findings"]} for plan in (surge, move)]
    assert codes[0] - codes[1] == {"ReplicasOnOneNode"}


def test_a_move_in_progress_is_shown_and_followed() -> None:
    closed = ours(closed_for="a", closed_at=at("-1m"))
    world = moving(replace(MOVE, closed=("new",)), new_marks=closed)
    shown = status(*world)
    assert (shown["phase"], shown["reason"], shown["nextEdge"]) == (
        "Moving",
        "MovingPods",
        at("7m"),
    )
    assert shown["rotations"][0]["move"] == {
        "start": at("-2m"),
        "movedPods": 1,
        "totalPods": 3,
        "awaited": MOVE.awaited,
        "stoppedAt": None,
        "stopReason": None,
        "returnedAt": None,
        "cause": None,
    }
    assert shown["closed"][0]["closedFor"] == "a"
    text = prose("status --all", *world)
    assert "reserved for the move of NodeClaim a" in text
    assert "drain" not in text.lower()
    for output in (text, prose("plan -o html --for 1d", *world)):
        assert (
            f"1 of 3 Pods evicted or detached. noderotation is waiting for {MOVE.awaited}."
            in output
        )
        assert "for 2m: 1 of 3" in output
    (rotation,) = planned(*world)["rotations"]
    assert (rotation["move"]["start"], rotation["drainStart"]) == (at("-2m"), at("7m"))


@pytest.mark.parametrize(
    ("world", "begins"),
    [
        # The moved Pod needs another minute, and the back-off counts from then.
        (moving(abort="a"), "31m"),
        (moving(STOPPED), "1m"),
        (moving(STOPPED, abort="a"), "31m"),
        (moving(replace(STOPPED, stop_reason="HostLeaving")), "31m"),
        (moving(replace(STOPPED, stop_reason="", cause="")), "31m"),
        (moving("{broken"), "30m"),
        (moving(freeze=at("1h")), "1h"),
        (moving(replace(MOVE, returned=NOW), returns=returns(("a", "0s"))), "24h"),
    ],
    ids=[
        "abort",
        "pause-over",
        "pause-and-abort",
        "lost-successor",
        "edited",
        "invalid",
        "freeze",
        "return",
    ],
)
def test_a_move_that_stops_keeps_its_node(world: list[Object], begins: str) -> None:
    plan = planned(*world)
    assert [each["start"] for each in plan["failedAttempts"]] == [at("-5m")]
    assert [each["start"] for each in plan["rotations"]] == [at(begins)]
    assert "drain" not in prose("status --all", *world).lower()


def test_a_stopped_move_says_why_and_what_it_waits_for() -> None:
    world = moving(replace(STOPPED, has_next_round=True))
    for command in ("status", "plan -o html --for 1d"):
        text = prose(command, *world)
        assert "stopped by a pause. Node a is not deleted" in text
        assert f"healthy or back. noderotation is waiting for {MOVE.awaited}." in text
    shown = status(*world)
    move = shown["rotations"][0]["move"]
    assert (move["stoppedAt"], move["stopReason"]) == (at("0s"), "Frozen")
    assert shown["nextEdge"] == at("1m")


@pytest.mark.parametrize(("host", "end"), [("new", "90s"), ("elsewhere", "2m")])
def test_single_pods_overlap_once_the_scout_is_on_the_successor(host: str, end: str) -> None:
    def single(app: str, left: int) -> MovingWorkload:
        workload = Workload("shop", "ReplicaSet", f"{app}-5d8", 1)
        return MovingWorkload(workload, app, pods=1, left=left, limit=900, stake=Stake.OUTAGE)

    move = replace(MOVE, workloads=(single("scout", 0), single("api", 1), single("mail", 1)))
    load = pods("scout", host, 1, age="1m") + pods("api", "a", 1) + pods("mail", "a", 1)
    (rotation,) = planned(*moving(move), *load)["rotations"]
    assert rotation["move"]["end"] == at(end)


def test_a_round_says_that_other_pods_follow() -> None:
    text = prose("status --all", *moving(replace(MOVE, has_next_round=True)))
    assert "1 of 3 Pods evicted or detached. The other Pods follow in a later round" in text


def test_a_return_in_progress_is_shown_once_with_its_cause_and_the_expiry() -> None:
    failed = replace(MOVE.workloads[0], failed_at=NOW)
    move = replace(MOVE, workloads=(failed,), returned=NOW, cause=CAUSE)
    world = moving(move, returns=returns(("a", "0s")))
    text = prose("status --all", *world)
    assert f"back to the old node. {CAUSE} Karpenter expires Node a on Tue 2026-11-03 16:00" in text
    assert (status(*world)["reason"], text.count(CAUSE)) == ("Returning", 1)


@pytest.mark.parametrize(
    ("failures", "retry"), [(["-5m"], "24h"), (["-24h", "-5m"], "72h")], ids=["once", "twice"]
)
def test_a_node_waits_after_a_return(failures: list[str], retry: str) -> None:
    marks = ours(returns=returns(*(("a", ago) for ago in failures)), due_before=at("0s"))
    rules = policy("23:00-01:00", strategy="MoveFirst")
    world = (rules, pool(marks=marks), node("a", "80h"), *pods("web", "a", 2))
    opens = f"{NOW + parse_duration(retry) - timedelta(hours=1):%FT%TZ}"
    assert status(*world)["returns"] == [
        {
            "nodeClaim": "a",
            "node": "a",
            "returnedAt": at("-5m"),
            "count": len(failures),
            "cause": CAUSE,
            "expiresAt": at("80h"),
            "nextAttemptAt": opens,
        }
    ]
    text = prose("status --all", *world)
    assert (text.count(CAUSE), text.count("noderotation resume api")) == (1, 1)
    plan = planned(*world)
    assert [each["start"] for each in plan["rotations"]] == [opens]
    assert "MoveReturned" in {each["code"] for each in plan["findings"]}


@pytest.mark.parametrize(("hours", "start"), [("02:00-03:00", "50h"), ("00:00-24:00", "56h9m1s")])
def test_without_the_permission_a_node_is_drained_in_its_last_window(
    hours: str, start: str
) -> None:
    marks = ours(move_check=PROBLEM, due_before=at("0s"))
    rules = policy(hours, strategy="MoveFirst")
    world = (rules, pool(marks=marks), node("a", "60h"), node("b", "330h"), *pods("web", "a", 2))
    plan = planned(*world)
    assert [(each["start"], "move" in each) for each in plan["rotations"]] == [(at(start), False)]
    assert "MoveNotPermitted" in {each["code"] for each in plan["findings"]}
    assert status(*world)["moveProblem"] == PROBLEM
    assert prose("status --all", *world).count(PROBLEM) == 1


def test_two_returns_without_recorded_causes_end_the_window_for_all_nodes() -> None:
    marks = ours(returns=returns(("a", "-5m"), ("b", "-2m")), due_before=at("0s"))
    rules = policy("23:00-01:00", strategy="MoveFirst")
    world = (rules, pool(marks=marks), node("a", "80h"), node("b", "81h"), node("c", "90h"))
    text = prose("status --all", *world)
    assert "before Mon 2026-11-02 01:00 UTC, because several workloads have failed" in text
    assert (text.count(CAUSE), text.count("noderotation resume api")) == (2, 1)
    assert starts(planned(*world)) == "c 2 23:00, a 2 23:25, b 2 23:50"


def test_karpenter_does_not_replace_a_drifted_node_to_which_a_move_went_back() -> None:
    old = node("a", "300h")
    old["items"][0]["status"]["conditions"].append({"type": "Drifted", "status": "True"})
    rules = policy(strategy="MoveFirst", rotateDrifted=True)
    plan = planned(rules, pool(marks=ours(returns=returns(("a", "-5m")))), old)
    assert (starts(plan), plan["drifted"][0]["start"]) == ("a 2 02:00", None)


def test_a_primary_beside_its_replica_is_rotated_only_with_a_move() -> None:
    instances = pods("db", "a", 2) + pods("db", "new", 1)
    for each, role in zip(instances, ("primary", "replica", "replica"), strict=True):
        each["metadata"]["labels"] = {"cnpg.io/cluster": "db", "role": role}
        owner = {"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster", "name": "db"}
        each["metadata"]["ownerReferences"] = [owner | {"controller": True}]
    selector = {"matchLabels": {"cnpg.io/cluster": "db", "role": "primary"}}
    guard = budget("db") | {"spec": {"minAvailable": 1, "selector": selector}}
    world = (pool(), node("a", "40h"), *PROVEN, *instances, counted(guard, 0, 1))
    surge = planned(policy(), *world)
    (missed,) = surge["missed"]
    assert "shop/db-a-0, shares its node with Pod shop/db-a-1" in missed["message"]
    assert "default strategy, MoveFirst" in missed["advice"]
    assert surge["failedAttempts"]
    assert "does not fail over" in prose("status --all", policy(), *world)
    move = planned(MOVE_FIRST, *world)
    assert (starts(move), move["rotations"][0]["move"]["pods"]) == ("a 2 02:00", 2)


def test_check_accepts_the_strategy() -> None:
    checked = json.loads(run("check -o json", MOVE_FIRST, pool()).stdout)
    surging = run("check -o json", policy(), pool()).stdout
    # Only the pause of consolidation is longer, because a move can outlast the window by an hour.
    for old, new in (("1h47m", "2h20m"), ("47m", "1h20m"), ("12h29m", "16h20m")):
        surging = surging.replace(old, new)
    # Only a way back relies on that pause.
    assert [each["nodePool"] for each in checked.pop("unprotected")] == ["api"]
    surging = surging.replace("Karpenter may", "The NodePool is not protected. Karpenter may")
    assert checked == json.loads(surging.replace("Surge", "MoveFirst"))
