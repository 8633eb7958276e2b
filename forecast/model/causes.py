"""Explain why a node is not rotated in time, and advise the user what to change.

"Not rotated in time" means that the node expires, or has to be drained before a new node exists. Each
possible cause has a code, such as ``WindowsFull``.
"""

from __future__ import annotations

from collections.abc import Sequence
from types import MappingProxyType
from typing import Final

from forecast.model.simulated_node import Cause
from hooks import names
from hooks.rotation.checks.drain_blockers import join_first
from hooks.rotation.checks.hazards import Hazard
from hooks.rotation.model.reasons import Reason

WINDOWS_FULL: Final = "WindowsFull"
NO_WINDOW: Final = "NoWindow"
DUE_TOO_LATE: Final = "DueTooLate"
ATTEMPTS_FAILED: Final = "AttemptsFailed"
OPTED_OUT: Final = "OptedOut"
NOT_READY: Final = "NodeNotReady"
OVERDUE: Final = "Overdue"
KARPENTER_ALONE: Final = "KarpenterAlone"

_AS_IF_ACTIVE_HINT: Final = (
    " To preview the rotations first, run `noderotation plan --as-if-active`."
)
_ASK_SUGGEST: Final = (
    "Run `noderotation suggest` with the hours that you can allow. That command tests several"
    " settings together."
)
"""The advice about timing when no single change has helped in a simulation."""
EXPLANATIONS: Final = MappingProxyType(
    {
        WINDOWS_FULL: (
            "more nodes are due for rotation than fit into the maintenance windows",
            _ASK_SUGGEST,
        ),
        NO_WINDOW: (
            "no maintenance window opens early enough before the node expires",
            _ASK_SUGGEST,
        ),
        DUE_TOO_LATE: (
            "the node does not become due for rotation before it expires",
            "Request the rotation now with `noderotation rotate --claim NAME`.",
        ),
        ATTEMPTS_FAILED: (
            "failed rotation attempts use up the time in the maintenance windows",
            _ASK_SUGGEST,
        ),
        OPTED_OUT: (
            f"the Node has the annotation {names.DO_NOT_DISRUPT}",
            (
                "Remove the Node's do-not-disrupt annotation with `kubectl annotate node NAME "
                f"{names.DO_NOT_DISRUPT}-`."
            ),
        ),
        NOT_READY: ("the Node is not Ready", "Repair the node, or delete its NodeClaim."),
        OVERDUE: (
            "the node's expiry time had already passed at the start of the plan",
            (
                "Run `noderotation plan` again with current data. If the node still exists, check "
                "that Karpenter is running."
            ),
        ),
        KARPENTER_ALONE: (
            "no RotationPolicy applies to the NodePool",
            "Run `noderotation suggest` to get a RotationPolicy for the NodePool.",
        ),
        Reason.NO_SUCCESSOR_POSSIBLE: (
            "the NodePool cannot provision a new node that could run the old node's Pods",
            (
                "Change the NodePool's template so that new nodes meet the Pod's scheduling "
                "requirements, or relax those requirements."
            ),
        ),
        Reason.DRAIN_CANNOT_END: (
            "a Pod that cannot be evicted would block the node's drain forever",
            "Allow the Pods to be evicted, and set terminationGracePeriod in the NodePool's template.",
        ),
        Reason.DRAIN_STUCK: (
            "the NodePool is waiting for another node's drain, which is stuck",
            "Run `noderotation status` to see which Pods block the drain, and allow their eviction.",
        ),
        Reason.WORKLOAD_BUSY: (
            "the node has to wait for rotations of other nodes that run the same workload",
            _ASK_SUGGEST,
        ),
        Reason.JOB_PROTECTED: (
            "a Pod that runs to completion, such as a Job's Pod, is protected from eviction",
            (
                "Make sure that the Pod finishes before the node expires. The node can be rotated once"
                " the Pod has finished. If new Jobs keep starting on the node, set spec.jobs in the"
                " RotationPolicy, which closes the node to new Pods ahead of its rotation."
            ),
        ),
        Reason.DISRUPTION_NOT_ALLOWED: (
            "a PodDisruptionBudget allows no disruption of a Pod on the node",
            (
                "Repair the workload's unready Pods, or change the PodDisruptionBudget to "
                "allow one eviction. If a database operator or another controller relaxes the "
                "PodDisruptionBudget when a drain starts, add a selector for its labels to "
                "safety.operatorManagedBudgets in the RotationPolicy."
            ),
        ),
        Reason.POD_PROTECTED: (
            "a Pod's do-not-disrupt annotation lasts longer than the drain can wait",
            (
                f"Remove the annotation {names.DO_NOT_DISRUPT} from the Pod, or set the annotation to a"
                " duration."
            ),
        ),
        Reason.WORKLOAD_DEGRADED: (
            "the drain would evict Pods of a workload that already has too few Ready Pods",
            "Repair the workload's Pods that are not Ready.",
        ),
        Reason.HEALTH_UNKNOWN: (
            "noderotation cannot determine whether a workload on the node is healthy",
            (
                "Run `noderotation plan` again with current data. If the problem remains, "
                "check the status of the workload and of its PodDisruptionBudget."
            ),
        ),
        Reason.JOB_RUNNING: (
            "the node's rotation waits for its Jobs to finish",
            _ASK_SUGGEST,
        ),
        Reason.HALTED: (
            "the NodePool was halted after a rotation left workloads or the new node unhealthy",
            "Fix the node image or the NodePool's template, or run `noderotation resume POOL`.",
        ),
        Reason.NO_HEADROOM: (
            "the NodePool's spec.limits do not allow an additional node",
            "Raise spec.limits of the NodePool by the size of one node.",
        ),
        Reason.STATIC_NODE_POOL: (
            (
                "noderotation cannot add a replacement node to a NodePool with a fixed size"
                " (spec.replicas)"
            ),
            (
                "Give this NodePool a separate RotationPolicy with `strategy: Recreate`, which drains"
                " each node without waiting for a new node. `noderotation suggest` prints one."
            ),
        ),
        Reason.FROZEN: (
            f"the NodePool's {names.FREEZE} annotation pauses rotations",
            (
                f"Remove the annotation {names.FREEZE} from the NodePool, or set the annotation to "
                "an earlier time."
            ),
        ),
        Reason.EXCLUDED: (
            "a period in the RotationPolicy's spec.exclusions blocks rotations",
            (
                "Shorten the period in spec.exclusions, or use `noderotation rotate` to rotate "
                "the nodes before that period begins."
            ),
        ),
        Reason.SUSPENDED: (
            "rotations are suspended",
            (
                "Set spec.suspend to false in the RotationPolicy, or unset NODEROTATION_SUSPEND on "
                "the Deployment noderotation-hooks, whichever suspends the rotations."
            )
            + _AS_IF_ACTIVE_HINT,
        ),
        Reason.DRY_RUN: (
            "the RotationPolicy is in dry-run mode",
            "Set spec.dryRun to false in the RotationPolicy." + _AS_IF_ACTIVE_HINT,
        ),
        Reason.NODE_POOL_NOT_READY: (
            "the NodePool is not Ready",
            "Check the conditions of the NodePool and of its node class, and fix the cause.",
        ),
        Reason.MALFORMED_STATE: (
            "a noderotation.io annotation has an invalid value",
            "Correct or remove the invalid annotation.",
        ),
        Reason.FATAL_FINDING: (
            "the RotationPolicy cannot work for this NodePool",
            "Fix the problem that this plan reports as a fatal finding.",
        ),
        Reason.POLICY_INVALID: (
            "the NodePool's RotationPolicy is invalid",
            "Correct the RotationPolicy. `noderotation check` says what to change.",
        ),
        Reason.POLICY_CONFLICT: (
            "several RotationPolicies select the NodePool with equally specific selectors",
            "Make the nodePoolSelector of one RotationPolicy more specific.",
        ),
    }
)
"""The explanation and the advice for each cause code, as a pair.

The explanation is a clause that fits into a table cell or after "because". The advice is a full sentence.
"""


def meaning(code: str) -> str:
    """Return the explanation for a code that says why a node's rotation is delayed or blocked.

    For example, ``NodeNotReady`` gives "the Node is not Ready".
    """
    if code in EXPLANATIONS:
        return EXPLANATIONS[code][0]
    return f"no rotation can start, for the reason {code}"


def advice(code: str) -> str:
    """Return advice for the user when rotations are delayed or blocked for the reason ``code``.

    For example, the advice for ``NodeNotReady`` is "Repair the node, or delete its NodeClaim."
    """
    return (
        EXPLANATIONS[code][1] if code in EXPLANATIONS else "Run `noderotation status` for details."
    )


def advice_for(cause: Cause) -> str:
    """Return the change that helped a late node in a simulation, or else the general advice for its cause."""
    return cause.advice or advice(cause.code)


def with_period(text: str) -> str:
    """Return the text with exactly one period at its end."""
    return text.removesuffix(".") + "."


def as_sentence(clause: str) -> str:
    """Return the clause as a sentence, with a capital letter at its start and a period at its end."""
    is_product_name = clause.startswith("noderotation")
    return with_period(clause if is_product_name else clause[:1].upper() + clause[1:])


def cause_of_hazards(hazards: Sequence[Hazard]) -> Cause:
    """Return the most serious of a node's hazards as a cause, with a detail that names the Pods."""
    return Cause(hazards[0].reason, join_first([hazard.detail for hazard in hazards]))


def describe_cause(cause: Cause) -> str:
    """Return a sentence that explains why a node's rotation is delayed or blocked.

    An example is "The Node is not Ready." ``cause.detail``, if set, follows that sentence.
    """
    return as_sentence(meaning(cause.code)) + (
        f" {with_period(cause.detail)}" if cause.detail else ""
    )
