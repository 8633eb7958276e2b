"""What is read off a history about each rotation, and how long its parts took."""

import pytest

from noderotation.simulator.verdict.history import Change, replay
from noderotation.simulator.verdict.rotations import medians, rotations
from tests.support.simulator.verdict import histories
from tests.support.simulator.verdict.histories import GOOD, POOL, history_of, without


def test_a_rotation_is_read_off_with_its_times() -> None:
    (found,) = rotations(history_of(*GOOD), POOL)
    begun = [found.anchored, found.cordoned, found.placeholder, found.ready]
    ended = [found.deleted, found.gone, found.cleared]
    assert [step and step.revision for step in begun + ended] == [8, 10, 11, 15, 18, 22, 24]
    assert (found.claim, found.node, found.successor) == ("old", "old", "new")
    assert (found.held, found.host) == (found.ready, "new")


def again(on: str) -> histories.Step:
    def step(history: histories.HistoryBuilder) -> None:
        histories.placeholder_gone(history)
        if on != "new":
            histories.machine(history, on)
        histories.placeholder_created(history)
        running = {"phase": "Running"}
        history.put("Pod", "noderotation-surge-old", spec={"nodeName": on}, status=running)

    return step


@pytest.mark.parametrize(("on", "held"), [("new", 19), ("newer", 21)])
def test_a_successor_that_was_lost_counts_from_when_it_was_up_for_good(on: str, held: int) -> None:
    (found,) = rotations(history_of(*histories.also(again(on), before=histories.deleted)), POOL)
    assert found.ready is not None
    assert found.held is not None
    assert (found.ready.revision, found.successor) == (15, "new")
    assert (found.held.revision, found.host) == (held, on)


def test_a_successor_is_named_by_its_nodeclaim_even_if_that_learns_of_the_node_late() -> None:
    def unregistered(history: histories.HistoryBuilder) -> None:
        history.gone("NodeClaim", "new")
        history.put("NodeClaim", "late")

    def registered(history: histories.HistoryBuilder) -> None:
        history.put("NodeClaim", "late", status={"nodeName": "new"})

    up = GOOD.index(histories.placeholder_running)
    steps = (*GOOD[:up], unregistered, GOOD[up], registered, *GOOD[up + 1 :])
    (found,) = rotations(history_of(*steps), POOL)
    assert (found.successor, found.host) == ("late", "late")


def test_one_that_is_lost_holds_nothing() -> None:
    lost = (*histories.GOOD[: histories.GOOD.index(histories.deleted)], histories.placeholder_gone)
    (found,) = rotations(history_of(*lost), POOL)
    assert (found.held, found.host, found.successor) == (None, "", "new")


def test_the_world_is_replayed_in_the_order_of_the_revisions() -> None:
    changes = history_of(*GOOD)
    assert [moment.change for moment in replay(changes[::-1])] == changes


def test_medians() -> None:
    first, second = history_of(*GOOD), [later(change, 100) for change in history_of(*GOOD)]
    found = [*rotations(first, POOL), *rotations(second, POOL)]
    measured = medians(found)
    assert measured.whole == pytest.approx(1.6)
    assert measured.anchor_to_cordon == pytest.approx(0.2)
    assert measured.ready_to_delete == pytest.approx(0.3)
    assert measured.gone_to_next_anchor == pytest.approx(98.6)
    assert measured.karpenter == pytest.approx(0.5 + 0.4)
    assert measured.own == pytest.approx(99.1)


def later(change: Change, seconds: float) -> Change:
    return Change(change.at + seconds, change.revision, change.kind, change.type, change.object)


def test_an_unfinished_rotation_is_not_measured() -> None:
    with pytest.raises(ValueError, match="went through all its steps"):
        medians(rotations(history_of(*without(histories.cleared)), POOL))
