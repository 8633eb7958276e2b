"""Summarizes the verifications and the canary of a NodePool for the metrics and the policy's status.

The functions read only the NodePool's annotations, so every replica computes the same result.
"""

from hooks.rotation.checks.may_start.canary import first_canary
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.records import VerificationRecord


def pending_verifications(pool: Pool) -> list[VerificationRecord]:
    """Return the finished rotations whose workloads have not been verified yet."""
    return [record for lane in pool.lanes if (record := lane.pending_verification)]


def canary_of(pool: Pool) -> str | None:
    """Return the old NodeClaim's name if the NodePool rotates or verifies a canary, and otherwise None."""
    rotating = (lane.to_verify for lane in pool.active_lanes)
    return first_canary((*pending_verifications(pool), *rotating))
