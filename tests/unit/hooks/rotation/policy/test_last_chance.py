"""Tests when a blocked node reaches its last chance, given the windows and the queue behind the node.

With the policy below, a rotation takes 9 minutes at most. A blocked node occupies its lane for 24 minutes,
which includes recoveryTimeout. A last chance begins 17 minutes before the latest start, which is the time
that an ordinary rotation and its cooldown take.
"""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks.rotation.model.policy import Exclusion, Policy, Window
from hooks.rotation.model.selectors import Selector
from hooks.rotation.policy.last_chance import Queued, last_chances, on_last_chance
from tests.support.rotation.health_objects import MINUTE, claim

LIFETIME = timedelta(days=14)
EVENINGS = Policy(
    "api",
    Selector(),
    (Window("UTC", frozenset(range(7)), 18 * 60, 22 * 60),),
    ready_timeout=5 * MINUTE,
    cooldown_after=10 * MINUTE,
)


def december(text: str) -> datetime:
    return datetime.fromisoformat(f"2026-12-{text}").replace(tzinfo=UTC)


NOW = december("01T19:00")


def queued(name: str, deadline: str, *workloads: str, blocked: bool = True) -> Queued:
    created = december(deadline) - LIFETIME
    node = claim(name, created, expire_after=LIFETIME, termination_grace_period=2 * MINUTE)
    return Queued(node, blocked, frozenset(workloads))


def begins(policy: Policy, *queue: Queued) -> list[str]:
    found = last_chances(policy, queue, NOW)
    return [found[each.claim.name].strftime("%dT%H:%M") for each in queue]


@pytest.mark.parametrize(
    ("deadline", "expected"),
    [
        pytest.param("10T21:00", "10T20:34", id="inside a window"),
        pytest.param("10T12:00", "09T21:42", id="between two windows"),
        pytest.param("10T18:15", "10T18:00", id="soon after a window opens"),
        pytest.param("10T18:10", "10T18:00", id="the window is open for one minute in time"),
        pytest.param("10T18:09:59", "09T21:42", id="the window is open for less than a minute"),
    ],
)
def test_a_single_node_waits_until_shortly_before_its_latest_start(
    deadline: str, expected: str
) -> None:
    assert begins(EVENINGS, queued("a", deadline)) == [expected]


def test_the_last_chance_includes_its_first_second() -> None:
    queue, first = [queued("a", "10T21:00")], december("10T20:34")
    assert on_last_chance(EVENINGS, queue, first - timedelta(seconds=1)) == set()
    assert on_last_chance(EVENINGS, queue, first) == {"a"}


def test_a_last_chance_lasts_after_the_last_window_has_closed() -> None:
    assert on_last_chance(EVENINGS, [queued("a", "10T12:00")], december("09T22:03")) == {"a"}


@pytest.mark.parametrize("lifetime", [None, timedelta(days=36500)])
def test_a_node_without_a_deadline_in_sight_has_no_last_chance(lifetime: timedelta | None) -> None:
    assert last_chances(EVENINGS, [Queued(claim("a", expire_after=lifetime))], NOW) == {}


@pytest.mark.parametrize(
    ("start", "end", "expected"),
    [
        pytest.param("05T00:00", "20T00:00", "04T21:42", id="the last windows"),
        pytest.param("09T20:00", "10T00:00", "09T19:42", id="the end of the last window"),
        pytest.param("09T00:00", "09T21:50", "09T21:50", id="the start of the last window"),
        pytest.param("09T00:00", "09T21:59:30", "08T21:42", id="all but seconds of the window"),
        pytest.param("03T00:00", "08T00:00", "09T21:42", id="earlier windows"),
        pytest.param("01T00:00", "20T00:00", "01T19:00", id="every window"),
    ],
)
def test_an_excluded_time_is_no_chance(start: str, end: str, expected: str) -> None:
    policy = replace(EVENINGS, exclusions=(Exclusion(december(start), december(end)),))
    assert begins(policy, queued("a", "10T12:00")) == [expected]


def test_a_node_makes_room_for_the_nodes_behind_it() -> None:
    queue = queued("a", "10T10:00"), queued("b", "10T11:00"), queued("c", "10T12:00")
    assert begins(EVENINGS, *queue) == ["09T20:54", "09T21:18", "09T21:42"]
    assert begins(EVENINGS, *reversed(queue)) == ["09T21:42", "09T21:18", "09T20:54"]


def test_a_node_with_a_much_later_deadline_presses_no_other() -> None:
    queue = queued("a", "10T12:00"), queued("b", "14T12:00")
    assert begins(EVENINGS, *queue) == ["09T21:42", "13T21:42"]


def test_a_node_that_is_not_blocked_needs_only_the_usual_time() -> None:
    queue = queued("a", "10T11:00", blocked=False), queued("b", "10T12:00")
    assert begins(EVENINGS, *queue) == ["09T21:25", "09T21:42"]


def test_nodes_use_separate_lanes_unless_they_share_a_workload() -> None:
    policy, last = replace(EVENINGS, parallelism=2), queued("b", "10T12:00", "db", "web")
    assert begins(policy, queued("a", "10T11:00", "cache"), last) == ["09T21:42", "09T21:42"]
    assert begins(policy, queued("a", "10T11:00", "db"), last) == ["09T21:18", "09T21:42"]


@pytest.mark.parametrize(
    ("lanes", "workloads", "by_day"),
    [
        pytest.param(1, (), {7: 10, 8: 10, 9: 10}, id="one lane"),
        pytest.param(2, (), {8: 10, 9: 20}, id="two lanes"),
        pytest.param(3, (), {9: 30}, id="three lanes"),
        pytest.param(3, ("db",), {7: 10, 8: 10, 9: 10}, id="three lanes and one workload"),
    ],
)
def test_thirty_blocked_nodes_spread_over_as_many_windows_as_they_need(
    lanes: int, workloads: tuple[str, ...], by_day: dict[int, int]
) -> None:
    queue = [queued(f"node-{n}", f"10T12:{n:02}", *workloads) for n in range(30)]
    found = last_chances(replace(EVENINGS, parallelism=lanes), queue, NOW)
    times = [found[each.claim.name] for each in queue]
    assert times == sorted(times)
    assert [at.day for at in times] == [day for day, count in by_day.items() for _ in range(count)]


def test_nodes_that_no_longer_fit_are_on_their_last_chance_at_once() -> None:
    queue = [queued(f"node-{n}", f"03T12:{n:02}") for n in range(30)]
    # Tomorrow's window takes ten nodes, and seven more can begin later than 19:00 today.
    assert on_last_chance(EVENINGS, queue, NOW) == {f"node-{n}" for n in range(13)}


def test_a_last_chance_begins_earlier_if_a_slow_rival_would_take_the_last_lane() -> None:
    node, rival = queued("a", "01T20:30"), claim("b", termination_grace_period=60 * MINUTE)
    assert on_last_chance(EVENINGS, (node,), NOW) == set()
    assert on_last_chance(EVENINGS, (node,), NOW, rival) == {"a"}


def test_a_node_whose_pods_can_be_evicted_takes_the_usual_time_and_the_recovery_timeout() -> None:
    first, second = queued("a", "10T21:00"), queued("b", "10T21:00")
    assert begins(EVENINGS, first, second) == ["10T20:10", "10T20:34"]
    assert begins(EVENINGS, first._replace(evictable=True), second) == ["10T20:12", "10T20:34"]
