"""Builds the Events that report that a Node was closed to new Pods, or is reopened."""

from collections.abc import Iterator, Mapping
from datetime import datetime

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.model.closing import Closing, Purpose
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import EVENT_REPEAT_PERIOD, event_about, event_name
from hooks.rotation.state.closed_nodes import closed_since


def closed_events(view: View, closed: Mapping[str, Closing]) -> Iterator[EmitEvent]:
    """Yield a NodeClosed Event for each recently closed Node that stays closed."""
    for node in (node for node in view.obs.nodes if node.name in closed):
        # The Events of a move or of healing explain its taints.
        is_explained = node.closed_for is not None or closed[node.name].purpose is Purpose.REPAIR
        since = None if is_explained else closed_since(node)
        claim = view.claim_of(node) if since and view.now - since <= EVENT_REPEAT_PERIOD else None
        if claim is not None:
            purpose = "so that its Jobs can finish before its rotation"
            if closed[node.name].purpose is Purpose.HALT:
                purpose = (
                    "because it appears to be faulty. The Node is reopened when the halt ends, unless"
                    " noderotation has evicted a dead Pod from it"
                )
            note = (
                f"Node {node.name} is closed to new Pods with the taint {names.CLOSED}:NoSchedule,"
                f" {purpose}."
            )
            yield _event(claim, node, names.NODE_CLOSED, note, view.now)


def reopened_event(claim: Claim, node: Node, why: str, now: datetime) -> EmitEvent:
    """Return the NodeReopened Event. ``why`` is a clause that follows "because"."""
    note = f"noderotation is reopening Node {node.name} to new Pods, because {why}."
    return _event(claim, node, names.NODE_REOPENED, note, now)


def _event(claim: Claim, node: Node, reason: str, note: str, now: datetime) -> EmitEvent:
    # The time of the closing is stored on the Node, so each closing gets one Event of each reason.
    return event_about(claim, event_name(claim.uid, reason, str(node.closed_at)), reason, note, now)
