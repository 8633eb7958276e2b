"""Computes the changes that close a Node to new Pods, and the changes that reopen it.

A closed Node has a NoSchedule taint, a label that puts the Node into Metacontroller's requests, and an
annotation with the time of the closing. One patch sets all three, and one patch removes them. A Node that
is closed for Jobs also has ``do-not-disrupt``, because Karpenter consolidates a node that thins out.
"""

from datetime import datetime

from hooks import names
from hooks.rotation.model.closing import Closing, Purpose
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.nodes import Node
from hooks.rotation.state.node_marks import NodeChange, do_not_disrupt_change


def close_change(node: Node, now: datetime, why: Closing) -> NodeChange | None:
    """Return the changes that close the Node, or None if it needs none."""
    protection = _protection(node, wanted=True) if why.purpose is Purpose.JOBS else {}
    # A Node that has lost its label is missing from the sync requests, so nothing would ever reopen it.
    if closed_since(node) is not None:
        return NodeChange(protection) if protection else None
    annotations = {names.CLOSED_AT: format_timestamp(now), **protection}
    if why.claim:
        annotations[names.CLOSED_FOR] = why.claim
    return NodeChange(annotations, {names.CLOSED: names.TRUE}, closed=True)


def reopen_change(node: Node) -> NodeChange | None:
    """Return the changes that reopen the Node, or None if the Node is open."""
    if not node.closed:
        return None
    annotations = {names.CLOSED_AT: None, **_protection(node, wanted=False)}
    if node.closed_for is not None:
        annotations[names.CLOSED_FOR] = None
    return NodeChange(annotations, {names.CLOSED: None}, closed=False)


def _protection(node: Node, *, wanted: bool) -> dict[str, str | None]:
    # A Node that takes part in a rotation stays protected until that rotation ends.
    return {} if node.surge_for is not None else do_not_disrupt_change(node, wanted=wanted)


def closed_since(node: Node) -> datetime | None:
    """Return when the Node was closed, or None if its taint, label or annotation is missing or invalid."""
    complete = names.CLOSED in node.labels and any(t.key == names.CLOSED for t in node.taints)
    return node.closed_at if complete and isinstance(node.closed_at, datetime) else None
