"""Decides when the placeholder Pod asks for a larger node than the old one.

The cloud provider's instance types cannot be listed. The placeholder Pod therefore asks for a larger node
unless the NodePool is known to allow none, and is replaced by a smaller Pod if Karpenter launches nothing.
"""

from collections.abc import Sequence
from datetime import timedelta
from enum import StrEnum
from fractions import Fraction
from typing import Final

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.quantity import Resources
from hooks.rotation.model.selectors import Requirement
from hooks.rotation.successor.nodepool_limits import exceeded_limits
from hooks.rotation.successor.placeholder_size import PlaceholderSize
from hooks.rotation.successor.pod_requests import PODS_RESOURCE, max_resources, sum_resources
from hooks.rotation.successor.requirements import integer_bounds

_CLAIM_TIME: Final = timedelta(seconds=30)
"""Three times the longest that Karpenter batches pending Pods by default."""
_LAUNCH_TIME: Final = timedelta(minutes=2)
_DEFAULT_MAX_PODS: Final = 110
"""The kubelet's default. A limit this high is usually configured, and does not grow with the instance."""
_SIZE_LABELS: Final = {
    "cpu": ("/instance-cpu", "/sku-cpu", "/instance-size"),
    "memory": ("/instance-memory", "/sku-memory"),
}


class TentativeSize(StrEnum):
    """Why a placeholder Pod may be replaced by one of another size, as stored in the Pod's label."""

    ESTIMATED = "estimated"
    """The Pod relies on the new node having more capacity than Karpenter expects, as the old node has."""
    LARGER = "larger"
    """The Pod needs a larger node, which Karpenter may be unable to provision."""


class LargerNode(StrEnum):
    """What became of an attempt's request for a larger node, as stored on the old NodeClaim."""

    LAUNCHED = "launched"
    UNAVAILABLE = "unavailable"


def launch_timeout(policy: Policy, claims: Sequence[Claim]) -> timedelta:
    """Return how long Karpenter gets to launch a larger node. The rest of the attempt fits a smaller one."""
    # A NodeClaim has no instance type until the cloud provider has answered.
    launching = any(not claim.is_launched for claim in claims)
    return min(_LAUNCH_TIME if launching else _CLAIM_TIME, policy.ready_timeout / 4)


def larger_requests(
    pool: Pool, claim: Claim, old: Node, size: PlaceholderSize, required: Sequence[Requirement] = ()
) -> Resources | None:
    """Return requests that make Karpenter provision a node for all Pods, or None if it cannot.

    ``required`` is the placeholder Pod's node affinity.
    """
    planned = claim.allocatable
    raised: Resources = {}
    for cut in size.clamped.cuts:
        if cut.resource == PODS_RESOURCE:
            # A Pod cannot request Pod slots, but an instance with more CPUs usually has more of them.
            if cut.exceeds_band and planned[PODS_RESOURCE] < _DEFAULT_MAX_PODS:
                free = planned.get("cpu", 0) - size.daemons.get("cpu", 0)
                raised = max_resources(raised, {"cpu": free + Fraction(1, 1000)})
        elif not cut.is_shared_device:
            raised = {**raised, cut.resource: cut.wanted}
        elif cut.exceeds_band:
            raised = {**raised, cut.resource: cut.limit + 1}
    requests = max_resources(size.requests, raised)
    rules = (*pool.requirements, *required)
    if not raised or any(_is_largest(old, name, rules) for name in raised):
        return None
    return None if exceeded_limits(pool, sum_resources((requests, size.daemons))) else requests


def _is_largest(old: Node, resource: str, rules: Sequence[Requirement]) -> bool:
    """Return whether the requirements are known to allow no node with more of a resource than ``old``."""
    for key, value in old.labels.items():
        if key.endswith((names.INSTANCE_TYPE_LABEL, *_SIZE_LABELS.get(resource, ()))):
            same = Requirement(key, "In", (value,))
            _, own = integer_bounds((same,))
            _, most = integer_bounds(rule for rule in rules if rule.key == key)
            if same in rules or (own is not None and most is not None and most <= own):
                return True
    return False
