"""Works out who deleted a NodeClaim, and why.

Karpenter stores no cause on a NodeClaim that it deletes, so the cause is inferred from what each of its
controllers leaves behind.
"""

from collections.abc import Iterable
from datetime import timedelta
from typing import Final

from hooks import names
from hooks.history.model import Outcome
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.policy.schedule import deadline

type Cause = tuple[Outcome | None, str]
"""An outcome and its detail, such as ``Underutilized``."""

UNUSED_SUCCESSOR: Final = "UnusedSuccessor"
NODEPOOL_DELETED: Final = "NodePoolDeleted"
_UNHEALTHY: Final[Cause] = (Outcome.INTERRUPTED, "NodeRepair")
_DISRUPTIONS: Final[dict[str, Cause]] = {
    "Drifted": (Outcome.DRIFTED, "Drifted"),
    "Empty": (Outcome.CONSOLIDATED, "Empty"),
    "Underutilized": (Outcome.CONSOLIDATED, "Underutilized"),
    names.UNHEALTHY_DISRUPTION: _UNHEALTHY,
}
_INTERRUPTION: Final = "TerminatingOnInterruption"
"""The Event that the AWS provider emits after it has deleted a NodeClaim because of a notice."""
_NOTICES: Final = (
    "SpotInterrupted",
    "CapacityReservationInstanceInterrupted",
    "InstanceUnhealthy",
    "InstanceStopping",
    "InstanceTerminating",
)
"""The Events with which the AWS provider passes on a notice from EC2, most specific first.

They do not show who deleted the NodeClaim. Every instance that shuts down causes ``InstanceTerminating``.
"""


def cause_of(claim: Claim) -> Cause:
    """Return why the NodeClaim is being deleted, or is about to be. The outcome is None if it is neither."""
    since, expiry = claim.deleting_since, deadline(claim)
    if since is not None and claim.state is ClaimState.DRAINING:
        return Outcome.ROTATED, ""
    if since is not None and since >= expiry.replace(microsecond=0):
        return Outcome.EXPIRED, ""
    # Karpenter's forceful node repair sets the termination time to the present before it deletes the
    # NodeClaim, and before Karpenter 1.15 leaves no other trace. Otherwise that time is a
    # terminationGracePeriod later.
    forced = since and claim.terminates_at <= since
    if forced and claim.termination_grace_period != timedelta(0):
        return _UNHEALTHY
    # Karpenter sets the condition before it launches a replacement, and removes it if it changes its mind.
    return _DISRUPTIONS.get(claim.disruption, (Outcome.DELETED if since else None, ""))


def cause_in_events(events: Iterable[tuple[str, str]]) -> Cause:
    """Return the cause that Karpenter's Events about a NodeClaim give. Each Event is a reason and a note."""
    notes = dict(events)
    if _INTERRUPTION in notes:
        return Outcome.INTERRUPTED, next((n for n in _NOTICES if n in notes), _INTERRUPTION)
    note = notes.get("DisruptionTerminating", "")
    found = (cause for reason, cause in _DISRUPTIONS.items() if reason in note)
    # Karpenter deletes a node whose reboot has failed, without the Event of a disruption.
    return next(found, _UNHEALTHY if "RebootFailed" in notes else (None, ""))
