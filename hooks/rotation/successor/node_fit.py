"""Checks whether all Pods that must leave the old node could be scheduled on one given node right now.

This reproduces the scheduler's filters for the given node, placing the Pods one after another. Some
rules, such as topology spread, also depend on other nodes. For those rules the check is conservative:
the given node passes only if it is no worse than a newly provisioned node.

Even a new node may leave some Pods Pending. :mod:`hooks.rotation.successor.scheduling_warnings` warns
about those Pods.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from fractions import Fraction
from itertools import product
from typing import Final

from hooks import names
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import FINISHED_PHASES, HostPort, Pod, PodTerm
from hooks.rotation.model.quantity import Resources, format_quantity
from hooks.rotation.model.selectors import matches
from hooks.rotation.successor.pod_constraints import node_constraints_of
from hooks.rotation.successor.pod_requests import (
    NETWORK_RESOURCES,
    PODS_RESOURCE,
    effective_requests,
    is_extended,
    total_requests,
)
from hooks.rotation.successor.taints import first_untolerated_taint

_NONE: Final[Resources] = frozendict()


class AvoidReason(StrEnum):
    """The reason why a Node cannot take over the Pods of the node being rotated.

    The reason is stored in the rejected Node's ``noderotation.io/avoid`` label, which keeps the
    placeholder Pod off that Node.
    """

    CANDIDATE = "candidate"
    """The Node is the one being rotated."""
    DUE = "due"
    """The Node is itself due for rotation."""
    UNPREPARED = "unprepared"
    """The Node has an untolerated taint, or lacks a label, driver or device that a Pod needs.

    On a new node, this may resolve itself as the node finishes starting.
    """
    # This includes conflicts by anti-affinity or topology spread.
    OCCUPIED = "occupied"
    """Other Pods on the Node are in the way, for example by using the capacity or a host port."""
    # The placeholder Pod's requests ask for none of these.
    SMALL = "small"
    """The Node's limit on the number of Pods, attached volumes or network interfaces is too low."""
    UNHEALTHY = "unhealthy"
    """A health condition of the Node reports a fault."""
    ZONE = "zone"
    """The anti-affinity of a Pod on another node keeps a Pod out of the Node's zone."""


@dataclass(frozen=True, slots=True)
class FitFailure:
    """A record of one Pod that does not fit on the proposed successor, and the reason.

    ``why`` is the reason as text for a message, such as "needs the CSI driver ebs.csi.aws.com".
    """

    pod: Pod
    cause: AvoidReason
    why: str


@dataclass(frozen=True, slots=True)
class Host:
    """A Node that might take over the old node's Pods, together with the Pods that already run on it."""

    node: Node
    pods: Sequence[Pod] = ()
    # Maps each CSI driver in the Node's CSINode to the maximum number of attached volumes, or to None
    # for no limit. The whole field is None if the drivers are unknown.
    volume_limits: Mapping[str, int | None] | None = None


def first_fit_failure(
    moving_pods: Sequence[Pod],
    old: Node,
    host: Host,
    shortfall: Resources = _NONE,
    devices: Resources = _NONE,
) -> FitFailure | None:
    """Return which of the old node's Pods is the first not to fit on the new node ``host``, and why.

    Return None if all ``moving_pods`` fit. ``shortfall`` is a tolerance: the Pods together may request that
    much more than the new node has free. ``devices`` is what the node may advertise once it has started.
    """
    host_pods = _occupants(host)
    checks = (
        _check_taints_and_labels(moving_pods, old, host.node, host_pods),
        _check_pod_slots(moving_pods, host.node, host_pods, int(shortfall.get(PODS_RESOURCE, 0))),
        _check_volumes(moving_pods, host.volume_limits, host_pods),
        _check_host_ports(moving_pods, host_pods),
        _check_claimed_devices(moving_pods, host_pods),
        _check_anti_affinity(moving_pods, host.node, host_pods),
        _check_affinity_and_spread(moving_pods, host_pods),
        _check_resources(moving_pods, host.node, host_pods, shortfall, devices),
    )
    return next((problem for check in checks for problem in check), None)


def capacity_failure(moving_pods: Sequence[Pod], host: Host) -> FitFailure | None:
    """Return the first Pod for which ``host`` lacks a Pod slot or a resource, or None."""
    slots = _check_pod_slots(moving_pods, host.node, _occupants(host), 0)
    resources = _check_resources(moving_pods, host.node, _occupants(host), {}, {})
    return next(slots, None) or next(resources, None)


def _occupants(host: Host) -> list[Pod]:
    return [pod for pod in host.pods if pod.phase not in FINISHED_PHASES and pod.surge_for is None]


def _check_taints_and_labels(
    moving_pods: Sequence[Pod], old: Node, host: Node, host_pods: Sequence[Pod]
) -> Iterator[FitFailure]:
    """Yield a failure for each Pod from the old node that the new node's taints or labels keep out."""
    # A Pod that cannot be parsed is a failure too, even if it already runs on the new node.
    for pod in (*moving_pods, *host_pods):
        if pod.unreadable:
            yield FitFailure(pod, AvoidReason.UNPREPARED, f"cannot be parsed: {pod.unreadable}")
    for pod in moving_pods:
        taint = first_untolerated_taint(pod, host.taints)
        if taint is not None:
            why = f"does not tolerate the Node's taint {taint}"
            yield FitFailure(pod, AvoidReason.UNPREPARED, why)
        for constraint in node_constraints_of(pod, old):
            if not constraint.is_met(host):
                yield FitFailure(pod, AvoidReason.UNPREPARED, constraint.description)


def _check_pod_slots(
    moving_pods: Sequence[Pod], host: Node, host_pods: Sequence[Pod], shortfall: int
) -> Iterator[FitFailure]:
    """Yield a failure for each Pod from the old node that would exceed the new node's maximum Pod count.

    ``host`` is the new node. ``shortfall`` is how many Pods above the maximum this check tolerates.
    """
    slots = host.allocatable.get(PODS_RESOURCE)
    free = len(moving_pods) if slots is None else max(int(slots) - len(host_pods), 0)
    why = (
        f"would exceed the Node's limit of {slots} Pods (Pods to move: {len(moving_pods)}, free"
        f" slots: {free})"
    )
    return (FitFailure(pod, AvoidReason.SMALL, why) for pod in moving_pods[free + shortfall :])


def _check_volumes(
    moving_pods: Sequence[Pod], limits: Mapping[str, int | None] | None, host_pods: Sequence[Pod]
) -> Iterator[FitFailure]:
    """Yield a failure for each volume of the old node's Pods that the new node could not attach."""
    if limits is None:
        return
    attached = {
        (item.driver, pod.namespace, item.claim) for pod in host_pods for item in pod.volumes
    }
    for pod, volume in (
        (moving, item) for moving in moving_pods for item in moving.volumes if item.driver
    ):
        driver = volume.driver
        limit = limits.get(volume.driver)
        attached.add((driver, pod.namespace, volume.claim))
        if driver not in limits:
            why = f"needs the CSI driver {driver!r}, which the Node lacks"
            yield FitFailure(pod, AvoidReason.UNPREPARED, why)
        elif limit is not None and sum(item[0] == driver for item in attached) > limit:
            why = (
                f"cannot attach the volume of PersistentVolumeClaim {volume.claim!r} (the CSI"
                f" driver {driver!r} allows at most {limit} volumes on the Node)"
            )
            yield FitFailure(pod, AvoidReason.SMALL, why)


def _check_host_ports(moving_pods: Sequence[Pod], host_pods: Sequence[Pod]) -> Iterator[FitFailure]:
    """Yield a failure for each ``hostPort`` of the old node's Pods that would be taken on the new node."""
    return (
        FitFailure(
            pod, AvoidReason.OCCUPIED, f"needs host port {port.port}, which Pod {other.key} uses"
        )
        for index, pod in enumerate(moving_pods)
        for port in pod.host_ports
        for other in (*host_pods, *moving_pods[:index])
        if any(_ports_conflict(port, taken) for taken in other.host_ports)
    )


def _ports_conflict(one: HostPort, other: HostPort) -> bool:
    same = (one.port, one.protocol) == (other.port, other.protocol)
    return same and (not one.address or other.address in {"", one.address})


def _check_claimed_devices(
    moving_pods: Sequence[Pod], host_pods: Sequence[Pod]
) -> Iterator[FitFailure]:
    """Yield a failure for each Pod with ResourceClaims, if a Pod on the new node may have its devices."""
    # The devices are not counted, so only a node on which no workload claims any is known to have enough.
    rivals = [pod for pod in host_pods if pod.claims_devices and not pod.is_daemon]
    for pod in moving_pods:
        if pod.claims_devices and rivals:
            why = f"has resourceClaims, and Pod {rivals[0].key} may be using the Node's devices"
            yield FitFailure(pod, AvoidReason.OCCUPIED, why)


def _check_anti_affinity(
    moving_pods: Sequence[Pod], host: Node, host_pods: Sequence[Pod]
) -> Iterator[FitFailure]:
    """Yield a failure for each anti-affinity conflict that the old node's Pods would have on the new node."""
    # Group the Pods by term, so that each distinct term is evaluated once.
    owners: dict[PodTerm, list[Pod]] = {}
    for pod in (*moving_pods, *host_pods):
        for term in pod.anti_affinity:
            # Topology keys other than the hostname count too, because Pods on the same node are also in
            # the same zone.
            if term.topology_key == names.HOSTNAME_LABEL or term.topology_key in host.labels:
                owners.setdefault(term, []).append(pod)
    moving_keys = {pod.key for pod in moving_pods}
    for term, pods in owners.items():
        matched = [
            pod for pod in (*moving_pods, *host_pods) if term_matches_pod(term, pod, doubt=True)
        ]
        for owner, other in product(pods, matched):
            pod, conflicting = (owner, other) if owner.key in moving_keys else (other, owner)
            # A namespace selector cannot always be evaluated. Assume no conflict with Pods that already
            # share the old node with this Pod, as DaemonSet Pods do.
            if_unknown = conflicting.key not in moving_keys and not conflicting.is_daemon
            if (
                pod.key in moving_keys
                and pod is not conflicting
                and term_matches_pod(term, other, doubt=if_unknown)
            ):
                why = f"must not share a node with Pod {conflicting.key} (anti-affinity)"
                yield FitFailure(pod, AvoidReason.OCCUPIED, why)


def _check_affinity_and_spread(
    moving_pods: Sequence[Pod], host_pods: Sequence[Pod]
) -> Iterator[FitFailure]:
    """Yield a failure for each Pod affinity or topology spread rule that would be broken on the new node.

    Only the rules of ``moving_pods`` with the hostname as their topology key are checked. ``host_pods``
    are the Pods that already run on the new node.
    """
    for pod in pods_without_partner(moving_pods, (*host_pods, *moving_pods)):
        why = "has a required affinity to a Pod that does not run there"
        yield FitFailure(pod, AvoidReason.UNPREPARED, why)
    for term, pod in {t: p for p in moving_pods for t in hostname_terms(p.spread)}.items():
        # Every successor node runs the DaemonSets, so ignore their Pods here. If they skew the spread,
        # a PodsMayWait Event warns about it.
        staying = (p for p in host_pods if not p.deleting and not p.is_daemon)
        matching = sum(term_matches_pod(term, other) for other in staying)
        arriving = sum(term_matches_pod(term, other) for other in moving_pods)
        if matching and matching + arriving > term.max_skew:
            why = (
                f"would violate its topology spread by hostname (maxSkew: {term.max_skew},"
                f" matching Pods already on the Node: {matching})"
            )
            yield FitFailure(pod, AvoidReason.OCCUPIED, why)


def pods_without_partner(pods: Sequence[Pod], neighbours: Sequence[Pod]) -> Iterator[Pod]:
    """Yield one of ``pods`` for each affinity term by hostname that none of ``neighbours`` matches."""
    for term, pod in {t: p for p in pods for t in hostname_terms(p.affinity)}.items():
        if not any(term_matches_pod(term, other, doubt=True) for other in neighbours):
            yield pod


def hostname_terms(terms: Sequence[PodTerm]) -> list[PodTerm]:
    """Return the affinity or spread terms whose topology key is ``kubernetes.io/hostname``."""
    return [term for term in terms if term.topology_key == names.HOSTNAME_LABEL]


def term_matches_pod(term: PodTerm, pod: Pod, *, doubt: bool = False) -> bool:
    """Return whether a Pod affinity or topology spread term matches the Pod's labels and namespace.

    This function knows only the namespace's name. If the term selects namespaces by another label, the
    result can be uncertain, and the function then returns the caller's default, ``doubt``.
    """
    namespace_selector = term.namespace_selector
    if not matches(term.selector, pod.labels):
        return False
    if namespace_selector is None or pod.namespace in term.namespaces:
        return pod.namespace in term.namespaces
    # The only namespace label available here is the one that contains the namespace's name.
    namespace_labels = {"kubernetes.io/metadata.name": pod.namespace}
    keys = {
        *dict(namespace_selector.match_labels),
        *(expression.key for expression in namespace_selector.match_expressions),
    }
    return (
        matches(namespace_selector, namespace_labels) if keys <= namespace_labels.keys() else doubt
    )


def _check_resources(
    moving_pods: Sequence[Pod],
    host: Node,
    host_pods: Sequence[Pod],
    shortfall: Resources,
    devices: Resources,
) -> Iterator[FitFailure]:
    """Yield a failure for each request of the old node's Pods, such as CPU, that the new node cannot meet."""
    zero = Fraction(0)
    used = total_requests(host_pods)
    free = {name: available - used.get(name, zero) for name, available in host.allocatable.items()}
    remaining = dict(free)
    for pod in moving_pods:
        for name, amount in sorted(effective_requests(pod).items()):
            available = remaining.get(name, zero)
            remaining[name] = available - amount
            # The shortfall applies only to the total. Each single Pod must fit without it.
            if amount > max(min(available + shortfall.get(name, zero), free.get(name, zero)), zero):
                requested_text = format_quantity(amount)
                available_text = format_quantity(max(available, zero))
                why = f"requests {requested_text} of {name}, but the Node has only {available_text} left"
                cause = AvoidReason.SMALL if name in NETWORK_RESOURCES else AvoidReason.OCCUPIED
                # A device plugin advertises its resource only some time after the node has started.
                advertised = host.allocatable.get(name, zero)
                if is_extended(name) and advertised < devices.get(name, 1):
                    cause = AvoidReason.UNPREPARED
                    if name in devices:
                        why = (
                            f"needs {name}, of which the Node advertises {format_quantity(advertised)} and"
                            f" the old Node {format_quantity(devices[name])}. Configure the device plugin to"
                            " advertise as many on new nodes, or move some of these Pods off the old Node"
                        )
                yield FitFailure(pod, cause, why)
