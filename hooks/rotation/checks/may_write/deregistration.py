"""Decides whether the old node leaves its load balancers before the drain, and how long the delete waits.

The only stored state is on the old Node: the label that load balancer controllers watch, and the
``deregistered-at`` annotation. :mod:`hooks.rotation.steps.deregistration` sets both in one patch.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.may_write.pre_pull import current_pull
from hooks.rotation.model.durations import (
    MAX_CLOCK_SKEW,
    SECOND,
    ZERO,
    add_clamped,
)
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, ReadFailure
from hooks.rotation.model.selectors import Selector, matches
from hooks.rotation.model.services import Service
from hooks.rotation.policy.schedule import (
    deregistration_time,
    latest_optional_wait,
    max_pre_pull_time,
)

_SAMPLE: Final = 10
"""How many Nodes of a NodePool are read to find one that is in the load balancers."""


@dataclass(frozen=True, slots=True)
class Deregistration:
    """What ``surge.deregistrationDelay`` requires of one rotation now. The defaults require nothing."""

    ends_at: datetime | None = None
    """When the wait ends, or None if the node belongs in its load balancers."""
    begins: bool = False
    """Whether the node has yet to be taken out."""
    blocker: str = ""
    """What the delete is waiting for, or empty if it need not wait."""
    skipped: str = ""
    """Why the node is drained without the whole wait, or empty."""
    unreadable: bool = False
    """Whether ``skipped`` is a failed read, which concerns every node of the NodePool."""


def plan_deregistration(
    reader: Reader, policy: Policy, claim: Claim, now: datetime
) -> Deregistration:
    """Return whether the Node of ``claim`` should be out of its load balancers, given a ready successor."""
    node = reader.node(claim.node_name) if deregistration_time(policy) else None
    if node is None:
        return Deregistration()
    since = deregistered_since(claim, node, now)
    began = since or now.replace(microsecond=0)
    ends_at = wait_ends_at(policy, claim, began)
    expires = "it expires too soon" if ends_at - began < policy.deregistration_delay else ""
    if since is None and ends_at <= now:
        return Deregistration(skipped=expires)
    # The limit ends an attempt whose label keeps being removed, or whose Service never gets another target.
    limit = attempt_time_limit(policy, claim, None) + policy.deregistration_delay
    late = now - claim.started_at > limit
    if late and since is None and node.deregistered_at is not None:
        why = f"it lost the label {names.EXCLUDE_FROM_LOAD_BALANCERS}, and the attempt has no time left"
        return Deregistration(skipped=why)
    obstacle = _find_obstacle(
        reader, node, None if late else add_clamped(now, -policy.ready_timeout)
    )
    # A failed read does not cut short a wait that was safe when it began.
    if obstacle is not None and not (since and obstacle.unreadable):
        return obstacle
    blocker = f"The drain waits so that load balancers can deregister Node {node.name}"
    return Deregistration(ends_at, since is None, blocker if now < ends_at else "", expires)


def deregistered_since(claim: Claim, node: Node | None, now: datetime) -> datetime | None:
    """Return since when the current attempt has kept the Node out of its load balancers, or None."""
    if node is None or not node.excluded:
        return None
    at = node.deregistered_at
    if not isinstance(at, datetime):
        return None
    return at if claim.started_at <= at <= now + MAX_CLOCK_SKEW else None


def wait_ends_at(policy: Policy, claim: Claim, began: datetime) -> datetime:
    """Return when a wait that ``began`` then is over. The wait never makes the node expire."""
    # The annotation has whole seconds, so one more second makes up for the rounding.
    end = add_clamped(began, policy.deregistration_delay + SECOND)
    return min(end, latest_optional_wait(policy, claim))


def attempt_time_limit(policy: Policy, claim: Claim, node: Node | None) -> timedelta:
    """Return ``readyTimeout``, plus the limits of a pre-pull and a deregistration that have begun."""
    pulling = ZERO if current_pull(claim) is None else max_pre_pull_time(policy)
    has_begun = node is not None and node.deregistered_at is not None
    return policy.ready_timeout + pulling + (deregistration_time(policy) if has_begun else ZERO)


def is_only_target_in_pool(reader: Reader, claim: Claim) -> bool:
    """Return whether no other Node of the NodePool seems to be in the load balancers."""
    selector = Selector(((names.NODEPOOL_LABEL, claim.pool),))
    others = (n for n in reader.some_nodes(selector, _SAMPLE) if n.name != claim.node_name)
    return not any(map(_is_in_load_balancers, others))


def may_leave_at_once(reader: Reader, claim: Claim, node: Node, successor: Node | None) -> bool:
    """Return whether the load balancers are known to have other targets than the Node, for every Service."""
    has_successor = successor is not None and _is_in_load_balancers(successor)
    if not has_successor and is_only_target_in_pool(reader, claim):
        return False
    return _find_obstacle(reader, node, None) is None


def why_node_is_needed(reader: Reader, node: Node) -> str:
    """Return the clause that names a Service whose only working target is the Node, or else ""."""
    obstacle = _find_obstacle(reader, node, None)
    return "" if obstacle is None or obstacle.unreadable else obstacle.skipped


def _find_obstacle(reader: Reader, node: Node, recently: datetime | None) -> Deregistration | None:
    """Return what happens instead if a Service may need the Node in its load balancer, or else None.

    A Pod that has lacked readiness only since ``recently`` is worth waiting for. None waits for nothing.
    """
    try:
        needy = [each for each in _local_services(reader, node) if _needs(reader, each, node)]
        for service in needy:
            if recently and _expects_another_target(reader, service, node, recently):
                return Deregistration(
                    blocker=f"The drain waits until {_describe(service)} has a Ready endpoint on"
                    " another node in its load balancer"
                )
    except ReadFailure as error:
        why = (
            "noderotation could not check its Services. The ClusterRole noderotation-hooks must allow"
            " listing services and endpointslices, so apply manifests/hooks/rbac.yaml or upgrade the"
            f" Helm release. The error was: {error}"
        )
        return Deregistration(skipped=why, unreadable=True)
    if not needy:
        return None
    return Deregistration(
        skipped=f"no other node in the load balancer has a Ready endpoint of {_describe(needy[0])}."
        " Spread that Service's Pods over several nodes, or use IP targets"
    )


def _describe(service: Service) -> str:
    return f"Service {service.namespace}/{service.name} (externalTrafficPolicy: Local)"


def _local_services(reader: Reader, node: Node) -> Iterator[Service]:
    """Yield the Services with ``externalTrafficPolicy: Local`` that may have an endpoint on the Node."""
    pods = reader.pods_on(node.name)
    for namespace in sorted({pod.namespace for pod in pods}):
        members = [pod for pod in pods if pod.namespace == namespace]
        for service in reader.services(namespace):
            if service.local and any(
                pod.unreadable or matches(service.selector, pod.labels) for pod in members
            ):
                yield service


def _needs(reader: Reader, service: Service, node: Node) -> bool:
    """Return whether the Node is the only working target of the Service's load balancer."""
    hosts = reader.endpoint_nodes(service.namespace, service.name)
    others = filter(None, map(reader.node, sorted(hosts - {node.name})))
    return node.name in hosts and not any(map(_is_in_load_balancers, others))


def _expects_another_target(
    reader: Reader, service: Service, node: Node, recently: datetime
) -> bool:
    """Return whether another rotation is moving a Pod of the Service, or such a Pod is about to serve."""
    hosts = reader.endpoint_nodes(service.namespace, service.name)
    others = filter(None, map(reader.node, sorted(hosts - {node.name})))
    if any(other.surge_for or other.deleting for other in others):
        return True
    has_pods = bool(service.selector.match_labels)
    return any(
        pod.deleting or pod.last_change > recently
        for pod in (reader.active_pods(service.namespace, service.selector) if has_pods else ())
        if pod.node_name not in hosts
    )


def _is_in_load_balancers(node: Node) -> bool:
    # Load balancer controllers also deregister a Node that an autoscaler is about to remove.
    leaving = node.deleting or any(
        taint.key in {names.DISRUPTED_TAINT, names.AUTOSCALER_DELETION_TAINT}
        for taint in node.taints
    )
    return node.ready and not leaving and not node.excluded
