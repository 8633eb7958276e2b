"""Checks that nodes can keep ``maxAge``, and that a node which does not has time left before it expires."""

from __future__ import annotations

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
from hooks.rotation.policy.windows import WindowFigures

_MIN_RESERVE: Final = timedelta(days=7)
_WINDOWS_IN_RESERVE: Final = 2
_FIELD: Final = "spec.maxAge"


def recommended_reserve(figures: WindowFigures) -> timedelta:
    """Return by how much ``expireAfter`` should exceed ``maxAge``: a week, and at least two windows."""
    openings = figures.openings
    waits = (b - a for a, b in zip(openings, openings[_WINDOWS_IN_RESERVE:], strict=False))
    return max((_MIN_RESERVE, *waits))


def allows_expire_after(pool: Pool, expire_after: timedelta) -> bool:
    """Return whether the platform lets the NodePool have this ``expireAfter``."""
    if pool.built_in:
        return False
    grace = duration_or_none(pool.termination_grace_period) or ZERO
    return not pool.auto_mode or expire_after + grace <= AUTO_MODE_MAX_LIFETIME


def lowered_max_age(timetable: Timetable) -> timedelta | None:
    """Return the ``maxAge`` that leaves the recommended reserve, or None if nodes could not keep it."""
    schedule = timetable.schedule
    if schedule.expire_after is None:
        return None
    max_age = schedule.expire_after - recommended_reserve(schedule)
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
    longer = max_age + recommended_reserve(timetable.schedule)
    ways = []
    if allows_expire_after(timetable.pool, longer):
        ways.append(f"raise expireAfter to {format_manifest_duration(longer)}")
    if lower := lowered_max_age(timetable):
        ways.append(f"lower maxAge to {format_manifest_duration(lower)}")
    return f"To fix this, {', or '.join(ways) or 'remove maxAge'}."
