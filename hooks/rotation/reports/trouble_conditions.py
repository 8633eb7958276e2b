"""Computes the Halted, Returned and Unprotected conditions of a RotationPolicy.

Each is present, with the status True, only while one of the policy's NodePools has that trouble.
"""

from collections.abc import Iterable, Iterator, Mapping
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
_ABOUT_OTHERS: Final = {
    HALTED: "These NodePools are halted too",
    RETURNED: "Moves went back in these NodePools too",
    UNPROTECTED: "These NodePools are not protected either",
}
_MAX_DESCRIBED_POOLS: Final = 3
"""The number of NodePools that a message describes in full. Further NodePools are only named."""
_MAX_CAUSE_LENGTH: Final = 700


@dataclass(frozen=True, slots=True)
class TroubleCondition:
    """A condition to write to a RotationPolicy's status. ``since`` is its ``lastTransitionTime``."""

    reason: str
    message: str
    since: datetime


def compute_trouble_conditions(
    standing: SelectedPools,
    policies: Policies,
    unselected: Iterable[Pool],
    shown: Mapping[str, PreviousCondition],
    now: datetime,
) -> dict[str, TroubleCondition]:
    """Return the condition of each trouble that one of the policy's NodePools has, by type.

    ``unselected`` are NodePools without a policy, which this policy may have lost. ``shown`` has the
    previous conditions, by type.
    """
    conditions = {}
    for kind, reason, descriptions in _troubles(standing, policies, unselected, now):
        if descriptions:
            since = transition_time(shown.get(kind), CONDITION_TRUE, now)
            conditions[kind] = TroubleCondition(reason, _message(kind, descriptions), since)
    return conditions


def _troubles(
    standing: SelectedPools, policies: Policies, unselected: Iterable[Pool], now: datetime
) -> Iterator[tuple[str, str, Mapping[str, str]]]:
    """Yield the type and the reason of each condition, with a description of each affected NodePool."""
    policy = standing.policy
    # An invalid policy has no failureThreshold to compare with. Its Ready condition reports the problem.
    if isinstance(policy, Policy):
        halts = {
            pool.name: describe_halt(pool.name, failures)
            for pool in standing.governed
            if (failures := halt_of(pool, policy)) is not None
        }
        yield HALTED, names.VERIFICATION_HAS_FAILED, halts

    returns = {
        pool.name: _describe_returns(pool) for pool in standing.governed if pool.returns.standing
    }
    yield RETURNED, Reason.MOVE_RETURNED.value, returns

    contested = (pool for pool, _ in standing.contested)
    if gaps := protection_gaps((*standing.governed, *contested, *unselected), policies, now):
        descriptions = {name: f"It is not protected. {gap.message}" for name, gap in gaps.items()}
        # The reason is that of the first NodePool.
        yield UNPROTECTED, next(iter(gaps.values())).obstacle.value, descriptions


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


def _message(kind: str, descriptions: Mapping[str, str]) -> str:
    pools = list(descriptions)
    parts = [f"NodePool {name}: {descriptions[name]}" for name in pools[:_MAX_DESCRIBED_POOLS]]
    others = pools[_MAX_DESCRIBED_POOLS:]
    if others:
        parts.append(f"{_ABOUT_OTHERS[kind]}: {format_name_list(others)}.")
    return " ".join(parts)[:MAX_MESSAGE_LENGTH]
