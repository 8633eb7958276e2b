"""Finds the Pods that can leave a node only together, so that a move must leave them to Karpenter.

The replacement of one such Pod could run only beside the others, on the cordoned old node.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader
from hooks.rotation.successor.node_fit import hostname_terms, term_matches_pod
from hooks.rotation.successor.pod_requests import reschedulable_pods


def tied_pods(reader: Reader, on_node: Iterable[Pod]) -> frozenset[str]:
    """Return those of a node's Pods that an affinity or a volume ties to another, as ``namespace/name``."""
    pods = reschedulable_pods(on_node)
    return frozenset(pod.key for pod in (*_tied_by_affinity(pods), *_tied_by_volume(reader, pods)))


def _tied_by_affinity(pods: Sequence[Pod]) -> Iterator[Pod]:
    for pod in pods:
        for term in hostname_terms(pod.affinity):
            # A Pod can be its own partner. The graceful drain's second Pod would have to run beside it.
            partners = [p for p in pods if term_matches_pod(term, p, doubt=True)]
            if partners:
                yield from (pod, *partners)


def _tied_by_volume(reader: Reader, pods: Sequence[Pod]) -> Iterator[Pod]:
    users: defaultdict[tuple[str, str], dict[str, Pod]] = defaultdict(dict)
    for pod in pods:
        for volume in pod.volumes:
            users[pod.namespace, volume.claim][pod.key] = pod
    for (namespace, claim), sharing in users.items():
        if len(sharing) > 1 and reader.is_single_node_claim(namespace, claim):
            yield from sharing.values()
