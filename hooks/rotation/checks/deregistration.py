"""Decides whether the old node leaves its load balancers before the drain, and how long the delete waits.

The only stored state is on the old Node: the label that load balancer controllers watch, and the
``deregistered-at`` annotation. :mod:`hooks.rotation.steps.deregistration` sets both in one patch.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta

from hooks import names
from hooks.rotation.checks.pre_pull import current_pull
from hooks.rotation.model.durations import (
    MAX_CLOCK_SKEW,
    NEVER,
    SECOND,
    ZERO,
    add_clamped,
    format_timestamp,
)
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, ReadError, ReadTimeoutError
from hooks.rotation.model.selectors import matches
from hooks.rotation.model.services import Service
from hooks.rotation.policy.schedule import (
    deregistration_time,
    latest_optional_wait,
    max_pre_pull_time,
)
from hooks.values import value_class


@value_class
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
    if since is None and _has_used_its_time(policy, claim, node, now):
        why = f"it lost the label {names.EXCLUDE_FROM_LOAD_BALANCERS}, and the attempt has no time left"
        return Deregistration(skipped=why)
    obstacle = _find_obstacle(reader, node)
    # A failed read does not cut short a wait that was safe when it began.
    if obstacle is not None and not (since and obstacle.unreadable):
        return obstacle
    blocker = (
        f"The drain waits until {format_timestamp(ends_at)}, so that load balancers can deregister "
        f"Node {node.name}"
    )
    return Deregistration(ends_at, since is None, blocker if now < ends_at else "", expires)


def deregistered_since(claim: Claim, node: Node | None, now: datetime) -> datetime | None:
    """Return since when the current attempt has kept the Node out of its load balancers, or None."""
    if node is None or names.EXCLUDE_FROM_LOAD_BALANCERS not in node.labels:
        return None
    at, started = node.deregistered_at, claim.started_at
    if not isinstance(at, datetime) or not isinstance(started, datetime):
        return None
    return at if started <= at <= now + MAX_CLOCK_SKEW else None


def wait_ends_at(policy: Policy, claim: Claim, began: datetime) -> datetime:
    """Return when a wait that ``began`` then is over. The wait never makes the node expire."""
    # The annotation has whole seconds, so one more second makes up for the rounding.
    end = add_clamped(began, policy.deregistration_delay + SECOND)
    return min(end, latest_optional_wait(policy, claim) or NEVER)


def attempt_time_limit(policy: Policy, claim: Claim, node: Node | None) -> timedelta:
    """Return ``readyTimeout``, plus the limits of a pre-pull and a deregistration that have begun."""
    pulling = ZERO if current_pull(claim) is None else max_pre_pull_time(policy)
    has_begun = node is not None and node.deregistered_at is not None
    return policy.ready_timeout + pulling + (deregistration_time(policy) if has_begun else ZERO)


def _has_used_its_time(policy: Policy, claim: Claim, node: Node, now: datetime) -> bool:
    """Return whether an interrupted wait may not begin again."""
    # Otherwise a controller that keeps removing the label would keep the attempt from ever ending.
    return (
        node.deregistered_at is not None
        and isinstance(claim.started_at, datetime)
        and now - claim.started_at > attempt_time_limit(policy, claim, node)
    )


def _find_obstacle(reader: Reader, node: Node) -> Deregistration | None:
    """Return what happens instead if a Service may need the Node in its load balancer, or else None."""
    try:
        found = (_check_service(reader, each, node) for each in _local_services(reader, node))
        # A reason to wait takes precedence, because skipping the wait begins the drain.
        return max(filter(None, found), key=lambda each: bool(each.blocker), default=None)
    except ReadTimeoutError:
        raise
    except ReadError as error:
        why = (
            "noderotation could not check its Services. The ClusterRole noderotation-hooks must allow"
            " listing services and endpointslices, so apply manifests/hooks/rbac.yaml or upgrade the"
            f" Helm release. The error was: {error}"
        )
        return Deregistration(skipped=why, unreadable=True)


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


def _check_service(reader: Reader, service: Service, node: Node) -> Deregistration | None:
    """Return None if the Service's load balancer can do without the Node, and else what happens instead."""
    hosts = reader.endpoint_nodes(service.namespace, service.name)
    if node.name not in hosts:
        return None
    subject = f"Service {service.namespace}/{service.name} (externalTrafficPolicy: Local)"
    outcome = Deregistration(
        skipped=f"no other node in the load balancer has a Ready endpoint of {subject}. Spread that"
        " Service's Pods over several nodes, or use IP targets"
    )
    for other in filter(None, map(reader.node, sorted(hosts - {node.name}))):
        if _is_in_load_balancers(other):
            return None
        if other.excluded_by_us and other.surge_for:
            outcome = Deregistration(
                blocker=f"The drain waits for the rotation of Node {other.name}, because {subject}"
                " needs one of the two nodes in its load balancer"
            )
    return outcome


def _is_in_load_balancers(node: Node) -> bool:
    # Load balancer controllers also deregister a Node that an autoscaler is about to remove.
    leaving = node.deleting or any(
        taint.key in {names.DISRUPTED_TAINT, "ToBeDeletedByClusterAutoscaler"}
        for taint in node.taints
    )
    return node.ready and not leaving and names.EXCLUDE_FROM_LOAD_BALANCERS not in node.labels
