"""Work out how long a NodePool's nodes live under its policy, and which change lets them live longer.

A node and its successors are followed through the timetable for a year. The windows are assumed to have room
for every due node, and exclusions are left out, because they do not repeat.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cached_property
from math import ceil
from typing import Final, NamedTuple

from hooks.rotation.model.durations import ZERO, format_human_duration, format_manifest_duration
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.backlog import backlog_of
from hooks.rotation.policy.feasibility import AUTO_MODE_MAX_LIFETIME
from hooks.rotation.policy.findings import fatal_findings
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.template_advice import with_template_warning
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.windows import DAY, HORIZON, WEEKDAY_NAMES

COSTLY_FACTOR: Final = 1.5
"""Above this many replacements for each one of Karpenter alone, a change is named."""
WORTHWHILE_SAVING: Final = 0.1
"""The share of the replacements that ``ageThreshold: calendar`` must save to be advised."""
_LEAST_SAVING: Final = 0.03
_MAX_GENERATIONS: Final = 120
_HOUR: Final = timedelta(hours=1)
_MAX_WINDOW_SHARE: Final = 4 * _HOUR


class Change(NamedTuple):
    """A tested change of the settings."""

    description: str
    """The change as an instruction, such as "set minRotationChances to 1"."""
    life: timedelta
    saving: float
    """The share of today's replacements that the change avoids."""
    pool: Pool

    @property
    def sentences(self) -> str:
        """The advice to make the change, with its effect."""
        advice = (
            f"To replace {self.saving:.0%} fewer nodes, {self.description}. Nodes then live "
            f"{format_life(self.life)} on average."
        )
        return with_template_warning(advice, self.pool)


@dataclass(frozen=True)
class NodeLife:
    """The life of the nodes that one NodePool creates from ``now`` on."""

    timetable: Timetable
    claims: Sequence[Claim]
    now: datetime
    limit: timedelta
    """The NodePool's ``expireAfter``, or the policy's ``maxAge`` if that is less."""
    average: timedelta

    @property
    def factor(self) -> float:
        """How many times as often nodes are replaced as if Karpenter alone expired them at the limit."""
        return round(self.limit / self.average, 2)

    @property
    def is_limited_by_max_age(self) -> bool:
        """Whether the limit is the policy's ``maxAge``."""
        return self.limit != self.timetable.schedule.expire_after

    @cached_property
    def by_calendar(self) -> Change | None:
        """The switch from ``auto`` to ``calendar``, if it is worthwhile."""
        if not self.timetable.policy.is_auto:
            return None
        change = self._test([], self._on_calendar, self.timetable.pool)
        return change if change.saving >= WORTHWHILE_SAVING else None

    @cached_property
    def best_change(self) -> Change | None:
        """The change that saves the most replacements, if nodes are replaced far more often than needed."""
        if self.factor <= COSTLY_FACTOR:
            return None
        base = self.by_calendar.saving if self.by_calendar else 0
        helpful = [each for each in self._changes() if each.saving >= base + _LEAST_SAVING]
        if not helpful:
            # With very few windows, only a life that is longer by whole windows helps.
            period = self.timetable.schedule.period
            longer = filter(None, (self._longer_by(count * period) for count in (1, 2)))
            return next((each for each in longer if each.saving >= base + _LEAST_SAVING), None)
        most = max(each.saving for each in helpful)
        # Of changes that help about equally, the first one gives up the least.
        return next(each for each in helpful if each.saving > most - _LEAST_SAVING)

    @cached_property
    def longer_life(self) -> Change | None:
        """The few more hours of the limit with which a node reaches one more window, if allowed."""
        return self._longer_by(ZERO)

    def _longer_by(self, extra: timedelta) -> Change | None:
        pool = self.timetable.pool
        schedule = self.timetable.schedule
        extra += schedule.max_rotation_time + min(schedule.shortest, _MAX_WINDOW_SHARE)
        life = ceil((self.limit + extra) / _HOUR) * _HOUR
        if self.is_limited_by_max_age:
            step = f"raise maxAge to {format_manifest_duration(life)}"
            return self._test([step], replace(self._on_calendar, max_age=life), pool)
        drained = life + (duration_or_none(pool.termination_grace_period) or ZERO)
        if pool.auto_mode and drained > AUTO_MODE_MAX_LIFETIME:
            return None
        step = f"raise expireAfter to {format_manifest_duration(life)}"
        return self._test([step], self._on_calendar, replace(pool, expire_after=life))

    @property
    def _on_calendar(self) -> Policy:
        return replace(self.timetable.policy, age_threshold=None, by_calendar=True)

    def _changes(self) -> Iterator[Change]:
        policy = self._on_calendar
        pool = self.timetable.pool
        yield self._test([], policy, pool)
        if self.longer_life:
            yield self.longer_life
        first, *others = policy.windows
        for day in sorted(set(range(7)) - first.days):
            wider = replace(policy, windows=(replace(first, days=first.days | {day}), *others))
            yield self._test(
                [f"add {WEEKDAY_NAMES[day]} to maintenanceWindows[0].days"], wider, pool
            )
        if count := policy.chances - 1:
            risk = " (a node that misses its only window then expires)" if count == 1 else ""
            step = f"set minRotationChances to {count}{risk}"
            yield self._test([step], replace(policy, chances=count), pool)

    def _test(self, steps: list[str], policy: Policy, pool: Pool) -> Change:
        life = _average_life(policy, pool, self.now)
        if not self.timetable.policy.by_calendar:
            steps = ["set ageThreshold to calendar", *steps]
        # Nodes that are due later have fewer windows to share.
        if (
            life > self.average
            and not policy.rotate_ahead
            and self._misses(policy) > self._misses_today
        ):
            steps.append("set rotateAhead to true")
        return Change(" and ".join(steps), life, 1 - self.average / life, pool)

    @cached_property
    def _misses_today(self) -> int:
        return self._misses(self.timetable.policy)

    def _misses(self, policy: Policy) -> int:
        timetable = Timetable(policy, self.timetable.pool, self.now)
        return len(backlog_of(timetable, self.claims, self.now).missed)


def node_life_of(timetable: Timetable, claims: Sequence[Claim], now: datetime) -> NodeLife | None:
    """Return the life of the NodePool's new nodes, or None if they are not rotated or outlive a year."""
    policy = timetable.policy
    pool = timetable.pool
    life = timetable.planned_life
    if not life or life > HORIZON or fatal_findings(policy, pool, timetable.schedule):
        return None
    return NodeLife(timetable, claims, now, life, _average_life(policy, pool, now))


def format_life(life: timedelta) -> str:
    """Return an average life in whole hours, or in whole minutes if it is shorter than a day."""
    unit = _HOUR if life >= DAY else timedelta(minutes=1)
    return format_human_duration(round(life / unit) * unit)


def _average_life(policy: Policy, pool: Pool, now: datetime) -> timedelta:
    timetable = Timetable(replace(policy, exclusions=()), pool, now)
    life = timetable.schedule.expire_after or HORIZON
    births = [timetable.calendar.first_open(now)]
    while len(births) <= _MAX_GENERATIONS and births[-1] - births[0] < HORIZON * 0.9:
        born = births[-1]
        births.append(min(timetable.planned_start(timetable.new_node(born), born), born + life))
    # The lives repeat with the week. A year that ends in the middle of that cycle would skew the average.
    seen: dict[object, int] = {}
    cycles = [(n - seen.setdefault((at.weekday(), at.time()), n), n) for n, at in enumerate(births)]
    count, last = max(cycles)
    count = count or last
    return (births[last] - births[last - count]) / count
