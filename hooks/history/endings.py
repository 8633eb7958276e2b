"""Works out who deleted a NodeClaim, and why.

Karpenter stores no cause on a NodeClaim that it deletes, so the cause is inferred from what each of its
controllers leaves behind.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Final, TypeAlias

from hooks.history.model import Outcome
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.policy.schedule import deadline

Cause: TypeAlias = tuple[Outcome | None, str]
"""An outcome and its detail, such as ``Underutilized``."""

UNUSED_SUCCESSOR: Final = "UnusedSuccessor"
NODEPOOL_DELETED: Final = "NodePoolDeleted"
_DISRUPTIONS: Final = {
    "Drifted": Outcome.DRIFTED,
    "Empty": Outcome.CONSOLIDATED,
    "Underutilized": Outcome.CONSOLIDATED,
}
_INTERRUPTIONS: Final = (
    "SpotInterrupted",
    "InstanceStopping",
    "InstanceTerminating",
    "InstanceUnhealthy",
    "TerminatingOnInterruption",
)
"""The Events with which the AWS provider announces that it deletes a NodeClaim, most specific first."""


def cause_of(claim: Claim) -> Cause:
    """Return why the NodeClaim is being deleted, or is about to be. The outcome is None if it is neither."""
    since, expiry = claim.deleting_since, deadline(claim)
    if since is not None and claim.state is ClaimState.DRAINING:
        return Outcome.ROTATED, ""
    if since is not None and expiry is not None and since >= expiry.replace(microsecond=0):
        return Outcome.EXPIRED, ""
    # Karpenter sets the condition before it launches a replacement, and removes it if it changes its mind.
    if claim.disruption in _DISRUPTIONS:
        return _DISRUPTIONS[claim.disruption], claim.disruption
    if since is None:
        return None, ""
    # Node repair sets the termination time to the present before it deletes the NodeClaim. After any
    # other deletion, that time is a whole terminationGracePeriod later.
    forced = isinstance(claim.terminates_at, datetime) and claim.terminates_at <= since
    if forced and claim.termination_grace_period != timedelta(0):
        return Outcome.INTERRUPTED, "NodeRepair"
    return Outcome.DELETED, ""


def cause_in_events(events: Iterable[tuple[str, str]]) -> Cause:
    """Return the cause that Karpenter's Events about a NodeClaim give. Each Event is a reason and a note."""
    notes = dict(events)
    for reason in _INTERRUPTIONS:
        if reason in notes:
            return Outcome.INTERRUPTED, reason
    note = notes.get("DisruptionTerminating", "")
    found = ((outcome, reason) for reason, outcome in _DISRUPTIONS.items() if reason in note)
    return next(found, (None, ""))
