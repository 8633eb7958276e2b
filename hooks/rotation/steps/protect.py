"""Choose the Nodes that a rotation protects from Karpenter, and the Nodes to release when it ends.

Protecting a Node means setting ``karpenter.sh/do-not-disrupt`` and noderotation's own markers on it.
:mod:`hooks.rotation.state.node_marks` defines those annotations and labels, and distinguishes them from
the user's. This module also judges whether the placeholder Pod's Node can be the successor node.
"""

from __future__ import annotations

from hooks import names
from hooks.rotation.checks.guards import is_being_removed
from hooks.rotation.checks.pre_delete import created_during_attempt, is_successor_due
from hooks.rotation.context import GovernedRotation, Rotation, View
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.objects import Node
from hooks.rotation.model.writes import ProtectNode, UnprotectNode, Write
from hooks.rotation.state.annotations import Changes
from hooks.rotation.state.lanes import belongs_to_other_lane
from hooks.rotation.state.node_marks import marked_for, protect_change
from hooks.rotation.successor.node_fit import AvoidReason


def unprotect(view: View) -> tuple[Write, ...]:
    """Return the writes that remove noderotation's protection and cordon from the rotation's Nodes.

    These are the Nodes marked for the rotation, the old node, the successor node and the placeholder Pod's
    Node. The last three are included even without a ``surge-for`` label, because a rotation that the
    original Go controller started has no such labels.
    """
    anchor = view.pool.anchor
    if anchor is None:
        return ()
    nodes = list(view.marked_nodes(anchor))
    claim = view.claim
    if claim is not None:
        successor = view.claim_named(claim.surge_claim)
        if successor is None and claim.surge_claim:
            successor = view.reader.claim(claim.surge_claim)
        nodes += [c.node_name for c in (claim, successor) if c is not None and c.node_name]
    if view.pod is not None and view.pod.node_name:
        nodes.append(view.pod.node_name)
    return tuple(UnprotectNode(node, anchor) for node in dict.fromkeys(nodes))


def protect(
    rotation: Rotation, node: str, *, cordon: bool = False, avoid: str | None = None
) -> tuple[Write, ...]:
    """Return the write that protects a Node from disruption by Karpenter during the rotation.

    ``cordon`` also cordons the Node. ``avoid`` is the value of a label that keeps placeholder Pods off the
    Node. The result is empty if ``node`` is empty or the sync request shows that nothing would change.
    """
    claim = rotation.claim.name
    related = rotation.view.node_named(node)
    if not node or (
        related is not None and protect_change(related, claim, cordon=cordon, avoid=avoid) is None
    ):
        return ()
    return (ProtectNode(node, claim, cordon=cordon, avoid=avoid),)


def protect_successor(rotation: Rotation) -> tuple[Write, ...]:
    """Return the write that protects the placeholder Pod's Node, if that Node can be the successor."""
    host = successor_node(rotation)
    return protect(rotation, host.name) if host is not None else ()


def successor_node(rotation: Rotation) -> Node | None:
    """Return the placeholder Pod's Node if that Node can be the successor, or None otherwise.

    The Node must belong to the same NodePool, and :func:`placeholder_is_on_unusable_node` must not reject it.
    """
    host = rotation.host
    if host is None or placeholder_is_on_unusable_node(rotation):
        return None
    return host if host.labels.get(names.NODEPOOL_LABEL) == rotation.pool.name else None


def placeholder_is_on_unusable_node(rotation: Rotation) -> bool:
    """Return whether the placeholder Pod is bound to a Node that cannot replace the old node.

    Such a Node is the old node itself, is gone or being removed, has the ``avoid`` label, or belongs to
    another rotation.
    """
    pod = rotation.view.pod
    if pod is None or not pod.node_name:
        return False
    host = rotation.host
    if pod.node_name == rotation.claim.node_name or host is None or host.avoided:
        return True
    return belongs_to_other_lane(rotation.pool, host) or is_being_removed(
        host, rotation.view.claim_of(host)
    )


def reject_unsuitable_successor(rotation: GovernedRotation) -> ProtectNode | None:
    """Return the write that labels the placeholder Pod's Node as unsuitable, or None to keep that Node.

    A Node is unsuitable if it is due for rotation itself, or if the old node's Pods do not fit on it. The
    ``avoid`` label keeps the next placeholder Pod off the Node.

    A newly provisioned Node is kept while it may still be starting up. An attempt also rejects at most one
    new Node. Otherwise a fault that all new Nodes share would make Karpenter provision one after another.
    """
    view, claim, host = rotation.view, rotation.claim, successor_node(rotation)
    owner = None if host is None else view.claim_of(host)
    if host is None or owner is None:
        return None
    cause: AvoidReason | None = AvoidReason.DUE
    if not is_successor_due(rotation.policy, view.pool, owner, claim, view.now):
        cause = rotation.objection.cause if rotation.objection else None
    rejected = (view.claim_of(n) for n in view.obs.nodes if n.avoided and marked_for(n, claim.name))
    rejected_new_node = any(
        other is not None and created_during_attempt(other, claim) for other in rejected
    )
    if cause is None or (
        created_during_attempt(owner, claim)
        and (cause is AvoidReason.UNPREPARED or rejected_new_node)
    ):
        return None
    return ProtectNode(host.name, claim.name, cordon=False, avoid=cause.value)


def record_successor(rotation: Rotation) -> dict[str, str | None]:
    """Return the annotation change that records the successor in the old NodeClaim's ``surge-claim``.

    The result is empty if the successor's NodeClaim is not known yet or is already recorded.
    """
    host = successor_node(rotation)
    owner = rotation.view.claim_of(host) if host is not None else None
    claim = rotation.claim
    if owner is None or owner.name in {claim.name, claim.surge_claim}:
        return {}
    return {names.SURGE_CLAIM: owner.name}


def record_freeze(rotation: Rotation) -> Changes:
    """Return the NodeClaim annotation change that records that a NodePool freeze delayed this attempt.

    A timeout of such an attempt is not a failure. The record is needed because the user may remove the
    ``freeze`` annotation, which leaves no other trace. The result is empty if the NodePool is not frozen,
    the freeze is already recorded, or the attempt is in its first minute.
    """
    started_at = rotation.started_at
    if started_at is None or not rotation.view.frozen or rotation.claim.was_frozen:
        return {}
    return (
        {names.FROZEN_ATTEMPT: format_timestamp(started_at)}
        if rotation.now - started_at >= DEFAULT_RESYNC_DELAY
        else {}
    )
