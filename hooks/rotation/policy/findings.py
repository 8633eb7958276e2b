"""Runs all checks of a RotationPolicy and its NodePool, and returns the problems found in a fixed order.

A problem is called a finding. It has a severity, a code, and a message that says what to change. A
fatal finding prevents new rotations from starting. No finding stops a rotation that is in progress.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime
from functools import partial

from hooks.rotation.model.codes import Finding, finding_sort_key
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import InvalidPolicy, Policy
from hooks.rotation.policy.backlog import Backlog, backlog_of
from hooks.rotation.policy.exclusions import exclusion_findings
from hooks.rotation.policy.feasibility import (
    fatal_findings_of_policy,
    fatal_findings_of_pool,
    low_age_threshold_warning,
    warnings_of_age,
    warnings_of_limits,
    warnings_of_max_age,
    warnings_of_policy,
    warnings_of_pool,
)
from hooks.rotation.policy.schedule import Schedule
from hooks.rotation.policy.template_advice import with_template_warning
from hooks.rotation.policy.throughput import throughput_findings
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.windows import window_figures


def findings(
    timetable: Timetable,
    claims: tuple[Claim, ...],
    now: datetime,
    backlog: Callable[[], Backlog] | None = None,
    *,
    room_elsewhere: bool = True,
) -> tuple[Finding, ...]:
    """Return all problems with the settings of a NodePool and its RotationPolicy, sorted by problem code.

    ``backlog`` returns the backlog of ``claims``, if the caller needs it too. ``room_elsewhere`` is
    whether a NodePool in ``surge.successorNodePools`` has room. A sync leaves that to the start checks.
    """
    # Each code appears at most once. Warnings about individual NodeClaims that expire too early come from
    # short_leads() instead.
    policy = timetable.policy
    pool = timetable.pool
    schedule = timetable.schedule
    fatal = fatal_findings(policy, pool, schedule)
    result = [*fatal, *warnings_of_policy(policy), *warnings_of_pool(policy, pool, claims)]
    result += warnings_of_limits(policy, pool, room_elsewhere=room_elsewhere)
    # After a fatal problem, omit the warnings that would follow from the problem and hide the cause.
    if not fatal:
        result += warnings_of_age(policy, schedule)
        result += warnings_of_max_age(policy, schedule)
        result += throughput_findings(
            timetable, claims, backlog or partial(backlog_of, timetable, claims, now)
        )
        result += exclusion_findings(timetable, claims, now)
    result = [replace(each, message=with_template_warning(each.message, pool)) for each in result]
    return tuple(sorted(result, key=finding_sort_key))


def fatal_findings(policy: Policy, pool: Pool, schedule: Schedule) -> tuple[Finding, ...]:
    """Return the problems with the settings that prevent any rotation from starting in the NodePool."""
    # The NodeClaims are not examined. `schedule` must have been computed for this NodePool.
    unusable = tuple(fatal_findings_of_policy(policy))
    return unusable or tuple(fatal_findings_of_pool(policy, pool, schedule))


def policy_findings(policy: Policy | InvalidPolicy, now: datetime) -> tuple[Finding, ...]:
    """Return the problems with a RotationPolicy's own settings, without looking at any NodePool."""
    if isinstance(policy, InvalidPolicy):
        return policy.problems
    fatal = tuple(fatal_findings_of_policy(policy))
    result = [*fatal, *warnings_of_policy(policy)]
    age = policy.age_threshold
    period = window_figures(policy.windows, now).period
    if not fatal and age is not None and age < period:
        result.append(low_age_threshold_warning(policy, age, period))
    return tuple(sorted(result, key=finding_sort_key))
