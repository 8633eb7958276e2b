"""Lane 1 inherits the end of the last rotation from the further lanes that are cleared."""

import pytest

from hooks import names
from hooks.protocol.lanes import parse_lanes
from hooks.rotation.model.policy import NO_POLICY
from hooks.rotation.state.annotations import clear_idle_lanes
from tests.support.rotation.health_objects import NOW

ENDED = "2026-11-20T00:00:00Z"


@pytest.mark.parametrize(
    ("first", "inherited"),
    [("2026-11-19T00:00:00Z", ENDED), ("2026-11-21T00:00:00Z", None), ("invalid", None)],
)
def test_lane_1_gets_a_later_time_unless_its_own_is_invalid(
    first: str, inherited: str | None
) -> None:
    lanes = parse_lanes({names.LAST_ROTATION_AT: first, f"lane-2.{names.LAST_ROTATION_AT}": ENDED})
    assert clear_idle_lanes(lanes, NO_POLICY, NOW).get(names.LAST_ROTATION_AT) == inherited
