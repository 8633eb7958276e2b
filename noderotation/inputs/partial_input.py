"""Notice input files that contain only a part of a cluster, such as a dump that was made without ``-A``.

A forecast of such a part looks better than the truth, because a Pod that is missing causes no finding.
:mod:`noderotation.inputs.snapshot` writes the notes about a kind of object that is missing altogether.
"""

from __future__ import annotations

from collections.abc import Iterator

from forecast.model.fleet import Fleet
from forecast.wording import counted
from hooks import names
from hooks.rotation.checks.drain_blockers import join_first


def partial_input_notes(fleet: Fleet) -> Iterator[str]:
    """Yield a note for each sign that the files lack some of the cluster's Pods, Nodes or NodeClaims."""
    if fleet.claims:
        yield from _pod_notes(fleet)
        yield from _node_notes(fleet)


def _pod_notes(fleet: Fleet) -> Iterator[str]:
    pods = [pod for on_node in fleet.pods.values() for pod in on_node]
    namespaces = {pod.namespace for pod in pods}
    # Only the API server sets UIDs. A handwritten file contains the Pods that its author cares about.
    dumped = any(pod.uid for pod in pods) or any(node.uid for node in fleet.nodes.values())
    with_ready_pods = {
        *(budget.namespace for budget in fleet.disruption_budgets if budget.enough_healthy),
        *(namespace for (namespace, _, _), each in fleet.controllers.items() if each.ready),
    }
    if not pods:
        if dumped and not with_ready_pods:
            yield "If you asked kubectl for Pods, add -A to get the Pods of all namespaces."
    elif dumped and len(namespaces) == 1:
        yield (
            f"All Pods in the input are in the namespace {pods[0].namespace}. If you ran kubectl "
            "without -A, the Pods and PodDisruptionBudgets of other namespaces are missing, and so "
            "are the warnings about them. Export the objects again with -A."
        )
    elif lacking := sorted(with_ready_pods - namespaces):
        yield (
            f"The input contains no Pods of {counted(len(lacking), 'namespace')} "
            f"({join_first(lacking)}) in which a controller or PodDisruptionBudget counts running Pods. "
            "The warnings about those Pods are missing. Export the Pods with -A."
        )


def _node_notes(fleet: Fleet) -> Iterator[str]:
    claims = fleet.claims.values()
    without_node = [
        claim.name
        for claim in claims
        if claim.ready and not claim.deleting and claim.node_name not in fleet.nodes
    ]
    if without_node:
        yield (
            f"The input lacks the Nodes of {counted(len(without_node), 'Ready NodeClaim')} "
            f"({join_first(without_node)}), so the forecast treats those nodes as not Ready. Export "
            "all Nodes together with the NodeClaims."
        )
    without_claim = [
        node.name
        for node in fleet.nodes_without_claim()
        if node.labels[names.NODEPOOL_LABEL] in fleet.node_pools
        and node.ready
        and not node.deleting
    ]
    if without_claim:
        yield (
            f"The input lacks the NodeClaims of {counted(len(without_claim), 'Node')} "
            f"({join_first(without_claim)}), so the forecast leaves those nodes out. Export all "
            "NodeClaims together with the Nodes."
        )
