"""Finds the successor of a finished rotation, and whether that node is still Ready."""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.checks.may_write.guards import is_being_removed
from hooks.rotation.context import View
from hooks.rotation.health.revisions import proven_at
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import VerificationRecord

_SPOT: Final = "spot"
_NOTICING_A_RECLAIM: Final = timedelta(minutes=4)
"""Twice the interval at which Karpenter deletes the NodeClaims whose instances are gone."""


def with_successor(view: View, safety: Safety, record: VerificationRecord) -> VerificationRecord:
    """Return the record with a successor. For a rotation without a surge, that is the first new node."""
    if record.successor:
        return record
    new_claims = [c for c in view.obs.claims if c.created >= record.started and not c.deleting]
    if not new_claims:
        return record
    first = min(new_claims, key=lambda claim: (not claim.ready, claim.created, claim.name))
    # A node that is still starting must not be taken for a successor that has turned NotReady.
    node = first.node_name if first.ready else ""
    record = replace(record, successor=node, new=first.revision, drifted=first.drifted)
    if record.tests_revision or not record.changes_revision:
        return record
    # The node may have another revision than the one that was expected when the rotation started.
    proof = proven_at(view.reader, view.obs.claims, record.new, safety, record.started)
    if proof is not None and proof <= record.started:
        return record
    return replace(record, proven=False)


def successor_has_failed(view: View, record: VerificationRecord) -> bool:
    """Return whether the successor is NotReady. Its Node is not read if the request shows it as Ready."""
    known = view.node_named(record.successor)
    if known is not None and known.ready:
        return False
    return successor_is_not_ready(view, record)


def successor_is_not_ready(view: View, record: VerificationRecord) -> bool:
    """Return whether the API server shows the successor as NotReady, although it is not being removed."""
    if not record.successor:
        return False
    node = view.reader.node(record.successor)
    if node is None or node.ready:
        return False
    claim = view.claim_of(node)
    if is_being_removed(node, claim):
        return False
    # Without an interruption queue, Karpenter learns of a reclaimed spot instance only minutes later.
    if (
        claim is not None
        and claim.capacity_type == _SPOT
        and isinstance(node.ready_since, datetime)
    ):
        return view.now - node.ready_since >= _NOTICING_A_RECLAIM
    return True
