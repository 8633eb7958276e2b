"""Keeps placeholder Pods from taking the nodes that Karpenter provisions for each other.

The scheduler binds a pending Pod to the first node on which it fits. A small placeholder Pod can therefore
take the node that was made for a large one. Karpenter then provisions another large node, and the small node
is left over. To prevent that, placeholder Pods wait for a node at the same time only if they need the same
kind of node, or different zones.
"""

from collections.abc import Sequence
from fractions import Fraction
from math import ceil
from typing import Final

from hooks import names
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.successor.affinity import count_capacity_failures
from hooks.rotation.successor.minimum_size import estimate_minimum_size
from hooks.rotation.successor.pod_constraints import node_constraints_of
from hooks.rotation.successor.pod_requests import (
    daemon_overhead,
    is_extended,
    reschedulable_pods,
    reschedulable_requests,
    sum_resources,
)
from hooks.rotation.successor.spread import preferred_keys

_ANY_ZONE: Final = "*"
_UNITS: Final = {"cpu": Fraction(1), "memory": Fraction(2 * 2**30)}
"""The resources of the smallest class. Each further class has twice as much, as instance sizes do."""
_ALLOCATABLE_SHARE: Final = Fraction(19, 20)


def size_class(policy: Policy, claim: Claim, node: Node, pods: Sequence[Pod]) -> str:
    """Return the zone and rough size of the node that the Pods need, as in "eu-1a cpu=4,memory=8"."""
    needed = sum_resources((reschedulable_requests(pods)[0], daemon_overhead(pods)))
    units = {
        name: ceil(needed.get(name, 0) / unit / _ALLOCATABLE_SHARE) for name, unit in _UNITS.items()
    }
    units["cpu"] = max(units["cpu"], estimate_minimum_size(node, pods).cpus)
    sizes = [f"{name}={1 << max(count - 1, 0).bit_length()}" for name, count in units.items()]
    sizes += [name for name in needed if is_extended(name)]
    keeps_zone = names.ZONE_LABEL in policy.required and not count_capacity_failures(claim)
    keeps_zone = keeps_zone or any(_needs_its_zone(pod, node) for pod in reschedulable_pods(pods))
    zone = node.labels.get(names.ZONE_LABEL) if keeps_zone else None
    return f"{zone or _ANY_ZONE} {','.join(sizes)}"


def _needs_its_zone(pod: Pod, node: Node) -> bool:
    if names.ZONE_LABEL in preferred_keys(pod, node):
        return True
    # A volume names the zone in a label of its CSI driver.
    only_old_zone = ("In", (node.labels.get(names.ZONE_LABEL),))
    rules = (rule for each in node_constraints_of(pod, node) for rule in each.terms[0])
    return any((rule.operator, rule.values) == only_old_zone for rule in rules)


def may_take_each_others_node(one: str, other: str) -> bool:
    """Return whether placeholder Pods of the two size classes must not wait for a node at the same time."""
    zones = {one.partition(" ")[0], other.partition(" ")[0]}
    # A Pod that may run in any zone also takes a node of its own size that another Pod needs for the zone.
    return one != other and (len(zones) == 1 or _ANY_ZONE in zones)
