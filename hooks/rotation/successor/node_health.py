"""Recognizes the Node conditions with which providers report that a Ready node is unfit for Pods."""

import re
from typing import Final

from hooks.rotation.model.nodes import Node

_MUST_BE_TRUE: Final = frozenset(
    {
        # The repair policies of karpenter-provider-aws. The EKS node monitoring agent sets the conditions.
        "AcceleratedHardwareReady",
        "ContainerRuntimeReady",
        "KernelReady",
        "NetworkingReady",
        "StorageReady",
        # karpenter-provider-aws sets this one from EC2's reachability checks.
        "EC2StatusReady",
        # The repair policy of karpenter-provider-azure.
        "kubernetes.azure.com/NodeHealthy",
    }
)
"""The conditions whose status ``False`` is a fault. Others can be false because a feature is not in use."""
_FAULT: Final = re.compile(
    "Problem|Error|Fail|Fault|Unhealthy|Unavailable|Pressure|Missing|Inactive|Corrupt|Dead[Ll]ock"
    "|Flapping|Throttl|Frequent|Read[Oo]nly|Shutdown|Exhausted"
    "|(VMEvent|Preempt|Preemption|Terminate|Reboot|Redeploy)Scheduled"
)
"""The words by which a condition's type names a fault, as in Kubernetes and node-problem-detector."""
_NO_FAULT: Final = re.compile("(^|/)No[A-Z]|(Free|Ready|Healthy|Running|Enabled|Passed)$")
"""The words that give such a type the opposite meaning, as in ``NoErrors``."""


def reports_fault(kind: str, status: str) -> bool:
    """Return whether a Node condition with this type and status reports a fault."""
    if status == "True":
        return _FAULT.search(kind) is not None and _NO_FAULT.search(kind) is None
    return status == "False" and kind in _MUST_BE_TRUE


def health_problem(node: Node, old: Node | None) -> str:
    """Return a message that names the Node's faults, or "". Faults that ``old`` has too do not count."""
    # If every node has a fault, waiting for a node without it would only let the old node expire.
    shared = set(old.faults if old else ()) - {"PreemptionScheduled=True"}
    faults = [fault for fault in node.faults if fault not in shared]
    if not faults:
        return ""
    return (
        f"Node {node.name} reports {', '.join(faults)}, so noderotation does not drain onto it."
        " Check the Node's conditions and Events"
    )
