"""Recognizes the Node conditions with which providers report that a Ready node is unfit for Pods."""

from __future__ import annotations

from typing import Final

from hooks.rotation.model.nodes import Node

UNHEALTHY_STATUS: Final = {
    # The repair policies of karpenter-provider-aws. The EKS node monitoring agent sets the conditions.
    "AcceleratedHardwareReady": "False",
    "ContainerRuntimeReady": "False",
    "KernelReady": "False",
    "NetworkingReady": "False",
    "StorageReady": "False",
    # The repair policies of karpenter-provider-azure.
    "kubernetes.azure.com/NodeHealthy": "False",
    "PreemptionScheduled": "True",
    # node-problem-detector.
    "ContainerRuntimeUnhealthy": "True",
    "FrequentContainerdRestart": "True",
    "FrequentKubeletRestart": "True",
    "KernelDeadlock": "True",
    "KubeletUnhealthy": "True",
    "ReadonlyFilesystem": "True",
    # Kubernetes. The matching taints come later, and some Pods tolerate them.
    "DiskPressure": "True",
    "MemoryPressure": "True",
    "NetworkUnavailable": "True",
    "PIDPressure": "True",
}
"""The status that means a fault, for each known type of condition."""


def health_problem(node: Node, old: Node | None) -> str:
    """Return a message that names the Node's faults, or "". Faults that ``old`` has too do not count."""
    # If every node has a fault, waiting for a node without it would only let the old node expire.
    shared = set(old.faults if old else ()) - {"PreemptionScheduled"}
    faults = [f"{kind}={UNHEALTHY_STATUS[kind]}" for kind in node.faults if kind not in shared]
    if not faults:
        return ""
    return (
        f"Node {node.name} reports {', '.join(faults)}, so noderotation does not drain onto it."
        " Check the Node's conditions and Events"
    )
