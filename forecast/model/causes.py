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
from hooks.rotation.checks.drain_blockers import join_first_ten
from hooks.rotation.checks.hazards import Hazard
from hooks.rotation.model.reasons import Reason

WINDOWS_FULL: Final = "WindowsFull"
NO_WINDOW: Final = "NoWindow"
DUE_TOO_LATE: Final = "DueTooLate"
ATTEMPTS_FAILED: Final = "AttemptsFailed"
OPTED_OUT: Final = "OptedOut"
NOT_READY: Final = "NodeNotReady"
OVERDUE: Final = "Overdue"

_AS_IF_ACTIVE_HINT: Final = "; --as-if-active shows what would happen then"
EXPLANATIONS: Final = MappingProxyType(
    {
        WINDOWS_FULL: (
            "more nodes are due than fit into the windows",
            "in the RotationPolicy, lengthen maintenanceWindows or raise surge.parallelism",
        ),
        NO_WINDOW: (
            "no window opens in time",
            "add an entry to maintenanceWindows that opens before the deadline",
        ),
        DUE_TOO_LATE: (
            "it comes due too late",
            "lower ageThreshold, or ask for it now: noderotation rotate --claim NAME",
        ),
        ATTEMPTS_FAILED: (
            "attempts fail and use up the time",
            "raise surge.readyTimeout, or shorten surge.retryBackoff and surge.failurePause",
        ),
        OPTED_OUT: (
            f"its Node is opted out by {names.DO_NOT_DISRUPT}",
            f"remove the annotation (kubectl annotate node NAME {names.DO_NOT_DISRUPT}-)",
        ),
        NOT_READY: ("its Node isn't Ready", "repair the node, or delete its NodeClaim"),
        OVERDUE: (
            "its deadline has passed already",
            "plan from a fresh dump; if it is still there then, see whether Karpenter runs",
        ),
        Reason.NO_SUCCESSOR_POSSIBLE: (
            "no new node of the pool could take its Pods",
            "let the NodePool's template allow what the Pod asks for, or change the Pod",
        ),
        Reason.DRAIN_CANNOT_END: (
            "its drain could never end",
            "let these Pods be evicted, and give the NodePool a terminationGracePeriod",
        ),
        Reason.DRAIN_STUCK: (
            "the pool waits for a drain that never ends",
            "let the Pods of that node go; noderotation status names them",
        ),
        Reason.WORKLOAD_BUSY: (
            "it waits for other rotations that move the same workload",
            "lengthen maintenanceWindows, or shorten surge.cooldownAfter",
        ),
        Reason.JOB_PROTECTED: (
            "a Pod that runs to completion must not be evicted",
            "let the Pod finish before the deadline; the node is rotated afterwards",
        ),
        Reason.DISRUPTION_NOT_ALLOWED: (
            "a PodDisruptionBudget allows no disruption",
            "repair the workload, relax the PDB, or select it in safety.operatorManagedBudgets",
        ),
        Reason.POD_PROTECTED: (
            "a Pod is protected for longer than a drain waits",
            f"remove {names.DO_NOT_DISRUPT} from the Pod, or give the annotation a duration",
        ),
        Reason.WORKLOAD_DEGRADED: (
            "a drain would take Pods from a degraded workload",
            "repair the workload's Pods that are not Ready",
        ),
        Reason.HEALTH_UNKNOWN: (
            "the health of a workload is unknown",
            "plan again from a new dump; if the finding stays, check the workload and its PDB",
        ),
        Reason.HALTED: (
            "the NodePool is halted after a failed verification",
            "fix the image or the template, or run noderotation resume POOL",
        ),
        Reason.NO_HEADROOM: (
            "the NodePool's limits leave no room for a successor",
            "raise spec.limits of the NodePool by one node",
        ),
        Reason.STATIC_NODE_POOL: (
            "a NodePool with spec.replicas can't bring a successor first",
            "set strategy: Recreate in the RotationPolicy, which drains it in a window without one",
        ),
        Reason.FROZEN: ("the NodePool is frozen", f"shorten or remove its {names.FREEZE}"),
        Reason.EXCLUDED: (
            "an exclusion covers its windows",
            "shorten the exclusion, or renew the nodes before it: noderotation rotate",
        ),
        Reason.SUSPENDED: ("rotation is suspended", "end the suspension" + _AS_IF_ACTIVE_HINT),
        Reason.DRY_RUN: (
            "the policy is a dry run",
            "set spec.dryRun to false" + _AS_IF_ACTIVE_HINT,
        ),
        Reason.NODE_POOL_NOT_READY: ("the NodePool isn't Ready", "repair it, or its node class"),
        Reason.MALFORMED_STATE: ("an annotation can't be read", "correct or remove it"),
        Reason.FATAL_FINDING: ("the policy doesn't fit the NodePool", "mend the fatal finding"),
        Reason.POLICY_INVALID: ("its policy is invalid", "mend the fatal finding"),
        Reason.POLICY_CONFLICT: (
            "several policies claim the NodePool",
            "make one nodePoolSelector more specific",
        ),
    }
)
"""The explanation and the advice for each cause code, as a pair."""


def meaning(code: str) -> str:
    """Return the explanation for a code that says why a node's rotation is delayed or blocked.

    For example, ``WindowsFull`` gives "more nodes are due than fit into the windows".
    """
    return EXPLANATIONS[code][0] if code in EXPLANATIONS else f"starts are held back ({code})"


def advice(code: str) -> str:
    """Return advice for the user when rotations are delayed or blocked for the reason ``code``.

    For example, the advice for ``NodeNotReady`` is "repair the node, or delete its NodeClaim".
    """
    return EXPLANATIONS[code][1] if code in EXPLANATIONS else "see noderotation status"


def cause_of_hazards(hazards: Sequence[Hazard]) -> Cause:
    """Return the most serious of a node's hazards as a cause, with a detail that names the Pods."""
    return Cause(hazards[0].reason, join_first_ten([hazard.detail for hazard in hazards]))


def describe_cause(cause: Cause) -> str:
    """Return a phrase that explains why a node's rotation is delayed or blocked.

    An example is "its drain could never end". ``cause.detail``, if set, follows after a colon.
    """
    return meaning(cause.code) + (f": {cause.detail}" if cause.detail else "")
