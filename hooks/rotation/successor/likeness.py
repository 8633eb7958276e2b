"""Decides how closely the successor node must resemble the old node.

The policy's ``matchNodeRequirements`` is combined with the constraints of the old node's Pods. The
policy's requirements are relaxed when no such node is available. The Pods' constraints never are.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from hooks import names
from hooks.rotation.model.objects import Claim, Node, Policy, Pool, Requirement
from hooks.rotation.successor.demands import Demands
from hooks.rotation.successor.requirements import given_up, intersection, resolve

_PLATFORM_LABELS: Final = frozenset({names.ARCH_LABEL, names.OS_LABEL})
"""The architecture and OS labels. A Pod's images depend on them even if its spec does not say so."""


@dataclass(frozen=True, slots=True)
class Likeness:
    """The placeholder Pod's node affinity, and the policy's label keys that the affinity does not enforce."""

    required: tuple[Requirement, ...]
    preferred: tuple[Requirement, ...]
    given_up: tuple[str, ...]
    """The label keys dropped because no new node of the NodePool can have the old node's value."""
    relaxed: tuple[str, ...]
    """The label keys that the policy requires but that are waived because such a node may be unavailable."""


def likeness(
    pool: Pool, policy: Policy, claim: Claim, node: Node, pod_requirements: Demands
) -> Likeness:
    """Return the placeholder Pod's node affinity: ``matchNodeRequirements`` plus what the Pods require.

    ``pod_requirements`` holds the label requirements of the old node's Pods. They are always enforced,
    whereas the policy's keys are relaxed after attempts that got no node.
    """
    sources = (claim, node.labels, pool.requirements)
    reserved = _reservation_keys(policy, node)
    relaxed = _keys_to_relax(pool, [key for key in policy.required if key not in reserved], claim)
    kept = [key for key in policy.required if key not in (*reserved, *relaxed)]
    required: list[Requirement] = []
    for key in dict.fromkeys((*kept, *pod_requirements)):
        from_policy, from_pods = (
            resolve((key,) if key in kept else (), *sources),
            pod_requirements.get(key, ()),
        )
        required += (
            (intersection((*from_policy, *from_pods), ()) or from_pods)
            if from_pods
            else from_policy
        )
    preferred_keys = (key for key in (*policy.preferred, *relaxed) if key not in kept)
    dropped = given_up((*policy.required, *policy.preferred), *sources)
    return Likeness(
        tuple(required), resolve(preferred_keys, *sources), dropped, (*reserved, *relaxed)
    )


def _reservation_keys(policy: Policy, node: Node) -> list[str]:
    """Return the required label keys to waive because the old node runs in a capacity reservation.

    The old node may occupy the reservation's only slot. If a slot is free, Karpenter uses it without
    being asked.
    """
    if node.labels.get(names.CAPACITY_TYPE_LABEL) != "reserved":
        return []
    return [
        k for k in policy.required if k == names.CAPACITY_TYPE_LABEL or "capacity-reservation" in k
    ]


def fruitless(claim: Claim) -> int:
    """Return the number of attempts to rotate the NodeClaim that failed because no new node was available."""
    return claim.retry_count - claim.other_failures if isinstance(claim.retry_count, int) else 0


def _keys_to_relax(pool: Pool, keys: list[str], claim: Claim) -> list[str]:
    """Return those of the required label ``keys`` to relax after attempts in which no new node was available.

    After one such attempt, only the capacity type is relaxed. After two, or if relaxing the capacity
    type would change nothing, all keys except the architecture and OS are relaxed.
    """
    failures = fruitless(claim)
    if failures < 1:
        return []
    capacity_key = names.CAPACITY_TYPE_LABEL
    single_type = any(
        (r.key, r.operator, len(r.values)) == (capacity_key, "In", 1) for r in pool.requirements
    )
    if failures == 1 and capacity_key in keys and not single_type:
        return [capacity_key]
    return [key for key in keys if key not in _PLATFORM_LABELS]
