"""Evaluates and combines node label requirements, to find those that a successor must meet.

The replacement should have the old node's label values, as far as the NodePool still allows them.
Operators such as ``In`` and ``Gt`` have the same meaning as in Karpenter's ``pkg/scheduling``.
:mod:`hooks.rotation.successor.affinity` turns the results into a Pod's node affinity.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import reduce
from math import inf
from typing import Final

from hooks import names
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.selectors import Requirement

_MAX_INT64: Final = 2**63 - 1
_INTEGER: Final = re.compile(r"[+-]?[0-9]{1,63}")
_OPERATORS_WITHOUT_VALUES: Final = frozenset({"Exists", "DoesNotExist"})
_OPERATORS_MET_WITHOUT_LABEL: Final = frozenset({"NotIn", "DoesNotExist"})
_ALLOWED_KARPENTER_LABELS: Final = frozenset({names.NODEPOOL_LABEL, names.CAPACITY_TYPE_LABEL})
_PROVIDER_DOMAIN_PARTS: Final = (
    "karpenter",
    "eks.amazonaws.com",
    "k8s.aws",
    "kubernetes.azure.com",
    "cloud.google.com",
)
"""Substrings of the label domains in which Karpenter's cloud providers describe a node's instance type."""


@dataclass(frozen=True, slots=True)
class _AllowedValues:
    """The set of values that a node label is allowed to have."""

    # The allowed values, or None to allow any.
    listed: tuple[str, ...] | None = None
    barred: frozenset[str] = frozenset()
    # Inclusive bounds. Setting either one also requires the value to be an integer.
    low: float = -inf
    high: float = inf

    @property
    def is_bounded(self) -> bool:
        """Whether only integers are allowed."""
        return (self.low, self.high) != (-inf, inf)

    @property
    def is_open(self) -> bool:
        """Whether any value is allowed that is not barred."""
        return self.listed is None and not self.is_bounded

    def narrowed(self, requirement: Requirement) -> _AllowedValues:
        """Return a copy of this set that keeps only the label values that meet ``requirement``.

        The copy is empty if the requirement is invalid, such as ``Gt`` without a number.
        """
        match requirement.operator:
            case "Exists":
                return self
            case "In":
                values = self.listed if self.listed is not None else requirement.values
                kept = (value for value in values if value in requirement.values)
                return replace(self, listed=tuple(dict.fromkeys(kept)))
            case "NotIn":
                return replace(self, barred=self.barred | set(requirement.values))
            case "Gt" | "Gte" | "Lt" | "Lte":
                return self._bounded(requirement)
            case _:
                return replace(self, listed=())

    def _bounded(self, requirement: Requirement) -> _AllowedValues:
        bound = _parse_int64(requirement.values[0]) if len(requirement.values) == 1 else None
        if bound is None:
            return replace(self, listed=())
        bound += {"Gt": 1, "Lt": -1}.get(requirement.operator, 0)
        if requirement.operator.startswith("G"):
            return replace(self, low=max(self.low, bound))
        return replace(self, high=min(self.high, bound))

    def admits(self, value: str) -> bool:
        """Return whether ``value`` is within this set's numeric bounds and is not an excluded value."""
        # `listed` is not checked here. The caller must check that list separately.
        if value in self.barred:
            return False
        if not self.is_bounded:
            return True
        number = _parse_int64(value)
        return number is not None and self.low <= number <= self.high

    def as_requirements(self, key: str) -> tuple[Requirement, ...]:
        """Return this set of values as requirements on ``key``, using only operators valid in a Pod.

        The result is empty if the set contains no value.
        """
        if self.listed is not None:
            values = tuple(value for value in self.listed if self.admits(value))
            return (Requirement(key, "In", values),) if values else ()
        # A label value cannot be a negative integer, so a lower bound of zero is the same as none.
        low = max(self.low, 0)
        high = min(self.high, _MAX_INT64)
        if low > high:
            return ()
        # Pods support only the comparisons Gt and Lt. The conversion never loosens a bound.
        bounds = [Requirement(key, "Gt", (str(low - 1),))] if low > 0 else []
        if high < _MAX_INT64 or not bounds:
            bounds.append(Requirement(key, "Lt", (str(min(high + 1, _MAX_INT64)),)))
        barred = tuple(sorted(self.barred))
        return (*bounds, *((Requirement(key, "NotIn", barred),) if barred else ()))


def _parse_int64(text: str) -> int | None:
    number = int(text) if _INTEGER.fullmatch(text) else None
    return number if number is not None and abs(number) <= _MAX_INT64 else None


def labels_satisfy(requirement: Requirement, labels: Mapping[str, str]) -> bool:
    """Return whether a node with these labels meets the requirement."""
    value = labels.get(requirement.key)
    if value is None:
        return requirement.operator in _OPERATORS_MET_WITHOUT_LABEL
    return bool(_AllowedValues((value,)).narrowed(requirement).as_requirements(requirement.key))


def integer_bounds(requirements: Iterable[Requirement]) -> tuple[int | None, int | None]:
    """Return the smallest and the largest integer label value that meet all the requirements.

    Either is None if the requirements set no such bound.
    """
    allowed = reduce(_AllowedValues.narrowed, requirements, _AllowedValues())
    listed = (_parse_int64(value) for value in allowed.listed or () if allowed.admits(value))
    numbers = [number for number in listed if number is not None]
    low = None if allowed.low == -inf else int(allowed.low)
    high = None if allowed.high == inf else int(allowed.high)
    return min(numbers, default=low), max(numbers, default=high)


def is_provider_label(key: str) -> bool:
    """Return whether the label key is in the domain of a Karpenter cloud provider, such as ``k8s.aws``."""
    return any(part in key.rpartition("/")[0] for part in _PROVIDER_DOMAIN_PARTS)


def is_determined_by(key: str, given: str) -> bool:
    """Return whether a node's value for the label ``given`` determines its value for the label ``key``.

    For example, the instance type determines the architecture, and the zone determines the zone ID.
    """
    name = key.rpartition("/")[2]
    if given == names.INSTANCE_TYPE_LABEL:
        describes_type = is_provider_label(key) and name.startswith(("instance-", "sku-"))
        return (
            key == names.ARCH_LABEL or key.endswith("kubernetes.io/instance-type") or describes_type
        )
    return key == given or all(
        label == names.ZONE_LABEL or label.endswith("/zone-id") for label in (key, given)
    )


def conflicting_requirement(
    key: str, labels: Mapping[str, str], pool_requirements: Iterable[Requirement]
) -> Requirement | None:
    """Return the NodePool requirement that forbids the old node's value for the label ``key``, or None.

    ``labels`` are the old node's labels.
    """
    relevant = (rule for rule in pool_requirements if key in labels and rule.key in labels)
    # The requirement may be on a different label than `key`. For example, a requirement on the
    # architecture can rule out an instance type.
    return next(
        (e for e in relevant if is_determined_by(e.key, key) and not labels_satisfy(e, labels)),
        None,
    )


def require_same_instance_type(
    labels: Mapping[str, str], pool_requirements: Iterable[Requirement]
) -> tuple[Requirement, ...]:
    """Return a one-item tuple that requires the instance type found in the old node's ``labels``.

    The tuple is empty if the instance type is unknown, or if the NodePool no longer allows that type.
    """
    key = names.INSTANCE_TYPE_LABEL
    allowed = key in labels and all(
        labels_satisfy(e, labels) for e in pool_requirements if is_determined_by(e.key, key)
    )
    return (Requirement(key, "In", (labels[key],)),) if allowed else ()


def requires_label(requirement: Requirement) -> bool:
    """Return whether a node must have the requirement's label in order to meet the requirement."""
    return requirement.operator not in _OPERATORS_MET_WITHOUT_LABEL


def intersect_requirements(
    wanted: Sequence[Requirement], pool_requirements: Iterable[Requirement]
) -> tuple[Requirement, ...] | None:
    """Return requirements for the label values that both ``wanted`` and the NodePool allow.

    The requirements in ``wanted`` must all be for the same label. Return None if no node of the NodePool
    can satisfy ``wanted``.
    """
    key = wanted[0].key
    combined = [*wanted, *(rule for rule in pool_requirements if rule.key == key)]
    if not any(map(requires_label, combined)):
        return tuple(dict.fromkeys(wanted))
    allowed = reduce(_AllowedValues.narrowed, combined, _AllowedValues())
    if allowed.is_open:
        return tuple(dict.fromkeys(wanted))
    return allowed.as_requirements(key) or None


def requirements_matching_node(
    keys: Iterable[str], claim: Claim, node_labels: Mapping[str, str], pool: Sequence[Requirement]
) -> tuple[Requirement, ...]:
    """Return node requirements that make the new node match the old node in each label named in ``keys``.

    A label is skipped if its value on the old node is unknown, or if no new node can have that value.
    """
    # The result follows the order of `keys`. Values that the NodePool no longer allows are removed, and
    # unmatchable_keys() lists the keys that have no value left.
    per_key = (_requirements_for_key(key, claim, node_labels, pool) for key in dict.fromkeys(keys))
    return tuple(requirement for requirements in per_key for requirement in requirements or ())


def unmatchable_keys(
    keys: Iterable[str], claim: Claim, node_labels: Mapping[str, str], pool: Sequence[Requirement]
) -> tuple[str, ...]:
    """Return the label keys in ``keys`` whose value noderotation cannot carry over to the new node.

    For example, the NodePool no longer allows the old node's zone, or the label is the hostname, for which
    Karpenter provisions no node.
    """
    return tuple(
        key
        for key in dict.fromkeys(keys)
        # A key for which the old node has no value gives None, and is not returned.
        if _requirements_for_key(key, claim, node_labels, pool) == ()
    )


def _requirements_for_key(
    key: str, claim: Claim, node_labels: Mapping[str, str], pool: Sequence[Requirement]
) -> tuple[Requirement, ...] | None:
    """Return node requirements that give a new node the old node's value for the label ``key``.

    An example is ``zone In us-east-1a``. Return an empty tuple if Karpenter would provision no such node,
    and None if the old node's value is unknown.
    """
    allowed = _old_node_values(key, claim, node_labels)
    if allowed is None:
        return None
    if not can_pod_require(key) or conflicting_requirement(key, node_labels, pool):
        return ()
    for requirement in pool:
        if requirement.key == key:
            allowed = allowed.narrowed(requirement)
    return allowed.as_requirements(key)


def _old_node_values(
    key: str, claim: Claim, node_labels: Mapping[str, str]
) -> _AllowedValues | None:
    """Return the old Node's value for the label ``key``, as a set with one value.

    If the Node lacks the label, return the values that its NodeClaim's requirements allow. Return None if
    the NodeClaim has no ``In`` list or numeric bound for the label either.
    """
    if key in node_labels:
        return _AllowedValues(listed=(node_labels[key],))
    allowed = _AllowedValues()
    for requirement in claim.requirements:
        if requirement.key == key and requirement.operator not in _OPERATORS_WITHOUT_VALUES:
            allowed = allowed.narrowed(requirement)
    # NotIn requirements alone do not reveal which value the node has.
    return None if allowed.is_open else allowed


def can_pod_require(key: str) -> bool:
    """Return whether Karpenter provisions a node for a Pod that requires this label key.

    Karpenter provisions no node for a Pod that requires the hostname label or most ``karpenter.sh`` labels.
    """
    # A new node never has the hostname of an existing node.
    if key == names.HOSTNAME_LABEL:
        return False
    in_karpenter_domain = f".{key.rpartition('/')[0]}".endswith(".karpenter.sh")
    return not in_karpenter_domain or key in _ALLOWED_KARPENTER_LABELS
