"""Summarizes the verifications and the canary of a NodePool for the metrics and the policy's status.

The functions read only the NodePool's annotations, so every replica computes the same result.
"""

from datetime import datetime

from hooks.rotation.checks.may_start.canary import first_canary
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.state.records import recovery_deadline


def pending_verifications(pool: Pool) -> list[VerificationRecord]:
    """Return the finished rotations whose workloads have not been verified yet."""
    return [record for lane in pool.lanes if (record := lane.pending_verification)]


def is_verification_overdue(record: VerificationRecord, safety: Safety, now: datetime) -> bool:
    """Return whether a pending verification has outlasted both its time to recover and ``canarySoak``."""
    return now > add_clamped(
        recovery_deadline(record, safety, record.workloads), safety.canary_soak
    )


def canary_of(pool: Pool) -> str | None:
    """Return the old NodeClaim's name if the NodePool rotates or verifies a canary, and otherwise None."""
    rotating = (lane.to_verify for lane in pool.active_lanes)
    return first_canary((*pending_verifications(pool), *rotating))
