"""Computes the resource requests of Pods, and decides which Pods of a drained node need capacity elsewhere.

Requests are computed as the scheduler does, following Kubernetes' ``component-helpers/resource``.
:mod:`hooks.rotation.successor.placeholder_size` turns their sum into the placeholder Pod's requests.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from enum import StrEnum
from fractions import Fraction
from typing import Final

from hooks.rotation.model.pods import FINISHED_PHASES, Container, Pod, is_node_pinned, once_per_pod
from hooks.rotation.model.quantity import Quantity, Resources

PODS_RESOURCE: Final = "pods"
"""The name of the ``pods`` resource. Each Pod uses one unit of it, but no Pod can request it."""
POD_ENI_RESOURCE: Final = "vpc.amazonaws.com/pod-eni"
NETWORK_RESOURCES: Final = frozenset({POD_ENI_RESOURCE, "vpc.amazonaws.com/PrivateIPv4Address"})
"""The network interfaces and addresses that AWS assigns to a Pod, and frees only some time after its end."""


class PodSkipReason(StrEnum):
    """The reason why a Pod on the old node needs no capacity on the successor node."""

    PLACEHOLDER = "placeholder"
    DAEMON_SET = "daemonSet"
    MIRROR = "mirror"
    FINISHED = "finished"
    TERMINATING = "terminating"
    NODE_PINNED = "nodePinned"


@dataclass(frozen=True, slots=True)
class PodCounts:
    """The number of Pods on the old node that need capacity on the new node, and the number that need none.

    ``skipped`` counts the Pods that need none by reason, such as "daemonSet", and is sorted by reason.
    """

    counted: int = 0
    skipped: tuple[tuple[PodSkipReason, int], ...] = ()


def effective_requests(pod: Pod) -> Resources:
    """Return the resources that the scheduler reserves for a Pod, including init containers and overhead."""
    # Pod-level requests take precedence for the resources that support them.
    pod_level = {
        name: amount
        for name, amount in _requests_during_resize(pod, pod.pod_requests, pod.pod_granted).items()
        if name in {"cpu", "memory"} or name.startswith("hugepages-")
    }
    # Apply the API server's default: if no container requests a resource, the Pod-level limit is the
    # request.
    requests = {**pod.pod_limits, **_container_requests(pod), **pod_level}
    return _add(requests, pod.overhead)


def _container_requests(pod: Pod) -> dict[str, Quantity]:
    running: dict[str, Quantity] = {}
    for container in pod.containers:
        running = _add(running, _requests_of_container(pod, container))
    peak: dict[str, Quantity] = {}
    sidecars: dict[str, Quantity] = {}
    for container in pod.init_containers:
        # An init container runs together with the sidecars that are declared before it.
        phase = _add(sidecars, _requests_of_container(pod, container))
        peak = max_resources(peak, phase)
        if container.restartable:
            sidecars = phase
            running = _add(running, _requests_of_container(pod, container))
    # Use the sum of the containers and sidecars, or the peak of the init containers if that is higher.
    return max_resources(running, peak)


def _requests_of_container(pod: Pod, container: Container) -> Resources:
    """Return a container's requests. As in Kubernetes, a limit without a request counts as the request."""
    return _requests_during_resize(
        pod, {**container.limits, **container.requests}, container.granted
    )


def _requests_during_resize(pod: Pod, spec: Resources, granted: Resources | None) -> Resources:
    """Return the requests that the scheduler counts for a Pod or container during an in-place resize.

    ``spec`` contains the desired requests, and ``granted`` the current requests from the Pod's status.
    Return ``spec`` if the status reports none.
    """
    if granted is None:
        return spec
    # The larger amount counts, unless the resize is infeasible on the node.
    return granted if pod.resize_infeasible else max_resources(spec, granted)


def is_extended(resource: str) -> bool:
    """Return whether the resource is an extended resource, such as a GPU, or huge pages.

    Only some nodes have these resources, and they cannot be overcommitted.
    """
    return "/" in resource or resource.startswith("hugepages-")


def _add(left: Resources, right: Resources) -> dict[str, Quantity]:
    return _merge(left, right, lambda a, b: a + b)


def max_resources(left: Resources, right: Resources) -> dict[str, Quantity]:
    """Return, for each resource in either argument, the larger of the two amounts."""
    return _merge(left, right, max)


def _merge(
    left: Resources, right: Resources, combine: Callable[[Quantity, Quantity], Quantity]
) -> dict[str, Quantity]:
    merged = dict(left)
    for name, amount in right.items():
        merged[name] = combine(merged[name], amount) if name in merged else amount
    return merged


def reschedulable_requests(pods: Iterable[Pod]) -> tuple[Resources, PodCounts]:
    """Return the total requests of the Pods that need capacity elsewhere when their node is drained.

    Also return how many Pods were counted and skipped.
    """
    reasons = [(pod, pod_skip_reason(pod)) for pod in pods]
    counted = [pod for pod, reason in reasons if reason is None]
    skipped = Counter(reason for _, reason in reasons if reason is not None)
    # Resources that sum to zero are omitted. The order of `pods` does not matter.
    return total_requests(counted), PodCounts(len(counted), tuple(sorted(skipped.items())))


def daemon_pods(pods: Iterable[Pod]) -> list[Pod]:
    """Return the DaemonSet Pods, and the Pods that count as such."""
    return [pod for pod in pods if pod.is_daemon]


def pinned_pods(pods: Iterable[Pod]) -> list[Pod]:
    """Return the Pods that are tied to their node by its name."""
    return [pod for pod in pods if pod_skip_reason(pod) is PodSkipReason.NODE_PINNED]


def reschedulable_pods(pods: Iterable[Pod]) -> tuple[Pod, ...]:
    """Return those of a node's Pods that need to be scheduled elsewhere when the node is drained."""
    return tuple(pod for pod in pods if pod_skip_reason(pod) is None)


def is_disrupted(pod: Pod) -> bool:
    """Return whether a drain disrupts the Pod, which is not true of DaemonSet Pods and finished Pods."""
    return pod_skip_reason(pod) in {None, PodSkipReason.NODE_PINNED}


def daemon_overhead(pods: Iterable[Pod], expected: Iterable[Pod] = ()) -> Resources:
    """Return the total requests of the DaemonSet Pods that a new node will run."""
    return sum_resources(daemon_requests(pods, expected))


def daemon_requests(pods: Iterable[Pod], expected: Iterable[Pod]) -> list[Resources]:
    """Return the requests of each DaemonSet Pod that a new node will run.

    Each DaemonSet gets one entry, whether it has a Pod on the old node (in ``pods``), would create a Pod on
    the new node (in ``expected``), or both.
    """
    by_daemon_set: dict[tuple[str, str], Resources] = {}
    for index, pod in enumerate((*pods, *expected)):
        # A terminating Pod counts, because its DaemonSet recreates it. A finished Pod does not.
        if pod.is_daemon and pod.phase not in FINISHED_PHASES:
            key = (pod.namespace, pod.controller_name or str(index))
            # If a DaemonSet has both a running and an expected Pod, the larger requests count, because
            # admission webhooks may add requests that the template lacks.
            by_daemon_set[key] = max_resources(by_daemon_set.get(key, {}), effective_requests(pod))
    return list(by_daemon_set.values())


def total_requests(pods: Iterable[Pod]) -> Resources:
    """Return the sum of the resources that the scheduler reserves for the Pods."""
    return sum_resources(map(effective_requests, pods))


def sum_resources(amounts: Iterable[Resources]) -> Resources:
    """Return the sum of the amounts for each resource, omitting resources that sum to zero."""
    result: dict[str, Quantity] = {}
    for resources in amounts:
        result = _add(result, resources)
    return {name: result[name] for name in sorted(result) if result[name] != Fraction(0)}


@once_per_pod
def pod_skip_reason(pod: Pod) -> PodSkipReason | None:
    """Return why a Pod needs no capacity elsewhere when its node is drained, or None if it needs some."""
    # A terminating Pod of a StatefulSet needs capacity, because its replacement is created only after
    # the Pod is gone.
    terminating = pod.deleting and pod.controller_kind != "StatefulSet"
    reasons = (
        (pod.surge_for is not None, PodSkipReason.PLACEHOLDER),
        (pod.is_daemon, PodSkipReason.DAEMON_SET),
        (pod.mirror or pod.controller_kind == "Node", PodSkipReason.MIRROR),
        (pod.phase in FINISHED_PHASES, PodSkipReason.FINISHED),
        (terminating, PodSkipReason.TERMINATING),
        (is_node_pinned(pod), PodSkipReason.NODE_PINNED),
    )
    return next((reason for applies, reason in reasons if applies), None)


def quota_usage(pod: Pod) -> Resources:
    """Return what the Pod uses, under each name that a ResourceQuota can give it."""
    requests = effective_requests(pod)
    running = (*pod.containers, *(each for each in pod.init_containers if each.restartable))
    limits = {**sum_resources(each.limits for each in running), **pod.pod_limits}
    usage = {"pods": Fraction(1), "count/pods": Fraction(1), **requests}
    usage |= {f"requests.{name}": amount for name, amount in requests.items()}
    usage |= {f"limits.{name}": amount for name, amount in limits.items()}
    return usage
