"""Tests the bound on the nodes that noderotation causes to be launched in an hour."""

from dataclasses import replace

import pytest

from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.launches import excessive_launches
from noderotation.simulator.verdict.queries import CLOSED, POOL_LABEL
from tests.support.simulator.verdict import histories
from tests.support.simulator.verdict.histories import POOL, HistoryBuilder, Step


def closed(history: HistoryBuilder) -> None:
    history.put("Node", "old", metadata={"labels": {POOL_LABEL: POOL, CLOSED: "true"}})


def loop(launches: int, *steps: Step) -> list[Change]:
    """Return a NodePool of one node, in which further nodes are launched and deleted again."""
    history = HistoryBuilder()
    for step in (histories.beginning, *steps):
        step(history)
    for number in range(launches):
        histories.machine(history, f"new-{number}")
        history.gone("Node", f"new-{number}")
        history.gone("NodeClaim", f"new-{number}")
    return history.changes


@pytest.mark.parametrize("cause", [histories.anchored, closed])
def test_a_nodepool_of_one_node_may_launch_six_in_an_hour(cause: Step) -> None:
    assert excessive_launches(loop(6, cause), POOL) == []
    assert excessive_launches(loop(7, cause), POOL) == [
        (
            "7 nodes were launched in NodePool alpha in the hour from 2026-01-03T01:00:00Z,"
            " although its 1 nodes justify at most 6"
        )
    ]


def test_launches_do_not_count_while_noderotation_does_nothing() -> None:
    assert excessive_launches(loop(7), POOL) == []


def test_users_actions_justify_only_their_own_launches() -> None:
    assert excessive_launches(loop(9, histories.anchored), POOL, requested=3) == []
    assert excessive_launches(loop(10, histories.anchored), POOL, requested=3)


def test_launches_in_different_hours_do_not_add_up() -> None:
    every_ten_minutes = [replace(e, at=150 * e.revision) for e in loop(20, histories.anchored)]
    assert excessive_launches(every_ten_minutes, POOL) == []
