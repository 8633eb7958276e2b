"""Converts between the disruption budgets in a NodePool's ``spec.disruption`` and weekly pauses.

A manifest in a file has not been validated, so a value that cannot be parsed raises no error. A budget with
such a value counts as pausing nothing.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta
from types import MappingProxyType
from typing import Final

from hooks.rotation.model.durations import parse_karpenter_duration
from hooks.rotation.policy.consolidation import ALWAYS, Pause
from hooks.values import value_class

MAX_BUDGETS: Final = 50
"""The number of disruption budgets that Karpenter's CRD allows in one NodePool."""
_DRIFTED: Final = "Drifted"
DRIFT_BUDGET: Final[dict[str, object]] = {"nodes": "0", "reasons": [_DRIFTED]}
"""The disruption budget that stops Karpenter from replacing Drifted nodes."""
_UNDERUTILIZED: Final = "Underutilized"
_CRON_DAYS: Final = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
_ANY: Final = frozenset({"*", "?"})
_SHORTHANDS: Final = MappingProxyType(
    {
        "@weekly": "0 0 * * 0",
        "@daily": "0 0 * * *",
        "@midnight": "0 0 * * *",
        "@hourly": "0 * * * *",
    }
)


@value_class
class Disruption:
    """A NodePool's ``spec.disruption``, with Karpenter's defaults applied."""

    consolidates: bool
    """Whether Karpenter may drain underutilized nodes, as opposed to only empty nodes or none."""
    budgets: tuple[object, ...]
    """The disruption budgets, as they are written in the NodePool."""


def parse_disruption(nodepool: object) -> Disruption:
    """Return the disruption settings of a NodePool manifest, or Karpenter's defaults for None."""
    settings = _member(_member(nodepool, "spec"), "disruption")
    budgets = _member(settings, "budgets")
    return Disruption(
        consolidates=_member(settings, "consolidationPolicy") != "WhenEmpty"
        and _member(settings, "consolidateAfter") != "Never",
        budgets=tuple(budgets) if isinstance(budgets, list) else ({"nodes": "10%"},),
    )


def pauses_of(budgets: Iterable[object]) -> Iterator[Pause]:
    """Yield a pause for each budget that stops the consolidation of underutilized nodes in every week."""
    for budget in budgets:
        reasons = _member(budget, "reasons")
        # Karpenter applies a budget without `reasons` to every reason, and one with an empty list to none.
        applies = reasons is None or (isinstance(reasons, list) and _UNDERUTILIZED in reasons)
        if applies and str(_member(budget, "nodes")) in {"0", "0%"}:
            pause = _parse_pause(_member(budget, "schedule"), _member(budget, "duration"))
            if pause is not None:
                yield pause


def budget_for(pause: Pause) -> dict[str, object]:
    """Return the disruption budget that stops the consolidation of underutilized nodes during the pause."""
    budget: dict[str, object] = {"nodes": "0", "reasons": [_UNDERUTILIZED]}
    if pause == ALWAYS:
        return budget
    names = [_CRON_DAYS[(day + 1) % len(_CRON_DAYS)] for day in pause.days]
    days = "*" if len(names) == len(_CRON_DAYS) else ",".join(names)
    times = " ".join(",".join(map(str, values)) for values in (pause.minutes, pause.hours))
    # Karpenter's CRD accepts only hours and minutes here.
    hours, minutes = divmod(pause.duration // timedelta(minutes=1), 60)
    duration = (f"{hours}h" if hours else "") + (f"{minutes}m" if minutes else "")
    return budget | {"schedule": f"{times} * * {days}", "duration": duration}


def _member(value: object, name: str) -> object:
    return value.get(name) if isinstance(value, dict) else None


def _parse_pause(schedule: object, duration: object) -> Pause | None:
    """Return when a budget is active, or None if that is invalid or differs from week to week."""
    if schedule is None and duration is None:
        return ALWAYS
    length = parse_karpenter_duration(str(duration))
    if not isinstance(schedule, str) or not isinstance(length, timedelta):
        return None
    try:
        minutes, hours, dates, months, days = _SHORTHANDS.get(schedule, schedule).lower().split()
        weekdays = tuple((day - 1) % len(_CRON_DAYS) for day in _parse_field(days, 6, _CRON_DAYS))
        pause = Pause(_parse_field(minutes, 59), _parse_field(hours, 23), weekdays, length)
    except ValueError:
        return None
    return pause if {dates, months} <= _ANY else None


def _parse_field(field: str, highest: int, names: Sequence[str] = ()) -> tuple[int, ...]:
    """Return the values of a cron field such as "1,4-8/2". Raise ValueError if the field is invalid."""
    values: set[int] = set()
    for part in field.split(","):
        span, has_step, step = part.partition("/")
        ends = ["0", str(highest)] if span in _ANY else span.split("-", 1)
        first, *rest = (names.index(end) if end in names else int(end) for end in ends)
        last = rest[0] if rest else (highest if has_step else first)
        stride = int(step) if has_step else 1
        if not first <= last <= highest or stride < 1:
            raise ValueError(f"{part} is out of range")
        values.update(range(first, last + 1, stride))
    return tuple(sorted(values))
