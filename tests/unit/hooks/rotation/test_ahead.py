"""What ``rotateAhead`` does to small NodePools, in the commands and in the decisions of a sync."""

import json
from collections.abc import Container
from dataclasses import replace
from datetime import timedelta

import pytest

from hooks import names
from hooks.rotation.checks.may_write.pre_delete import is_successor_due
from hooks.rotation.context import View
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reader import ReadError, ReadFailure, ReadTimeoutError
from hooks.rotation.policy.last_chance import Queued
from hooks.rotation.policy.loads import loads_of
from hooks.rotation.reconcile import decide
from hooks.rotation.reports.events import started_event
from hooks.rotation.selection.candidates import near_deadline_hosts
from noderotation.forecast.model.engine.fleet import Fleet
from tests.support.forecast import timetable_pools as random_pools
from tests.support.forecast.dumps import (
    KEPT,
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
    starts,
)
from tests.support.forecast.protected_database import BOTH, database
from tests.support.rotation.early_rotations import early, observe, situation_of, sync, week

pytestmark = pytest.mark.long

AHEAD = policy(rotateAhead=True)
"""Three rotations fit into each night, and two with the margin."""


def burst(size: int, left: str = "140h") -> list[Object]:
    """Nodes that are due in the nights of the 6th and the 7th."""
    return [node(name, left) for name in "abcdefghijkl"[:size]]


def exhausted(app: str) -> Object:
    """A PDB that allows no eviction now, but will when its Pods are healthy."""
    return budget(app, 1) | {"status": {"disruptionsAllowed": 0, "expectedPods": 9}}


def test_a_burst_starts_as_late_as_the_margin_allows_and_the_plan_shows_the_cost() -> None:
    plan = week(AHEAD, pool(), *burst(7))
    assert (
        starts(plan)
        == "a 4 02:09, b 5 02:00, c 5 02:25, d 6 02:00, e 6 02:25, f 6 02:50, g 7 02:00"
    )
    assert (early(plan), plan["missed"], plan["summary"]["rotatedAhead"]) == ("abc", [], 3)
    # The nodes become due on the 5th at 18:43.
    costs = [each["lifetimeGivenUpSeconds"] // 3600 for each in plan["rotations"][:3]]
    assert (costs, plan["summary"]["lifetimeGivenUpSeconds"] // 3600) == ([40, 16, 16], 73)
    text = run("plan --all --for 7d", AHEAD, pool(), *burst(7)).stdout
    assert "1d16h before it is due, so that other nodes do not expire" in text
    assert "3 early rotations, up to 1d16h before a node is due" in text


def test_nothing_goes_early_if_the_nodes_just_fit() -> None:
    assert week(AHEAD, pool(), *burst(6)) == week(policy(), pool(), *burst(6))


def test_a_shortage_does_not_bring_an_unrelated_earlier_burst_forward() -> None:
    later = [node(f"z{n}", "330h") for n in range(7)]
    plan = planned(AHEAD, pool(life="900h"), *burst(6), *later, flags="--for 14d")
    assert (early(plan), plan["missed"]) == ("z0z1z2", [])


@pytest.mark.parametrize("flags", ["--drain 1m", "--drain 20m", "--failure-rate 0.2 --seed 1"])
def test_other_durations_and_failures_lose_no_node(flags: str) -> None:
    assert week(AHEAD, pool(), *burst(8), flags=flags)["missed"] == []


def test_check_and_plan_recommend_the_setting_only_where_it_saves_a_node() -> None:
    assert (
        "Set rotateAhead to true, which saves 2 of them"
        in run("check --all", policy(), pool(), *burst(8)).stdout
    )
    remedy = week(policy(), pool(), *burst(8))["remedies"][0]
    assert (remedy["change"], remedy["lateBefore"], remedy["lateAfter"]) == (
        "set rotateAhead to true",
        2,
        0,
    )
    assert "BurstShortfall" not in run("check --all", AHEAD, pool(), *burst(8)).stdout
    for command in ("check --all", "plan --all"):
        text = run(command, policy(), pool(), *burst(8, "20h")).stdout
        assert "will expire" in text
        assert "rotateAhead" not in text


def test_a_plan_that_is_too_large_to_test_changes_still_recommends_the_setting() -> None:
    nodes = [node(f"n{n}", "140h") for n in range(1001)]
    plan = week(policy(), pool(), *nodes)
    assert plan["remedies"] == []
    assert any("Set rotateAhead to true" in each["message"] for each in plan["findings"])


def test_the_burst_of_a_large_pool_is_saved() -> None:
    wide = policy("00:00-06:00", rotateAhead=True, surge={"parallelism": 4})
    nodes = [node(f"n{n}", "140h") for n in range(250)]
    assert week(wide, pool(), *nodes)["missed"] == []


def test_check_counts_what_expires_in_spite_of_the_setting() -> None:
    world = (AHEAD, pool(), *burst(12, "68h"))
    assert len(week(*world)["missed"]) == 3
    assert "In total, 3 NodeClaims will expire" in run("check --all", *world).stdout


def test_check_blames_a_freeze_that_covers_all_windows() -> None:
    frozen = pool(marks=ours(freeze="9999-12-31T00:00:00Z"))
    assert "End the NodePool's pause" in run("check --all", AHEAD, frozen, *burst(7)).stdout
    assert len(week(AHEAD, frozen, *burst(7))["missed"]) == 7


def test_a_node_that_never_becomes_due_is_saved() -> None:
    world = (pool(), node("a", "100h", life="120h"))
    assert "saves 1 of them" in run("check --all", policy(ageThreshold="200h"), *world).stdout
    assert week(policy(ageThreshold="200h"), *world)["remedies"][0]["lateAfter"] == 0
    assert starts(week(policy(ageThreshold="200h", rotateAhead=True), *world)) == "a 6 02:09"


def test_no_node_goes_early_if_its_successor_would_need_the_same_window() -> None:
    # A successor from the first night would expire on the 7th at 22:00, like the nodes themselves.
    nodes = [node(f"n{n}", "139h", life="140h") for n in range(20)]
    assert starts(week(AHEAD, pool(life="140h"), *nodes)).startswith("n0 3 02:00")


def test_the_sync_waits_for_the_moment_at_which_the_first_node_is_due() -> None:
    waiting = sync("50h9m30s", AHEAD, pool(), *burst(7))
    assert (waiting.step, waiting.figures.ahead) == (Step.IDLE, 3)
    assert waiting.resync_after is not None
    assert timedelta(seconds=29) <= waiting.resync_after <= timedelta(seconds=31)
    started = sync("50h10m", AHEAD, pool(), *burst(7))
    assert (started.claim, started.annotations[names.AHEAD_UNTIL]) == ("a", at("140h"))


def test_the_margin_is_kept_once_a_node_was_at_risk() -> None:
    assert sync("74h", AHEAD, pool(), *burst(6)).step is Step.IDLE
    started = sync("74h", AHEAD, pool(marks=ours(ahead_until=at("140h"))), *burst(6))
    assert (started.step, names.AHEAD_UNTIL in started.annotations) == (Step.START, False)
    for value in (at("100h"), "soon"):
        assert sync("74h", AHEAD, pool(marks=ours(ahead_until=value)), *burst(6)).step is Step.IDLE


def test_a_node_that_has_opted_out_needs_no_window() -> None:
    world = (AHEAD, pool(), *burst(6), node("g", "141h", marks=KEPT))
    assert sync("74h", *world).step is Step.IDLE
    assert early(week(*world)) == ""


def test_the_next_node_takes_the_place_of_one_that_is_skipped() -> None:
    world = (AHEAD, pool(), *burst(7), pod("db", "a"), pod("db", "b"), exhausted("db"))
    assert sync("50h10m", *world).claim == "c"
    assert starts(week(*world)).startswith("c 4 02:09")


def test_a_node_takes_that_place_only_if_its_nodeclaim_passes_the_checks() -> None:
    nodes = burst(7)
    nodes[2] = node("c", "140h", marks=ours(state="failed", failed_at="yesterday"))
    world = (AHEAD, pool(), *nodes, pod("db", "a"), pod("db", "b"), exhausted("db"))
    assert sync("50h10m", *world).claim == "d"


def test_no_harmful_drain_is_forced_before_the_node_is_due() -> None:
    rules = policy(rotateAhead=True, safety={"onLastChance": "Rotate"})
    world = (rules, pool(), *burst(7), *(pod("db", name) for name in "abcdefg"), exhausted("db"))
    assert sync("50h10m", *world).step is Step.IDLE
    assert starts(week(*world)).startswith("a 6 02:00")


def test_a_node_that_is_too_late_lets_the_others_go_first() -> None:
    nodes = (node("a", "2h3m"), node("b", "20h"))
    assert [sync("2h", each, pool(), *nodes).claim for each in (policy(), AHEAD)] == ["a", "b"]


def test_a_drifted_node_that_goes_early_does_not_depend_on_its_drift() -> None:
    obs, fleet = observe("50h10m", AHEAD, pool(), *burst(7))
    claims = tuple(replace(claim, drifted=claim.name == "a") for claim in obs.claims)
    started = decide(replace(obs, claims=claims), fleet)
    assert (started.claim, started.annotations.get(names.FOR_DRIFT)) == ("a", None)


def test_an_early_rotation_is_retried_and_explained() -> None:
    failed = node("a", "140h", marks=ours(state="failed", failed_at=at("50h"), retry_count="1"))
    world = (AHEAD, pool(marks=ours(active_rotation="a")), failed, *burst(3)[1:])
    assert sync("74h", *world).step is Step.RETRY
    view = View(*observe("74h", *world))
    assert view.claim is not None
    assert "not due yet" in started_event(view, view.claim, view.now).note
    assert "not due yet" not in started_event(view, view.claim, NOW + timedelta(hours=98)).note


def test_a_node_that_is_about_to_go_early_is_no_successor() -> None:
    obs, fleet = observe("50h20m", AHEAD, pool(marks=ours(active_rotation="a")), *burst(8))
    situation = situation_of(obs, fleet)
    assert near_deadline_hosts(situation, "a") == ("b", "c")
    refused = [
        host.name
        for host in obs.claims[1:]
        if is_successor_due(situation.timetable, host, obs.claims[0], obs.now, situation.soon_ahead)
    ]
    assert refused == ["b", "c"]


def test_the_status_names_the_early_rotations() -> None:
    world = (AHEAD, pool(), *burst(7))
    text = " ".join(run("status --all", *world).stdout.split())
    assert "3 nodes will be rotated early" in text
    assert "The first is NodeClaim a, at Wed 2026-11-04 02:09 UTC." in text
    marks = ours(state="pending", started_at=at("-1m"))
    world = (AHEAD, pool(marks=ours(active_rotation="a")), node("a", "140h", marks=marks))
    assert "NodeClaim a is rotated early." in run("status --all", *world).stdout
    status = json.loads(run("status --output json", *world).stdout)["pools"][0]
    assert status["ahead"] == [{"nodeClaim": "a", "start": at("-1m")}]


def test_a_value_that_is_no_boolean_is_refused() -> None:
    result = run("check --all", policy(rotateAhead="often"), pool())
    assert result.exit_code == 1
    assert "spec.rotateAhead" in result.output
    assert "often" in result.output


def test_a_rotation_for_drift_is_not_called_early() -> None:
    marks = ours(active_rotation="a", for_drift="a")
    view = View(*observe("74h", AHEAD, pool(marks=marks), *burst(3)))
    assert view.claim is not None
    assert "not due yet" not in started_event(view, view.claim, view.now).note


def test_a_burst_is_saved_if_the_successors_never_expire() -> None:
    plan = week(AHEAD, pool(life="Never"), *burst(7))
    assert (early(plan), plan["missed"]) == ("abc", [])


def test_a_node_whose_backoff_outlasts_its_last_window_brings_no_node_forward() -> None:
    failed = node("x", "10h", marks=ours(state="failed", failed_at=at("2h55m"), retry_count="1"))
    waiting = sync("2h56m", AHEAD, pool(), failed, *burst(6))
    assert (waiting.step, waiting.figures.ahead) == (Step.IDLE, 0)


def test_no_node_takes_the_place_of_a_skipped_node_that_is_due() -> None:
    due = (node("x", "60h"), pod("db", "x"), exhausted("db"))
    assert sync("50h", AHEAD, pool(), *burst(7), *due).step is Step.IDLE


def test_a_node_that_is_being_deleted_needs_no_window() -> None:
    world = (AHEAD, pool(), *burst(6), node("g", "141h", deleted="-1m"))
    assert sync("74h", *world).figures.ahead == 0


def test_nodes_that_share_a_workload_start_as_early_as_in_one_lane() -> None:
    lanes = policy(rotateAhead=True, surge={"parallelism": 4})
    shared, apart = ([pod(app or name, name) for name in "abcdefg"] for app in ("web", ""))
    assert starts(week(lanes, pool(), *burst(7), *shared)) == starts(week(AHEAD, pool(), *burst(7)))
    assert sync("50h10m", lanes, pool(), *burst(7), *shared).claim == "a"
    assert sync("50h10m", lanes, pool(), *burst(7), *apart).step is Step.IDLE


def test_a_workload_with_many_nodes_does_not_wait_for_all_other_nodes() -> None:
    lanes = policy(rotateAhead=True, surge={"parallelism": 2})
    world = (lanes, pool(), *burst(6, "20h"), *(pod("web", name) for name in "def"))
    assert (sync("2h", *world).claim, week(*world)["missed"]) == ("d", [])


def test_the_other_nodes_leave_the_last_windows_to_slow_drains() -> None:
    rules = policy(rotateAhead=True)
    plan = week(rules, pool(), *burst(6), pod("db", "a", KEPT), pod("db", "b", KEPT))
    assert plan["missed"] == []
    assert plan["rotations"][0]["start"] > at("24h")


@pytest.mark.parametrize(
    ("choice", "rotated"), [("Rotate", "a 5 02:00, b 6 02:34, c 7 02:34"), ("Expire", "")]
)
def test_pods_that_can_never_be_evicted_get_one_last_chance_each(choice: str, rotated: str) -> None:
    rules = policy(rotateAhead=True, safety={"onLastChance": choice})
    world = (rules, pool(), *burst(3), *(pod("db", name, KEPT) for name in "abc"))
    assert starts(week(*world)) == rotated
    assert sync("50h59m", *world).step is Step.IDLE
    assert sync("74h", *world).annotations.get(names.LAST_CHANCE) == (rotated[:1] or None)


@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"])
def test_a_pod_that_a_move_may_evict_makes_no_drain_slow(strategy: str) -> None:
    db = database(BOTH)
    rules = policy(rotateAhead=True, strategy=strategy)
    load = sync("2h", rules, pool(), *burst(6), db).examined["load/a"]
    assert load.slow_drain == (strategy == "Surge")


def test_pods_are_read_once_a_minute_and_only_if_they_can_matter() -> None:
    assert sync("2h", AHEAD, pool(), *burst(3)).examined == {}
    obs, fleet = observe("2h", AHEAD, pool(), *burst(6), node("z", "330h"))
    read = decide(obs, fleet).examined
    assert sorted(read) == [f"load/{name}" for name in "abcdef"]
    assert decide(replace(obs, examined=read), fleet).examined == {}


@pytest.mark.parametrize(("error", "cached"), [(ReadFailure, 6), (ReadTimeoutError, 0)])
def test_pods_that_cannot_be_read_do_not_fail_the_sync(
    error: type[ReadError], cached: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object) -> None:
        raise error

    monkeypatch.setattr(Fleet, "pods_on", refuse)
    examined = sync("2h", AHEAD, pool(), *burst(6)).examined
    assert list(examined.values()) == [NodeCheckResult()] * cached


def test_a_node_that_waits_for_a_slow_drain_delays_its_other_workloads_too() -> None:
    rules = policy(rotateAhead=True, minRotationChances=1, surge={"parallelism": 3})
    pods = (pod("db", "a", KEPT), pod("db", "b", KEPT), pod("web", "b"), pod("web", "c"))
    assert week(rules, pool(), *burst(3), *pods)["missed"] == []


def test_the_plan_reads_at_most_fifty_nodes_and_assumes_that_the_others_are_alike() -> None:
    rules = policy(rotateAhead=True, surge={"parallelism": 50})
    nodes = [node(f"n{number:02}", "310h") for number in range(75)]

    def decided(shared: Container[int]) -> Decision:
        pods = (pod("web" if n in shared else f"app{n}", f"n{n:02}") for n in range(75))
        return sync("2h", rules, pool(), *nodes, *pods)

    read = [*range(25), *range(25, 75, 2)]
    assert decided(()).step is Step.IDLE
    assert sorted(decided(()).examined) == [f"load/n{number:02}" for number in read]
    # The 22 nodes of the workload that were read would fit into the windows, but all 44 do not.
    assert decided(range(31, 75)).step is Step.START


def test_a_node_that_was_not_read_is_like_the_known_node_just_before_it() -> None:
    claims = [Claim(f"n{number}", "", NOW) for number in range(100)]
    known = {
        "n25": Queued(claims[25], blocked=True, workloads=frozenset({"db", "web"})),
        "n27": Queued(claims[27], blocked=False, workloads=frozenset({"web"})),
    }
    loads = [(e.claim.name, e.blocked, set(e.workloads)) for e in loads_of(claims, known)]
    assert loads == [
        ("n25", True, {"db", "web"}),
        ("n26", True, {"web"}),
        *((name, False, {"web"}) for name in ("n27", "n28", "n29")),
    ]


@pytest.mark.parametrize("seed", [158, 225, 773, 863])
def test_pools_in_which_the_backward_schedule_alone_starts_too_late(seed: int) -> None:
    random_pools.verify_that_only_unavoidable_nodes_expire(seed)


def test_a_cached_slow_drain_alone_forces_no_early_rotation() -> None:
    world = (AHEAD, pool(), *burst(3), *(pod("db", name) for name in "abc"))
    closed = sync("74h", *world, budget("db", 0))
    assert closed.annotations[names.LAST_CHANCE] == "a"
    obs, fleet = observe("74h", *world, exhausted("db"))
    assert decide(replace(obs, examined=closed.examined), fleet).step is Step.IDLE
