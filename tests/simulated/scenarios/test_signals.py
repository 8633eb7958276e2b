"""The signals on the embedded cluster: as the scenario goes, and with each call made twice."""

import sys
from collections.abc import Callable

import pytest

from tests.support.scenarios.crowded import Crowded
from tests.support.scenarios.interposer import Rule, Sent
from tests.support.scenarios.signals.checking import check, check_and_repeat
from tests.support.scenarios.signals.embedded import EmbeddedListeningStage
from tests.support.scenarios.signals.scraping import SYNC


@pytest.mark.slow
def test_it_leaves_its_signals_and_repeating_it_leaves_no_others() -> None:
    with EmbeddedListeningStage("signals") as stage:
        check_and_repeat(stage)


@pytest.mark.slow
def test_a_node_too_many_changes_no_signal() -> None:
    with Crowded("signals") as stage, stage.losing_each_race():
        check(stage)
        assert len(stage.brought) == 2


def first_answer_lost(again: Callable[[Sent], None]) -> Rule:
    return Rule("POST", SYNC, before=again, times=sys.maxsize)


def second_answer_lost(again: Callable[[Sent], None]) -> Rule:
    return Rule("POST", SYNC, after=again, times=sys.maxsize)


@pytest.mark.slow
@pytest.mark.parametrize("rule", [first_answer_lost, second_answer_lost])
def test_each_call_made_twice_leaves_the_same_signals(
    rule: Callable[[Callable[[Sent], None]], Rule],
) -> None:
    answered: list[int] = []
    with EmbeddedListeningStage(
        "signals", rule(lambda call: answered.append(stage.send(call)))
    ) as stage:
        check(stage)
    assert set(answered) == {200}
