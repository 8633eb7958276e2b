"""Notice input files that contain only a part of a cluster, such as a dump that was made without ``-A``.

A forecast of such a part looks better than the truth, because a Pod that is missing causes no finding.
:mod:`noderotation.inputs.snapshot` writes the notes about a kind of object that is missing altogether.
"""

from collections.abc import Iterator, Sequence

from hooks import names
from hooks.rotation.checks.may_move.drain_blockers import join_first
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodes import Node
from noderotation.console import CannotTell, print_caveat
from noderotation.forecast.inputs import pools_lacking_claims
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.wording import counted


def check_completeness(fleet: Fleet) -> list[str]:
    """Return a note for each sign that the files lack objects, and print a caveat that names their kinds.

    Raise CannotTell if the files show that a NodePool has nodes, but contain none of its NodeClaims.
    """
    claimed = {claim.pool for claim in fleet.claims.values()}
    unclaimed = [
        node
        for node in fleet.nodes_without_claim()
        if node.labels[names.NODEPOOL_LABEL] in fleet.node_pools
        and node.ready
        and not node.deleting
    ]
    undercounted = pools_lacking_claims(fleet.pools(), fleet.claims.values())
    # The status of a NodePool lags behind, so on its own it proves nothing about a single NodePool.
    in_use = {node.labels[names.NODEPOOL_LABEL] for node in unclaimed}.union(
        () if claimed else undercounted
    )
    if pools := sorted(in_use - claimed):
        raise CannotTell(
            f"Cannot tell when nodes are replaced: the files have no NodeClaims for the running nodes of"
            f" {counted(len(pools), 'NodePool')} ({format_name_list(pools)}). Add the output of"
            " `kubectl get nodeclaims -o json` as another file."
        )
    if not fleet.claims:
        print_caveat("Cannot tell when nodes are replaced: the files contain no NodeClaims.")
        return []
    by_kind = {
        "Pods": list(_pod_notes(fleet)),
        "Nodes": list(_node_notes(fleet)),
        "NodeClaims": list(_claim_notes(unclaimed, undercounted)),
    }
    lacking = [kind for kind, notes in by_kind.items() if notes]
    is_dump = fleet.controllers or any(claim.resource_version for claim in fleet.claims.values())
    if is_dump and not fleet.pods and "Pods" not in lacking:
        lacking.append("Pods")
    if claimed - {"", *fleet.node_pools}:
        lacking.append("NodePools")
    if lacking:
        sign = f"the files seem to lack {', '.join(lacking)}"
        namespaces = {pod.namespace for on_node in fleet.pods.values() for pod in on_node}
        if lacking == ["Pods"] and len(namespaces) == 1:
            sign = "the files have Pods of just 1 namespace"
        print_caveat(f"Cannot tell if the answer is complete: {sign}.")
    return [note for notes in by_kind.values() for note in notes]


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


def _claim_notes(unclaimed: Sequence[Node], undercounted: Sequence[str]) -> Iterator[str]:
    if without_claim := [node.name for node in unclaimed]:
        yield (
            f"The input lacks the NodeClaims of {counted(len(without_claim), 'Node')} "
            f"({join_first(without_claim)}), so the forecast leaves those nodes out. Export all "
            "NodeClaims together with the Nodes."
        )
    elif undercounted:
        yield (
            f"The status of {counted(len(undercounted), 'NodePool')} ({format_name_list(undercounted)}) "
            "counts more nodes than the input has NodeClaims. The forecast leaves the other nodes out."
        )
