"""Chooses what a sync does for the verification of each lane's last rotation.

A verification begins when the old NodeClaim is gone, and is stored in the lane's ``verifying`` annotation.
:mod:`hooks.rotation.trust.setbacks` stores the results.
"""

from dataclasses import replace

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.health.recovery import startup_allowance
from hooks.rotation.model.decision import Decision, Step, Upkeep
from hooks.rotation.model.lane import Lane, lane_key
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.records import VerificationPhase, VerificationRecord
from hooks.rotation.selection.candidates import is_pressed_for_time
from hooks.rotation.state.lanes import may_wait_from
from hooks.rotation.state.records import to_annotation
from hooks.rotation.trust.verify import actions
from hooks.rotation.trust.verify.context import Verification
from hooks.rotation.trust.verify.long_drain import review_long_drain
from hooks.rotation.trust.verify.review import Review


def review_rotations(view: View, decision: Decision) -> Review:
    """Advance the verification of each lane's last rotation.

    ``decision`` is what this sync has decided for the lane of ``view``.
    """
    policy = view.policy
    is_verifying = any(lane.verifying is not None for lane in view.pool.lanes)
    if decision.step is Step.COMPLETED and not is_verifying:
        # The end of a rotation causes another sync, which reviews the other lanes' drains.
        return _verify_at_once(view, policy)
    review = Review()
    for lane in view.pool.lanes:
        if lane.verifying is not None:
            review += review_verification(view, policy, lane, lane.verifying)
    for lane in view.pool.active_lanes:
        review += review_long_drain(view, policy.safety, lane)
    return review


def _verify_at_once(view: View, policy: Policy) -> Review:
    """Verify the rotation that this sync completes, if its workloads have already recovered.

    That saves a sync, because Pods are usually Ready again before the old instance has terminated. Any
    other result is left to the next sync, which finds the ``verifying`` annotation in its request.
    """
    moving = view.lane.to_verify
    if moving is None or moving.needs_proof:
        return Review()
    record = replace(moving, completed=view.now.replace(microsecond=0))
    review = review_verification(view, policy, view.lane, record)
    if review.verified is None:
        return Review()
    # The record is stored even without a cooldown, because the successor still has its markers.
    key = lane_key(view.lane.number, names.VERIFYING)
    return review + Review(Upkeep({key: to_annotation(review.verified)}))


def review_verification(
    view: View, policy: Policy, lane: Lane, record: VerificationRecord
) -> Review:
    """Return what the sync should change and report for ``record``, the lane's finished rotation."""
    verification = Verification(view, policy, lane, record)
    if record.phase is VerificationPhase.VERIFIED:
        return actions.cool_down(verification)
    try:
        return _review_pending(verification)
    except ReadError as error:
        return actions.await_api_server(verification, error)


def _review_pending(verification: Verification) -> Review:
    # Workloads have run out of time, and are broken.
    if setback := verification.overdue_setback:
        # A slow workload does not delay the verdict on the others.
        if verification.awaited:
            return actions.report_some_broken(verification, setback)
        return actions.end_with_broken_workloads(verification, setback)
    # Workloads still have time to recover.
    if verification.awaited:
        if _awaits_only_slow_workloads(verification):
            return actions.free_lane(verification)
        return actions.await_workloads(verification)
    # No workload is awaited or broken.
    if _must_soak(verification):
        return actions.soak(verification)
    return actions.pass_verification(verification)


def _awaits_only_slow_workloads(verification: Verification) -> bool:
    record = verification.record
    if record.waiting or record.phase is VerificationPhase.SOAKING:
        return False
    # A canary runs alone. Without a surge, only the recovery shows that the capacity is back.
    if record.needs_proof:
        return False
    if verification.now < may_wait_from(verification.policy, verification.completed):
        return False
    waited = verification.now - verification.completed
    return all(waited < startup_allowance(verification.record, e) for e in verification.awaited)


def _must_soak(verification: Verification) -> bool:
    if verification.now >= verification.soak_end:
        return False
    # A Pod that has relapsed must pass a whole soak, even if a node expires in the meantime.
    if verification.relapsed:
        return True
    situation = verification.view.situation
    return situation is None or not is_pressed_for_time(situation)
