"""Computes the requests of the placeholder Pod, which reserves capacity for the old node's Pods.

The requests are the sum of those Pods' requests, capped ("clamped") at what Karpenter expects a new
node to have left after its DaemonSets. The cap is needed because a real node can have slightly more
allocatable resources than Karpenter estimates for its instance type. For a very full node, the uncapped
sum would exceed that estimate and fit on no new node of the same type.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from fractions import Fraction
from functools import reduce

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import FINISHED_PHASES, Pod
from hooks.rotation.model.quantity import Quantity, Resources
from hooks.rotation.successor.pod_constraints import daemon_runs_on
from hooks.rotation.successor.pod_requests import (
    PODS_RESOURCE,
    PodCounts,
    daemon_overhead,
    daemon_requests,
    effective_requests,
    is_extended,
    max_resources,
    reschedulable_pods,
    reschedulable_requests,
    sum_resources,
    total_requests,
)


@dataclass(frozen=True, slots=True)
class PlaceholderSize:
    """The resource requests of the placeholder Pod, which reserves capacity for the old node's Pods."""

    requests: Resources
    # The total that DaemonSet Pods will request on the new node.
    daemons: Resources
    # Any reduction of the requests that was made to fit on the new node.
    clamped: ClampResult
    # How many of the old node's Pods were counted and skipped.
    census: PodCounts
    # The old node's amount of each device that it has more of than Karpenter knows, such as GPU slices.
    shared_devices: Resources

    @property
    def shortfall(self) -> Resources:
        """The amount of each resource that a new node of the old instance type may lack."""
        cuts = () if self.clamped.outcome is ClampOutcome.REFUSED else self.clamped.cuts
        return {
            cut.resource: cut.beyond_band if cut.is_shared_device else cut.shortfall for cut in cuts
        }


def compute_placeholder_size(
    pool: Pool, claim: Claim, node: Node, pods: Sequence[Pod], daemon_sets: Iterable[Pod] = ()
) -> PlaceholderSize:
    """Compute the requests of a placeholder Pod that reserves capacity for the old node's ``pods``.

    ``daemon_sets`` has one Pod for each DaemonSet in the cluster, built from its template.
    """
    wanted, census = reschedulable_requests(pods)
    wanted = sum_resources((wanted, total_requests(filter(_follows_its_clients, pods))))
    expected_daemons = expected_daemon_pods(pool, node, daemon_sets)
    daemons = daemon_overhead((p for p in pods if not _follows_its_clients(p)), expected_daemons)
    # A device plugin that is restarting advertises less than the running Pods already have.
    in_use = total_requests(pod for pod in pods if pod.phase == "Running")
    devices = {name: amount for name, amount in in_use.items() if is_extended(name)}
    actual = max_resources(node.allocatable, devices)
    planned = claim.allocatable
    reduced, clamped = clamp_requests(
        {**wanted, PODS_RESOURCE: Fraction(census.counted)},
        {**daemons, PODS_RESOURCE: Fraction(len(daemon_requests(pods, expected_daemons)))},
        planned,
        actual,
    )
    requests: Resources = {name: reduced[name] for name in wanted}
    if clamped.outcome is ClampOutcome.BAND_EXCEEDED:
        # Several Pods can be split across two nodes, but a single Pod that is too large needs a larger
        # node.
        largest: Resources = reduce(
            max_resources, map(effective_requests, reschedulable_pods(pods)), {}
        )
        if any(largest.get(c.resource, 0) > c.limit + c.band for c in clamped.cuts):
            requests = _with_whole_devices(wanted, clamped.cuts)
            clamped = replace(clamped, outcome=ClampOutcome.REFUSED)
    shared = {k: v for k, v in actual.items() if is_extended(k) and v > planned.get(k, 0)}
    return PlaceholderSize(requests, daemons, clamped, census, shared)


def _follows_its_clients(pod: Pod) -> bool:
    """Return whether the Pod is a helper that needs capacity after the drain, unknown to Karpenter."""
    # An operator may start its Pod on every new node at once. A placeholder Pod that requested the same
    # capacity again would then fit on none of the nodes that Karpenter provisions for it.
    return pod.is_node_helper and not pod.has_custom_controller and pod.phase not in FINISHED_PHASES


def _with_whole_devices(wanted: Resources, cuts: Iterable[ClampedResource]) -> Resources:
    """Return the full requests, except that slices of a device do not count as one device each."""
    return {**wanted, **{cut.resource: cut.limit for cut in cuts if cut.is_shared_device}}


def unlisted_extended_resources(claim: Claim, requests: Resources) -> list[str]:
    """Return the names of the extended resources in ``requests`` that the NodeClaim does not list.

    An example is ``nvidia.com/gpu`` if the NodeClaim's ``status.allocatable`` lacks it. Huge pages count too.
    """
    allocatable = claim.allocatable
    # Karpenter does not know that the instance type has these resources. A NodeClaim that reports no
    # allocatable at all gives an empty result.
    return [
        name for name in requests if allocatable and is_extended(name) and name not in allocatable
    ]


def expected_daemon_pods(pool: Pool, old: Node, daemon_sets: Iterable[Pod]) -> list[Pod]:
    """Return the DaemonSet Pods that would run on the node that replaces ``old``.

    The new node is assumed to have the old node's labels, except where the NodePool's template requires
    other values.
    """
    changed = {
        requirement.key: requirement.values[0]
        for requirement in pool.requirements
        if requirement.operator == "In"
        and requirement.values
        and old.labels.get(requirement.key) not in requirement.values
    }
    new_node = replace(old, labels={**old.labels, **changed})
    return [pod for pod in daemon_sets if daemon_runs_on(pod, new_node, pool.taints)]


_ZERO = Fraction(0)


class ClampOutcome(StrEnum):
    """The result of trying to reduce the placeholder Pod's requests so that the Pod fits on a new node.

    ``NONE`` means that the requests already fit. noderotation reports every other result to the user.
    """

    NONE = "none"
    CLAMPED = "clamped"
    # The expected amount is at most the Node's allocatable minus its NodeClaim's. Karpenter's low
    # estimate of the node size does not explain a larger reduction, so something else is wrong too.
    BAND_EXCEEDED = "bandExceeded"
    """The requests had to be reduced by an unexpectedly large amount to fit on a new node."""
    ENLARGED = "enlarged"
    """The requests were not reduced, because the NodePool may allow a larger node."""
    REFUSED = "refused"
    """The requests were not reduced, because the largest Pod would not fit on a node of the same type.

    The placeholder Pod requests the full sum, so that Karpenter provisions a larger node.
    """


@dataclass(frozen=True, slots=True)
class ClampedResource:
    """A resource, such as CPU, for which the old node's Pods request more than a new node would offer."""

    resource: str
    # The sum of the requests of the old node's Pods.
    wanted: Quantity
    # What a new node of the same instance type has left after its DaemonSets.
    limit: Quantity
    # How far Karpenter underestimated the old node: the Node's allocatable minus the NodeClaim's. It is
    # zero unless both report the resource, because an unknown underestimate explains nothing.
    band: Quantity = _ZERO

    @property
    def shortfall(self) -> Quantity:
        """The amount that the Pods request beyond what a new node of the same type offers."""
        return self.wanted - self.limit

    @property
    def is_shared_device(self) -> bool:
        """Whether the old Node offers more of this device than the instance has, as with time-slicing."""
        return is_extended(self.resource) and self.band > 0

    @property
    def beyond_band(self) -> Quantity:
        """The part of the shortfall that even a node exactly like the old one would have."""
        return max(self.shortfall - self.band, _ZERO)

    @property
    def exceeds_band(self) -> bool:
        """Whether the old node's Pods exceed a new node's estimated capacity by more than ``band``."""
        return self.shortfall > self.band


@dataclass(frozen=True, slots=True)
class ClampResult:
    """The result of reducing the placeholder Pod's requests to fit on a new node.

    ``cuts`` has one entry for each resource that did not fit, sorted by name. It is empty if everything
    fits.
    """

    outcome: ClampOutcome = ClampOutcome.NONE
    cuts: tuple[ClampedResource, ...] = ()


def clamp_requests(
    wanted: Resources,
    daemons: Resources,
    planned: Resources,
    actual: Resources,
) -> tuple[Resources, ClampResult]:
    """Reduce the placeholder Pod's ``wanted`` requests to what a new node has left after its DaemonSets.

    Return the capped requests and a record of what was reduced. ``planned`` is the allocatable capacity that
    Karpenter estimated in the old NodeClaim, and ``actual`` is the allocatable capacity of the old Node.
    """
    # The new node is assumed to have the old instance type. `daemons` is what the DaemonSets request. A
    # resource missing from `planned` is not capped.
    cuts: tuple[ClampedResource, ...] = ()
    for name in sorted(wanted.keys() & planned.keys()):
        limit = max(planned[name] - daemons.get(name, _ZERO), _ZERO)
        if wanted[name] > limit:
            band = actual[name] - planned[name] if name in actual else _ZERO
            cuts += (ClampedResource(name, wanted[name], limit, band),)
    if not cuts:
        return wanted, ClampResult()
    # If the DaemonSets use up a wanted resource, leave all requests unchanged. Capping that request at
    # zero would let the placeholder Pod fit anywhere and reserve nothing.
    if any(cut.limit == _ZERO and not cut.is_shared_device for cut in cuts):
        return _with_whole_devices(wanted, cuts), ClampResult(ClampOutcome.REFUSED, cuts)
    exceeded = any(cut.exceeds_band for cut in cuts)
    outcome = ClampOutcome.BAND_EXCEEDED if exceeded else ClampOutcome.CLAMPED
    return {**wanted, **{cut.resource: cut.limit for cut in cuts}}, ClampResult(outcome, cuts)
