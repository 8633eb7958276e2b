"""Finds Pods that form one workload although they have different controllers, such as a quorum.

Within a namespace, Pods form a group if:

- they have the same value of the label ``noderotation.io/workload``,
- they belong to StatefulSets or custom controllers, and share ``app.kubernetes.io/name`` and
  ``app.kubernetes.io/instance``,
- they belong to StatefulSets, lack those two labels, and share the label ``app``, or
- they repel each other by required anti-affinity.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from hooks import names
from hooks.rotation.health.controllers import APP_LABELS
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ListTooLongError, Reader
from hooks.rotation.model.selectors import Selector
from hooks.rotation.successor.node_fit import term_matches_pod

MAX_GROUP_SIZE: Final = 100
"""The number of Pods at which a group is no longer listed. A quorum is much smaller."""


def group_labels(pod: Pod) -> Iterator[tuple[tuple[str, str], ...]]:
    """Yield, for each group that the Pod joins through its labels, the labels that define the group."""
    if names.WORKLOAD_LABEL in pod.labels:
        yield ((names.WORKLOAD_LABEL, pod.labels[names.WORKLOAD_LABEL]),)
    stateful = pod.controller_kind == "StatefulSet" or pod.has_custom_controller
    if stateful and all(key in pod.labels for key in APP_LABELS):
        yield tuple((key, pod.labels[key]) for key in APP_LABELS)
    elif pod.controller_kind == "StatefulSet" and names.APP_LABEL in pod.labels:
        yield ((names.APP_LABEL, pod.labels[names.APP_LABEL]),)


def repelled_pods(reader: Reader, pod: Pod) -> Iterator[Pod]:
    """Yield the Pods of the same namespace that repel ``pod``, and that ``pod`` repels in turn."""
    for term in pod.anti_affinity:
        for other in _members(reader, pod.namespace, term.selector):
            if term_matches_pod(term, other, doubt=True) and any(
                term_matches_pod(own, pod, doubt=True) for own in other.anti_affinity
            ):
                yield other


def peers_of(reader: Reader, pod: Pod) -> list[Pod]:
    """Return the Pods that are in a group with ``pod``. The list can contain ``pod`` and duplicates."""
    labelled = (
        other
        for labels in group_labels(pod)
        for other in _members(reader, pod.namespace, Selector(labels))
        if labels in group_labels(other)
    )
    return [*labelled, *repelled_pods(reader, pod)]


def _members(reader: Reader, namespace: str, selector: Selector) -> tuple[Pod, ...]:
    with suppress(ListTooLongError):
        return reader.active_pods(namespace, selector, MAX_GROUP_SIZE)
    return ()
