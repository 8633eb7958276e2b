"""Tests the estimates of when a node's turn can come, and of how many rotations can start."""

from dataclasses import replace

from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.model.durations import NEVER
from hooks.rotation.selection.turns import count_starts, first_start
from tests.support.rotation.drift_soak import HOUR, POLICY, POOL, drifted
from tests.support.rotation.health_objects import NOW
from tests.support.rotation.observations import observed

(DUE,) = drifted(1)
OBSERVED = observed(NOW, POOL, (POLICY,), (DUE,))
WINDOW_OPENS = NOW + 5 * HOUR


def test_a_node_that_is_not_ready_has_no_turn() -> None:
    situation = Situation(OBSERVED, POLICY)
    assert first_start(situation, DUE) == WINDOW_OPENS
    assert first_start(situation, replace(DUE, ready=False)) == NEVER


def test_a_lane_that_is_still_cooling_down_starts_no_rotation() -> None:
    assert count_starts(Situation(OBSERVED, POLICY), WINDOW_OPENS) == 1
    resting = replace(POLICY, cooldown_after=7 * HOUR)
    assert count_starts(Situation(OBSERVED, resting), WINDOW_OPENS) == 0
