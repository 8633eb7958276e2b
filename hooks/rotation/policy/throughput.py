"""Warns when the maintenance windows are too short or too rare to rotate all of a NodePool's nodes in time.

There are three warnings: nodes need rotation faster than they can be rotated, too many nodes expire at
about the same time, and a rotation would run from one window into the next. The checks only warn, and
never change the age at which nodes are rotated. :mod:`hooks.rotation.policy.feasibility` has the checks
that concern a single node.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from hooks.rotation.model.codes import Code, Finding, warning
from hooks.rotation.model.durations import ZERO, format_human_duration, format_timestamp
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.backlog import Backlog
from hooks.rotation.policy.capacity import Demand
from hooks.rotation.policy.schedule import Schedule, age_before_reserve, multiply_duration
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.windows import DAY

_MAX_NODES: Final = 10**6
"""A cap on the node count taken from a NodePool's status, which can hold any number.

No real cluster has this many nodes.
"""


def throughput_findings(
    timetable: Timetable, claims: tuple[Claim, ...], backlog: Callable[[], Backlog]
) -> Iterator[Finding]:
    """Yield warnings if the maintenance windows cannot fit the rotations of all the NodePool's nodes.

    Call this only if the settings of the NodePool and its policy have no fatal error.
    """
    schedule = timetable.schedule
    yield from _check_average_rate(timetable, claims)
    if claims:
        yield from _check_burst(backlog(), schedule)
    if not schedule.continuous and schedule.start_interval > schedule.gap:
        yield warning(
            Code.ROTATION_SPANS_NEXT_WINDOW,
            f"Two maintenance windows are only {format_human_duration(schedule.gap)} apart, but a "
            "rotation and the pause after it (cooldownAfter) take about "
            f"{format_human_duration(schedule.start_interval)}. A rotation that starts late in the "
            "first window runs into the second, which may then fit fewer than its usual "
            f"{schedule.capacity} rotation(s). Leave more time between the windows, or merge them.",
        )


def _check_average_rate(timetable: Timetable, claims: tuple[Claim, ...]) -> Iterator[Finding]:
    """Yield a warning if, on average, nodes need rotation faster than the maintenance windows allow."""
    count = sum(not claim.deleting for claim in claims)
    if not claims:
        count = int(min(timetable.pool.used.get("nodes", 0), _MAX_NODES))
    policy = timetable.policy
    schedule = timetable.schedule
    age = timetable.schedule.age_threshold
    if schedule.windows_in_life and not schedule.continuous:
        age = schedule.period * max(1, schedule.windows_in_life - policy.chances + 1)
        age = min(age, age_before_reserve(policy, schedule.expire_after or age) + schedule.period)
    if schedule.max_age_threshold is not None:
        # A node lives until its last window before maxAge, and at least until the next window.
        limited = max(schedule.max_age_threshold, schedule.stretch)
        if not schedule.continuous:
            limited = schedule.period * (schedule.max_age_threshold // schedule.period + 1)
        age = min(age or limited, limited)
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


def _check_burst(backlog: Backlog, schedule: Schedule) -> Iterator[Finding]:
    """Yield a warning if so many NodeClaims expire close together that some cannot be rotated in time."""
    policy = backlog.timetable.policy
    time = backlog.time
    missed = backlog.missed
    rescued = len(backlog.rescued)
    if policy.rotate_ahead:
        missed = missed[: len(missed) - rescued]
        rescued = 0
    window_count = schedule.chances or policy.chances
    # Other findings cover the single node that has no window between becoming due and expiring.
    # Nor are the windows too full for a node that a freeze or a pause keeps from starting at all.
    free = min(backlog.lanes).at
    crowded = [e for e in missed if time.first_open(max(e.due, free)) <= e.latest]
    advice = f" Set rotateAhead to true, which saves {rescued} of them." if rescued else ""
    if crowded and schedule.continuous:
        text = (
            f"{len(missed)} of {len(backlog.at_stake)} NodeClaims will expire without a rotation, because "
            "they need rotation at nearly the same time and only one rotation can start every "
            f"{format_human_duration(schedule.start_interval / schedule.lanes)}.{advice}"
        )
        text += (
            " Shorten cooldownAfter, or raise surge.parallelism."
            if policy.rotate_ahead
            else " Set a lower ageThreshold, shorten cooldownAfter, or rotate some nodes earlier with "
            "`noderotation rotate`."
        )
    elif crowded:
        text = _describe_full_windows(backlog, schedule, crowded, len(missed), advice)
    elif rescued:
        text = (
            f"{len(missed)} NodeClaim(s) will expire without a rotation, because no maintenance window "
            f"is open between the time they become due and their expiry.{advice}"
        )
    elif len(missed) > window_count * schedule.capacity:
        frozen = backlog.timetable.pool.is_frozen(backlog.now)
        text = (
            f"{len(missed)} NodeClaims have no usable maintenance window left before they expire. In "
            f"total, {len(missed)} will expire without a rotation. "
            + (
                "End the NodePool's pause earlier, with `noderotation pause POOL --cancel`."
                if frozen
                else "Add a window before they expire."
            )
        )
    else:
        return
    yield warning(Code.THROUGHPUT_BURST_SHORTFALL, text)


def _describe_full_windows(
    backlog: Backlog, schedule: Schedule, crowded: Sequence[Demand], missed: int, advice: str
) -> str:
    """Describe the maintenance window that is the last one for most of the ``crowded`` NodeClaims."""
    policy = backlog.timetable.policy
    starts = backlog.time.starts
    number, late = Counter(bisect_right(starts, each.latest) for each in crowded).most_common(1)[0]
    size = sum(bisect_right(starts, each.latest) == number for each in backlog.at_stake)
    window = backlog.time.periods[number - 1]
    fitting = -(-(window.end - window.start) // schedule.start_interval) * schedule.lanes
    left = backlog.timetable.calendar.count(min(each.due for each in crowded), window.end)
    window_count = max(1, min(left, schedule.chances or policy.chances))
    needed = max(-(-size // window_count), fitting + 1)
    # Without a fixed ageThreshold, more windows make nodes due later, so that even more of them may expire.
    more_windows = policy.rotate_ahead or policy.age_threshold is not None
    remedy = _capacity_advice(schedule, needed, more_windows=more_windows)
    if advice:
        remedy = f"Alternatively, {remedy[0].lower()}{remedy[1:]}"
    text = (
        f"{size} NodeClaims must be rotated by the end of the maintenance window that "
        f"opens at {format_timestamp(window.start)}. Only {size - late} of these rotations can "
        f"start by then, and that window has time for {fitting}. In total, {missed} NodeClaims "
        f"will expire without a rotation.{advice} {remedy}."
    )
    if not policy.rotate_ahead:
        text += " You can also rotate some nodes earlier with `noderotation rotate`."
    return text


def _capacity_advice(schedule: Schedule, starts: int, *, more_windows: bool = True) -> str:
    """Return advice on which settings to change so that ``starts`` rotations fit in one window."""
    if schedule.continuous:
        limit = "expireAfter" if schedule.max_age_threshold is None else "maxAge"
        return f"Raise {limit}, or shorten cooldownAfter"
    min_length = multiply_duration((starts - 1) // schedule.lanes, schedule.start_interval)
    if min_length >= DAY:
        # A single maintenanceWindows entry cannot be longer than a day, so do not suggest that.
        return f"{'Add windows' if more_windows else 'Raise surge.parallelism'}, or shorten cooldownAfter"
    return (
        f"Make each window longer than {format_human_duration(min_length)}, "
        f"{'add windows, ' if more_windows else ''}or shorten cooldownAfter"
    )
