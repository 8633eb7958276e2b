"""Works out how large a machine must be for the limits that the placeholder Pod cannot request.

One Pod cannot ask for Pod slots or volume attachments, so it asks for a minimum size by node labels. It does
not ask for the old instance type: if that one type lacks spot capacity, Karpenter buys it on demand.
The sizes are estimates. :mod:`hooks.rotation.successor.node_fit` checks the node that Karpenter launches.
"""

from collections.abc import Iterable, Sequence
from fractions import Fraction
from math import ceil
from typing import Final, NamedTuple

from hooks import names
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.selectors import Requirement
from hooks.rotation.successor.pod_requests import (
    POD_ENI_RESOURCE,
    PODS_RESOURCE,
    daemon_requests,
    reschedulable_requests,
)
from hooks.rotation.successor.requirements import integer_bounds, is_provider_label

CPU_LABEL_SUFFIXES: Final = ("/instance-cpu", "/sku-cpu")
_FAMILY_LABEL_SUFFIXES: Final = ("/instance-family", "/sku-family")
_AUTO_MODE_SIZE_LABEL: Final = "eks.amazonaws.com/instance-size"
_EC2_SIZE_LABELS: Final = ("karpenter.k8s.aws/instance-size", _AUTO_MODE_SIZE_LABEL)
_FLEX_LABEL: Final = "karpenter.k8s.aws/instance-capability-flex"
_FLEX_FAMILIES: Final = (
    "c7g-flex",
    "c7i-flex",
    "c8g-flex",
    "c8i-flex",
    "m7g-flex",
    "m7i-flex",
    "m8g-flex",
    "m8i-flex",
    "r8i-flex",
)
"""The families to name if the provider is too old to set ``_FLEX_LABEL``."""
_CONFIGURED_MAX_PODS: Final = frozenset({110, 250})
"""The usual values of a ``maxPods`` setting, which is the same for machines of all sizes."""
_MOST_SLOTS_RESERVED: Final = Fraction(3, 2)
"""By how much custom networking, which reserves a network interface, reduces the Pod slots."""


class _Ec2Size(NamedTuple):
    """What most EC2 instance types offer from some size on. The network interfaces set both limits."""

    cpus: int
    smaller_sizes: tuple[str, ...]
    """The values of ``instance-size`` that offer less, although burstable types have enough CPUs."""
    pod_slots: int
    pod_enis: int
    flex_pod_enis: int
    """The lower limit of the ``-flex`` families, such as ``m7i-flex``."""


# The figures are from the instance type reference of karpenter-provider-aws.
_EC2_SIZES: Final = (
    _Ec2Size(1, (), 4, 4, 1),
    _Ec2Size(1, ("nano", "micro"), 8, 4, 1),
    _Ec2Size(2, ("nano", "micro", "small"), 17, 9, 3),
    _Ec2Size(2, ("nano", "micro", "small", "medium"), 29, 9, 3),
    _Ec2Size(4, (), 58, 18, 8),
    _Ec2Size(8, (), 58, 38, 18),
    _Ec2Size(16, (), 234, 54, 34),
    _Ec2Size(64, (), 737, 106, 47),
)


class MinimumSize(NamedTuple):
    """The least number of CPUs that a machine needs, and the node requirements that ask for the machine."""

    cpus: int = 1
    requirements: tuple[Requirement, ...] = ()


def estimate_minimum_size(
    old: Node, pods: Sequence[Pod], expected_daemons: Iterable[Pod] = ()
) -> MinimumSize:
    """Return the smallest machine that probably has slots for ``pods``, which are all Pods on ``old``."""
    cpus = cpu_count(old)
    old_slots = old.allocatable.get(PODS_RESOURCE)
    if not cpus or not old_slots:
        return MinimumSize()
    requests, census = reschedulable_requests(pods)
    on_every_node = len(daemon_requests(pods, expected_daemons)) + sum(pod.mirror for pod in pods)
    # The share of the old node's Pod slots that the successor needs.
    share = min((census.counted + on_every_node) / old_slots, Fraction(1))
    size_label = next((key for key in _EC2_SIZE_LABELS if key in old.labels), None)
    # In EKS Auto Mode, 110 is only an upper bound.
    if old_slots in _CONFIGURED_MAX_PODS and size_label != _AUTO_MODE_SIZE_LABEL:
        share = Fraction(0)
    if size_label is not None:
        enis = requests.get(POD_ENI_RESOURCE, Fraction(0))
        return _on_ec2(old, size_label, share * old_slots, enis)
    needed = ceil(share * cpus)
    # The placeholder Pod's request for CPU usually asks for enough.
    if needed <= ceil(requests.get("cpu", 0)):
        return MinimumSize()
    return MinimumSize(needed, _at_least(old, needed))


def _on_ec2(old: Node, size_label: str, slots: Fraction, enis: Fraction) -> MinimumSize:
    cpus = cpu_count(old)
    up_to_old = [
        size
        for size in _EC2_SIZES
        if size.cpus <= cpus and old.labels[size_label] not in size.smaller_sizes
    ]
    # If the old node has fewer slots than is usual for its size, so will a smaller one.
    scarcity = up_to_old[-1].pod_slots / old.allocatable[PODS_RESOURCE]
    if scarcity > 1:
        slots *= min(scarcity, _MOST_SLOTS_RESERVED)
    is_flex = "-flex." in old.labels.get(names.INSTANCE_TYPE_LABEL, "")
    for size in up_to_old:
        if slots > size.pod_slots or enis > size.pod_enis:
            continue
        flex_is_enough = enis <= size.flex_pod_enis
        # The NodePool may allow only flex types, so look for a size at which they have enough.
        if is_flex and not flex_is_enough:
            continue
        rules = _at_least(old, size.cpus)
        if size.smaller_sizes:
            rules += (Requirement(size_label, "NotIn", size.smaller_sizes),)
        # Karpenter would otherwise often choose a flex type, because they are cheaper.
        if not flex_is_enough:
            rules += _not_flex(old)
        return MinimumSize(size.cpus, rules)
    # The old node's family offers more than others. A larger size would cost at least twice as much.
    return MinimumSize(cpus, (*as_large_as(old), *same_family(old)))


def _not_flex(old: Node) -> tuple[Requirement, ...]:
    """Return a requirement that excludes the ``-flex`` families, by a label that the provider knows."""
    if _FLEX_LABEL in old.labels:
        return (Requirement(_FLEX_LABEL, "NotIn", ("true",)),)
    key = _provider_label(old, _FAMILY_LABEL_SUFFIXES)
    if key is None:
        return ()
    return (Requirement(key, "NotIn", _FLEX_FAMILIES),)


def size_after_rejection(old: Node, too_small: Sequence[Node]) -> tuple[Requirement, ...]:
    """Return what to require once a node has lacked slots. ``too_small`` are the new nodes that did."""
    # If a machine with as many CPUs was too small, only the old node's family is known to be enough.
    if any(cpu_count(node) >= cpu_count(old) for node in too_small):
        return (*as_large_as(old), *same_family(old))
    return as_large_as(old)


def as_large_as(old: Node) -> tuple[Requirement, ...]:
    """Return node requirements for a machine of at least the old node's size."""
    cpus = cpu_count(old) or 1
    rules = _at_least(old, cpus)
    for key in _EC2_SIZE_LABELS:
        excluded = [size.smaller_sizes for size in _EC2_SIZES if size.cpus == cpus]
        below_old = [sizes for sizes in excluded if sizes and old.labels.get(key) not in sizes]
        if key in old.labels and below_old:
            rules += (Requirement(key, "NotIn", below_old[-1]),)
    return rules


def same_family(old: Node) -> tuple[Requirement, ...]:
    """Return a requirement for the old node's instance family, or for its type if no label has the family."""
    key = _provider_label(old, _FAMILY_LABEL_SUFFIXES) or names.INSTANCE_TYPE_LABEL
    return (Requirement(key, "In", (old.labels[key],)),) if key in old.labels else ()


def cpu_count(node: Node) -> int:
    """Return the number of CPUs in the cloud provider's label of the Node, or 0 if there is none."""
    key = _provider_label(node, CPU_LABEL_SUFFIXES)
    if key is None:
        return 0
    count, _ = integer_bounds((Requirement(key, "In", (node.labels[key],)),))
    return count if count is not None and count > 0 else 0


def _at_least(old: Node, cpus: int) -> tuple[Requirement, ...]:
    key = _provider_label(old, CPU_LABEL_SUFFIXES)
    if key is None or cpus <= 1:
        return ()
    return (Requirement(key, "Gt", (str(cpus - 1),)),)


def _provider_label(node: Node, suffixes: tuple[str, ...]) -> str | None:
    keys = (key for key in node.labels if key.endswith(suffixes) and is_provider_label(key))
    return min(keys, default=None)
