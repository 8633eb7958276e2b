"""Chooses the NodePools for the dry runs, and in each NodePool the node from which the writes are built."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from hooks import names
from hooks.cluster.dry_run import DryRunClient
from hooks.cluster.parsing import parse_api_object, parse_named
from hooks.cluster.resources import NODECLAIMS, NODEPOOLS, NODES
from hooks.cluster.responses import Json
from hooks.protocol.core import parse_node
from hooks.protocol.karpenter import parse_nodeclaim
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState, Node
from hooks.rotation.policy.governance import Governance, resolve_governance
from noderotation.doctor.installation import MAX_OBJECTS, Installation
from noderotation.doctor.results import CannotCheck, Outcome, failed, passed, warning
from noderotation.doctor.workloads import find

SAMPLE_SIZE: Final = 20
"""The number of NodeClaims to read from each NodePool. The check uses the largest of them."""


@dataclass(frozen=True, slots=True)
class Sample:
    """A NodeClaim and its Node, each parsed and as the API server returned it."""

    claim: Claim
    claim_json: Json
    node: Node
    node_json: Json


def select_pools(installation: Installation, wanted: Sequence[str], pools: list[str]) -> Outcome:
    """Add the names of the NodePools to check to ``pools``, and return an outcome that explains them."""
    if wanted:
        get = partial(find, installation.client)
        pools += [name for name in dict.fromkeys(wanted) if get(NODEPOOLS.object_path(name))]
        if missing := [name for name in wanted if name not in pools]:
            return failed(
                f"The cluster has no NodePool {', '.join(map(repr, missing))}.",
                "Run 'kubectl get nodepools' to list the valid names.",
            )
        return passed(f"The dry runs use the NodePools that you named: {', '.join(pools)}.")
    every = [pool["metadata"] for pool in installation.nodepools]
    selected = [one for one in every if governance_of(installation, one.get("labels") or {}).names]
    pools += [one["name"] for one in selected or every]
    if not every:
        raise CannotCheck("The cluster has no NodePool for the dry runs.", "Create a NodePool.")
    if len(every) == MAX_OBJECTS:
        raise CannotCheck(
            f"Only the first {MAX_OBJECTS} NodePools were read.", "Name the NodePools to check."
        )
    if not selected:
        return warning(
            "No RotationPolicy selects a NodePool yet, so the dry runs use every NodePool.",
            "Apply a RotationPolicy or correct its nodePoolSelector, or name the NodePools to rotate.",
        )
    # A NodePool that is scaled to zero has nothing to rotate. If all are, nothing can be verified.
    empty = [name for name in pools if not _claims_of(installation.client, name, 1)]
    skipped = ""
    if empty and empty != pools:
        pools[:] = [name for name in pools if name not in empty]
        skipped = f" They skip those without a node: {', '.join(empty)}."
    return passed(
        f"The dry runs use the NodePools that a policy selects: {', '.join(pools)}.{skipped}"
    )


def governance_of(installation: Installation, labels: Mapping[str, str]) -> Governance:
    """Return which of the cluster's RotationPolicies apply to a NodePool with these labels."""
    return resolve_governance(installation.parsed_policies, Pool("", labels=labels))


def find_sample(client: DryRunClient, pool: str) -> Sample:
    """Return the largest of the NodePool's first nodes that is not being rotated or deleted.

    A node that noderotation protects or has closed, as after a return or a halt, is the last resort.
    """
    found = _claims_of(client, pool, SAMPLE_SIZE)
    claims = [(parse_api_object(parse_nodeclaim, "a NodeClaim", one), one) for one in found]
    claims.sort(key=lambda pair: -pair[0].allocatable.get("cpu", 0))
    kept = None
    for claim, claim_json in claims:
        if claim.deleting or claim.state is ClaimState.PENDING or not claim.node_name:
            continue
        if node_json := find(client, NODES.object_path(claim.node_name)):
            node = parse_named(parse_node, "Node", node_json)
            # The patch would omit a cordon or an annotation that the Node already has.
            if node.unschedulable or node.opted_out:
                continue
            sample = Sample(claim, claim_json, node, node_json)
            if not node.marked and not node.closed:
                return sample
            kept = kept or sample
    # The cluster has already admitted what noderotation has written on a node that it protects.
    if kept is not None:
        return kept
    raise CannotCheck(
        f"The NodePool {pool} has no node for a dry run.",
        "Run the command again when the NodePool has a node that is not cordoned, excluded or "
        "being rotated.",
    )


def _claims_of(client: DryRunClient, pool: str, most: int) -> list[Json]:
    return client.first(NODECLAIMS.collection_path(), most, labels=f"{names.NODEPOOL_LABEL}={pool}")
