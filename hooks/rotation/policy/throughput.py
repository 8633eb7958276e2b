"""Warns when the maintenance windows are too short or too rare to rotate all of a NodePool's nodes in time.

There are three warnings: nodes need rotation faster than they can be rotated, too many nodes expire at
about the same time, and a rotation would run from one window into the next. The checks only warn, and
never change the age at which nodes are rotated. :mod:`hooks.rotation.policy.feasibility` has the checks
that concern a single node.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from heapq import heapreplace
from typing import Final

from hooks.rotation.model.codes import Code, Finding, warning
from hooks.rotation.model.durations import (
    ZERO,
    add_clamped,
    format_human_duration,
    format_timestamp,
)
from hooks.rotation.model.objects import Claim, Policy, Pool
from hooks.rotation.policy.chances import MIN_OPEN_TIME, usable_windows
from hooks.rotation.policy.due import order_key
from hooks.rotation.policy.schedule import (
    Schedule,
    deadline,
    lead_time,
    max_rotation_time,
    multiply_duration,
)
from hooks.rotation.policy.windows import DAY, HORIZON

_MAX_NODES: Final = 10**6
"""A cap on the node count taken from a NodePool's status, which can hold any number.

No real cluster has this many nodes.
"""


@dataclass(frozen=True, slots=True)
class _ClaimTimes:
    """Three times of one NodeClaim: its expiry, when it becomes due, and the latest start of its rotation."""

    expiry: datetime
    due: datetime
    latest_start: datetime


def throughput_findings(
    policy: Policy, pool: Pool, claims: tuple[Claim, ...], schedule: Schedule, now: datetime
) -> Iterator[Finding]:
    """Yield warnings if the maintenance windows cannot fit the rotations of all the NodePool's nodes.

    Call this only if the settings of the NodePool and its policy have no fatal error.
    """
    yield from _check_average_rate(pool, claims, schedule)
    yield from _check_burst(policy, claims, schedule, now)
    yield from _check_window_gap(schedule)


def _check_average_rate(
    pool: Pool, claims: tuple[Claim, ...], schedule: Schedule
) -> Iterator[Finding]:
    """Yield a warning if, on average, nodes need rotation faster than the maintenance windows allow."""
    count = sum(not claim.deleting for claim in claims)
    if not claims:
        count = int(min(pool.used.get("nodes", 0), _MAX_NODES))
    age = schedule.age_threshold
    if age is None or age <= ZERO:
        return
    period = DAY if schedule.continuous else schedule.period
    # Each window must fit the nodes that reached their rotation age since the previous window. The
    # estimate is: node count * time between windows / rotation age, rounded up.
    needed = -(-count * period // age)
    if needed > schedule.capacity:
        yield warning(
            Code.THROUGHPUT_BELOW_ARRIVAL,
            f"The maintenance windows cannot keep up with the NodePool's {count} nodes. Every "
            f"{format_human_duration(period)}, up to {needed} rotations are needed, but the "
            f"windows have time for only {schedule.capacity}. "
            f"{_capacity_advice(schedule, needed)}.",
        )


def _check_burst(
    policy: Policy, claims: tuple[Claim, ...], schedule: Schedule, now: datetime
) -> Iterator[Finding]:
    """Yield a warning if so many NodeClaims expire close together that some cannot be rotated in time."""
    claim_times = _upcoming_claim_times(policy, claims, schedule, now)
    if schedule.continuous:
        yield from _check_burst_always_open(claim_times, schedule, now)
        return
    timeline = usable_windows(policy, now, add_clamped(now, HORIZON))
    # Group the NodeClaims by the last maintenance window in which their rotation can start. Then compare
    # each group with the number of rotations that fit in the group's windows.
    groups = Counter(timeline.count_usable_by(entry.latest_start) for entry in claim_times)
    window_count = policy.chances if schedule.chances is None else schedule.chances
    # Whether a group is too large depends on all of its windows. How many of its NodeClaims will be
    # late depends only on the windows that remain.
    starts_left = {
        last: min(window_count, max(0, last - timeline.count_ended_by(now))) * schedule.capacity
        for last, size in groups.items()
        if size > window_count * schedule.capacity
    }
    late = {last: groups[last] - starts for last, starts in starts_left.items()}
    if not late:
        return
    last = max(late, key=lambda last: (late[last], -last))
    count = sum(late.values())
    if not starts_left[last]:
        text = (
            f"{groups[last]} NodeClaims have no usable maintenance window left before they expire. In "
            f"total, {count} will expire without a rotation. Add a window before they expire."
        )
    else:
        opens = format_timestamp(timeline.usable_from[last - 1] - MIN_OPEN_TIME)
        text = (
            f"{groups[last]} NodeClaims must be rotated by the end of the maintenance window that "
            f"opens at {opens}. Only {starts_left[last]} rotations can start by then, because "
            f"each window has time for {schedule.capacity}. In total, {count} of these NodeClaims "
            "will expire without a rotation. "
            f"{_capacity_advice(schedule, -(-groups[last] // window_count))}. "
            "You can also rotate some nodes earlier with `noderotation rotate`."
        )
    yield warning(Code.THROUGHPUT_BURST_SHORTFALL, text)


def _check_burst_always_open(
    claim_times: list[_ClaimTimes], schedule: Schedule, now: datetime
) -> Iterator[Finding]:
    """Yield a warning if NodeClaims would expire while they wait for other rotations to finish.

    This check is for a policy whose maintenance windows never close.
    """
    # Simulate the rotations in order, running as many at once as the policy allows. Comparing with the
    # number of rotations that fit in a day would miss the problem, because under such a policy each
    # rotation can wait only minutes.
    lane_free_at, late = [now] * schedule.lanes, 0
    for entry in claim_times:
        start = max(lane_free_at[0], entry.due)
        if add_clamped(start, schedule.expected_rotation_time) > entry.expiry:
            late += 1
        else:
            heapreplace(lane_free_at, add_clamped(start, schedule.start_interval))
    if late:
        yield warning(
            Code.THROUGHPUT_BURST_SHORTFALL,
            f"{late} of {len(claim_times)} NodeClaims will expire without a rotation, because "
            "they need rotation at nearly the same time and only one rotation can start every "
            f"{format_human_duration(schedule.start_interval / schedule.lanes)}. Set a lower "
            "ageThreshold, shorten cooldownAfter, or rotate some nodes earlier with "
            "`noderotation rotate`.",
        )


def _check_window_gap(schedule: Schedule) -> Iterator[Finding]:
    """Yield a warning if a rotation started late in one maintenance window would run into the next window."""
    # `start_interval` is the expected duration of a rotation plus cooldownAfter.
    if schedule.continuous or schedule.start_interval <= schedule.gap:
        return
    yield warning(
        Code.ROTATION_SPANS_NEXT_WINDOW,
        f"Two maintenance windows are only {format_human_duration(schedule.gap)} apart, but a "
        "rotation and the pause after it (cooldownAfter) take about "
        f"{format_human_duration(schedule.start_interval)}. A rotation that starts late in the "
        "first window runs into the second, which may then fit fewer than its usual "
        f"{schedule.capacity} rotation(s). Leave more time between the windows, or merge them.",
    )


def _upcoming_claim_times(
    policy: Policy, claims: tuple[Claim, ...], schedule: Schedule, now: datetime
) -> list[_ClaimTimes]:
    """Return when each NodeClaim becomes due for rotation, must start rotating at the latest, and expires.

    The list is sorted by expiry, and includes only NodeClaims whose latest start is in the next 54 weeks.
    """
    claim_times = []
    for claim in sorted(claims, key=order_key):
        expiry, lead = deadline(claim), lead_time(policy, schedule, claim)
        if claim.deleting or expiry is None or lead is None:
            continue
        latest_start = add_clamped(
            expiry, -max_rotation_time(policy, claim.termination_grace_period)
        )
        # Omit a NodeClaim whose latest start has already passed or is more than 54 weeks away.
        if now < latest_start <= add_clamped(now, HORIZON):
            claim_times.append(_ClaimTimes(expiry, add_clamped(expiry, -lead), latest_start))
    return claim_times


def _capacity_advice(schedule: Schedule, starts: int) -> str:
    """Return advice on which settings to change so that ``starts`` rotations fit in one window."""
    if schedule.continuous:
        return "Raise expireAfter, or shorten cooldownAfter"
    min_length = multiply_duration((starts - 1) // schedule.lanes, schedule.start_interval)
    if min_length >= DAY:
        # A single maintenanceWindows entry cannot be longer than a day, so do not suggest that.
        return "Add windows, or shorten cooldownAfter"
    return (
        f"Make each window longer than {format_human_duration(min_length)}, add windows, or shorten "
        "cooldownAfter"
    )
