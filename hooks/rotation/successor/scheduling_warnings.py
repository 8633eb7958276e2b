"""Finds Pods that may stay Pending after the old node is drained, whichever node replaces it.

Such a Pod causes a warning but does not stop the rotation. Stopping would not help, because Karpenter
evicts the Pod anyway when the node expires. That can happen at any hour, and without a replacement node
ready for the other Pods.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Protocol, TypeAlias

from hooks import names
from hooks.rotation.model.objects import Node, Pod, PodTerm
from hooks.rotation.model.reader import ReadError
from hooks.rotation.successor.node_fit import hostname_terms, term_matches_pod
from hooks.rotation.successor.pod_constraints import node_constraints_of
from hooks.rotation.successor.pod_requests import (
    FINISHED_PHASES,
    PodSkipReason,
    pod_skip_reason,
    reschedulable_pods,
)
from hooks.rotation.successor.taints import first_untolerated_taint


class TopologyReader(Protocol):
    """An interface for listing Nodes and Pods, used to evaluate Pod affinity and topology spread.

    It is a subset of :class:`hooks.rotation.model.reader.Reader`.
    """

    def all_nodes(self) -> tuple[Node, ...]:
        """Return all Nodes in the cluster."""

    def pods_in(self, namespace: str) -> tuple[Pod, ...]:
        """Return all Pods in the namespace."""


Risk: TypeAlias = tuple[Sequence[Pod], str]
"""Pods that may stay Pending, and the reason. The reason continues a sentence that begins with one Pod."""


def pending_pod_risks(old: Node, pods: Sequence[Pod], cluster: TopologyReader) -> list[Risk]:
    """Return the Pods of the old node that may stay Pending after the drain, grouped by the reason."""
    risks = [*pinned_pod_risks(pods), *_hostname_risks(pods)]
    # The cluster is queried only for Pods whose affinity or topology spread depends on other nodes. If
    # a query fails, there is no warning about those Pods.
    with suppress(ReadError):
        risks += _daemon_set_spread_risks(old, pods, cluster)
        risks += _topology_domain_risks(old, reschedulable_pods(pods), cluster)
    return risks


def pinned_pod_risks(pods: Sequence[Pod]) -> list[Risk]:
    """Return the Pods whose spec ties them to their current node."""
    reason = (
        "is tied to the old node by name, so it cannot run anywhere after the drain. Remove"
        " the node's name from the Pod's spec"
    )
    pinned = [pod for pod in pods if pod_skip_reason(pod) is PodSkipReason.NODE_PINNED]
    return [(pinned, reason)] if pinned else []


def _by_term(
    pods: Sequence[Pod], terms_of: Callable[[Pod], Iterable[PodTerm]]
) -> list[tuple[PodTerm, list[Pod]]]:
    """Return each term with the Pods of one namespace that have it, so that it is evaluated only once."""
    groups: dict[tuple[PodTerm, str], list[Pod]] = {}
    for pod in pods:
        for term in terms_of(pod):
            groups.setdefault((term, pod.namespace), []).append(pod)
    return [(term, group) for (term, _), group in groups.items()]


def _hostname_risks(pods: Sequence[Pod]) -> Iterator[Risk]:
    """Yield the Pods that may stay Pending because of affinity or topology spread by hostname."""
    moving_pods = reschedulable_pods(pods)
    daemons = [pod for pod in pods if pod.is_daemon]
    for term, group in _by_term(moving_pods, lambda pod: hostname_terms(pod.spread)):
        # Until the drained node is deleted, the scheduler counts it as a node with no matching Pods.
        matching = sum(term_matches_pod(term, other) for other in moving_pods)
        if matching > term.max_skew:
            yield (
                group,
                _skew_message(term, f"{matching} matching Pods leave the old node together"),
            )
    for term, group in _by_term(moving_pods, lambda pod: hostname_terms(pod.affinity)):
        if not any(term_matches_pod(term, other) for other in daemons):
            yield group, _affinity_message(term)


def _daemon_set_spread_risks(
    old: Node, pods: Sequence[Pod], cluster: TopologyReader
) -> Iterator[Risk]:
    """Yield the Pods that may exceed their ``maxSkew`` because their spread also counts DaemonSet Pods."""
    moving_pods = reschedulable_pods(pods)
    for term, group in _by_term(moving_pods, lambda pod: hostname_terms(pod.spread)):
        # The selector of a spread across hostnames can also match a DaemonSet. If that DaemonSet runs
        # on the new node but not on every node, the new node can exceed `maxSkew`.
        daemon_count = sum(term_matches_pod(term, other) for other in pods if other.is_daemon)
        if daemon_count:
            nodes = _nodes_in_spread(term, group[-1], old, cluster.all_nodes())
            counts = _pods_per_domain(term, group[-1], nodes, cluster)
            on_successor = daemon_count + sum(
                term_matches_pod(term, other) for other in moving_pods
            )
            if on_successor - min(counts.values(), default=0) > term.max_skew:
                detail = "the constraint also counts a DaemonSet that runs on only some nodes"
                yield group, _skew_message(term, detail)


def _topology_domain_risks(
    old: Node, moving_pods: Sequence[Pod], cluster: TopologyReader
) -> Iterator[Risk]:
    """Yield the Pods that may stay Pending because of affinity or topology spread by zone."""
    # The new node is in the old node's zone. That zone suited the Pod when it was scheduled, but other
    # Pods may have moved since. Every other topology key except the hostname is checked in the same
    # way.
    keys = old.labels.keys() - {names.HOSTNAME_LABEL}

    def by_domain(terms: Iterable[PodTerm]) -> Iterator[PodTerm]:
        return (term for term in terms if term.topology_key in keys)

    for term, group in _by_term(moving_pods, lambda pod: by_domain(pod.spread)):
        nodes = _nodes_in_spread(term, group[-1], old, cluster.all_nodes())
        counts = _pods_per_domain(term, group[-1], nodes, cluster)
        domain = old.labels[term.topology_key]
        skew = counts[domain] - (
            min(counts.values(), default=0) if len(counts) >= term.min_domains else 0
        )
        if skew > term.max_skew:
            detail = f"the skew in {domain} is already {skew}"
            yield group, _skew_message(term, detail)
    for term, group in _by_term(moving_pods, lambda pod: by_domain(pod.affinity)):
        others = (node for node in cluster.all_nodes() if node.name != old.name)
        if not _pods_per_domain(term, group[-1], others, cluster)[old.labels[term.topology_key]]:
            yield group, _affinity_message(term)


def _nodes_in_spread(term: PodTerm, pod: Pod, old: Node, nodes: Iterable[Node]) -> Iterator[Node]:
    """Yield the Nodes that the scheduler counts for a Pod's topology spread constraint."""
    bare_pod = replace(pod, affinity=(), anti_affinity=(), spread=(), volumes=())
    constraints = list(node_constraints_of(bare_pod, old)) if term.honors_node_affinity else []
    for node in nodes:
        # The new node may not exist yet, so the old node is counted in its place. The old node's taints
        # are ignored, because the new node will not be cordoned.
        untolerated = (
            term.honors_taints
            and node.name != old.name
            and first_untolerated_taint(pod, node.taints)
        )
        if not untolerated and all(constraint.is_met(node) for constraint in constraints):
            yield node


def _pods_per_domain(
    term: PodTerm, pod: Pod, nodes: Iterable[Node], cluster: TopologyReader
) -> Counter[str]:
    """Return the number of active Pods that match ``term`` in each topology domain of ``nodes``.

    Domains without a matching Pod are included with a count of zero.
    """
    domains = {n.name: n.labels[term.topology_key] for n in nodes if term.topology_key in n.labels}
    counts = Counter(dict.fromkeys(domains.values(), 0))
    for namespace in term.namespaces or (pod.namespace,):
        active = (
            p
            for p in cluster.pods_in(namespace)
            if not p.deleting and p.phase not in FINISHED_PHASES
        )
        counts.update(
            domains[p.node_name]
            for p in active
            if p.node_name in domains and term_matches_pod(term, p)
        )
    return counts


def _skew_message(term: PodTerm, detail: str) -> str:
    return (
        "may stay Pending after the drain. The Pod has a topology spread constraint on "
        f"{term.topology_key} with maxSkew {term.max_skew}, and {detail}, so the Pod may need a "
        "node other than the replacement node. Raise maxSkew, or set whenUnsatisfiable to "
        "ScheduleAnyway"
    )


def _affinity_message(term: PodTerm) -> str:
    return (
        "may stay Pending after the drain. The Pod has a required affinity on"
        f" {term.topology_key} to Pods that also move or that run elsewhere, and no capacity is"
        " reserved next to those Pods. Change the affinity from required to preferred"
    )
