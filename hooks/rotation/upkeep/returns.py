"""Keeps the NodePool's record of the moves that went back, and the Nodes that depend on moves.

The record outlasts the attempts. It delays the retries, raises the alert, and keeps ``do-not-disrupt`` on the
old Nodes, because consolidation would otherwise move the failed Pods again.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.model.decision import Upkeep
from hooks.rotation.model.moves import MoveState, Return, Returns
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.writes import ProtectNode, ReopenNode, Write
from hooks.rotation.policy.governance import GovernanceKind
from hooks.rotation.policy.schedule import storable_deadline
from hooks.rotation.state.records import to_annotation

_MAX_RETURNS: Final = 50
_MAX_WORKLOADS: Final = 50


def review_returns(view: View) -> Upkeep:
    """Return the changes that record new returns, forget obsolete ones, and protect their old Nodes."""
    policy = view.governance.policy
    stored = view.pool.returns
    # A typing error during the repair must neither end the alert nor expose the old node to consolidation.
    is_faulty = view.governance.kind in {GovernanceKind.INVALID, GovernanceKind.CONFLICT}
    if not is_faulty and (policy is None or not policy.move_first):
        return Upkeep({names.RETURNS: None} if stored.moves else {})
    returns = {(each.claim, each.at): each for each in stored.moves if _is_current(view, each)}
    returns |= {(each.claim, each.at): each for each in _returns_in_progress(view)}
    in_order = sorted(returns.values(), key=lambda each: (each.at, each.claim))
    current = Returns(tuple(in_order[-_MAX_RETURNS:]))
    if current == stored:
        return Upkeep(writes=_protect_old_nodes(view))
    return Upkeep({names.RETURNS: to_annotation(current) if current.moves else None})


def _is_current(view: View, entry: Return) -> bool:
    claim = view.claim_named(entry.claim)
    if claim is None or claim.deleting:
        return False
    # The change that failed has been taken back, so the node may not need a rotation for a long time.
    is_repaired = entry.drifted and not claim.drifted
    return not is_repaired or claim.move is not None


def _returns_in_progress(view: View) -> Iterator[Return]:
    for lane in view.pool.active_lanes:
        claim = view.claim_named(lane.anchor)
        move = None if claim is None or claim.deleting else claim.move
        if claim is not None and isinstance(move, MoveState) and move.returned is not None:
            failed = (each.key for each in move.workloads if each.failed_at is not None)
            yield Return(
                claim=claim.name,
                node=claim.node_name,
                at=move.returned,
                workloads=tuple(dict.fromkeys(failed))[:_MAX_WORKLOADS],
                cause=move.cause,
                expires=storable_deadline(claim, view.now),
                drifted=claim.drifted,
                faulty=move.successor if move.has_faulty_successor else "",
            )


def _protect_old_nodes(view: View) -> tuple[Write, ...]:
    """Return the writes that put ``do-not-disrupt`` back on old Nodes that have lost it."""
    protected = {node.name for node in view.obs.nodes if node.marked and node.do_not_disrupt}
    lost = {e.node: e.claim for e in view.pool.returns.moves if e.node not in protected}
    writes: tuple[Write, ...] = ()
    if lost:
        with suppress(ReadError):
            # The request can show a record that `noderotation resume` has removed.
            pool = view.reader.briefly().pool(view.pool.name)
            kept = (each for each in lost.items() if pool and pool.returns.keeps(*each))
            writes = tuple(ProtectNode(node, claim, cordon=False) for node, claim in kept)
    return writes


def reopen_after_moves(view: View) -> Upkeep:
    """Return the writes that reopen the Nodes that a move has closed, and no longer needs to keep closed.

    The move may belong to another NodePool, or may have ended in any way.
    """
    writes = []
    faulty = () if view.pool.deleting else {each.faulty for each in view.pool.returns.moves}
    for node in view.obs.nodes:
        if node.closed_for is not None and node.name not in faulty:
            with suppress(ReadError):
                if not _keeps_closed(view.reader.claim(node.closed_for), node):
                    writes.append(ReopenNode(node.name))
    return Upkeep(writes=tuple(writes))


def _keeps_closed(claim: Claim | None, node: Node) -> bool:
    if claim is None or claim.deleting or not claim.is_moving:
        return False
    return isinstance(claim.move, MoveState) and node.name in claim.move.closed
