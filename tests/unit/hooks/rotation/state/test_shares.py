"""How rotations reserve parts of a workload."""

import pytest

from hooks.rotation.model.shares import (
    behind,
    in_turns,
    merged,
    reserved_whole,
    shares_in,
    without_room,
)


def workloads(text: str) -> frozenset[str]:
    return frozenset(text.split(","))


@pytest.mark.parametrize(
    ("wanted", "others", "has_room"),
    [
        ("a,a:2/6", ["a,a:2/6", "a,a:2/6"], True),
        ("a,a:3/6", ["a,a:2/6", "a,a:2/6"], False),
        ("a,a:2/9", ["a,a:2/3"], False),
        ("a,a:2/6", ["a"], False),
        ("a", ["a,a:1/6"], False),
        ("a,a:2/6", ["b", "c,c:5/6"], True),
        ("a,a:2/6", ["a,a:x/6"], False),
        ("a,a:2/6", ["a,a:0/6"], False),
        ("a,a:2/6", ["a,a:1/6,a:5/6"], False),
    ],
)
def test_room_for_a_share(wanted: str, others: list[str], *, has_room: bool) -> None:
    full = without_room(workloads(wanted), list(map(workloads, others)))
    assert ("a" not in full) is has_room


@pytest.mark.parametrize(
    ("first", "second", "both"),
    [
        ("a,a:2/6", "a,a:3/7,b", "a,a:3/6,b"),
        ("a,a:2/6", "a", "a"),
        ("a,a:5/6", "a,a:1/4", "a"),
        ("a,a:2/6", "b,b:1/2", "a,a:2/6,b,b:1/2"),
    ],
)
def test_a_second_count_only_makes_a_reservation_larger(first: str, second: str, both: str) -> None:
    assert merged(workloads(first), workloads(second)) == workloads(both)


def test_a_node_leaves_room_for_one_that_waits_for_another_workload() -> None:
    wanted = behind(workloads("a,a:3/8,db"), workloads("a,a:2/8"))
    assert (shares_in(wanted)["a"].pods, reserved_whole(wanted)) == (5, frozenset())
    assert "db" in behind(workloads("a,a:7/8,db"), workloads("a,a:2/8"))


def test_a_schedule_lets_as_many_nodes_overlap_as_the_share_allows() -> None:
    turns = list(in_turns([workloads("a,a:2/7,b")] * 6))
    assert len(set(turns)) == 3
    assert all("b" in each and "a" not in each for each in turns)
