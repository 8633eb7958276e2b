"""Keeps the Pods of one drain from taking the capacity that the next drain needs.

The scheduler prefers the emptiest node, which is the successor whose placeholder Pod was deleted last. A Pod
of an earlier drain that lands there can leave a larger Pod without a node. Most Pods are recreated at once.
But the graceful drain first starts a rollout for a single replica, and a StatefulSet waits for its old Pod
to stop. A drain with such Pods therefore gets a short head start.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.checks.candidate import Situation
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.records import Workload

HEAD_START: Final = timedelta(seconds=3)
MAX_WAIT: Final = timedelta(seconds=15)
"""How long after its decision to delete a lane stops waiting, however many other drains begin."""


def end_of_head_start(situation: Situation) -> datetime | None:
    """Return until when the lane puts off its delete for a drain that has just begun, or None."""
    now = situation.now
    decided = situation.lane.draining_at
    if not isinstance(decided, datetime) or abs(now - decided) >= MAX_WAIT:
        return None
    beginnings = (
        # The request can show the state before it shows the deletion.
        other.claim.deleting_since or now
        for other in situation.running
        if other.claim.state is ClaimState.DRAINING
        and other.lane.moving is not None
        and any(map(_is_recreated_late, other.lane.moving.workloads))
    )
    return max(
        (min(at, now) + HEAD_START for at in beginnings if now - at < HEAD_START), default=None
    )


def _is_recreated_late(workload: Workload) -> bool:
    return workload.kind == "StatefulSet" or (workload.kind == "Deployment" and workload.ready == 1)
