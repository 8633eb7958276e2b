"""How much room a successor has to have: for the Pods that move, beside the DaemonSets."""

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
    """What a placeholder requests, and how it came to that."""

    requests: Resources
    daemons: Resources
    clamped: Clamp
    census: Census

    @property
    def shortfall(self) -> Resources:
        """What the Pods ask for and the placeholder doesn't."""
        cuts = () if self.clamped.outcome is ClampOutcome.REFUSED else self.clamped.cuts
        return {cut.resource: cut.shortfall for cut in cuts}


def size(
    pool: Pool, claim: Claim, node: Node, pods: Sequence[Pod], daemon_sets: Iterable[Pod] = ()
) -> Size:
    """Size the room for a node's ``pods``; ``daemon_sets`` are all of the cluster."""
    wanted, census = reschedulable_requests(pods)
    new = coming(pool, node, daemon_sets)
    daemons = daemon_overhead(pods, new)
    cut, clamped = clamp(
        {**wanted, SLOTS: Fraction(census.counted)},
        {**daemons, SLOTS: Fraction(len(daemon_requests(pods, new)))},
        claim.allocatable,
        node.allocatable,
    )
    requests: Resources = {name: cut[name] for name in wanted}
    if clamped.outcome is ClampOutcome.BAND_EXCEEDED:
        # Several Pods can go to two nodes; one that is too large needs a larger node.
        largest = reduce(larger, map(effective_requests, reschedulable(pods)))
        if any(
            largest.get(c.resource, 0) > c.limit + (c.band or Fraction(0)) for c in clamped.cuts
        ):
            requests, clamped = wanted, replace(clamped, outcome=ClampOutcome.REFUSED)
    return Size(requests, daemons, clamped, census)


def unplanned(claim: Claim, requests: Resources) -> list[str]:
    """The devices and huge pages among these that Karpenter doesn't know the node's type to have."""
    known = claim.allocatable
    return [name for name in requests if known and is_extended(name) and name not in known]


def coming(pool: Pool, old: Node, daemon_sets: Iterable[Pod]) -> list[Pod]:
    """The DaemonSet Pods of a node that is like the old one, but for what the template says now."""
    changed = {
        each.key: each.values[0]
        for each in pool.requirements
        if each.operator == "In" and each.values and old.labels.get(each.key) not in each.values
    }
    new = replace(old, labels={**old.labels, **changed})
    return [
        pod
        for pod in daemon_sets
        if not pod.deleting
        and keeping_off(pod, pool.taints) is None
        and all(need.is_met(new) for need in needs(pod, new))
    ]
