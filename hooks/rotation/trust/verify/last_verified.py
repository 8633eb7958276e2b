"""Watches the successor of a verified canary, in case it turns NotReady while other nodes are rotated.

The NodePool's ``last-verified`` annotation names that successor, for at most ``recoveryTimeout``.
"""

from datetime import datetime

from hooks import names
from hooks.rotation.checks.may_start.node_checks import claim_is_due
from hooks.rotation.context import View
from hooks.rotation.model.decision import Decision, Step, Upkeep
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.state.records import to_annotation
from hooks.rotation.trust.verify.review import Review, Setback
from hooks.rotation.trust.verify.successor import successor_has_failed


def begin_watching(view: View, policy: Policy, verified: VerificationRecord) -> Upkeep:
    """Return the change that watches the successor of a rotation that has just been verified, if needed."""
    # Any node can fail. That says something only about a revision that has not been proven.
    if not verified.successor or not verified.tests_revision:
        return Upkeep()
    # One successor is enough. A fault that all new nodes share shows on the oldest of them first.
    watched = view.pool.last_verified
    if watched is not None and view.now < _end_of_watch(watched, policy):
        return Upkeep()
    if _watch_is_over(view, policy, verified):
        return Upkeep()
    return Upkeep({names.LAST_VERIFIED: to_annotation(verified)})


def with_watch(view: View, policy: Policy, decision: Decision, review: Review) -> Review:
    """Return the ``review`` of the lanes, together with what the watched successor shows."""
    watched = view.pool.last_verified
    if watched is None:
        return review
    forget = Upkeep({names.LAST_VERIFIED: None})
    if _watch_is_over(view, policy, watched):
        # The review comes second, because it may begin to watch the next successor.
        return Review(forget) + review
    if not _leads_to_a_drain(view, decision):
        return review
    # The table of the verification reports the failure as long as a lane has the rotation's record.
    if _is_still_in_a_lane(view, watched):
        return review
    if not successor_has_failed(view, watched):
        return review
    return review + Review(forget, (Setback(watched, blames_nodes=True),))


def _end_of_watch(record: VerificationRecord, policy: Policy) -> datetime:
    return add_clamped(record.finished, policy.safety.recovery_timeout)


def _watch_is_over(view: View, policy: Policy, record: VerificationRecord) -> bool:
    return view.now >= _end_of_watch(record, policy) or not _has_more_to_rotate(view)


def _has_more_to_rotate(view: View) -> bool:
    if view.pool.active_lanes:
        return True
    governed = view.governed
    if governed is None:
        return False
    # The Pods on the nodes can make `rotateAhead` start further rotations.
    situation = view.loads.inform(governed.situation)
    return any(claim_is_due(situation, claim) is None for claim in view.obs.claims)


def _is_still_in_a_lane(view: View, watched: VerificationRecord) -> bool:
    records = (lane.verifying for lane in view.pool.lanes if lane.verifying is not None)
    return any(record.claim == watched.claim and record.tests_revision for record in records)


def _leads_to_a_drain(view: View, decision: Decision) -> bool:
    """Return whether this sync should check that the watched successor is still Ready."""
    has_other_rotations = len(view.pool.active_lanes) > 1
    # The result would come too late for a delete in this sync. The delete guard reads the node for that.
    if decision.step is Step.DELETE:
        return has_other_rotations
    # These steps cause another sync at once, which can check instead.
    if decision.step is Step.COMPLETED:
        return has_other_rotations
    if decision.step is Step.AWAIT_SUCCESSOR and decision.writes:
        return has_other_rotations
    # The result matters only to further drains, so an idle NodePool reads nothing.
    return decision.step in {Step.START, Step.START_FALLBACK} or bool(view.pool.active_lanes)
