"""Cleans up the annotations and labels that noderotation set for a rotation that no longer exists.

Every NodePool sync does this cleanup. Leftover annotations and labels are removed from Nodes. A NodeClaim
that is still annotated as being rotated is marked as failed.
"""

from collections.abc import Iterable, Sequence

from hooks.rotation.model.decision import LogLine, Upkeep
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import PatchClaim, UndoRestarts, UnprotectNode, Write
from hooks.rotation.state.annotations import record_attempt_end
from hooks.rotation.state.node_marks import marked_for, unprotect_change
from hooks.rotation.state.records import protecting_claims


def is_orphaned_claim(claim: Claim, lanes: Iterable[Lane]) -> bool:
    """Return whether the NodeClaim is annotated as being rotated, although no lane is rotating it."""
    # The states `failed` and `expired` do not count, because they are meant to remain after a rotation.
    in_progress = claim.state in {ClaimState.PENDING, ClaimState.DRAINING} or claim.has_begun_move
    # A NodeClaim that is being deleted is left to Karpenter.
    if not in_progress or claim.deleting:
        return False
    return not any(lane.is_rotating(claim.name, claim.uid) for lane in lanes)


def plan_orphan_cleanup(obs: Observation, reader: Reader) -> Upkeep:
    """Return the patches and log lines that clean up after rotations that the NodePool no longer records."""
    nodes = [node for node in obs.nodes if _has_orphaned_markers((obs.pool,), node)]
    annotated = (claim for claim in obs.claims if claim.state or claim.move)
    claims = [claim for claim in annotated if is_orphaned_claim(claim, obs.pool.lanes)]
    if not nodes and not claims:
        return Upkeep()
    # The objects come from Metacontroller's request, which may be stale. Read the NodePools from the API
    # server to confirm that the rotation no longer exists. A Node can be another NodePool's successor.
    pools = reader.pools()
    current_pool = next((pool for pool in pools if pool.name == obs.pool.name), None)
    if current_pool is None:
        return Upkeep()
    writes: list[Write] = [
        UnprotectNode(node.name, node.surge_for or "", keep=_is_kept(pools, node))
        for node in nodes
        if _has_orphaned_markers(pools, node)
    ]
    orphaned = [claim for claim in claims if is_orphaned_claim(claim, current_pool.lanes)]
    failed = record_attempt_end(ClaimState.FAILED, obs.now)
    # The request alone must not name the Node whose restarts are undone.
    moved = (reader.claim(claim.name) for claim in orphaned if claim.has_begun_move)
    writes += (UndoRestarts(c.node_name, obs.now) for c in moved if c and c.has_begun_move)
    writes += [PatchClaim.of(obs.pool, claim, failed, anchored=False) for claim in orphaned]
    # Nodes are cleaned up without a log line. Each NodeClaim is logged as a warning, because noderotation
    # never leaves a NodeClaim in this state, even if it crashes.
    return Upkeep(writes=tuple(writes), reports=tuple(map(_orphaned_claim_report, orphaned)))


def _has_orphaned_markers(pools: Sequence[Pool], node: Node) -> bool:
    protecting = (claim for pool in pools for claim in protecting_claims(pool))
    if not node.marked or any(marked_for(node, claim) for claim in protecting):
        return False
    return unprotect_change(node, keep=_is_kept(pools, node)) is not None


def _is_kept(pools: Sequence[Pool], node: Node) -> bool:
    return any(p.returns.keeps(node.name, node.surge_for) and not p.deleting for p in pools)


def _orphaned_claim_report(claim: Claim) -> LogLine:
    fields = (
        ("nodeclaim", claim.name),
        ("reason", Reason.ANCHOR_ELSEWHERE.value),
        ("state", str(claim.state)),
    )
    return LogLine("forgotten attempt failed", fields, warning=True)
