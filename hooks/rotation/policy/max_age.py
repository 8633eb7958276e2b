"""Checks that nodes can keep ``maxAge``, and that a node which does not has time left before it expires."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Final

from hooks.rotation.model.codes import Code, Finding, warning
from hooks.rotation.model.durations import ZERO, format_human_duration, format_manifest_duration
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.policy.feasibility import AUTO_MODE_MAX_LIFETIME
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.unrotatable import is_retired
from hooks.rotation.policy.windows import DAY, WindowFigures

_RECOMMENDED_RESERVE: Final = timedelta(weeks=4)
"""A fix can take weeks if nothing is down, and the old node may be the last one that works."""
_WINDOWS_IN_RESERVE: Final = 2
_FIELD: Final = "spec.maxAge"


def recommended_reserve(figures: WindowFigures) -> timedelta:
    """Return by how much ``expireAfter`` should exceed ``maxAge`` if it can be lengthened."""
    return max(_RECOMMENDED_RESERVE, minimum_reserve(figures))


def minimum_reserve(figures: WindowFigures) -> timedelta:
    """Return the reserve for nodes that have a hard age limit: a week, and at least two windows."""
    openings = figures.openings
    waits = (b - a for a, b in zip(openings, openings[_WINDOWS_IN_RESERVE:], strict=False))
    return max((7 * DAY, *waits))


def allows_expire_after(pool: Pool, expire_after: timedelta) -> bool:
    """Return whether the platform lets the NodePool have this ``expireAfter``."""
    if pool.built_in:
        return False
    if not pool.auto_mode:
        return True
    grace = duration_or_none(pool.termination_grace_period)
    if grace is None:
        # Auto Mode sets this default on the NodeClaims, so the NodePool does not show it.
        grace = DAY
    return expire_after + grace <= AUTO_MODE_MAX_LIFETIME


def expire_after_with_reserve(
    pool: Pool, max_age: timedelta, figures: WindowFigures
) -> timedelta | None:
    """Return the ``expireAfter`` to recommend for ``max_age``, or None if the platform allows no reserve."""
    # The recommended reserve never fits into the lifetime of a node in EKS Auto Mode.
    for reserve in (recommended_reserve(figures), minimum_reserve(figures)):
        if allows_expire_after(pool, max_age + reserve):
            return max_age + reserve
    return None


def lowered_max_age(timetable: Timetable) -> timedelta | None:
    """Return the ``maxAge`` that leaves the minimum reserve, or None if nodes could not keep it."""
    schedule = timetable.schedule
    if schedule.expire_after is None:
        return None
    # A lower maxAge shortens the life of every node, so the recommended reserve would cost too much.
    max_age = schedule.expire_after - minimum_reserve(schedule)
    return max_age if max_age > schedule.shortest_max_age else None


def max_age_findings(timetable: Timetable) -> Iterator[Finding]:
    """Yield warnings if ``maxAge`` is too short for the windows, or too close to ``expireAfter``."""
    max_age = timetable.policy.max_age
    schedule = timetable.schedule
    if max_age is None:
        return
    if schedule.max_age_threshold == ZERO:
        yield warning(
            Code.MAX_AGE_TOO_SHORT,
            f"maxAge ({format_human_duration(max_age)}) is too short for the maintenance windows. Nodes "
            "are rotated in the first window after their creation, and can still exceed maxAge. Raise "
            f"maxAge above {format_manifest_duration(schedule.shortest_max_age)}, or add windows.",
            _FIELD,
        )
    expire_after = schedule.expire_after
    # A retired NodePool gets no new node that a longer expireAfter would apply to.
    if is_retired(timetable.pool):
        return
    # Both limits agree, so the nodes keep maxAge, and get their minRotationChances before they expire.
    if max_age == expire_after:
        return
    if expire_after is not None and not schedule.windows_in_reserve:
        effect = (
            "A node that misses its last window before maxAge may get no other before it expires."
        )
        if max_age > expire_after:
            effect = "Nodes expire by that age, so maxAge has no effect."
        yield warning(
            Code.MAX_AGE_WITHOUT_RESERVE,
            f"maxAge ({format_human_duration(max_age)}) leaves no reserve before the NodePool's "
            f"expireAfter ({format_human_duration(expire_after)}). {effect} "
            f"{_reserve_advice(timetable, max_age)}",
            _FIELD,
        )


def _reserve_advice(timetable: Timetable, max_age: timedelta) -> str:
    ways = []
    if longer := expire_after_with_reserve(timetable.pool, max_age, timetable.schedule):
        ways.append(f"raise expireAfter to {format_manifest_duration(longer)}")
    if lower := lowered_max_age(timetable):
        ways.append(f"lower maxAge to {format_manifest_duration(lower)}")
    return f"To fix this, {', or '.join(ways) or 'remove maxAge'}."
