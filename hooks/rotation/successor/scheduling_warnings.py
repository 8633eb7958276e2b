"""Finds Pods that may stay Pending after the old node is drained, whichever node replaces it.

Such a Pod causes a warning but does not stop the rotation. Stopping would not help, because Karpenter
evicts the Pod anyway when the node expires. That can happen at any hour, and without a successor
ready for the other Pods.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final, Protocol

from hooks import names
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod, PodTerm
from hooks.rotation.model.reader import ListTooLongError, ReadError
from hooks.rotation.model.selectors import Requirement, Selector
from hooks.rotation.successor.node_fit import hostname_terms, term_matches_pod
from hooks.rotation.successor.pod_constraints import node_constraints_of
from hooks.rotation.successor.pod_requests import (
    daemon_pods,
    pinned_pods,
    reschedulable_pods,
)
from hooks.rotation.successor.taints import first_untolerated_taint

MAX_MATCHING_PODS: Final = 100
"""The number of matching Pods at which a term is no longer checked, because each costs a read of its Node."""
_NODE_SAMPLE: Final = 20
"""How many Nodes are read to find a topology domain that has no matching Pod."""


class TopologyReader(Protocol):
    """An interface for reading Nodes and Pods, used to evaluate Pod affinity and topology spread.

    It is a subset of :class:`hooks.rotation.model.reader.Reader`.
    """

    def node(self, name: str) -> Node | None:
        """Return the named Node, or None if it does not exist."""

    def some_nodes(self, selector: Selector, most: int) -> tuple[Node, ...]:
        """Return the first ``most`` Nodes that match ``selector``."""

    def active_pods(self, namespace: str | None, selector: Selector, most: int) -> tuple[Pod, ...]:
        """Return the unfinished Pods that match. Raise ListTooLongError if there are ``most`` or more."""


type Risk = tuple[Sequence[Pod], str]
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
    pinned = pinned_pods(pods)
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
    daemons = daemon_pods(pods)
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
        daemon_count = sum(term_matches_pod(term, other) for other in daemon_pods(pods))
        on_successor = daemon_count + sum(term_matches_pod(term, other) for other in moving_pods)
        if daemon_count and on_successor > term.max_skew:
            with suppress(ListTooLongError):
                counts = _spread_counts(term, group[-1], old, cluster)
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

    # A term that matches too many Pods is left out, and the other terms are still checked.
    for term, group in _by_term(moving_pods, lambda pod: by_domain(pod.spread)):
        with suppress(ListTooLongError):
            counts = _spread_counts(term, group[-1], old, cluster)
            domain = old.labels[term.topology_key]
            skew = counts[domain] - (
                min(counts.values(), default=0) if len(counts) >= term.min_domains else 0
            )
            if skew > term.max_skew:
                yield group, _skew_message(term, f"the skew in {domain} is already {skew}")
    for term, group in _by_term(moving_pods, lambda pod: by_domain(pod.affinity)):
        with suppress(ListTooLongError):
            key = term.topology_key
            hosts = _hosts_of_matching_pods(term, group[-1], cluster)
            if not any(n.name != old.name and n.labels.get(key) == old.labels[key] for n in hosts):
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


def _spread_counts(term: PodTerm, pod: Pod, old: Node, cluster: TopologyReader) -> Counter[str]:
    """Return the number of Pods that match a topology spread constraint in each domain.

    Only some of the domains without a matching Pod are included, because one is enough to know the skew.
    """
    key = term.topology_key

    def domains_of(nodes: Iterable[Node]) -> list[str]:
        return [n.labels[key] for n in _nodes_in_spread(term, pod, old, nodes) if key in n.labels]

    counts = Counter(domains_of(_hosts_of_matching_pods(term, pod, cluster)))
    elsewhere = Requirement(key, "NotIn", tuple(sorted(counts)))
    selector = Selector(
        tuple(sorted(pod.node_selector.items())) if term.honors_node_affinity else (),
        (Requirement(key, "Exists"), *([elsewhere] if counts else [])),
    )
    counts.update(dict.fromkeys(domains_of(cluster.some_nodes(selector, _NODE_SAMPLE)), 0))
    return counts


def _hosts_of_matching_pods(term: PodTerm, pod: Pod, cluster: TopologyReader) -> Iterator[Node]:
    """Yield the Node of each running Pod that matches ``term``, once for each such Pod."""
    for namespace in term.namespaces or (pod.namespace,):
        for other in cluster.active_pods(namespace, term.selector, MAX_MATCHING_PODS):
            counts = other.node_name and not other.deleting and term_matches_pod(term, other)
            if counts and (node := cluster.node(other.node_name)) is not None:
                yield node


def _skew_message(term: PodTerm, detail: str) -> str:
    return (
        "may stay Pending after the drain. The Pod has a topology spread constraint on "
        f"{term.topology_key} with maxSkew {term.max_skew}, and {detail}, so the Pod may need a "
        "node other than the successor. Raise maxSkew, or set whenUnsatisfiable to "
        "ScheduleAnyway"
    )


def _affinity_message(term: PodTerm) -> str:
    return (
        "may stay Pending after the drain. The Pod has a required affinity on"
        f" {term.topology_key} to Pods that also move or that run elsewhere, and no capacity is"
        " reserved next to those Pods. Change the affinity from required to preferred"
    )
