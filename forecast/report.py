"""All that is shown of a cluster: its plan, where its pools stand, and what ``check`` finds."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from forecast.model.agenda import Progress
from forecast.model.fleet import Fleet
from forecast.model.life import Assumptions
from forecast.model.plan import Plan, plan
from forecast.model.remedies import SHORT_OF_TIME
from forecast.snapshot import Snapshot
from hooks.cli import check_report
from hooks.rotation.model.codes import Code

_ESTIMATES: Final = frozenset({Code.THROUGHPUT_BELOW_ARRIVAL, Code.THROUGHPUT_BURST_SHORTFALL})
"""Left out where the plan counts the same node by node; otherwise they may warn of what lies beyond it."""


@dataclass(frozen=True, slots=True)
class Report:
    """What text, JSON and page are made from."""

    fleet: Fleet
    plan: Plan
    findings: Sequence[check_report.Row]
    notes: Sequence[str]

    @property
    def is_bad(self) -> bool:
        """Whether a node misses its deadline, or a finding is fatal."""
        fatal = any(row.finding.severity == "fatal" for row in self.findings)
        return fatal or any(life.missed for life in self.plan.lives)


def report(
    read: Snapshot, now: datetime, assumed: Assumptions, progress: Progress | None = None
) -> Report:
    """Plan and check; raises :class:`forecast.model.agenda.TooLarge`."""
    made, checked = plan(read.fleet, now, assumed, progress), check_report.report(read.inputs, now)
    full = {e.claim.pool for e in made.lives if e.cause and e.cause.code in SHORT_OF_TIME}
    findings = [r for r in checked.rows if r.finding.code not in _ESTIMATES or r.pool not in full]
    planned = {each.pool.name for each in made.pools}
    there = sum(claim.pool in planned for claim in read.inputs.claims)
    leaving = there - sum(not life.generation for life in made.lives)
    notes = [f"NodeClaims that others are removing are left out: {leaving}"] if leaving else []
    return Report(read.fleet, made, findings, [*checked.notes, *notes])
