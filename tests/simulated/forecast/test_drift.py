"""What the commands say about the nodes that Karpenter replaces for drift."""

import json
import re
from datetime import timedelta
from random import Random
from typing import Any

import pytest

from hooks import names
from hooks.protocol.disruption import parse_disruption
from hooks.rotation.disruption.budgets import drift_budgets_of
from noderotation.simulator.cluster.karpenter.disruption.budgets import allowed
from tests.support.forecast.drift import PODS, drains, drifted, said
from tests.support.forecast.dumps import (
    KEPT,
    NO_DRIFT,
    NOW,
    Object,
    at,
    budget,
    node,
    ours,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.safety import HALTED


def budgets(*each: Object, **spec: Any) -> Object:
    return pool(disruption={"budgets": list(each)}, **spec)


def pause(schedule: str, duration: str = "8h") -> Object:
    return {"nodes": "0", "schedule": schedule, "duration": duration}


THREE = [drifted(name) for name in "abc"]
ONE_BY_ONE, AT_ONCE = "a 00:05, b 00:20, c 00:35", "a 00:05, b 00:05, c 00:05"


@pytest.mark.parametrize(
    "world",
    [
        [pool()],
        [policy(), pool()],
        [policy(minRotationChances="many"), pool()],
        [policy(suspend=True), pool()],
        [policy(), pool(marks=ours(freeze=at("24h")))],
        [policy(), HALTED],
    ],
)
def test_no_policy_state_stops_karpenter(world: list[Object]) -> None:
    plan = planned(*world, *THREE)
    assert drains(plan) == drains(plan["karpenterAlone"]) == ONE_BY_ONE
    assert plan["rotations"] == plan["missed"] == plan["karpenterAlone"]["expiries"] == []


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (budgets({"nodes": "34%"}), "a 00:05, b 00:05, c 00:20"),
        (budgets({"nodes": "3"}, {"nodes": "1", "reasons": ["Drifted"]}), ONE_BY_ONE),
        (budgets({"nodes": "0", "reasons": ["Empty"]}), AT_ONCE),
        (budgets(pause("0 22 * * sun")), "a 06:05, b 06:05, c 06:05"),
        (budgets({}, pause("10 0 2 nov *")), "a 00:05, b 08:15, c 08:30"),
        (budgets(pause("@daily", "24h")), ""),
        (budgets({"nodes": "3"}, replicas=3, limits={"nodes": "4"}), ONE_BY_ONE),
        (budgets({"nodes": "3"}, replicas=3, limits={"nodes": "3"}), ""),
        (pool(limits={"cpu": "12"}) | {"status": {"resources": {"cpu": "12"}}}, ONE_BY_ONE),
        (pool(limits={"cpu": "11"}) | {"status": {"resources": {"cpu": "12"}}}, ""),
    ],
)
def test_budgets_and_limits_set_the_pace(settings: Object, expected: str) -> None:
    assert drains(planned(settings, *THREE)) == expected


def test_empty_nodes_come_first_and_get_no_replacement() -> None:
    nodes = (drifted("a"), drifted("b", since="-2h"), drifted("c"))
    plan = planned(pool(life="48h"), *nodes, *PODS[:2])
    assert drains(plan) == "c 00:00, b 00:05, a 00:20"
    assert [each["nodeClaim"] for each in plan["karpenterAlone"]["expiries"]] == ["b+1", "a+1"]


def test_a_node_waits_while_its_pods_would_land_on_a_starting_node() -> None:
    plan = planned(budgets({"nodes": "100%"}), *THREE[:2], *PODS[:2])
    assert drains(plan) == "a 00:05, b 00:10"


@pytest.mark.parametrize("blocked", [[pod("a", "a", KEPT)], [pod("a", "a"), budget("a")]])
@pytest.mark.parametrize(("grace", "expected"), [(None, "b 00:05"), ("1h", "a 00:00, b 01:05")])
def test_a_blocked_pod_keeps_its_node_only_without_a_grace_period(
    blocked: list[Object], grace: str | None, expected: str
) -> None:
    plan = planned(pool(), drifted("a", grace=grace), drifted("b"), *blocked, PODS[1])
    assert drains(plan) == expected


def behind_drains(draining: str, allowed: str = "100%", grace: str | None = None) -> list[Object]:
    """Return the Drifted nodes a and b, whose Pods share a PDB with the Pods of the ``draining`` nodes.

    The new nodes are Ready at 00:05. From 00:06 on, the PDB allows one eviction each minute.
    """
    return [
        budgets({"nodes": allowed}, replicas=5),
        *(node(name, "300h", grace=None, deleted="0s") for name in draining),
        *(drifted(name, grace=grace) for name in "ab"),
        *(pod("web", name) for name in f"{draining}ab"),
        budget("web", 1),
    ]


def ranges(side: Any) -> dict[str, str]:
    return {
        each["nodeClaim"]: f"{span['earliest'][11:16]} to {span['latest'][11:16]}"
        for each in side["drifted"]
        if (span := each.get("drainStartRange"))
    }


def test_a_drain_has_a_range_if_its_pdb_opens_between_the_evictions_of_other_drains() -> None:
    """If Karpenter starts on a at 00:06 and misses the other chances, b also waits for the Pod of a."""
    plan = planned(*behind_drains("xyz"))
    assert drains(plan) == "a 00:13, b 00:13"
    assert ranges(plan["karpenterAlone"]) == {"a": "00:11 to 00:13", "b": "00:11 to 00:14"}
    assert ranges(plan) == ranges(plan["karpenterAlone"])


def test_only_nodes_that_the_disruption_budget_allows_have_a_range() -> None:
    assert ranges(planned(*behind_drains("xyz", allowed="4"))) == {"a": "00:11 to 00:13"}


@pytest.mark.parametrize(
    "world",
    [
        pytest.param(behind_drains("x"), id="no drain waits for the PDB"),
        pytest.param(behind_drains("xyz", grace="1h"), id="Karpenter ignores the PDB"),
        pytest.param(behind_drains("xyz", allowed="3"), id="the drains use up the budget"),
    ],
)
def test_a_drain_that_does_not_depend_on_chance_has_no_range(world: list[Object]) -> None:
    plan = planned(*world)
    assert all(each["drainStart"] for each in plan["drifted"])
    assert ranges(plan) == {}


def test_the_answers_about_a_node_and_a_workload_show_the_range() -> None:
    world = behind_drains("xyz")
    text = said("plan --node a", *world)
    assert re.search(r"can begin at any time from [^.]*00:11 UTC to [^.]*00:13 UTC\.", text)
    assert "can begin at any time" not in said("plan --node a", *behind_drains("x"))
    text = said("plan --workload shop/web-5d8", *world)
    assert re.search(r"maintenance window, from [^.]*00:11 UTC", text)


def test_an_expiry_comes_first_and_uses_up_the_budget() -> None:
    plan = planned(policy(), pool(), drifted("a"), drifted("b", "12m"), drifted("c"))
    assert drains(plan) == drains(plan["karpenterAlone"]) == "a 00:05, c 00:27"
    assert [each["nodeClaim"] for each in plan["missed"]] == ["b"]


@pytest.mark.parametrize(
    ("limit", "selector", "expected"),
    [
        ("3", {names.NODEPOOL_LABEL: "db"}, "a 00:05, b 00:43, c 00:58"),
        ("3", {}, ONE_BY_ONE),
        ("6", {names.NODEPOOL_LABEL: "db"}, ONE_BY_ONE),
    ],
)
def test_pods_that_wait_for_a_static_nodepool_at_its_limit_pause_other_drift(
    limit: str, selector: Object, expected: str
) -> None:
    """The Pods leave at 00:12 and 00:28. The last one has a place when the second node is gone, at 00:38."""
    static = pool("db", replicas=3, limits={"nodes": limit})
    nodes = [node(name, "12m", of="db") for name in "xyz"]
    pods = [pod("db", name, nodeSelector=selector) for name in "xyz"]
    plan = planned(pool(), *THREE, *PODS, static, *nodes, *pods, budget("db", 1))
    assert drains(plan) == drains(plan["karpenterAlone"]) == expected


def test_a_rotation_keeps_its_node_and_uses_up_the_budget() -> None:
    marks = ours(state="pending", started_at=at("-5m"), do_not_disrupt_owned="true") | KEPT
    plan = planned(
        policy(), pool(marks=ours(active_rotation="a")), drifted("a", marks=marks), THREE[1]
    )
    assert (drains(plan), drains(plan["karpenterAlone"])) == ("b 00:15", "a 00:05, b 00:20")


def test_a_closed_node_is_protected_until_its_job_ends() -> None:
    marks = ours(closed_at=at("-1h"), do_not_disrupt_owned="true") | KEPT
    closed = drifted("a", marks=marks)
    closed["items"][1]["metadata"]["labels"] |= ours(closed="true")
    closed["items"][1]["spec"] = {
        "taints": [{"key": "noderotation.io/closed", "effect": "NoSchedule"}]
    }
    job = pod("etl", "a", restartPolicy="Never")
    job["metadata"]["ownerReferences"][0]["kind"] = "Job"
    plan = planned(
        policy(jobs={"closeBefore": "2h"}),
        pool(),
        closed,
        job,
        pod("web", "a"),
        flags="--job-time 1h",
    )
    assert (drains(plan), drains(plan["karpenterAlone"])) == ("a 01:05", "a 00:05")


def test_a_stuck_drain_and_a_node_that_is_not_ready_use_up_the_budget() -> None:
    stuck, down = node("x", "-9h", grace=None, deleted="-9h"), node("y", "300h")
    down["items"][1]["status"] = {"conditions": [{"type": "Ready", "status": "False"}]}
    world = (budgets({"nodes": "2"}), stuck, pod("x", "x", KEPT), down, *THREE, *PODS)
    assert drains(planned(*world)) == ""
    assert "not Ready (x, y) use up the disruption budget" in said("status", *world)


@pytest.mark.parametrize(
    "command", ["plan", "plan --all", "plan --pool api", "check", "status", "status --output json"]
)
def test_each_command_says_who_replaces_drifted_nodes(command: str) -> None:
    text = said(command, policy(), pool(), *THREE, node("d", "300h")).replace("\\", "")
    for part in (
        "3 of 4 nodes are Drifted",
        "at any hour",
        "remove rotateDrifted: false",
        "set manageBudgets: true",
    ):
        assert part in text
    held = said(command, policy(), pool(disruption=NO_DRIFT), *THREE)
    assert "Disruption budgets stop Karpenter from replacing them" in held
    assert "remove rotateDrifted: false from RotationPolicy nightly." in held
    settled = said(command, policy(rotateDrifted=True), pool(disruption=NO_DRIFT), *THREE)
    assert "To replace Drifted nodes" not in settled


@pytest.mark.parametrize("flags", ["", "--all", "--output html", "--output markdown"])
def test_the_comparison_says_when_its_baseline_blocks_drift(flags: str) -> None:
    world, caveat = (policy(rotateDrifted=True), *THREE), "budgets still block drift"
    assert caveat in said(f"plan {flags}", pool(disruption=NO_DRIFT), *world)
    assert caveat not in said(f"plan {flags}", pool(), *world)


@pytest.mark.parametrize(
    ("command", "fate"),
    [("plan", "rotates them within 3h5m"), ("status", "All 3 nodes will be gone")],
)
def test_a_request_and_a_suspension_change_who_replaces_the_nodes(command: str, fate: str) -> None:
    held = pool(disruption=NO_DRIFT)
    held["metadata"]["annotations"] = {names.DUE_BEFORE: NOW.isoformat()}
    text = said(command, policy(), held, *THREE)
    assert (fate in text, "remove rotateDrifted" in text) == (True, False)
    assert "Neither Karpenter nor noderotation" in said(command, policy(suspend=True), held, *THREE)


@pytest.mark.parametrize(("length", "is_advised"), [("23h", False), ("22h", True)])
def test_a_budget_that_follows_the_windows_needs_no_advice(length: str, is_advised: bool) -> None:
    text = said("check", policy(), budgets(pause("0 3 * * *", length)), *THREE)
    assert ("rotateDrifted" in text) is is_advised


@pytest.mark.parametrize(("days", "has_gap"), [("*", False), ("0-5", True)])
def test_pauses_without_a_gap_become_one_block(days: str, has_gap: bool) -> None:
    written = budgets(pause("0 * * * *", "30m"), pause(f"30 * * * {days}", "30m"))
    assert drift_budgets_of(parse_disruption(written)).has_pauses is has_gap


def test_a_narrow_screen_keeps_the_drift_below_the_worst_finding(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("COLUMNS", "40")
    text = said("plan", policy(), pool(), *THREE, *PODS)
    assert text.index("Worst finding") < text.index("3 of 3 nodes are Drifted")


def test_a_short_forecast_does_not_call_waiting_nodes_blocked() -> None:
    text = said("plan --for 10m", pool(), *THREE)
    assert "replace them at any hour, 1 at a time, and needs more than 15m. To" in text


def test_the_answers_about_a_node_and_a_workload() -> None:
    world = (policy(), pool(), drifted("a"), drifted("b", marks=KEPT), *PODS[:2])
    assert "a is Drifted, so Karpenter drains it on Mon 02 Nov 00:05" in said(
        "plan --node a", *world
    )
    assert "not replace it, because the Node has the annotation" in said("plan --node b", *world)
    assert "1 Drifted node that Karpenter drains" in said("plan --workload shop/a", *world)
    assert "Karpenter also replaces 1 Drifted node" in said("plan --next-window", *world)
    page = said("plan --output html", *world)
    assert "2 of 2 nodes are Drifted" in page
    assert 'class="mark drift"' in page


@pytest.mark.parametrize(
    ("invalid", "advice"),
    [
        (
            pause("0 9 * * 7"),
            'day of the week, replace "7" with a value or an ascending range within 0-6',
        ),
        (pause("0 22-6 * * *"), 'For the hour, replace "22-6"'),
        (pause("TZ=Europe/Paris 0 9 * * *"), "Write five fields, in UTC"),
        (pause("@daily", "1 day"), 'has the duration "1 day"'),
        ({"nodes": "0", "schedule": "@daily"}, "Set both, or neither"),
        ({"nodes": "half"}, 'has nodes: "half"'),
    ],
)
def test_an_invalid_budget_for_any_reason_stops_drift(invalid: Object, advice: str) -> None:
    world = (policy(), budgets({"nodes": "1"}, invalid | {"reasons": ["Empty"]}))
    assert drains(planned(*world, *THREE)) == ""
    found = json.loads(run("check --output json", *world).stdout)["findings"]
    (message,) = (each["message"] for each in found if each["code"] == "DisruptionBudgetInvalid")
    assert "spec.disruption.budgets[1]" in message
    assert advice in message


def test_a_stray_comma_does_not_make_a_schedule_invalid() -> None:
    world = (policy(), budgets({"nodes": "1"}, pause("0 9,,10, * * *")))
    assert drains(planned(*world, *THREE, *PODS)) == ONE_BY_ONE


def test_schedules_are_active_when_the_embedded_karpenter_finds_them_active() -> None:
    chance = Random(0)
    fields = ("0 */20 5,50", "* 9 8-17/3", "* ? 1-10 */2 31", "* * FEB 6/2", "* * mon-fri 0 */3")
    for _ in range(300):
        schedule = " ".join(chance.choice(field.split()) for field in fields)
        written = budgets({"nodes": "15%"}, pause(schedule, chance.choice(["10m", "8h", "100h"])))
        now = NOW + timedelta(minutes=10 * chance.randrange(50_000))
        count, _ = drift_budgets_of(parse_disruption(written)).allowance(21, now)
        assert count == allowed(written, 21, "Drifted", now), (schedule, now)
