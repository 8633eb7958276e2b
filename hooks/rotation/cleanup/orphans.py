"""Orphaned markers: annotations and labels for a NodeClaim that no lane is rotating.

Every sync removes them. Markers on Nodes are removed silently. A NodeClaim that is marked as failed
for this reason is logged, because no crash leads to that state.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from hooks.rotation.model.decision import Report
from hooks.rotation.model.objects import Claim, ClaimState, Node, Observation, Pool
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import PatchClaim, Unprotect, Write
from hooks.rotation.state.annotations import attempt_over
from hooks.rotation.state.lanes import lanes_of, names_claim
from hooks.rotation.state.node_marks import marked_for


def is_forgotten(claim: Claim, pools: Sequence[Pool]) -> bool:
    """Whether a claim looks in flight although no anchor names it.

    A failed or expired one keeps its annotations, and one that is being deleted is Karpenter's.
    """
    in_flight = claim.state in {ClaimState.PENDING, ClaimState.DRAINING}
    if not in_flight or claim.deleting:
        return False
    return not any(names_claim(pool, claim.name, claim.uid) for pool in pools)


@dataclass(frozen=True, slots=True)
class Strays:
    """What undoes the marks of dead rotations, and the lines that tell of it."""

    writes: tuple[Write, ...] = ()
    reports: tuple[Report, ...] = ()


def find_strays(obs: Observation, reader: Reader) -> Strays:
    """Look for them in the request, and judge them by the anchor as it is live."""
    nodes = [node for node in obs.nodes if _is_stray(obs.pool, node)]
    claims = [
        claim for claim in obs.claims if claim.state and is_forgotten(claim, lanes_of(obs.pool))
    ]
    if not nodes and not claims:
        return Strays()
    live = reader.pool(obs.pool.name)
    if live is None:
        return Strays()
    writes: list[Write] = [
        Unprotect(node.name, node.surge_for or "") for node in nodes if _is_stray(live, node)
    ]
    forgotten = [claim for claim in claims if is_forgotten(claim, lanes_of(live))]
    over = attempt_over(ClaimState.FAILED, obs.now)
    writes += [PatchClaim.of(obs.pool, claim, over, anchored=False) for claim in forgotten]
    return Strays(tuple(writes), tuple(_told(claim) for claim in forgotten))


def _is_stray(pool: Pool, node: Node) -> bool:
    return node.marked and not any(
        e.anchor and marked_for(node, e.anchor) for e in (pool, *pool.siblings)
    )


def _told(claim: Claim) -> Report:
    fields = (
        ("nodeclaim", claim.name),
        ("reason", Reason.ANCHOR_ELSEWHERE.value),
        ("state", str(claim.state)),
    )
    return Report("forgotten attempt failed", fields, warning=True)
