"""Builds Drifted and new nodes under a policy with `drift.soak`."""

from datetime import timedelta
from typing import Any

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy, Window
from hooks.rotation.model.records import Revision
from hooks.rotation.model.selectors import Selector
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import NOW

HOUR = timedelta(hours=1)
SOAK = 20 * HOUR
WINDOW = Window("UTC", frozenset(range(7)), 60, 300)
POLICY = Policy("api", Selector(), (WINDOW,), rotate_drifted=True, drift_soak=SOAK)
POOL = with_lane(Pool("api", "uid"), last_rotation_at=NOW - HOUR)


def node(name: str, age: timedelta, image: str = "new", **more: Any) -> Claim:
    return Claim(
        name, name, NOW - age, ready=True, node_name=name, revision=Revision(image), **more
    )


def drifted(count: int) -> list[Claim]:
    return [
        node(f"old-{n}", 99 * HOUR, "old", drifted=True, drifted_at=NOW - 5 * HOUR)
        for n in range(count)
    ]
