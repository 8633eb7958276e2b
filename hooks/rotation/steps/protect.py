"""Protect the old and the new node from Karpenter during a rotation, and remove the protection afterwards.

Protecting a Node means setting ``karpenter.sh/do-not-disrupt`` on it.
:mod:`hooks.rotation.state.node_marks` tracks which changes were made by noderotation and which by the user.

This module also checks whether the Node that runs the placeholder Pod can replace the old node.
"""

from hooks import names
from hooks.rotation.checks.may_write.pre_delete import (
    created_during_attempt,
    is_successor_due,
    successors_timetable,
)
from hooks.rotation.context import GovernedRotation, Rotation, View
from hooks.rotation.model.decision import DEFAULT_RESYNC_DELAY
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.writes import ProtectNode, UnprotectNode, Write
from hooks.rotation.move.ties import tied_pods
from hooks.rotation.state.annotations import Changes
from hooks.rotation.state.lanes import belongs_to_other_rotation
from hooks.rotation.state.node_marks import marked_for, protect_change
from hooks.rotation.successor.node_fit import AvoidReason


def unprotect(view: View) -> tuple[UnprotectNode, ...]:
    """Return the writes that remove noderotation's ``do-not-disrupt`` and cordon from a rotation's Nodes."""
    anchor = view.lane.anchor
    if anchor is None:
        return ()
    # Cover every Node that has the rotation's `surge-for` label. Also cover the old node, the new node and
    # the placeholder Pod's Node without that label: the Go controller that preceded noderotation did not
    # set the label, and may have started the rotation.
    nodes = [node.name for node in view.obs.all_nodes if marked_for(node, anchor)]
    claim = view.claim
    if claim is not None:
        successor = view.claim_named(claim.surge_claim)
        if successor is None and claim.surge_claim:
            successor = view.reader.claim(claim.surge_claim)
        nodes += [c.node_name for c in (claim, successor) if c is not None]
    if view.pod is not None:
        nodes.append(view.pod.node_name)
    returns = view.pool.returns
    return tuple(
        UnprotectNode(node, anchor, keep=returns.keeps(node, anchor) and not view.pool.deleting)
        for node in dict.fromkeys(nodes)
        if node
    )


def release(rotation: Rotation, cleanup: tuple[Write, ...] = ()) -> tuple[Write, ...]:
    """Return the writes that check that the request is current, do ``cleanup``, and unprotect the Nodes."""
    return (rotation.claim_precondition(), *cleanup, *unprotect(rotation.view))


def protect(
    rotation: Rotation, node: str, *, cordon: bool = False, avoid: str | None = None
) -> tuple[Write, ...]:
    """Return the update that sets ``do-not-disrupt`` on the Node ``node``, or ``()`` if none is needed.

    If ``cordon`` is true, the update also cordons the Node. ``avoid`` is a reason to keep placeholder Pods
    off the Node, which the update stores in the Node's ``avoid`` label.
    """
    claim = rotation.claim.name
    shown = rotation.view.shown_node(node)
    if not node or protect_change(shown, claim, cordon=cordon, avoid=avoid) is None:
        return ()
    return (ProtectNode(node, claim, cordon=cordon, avoid=avoid),)


def protect_successor(rotation: Rotation) -> tuple[Write, ...]:
    """Return the write that keeps Karpenter from disrupting the new node.

    The result is empty if there is no suitable new node yet, or if the new node is already protected.
    """
    host = successor_node(rotation)
    return protect(rotation, host.name) if host is not None else ()


def successor_node(rotation: Rotation) -> Node | None:
    """Return the placeholder Pod's Node if that Node can replace the old node, or else None."""
    host = rotation.host
    if host is None or placeholder_is_on_unusable_node(rotation):
        return None
    return host if host.pool in rotation.view.open_pools else None


def placeholder_is_on_unusable_node(rotation: Rotation) -> bool:
    """Return whether the placeholder Pod is bound to a Node that cannot replace the old node."""
    pod = rotation.view.pod
    if pod is None or not pod.node_name:
        return False
    host = rotation.host
    # The Node is the old node itself, is gone, or has the `avoid` label, which noderotation sets to keep
    # placeholder Pods off a Node.
    if pod.node_name == rotation.claim.node_name or host is None or host.avoided:
        return True
    # The Node's NodePool has been frozen, halted or deselected since the Pod was created.
    if host.pool not in rotation.view.open_pools and names.NODEPOOL_LABEL not in pod.node_selector:
        return True
    # A reboot counts only while its taint is set. Otherwise each new Pod would return to the same Node.
    return (
        host.rebooting
        or belongs_to_other_rotation(rotation.reader, rotation.pool, rotation.lane, host)
        or host.is_being_removed(rotation.view.claim_of(host))
    )


def reject_unsuitable_successor(rotation: GovernedRotation) -> ProtectNode | None:
    """Return an update that labels the new Node as unusable, or None if the rotation keeps that Node.

    For example, the new Node is unusable if it is due for rotation itself, or if the old node's Pods do not
    fit on it. The label keeps placeholder Pods off the Node.
    """
    view = rotation.view
    claim = rotation.claim
    host = successor_node(rotation)
    owner = rotation.host_claim
    if host is None or owner is None:
        return None
    cause: AvoidReason | None = AvoidReason.DUE
    soon_ahead = rotation.planning.soon_ahead
    pool = view.obs.of_pool(owner.pool).pool
    timetable = successors_timetable(pool, view.obs.policies, rotation.policy, view.now)
    if not is_successor_due(timetable, owner, claim, view.now, soon_ahead):
        cause = rotation.objection.cause if rotation.objection else None
    rejected_new_node = bool(rotation.were_launched(rotation.rejected_nodes))
    # A Node that was provisioned during this attempt is kept while it may still be starting up. An attempt
    # also rejects at most one such Node. Otherwise a fault that all new Nodes share would make Karpenter
    # provision one after another.
    if cause is None or (
        created_during_attempt(owner, claim)
        and (cause in {AvoidReason.UNPREPARED, AvoidReason.UNHEALTHY} or rejected_new_node)
    ):
        return None
    # The scheduler ignores health conditions, and would move the evicted Pods to the Node's free capacity.
    # It would also put the first of several tied Pods there, and leave the others without a node.
    pods = rotation.reader.pods_on(claim.node_name)
    cordon = cause is AvoidReason.UNHEALTHY or bool(tied_pods(rotation.reader, pods))
    return ProtectNode(host.name, claim.name, cordon=cordon, avoid=cause.value)


def record_successor(rotation: Rotation) -> dict[str, str | None]:
    """Return the annotation that records the name of the new NodeClaim on the old NodeClaim.

    The result is empty if the new NodeClaim is not known yet or is already recorded.
    """
    claim = rotation.claim
    successor = rotation.successor
    if successor_node(rotation) is None or successor in {None, claim.name, claim.surge_claim}:
        return {}
    return {names.SURGE_CLAIM: successor}


def record_freeze(rotation: Rotation) -> Changes:
    """Return an annotation for the old NodeClaim that records that a freeze or a hold paused this attempt.

    Return an empty dict if the NodePool is not paused, or if the pause is already recorded.
    """
    # If a paused attempt times out, the timeout is not a failure. The record is needed because a hold, or a
    # `freeze` annotation that the user has removed, leaves no other trace.
    started_at = rotation.began
    if not rotation.view.is_paused or rotation.claim.was_frozen:
        return {}
    # A pause in the first minute of the attempt is not recorded.
    is_late = rotation.now - started_at >= DEFAULT_RESYNC_DELAY
    return {names.FROZEN_ATTEMPT: format_timestamp(started_at)} if is_late else {}
