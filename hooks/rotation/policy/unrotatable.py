"""Warns about NodePool settings that prevent rotation regardless of node ages and maintenance windows.

The warnings themselves block nothing, because the settings may be intentional.
:mod:`hooks.rotation.selection.candidates` and :mod:`hooks.rotation.steps.start` decide whether a
rotation starts.
"""

from __future__ import annotations

from collections.abc import Iterator

from hooks import names
from hooks.rotation.model.codes import Finding, ObjectCode, warning
from hooks.rotation.model.objects import Policy, Pool
from hooks.rotation.successor.requirements import is_determined_by


def unrotatable_findings(policy: Policy, pool: Pool) -> Iterator[Finding]:
    """Yield a warning for each setting of the NodePool that keeps the policy from rotating its nodes."""
    if pool.built_in:
        yield warning(
            ObjectCode.BUILT_IN_NODEPOOL,
            "This NodePool is built into EKS Auto Mode and cannot be modified, so noderotation "
            "cannot rotate its nodes. Create your own NodePool for these Pods, with the same "
            "nodeClassRef.",
        )
    if pool.nodes_opt_out:
        yield warning(
            ObjectCode.NODES_OPT_OUT,
            f"The NodePool's template sets {names.DO_NOT_DISRUPT} on every node, so no node is "
            "rotated. Remove the annotation from the template, or let Karpenter expire the nodes.",
            "spec.template.metadata.annotations",
        )
    if pool.static and not policy.may_forgo_successor:
        yield warning(
            ObjectCode.STATIC_NODEPOOL,
            "The NodePool has a fixed number of nodes (spec.replicas), so a replacement node "
            "cannot be provisioned first and no node is rotated. In the policy, set strategy: "
            "Recreate or enable surge.forcefulFallback. Otherwise Karpenter expires the nodes.",
            "spec.replicas",
        )
    if policy.rotate_drifted and not pool.drift_is_held:
        yield warning(
            ObjectCode.DRIFT_OUTSIDE_WINDOWS,
            "The NodePool's disruption budgets let Karpenter replace drifted nodes outside the "
            'maintenance windows. Add the budget {nodes: "0", reasons: [Drifted]} without a '
            "schedule, and keep the existing budgets. If the NodePool lists no budgets, also add "
            'Karpenter\'s default, {nodes: "10%"}.',
            "spec.disruption.budgets",
        )
    conflicting = [
        f"{requirement.key} (minValues: {requirement.min_values})"
        for requirement in pool.requirements
        if requirement.min_values > 1
        and any(is_determined_by(requirement.key, key) for key in policy.required)
    ]
    if conflicting and not pool.static and not policy.recreate:
        yield warning(
            ObjectCode.MIN_VALUES_CONFLICT,
            f"The NodePool requires several possible values for {', '.join(conflicting)}, but "
            "surge.matchNodeRequirements.required allows only the old node's value. Karpenter "
            "cannot provision a replacement node that meets both requirements. Remove minValues "
            "from the NodePool, or remove the conflicting label from "
            "surge.matchNodeRequirements.required.",
            "spec.template.spec.requirements",
        )
