"""Remembers why due nodes were not rotated, so that the record of a node that expires can give the cause.

The reason at the moment of the expiry is of little use, because it is usually a closed window. What counts
is the last reason that applied while the node could otherwise have been rotated.
"""

from collections.abc import Container, Sequence
from datetime import datetime
from typing import Final

from hooks.history.coverage import SILENCE
from hooks.history.model import BlockedBy
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reason_traits import Delay
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.due import is_due
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.windows import open_occurrence

MAX_MESSAGE: Final = 300
QUEUED: Final = BlockedBy("Queued", "Other nodes of the NodePool were being rotated first.")
_PAUSES: Final = frozenset({QUEUED.reason, Reason.FAILURE_PAUSE})


class Blockers:
    """The latest reasons why the nodes of one NodePool were not rotated."""

    def __init__(self) -> None:
        self._nodes: dict[str, tuple[datetime, BlockedBy]] = {}
        self._pool: tuple[datetime, BlockedBy] | None = None

    def note(self, obs: Observation, decisions: Sequence[Decision], uids: Container[str]) -> None:
        """Remember the reasons that one sync found. ``uids`` are the NodeClaims that are still tracked."""
        self._nodes = {uid: entry for uid, entry in self._nodes.items() if uid in uids}
        for decision in decisions:
            for uid, result in decision.examined.items():
                if blocker := result.blocker or result.hazard:
                    self._nodes[uid] = (obs.now, _blocked(blocker.reason, blocker.detail))
                else:
                    self._nodes.pop(uid, None)
        # An idle sync also reports the reason of the first skipped node, which says nothing about the others.
        of_nodes = {blocked.reason for _, blocked in self._nodes.values()}
        for decision in decisions:
            blocks = decision.reason.traits.delay is not Delay.NONE
            if decision.step is Step.START or decision.reason is Reason.COOLING_DOWN:
                self._pool = (obs.now, QUEUED)
            elif decision.step is Step.IDLE and blocks and decision.reason not in of_nodes:
                self._pool = (obs.now, _blocked(decision.reason, decision.detail))
            elif decision.reason is Reason.DRAIN_STUCK:
                self._pool = (obs.now, _blocked(decision.reason, f"NodeClaim {decision.claim}"))

    def of_node(self, uid: str) -> BlockedBy | None:
        """Return why the NodeClaim itself was last skipped, or None."""
        return self._nodes[uid][1] if uid in self._nodes else None

    def why_not_rotated(
        self, obs: Observation, policy: Policy | None, claim: Claim
    ) -> BlockedBy | None:
        """Return why the NodeClaim has not been rotated, or None if it was not due or nothing is known."""

        def was_due(at: datetime) -> bool:
            # Without a valid policy, nothing says when a node is due.
            return policy is None or is_due(Timetable(policy, obs.pool, at), claim, at)

        own, pool = self._nodes.get(claim.uid), self._pool
        if pool is not None and not was_due(pool[0]):
            pool = None
        if pool and pool[1].reason not in _PAUSES and (own is None or pool[0] - own[0] > SILENCE):
            return pool[1]
        if own is not None:
            return own[1]
        if isinstance(claim.retry_count, int) and claim.retry_count:
            return BlockedBy(Reason.ROTATION_FAILED.value, f"Failed attempts: {claim.retry_count}.")
        if pool is not None:
            return pool[1]
        if policy and was_due(obs.now) and open_occurrence(policy.windows, obs.now) is None:
            return BlockedBy(Reason.OUTSIDE_WINDOW.value, "The node was waiting for a window.")
        return None


def _blocked(reason: Reason, detail: str) -> BlockedBy:
    return BlockedBy(reason.value, detail[:MAX_MESSAGE])
