"""Finds the successor of a finished rotation."""

from dataclasses import replace

from hooks.rotation.context import View
from hooks.rotation.health.revisions import is_proven
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import VerificationRecord


def with_successor(view: View, safety: Safety, record: VerificationRecord) -> VerificationRecord:
    """Return the record with a successor. For a rotation without a surge, that is the first new node."""
    if record.successor:
        return record
    new_claims = [c for c in view.obs.remaining_claims if c.created >= record.started]
    if not new_claims:
        return record
    first = min(new_claims, key=lambda claim: (not claim.ready, claim.created, claim.name))
    # A node that is still starting must not be taken for a successor that has turned NotReady.
    node = first.node_name if first.ready else ""
    record = replace(record, successor=node, new=first.revision)
    if record.tests_revision or not record.changes_revision:
        return record
    # The node may have another revision than the one that was expected when the rotation started.
    if is_proven(view.reader, view.obs.claims, record.new, safety, record.started):
        return record
    return replace(record, proven=False)
