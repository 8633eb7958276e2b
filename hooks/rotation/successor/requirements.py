"""Which scheduling requirements of a node its successor has to meet.

Owns the intersection of where a node is with what its pool still allows. Leaves the shape of
affinities to :mod:`hooks.rotation.successor.affinity`. The operators mean what they mean to
Karpenter (``pkg/scheduling``).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import reduce
from typing import Final

from hooks import names
from hooks.rotation.model.objects import Claim, Requirement

_LARGEST: Final = 2**63 - 1
_INTEGER: Final = re.compile(r"[+-]?[0-9]{1,63}")
_SAYS_NO_VALUE: Final = frozenset({"Exists", "DoesNotExist"})
_MET_BY_ABSENCE: Final = frozenset({"NotIn", "DoesNotExist"})
_KARPENTER_DOMAIN: Final = "karpenter.sh"
_REPLICABLE_OF_KARPENTER: Final = frozenset({names.NODEPOOL_LABEL, names.CAPACITY_TYPE_LABEL})
_OF_PROVIDERS: Final = (
    "karpenter",
    "eks.amazonaws.com",
    "k8s.aws",
    "kubernetes.azure.com",
    "cloud.google.com",
)
"""Parts of the domains under which Karpenter's providers label each node by its instance type."""


@dataclass(frozen=True, slots=True)
class _Allowed:
    """A set of label values: the listed ones, or any; less the barred ones; within bounds.

    A bound also asks that the value is an integer.
    """

    listed: tuple[str, ...] | None = None
    barred: frozenset[str] = frozenset()
    low: int | None = None
    high: int | None = None

    def narrowed(self, requirement: Requirement) -> _Allowed:
        """Return what also meets a requirement; one that can't be read admits nothing."""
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

    def _bounded(self, requirement: Requirement) -> _Allowed:
        bound = _integer(requirement.values[0]) if len(requirement.values) == 1 else None
        if bound is None:
            return replace(self, listed=())
        bound += {"Gt": 1, "Lt": -1}.get(requirement.operator, 0)
        if requirement.operator.startswith("G"):
            return replace(self, low=bound if self.low is None else max(self.low, bound))
        return replace(self, high=bound if self.high is None else min(self.high, bound))

    def admits(self, value: str) -> bool:
        """Whether one value is within bounds and not barred."""
        if value in self.barred:
            return False
        if self.low is None and self.high is None:
            return True
        number = _integer(value)
        return (
            number is not None
            and (self.low is None or number >= self.low)
            and (self.high is None or number <= self.high)
        )

    def as_requirements(self, key: str) -> tuple[Requirement, ...]:
        """Write the set in the operators that Pods may use; empty when it holds nothing."""
        if self.listed is not None:
            values = tuple(value for value in self.listed if self.admits(value))
            return (Requirement(key, "In", values),) if values else ()
        # No label value is a negative integer, so zero is as good as no lower bound.
        low = max(self.low or 0, 0)
        high = _LARGEST if self.high is None else self.high
        if low > high:
            return ()
        bounds = [Requirement(key, "Gt", (str(low - 1),))] if low > 0 else []
        if high < _LARGEST or not bounds:
            bounds.append(Requirement(key, "Lt", (str(min(high + 1, _LARGEST)),)))
        barred = tuple(sorted(self.barred))
        return (*bounds, *((Requirement(key, "NotIn", barred),) if barred else ()))


def _integer(text: str) -> int | None:
    number = int(text) if _INTEGER.fullmatch(text) else None
    return number if number is not None and abs(number) <= _LARGEST else None


def holds(requirement: Requirement, labels: Mapping[str, str]) -> bool:
    """Whether a node with these labels meets a requirement."""
    value = labels.get(requirement.key)
    if value is None:
        return requirement.operator in _MET_BY_ABSENCE
    return bool(_Allowed((value,)).narrowed(requirement).as_requirements(requirement.key))


def bounds(requirements: Iterable[Requirement]) -> tuple[int | None, int | None]:
    """The least and the greatest integer that meet them all; None where they set no such bound."""
    allowed = reduce(_Allowed.narrowed, requirements, _Allowed())
    listed = (_integer(value) for value in allowed.listed or () if allowed.admits(value))
    numbers = [number for number in listed if number is not None]
    return min(numbers, default=allowed.low), max(numbers, default=allowed.high)


def is_of_a_provider(key: str) -> bool:
    """Whether the label is in a domain of one of Karpenter's providers."""
    return any(part in key.rpartition("/")[0] for part in _OF_PROVIDERS)


def follows_from(key: str, given: str) -> bool:
    """Whether all nodes with one value of the label ``given`` have one value of ``key``."""
    name = key.rpartition("/")[2]
    if given == names.INSTANCE_TYPE_LABEL:
        of_its_type = is_of_a_provider(key) and name.startswith(("instance-", "sku-"))
        return key == names.ARCH_LABEL or key.endswith("kubernetes.io/instance-type") or of_its_type
    return key == given or all(
        each == names.ZONE_LABEL or each.endswith("/zone-id") for each in (key, given)
    )


def ruling_out(
    key: str, labels: Mapping[str, str], pool: Iterable[Requirement]
) -> Requirement | None:
    """The requirement of the pool, under whichever key, that leaves no node with this one's ``key``."""
    known = (each for each in pool if key in labels and each.key in labels)
    return next((e for e in known if follows_from(e.key, key) and not holds(e, labels)), None)


def same_type(labels: Mapping[str, str], pool: Iterable[Requirement]) -> tuple[Requirement, ...]:
    """What asks for this node's instance type; nothing where the pool no longer allows that."""
    key = names.INSTANCE_TYPE_LABEL
    allowed = key in labels and all(holds(e, labels) for e in pool if follows_from(e.key, key))
    return (Requirement(key, "In", (labels[key],)),) if allowed else ()


def needs_the_label(requirement: Requirement) -> bool:
    """Whether a node without that label fails it."""
    return requirement.operator not in _MET_BY_ABSENCE


def intersection(
    wanted: Sequence[Requirement], pool: Iterable[Requirement]
) -> tuple[Requirement, ...] | None:
    """Write what meets all of ``wanted``, which are of one key, in a pool; None: no node does."""
    key = wanted[0].key
    every = [*wanted, *(each for each in pool if each.key == key)]
    if not any(map(needs_the_label, every)):
        return tuple(dict.fromkeys(wanted))
    allowed = reduce(_Allowed.narrowed, every, _Allowed())
    if (allowed.listed, allowed.low, allowed.high) == (None, None, None):
        return tuple(dict.fromkeys(wanted))
    return allowed.as_requirements(key) or None


def resolve(
    keys: Iterable[str],
    claim: Claim,
    node_labels: Mapping[str, str],
    pool_requirements: Iterable[Requirement],
) -> tuple[Requirement, ...]:
    """Return what a successor must meet for ``keys``, in their order.

    The Node's label is where the node really is, and wins; for a key without a label the claim's
    own In values and numeric bounds count; a key that neither knows is skipped. All of it is
    narrowed to what the pool allows now. A key of which the pool allows nothing any more is left
    out, since no successor could ever meet it: :func:`given_up` names it. Numeric bounds are
    written as Gt and Lt, which is all that Pods know, and never loosened.
    """
    pool = tuple(pool_requirements)
    found = (_resolved(key, claim, node_labels, pool) for key in dict.fromkeys(keys))
    return tuple(requirement for each in found for requirement in each or ())


def given_up(
    keys: Iterable[str],
    claim: Claim,
    node_labels: Mapping[str, str],
    pool_requirements: Iterable[Requirement],
) -> tuple[str, ...]:
    """Name those of ``keys`` that the node has, but no successor from this pool can meet.

    Either the pool's template changed, or the key is one that Karpenter lets no Pod ask for.
    """
    pool = tuple(pool_requirements)
    return tuple(
        key for key in dict.fromkeys(keys) if _resolved(key, claim, node_labels, pool) == ()
    )


def _resolved(
    key: str, claim: Claim, node_labels: Mapping[str, str], pool: tuple[Requirement, ...]
) -> tuple[Requirement, ...] | None:
    """Return a key's requirements: empty when the pool leaves nothing, None when none is known."""
    allowed = _of_the_node(key, claim, node_labels)
    if allowed is None:
        return None
    if not is_replicable(key) or ruling_out(key, node_labels, pool):
        return ()
    for requirement in pool:
        if requirement.key == key:
            allowed = allowed.narrowed(requirement)
    return allowed.as_requirements(key)


def _of_the_node(key: str, claim: Claim, node_labels: Mapping[str, str]) -> _Allowed | None:
    if key in node_labels:
        return _Allowed(listed=(node_labels[key],))
    allowed = _Allowed()
    for requirement in claim.requirements:
        if requirement.key == key and requirement.operator not in _SAYS_NO_VALUE:
            allowed = allowed.narrowed(requirement)
    # What a node must not be doesn't say what it is.
    is_known = (allowed.listed, allowed.low, allowed.high) != (None, None, None)
    return allowed if is_known else None


def is_replicable(key: str) -> bool:
    """Whether Karpenter provisions for a Pod that requires this key.

    It refuses the host name, which no new node shares, and most labels of its own domain.
    """
    domain = key.rpartition("/")[0]
    own = domain == _KARPENTER_DOMAIN or domain.endswith("." + _KARPENTER_DOMAIN)
    return key != names.HOSTNAME_LABEL and (not own or key in _REPLICABLE_OF_KARPENTER)
