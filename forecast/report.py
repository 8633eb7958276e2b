"""Combine a cluster's rotation forecast with the configuration problems that ``noderotation check`` finds."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from forecast.model.event_queue import ProgressCallback
from forecast.model.fleet import Fleet
from forecast.model.plan import Plan, build_plan
from forecast.model.remedies import SHORT_OF_TIME
from forecast.model.simulated_node import Assumptions
from forecast.snapshot import Snapshot
from hooks.cli import check_report
from hooks.rotation.model.codes import Code

_THROUGHPUT_CODES: Final = frozenset(
    {Code.THROUGHPUT_BELOW_ARRIVAL, Code.THROUGHPUT_BURST_SHORTFALL}
)
"""The codes of the findings with which ``check`` estimates that the maintenance windows are too short.

These findings are omitted for a NodePool whose forecast already shows individual nodes running out of
time. For other NodePools they are kept, because they may warn of a shortage after the forecast ends.
"""


@dataclass(frozen=True, slots=True)
class Report:
    """A rotation forecast together with configuration problems (``findings``) and notes for the user.

    The text, JSON and HTML outputs are all rendered from a report.
    """

    fleet: Fleet
    plan: Plan
    findings: Sequence[check_report.Row]
    notes: Sequence[str]

    @property
    def is_bad(self) -> bool:
        """Whether a node will expire before it is rotated, or the configuration has a fatal problem."""
        fatal = any(row.finding.severity == "fatal" for row in self.findings)
        return fatal or any(life.missed for life in self.plan.lives)


def build_report(
    cluster: Snapshot, now: datetime, assumed: Assumptions, progress: ProgressCallback | None = None
) -> Report:
    """Forecast the rotations in a cluster snapshot, validate its RotationPolicies, and return both results.

    Raise :class:`forecast.model.event_queue.ForecastTooLarge` if the forecast has too many rotations and
    expiries to simulate.
    """
    forecast, check_result = (
        build_plan(cluster.fleet, now, assumed, progress),
        check_report.build_check_report(cluster.inputs, now),
    )
    overloaded_pools = {
        node.claim.pool
        for node in forecast.lives
        if node.cause and node.cause.code in SHORT_OF_TIME
    }
    findings = [
        row
        for row in check_result.rows
        if row.finding.code not in _THROUGHPUT_CODES or row.pool not in overloaded_pools
    ]
    planned_pools = {pool_plan.pool.name for pool_plan in forecast.pools}
    claim_count = sum(claim.pool in planned_pools for claim in cluster.inputs.claims)
    omitted_count = claim_count - sum(not life.generation for life in forecast.lives)
    notes = (
        [f"NodeClaims that others are removing are left out: {omitted_count}"]
        if omitted_count
        else []
    )
    return Report(cluster.fleet, forecast, findings, [*check_result.notes, *notes])
