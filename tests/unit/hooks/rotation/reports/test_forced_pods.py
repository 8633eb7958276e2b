"""Tests which Pods of a draining node count as force-deleted."""

from datetime import timedelta
from types import SimpleNamespace
from typing import TYPE_CHECKING, cast

import pytest

from hooks.cluster.errors import Refused
from hooks.rotation.model.pods import Pod
from hooks.rotation.reports.forced_pods import ForcedPods, watch_for_forced_pods
from tests.support.rotation.health_objects import MINUTE, NOW, claim, pod

if TYPE_CHECKING:
    from hooks.rotation.context import Rotation

SINCE = NOW - 10 * MINUTE
DEADLINE = NOW + 10 * MINUTE
EVICTED = (("DisruptionTarget", "True", ""),)
FORCED = ForcedPods(("shop/db-0",))


@pytest.mark.parametrize(
    ("found", "expected"),
    [
        (pod("db-0", grace=10 * MINUTE), FORCED),
        (pod("db-0", grace=9 * MINUTE), ForcedPods((), NOW + timedelta(seconds=55))),
        (pod("db-0", grace=10 * MINUTE, controller_kind="DaemonSet"), ForcedPods()),
        (pod("db-0", deleting=True, ends_by=DEADLINE), FORCED),
        (pod("db-0", deleting=True, ends_by=DEADLINE, conditions=EVICTED), ForcedPods()),
        (pod("db-0", deleting=True, ends_by=NOW), ForcedPods()),
        (None, ForcedPods()),
    ],
)
def test_a_pod_is_forced_if_it_was_not_evicted_in_time(
    found: Pod | None, expected: ForcedPods
) -> None:
    def pods_on(_node: str) -> list[Pod]:
        if found is None:
            raise Refused(403, "forbidden")
        return [found]

    old = claim("old", termination_grace_period=DEADLINE - SINCE, longest_grace=10 * MINUTE)
    rotation = SimpleNamespace(claim=old, now=NOW, brief_reader=SimpleNamespace(pods_on=pods_on))
    assert watch_for_forced_pods(cast("Rotation", rotation), SINCE) == expected
