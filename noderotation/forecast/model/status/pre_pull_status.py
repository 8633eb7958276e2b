"""Describes the pre-pull of a rotation for ``noderotation status``, from the NodeClaim's annotation."""

from dataclasses import dataclass
from datetime import datetime

from hooks.rotation.checks.may_write.pre_pull import current_pull, missing_images
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.successor.images import images_to_pull
from noderotation.forecast.model.engine.fleet import Fleet


@dataclass(frozen=True, slots=True)
class PrePullStatus:
    """How far the images of a rotation's Pods have been pulled onto the successor."""

    state: str
    """``pulling``, ``completed``, ``failed``, ``timed-out`` or ``unavailable``."""
    node: str
    pulled: int
    missing: int
    timeout_at: datetime
    detail: str


def pre_pull_status_of(fleet: Fleet, policy: Policy | None, claim: Claim) -> PrePullStatus | None:
    """Return the status of the NodeClaim's current pre-pull, or None if no pre-pull has begun."""
    record = current_pull(claim)
    if record is None or policy is None or policy.pre_pull is None:
        return None
    missing = missing_images(
        images_to_pull(fleet.pods_on(claim.node_name), policy.pre_pull), record
    )
    done = record.complete and (claim.deleting or not missing)
    return PrePullStatus(
        state=record.problem or ("completed" if done else "pulling"),
        node=record.node,
        pulled=len(record.pulled),
        missing=0 if done else len(missing),
        timeout_at=add_clamped(record.started, policy.pre_pull.timeout),
        detail=record.detail,
    )
