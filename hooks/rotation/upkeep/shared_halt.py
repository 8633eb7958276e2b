"""Extends a halt to the NodePool of the failed successor, if that is not the old node's NodePool.

Only that NodePool's own syncs can close its faulty nodes, replace them in a trial, and see the repair. The
old node's NodePool stays halted for as long, because the two often have the same machine image.
"""

from __future__ import annotations

from dataclasses import replace

from hooks.rotation.context import View
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.records import FailedRotations
from hooks.rotation.model.writes import ProtectNode
from hooks.rotation.policy.governance import resolve_governance
from hooks.rotation.state.halt import halt_of
from hooks.rotation.state.lanes import is_marked_by_another_pool


def halt_from_another_pool(view: View, policy: Policy) -> FailedRotations | None:
    """Return the halt that a node of this NodePool has caused in another NodePool, if there is a new one."""
    if not any(is_marked_by_another_pool(view.pool, node) for node in view.obs.nodes):
        return None
    for other in view.reader.pools():
        its_policy = resolve_governance(view.obs.policies, other.labels).policy
        halt = None if its_policy is None else halt_of(other, its_policy)
        if halt is not None and halt.move.pool == view.pool.name and not halt.is_shared:
            count = max(halt.count, policy.safety.failure_threshold)
            return replace(halt, count=count, move=replace(halt.move, pool=""), trial="", faulty=())
    return None


def is_halted(other: View) -> bool | None:
    """Return whether the NodePool is halted, or None if it has no policy under which it could be."""
    policy = other.governance.policy
    if policy is None or not policy.safety.enforce:
        return None
    return halt_of(other.pool, policy) is not None


def call_attention(other: View, halt: FailedRotations) -> tuple[ProtectNode, ...]:
    """Return the write that makes the successor's NodePool look at the halt.

    That NodePool reads the others only if one of its Nodes has their markers, and then removes these.
    """
    successor = halt.move.successor
    known = other.node_named(successor)
    if known is not None and known.marked:
        return ()
    if not any(claim.node_name == successor and not claim.deleting for claim in other.obs.claims):
        return ()
    return (ProtectNode(successor, halt.move.claim, cordon=False),)
