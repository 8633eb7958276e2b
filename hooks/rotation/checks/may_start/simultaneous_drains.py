"""Keeps the Pods of one drain from taking the capacity that the next drain needs.

The scheduler prefers the emptiest node, which is the successor whose placeholder Pod was deleted last. A Pod
of an earlier drain that lands there can leave a larger Pod without a node. Most Pods are recreated at once.
But the graceful drain first starts a rollout for a single replica, and a StatefulSet waits for its old Pod
to stop. A drain with such Pods therefore gets a short head start. Every move gets one, because it
evicts its first Pods only in the sync after it has begun. It gets another when its scout's followers go.
"""

from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.checks.may_start.candidate import Running, Situation
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY
from hooks.rotation.model.durations import ALWAYS
from hooks.rotation.model.moves import MoveState
from hooks.rotation.model.nodes import ClaimState

HEAD_START: Final = timedelta(seconds=3)
MAX_WAIT: Final = timedelta(seconds=15)
"""How long a lane waits at most, however many other drains begin."""


def end_of_head_start(situation: Situation, ready_since: datetime) -> datetime | None:
    """Return until when the lane keeps its successor from the Pods that another lane is placing, or None.

    ``ready_since`` is the time since which the lane could have evicted Pods itself.
    """
    now = situation.now
    if abs(now - ready_since) >= MAX_WAIT:
        return None
    ends = (_end_of_own_head_start(other, now) for other in situation.running)
    return max((end for end in ends if end > now), default=None)


def _end_of_own_head_start(rotation: Running, now: datetime) -> datetime:
    claim = rotation.claim
    if isinstance(claim.move, MoveState):
        # A workload's wait begins with its turn, and again when one of its Pods has left.
        turns = (
            each.since for each in claim.move.workloads if each.since and not claim.move.closed
        )
        return min(max((claim.move.started, *turns)), now) + SHORT_RESYNC_DELAY + HEAD_START
    if claim.state is not ClaimState.DRAINING:
        return ALWAYS
    for workload in rotation.lane.record.workloads:
        if workload.kind == "StatefulSet" or (
            workload.kind == "Deployment" and workload.ready == 1
        ):
            # The request can show the state before it shows the deletion.
            return min(claim.drain_start(now), now) + HEAD_START
    return ALWAYS
