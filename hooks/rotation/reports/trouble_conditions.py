"""Computes the Halted, Returned and Unprotected conditions of a RotationPolicy.

Each is present, with the status True, only while one of the policy's NodePools has that trouble.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from hooks import names
from hooks.rotation.disruption.managed import Policies
from hooks.rotation.disruption.protection import protection_gaps
from hooks.rotation.model.durations import NEVER, format_timestamp
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reports.ready_condition import (
    CONDITION_TRUE,
    MAX_MESSAGE_LENGTH,
    PreviousCondition,
    SelectedPools,
    transition_time,
)
from hooks.rotation.state.halt import describe_halt, halt_of, status_advice

HALTED: Final = "Halted"
"""The ``type`` of the condition about halted NodePools."""
RETURNED: Final = "Returned"
"""The ``type`` of the condition about moves that went back."""
UNPROTECTED: Final = "Unprotected"
"""The ``type`` of the condition about NodePools that lack disruption budgets."""
_MAX_DESCRIBED_POOLS: Final = 3
"""The number of NodePools that a message describes in full. Further NodePools are only named."""
_MAX_CAUSE_LENGTH: Final = 700


@dataclass(frozen=True, slots=True)
class TroubleCondition:
    """A condition to write to a RotationPolicy's status. ``since`` is its ``lastTransitionTime``."""

    reason: str
    message: str
    since: datetime


def compute_halted_condition(
    standing: SelectedPools, shown: PreviousCondition | None, now: datetime
) -> TroubleCondition | None:
    """Return the Halted condition, or None if none of the policy's NodePools is halted.

    ``shown`` is the previous Halted condition, if any.
    """
    policy = standing.policy
    # An invalid policy has no failureThreshold to compare with. Its Ready condition reports the problem.
    if not isinstance(policy, Policy):
        return None
    descriptions = {
        pool.name: describe_halt(pool.name, failures)
        for pool in standing.governed
        if (failures := halt_of(pool, policy)) is not None
    }
    return _condition(
        names.VERIFICATION_HAS_FAILED, descriptions, "These NodePools are halted too", shown, now
    )


def compute_returned_condition(
    standing: SelectedPools, shown: PreviousCondition | None, now: datetime
) -> TroubleCondition | None:
    """Return the Returned condition, or None if no NodePool keeps a node whose move went back.

    ``shown`` is the previous Returned condition, if any.
    """
    descriptions = {
        pool.name: _describe_returns(pool) for pool in standing.governed if pool.returns.standing
    }
    about_others = "Moves went back in these NodePools too"
    return _condition(Reason.MOVE_RETURNED.value, descriptions, about_others, shown, now)


def compute_unprotected_condition(
    standing: SelectedPools,
    policies: Policies,
    unselected: Iterable[Pool],
    shown: PreviousCondition | None,
    now: datetime,
) -> TroubleCondition | None:
    """Return the Unprotected condition, or None if every NodePool has the budgets that the policy needs.

    ``unselected`` are NodePools without a policy, which this policy may have lost. ``shown`` is the previous
    Unprotected condition, if any. The reason is that of the first NodePool.
    """
    contested = (pool for pool, _ in standing.contested)
    gaps = protection_gaps((*standing.governed, *contested, *unselected), policies, now)
    if not gaps:
        return None
    reason = next(iter(gaps.values())).obstacle.value
    descriptions = {name: f"It is not protected. {gap.message}" for name, gap in gaps.items()}
    return _condition(reason, descriptions, "These NodePools are not protected either", shown, now)


def _describe_returns(pool: Pool) -> str:
    """Return sentences about the kept node that expires first, and how many others there are."""
    returns = pool.returns.latest_of_each_node
    first = min(returns, key=lambda each: each.expires or NEVER)
    sentences = [
        f"The move off Node {first.node} went back at {format_timestamp(first.at)}.",
        status_advice(pool.name),
    ]
    if first.cause:
        sentences.append(first.cause[:_MAX_CAUSE_LENGTH])
    if first.expires is not None:
        sentences.append(f"Karpenter expires that Node at {format_timestamp(first.expires)}.")
    if len(returns) > 1:
        sentences.append(f"In all, the moves off {len(returns)} Nodes went back.")
    return " ".join(sentences)


def _condition(
    reason: str,
    descriptions: Mapping[str, str],
    about_others: str,
    shown: PreviousCondition | None,
    now: datetime,
) -> TroubleCondition | None:
    """Return the condition for the NodePools that ``descriptions`` has, or None if it has none."""
    if not descriptions:
        return None
    pools = list(descriptions)
    parts = [f"NodePool {name}: {descriptions[name]}" for name in pools[:_MAX_DESCRIBED_POOLS]]
    others = pools[_MAX_DESCRIBED_POOLS:]
    if others:
        parts.append(f"{about_others}: {format_name_list(others)}.")
    since = transition_time(shown, CONDITION_TRUE, now)
    return TroubleCondition(reason, " ".join(parts)[:MAX_MESSAGE_LENGTH], since)
