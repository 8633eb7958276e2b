"""Computes the Halted condition of a RotationPolicy.

The condition is present, with the status True, only while one of the policy's NodePools is halted.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Final

from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.policy import Policy
from hooks.rotation.reports.ready_condition import (
    CONDITION_TRUE,
    MAX_MESSAGE_LENGTH,
    PreviousCondition,
    SelectedPools,
)
from hooks.rotation.state.halt import describe_halt, halt_of

HALTED: Final = "Halted"
"""The ``type`` of the condition."""
_MAX_DESCRIBED_POOLS: Final = 3
"""The number of halted NodePools that the message describes in full. Further NodePools are only named."""


@dataclass(frozen=True, slots=True)
class HaltedCondition:
    """The Halted condition to write to a RotationPolicy's status. ``since`` is its ``lastTransitionTime``."""

    message: str
    since: datetime


def compute_halted_condition(
    standing: SelectedPools, shown: PreviousCondition | None, now: datetime
) -> HaltedCondition | None:
    """Return the Halted condition, or None if none of the policy's NodePools is halted.

    ``shown`` is the previous Halted condition, if any.
    """
    policy = standing.policy
    # An invalid policy has no failureThreshold to compare with. Its Ready condition reports the problem.
    if not isinstance(policy, Policy):
        return None
    halts = [
        (pool.name, failures)
        for pool in standing.governed
        if (failures := halt_of(pool, policy)) is not None
    ]
    if not halts:
        return None
    parts = [
        f"NodePool {name}: {describe_halt(name, failures)}"
        for name, failures in halts[:_MAX_DESCRIBED_POOLS]
    ]
    others = [name for name, _ in halts[_MAX_DESCRIBED_POOLS:]]
    if others:
        parts.append(f"These NodePools are halted too: {format_name_list(others)}.")
    since = shown.since if shown is not None and shown.status == CONDITION_TRUE else now
    return HaltedCondition(" ".join(parts)[:MAX_MESSAGE_LENGTH], since)
