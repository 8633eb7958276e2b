"""Objects that are changed again and again."""

from dataclasses import replace

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.convergence import attempts_write_little, comes_to_rest
from tests.support.simulator.verdict.histories import POOL, HistoryBuilder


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


def undecided(*attempts: int, new_pods: int = 0) -> Case:
    """Attempts that each make or undo their decision to delete so many times, once a minute."""
    history = changed(1)
    for decisions in attempts:
        for number in range(decisions + 1):
            state = "draining" if number % 2 else None
            history.annotate("NodePool", POOL, active_rotation="old", active_rotation_state=state)
        for number in range(new_pods):
            history.put("Pod", f"web-{number}")
        history.annotate("NodePool", POOL, active_rotation=None)
    return Case([replace(one, at=60 * one.at) for one in history.changes], POOL)


def test_a_slow_loop_is_named() -> None:
    told = ["an attempt to rotate NodeClaim old made 52 writes, although it may make 50"]
    assert attempts_write_little(undecided(52)) == told


def test_each_attempt_has_its_own_allowance() -> None:
    assert attempts_write_little(undecided(48, 48, 48)) == []


def test_an_attempt_that_replaces_pods_may_write_more() -> None:
    assert attempts_write_little(undecided(68, new_pods=2)) == []
    assert attempts_write_little(undecided(72, new_pods=2)) != []
