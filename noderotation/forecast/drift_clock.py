"""Predict a NodePool's ``drift-since``, which :mod:`hooks.rotation.upkeep.drift_clock` keeps."""

from dataclasses import replace
from datetime import datetime

from hooks.rotation.disruption.budgets import active_until, is_stopped_by_user
from hooks.rotation.model.durations import NEVER, add_clamped, known
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.due import active_exclusion
from hooks.rotation.policy.windows import HORIZON, occurrences


def expected_drift_since(pool: Pool, policy: Policy, drifted: datetime, now: datetime) -> datetime:
    """Return from when the deadline counts for a node that drifted at ``drifted``, or NEVER.

    Each known stop that covers the start of a window restarts the deadline, until that has passed.
    """
    if policy.drift_deadline is None:
        return NEVER
    since = known(pool.drift_since) or _stop_end(pool, policy, now)
    for window in occurrences(policy.windows, now, add_clamped(now, HORIZON)):
        start = max(window.start, now)
        if (end := _stop_end(pool, policy, start)) > start:
            since = end
        if since == NEVER:
            return NEVER
        if add_clamped(max(since, drifted), policy.drift_deadline) < window.end:
            break
    return since


def _stop_end(pool: Pool, policy: Policy, at: datetime) -> datetime:
    """Return when the user's stops that are active at ``at`` end, or ``at`` if there is none."""
    end = max(at, pool.freeze)
    if (exclusion := active_exclusion(policy, at)) is not None:
        end = max(end, exclusion.end)
    for budget in pool.disruption.of_user:
        if is_stopped_by_user(replace(pool.disruption, budgets=(budget,)), at):
            end = max(end, active_until(budget, at) or at)
    return end
