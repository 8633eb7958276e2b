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
            "EKS Auto Mode brings this NodePool and lets nobody change it, so it can't be governed: "
            "make a NodePool of your own for its Pods, with the same nodeClassRef",
        )
    if pool.nodes_opt_out:
        yield warning(
            ObjectCode.NODES_OPT_OUT,
            f"its template gives each node {names.DO_NOT_DISRUPT}, so every node opts out and none is "
            "rotated: take the annotation out of the template, or leave the nodes to expireAfter",
            "spec.template.metadata.annotations",
        )
    if pool.static and not policy.may_forgo_successor:
        yield warning(
            ObjectCode.STATIC_NODEPOOL,
            "a static NodePool (spec.replicas) can't surge, so nothing rotates it: set strategy: "
            "Recreate, enable surge.forcefulFallback, or leave it to expireAfter",
            "spec.replicas",
        )
    if policy.rotate_drifted and not pool.drift_is_held:
        yield warning(
            ObjectCode.DRIFT_OUTSIDE_WINDOWS,
            "its disruption budgets let Karpenter replace drifted nodes before a window opens: add the "
            'budget {nodes: "0", reasons: [Drifted]}, without a schedule, and keep the others '
            '(if there are none, add the default too: {nodes: "10%"})',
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
            f"the NodePool wants a choice of {', '.join(conflicting)}, but "
            "surge.matchNodeRequirements.required allows only the old node's value, so Karpenter can "
            "bring no such successor: take minValues out of the NodePool, or what fixes it out of required",
            "spec.template.spec.requirements",
        )
