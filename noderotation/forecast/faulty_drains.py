"""Find the working nodes that Karpenter would replace with faulty ones, once noderotation lets go of them."""

from __future__ import annotations

from collections.abc import Iterable

from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim


def faulty_drain_warning(pool: Pool, claims: Iterable[Claim]) -> str:
    """Return sentences about the NodePool's nodes that only noderotation keeps, or "" if it has none."""
    returns = pool.returns.standing
    revisions = [each.revision for each in returns]
    workloads = [workload.title for each in returns for workload in each.failed_workloads]
    if pool.failures is not None:
        revisions.append(pool.failures.move.new)
        workloads += (workload.title for workload in pool.failures.move.workloads)
    if not revisions:
        return ""
    kept = {each.claim for each in returns}
    at_risk = [
        claim.node_name or claim.name
        for claim in claims
        if claim.pool == pool.name and not claim.deleting
        # After a pin, the faulty nodes are the Drifted ones, and should be replaced.
        if claim.name in kept or (claim.drifted and claim.revision not in revisions)
    ]
    if not at_risk:
        return ""
    images = list(dict.fromkeys(each.image for each in revisions if each and each.image))
    where = f"new nodes with the image {format_name_list(images, 3)}" if images else "new nodes"
    failed = format_name_list(list(dict.fromkeys(workloads)), 5) or "Pods"
    fix = "Pin the last good image first." if images else "Continue only if that cause is fixed."
    return (
        f"In NodePool {pool.name}, {failed} failed on {where}. Without noderotation, Karpenter can drain"
        f" these working nodes onto such nodes, with no way back: {format_name_list(at_risk, 5)}. {fix}"
    )
