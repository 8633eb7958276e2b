"""Warn if rotations would keep nodes on fallback capacity, which Karpenter's own expiry would give up.

After an expiry, Karpenter chooses freely where the Pods go. A rotation asks for a node like the old one.
Consolidation makes up for that difference, so these findings mostly concern NodePools without it.
"""

from collections.abc import Iterator, Sequence

from hooks import names
from hooks.rotation.checks.may_start.successor_pools import selected_pools
from hooks.rotation.disruption.budgets import pauses_of
from hooks.rotation.model.codes import Finding, ObjectCode, warning
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.consolidation import ALWAYS_PAUSED
from hooks.rotation.policy.unrotatable import is_retired
from hooks.rotation.successor.requirements import labels_satisfy
from noderotation.forecast.wording import named


def fallback_findings(
    policy: Policy, pool: Pool, claims: Sequence[Claim], pools: Sequence[Pool]
) -> Iterator[Finding]:
    """Yield the warnings for one NodePool and its NodeClaims. ``pools`` are all NodePools of the cluster."""
    if policy.recreate or pool.static:
        return
    consolidates = is_consolidated(pool)
    selected = selected_pools(policy, pools) if policy.chooses_pools else []
    if names.CAPACITY_TYPE_LABEL in policy.required:
        # The user has asked for these NodePools, so this matters even with consolidation.
        if ruled_out := _ruled_out_by_capacity_type(pool, claims, selected):
            yield _capacity_type_kept(
                policy,
                f"Karpenter prefers {named('NodePool', ruled_out)}, but cannot provision the successor"
                " there in spite of surge.successorNodePools, because the policy requires the old node's"
                " capacity type.",
            )
        elif not consolidates and _mixes_spot_and_on_demand(pool, claims):
            yield _capacity_type_kept(
                policy,
                "A node that fell back to on-demand is always replaced by another on-demand node, even when"
                " spot capacity is available again, because consolidation is off and the policy requires"
                " the same capacity type.",
            )
    preferred = [each.name for each in pools if is_preferred(each, pool) and each not in selected]
    if preferred and not consolidates:
        strategy = "" if policy.move_first else " (which needs the default strategy, MoveFirst)"
        yield warning(
            ObjectCode.NODEPOOL_KEPT,
            f"Karpenter prefers {named('NodePool', preferred)} (spec.weight), but the policy asks for no"
            " successor there, and consolidation is off. Pods that fell back to this NodePool do not"
            f" return. Select the preferred NodePools in surge.successorNodePools{strategy}, or set"
            " consolidationPolicy to WhenEmptyOrUnderutilized.",
            "spec.weight",
        )


def is_consolidated(pool: Pool) -> bool:
    """Return whether the NodePool has consolidation on, and no disruption budget pauses it at all times."""
    return pool.disruption.consolidates and ALWAYS_PAUSED not in pauses_of(pool.disruption.budgets)


def _capacity_type_kept(policy: Policy, problem: str) -> Finding:
    others = ", ".join(key for key in policy.required if key != names.CAPACITY_TYPE_LABEL)
    return warning(
        ObjectCode.CAPACITY_TYPE_KEPT,
        f"{problem} Set surge.matchNodeRequirements.required to [{others}].",
        "spec.surge.matchNodeRequirements.required",
    )


def _ruled_out_by_capacity_type(
    pool: Pool, claims: Sequence[Claim], selected: Sequence[Pool]
) -> list[str]:
    """Return the preferred ``selected`` NodePools that lack a capacity type of the nodes in ``pool``."""
    in_use = {claim.capacity_type for claim in claims if claim.capacity_type}
    if not in_use:
        in_use = {"on-demand" if allows_capacity_type(pool, "on-demand") else "spot"}
    choice = [each for each in selected if not each.static and not is_retired(each)]
    # A rotation drops a required value that none of the NodePools allows.
    enforced = [kind for kind in in_use if any(allows_capacity_type(each, kind) for each in choice)]
    preferred = [each for each in choice if is_preferred(each, pool)]
    return [
        each.name
        for each in preferred
        if not all(allows_capacity_type(each, kind) for kind in enforced)
    ]


def allows_label(pool: Pool, key: str, value: str) -> bool:
    """Return whether the NodePool's requirements allow a node with this well-known label."""
    return all(labels_satisfy(rule, {key: value}) for rule in pool.requirements if rule.key == key)


def allows_capacity_type(pool: Pool, capacity_type: str) -> bool:
    """Return whether the NodePool's requirements allow a node of this capacity type, such as "spot"."""
    return allows_label(pool, names.CAPACITY_TYPE_LABEL, capacity_type)


def _mixes_spot_and_on_demand(pool: Pool, claims: Sequence[Claim]) -> bool:
    rules = [each for each in pool.requirements if each.key == names.CAPACITY_TYPE_LABEL]
    if not rules:
        # The default depends on the cloud provider.
        return any(claim.capacity_type == "spot" for claim in claims)
    return allows_capacity_type(pool, "spot") and allows_capacity_type(pool, "on-demand")


def is_preferred(other: Pool, pool: Pool) -> bool:
    """Return whether Karpenter would try ``other`` first for the Pods that tolerate the nodes of ``pool``."""
    if other.weight <= pool.weight or other.static or is_retired(other):
        return False
    return all(taint in pool.taints for taint in other.taints)
