"""What Pods ask for, and which of them a new node would have to take.

Owns Kubernetes' arithmetic of effective requests and the list of Pods that don't count. Leaves
what becomes of the sum to :mod:`hooks.rotation.successor.clamp`. The rules are those of Kubernetes'
``component-helpers/resource``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import StrEnum
from fractions import Fraction
from typing import Final

from hooks import names
from hooks.rotation.model.objects import Container, Pod, Quantity, Requirement, Resources

FINISHED: Final = frozenset({"Succeeded", "Failed"})
SLOTS: Final = "pods"
"""The resource of which each Pod takes one, and which none can request."""
_NAMES_ONE_NODE: Final = frozenset({names.HOSTNAME_LABEL, "metadata.name"})
"""The label of a host, and the one field that node affinity's matchFields knows."""


class Skipped(StrEnum):
    """Why a Pod takes no part in the sum."""

    PLACEHOLDER = "placeholder"
    DAEMON_SET = "daemonSet"
    MIRROR = "mirror"
    FINISHED = "finished"
    TERMINATING = "terminating"
    NODE_PINNED = "nodePinned"


@dataclass(frozen=True, slots=True)
class Census:
    """How many Pods were counted, and how many were skipped for which reason, by its name."""

    counted: int = 0
    skipped: tuple[tuple[Skipped, int], ...] = ()


def effective_requests(pod: Pod) -> Resources:
    """Return what the scheduler reserves for a Pod.

    The containers and sidecars together, or the peak of the init phase where that is more; the
    Pod's own requests instead, for the resources that may be set for a whole Pod; the overhead of
    its runtime once.
    """
    of_the_pod = {
        name: amount
        for name, amount in _resized(pod, pod.pod_requests, pod.pod_granted).items()
        if name in {"cpu", "memory"} or name.startswith("hugepages-")
    }
    # As the API server defaults it: what no container asks for, the Pod's limit does.
    asked = {**pod.pod_limits, **_container_requests(pod), **of_the_pod}
    return _add(asked, pod.overhead)


def _container_requests(pod: Pod) -> dict[str, Quantity]:
    running: dict[str, Quantity] = {}
    for container in pod.containers:
        running = _add(running, _asked(pod, container))
    peak: dict[str, Quantity] = {}
    sidecars: dict[str, Quantity] = {}
    for container in pod.init_containers:
        # While one init container runs, the sidecars declared before it run beside it.
        phase = _add(sidecars, _asked(pod, container))
        peak = larger(peak, phase)
        if container.restartable:
            sidecars = phase
            running = _add(running, _asked(pod, container))
    return larger(running, peak)


def _asked(pod: Pod, container: Container) -> Resources:
    """Return its requests; a limit alone is a request too, as the API server defaults it."""
    return _resized(pod, {**container.limits, **container.requests}, container.granted)


def _resized(pod: Pod, spec: Resources, granted: Resources | None) -> Resources:
    """During a resize in place the larger size counts, unless the node can never grant the new one."""
    if granted is None:
        return spec
    return granted if pod.resize_infeasible else larger(spec, granted)


def is_extended(resource: str) -> bool:
    """Whether it is a device or huge pages: what only some nodes have, and none overcommits."""
    return "/" in resource or resource.startswith("hugepages-")


def _add(left: Resources, right: Resources) -> dict[str, Quantity]:
    return _merge(left, right, lambda a, b: a + b)


def larger(left: Resources, right: Resources) -> dict[str, Quantity]:
    """Return the larger amount of each resource."""
    return _merge(left, right, max)


def _merge(
    left: Resources, right: Resources, of: Callable[[Quantity, Quantity], Quantity]
) -> dict[str, Quantity]:
    merged = dict(left)
    for name, amount in right.items():
        merged[name] = of(merged[name], amount) if name in merged else amount
    return merged


def reschedulable_requests(pods: Iterable[Pod]) -> tuple[Resources, Census]:
    """Sum the requests of the Pods on a node that need room elsewhere when it goes.

    Zero sums are left out. The Pods are those of one node; their order doesn't matter.
    """
    counted = []
    skipped: Counter[Skipped] = Counter()
    for pod in pods:
        reason = why_skipped(pod)
        if reason is None:
            counted.append(pod)
        else:
            skipped[reason] += 1
    return total(counted), Census(len(counted), tuple(sorted(skipped.items())))


def reschedulable(pods: Iterable[Pod]) -> tuple[Pod, ...]:
    """Return those of a node's Pods that need a place elsewhere when it goes."""
    return tuple(pod for pod in pods if why_skipped(pod) is None)


def daemon_overhead(pods: Iterable[Pod], coming: Iterable[Pod] = ()) -> Resources:
    """Sum the requests of the DaemonSet Pods that a new node carries."""
    return summed(daemon_requests(pods, coming))


def daemon_requests(pods: Iterable[Pod], coming: Iterable[Pod]) -> list[Resources]:
    """Return the requests of each of them.

    ``pods`` are the old node's, ``coming`` those that the DaemonSets would make today. Of one
    DaemonSet the larger counts: admission may add to what its template says. A terminating one counts,
    since its DaemonSet brings it back; a finished one holds nothing.
    """
    each: dict[tuple[str, str], Resources] = {}
    for index, pod in enumerate((*pods, *coming)):
        if pod.controller_kind == "DaemonSet" and pod.phase not in FINISHED:
            key = (pod.namespace, pod.controller_name or str(index))
            each[key] = larger(each.get(key, {}), effective_requests(pod))
    return list(each.values())


def total(pods: Iterable[Pod]) -> Resources:
    """Sum the requests of Pods."""
    return summed(map(effective_requests, pods))


def summed(amounts: Iterable[Resources]) -> Resources:
    """Add up, by resource; zero sums are left out."""
    result: dict[str, Quantity] = {}
    for each in amounts:
        result = _add(result, each)
    return {name: result[name] for name in sorted(result) if result[name] != Fraction(0)}


def why_skipped(pod: Pod) -> Skipped | None:
    """Return why Karpenter need not re-fit a Pod, or None when it must.

    A terminating Pod of a StatefulSet counts: it is deleted before its successor is made.
    """
    terminating = pod.deleting and pod.controller_kind != "StatefulSet"
    reasons = (
        (pod.surge_for is not None, Skipped.PLACEHOLDER),
        (pod.controller_kind == "DaemonSet", Skipped.DAEMON_SET),
        (pod.mirror or pod.controller_kind == "Node", Skipped.MIRROR),
        (pod.phase in FINISHED, Skipped.FINISHED),
        (terminating, Skipped.TERMINATING),
        (_is_node_pinned(pod), Skipped.NODE_PINNED),
    )
    return next((reason for applies, reason in reasons if applies), None)


def _is_node_pinned(pod: Pod) -> bool:
    """Whether a Pod can run on one named node only, which is the one it runs on.

    A Pod with a choice (another host, a term without a host) still counts: too small a
    placeholder would be worse than too large a one.
    """
    if names.HOSTNAME_LABEL in pod.node_selector:
        return True
    # A term without expressions matches no node at all.
    terms = [_named_nodes(term) for term in pod.required_node_terms if term]
    hosts = {host for term in terms for host in term or ()}
    return None not in terms and len(hosts) == 1


def _named_nodes(term: tuple[Requirement, ...]) -> frozenset[tuple[str, str]] | None:
    """Return the nodes that one term names, as (key, value), or None when it names none.

    A node's name and its host label can't be compared; where a term has both, the narrower stands.
    """
    named = [
        frozenset((requirement.key, value) for value in requirement.values)
        for requirement in term
        if requirement.key in _NAMES_ONE_NODE and requirement.operator == "In"
    ]
    return min(named, key=len, default=None)
