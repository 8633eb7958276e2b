"""Build the result of ``noderotation report``: the age of every node, compared with a limit."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from forecast.history.age_causes import AgeCause, cause_of
from forecast.history.archive import Archive
from forecast.history.incidents import PoolIncident, incidents_of, summarize_incidents
from forecast.history.node_ages import RUNNING, NodeAge, Verdict, node_ages
from forecast.history.outcomes import describe_counts
from forecast.history.period import Period, format_age
from forecast.history.unknowns import Unknown, time_after_period, unknowns_of
from forecast.wording import counted
from hooks.history.model import BlockedBy, Outcome
from hooks.lazy import lazy
from hooks.rotation.model.durations import ZERO, format_human_duration
from hooks.values import value_class


@value_class
class Row:
    """One node of the report. Without a limit, there is no verdict. Nodes within the limit have no cause."""

    age: NodeAge
    verdict: Verdict | None
    cause: AgeCause | None


@dataclass(frozen=True)
class AgeReport:
    """The nodes of a period, oldest first, and what is not known about the period."""

    period: Period
    limit: timedelta | None
    pools: Sequence[str]
    """The NodePools that the user selected, or nothing for all NodePools."""
    rows: Sequence[Row]
    unknowns: Sequence[Unknown]
    notes: Sequence[str]
    incidents: Sequence[PoolIncident]

    @lazy
    def findings(self) -> list[Row]:
        """The nodes that are over the limit, followed by those that may be."""
        rows = (row for row in self.rows if row.cause is not None)
        return sorted(rows, key=lambda row: row.verdict is not Verdict.OVER)

    @lazy
    def verdicts(self) -> Counter[Verdict | None]:
        """The number of nodes with each verdict."""
        return Counter(row.verdict for row in self.rows)

    @lazy
    def ended(self) -> Counter[str]:
        """The number of nodes that ended in the period, by outcome."""
        return Counter(row.age.state for row in self.rows if row.age.state != RUNNING)

    @property
    def running(self) -> int:
        """The number of nodes that existed at the end of the period."""
        return len(self.rows) - self.ended.total()

    @property
    def in_window(self) -> int:
        """The number of nodes whose rotation started inside a maintenance window."""
        return sum(row.age.in_window is True for row in self.rows)

    @property
    def verdict(self) -> Verdict | None:
        """Whether any node was over the limit. ``within`` needs proof that no node can have been."""
        if self.limit is None:
            return None
        if self.verdicts[Verdict.OVER]:
            return Verdict.OVER
        is_open = self.findings or any(each.can_hide(self.limit) for each in self.unknowns)
        return Verdict.UNKNOWN if is_open else Verdict.WITHIN

    @property
    def answer(self) -> str:
        """The answer to the question whether any node was older than the limit."""
        if self.limit is None:
            return f"{self.oldest or 'No node is known.'} Add --max-age to check a limit."
        limit, total = format_human_duration(self.limit), counted(len(self.rows), "node")
        over, unsure = self.verdicts[Verdict.OVER], self.verdicts[Verdict.UNKNOWN]
        if over:
            alive = sum(r.verdict is Verdict.OVER and r.age.state == RUNNING for r in self.findings)
            return (
                f"{over:,} of {total} {'was' if over == 1 else 'were'} older than {limit}"
                + (
                    f", of which {alive:,} {'is' if alive == 1 else 'are'} still running"
                    if alive
                    else ""
                )
                + (f". Another {unsure:,} may have been." if unsure else ".")
            )
        if unsure:
            return f"Cannot tell: {unsure:,} of {total} may have been older than {limit}."
        if self.verdict is Verdict.UNKNOWN:
            return f"Cannot tell: no known node was older than {limit}, but the history has gaps."
        return f"No node was older than {limit}."

    @property
    def oldest(self) -> str:
        """A sentence that names the oldest node, or "" if there is none."""
        if not self.rows or self.rows[0].age.most is None:
            return ""
        age = self.rows[0].age
        bound = "at most " * (age.least != age.most)
        return f"The oldest node, {age.node.node_claim}, reached {bound}{format_age(age.most or ZERO)}."

    def summary(self) -> Iterator[str]:
        """Yield sentences with the period, the numbers of nodes, and the share rotated inside a window."""
        ended, scope = self.ended.total(), f" in {', '.join(self.pools)}" if self.pools else ""
        ungoverned = sum(not row.age.governed for row in self.rows)
        yield (
            f"The report covers {counted(len(self.rows), 'node')}{scope} {self.period}:"
            f" {ended:,} ended, {self.running:,} running"
            + (f" ({ungoverned:,} without a RotationPolicy)." if ungoverned else ".")
        )
        if ended:
            others = self.ended - Counter({Outcome.ROTATED.value: self.in_window})
            # The share is rounded down, so that 100 % means all nodes.
            yield (
                f"Rotated inside a maintenance window: {self.in_window:,} of"
                f" {counted(ended, 'ended node')} ({100 * self.in_window // ended} %)."
                + (
                    f" Others: {describe_counts(others, rotated='rotated otherwise')}."
                    if others
                    else ""
                )
            )
        for sentence in summarize_incidents(self.incidents):
            yield f"{sentence} `noderotation history` has the details."


def build_age_report(
    archive: Archive,
    period: Period,
    limit: timedelta | None,
    *,
    pools: Sequence[str],
    notes: Sequence[str],
    find_blockers: Callable[[frozenset[str]], Mapping[str, BlockedBy]],
    saved_by: datetime | None = None,
) -> AgeReport:
    """Return the report on the period.

    ``find_blockers`` returns what blocks the rotation of some NodeClaims now. It is called only if a
    running node is over the limit. ``saved_by`` is the latest time at which the input can have been saved,
    if the end of the period is only a guess at that time.
    """
    ages = node_ages(archive, period)
    verdicts = [None if limit is None else age.verdict(limit) for age in ages]
    overdue = frozenset(
        age.node.node_claim
        for age, verdict in zip(ages, verdicts, strict=True)
        if verdict is Verdict.OVER and age.state == RUNNING and age.governed
    )
    blockers = find_blockers(overdue) if overdue else {}
    rows = []
    for age, verdict in zip(ages, verdicts, strict=True):
        cause = None
        if limit is not None and verdict is not Verdict.WITHIN:
            blocker = blockers.get(age.node.node_claim) if age.state == RUNNING else None
            cause = cause_of(replace(age, blocked_by=blocker or age.blocked_by), limit, archive)
        rows.append(Row(age, verdict, cause))
    unknowns = unknowns_of(archive, period, ages)
    if saved_by is not None and saved_by > period.until:
        later = time_after_period(period, ages, saved_by)
        unknowns = [later, *unknowns] if later.can_hide(limit) else unknowns
    return AgeReport(period, limit, pools, rows, unknowns, notes, incidents_of(archive, period))
