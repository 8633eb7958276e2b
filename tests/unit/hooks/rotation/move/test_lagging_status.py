"""The status of a workload that is too large to be listed can still count a Pod that was just evicted."""

import pytest

from hooks.protocol.core import parse_pod
from hooks.rotation.move.progress import Members
from tests.support.forecast.dumps import NOW, at, pod


@pytest.mark.parametrize(("seconds_ago", "ready"), [(0, 499), (9, 499), (10, 500), (25, 500)])
def test_only_a_recent_eviction_is_subtracted(seconds_ago: int, ready: int) -> None:
    evicted = pod("web", "a", terminationGracePeriodSeconds=30)
    evicted["metadata"]["deletionTimestamp"] = at(f"{30 - seconds_ago}s")
    members = Members([], wanted=501, ready_elsewhere=500, leaving=[parse_pod(evicted)])
    assert members.surely_ready_elsewhere(NOW) == ready
