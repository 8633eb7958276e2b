"""Finds Pods on other nodes whose anti-affinity keeps a moving Pod out of the successor's zone."""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from hooks import names
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ListTooLongError, Reader
from hooks.rotation.model.selectors import Selector
from hooks.rotation.successor.node_fit import AvoidReason, FitFailure, term_matches_pod


def zone_conflict(
    reader: Reader, moving_pods: Sequence[Pod], old: Node, host: Node
) -> FitFailure | None:
    """Return a failure if the scheduler would refuse a moving Pod in the zone of ``host``, or else None."""
    zone = host.labels.get(names.ZONE_LABEL)
    # The scheduler has let no Pod with such a rule into the zone in which the moving Pods run now.
    if not moving_pods or zone == old.labels.get(names.ZONE_LABEL):
        return None
    for other in _possible_neighbours(reader, moving_pods):
        if other.node_name in {"", old.name}:
            continue
        # The node_fit module checks the terms by hostname. Here, the placeholder Pod's copies would count,
        # and the Node of every replica would be read.
        for term in (t for t in other.anti_affinity if t.topology_key != names.HOSTNAME_LABEL):
            pod = next((p for p in moving_pods if term_matches_pod(term, p, doubt=True)), None)
            if pod is None:
                continue
            node = reader.node(other.node_name)
            domain = None if node is None else node.labels.get(term.topology_key)
            if domain and domain == host.labels.get(term.topology_key):
                why = f"is kept out of {domain} by the anti-affinity of Pod {other.key}"
                return FitFailure(pod, AvoidReason.ZONE, why)
    return None


def _possible_neighbours(reader: Reader, moving_pods: Sequence[Pod]) -> Iterator[Pod]:
    """Yield all Pods of a small cluster, or else the Pods in the namespaces of ``moving_pods``."""
    # The API cannot select Pods by their affinity. Most rules refer to the Pod's own namespace.
    with suppress(ListTooLongError):
        yield from reader.active_pods(None, Selector())
        return
    for namespace in sorted({pod.namespace for pod in moving_pods}):
        with suppress(ListTooLongError):
            yield from reader.active_pods(namespace, Selector())
