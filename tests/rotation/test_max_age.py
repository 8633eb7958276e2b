"""What ``maxAge`` does to small NodePools, in the decisions of a sync and in the commands."""

from __future__ import annotations

import pytest

from hooks.rotation.model.decision import Step
from tests.forecast.dumps import Object, budget, node, planned, pod, policy, pool, starts
from tests.rotation.test_ahead import early, sync, week

LIMITED = policy(maxAge="168h", ageThreshold="calendar")
"""The nodes of ``pool()`` expire a week after this age."""


def aged(name: str, hours: int, life: int = 336) -> Object:
    return node(name, f"{life - hours}h", life=f"{life}h")


def never_expiring(name: str, hours: int) -> Object:
    both = aged(name, hours)
    both["items"][0]["spec"]["expireAfter"] = "Never"
    return both


BLOCKED = (aged("a", 200), pod("db", "a"), budget("db"))
"""An overdue node that expires on the 7th at 16:00."""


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
