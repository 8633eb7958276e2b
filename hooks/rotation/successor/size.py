"""Computes the placeholder Pod's requests: the capacity that the old node's Pods need on the successor node.

The requests are the sum of those Pods' requests, limited (clamped) to what Karpenter expects a new node
to offer after its DaemonSets. Karpenter plans with one allocatable figure for each instance type, and a
real node can be slightly larger. Without the limit, a node filled beyond that figure would produce a
placeholder Pod that fits on no new node.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import reduce

from hooks.rotation.model.objects import Claim, Node, Pod, Pool, Resources
from hooks.rotation.successor.clamp import Clamp, ClampOutcome, clamp
from hooks.rotation.successor.demands import needs
from hooks.rotation.successor.effective import (
    SLOTS,
    Census,
    daemon_overhead,
    daemon_requests,
    effective_requests,
    is_extended,
    larger,
    reschedulable,
    reschedulable_requests,
)
from hooks.rotation.successor.taints import keeping_off


@dataclass(frozen=True, slots=True)
class Size:
    """The placeholder Pod's resource requests, with details on how they were computed.

    ``daemons`` is the total that DaemonSet Pods will request on the new node. ``clamped`` records any
    reduction made to fit on that node, and ``census`` how many Pods were counted and skipped.
    """

    requests: Resources
    daemons: Resources
    clamped: Clamp
    census: Census

    @property
    def shortfall(self) -> Resources:
        """The amount of each resource that the old node's Pods request but the placeholder Pod does not."""
        cuts = () if self.clamped.outcome is ClampOutcome.REFUSED else self.clamped.cuts
        return {cut.resource: cut.shortfall for cut in cuts}


def size(
    pool: Pool, claim: Claim, node: Node, pods: Sequence[Pod], daemon_sets: Iterable[Pod] = ()
) -> Size:
    """Compute the requests of a placeholder Pod that reserves capacity for the old node's ``pods``.

    ``daemon_sets`` has one Pod for each DaemonSet in the cluster, built from its template.
    """
    wanted, census = reschedulable_requests(pods)
    expected_daemons = coming(pool, node, daemon_sets)
    daemons = daemon_overhead(pods, expected_daemons)
    reduced, clamped = clamp(
        {**wanted, SLOTS: Fraction(census.counted)},
        {**daemons, SLOTS: Fraction(len(daemon_requests(pods, expected_daemons)))},
        claim.allocatable,
        node.allocatable,
    )
    requests: Resources = {name: reduced[name] for name in wanted}
    if clamped.outcome is ClampOutcome.BAND_EXCEEDED:
        # Several Pods can be split across two nodes, but a single Pod that is too large needs a larger
        # node.
        largest = reduce(larger, map(effective_requests, reschedulable(pods)))
        if any(
            largest.get(c.resource, 0) > c.limit + (c.band or Fraction(0)) for c in clamped.cuts
        ):
            requests, clamped = wanted, replace(clamped, outcome=ClampOutcome.REFUSED)
    return Size(requests, daemons, clamped, census)


def unplanned(claim: Claim, requests: Resources) -> list[str]:
    """Return the extended resources and huge pages in ``requests`` that the NodeClaim's allocatable lacks.

    Karpenter does not know that the instance type has these resources. The result is empty if the
    NodeClaim reports no allocatable at all.
    """
    allocatable = claim.allocatable
    return [
        name for name in requests if allocatable and is_extended(name) and name not in allocatable
    ]


def coming(pool: Pool, old: Node, daemon_sets: Iterable[Pod]) -> list[Pod]:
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
    return [
        pod
        for pod in daemon_sets
        if not pod.deleting
        and keeping_off(pod, pool.taints) is None
        and all(constraint.is_met(new_node) for constraint in needs(pod, new_node))
    ]
