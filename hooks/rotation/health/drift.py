"""Reads from the NodeClaims' drift whether a user has changed the image or the template."""

from collections.abc import Iterable, Sequence
from datetime import timedelta
from typing import Final

from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.records import FailedRotations, VerificationRecord

EARLY_DRIFT: Final = timedelta(minutes=10)
"""The age up to which the drift of a node is suspicious. Karpenter marks all nodes within this time too."""


def drifted_early(claim: Claim) -> bool:
    """Return whether the NodeClaim became Drifted within ten minutes of its creation."""
    return claim.drifted_at is not None and claim.drifted_at - claim.created <= EARLY_DRIFT


def is_newer_than_drift(claim: Claim, drifted: Claim) -> bool:
    """Return whether ``claim`` already has an image or template that the node ``drifted`` still awaits."""
    return drifted.drifted_at is not None and claim.created > drifted.drifted_at


def is_outdated(obs: Observation, claim: Claim, record: VerificationRecord | None = None) -> bool:
    """Return whether a change has made the node Drifted. In a drift loop, every node is Drifted without one.

    ``record`` is the rotation whose successor the node may be.
    """
    # Karpenter's condition is the judge, because it compares hashes only within one hash version.
    if not claim.drifted:
        return False
    if claim.revision.nodepool_hash != obs.pool.template_hash:
        return True
    if record is not None and claim.node_name == record.successor:
        return not record.drifted
    # The first nodes of this revision were not Drifted from their launch.
    if record is not None and claim.revision == record.new and not record.drifted:
        return True
    return not drifted_early(claim)


def _hosts_of(record: VerificationRecord, others: Iterable[str]) -> set[str]:
    return {record.successor, *record.hosts, *others} - {""}


def failed_claims(
    obs: Observation, record: VerificationRecord, hosts: Iterable[str] = ()
) -> list[Claim]:
    """Return the nodes to which a failed rotation has moved Pods, and the others of their new revision."""
    named = _hosts_of(record, hosts)
    return [
        claim
        for claim in obs.claims
        if claim.node_name in named or claim.revision == record.new != record.old
    ]


def next_node_differs(
    obs: Observation, record: VerificationRecord, hosts: Sequence[str] = ()
) -> bool:
    """Return whether the NodePool's next node will differ from those on which the rotation's Pods failed.

    Halts, returns, repairs and ``status`` all ask this function. ``hosts`` names further failed Nodes.
    """
    # Karpenter no longer updates the conditions of a node that it drains.
    failed = [c for c in failed_claims(obs, record, hosts) if c.drifted or not c.deleting]
    # A node can be Drifted for what its revision does not show, so those on which Pods failed come first.
    named = _hosts_of(record, hosts)
    failed = [claim for claim in failed if claim.node_name in named] or failed
    if not all(claim.drifted for claim in failed):
        return False
    if any(is_outdated(obs, claim, record) for claim in failed):
        return True
    current = [c for c in obs.claims if c.registered and not c.drifted and not c.deleting]
    # After a pin, the old nodes are no longer Drifted. If the successor always was, they never were.
    old = (claim for claim in current if claim.created < record.started)
    if (
        record.changes_revision
        and not record.drifted
        and any(c.revision == record.old for c in old)
    ):
        return True
    if failed or record.new is None:
        return False
    # No failed node is left, so only the stored revision can be compared.
    if obs.pool.template_hash not in {"", record.new.nodepool_hash}:
        return True
    return any(c.created >= record.started and c.revision != record.new for c in current)


def is_corrected(obs: Observation, halt: FailedRotations) -> bool:
    """Return whether the next node will differ from all nodes that the halt blames."""
    return next_node_differs(obs.of_pool(halt.move.pool), halt.move, halt.faulty)
