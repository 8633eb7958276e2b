"""Checks that nodes can keep ``maxAge``, and that a node which does not has time left before it expires."""

from collections.abc import Iterator
from typing import Final

from hooks.rotation.model.codes import Code, Finding, warning
from hooks.rotation.model.durations import ZERO, format_human_duration, format_manifest_duration
from hooks.rotation.policy.timetable import Timetable

_FIELD: Final = "spec.maxAge"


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
            "To fix this, lower maxAge, or remove it.",
            _FIELD,
        )
