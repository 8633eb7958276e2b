"""Summarize a forecast for the first screen of the page: the verdict, the NodePools and the next windows."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, tzinfo
from typing import Final

from hooks.rotation.model.durations import format_human_duration
from noderotation.forecast.model.comparison.comparison import Measures
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.plan.demand import WindowDemand
from noderotation.forecast.model.plan.plan import PoolPlan
from noderotation.forecast.report import Report
from noderotation.forecast.wording import counted
from noderotation.output import words

FATAL: Final = "fatal"
WARNING: Final = "warning"
ALONE: Final = "alone"
"""Karpenter expires the nodes as usual, because no RotationPolicy selects their NodePool."""
GOOD: Final = "good"
LEVELS: Final = (FATAL, words.EXPIRED, words.FALLBACK, ALONE, WARNING, GOOD)
"""The levels of NodePools and findings, from the most serious to the least. Each is also a CSS class."""


@dataclass(frozen=True, slots=True)
class PoolRow:
    """One NodePool in the overview."""

    # The NodePool's plan, or what Karpenter does alone if no RotationPolicy selects the NodePool.
    plan: PoolPlan
    is_selected: bool
    zone: tzinfo
    # One of `LEVELS`, and the same in words.
    level: str
    outlook: str
    # The measures of the NodePool without noderotation.
    alone: Measures
    # The number of nodes that exist now, including those that are being drained.
    size: int

    @property
    def name(self) -> str:
        """The name of the NodePool."""
        return self.plan.pool.name

    @property
    def busy_windows(self) -> list[WindowDemand]:
        """The maintenance windows in which a node is due or is rotated."""
        return [window for window in self.plan.windows if window.due or window.started]

    @property
    def rotations(self) -> list[datetime]:
        """The times at which rotations start, in order."""
        return sorted(life.rotation.start for life in self.plan.lives if life.rotation)

    @property
    def expiries(self) -> list[datetime]:
        """The times at which nodes expire, in order."""
        return sorted(life.deadline for life in self.plan.lives if life.missed and life.deadline)


@dataclass(frozen=True, slots=True)
class ComingWindow:
    """One maintenance window, with all the NodePools whose windows have the same start and end."""

    start: datetime
    end: datetime
    pools: Sequence[tuple[PoolRow, WindowDemand]]

    @property
    def zone(self) -> tzinfo:
        """The time zone in which the window is shown."""
        return self.pools[0][0].zone

    @property
    def lives(self) -> list[SimulatedNode]:
        """The nodes whose rotations start in the window, in the order of their rotations."""
        lives = (
            life
            for row, _ in self.pools
            for life in row.plan.lives
            if life.rotation and self.start <= life.rotation.start < self.end
        )
        return sorted(lives, key=lambda life: life.turn or self.start)

    @property
    def load(self) -> str:
        """A phrase that counts the rotations in the window, and the due nodes that have to wait."""
        started = len(self.lives)
        waiting = sum(max(demand.due - demand.started, 0) for _, demand in self.pools)
        excluded = all(demand.excluded and not demand.capacity for _, demand in self.pools)
        text = (
            counted(started, "rotation") if started else "excluded" if excluded else "no rotations"
        )
        return f"{text}, {waiting:,} waiting" if waiting else text

    @property
    def names(self) -> list[str]:
        """The names of the NodePools that rotate nodes in the window, or of all if none does."""
        busy = [row.name for row, demand in self.pools if demand.started]
        return busy or [row.name for row, _ in self.pools]


def pool_rows(report: Report) -> list[PoolRow]:
    """Return a row for each NodePool, with the most serious outlook first."""
    planned = {each.pool.name: each for each in report.plan.pools}
    fatal = {row.pool for row in report.findings if row.finding.severity == FATAL}
    retried = {claim.pool for node in report.plan.failed for claim in node.affected}
    rows = []
    for alone in report.alone.pools:
        name = alone.pool.name
        plan, is_selected = planned.get(name, alone), name in planned
        level, outlook = _outlook(plan, is_selected=is_selected, is_fatal=name in fatal)
        # Even if every node is rotated in time, a needed retry or serious harm to Pods is worth a warning.
        if level == GOOD:
            expected = report.comparison.expected.pools[name]
            if name in retried:
                level, outlook = WARNING, "Depends on a retry"
            elif expected.blocked:
                level, outlook = WARNING, f"{counted(expected.blocked, 'drain')} will be blocked"
            elif expected.jobs_killed:
                level, outlook = WARNING, f"{counted(expected.jobs_killed, 'Job')} will be killed"
            elif down := expected.several_replicas_down:
                level, outlook = WARNING, f"{counted(down, 'workload')} will go down"
        measures = (report.comparison.drain_only or report.comparison.alone).pools[name]
        size = len(report.fleet.claims_of(name))
        rows.append(
            PoolRow(plan, is_selected, report.zone_of(name), level, outlook, measures, size)
        )
    return sorted(rows, key=lambda row: (LEVELS.index(row.level), -len(row.expiries), row.name))


def _outlook(plan: PoolPlan, *, is_selected: bool, is_fatal: bool) -> tuple[str, str]:
    fates = Counter(map(words.fate, plan.lives))
    expiring = f"{fates[words.EXPIRED]:,} will expire"
    later = sum(life.later_cause is not None for life in plan.lives)
    if not is_selected:
        return ALONE, expiring if fates[words.EXPIRED] else "None will expire"
    if is_fatal or plan.policy is None:
        state = "Halted" if plan.halt is not None else "Blocked"
        return FATAL, f"{state}, {expiring}" if fates[words.EXPIRED] else state
    if fates[words.EXPIRED]:
        return words.EXPIRED, expiring
    if fates[words.FALLBACK]:
        return words.FALLBACK, f"{fates[words.FALLBACK]:,} will be drained first"
    if later:
        return WARNING, f"{later:,} will expire later"
    return GOOD, "None will expire" if plan.lives else "No nodes"


def verdict(report: Report, rows: Sequence[PoolRow]) -> tuple[str, str]:
    """Return how serious the forecast is, as one of ``LEVELS``, and the sentence that sums it up."""
    unselected = [row for row in rows if not row.is_selected and row.expiries]
    if report.is_bad:
        level = words.EXPIRED
    else:
        is_calm = not unselected and all(row.level in {GOOD, ALONE} for row in rows)
        level = GOOD if is_calm else WARNING
    if not report.plan.pools and report.alone.lives:
        total = report.comparison.alone.total
        nodes = counted(total.drained, "node") if total.drained else "no node"
        verb = "expire" if total.expired == total.drained else "be replaced"
        span = format_human_duration(report.alone.assumed.span)
        share = f"{total.in_working_hours:,}" if total.in_working_hours else "none"
        by_day = f", {share} of them in working hours" if total.drained else ""
        return level, f"With Karpenter alone, {nodes} will {verb} in the next {span}{by_day}"
    sentence = words.title(report.plan)
    if unselected:
        sentence += words.not_counting([len(row.expiries) for row in unselected])
    return level, sentence


def coming_windows(rows: Sequence[PoolRow]) -> list[ComingWindow]:
    """Return the maintenance windows of all NodePools, in the order in which they open."""
    by_time: dict[tuple[datetime, datetime], list[tuple[PoolRow, WindowDemand]]] = {}
    for row in sorted(rows, key=lambda row: row.name):
        for window in row.plan.windows:
            by_time.setdefault((window.start, window.end), []).append((row, window))
    return [ComingWindow(*times, by_time[times]) for times in sorted(by_time)]
