"""Find the working nodes that Karpenter would replace with faulty ones, once noderotation lets go of them."""

from collections.abc import Iterable

from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from noderotation.forecast.kept_nodes import kept_after_releases, released_workloads


def faulty_drain_warning(pool: Pool, claims: Iterable[Claim]) -> str:
    """Return sentences about the NodePool's nodes that only noderotation keeps, or "" if it has none."""
    warnings = [_warning_after_failures(pool, claims)]
    warnings += (
        f"In NodePool {pool.name}, the new version of {released_workloads(entry)} did not become Ready on"
        f" a new node, so Node {entry.node} is kept for the earlier version. Without noderotation,"
        " Karpenter can drain that node, with no way back. Find out first whether the release or the new"
        " node is at fault."
        for entry in kept_after_releases(pool)
    )
    return " ".join(filter(None, warnings))


def _warning_after_failures(pool: Pool, claims: Iterable[Claim]) -> str:
    returns = pool.returns.standing
    revisions = [each.revision for each in returns]
    workloads = [workload.title for each in returns for workload in each.failed_workloads]
    if pool.halt is not None:
        revisions.append(pool.halt.trial.new)
        workloads += (workload.title for workload in pool.halt.workloads)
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
