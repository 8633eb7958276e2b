"""Explain why a node is not rotated in time, and advise the user what to change.

"Not rotated in time" means that the node expires, or has to be drained before a new node exists. Each
possible cause has a code, such as ``WindowsFull``.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from hooks.rotation.checks.may_move.drain_blockers import join_first
from hooks.rotation.checks.may_move.hazards import Hazard
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.policy import OnLastChance, Safety
from hooks.rotation.model.reason_traits import Delay, Detail
from hooks.rotation.model.reasons import MORE_TIME, TRAITS, Reason
from hooks.rotation.reports.events import with_period
from noderotation.forecast.model.engine.simulated_node import Cause

WINDOWS_FULL: Final = "WindowsFull"
NO_WINDOW: Final = "NoWindow"
DUE_TOO_LATE: Final = "DueTooLate"
ATTEMPTS_FAILED: Final = "AttemptsFailed"
DRAIN_BLOCKED: Final = "DrainBlocked"
UNFINISHED: Final = "Unfinished"
BEYOND_FORECAST: Final = "BeyondForecast"
DRIFT_IGNORED: Final = "DriftIgnored"
DRIFT_CONFINED: Final = "DriftConfined"
NO_NODE_POOL: Final = "NoNodePool"
NOT_READY: Final = "NodeNotReady"
OVERDUE: Final = "Overdue"
KARPENTER_ALONE: Final = "KarpenterAlone"

EXPLANATIONS: Final = frozendict(
    {
        WINDOWS_FULL: (
            "more nodes are due for rotation than fit into the maintenance windows",
            MORE_TIME,
        ),
        NO_WINDOW: (
            "no maintenance window opens early enough before the node expires",
            MORE_TIME,
        ),
        DUE_TOO_LATE: (
            "the node does not become due for rotation before it expires",
            "Request the rotation now with `noderotation rotate --claim NAME`.",
        ),
        ATTEMPTS_FAILED: (
            "failed rotation attempts use up the time in the maintenance windows",
            MORE_TIME,
        ),
        DRAIN_BLOCKED: (
            "the node's drain is blocked",
            "Let the Pods be evicted: relax their PodDisruptionBudget, or remove do-not-disrupt.",
        ),
        UNFINISHED: (
            "the node's replacement will not have finished yet",
            "Start the rotations earlier.",
        ),
        BEYOND_FORECAST: (
            "the node's turn does not come within the forecast",
            "Run `noderotation status POOL` to see what the NodePool waits for.",
        ),
        DRIFT_IGNORED: (
            "the node is Drifted, but its RotationPolicy has rotateDrifted: false",
            "Remove rotateDrifted: false from the RotationPolicy.",
        ),
        DRIFT_CONFINED: (
            "Karpenter replaces this NodePool's Drifted nodes, and may do so only in the maintenance windows",
            "Add maintenance windows, or raise the NodePool's disruption budgets.",
        ),
        NO_NODE_POOL: ("the NodeClaim belongs to no NodePool", "Delete the NodeClaim yourself."),
        NOT_READY: ("the Node is not Ready", "Fix the node, or delete its NodeClaim."),
        OVERDUE: (
            "the node's expiry time had already passed at the start of the plan",
            (
                "Run `noderotation plan` again with current data. If the node still exists, check "
                "that Karpenter is running."
            ),
        ),
        KARPENTER_ALONE: (
            "no RotationPolicy applies to the NodePool",
            "Give the NodePool a RotationPolicy. `noderotation suggest` shows which nodes one can save.",
        ),
    }
    | {
        each.value: (each.traits.meaning, each.traits.advice)
        for each in Reason
        if each.traits.advice
    }
    # The reason's own text speaks of a rotation, but a scale-up can cause a halt too.
    | {
        Reason.HALTED: (
            "the NodePool is halted, because its new nodes or the Pods on them have failed",
            Reason.HALTED.traits.advice,
        )
    }
)
"""The explanation and the advice for each cause that is not a normal wait, as a pair.

The explanation is a clause that fits into a table cell or after "because". The advice is a full sentence.
"""
_CAUSES: Final = {Delay.QUEUE: Cause(WINDOWS_FULL), Delay.FAILURES: Cause(ATTEMPTS_FAILED)}


class Meaning(NamedTuple):
    """The description of a problem as two clauses, which the page shows apart."""

    cause: str
    effect: str = ""

    @property
    def clause(self) -> str:
        """The whole description, which fits after "because"."""
        return f"{self.cause}, so {self.effect}" if self.effect else self.cause

    @property
    def sentence(self) -> str:
        """The whole description as a sentence."""
        return as_sentence(self.clause)


def meaning(code: str) -> str:
    """Return the explanation for a code that says why a node's rotation is delayed or blocked.

    For example, ``NodeNotReady`` gives "the Node is not Ready".
    """
    if code in EXPLANATIONS:
        return EXPLANATIONS[code][0]
    return (
        TRAITS[code].meaning if code in TRAITS else f"no rotation can start, for the reason {code}"
    )


def advice(code: str) -> str:
    """Return advice for the user when rotations are delayed or blocked for the reason ``code``.

    For example, the advice for ``NodeNotReady`` is "Fix the node, or delete its NodeClaim."
    """
    return (
        EXPLANATIONS[code][1] if code in EXPLANATIONS else "Run `noderotation status` for details."
    )


def advice_for(cause: Cause, pool: str) -> str:
    """Return the cause's own advice, or else the general advice for its code."""
    return cause.advice or advice(cause.code).replace("POOL", pool)


def as_sentence(clause: str) -> str:
    """Return the clause as a sentence, with a capital letter at its start and a period at its end."""
    is_product_name = clause.startswith("noderotation")
    return with_period(clause if is_product_name else clause[:1].upper() + clause[1:])


def cause_of_blocker(blocker: StartBlocker) -> Cause:
    """Convert the reason why a rotation cannot start into the reason that the forecast shows the user.

    For example, ``Draining`` and ``CoolingDown`` both become ``WindowsFull``.
    """
    traits = blocker.reason.traits
    detail = "" if traits.detail is Detail.STATUS_ONLY else blocker.detail
    return _CAUSES.get(traits.delay) or Cause(blocker.reason, detail)


def cause_of_hazards(hazards: Sequence[Hazard]) -> Cause:
    """Return the most serious of a node's hazards as a cause, with a detail that names the Pods."""
    protected = {each.pod for each in hazards if each.reason is Reason.JOB_PROTECTED}
    details = dict.fromkeys(
        each.detail
        for each in hazards
        if each.reason is not Reason.JOB_RUNNING or each.pod not in protected
    )
    return Cause(hazards[0].reason, join_first(list(details)))


def cause_of_unforced_hazards(hazards: Sequence[Hazard], safety: Safety) -> Cause:
    """Return the cause for a node that has no last chance, with the reason why its drain is not forced."""
    cause = cause_of_hazards(hazards)
    doubt = max(each.outlook for each in hazards).doubt
    if doubt and safety.on_last_chance is OnLastChance.AUTO and hazards[0].reason.traits.forcible:
        return Cause(
            cause.code,
            f"{cause.detail}. The drain is not forced, because {doubt}",
            f"{advice(cause.code)} To force such drains in a maintenance window, set"
            " `safety.onLastChance: Rotate`.",
        )
    return cause


def describe_cause(cause: Cause) -> str:
    """Return a sentence that explains why a node's rotation is delayed or blocked.

    An example is "The Node is not Ready." ``cause.detail``, if set, follows that sentence.
    """
    return as_sentence(meaning(cause.code)) + (
        f" {with_period(cause.detail)}" if cause.detail else ""
    )
