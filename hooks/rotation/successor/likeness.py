"""How like the old node its successor has to be: what the policy asks, on top of what the Pods need.

The policy's part gives way where it can't be had; the Pods' part never does.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from hooks import names
from hooks.rotation.model.objects import Claim, Node, Policy, Pool, Requirement
from hooks.rotation.successor.demands import Demands
from hooks.rotation.successor.requirements import given_up, intersection, resolve

_OF_IMAGES: Final = frozenset({names.ARCH_LABEL, names.OS_LABEL})
"""A Pod needs these without saying so."""


@dataclass(frozen=True, slots=True)
class Likeness:
    """The node affinity of a placeholder, and the policy's keys that it doesn't require."""

    required: tuple[Requirement, ...]
    preferred: tuple[Requirement, ...]
    given_up: tuple[str, ...]
    """The pool allows nothing that the old node has."""
    relaxed: tuple[str, ...]
    """Such capacity isn't to be had."""


def likeness(pool: Pool, policy: Policy, claim: Claim, node: Node, demands: Demands) -> Likeness:
    """Join ``matchNodeRequirements`` with the demands of the Pods."""
    known = (claim, node.labels, pool.requirements)
    reserved = _reserved(policy, node)
    relaxed = _relaxed(pool, [key for key in policy.required if key not in reserved], claim)
    kept = [key for key in policy.required if key not in (*reserved, *relaxed)]
    required: list[Requirement] = []
    for key in dict.fromkeys((*kept, *demands)):
        asked, needed = resolve((key,) if key in kept else (), *known), demands.get(key, ())
        required += (intersection((*asked, *needed), ()) or needed) if needed else asked
    wished = (key for key in (*policy.preferred, *relaxed) if key not in kept)
    lost = given_up((*policy.required, *policy.preferred), *known)
    return Likeness(tuple(required), resolve(wished, *known), lost, (*reserved, *relaxed))


def _reserved(policy: Policy, node: Node) -> list[str]:
    """The only slot of a reservation may be the old node's; Karpenter takes a free one unasked."""
    if node.labels.get(names.CAPACITY_TYPE_LABEL) != "reserved":
        return []
    return [
        k for k in policy.required if k == names.CAPACITY_TYPE_LABEL or "capacity-reservation" in k
    ]


def fruitless(claim: Claim) -> int:
    """How many of its attempts got no node."""
    return claim.retry_count - claim.other_failures if isinstance(claim.retry_count, int) else 0


def _relaxed(pool: Pool, keys: list[str], claim: Claim) -> list[str]:
    """After one attempt that got no node the capacity type, after two all that images don't need."""
    failures = fruitless(claim)
    if failures < 1:
        return []
    kind = names.CAPACITY_TYPE_LABEL
    fixed = any((r.key, r.operator, len(r.values)) == (kind, "In", 1) for r in pool.requirements)
    if failures == 1 and kind in keys and not fixed:
        return [kind]
    return [key for key in keys if key not in _OF_IMAGES]
