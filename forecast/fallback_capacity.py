"""Warn if rotations would keep nodes on fallback capacity, which Karpenter's own expiry would give up.

After an expiry, Karpenter chooses freely where the Pods go. A rotation asks for a node like the old one.
Consolidation makes up for that difference, so these findings apply only to NodePools without it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from forecast.nodepool_budgets import Disruption, pauses_of
from forecast.wording import named
from hooks import names
from hooks.rotation.model.codes import Finding, ObjectCode, warning
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.consolidation import ALWAYS
from hooks.rotation.policy.unrotatable import is_retired
from hooks.rotation.successor.requirements import labels_satisfy


def fallback_findings(
    policy: Policy,
    pool: Pool,
    disruption: Disruption,
    claims: Sequence[Claim],
    pools: Sequence[Pool],
) -> Iterator[Finding]:
    """Yield the warnings for one NodePool and its NodeClaims. ``pools`` are all NodePools of the cluster."""
    consolidates = disruption.consolidates and ALWAYS not in pauses_of(disruption.budgets)
    if consolidates or policy.recreate or pool.static:
        return
    if names.CAPACITY_TYPE_LABEL in policy.required and _mixes_spot_and_on_demand(pool, claims):
        others = ", ".join(key for key in policy.required if key != names.CAPACITY_TYPE_LABEL)
        yield warning(
            ObjectCode.CAPACITY_TYPE_KEPT,
            "A node that fell back to on-demand is always replaced by another on-demand node, even when"
            " spot capacity is available again, because consolidation is off and the policy requires"
            f" the same capacity type. Set surge.matchNodeRequirements.required to [{others}].",
            "spec.surge.matchNodeRequirements.required",
        )
    if preferred := [other.name for other in pools if _is_preferred(other, pool)]:
        yield warning(
            ObjectCode.NODEPOOL_KEPT,
            f"Karpenter prefers {named('NodePool', preferred)} (spec.weight), but a rotation replaces a"
            " node only within its own NodePool, and consolidation is off. Pods that fell back to this"
            " NodePool stay in it. To let them return, set consolidationPolicy to"
            " WhenEmptyOrUnderutilized, or leave this NodePool out of the RotationPolicy.",
            "spec.weight",
        )


def _mixes_spot_and_on_demand(pool: Pool, claims: Sequence[Claim]) -> bool:
    rules = [each for each in pool.requirements if each.key == names.CAPACITY_TYPE_LABEL]
    if not rules:
        # The default depends on the cloud provider.
        return any(claim.capacity_type == "spot" for claim in claims)
    return all(
        labels_satisfy(rule, {names.CAPACITY_TYPE_LABEL: capacity_type})
        for rule in rules
        for capacity_type in ("spot", "on-demand")
    )


def _is_preferred(other: Pool, pool: Pool) -> bool:
    """Return whether Karpenter would try ``other`` first for the Pods that tolerate the nodes of ``pool``."""
    if other.weight <= pool.weight or other.static or is_retired(other):
        return False
    return all(taint in pool.taints for taint in other.taints)
