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
    """Return the change to ``no-successor``, which leaves the Drifted nodes to Karpenter.

    It is set while a node is past its drift deadline, and the rollout has come to a standstill.
    """
    pool = view.pool
    stored = pool.no_successor
    removal = Upkeep({names.NO_SUCCESSOR: None} if stored else {})
    if view.is_paused:
        return removal
    # Each of these shows that attempts do start.
    if view.obs.placeholders or pool.is_under_suspicion:
        return removal
    reason = decision.reason.value if decision.reason in _CANNOT_START else stored
    # One node that stays behind after a rollout must not cost the others their protection. But full limits
    # stop every node, also in the middle of a rollout.
    recently = view.now - _STANDSTILL if reason == Reason.NO_HEADROOM else ALWAYS
    overdue = (claim for claim in view.obs.claims if drift_deadline(view.policy, claim) <= view.now)
    if not any(max(claim.drifted_at, recently) > pool.last_success for claim in overdue):
        return removal
    return Upkeep({} if reason == stored else {names.NO_SUCCESSOR: reason})
