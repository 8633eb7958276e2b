"""Tests how much of the week the printed pauses of consolidation take."""

from datetime import timedelta

import pytest

from hooks.rotation.disruption.consolidation_pause import consolidation_pause
from hooks.rotation.model.disruption import Disruption
from hooks.rotation.model.policy import Policy, Window
from hooks.rotation.model.selectors import Selector
from tests.support.rotation.health_objects import NOW


@pytest.mark.parametrize(("end", "is_permanent"), [(300, False), (1400, True)])
def test_long_windows_would_end_consolidation_for_good(end: int, is_permanent: bool) -> None:
    policy = Policy("api", Selector(), (Window("UTC", frozenset(range(7)), 0, end),))
    pause = consolidation_pause(policy, timedelta(hours=1), Disruption(), NOW)
    assert pause is not None
    assert pause.is_permanent is is_permanent
