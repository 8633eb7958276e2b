"""Gives up a NodePool's drift block if no rotation can even start by the drift deadline.

Karpenter may still be able to replace those nodes, and they must not stay unpatched. A failed attempt never
counts, because it may have met a bad image, and Karpenter would then roll that image out to every node.
"""

from datetime import timedelta
from typing import Final

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.model.decision import Decision, Upkeep
from hooks.rotation.model.durations import ALWAYS
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import drift_deadline

_CANNOT_START: Final = frozenset(
    {Reason.NO_HEADROOM, Reason.NO_SUCCESSOR_POSSIBLE, Reason.SURGE_NOT_CREATED}
)
"""The reasons for which Karpenter is not even asked for a successor."""
_STANDSTILL: Final = timedelta(days=3)
"""For how long no node of a full NodePool must have been rotated."""


def review_successors(view: View, decision: Decision) -> Upkeep:
    """Return the change to ``no-successor``, which leaves the Drifted nodes to Karpenter."""
    stored = view.pool.no_successor
    found = decision.reason.value if decision.reason in _CANNOT_START else stored
    wanted = found if _is_stalled(view, found) else ""
    return Upkeep({} if wanted == stored else {names.NO_SUCCESSOR: wanted or None})


def _is_stalled(view: View, reason: str) -> bool:
    """Return whether a node is past its drift deadline, and the rollout has come to a standstill."""
    pool = view.pool
    policy = view.policy
    if view.is_paused:
        return False
    # Each of these shows that attempts do start.
    if view.obs.placeholders or pool.is_under_suspicion:
        return False
    # One node that stays behind after a rollout must not cost the others their protection. But full limits
    # stop every node, also in the middle of a rollout.
    recently = view.now - _STANDSTILL if reason == Reason.NO_HEADROOM else ALWAYS
    overdue = (claim for claim in view.obs.claims if drift_deadline(policy, claim) <= view.now)
    return any(max(claim.drifted_at, recently) > pool.last_success for claim in overdue)
