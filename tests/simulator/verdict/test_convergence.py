"""Objects that are changed again and again."""

from __future__ import annotations

from dataclasses import replace

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.convergence import comes_to_rest
from tests.simulator.verdict.histories import POOL, HistoryBuilder


def changed(times: int, name: str = POOL) -> HistoryBuilder:
    """A NodePool that is changed so many times within a second of its own clock."""
    history = HistoryBuilder()
    for _ in range(times):
        history.put("NodePool", name)
    return history


def test_who_never_rests_is_named() -> None:
    within = [replace(one, at=7 + one.at / 1000) for one in changed(101).changes]
    told = ["NodePool alpha was changed 101 times within a second"]
    assert comes_to_rest(Case(within, POOL)) == told
    assert comes_to_rest(Case(within[1:], POOL)) == []


def test_many_changes_in_their_time_are_none() -> None:
    assert comes_to_rest(Case(changed(500).changes, POOL)) == []
