"""Inspects the Node of a Pod that is being evicted.

The functions find out whether the cloud provider is about to terminate the Node, which leaves no time to
start a replacement Pod. They also find out whether the replacement could be scheduled on the same
draining Node.
"""

from typing import Final

from hooks import names
from hooks.drain.model import Deployment, Node, Pod
from hooks.rotation.model.nodes import Taint

CORDON: Final = Taint("node.kubernetes.io/unschedulable")
SPOT_INTERRUPTED: Final = "SpotInterrupted"
"""The reason of the Event that Karpenter emits for a Node that has received a spot interruption.

The Event is needed because the Node object does not show why it is being drained.
"""

_DRAIN_TAINT_KEYS: Final = frozenset(
    {CORDON.key, names.DISRUPTED_TAINT, names.REBOOTING_TAINT, names.AUTOSCALER_DELETION_TAINT}
)
_INTERRUPTION_TAINT_KEYS: Final = frozenset(
    {"aws-node-termination-handler/spot-itn", "cloud.google.com/impending-node-termination"}
)


def may_be_interrupted(node: Node) -> bool:
    """Return whether a spot interruption is plausible: the Node is spot and is being drained or deleted."""
    # Only for such a Node is it worth listing Events to look for a spot interruption.
    return node.spot and is_leaving(node)


def is_leaving(node: Node) -> bool:
    """Return whether the Node is cordoned, tainted for a drain, or being deleted."""
    return node.deleting or _is_draining(node)


def is_interrupted(node: Node) -> bool:
    """Return whether an Event or a taint shows that the cloud provider is about to terminate the Node."""
    # Such a machine stops within minutes, regardless of the termination grace periods of its Pods.
    return node.interrupted or any(taint.key in _INTERRUPTION_TAINT_KEYS for taint in node.taints)


def can_schedule_on_draining_node(deployment: Deployment, pod: Pod, node: Node) -> bool:
    """Return whether the Node is being drained and a replacement for the Pod could still be placed on it."""
    blocking_taints = (taint for taint in node.taints if taint.effect != "PreferNoSchedule")
    return _is_draining(node) and (
        # A template that sets nodeName bypasses the scheduler. Otherwise, the Pod must tolerate every
        # taint that blocks scheduling.
        deployment.pinned
        or all(
            any(each.covers(taint.key, taint.effect, taint.value) for each in pod.tolerations)
            for taint in blocking_taints
        )
    )


def scheduling_advice(deployment: Deployment) -> str:
    """Return advice on how to change the Deployment so that its new Pods stay off a draining Node."""
    if deployment.pinned:
        return "Remove spec.template.spec.nodeName from the Deployment."
    return "Limit spec.template.spec.tolerations to the taints that the Pod must tolerate."


def _is_draining(node: Node) -> bool:
    return any(taint.key in _DRAIN_TAINT_KEYS for taint in node.taints)
