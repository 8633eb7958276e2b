"""What ``maxAge`` does to small NodePools, in the decisions of a sync and in the commands."""

import json

import pytest

from hooks.rotation.model.decision import Step
from tests.support.forecast.dumps import Object, planned, policy, pool, run, starts
from tests.support.rotation.early_rotations import early, sync, week
from tests.support.rotation.max_age import (
    BLOCKED,
    LIMITED,
    aged,
    auto_mode,
    findings,
    never_expiring,
)


def test_a_node_and_its_successor_are_rotated_in_their_last_windows_before_max_age() -> None:
    plan = planned(LIMITED, pool(life="Never"), never_expiring("a", 130), flags="--for 9d")
    assert starts(plan) == "a 3 02:00, a+1 9 02:00"


def test_the_gauge_states_the_age_at_which_max_age_makes_a_node_due() -> None:
    decision = sync("0s", LIMITED, pool(life="Never"), never_expiring("a", 1))
    assert decision.figures.age_threshold.total_seconds() // 3600 == 142


def test_an_overdue_node_goes_before_a_node_that_expires_earlier_but_has_time() -> None:
    nodes = (aged("due", 160), never_expiring("overdue", 200))
    assert sync("2h", LIMITED, pool(), *nodes).claim == "overdue"


def test_an_overdue_node_takes_no_window_from_a_node_that_is_about_to_expire() -> None:
    nodes = (aged("short", 90, life=100), never_expiring("overdue", 200))
    assert sync("2h", LIMITED, pool(), *nodes).claim == "short"


def test_the_forecast_moves_a_node_forward_once_it_is_due_for_its_expiry() -> None:
    overdue = [never_expiring(f"o{n}", 400) for n in range(9)]
    plan = week(LIMITED, pool(), *overdue, aged("a", 270))
    assert "a 3 02:00" in starts(plan)


@pytest.mark.parametrize("ahead", [False, True])
def test_max_age_forces_no_drain_and_the_expiry_still_does(ahead: bool) -> None:
    limited = policy(maxAge="168h", ageThreshold="calendar", rotateAhead=ahead)
    assert sync("2h", limited, pool(), *BLOCKED).step is Step.IDLE
    (rotation,) = week(limited, pool(), *BLOCKED)["rotations"]
    assert (rotation["start"][:10], rotation["lastChance"]) == ("2026-11-07", True)


def test_rotate_ahead_plans_for_max_age() -> None:
    burst = [aged(name, 30) for name in "abcdefg"]
    ahead = policy(maxAge="168h", ageThreshold="calendar", rotateAhead=True)
    late, in_time = (week(each, pool(), *burst) for each in (LIMITED, ahead))
    assert max(each["start"] for each in late["rotations"]) > "2026-11-08"
    assert max(each["start"] for each in in_time["rotations"]) < "2026-11-08"
    first = in_time["rotations"][0]
    assert early(in_time).startswith(first["nodeClaim"])
    hours = (int(first["start"][8:10]) - 2) * 24 + 2
    assert sync(f"{hours}h59m", ahead, pool(), *burst).claim == "a"


def test_an_early_rotation_for_an_expiry_goes_before_an_overdue_node() -> None:
    ahead = policy(maxAge="168h", ageThreshold="calendar", rotateAhead=True)
    burst = [aged(name, 30, life=100) for name in "abcdefgh"]
    assert sync("2h30m", ahead, pool(), *burst, never_expiring("overdue", 200)).claim == "a"


@pytest.mark.parametrize(
    ("max_age", "nodepool", "expected"),
    [
        ("337h", pool(), "maxAge has no effect."),
        ("330h", pool(), "may get no other before it expires."),
        ("241h", auto_mode("240h"), "maxAge has no effect."),
    ],
)
def test_a_max_age_without_a_reserve_gets_a_finding(
    max_age: str, nodepool: Object, expected: str
) -> None:
    message = findings(policy(maxAge=max_age), nodepool)["MaxAgeWithoutReserve"]
    assert message.endswith(f"{expected} To fix this, lower maxAge, or remove it.")


def test_a_max_age_that_equals_expire_after_is_described_without_a_warning() -> None:
    objects = (policy(maxAge="336h"), pool())
    assert findings(*objects) == {}
    assert "a blocked node has no reserve" in " ".join(run("check --all", *objects).stdout.split())


def test_a_max_age_below_the_gap_between_windows_gets_a_finding_that_blocks_nothing() -> None:
    objects = (policy(maxAge="3h"), pool())
    assert list(findings(*objects)) == ["MaxAgeTooShort"]
    assert run("check --all", *objects).exit_code == 0


def test_check_states_the_age_and_the_reserve() -> None:
    text = run("check --all", LIMITED, pool()).stdout
    assert "A node is rotated in the last window before maxAge (7d)." in text
    assert "has at least 7 more windows before it expires at age 14d." in text
    assert "No problems found." in text


@pytest.mark.parametrize(("hours", "size"), [("02:00-03:00", 20), ("00:00-24:00", 420)])
def test_the_windows_must_keep_up_with_max_age(hours: str, size: int) -> None:
    nodepool = pool(life="Never") | {"status": {"resources": {"nodes": str(size)}}}
    assert list(findings(policy(hours, maxAge="168h"), nodepool)) == ["ThroughputBelowArrival"]
    assert findings(policy(hours, maxAge="336h"), nodepool) == {}


def test_nodes_that_only_become_overdue_are_not_said_to_expire() -> None:
    assert findings(LIMITED, pool(), *(aged(name, 30) for name in "abcdefg")) == {}


def test_status_names_the_blocker_and_the_expiry_of_each_overdue_node() -> None:
    objects = (LIMITED, pool(), *BLOCKED, aged("b", 170), aged("young", 167))
    (status,) = json.loads(run("status -o json", *objects).stdout)["pools"]
    assert [
        (each["nodeClaim"], each["reason"], each["deadline"]) for each in status["overdue"]
    ] == [
        ("a", "DisruptionNotAllowed", "2026-11-07T16:00:00Z"),
        ("b", "OutsideWindow", "2026-11-08T22:00:00Z"),
    ]
    text = " ".join(run("status", *objects).stdout.split())
    assert "(DisruptionNotAllowed), and expires on Sat 2026-11-07 16:00 UTC." in text


@pytest.mark.parametrize(
    ("objects", "reason"),
    [
        ((LIMITED, *BLOCKED), "DisruptionNotAllowed"),
        ((LIMITED, *(aged(name, 130) for name in "abcd")), "WindowsFull"),
        ((policy(maxAge="168h", suspend=True), aged("a", 130)), "Suspended"),
    ],
)
def test_plan_names_why_a_node_passes_max_age(objects: tuple[Object, ...], reason: str) -> None:
    plan = planned(pool(), *objects)
    (message,) = (each["message"] for each in plan["findings"] if each["code"] == "MaxAgeExceeded")
    assert f"({reason}), and expires on " in message
    nodes = (*plan["rotations"], *plan["staying"])
    assert [each["overdueReason"] for each in nodes if "overdueReason" in each] == [reason]


def test_report_takes_its_limit_from_max_age() -> None:
    result = run("report", LIMITED, pool(), *BLOCKED)
    text = " ".join(result.stdout.split())
    assert (result.exit_code, text[:31]) == (1, "1 of 1 node was older than 7d, ")
    assert "(DisruptionNotAllowed)" in text
    assert "The node expires at 2026-11-07T16:00:00Z." in text
    assert run("report --max-age 9d", LIMITED, pool(), *BLOCKED).exit_code != 1


def test_report_has_no_default_limit_for_node_pools_that_differ() -> None:
    selected = policy(maxAge="168h", nodePoolSelector={"matchLabels": {"team": "shop"}})
    labelled = pool()
    labelled["metadata"]["labels"] = {"team": "shop"}
    objects = (selected, labelled, pool("other"), *BLOCKED)
    assert run("report", *objects).exit_code == 0
    assert run("report --pool api", *objects).exit_code == 1
