"""The catalogue of scenarios on the embedded cluster: each in a second or two, minutes of its own time."""

import pytest

from tests.support.scenarios.crowded import Crowded
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.registry import Scenario, scenarios

EACH = [
    pytest.param(one, id=one.name, marks=() if one.long else pytest.mark.retold)
    for one in scenarios()
]


@pytest.mark.slow_except(
    "an-abort", "due-before", "killed-while-rolling-back", "many-small-pods", "one-lane-is-aborted"
)
@pytest.mark.parametrize("scenario", EACH)
def test_it_plays_as_told(scenario: Scenario) -> None:
    with EmbeddedStage(scenario.name) as stage:
        scenario.play(stage)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["a-freeze-in-each-phase", "a-window-closes-in-flight", "one-claim-is-due"]
)
def test_it_plays_as_told_also_where_each_race_is_lost(name: str) -> None:
    (scenario,) = (one for one in scenarios() if one.name == name)
    with Crowded(name) as stage, stage.losing_each_race():
        scenario.play(stage)
        assert stage.brought
