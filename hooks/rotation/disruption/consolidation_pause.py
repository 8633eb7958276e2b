"""Work out when a NodePool should pause consolidation. The hook server and the commands share the result.

A successor is half empty during a move. Without the pause, Karpenter can fill it with the Pods of a healthy
node, and those Pods have no way back.
"""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import lru_cache

from hooks.rotation.disruption.budgets import budget_for, pauses_of
from hooks.rotation.model.disruption import MAX_BUDGETS, Disruption
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.parsed import ParsedDuration
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.urgent import OVERTIME
from hooks.rotation.policy.consolidation import ALWAYS_PAUSED, Pause, missing_pauses, paused_time
from hooks.rotation.policy.schedule import expected_drain_time, max_rotation_time
from hooks.rotation.policy.windows import Windows


@dataclass(frozen=True, slots=True)
class ConsolidationPause:
    """What a NodePool lacks to keep consolidation away from its rotations."""

    existing: tuple[Pause, ...]
    missing: tuple[Pause, ...]
    after_window: timedelta
    fits: bool
    """Whether Karpenter's CRD allows the NodePool to have the additional disruption budgets."""

    @property
    def budgets(self) -> tuple[dict[str, object], ...]:
        """The disruption budgets to add to the NodePool."""
        return tuple(map(budget_for, self.missing))

    @property
    def weekly(self) -> timedelta:
        """For how long in each week the existing and the added budgets pause consolidation."""
        return _paused_time((*self.existing, *self.missing))

    @property
    def is_permanent(self) -> bool:
        """Whether the added budgets would leave no time for consolidation."""
        return self.weekly == ALWAYS_PAUSED.duration


def can_pause(pool: Pool) -> bool:
    """Return whether a disruption budget can be added to the NodePool, and could have an effect there."""
    # Karpenter does not consolidate a static NodePool, and nobody can edit a built-in one.
    return not pool.static and not pool.built_in


def consolidation_pause(
    policy: Policy, grace: ParsedDuration, disruption: Disruption, now: datetime
) -> ConsolidationPause | None:
    """Return the pause that a NodePool lacks, or None if consolidation cannot run during its rotations.

    ``grace`` is the NodePool's ``terminationGracePeriod``.
    """
    if not disruption.consolidates:
        return None
    after = time_after_window(policy, grace)
    room = MAX_BUDGETS - len(disruption.budgets)
    existing = tuple(pauses_of(disruption.budgets))
    missing = _missing_on_day(policy.windows, after, existing, now.toordinal(), room)
    if not missing:
        return None
    return ConsolidationPause(existing, missing, after, fits=room > 0)


# Both functions go through every minute of a week, and each sync of a NodePool needs their results.
_paused_time = lru_cache(maxsize=256)(paused_time)


@lru_cache(maxsize=256)
def _missing_on_day(
    windows: Windows, after: timedelta, existing: tuple[Pause, ...], day: int, limit: int
) -> tuple[Pause, ...]:
    midnight = datetime.fromordinal(day).replace(tzinfo=UTC)
    return missing_pauses(windows, after, existing, midnight, limit=limit)


def time_after_window(policy: Policy, grace: ParsedDuration) -> timedelta:
    """Return for how long after a window has closed its last rotation usually runs or is verified.

    ``grace`` is the NodePool's ``terminationGracePeriod``. Only a blocked drain lasts that long, and it
    evicts next to nothing in that time, so the usual drain time counts instead.
    """
    last_eviction = max_rotation_time(policy, expected_drain_time(policy, grace))
    if policy.move_first:
        # A move waits for the replacement Pods between its evictions, so it can take longer than a drain.
        last_eviction = max(last_eviction, OVERTIME)
    return last_eviction + policy.safety.recovery_timeout + policy.safety.canary_soak
