"""Decides whether a node revision is proven, which means that it has been seen to run workloads.

A revision is a NodeClaim's image together with the hashes of its NodePool and its node class. It is proven
when a Ready node of that revision has run a healthy workload Pod for ``canarySoak``. The proof is
read from the cluster each time, and is not stored. A Drifted node proves nothing, because it can differ from
a new node in what no hash covers, such as its security groups, subnets or Kubernetes version.
"""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks.rotation.health.controllers import ready_pods_to_move, runs_rotations
from hooks.rotation.health.soak import soak_end
from hooks.rotation.health.verdict import Terms, judge
from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader, is_ready_node
from hooks.rotation.model.records import Revision

_NODES_TO_READ: Final = 4
"""How many of the oldest nodes, and how many of the newest, are read in search of a proof."""


def expected_revision(obs: Observation) -> Revision | None:
    """Return the revision that the NodePool's next node will probably have, or None if no node has it yet."""
    template = obs.pool.template_hash
    current = (
        claim
        for claim in obs.claims
        if claim.shows_next_revision
        and (not template or claim.revision.nodepool_hash in {"", template})
    )
    newest = max(current, key=lambda claim: (claim.created, claim.name), default=None)
    return None if newest is None else newest.revision


def proven_at(
    reader: Reader,
    claims: Iterable[Claim],
    revision: Revision | None,
    safety: Safety,
    now: datetime,
    *,
    first: str = "",
    counts_own_pods: bool = True,
) -> datetime | None:
    """Return when the revision was or will be proven, or None if none of its nodes has a healthy Pod.

    The NodeClaim named ``first`` is examined first. Name one whose Pods the sync has read already.
    Without ``counts_own_pods``, the Pods of Metacontroller and noderotation prove nothing.
    """
    nodes = sorted(
        (c for c in claims if c.revision.is_like(revision) and c.is_current),
        key=lambda claim: (claim.name != first, claim.created, claim.name),
    )
    earliest = NEVER
    for claim in (*nodes[:_NODES_TO_READ], *nodes[_NODES_TO_READ:][-_NODES_TO_READ:]):
        pods = reader.pods_on(claim.node_name) if is_ready_node(reader, claim.node_name) else ()
        for pod in ready_pods_to_move(pods):
            if not counts_own_pods and runs_rotations(pod):
                continue
            verdict = judge(pod, now, Terms(safety.recovery_timeout))
            # No single Pod of a CI or batch node may last as long as the soak, so the node's age counts.
            if pod.runs_to_completion or pod.ready_since == ALWAYS:
                verdict = replace(verdict, since=claim.created)
            earliest = min(earliest, soak_end((verdict,), safety.canary_soak))
        if earliest <= now:
            break
    return earliest if earliest < NEVER else None


def is_proven(
    reader: Reader, claims: Iterable[Claim], revision: Revision | None, safety: Safety, at: datetime
) -> bool:
    """Return whether the revision is proven by the time ``at``."""
    proof = proven_at(reader, claims, revision, safety, at)
    return proof is not None and proof <= at


def claim_of_node(reader: Reader, node: Node | None) -> Claim | None:
    """Return the NodeClaim that owns the Node, or None if either does not exist."""
    return reader.claim(node.owner_claim) if node is not None and node.owner_claim else None


def revision_of(reader: Reader, node: Node | None) -> Revision | None:
    """Return the revision of the Node's NodeClaim, or None if the Node or its NodeClaim does not exist."""
    owner = claim_of_node(reader, node)
    return None if owner is None else owner.revision
