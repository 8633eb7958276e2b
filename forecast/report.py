"""Combine a cluster's rotation forecast with the configuration problems that ``noderotation check`` finds."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from forecast.model.alone import build_alone
from forecast.model.comparison import Comparison, compare
from forecast.model.event_queue import ProgressCallback
from forecast.model.fleet import Fleet
from forecast.model.plan import Plan, build_plan
from forecast.model.remedies import SHORT_OF_TIME
from forecast.model.safety_status import drift_loop_of
from forecast.model.simulated_node import Assumptions
from forecast.snapshot import Snapshot
from hooks.cli import check_report
from hooks.rotation.model.codes import Code, Finding
from hooks.rotation.model.reasons import Reason
from hooks.rotation.state.halt import describe_halt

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
    alone: Plan
    """What Karpenter does without noderotation, in all NodePools."""
    comparison: Comparison

    @property
    def is_bad(self) -> bool:
        """Whether a node will expire before it is rotated, or a finding, such as a halt, is fatal."""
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
    # Without tested remedies, only the finding about a burst says whether rotateAhead would help.
    untested = {
        (Code.THROUGHPUT_BURST_SHORTFALL, each.pool.name)
        for each in forecast.pools
        if not each.remedies_tested
    }
    findings = [
        row
        for row in check_result.rows
        if row.finding.code not in _THROUGHPUT_CODES
        or row.pool not in overloaded_pools
        or (row.finding.code, row.pool) in untested
    ]
    findings += _safety_findings(forecast)
    planned_pools = {pool_plan.pool.name for pool_plan in forecast.pools}
    claim_count = sum(claim.pool in planned_pools for claim in cluster.inputs.claims)
    omitted_count = claim_count - sum(not life.generation for life in forecast.lives)
    notes = (
        [
            (
                "The plan omits NodeClaims that are already being removed outside a rotation"
                f" ({omitted_count} in total)."
            )
        ]
        if omitted_count
        else []
    )
    alone = build_alone(cluster.fleet, now, assumed)
    comparison = compare(cluster.fleet, forecast, alone)
    notes = [*check_result.notes, *notes]
    if untested:
        notes.append(
            "The plan has too many nodes to test policy changes for these NodePools: "
            f"{', '.join(sorted(pool for _, pool in untested))}. Use a shorter --for, or run"
            " `noderotation suggest`."
        )
    return Report(cluster.fleet, forecast, findings, notes, alone, comparison)


def _safety_findings(plan: Plan) -> Iterator[check_report.Row]:
    """Yield a fatal finding for each halted NodePool, and a warning for each drift loop."""
    for each in plan.pools:
        pool, policy = each.pool, each.policy
        if policy is None:
            continue
        if each.halt is not None:
            finding = Finding("fatal", Reason.HALTED, describe_halt(pool.name, each.halt))
            yield check_report.Row(finding, policy.name, pool.name)
        if (loop := drift_loop_of(pool, policy, plan.now)) is not None:
            finding = Finding("warning", Reason.DRIFT_LOOP, loop.message)
            yield check_report.Row(finding, policy.name, pool.name)
