"""Works out what the successor must be like, so that Pods that prefer to be apart stay apart.

The scheduler binds the placeholder Pod to any existing node that meets its requirements, and Karpenter then
provisions nothing. So the placeholder Pod *requires* what the old node's Pods only prefer, and is replaced
by a Pod without those requirements if Karpenter provides no node.

The requirements only preserve the spread. Pods that share the old node may share its successor. A Pod that
has the zone or the capacity type that it prefers keeps that in the same way.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod, PodTerm
from hooks.rotation.successor.node_fit import hostname_terms, term_matches_pod
from hooks.rotation.successor.pod_constraints import is_known_to_karpenter
from hooks.rotation.successor.pod_requests import reschedulable_pods
from hooks.rotation.successor.requirements import labels_satisfy

_PLACES: Final = frozenset({names.ZONE_LABEL, names.CAPACITY_TYPE_LABEL, names.NODEPOOL_LABEL})


@dataclass(frozen=True, slots=True)
class SpreadRules:
    """What the placeholder Pod requires in order to keep the spread that the old node's Pods prefer."""

    anti_affinity: tuple[PodTerm, ...] = ()
    """Terms that match the Pods that must not run on the successor."""
    same_labels: tuple[str, ...] = ()
    """The topology keys, such as the zone, in which the successor must match the old node."""


def spread_rules(pool: Pool, old: Node, pods: Sequence[Pod]) -> SpreadRules:
    """Return the rules that keep the preferred spread of ``pods``, which are all Pods on the old node."""
    terms = dict.fromkeys(term for _, term in _preferences_by_hostname(pods))
    keys = {key for pod in reschedulable_pods(pods) for key in preferred_keys(pod, old)}
    # A Pod that stays in its zone leaves the spread as it is, however many replicas and zones there are.
    # Karpenter would provision no node for a label that it does not know.
    known_keys = [key for key in sorted(keys) if is_known_to_karpenter(key, pool.requirements)]
    return SpreadRules(tuple(terms), tuple(known_keys))


def preferred_keys(pod: Pod, old: Node) -> Iterator[str]:
    """Yield the node labels, such as the zone, for which the Pod prefers the value that ``old`` has."""
    for term in pod.preferred_spread:
        if term.topology_key != names.HOSTNAME_LABEL:
            yield term.topology_key
    for rule in pod.preferred_labels:
        # To keep a label of the instance type would leave Karpenter too little choice.
        if rule.key in _PLACES and rule.key in old.labels and labels_satisfy(rule, old.labels):
            yield rule.key


def unwanted_neighbour(pods: Sequence[Pod], host_pods: Sequence[Pod]) -> tuple[Pod, Pod] | None:
    """Return a Pod of the old node and a Pod of the successor that it prefers to avoid, or None."""
    neighbours = [pod for pod in host_pods if not pod.is_leaving]
    for pod, term in _preferences_by_hostname(pods):
        matching = [other for other in neighbours if term_matches_pod(term, other)]
        if len(matching) >= term.max_skew:
            return pod, matching[0]
    return None


def _preferences_by_hostname(pods: Sequence[Pod]) -> Iterator[tuple[Pod, PodTerm]]:
    """Yield each reschedulable Pod with each of its preferences by hostname that a new node can meet."""
    on_every_node = [pod for pod in pods if pod.belongs_to_its_node]
    for pod in reschedulable_pods(pods):
        for term in hostname_terms(pod.preferred_spread):
            if not any(term_matches_pod(term, other, doubt=True) for other in on_every_node):
                yield pod, term
