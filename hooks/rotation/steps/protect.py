"""Which Nodes a rotation marks, and which it has to unmark when it ends.

Leaves what a mark is, and whose, to :mod:`hooks.rotation.state.node_marks`.
"""

from __future__ import annotations

from hooks import names
from hooks.rotation.checks.guards import is_leaving
from hooks.rotation.checks.pre_delete import came_for, is_next_in_line
from hooks.rotation.context import GovernedRotation, Rotation, View
from hooks.rotation.model.decision import RESYNC
from hooks.rotation.model.durations import format_stamp
from hooks.rotation.model.objects import Node
from hooks.rotation.model.writes import Protect, Unprotect, Write
from hooks.rotation.state.annotations import Changes
from hooks.rotation.state.lanes import is_anothers
from hooks.rotation.state.node_marks import marked_for, protect_change
from hooks.rotation.successor.fit import Cause


def unprotect(view: View) -> tuple[Write, ...]:
    """Unfreezes every Node of this rotation: the related ones, the candidate's, the host's.

    The last two are unfrozen even when no label relates them: a rotation begun by the original Go
    controller has none.
    """
    anchor = view.pool.anchor
    if anchor is None:
        return ()
    nodes = list(view.marked_nodes(anchor))
    claim = view.claim
    if claim is not None:
        surge = view.seen(claim.surge_claim)
        if surge is None and claim.surge_claim:
            surge = view.reader.claim(claim.surge_claim)
        nodes += [c.node_name for c in (claim, surge) if c is not None and c.node_name]
    if view.pod is not None and view.pod.node_name:
        nodes.append(view.pod.node_name)
    return tuple(Unprotect(node, anchor) for node in dict.fromkeys(nodes))


def protect(
    rotation: Rotation, node: str, *, cordon: bool = False, avoid: str | None = None
) -> tuple[Write, ...]:
    """A freeze of the Node, unless the request already shows all of it."""
    claim = rotation.claim.name
    related = rotation.view.related(node)
    if not node or (
        related is not None and protect_change(related, claim, cordon=cordon, avoid=avoid) is None
    ):
        return ()
    return (Protect(node, claim, cordon=cordon, avoid=avoid),)


def protect_host(rotation: Rotation) -> tuple[Write, ...]:
    """A freeze of the placeholder's host, if it is one that may become the successor."""
    host = successor_node(rotation)
    return protect(rotation, host.name) if host is not None else ()


def successor_node(rotation: Rotation) -> Node | None:
    """The placeholder's host, unless that is the candidate's Node, leaving, or of another pool."""
    host = rotation.host
    if host is None or on_bad_host(rotation):
        return None
    return host if host.labels.get(names.NODEPOOL_LABEL) == rotation.pool.name else None


def on_bad_host(rotation: Rotation) -> bool:
    """Whether the placeholder is bound to a Node that can't be the successor for long."""
    pod = rotation.view.pod
    if pod is None or not pod.node_name:
        return False
    host = rotation.host
    if pod.node_name == rotation.claim.node_name or host is None or host.avoided:
        return True
    return is_anothers(rotation.pool, host) or is_leaving(host, rotation.view.claim_of(host))


def ruled_out(rotation: GovernedRotation) -> Protect | None:
    """The mark for a host that isn't worth waiting for; the next placeholder keeps off it.

    A new node is given up once in an attempt, or a fault that all have would bring one after another.
    """
    view, claim, host = rotation.view, rotation.claim, successor_node(rotation)
    owner = None if host is None else view.claim_of(host)
    if host is None or owner is None:
        return None
    cause: Cause | None = Cause.DUE
    if not is_next_in_line(rotation.policy, view.pool, owner, claim, view.now):
        cause = rotation.objection.cause if rotation.objection else None
    before = (view.claim_of(n) for n in view.obs.nodes if n.avoided and marked_for(n, claim.name))
    last_chance = any(other is not None and came_for(other, claim) for other in before)
    if cause is None or (came_for(owner, claim) and (cause is Cause.UNPREPARED or last_chance)):
        return None
    return Protect(host.name, claim.name, cordon=False, avoid=cause.value)


def name_successor(rotation: Rotation) -> dict[str, str | None]:
    """The candidate's ``surge-claim``, as soon as the placeholder's host is known."""
    host = successor_node(rotation)
    owner = rotation.view.claim_of(host) if host is not None else None
    claim = rotation.claim
    if owner is None or owner.name in {claim.name, claim.surge_claim}:
        return {}
    return {names.SURGE_CLAIM: owner.name}


def note_freeze(rotation: Rotation) -> Changes:
    """The claim's word that a freeze costs its attempt time: one that is removed leaves no other."""
    began = rotation.started_at
    if began is None or not rotation.view.frozen or rotation.claim.was_frozen:
        return {}
    return {names.FROZEN_ATTEMPT: format_stamp(began)} if rotation.now - began >= RESYNC else {}
