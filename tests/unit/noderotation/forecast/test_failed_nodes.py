"""Tests that an answer about a node whose last attempt has failed says so first, and promises nothing."""

import json
from dataclasses import replace

import pytest

from hooks.rotation.model.moves import Return, Returns
from hooks.rotation.state.records import to_annotation
from noderotation.output.layout import SCREEN_HEIGHT
from tests.support.forecast.advice import CAPACITY_TYPE, said, with_template
from tests.support.forecast.dumps import (
    NOW,
    Object,
    at,
    node,
    ours,
    planned,
    pod,
    policy,
    pool,
    run,
)
from tests.support.forecast.moves import (
    CAUSE,
    MOVE,
    MOVE_FIRST,
    REQUEST,
    STOPPED,
    WEB_KEY,
    moving,
    pods,
    prose,
)

FAILED = ours(state="failed", failed_at=at("-5m"), retry_count="2")
SCOUTED = replace(
    MOVE.workloads[0],
    workload=MOVE.workloads[0].workload._replace(ready=2),
    key=WEB_KEY,
    pods=2,
    left=1,
)


def rolled_back(**marks: str) -> list[Object]:
    old = node("a", "40h", marks=FAILED | ours(**marks))
    return [policy(), pool(marks=REQUEST), old, *pods("web", "a", 2)]


def returned() -> list[Object]:
    record = to_annotation(Returns((Return("a", "a", NOW, (WEB_KEY,), CAUSE),)))
    marks = REQUEST | ours(returns=record)
    return [MOVE_FIRST, pool(marks=marks), node("a", "40h"), *pods("web", "a", 2)]


def scouting(*, crashes: bool = True, goes_back: bool = False, host: str = "new") -> list[Object]:
    """Return a cluster in which one of two Pods has left Node a, and its replacement is not Ready."""
    move = replace(MOVE, workloads=(SCOUTED,))
    if goes_back:
        move = replace(
            move, workloads=(replace(SCOUTED, failed_at=NOW),), returned=NOW, cause=CAUSE
        )
    (scout,) = pods("web", host, 1, None, age="1m")
    scout["metadata"]["name"] = "scout"
    if crashes:
        state = {"waiting": {"reason": "CrashLoopBackOff"}}
        scout["status"]["containerStatuses"] = [{"name": "web", "restartCount": 2, "state": state}]
    others = [each for each in moving(move, due_before=at("-1h")) if each["kind"] != "Pod"]
    return [*others, scout, *pods("web", "a", 1)]


@pytest.mark.parametrize(
    ("world", "how", "count", "cause"),
    [
        (rolled_back(), "NoNewNode", 2, "lack of capacity"),
        (rolled_back(retry_count="many"), "NoNewNode", 1, "lack of capacity"),
        (rolled_back(failure_cause="No node has joined"), "RotationFailed", 2, "has joined."),
        (rolled_back(other_failures="2"), "RotationFailed", 2, "rejected placeholder"),
        (rolled_back(moved_in_vain="true"), "MoveStopped", 2, "some Pods had left"),
        (returned(), "MoveReturned", 1, CAUSE),
        (scouting(), "MoveFailing", 1, "CrashLoopBackOff"),
        (scouting(goes_back=True), "Returning", 1, CAUSE),
    ],
)
def test_no_kind_of_failure_gets_a_yes(
    world: list[Object], how: str, count: int, cause: str
) -> None:
    text = prose("plan --by 36h", *world)
    assert text.startswith("Cannot tell: The last attempt to rotate NodeClaim a ")
    assert cause in text
    assert "Karpenter expires the node on Tue 2026-11-03 16:00 UTC" in text
    result = run("plan --for 3d --by 36h -o json", *world)
    plan = json.loads(result.stdout)
    (entry,) = plan["request"]["failedNodes"]
    assert (result.exit_code, entry["how"], entry["count"]) == (3, how, count)
    assert entry["nextAttemptAt"] == plan["rotations"][0]["start"]
    assert plan["failedNodes"] == [entry]


@pytest.mark.parametrize(
    "flags",
    [
        "",
        "--all",
        "--pool api",
        "--node a",
        "-n shop",
        "--workload web",
        "--new-image",
        "-o markdown",
    ],
)
def test_each_answer_begins_with_the_failure(flags: str) -> None:
    result = run(f"plan --for 3d {flags}", *returned())
    text = " ".join(result.stdout.split()).lstrip("*")
    assert text.startswith("The move of NodeClaim a went back")
    assert "No node will expire" not in text
    assert result.exit_code == 3


@pytest.mark.parametrize("output", ["html", "svg"])
def test_the_title_of_a_page_names_the_failure(output: str) -> None:
    title = (
        "<title>The last attempt to rotate NodeClaim a has failed. If the retry succeeds, no node"
    )
    assert title in prose(f"plan --for 3d -o {output}", *rolled_back())


@pytest.mark.parametrize(
    ("flags", "status"), [("--for 1d", 0), ("--next-window", 0), ("--by 1h", 1)]
)
def test_a_result_that_no_retry_changes_keeps_its_exit_status(flags: str, status: int) -> None:
    result = run(f"plan {flags}", *rolled_back())
    assert "failed" in result.stdout.splitlines()[0]
    assert result.exit_code == status


def test_a_return_concerns_only_the_nodes_of_its_workload() -> None:
    world = [*returned(), node("b", "60h"), *pods("web", "b", 1), node("c", "60h")]
    assert planned(*world, flags="--node b")["failedNodes"][0]["affects"] == ["b"]
    assert "failedNodes" not in planned(*world, flags="--node c")


def test_an_answer_about_an_affected_node_names_that_node_first() -> None:
    world = [*returned(), node("b", "60h"), *pods("web", "b", 1)]
    text = prose("plan --node b", *world)
    assert text.index("NodeClaim b") < text.index("NodeClaim a")
    text = prose("plan", *world)
    assert text.index("NodeClaim a") < text.index("NodeClaim b")


def test_a_failing_move_can_succeed_without_a_retry() -> None:
    assert "If the failing move or its retry" in prose("status", *scouting())
    assert "If the retry" in prose("status", *scouting(goes_back=True))


def test_status_assumes_no_retry_of_a_node_that_is_no_longer_due() -> None:
    assert "DONE assumes" in prose("status --all", *rolled_back())
    young = node("a", "300h", marks=FAILED)
    assert "DONE assumes" not in prose("status --all", policy(), pool(), young)


def test_a_retry_in_progress_has_not_succeeded_yet() -> None:
    old = node("a", "40h", marks=FAILED | ours(state="pending", started_at=at("-1m")))
    world = (policy(), pool(marks=ours(active_rotation="a")), old)
    assert "A retry is in progress" in prose("plan --for 3d", *world)


def test_a_pause_is_no_failure_but_a_lost_successor_is() -> None:
    assert "failedNodes" not in planned(*moving(STOPPED))
    lost = planned(*moving(replace(STOPPED, stop_reason="HostLeaving")))
    assert lost["failedNodes"][0]["how"] == "MoveStopped"


@pytest.mark.parametrize("flags", ["--for 3d", "--by 36h", "--next-window"])
def test_many_failures_fit_on_one_screen(flags: str) -> None:
    nodes = [node(f"n{number}", "40h", marks=FAILED) for number in range(12)]
    text = run(f"plan {flags}", policy("00:00-12:00"), pool(marks=REQUEST), *nodes).stdout
    assert "NodeClaims n0, n1 and 10 more" in text.splitlines()[0]
    assert len(text.splitlines()) <= SCREEN_HEIGHT
    assert "no new node" in text.lower()
    assert "NoNewNode" not in text


def test_status_begins_with_an_outage_even_if_another_nodepool_needs_a_person() -> None:
    other = pool("aaa"), node("x", "40h", of="aaa", marks=FAILED), pod("mail", "x")
    text = prose("status", *scouting(crashes=False, goes_back=True, host="a")[:-1], *other)
    assert text.startswith("Down now: ReplicaSet shop/web-5d8.")
    assert "Next step, for NodePool api: Wait" in text
    assert "POOL` for NodePool aaa." in text


def test_a_window_of_a_whole_day_names_the_day_of_its_end() -> None:
    text = prose("plan --next-window", policy("00:00-24:00"), pool(), node("a", "40h"))
    assert "(Mon 02 Nov 00:00 to Tue 03 Nov 00:00 UTC)" in text


@pytest.mark.parametrize(
    "world",
    [
        scouting(),
        scouting(crashes=False),
        scouting(goes_back=True),
        scouting(crashes=False, goes_back=True, host="a"),
    ],
    ids=["crashing", "starting", "going-back", "back"],
)
def test_a_move_keeps_the_last_replica_while_its_scout_is_not_ready(world: list[Object]) -> None:
    assert planned(*world)["outages"] == []


def test_a_crashing_scout_ends_the_attempt_and_the_node_waits_for_the_next_window() -> None:
    plan = planned(*scouting())
    assert plan["failedAttempts"][0]["end"] == plan["failedNodes"][0]["failedAt"]
    assert plan["rotations"][0]["start"] == at("24h")


def test_the_successor_of_a_failed_move_can_be_examined_as_a_canary() -> None:
    rules = policy("00:00-24:00", strategy="MoveFirst", rotateDrifted=True)
    _, nodepool, *others = scouting()
    nodepool["spec"]["disruption"] = {"budgets": [{"nodes": "0"}]}
    plan = planned(rules, nodepool, *others, flags="--new-image")
    assert {each["nodeClaim"] for each in plan["rotations"]} == {"a", "new"}


def test_a_scout_that_was_the_only_pod_is_reported_as_down() -> None:
    assert "No Pod of ReplicaSet shop/web-5d8 is Ready now" in prose(
        "plan --for 3d", *scouting()[:-1]
    )


@pytest.mark.parametrize(
    ("command", "failure"), [("status", "was not rotated"), ("suggest", "has failed")]
)
def test_status_and_suggest_name_the_failure_first(command: str, failure: str) -> None:
    text = said(command, *rolled_back())
    assert text.index(f"NodeClaim a {failure}") < text.index(" succeeds")
    assert '"failedNodes"' in run(f"{command} -o json", *rolled_back()).stdout


def test_a_move_whose_successor_is_being_deleted_has_failed() -> None:
    rules, own, old, *_ = moving(replace(MOVE, workloads=(replace(SCOUTED, left=0),)))
    lost = node("new", "335h56m", deleted="-1m")
    world = (
        rules,
        own,
        old,
        lost,
        *pods("web", "", 2, None, age="1m"),
        pod("api", "a"),
        pod("api", "b"),
    )
    text = prose("status", *world)
    assert text.startswith("Down now: ReplicaSet shop/web-5d8.")
    assert "NodeClaim new, is being deleted" in text
    assert "No successor has been found" not in text
    assert "no further workload will go down" in prose("plan", *world)


@pytest.mark.parametrize(
    ("types", "warns"), [(["reserved"], True), (["reserved", "on-demand"], False)]
)
def test_a_full_reservation_fails_every_retry(types: list[str], *, warns: bool) -> None:
    rules, own, *rest = rolled_back()
    own = with_template(
        own, requirements=[{"key": CAPACITY_TYPE, "operator": "In", "values": types}]
    )
    assert ("suggest --recreate api" in prose("plan --pool api", rules, own, *rest)) is warns
