"""Show a plan beside what Karpenter does alone, as text and as JSON members."""

from collections.abc import Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from hooks.rotation.model.durations import format_human_duration
from hooks.rotation.policy.windows import day_names, format_clock
from noderotation.forecast.drift_outlook import baseline_caveat
from noderotation.forecast.model.comparison.comparison import Comparison, Measures, Side
from noderotation.forecast.model.comparison.moves import Outage
from noderotation.forecast.report import Report
from noderotation.forecast.wording import counted, roughly
from noderotation.output.layout import Table, table_lines
from noderotation.output.members import drift_fields, node_fields

MEASURES: Final = (
    ("expired", "expired", "Nodes that expire"),
    ("in_working_hours", "drainsInWorkingHours", "Drains in working hours"),
    ("without_new_node", "drainsWithoutNewNode", "Drains before a new node is Ready"),
    ("most_at_once", "mostDrainsAtOnce", "Most drains at once"),
    ("blocked", "blockedDrains", "Drains that force-delete Pods or never end"),
    ("jobs_killed", "jobsKilled", "Pods of running Jobs that are killed"),
    (
        "several_replicas_down",
        "replicatedWorkloadsDown",
        "Workloads that lose all of several replicas",
    ),
    (
        "single_replicas_down",
        "singleReplicaWorkloadsDown",
        "Workloads that lose their only replica",
    ),
    ("down_in_working_hours", "workloadsDownInWorkingHours", "Workloads down in working hours"),
    ("downtime", "downtimeSeconds", "Downtime of all workloads together"),
    ("drained", "drains", "Nodes replaced"),
    ("evictions", "evictions", "Pod evictions"),
    ("extra_node_time", "extraNodeSeconds", "Extra node-hours (old and new overlap)"),
)
"""The attribute of :class:`Measures`, the JSON member and the label of each measure."""
_NODE_MEASURES: Final = frozenset(
    {
        "expired",
        "in_working_hours",
        "without_new_node",
        "most_at_once",
        "drained",
        "extra_node_time",
    }
)
_COSTS: Final = frozenset({"drained", "evictions", "extra_node_time"})
_HEADER: Final = ("COST", "KARPENTER ALONE", "PLAN", "CHANGE")
_POOL_COLUMNS: Final = {
    "expired": "EXPIRE",
    "in_working_hours": "IN WORKING HOURS",
    "most_at_once": "MOST AT ONCE",
    "workloads_down": "WORKLOADS DOWN",
    "drained": "REPLACED",
}


def hours_sentence(comparison: Comparison) -> str:
    """Return a sentence that states the working hours, and names the flag that changes them."""
    return f"Working hours are {comparison.hours.title} (see --working-hours)."


class MeasureRow(NamedTuple):
    """Both sides of one measure, as text."""

    label: str
    alone: str
    planned: str
    change: str
    verdict: str
    # Whether the row belongs to the price of the plan, which no output may hide.
    is_cost: bool

    @property
    def cells(self) -> tuple[str, ...]:
        """The row of a text table."""
        return self.label, self.alone, self.planned, f"{self.change} {self.verdict}".lstrip()


def measure_rows(comparison: Comparison) -> list[MeasureRow]:
    """Return each measure that the input has the objects for."""
    rows = []
    for attribute, _, label in MEASURES:
        if _is_known(comparison, attribute):
            before, after = (
                getattr(s.total, attribute) for s in (comparison.alone, comparison.expected)
            )
            show = _hours if attribute == "extra_node_time" else _amount
            verdict = "same" if after == before else "better" if after < before else "worse"
            sign = "+" if after > before else "-"
            difference = abs(after - before)
            if show is _hours:
                difference = abs(_rounded(after) - _rounded(before)) or difference
            change = "" if after == before else sign + show(difference)
            is_cost = verdict == "worse" or attribute in _COSTS
            rows.append(MeasureRow(label, show(before), show(after), change, verdict, is_cost))
    return rows


def measures_table(comparison: Comparison, *, complete: bool) -> Table:
    """Return the costs, which are never cut, and the benefits. ``complete`` adds the unchanged measures."""
    measures = measure_rows(comparison)
    rows = [row.cells for row in measures if row.is_cost]
    better, same = (
        [row.cells for row in measures if row.verdict == verdict and not row.is_cost]
        for verdict in ("better", "same")
    )
    rows.append(("BENEFIT" if better else "BENEFIT: no other measure improves", "", "", ""))
    # The first paragraph has already compared the workloads that go down.
    required = len(rows) + len(better[:2])
    rows += better
    if complete and same:
        rows += [("UNCHANGED", "", "", ""), *same]
    return Table("benefit", _HEADER, rows, wanted=required, required=required)


def cost_sentence(comparison: Comparison) -> str:
    """Return a sentence with the replacements, evictions and extra node-hours, beside Karpenter's own."""

    def costs(total: Measures) -> str:
        evictions = f", {counted(total.evictions, 'Pod eviction')}" if comparison.replicas else ""
        hours = _hours(total.extra_node_time)
        return (
            f"{counted(total.drained, 'node replacement')}{evictions} and {hours} extra node-hours"
        )

    expected, alone = costs(comparison.expected.total), costs(comparison.alone.total)
    if comparison.expected.total == comparison.alone.total:
        return f"Cost with Karpenter alone: {alone} ({_overlap(comparison.alone)})."
    return f"Cost: {expected}. Karpenter alone: {alone}."


def _overlap(side: Side) -> str:
    """Return what the extra node-hours are, and name the node if one blocked drain causes most of them."""
    if side.total.blocked:
        for life, time in side.extra_node_times.items():
            if not life.generation and time > side.total.extra_node_time / 2:
                return f"mostly while {life.claim.name} and its replacement overlap"
    return "while old and new nodes overlap"


def format_measure(member: str, value: int | timedelta) -> str:
    """Return the value of the measure that has this JSON member, as text."""
    if member == "extraNodeSeconds" and isinstance(value, timedelta):
        return _hours(value)
    return _amount(value)


def _rounded(time: timedelta) -> timedelta:
    hours = time / timedelta(hours=1)
    return timedelta(hours=round(hours, 1 if hours >= 1 else 2))


def _hours(time: timedelta) -> str:
    hours = time / timedelta(hours=1)
    return f"{hours:,.1f}" if hours >= 1 else f"{round(hours, 2):g}"


def _is_known(comparison: Comparison, attribute: str) -> bool:
    """Return whether the input has the Pods that the measure is about."""
    if attribute == "jobs_killed":
        return bool(comparison.job_ends)
    return attribute in _NODE_MEASURES or bool(comparison.replicas)


def _amount(value: int | timedelta) -> str:
    return roughly(value) if isinstance(value, timedelta) else f"{value:,}"


def comparison_lines(report: Report) -> list[str]:
    """Return the section of the plan that compares it with Karpenter alone, or no lines without drains."""
    alone, planned = report.comparison.alone, report.comparison.planned
    if planned is None or not (alone.drains or planned.drains):
        return []
    table = measures_table(report.comparison, complete=True)
    columns = {k: v for k, v in _POOL_COLUMNS.items() if _is_known(report.comparison, k)}
    by_pool = [
        (
            name,
            *(
                f"{getattr(before, column):,} -> {getattr(planned.pools[name], column):,}"
                for column in columns
            ),
            "" if report.policy_of(name) else "no policy applies",
        )
        for name, before in alone.pools.items()
    ]
    span = format_human_duration(report.alone.assumed.span)
    lines = [
        f"This compares the next {span} with what Karpenter would do alone.",
        hours_sentence(report.comparison),
        *table_lines(table.header, table.rows),
        *filter(None, [baseline_caveat(report.drift)]),
    ]
    if len(by_pool) > 1:
        lines += ["", "For each NodePool, Karpenter alone -> with noderotation:"]
        lines += table_lines(("POOL", *columns.values(), ""), by_pool)
    return lines


def comparison_fields(report: Report) -> dict[str, object]:
    """Return the members ``karpenterAlone``, ``outages`` and ``comparison`` of the plan's JSON object."""
    hours, alone, planned, *_ = report.comparison
    return {
        # What would happen without noderotation.
        "karpenterAlone": {
            "expiries": [
                {
                    "nodePool": drain.life.claim.pool,
                    **node_fields(drain.life),
                    "at": drain.start,
                    "inWorkingHours": drain.life in alone.in_working_hours,
                }
                for drain in alone.drains
                if drain.life.missed
            ],
            **drift_fields(report.alone.lives),
            "outages": _outage_fields(alone.outages),
        },
        # The periods in which a workload is down.
        "outages": _outage_fields(report.comparison.expected.outages),
        "comparison": {
            "until": report.alone.until,
            "workingHours": {
                "days": day_names(hours.days),
                "start": format_clock(hours.start),
                "end": format_clock(hours.end),
                "timezone": hours.timezone,
            },
            "total": _both_sides(alone.total, planned.total if planned else None),
            "pools": [
                {"nodePool": name, **_both_sides(own, planned.pools[name] if planned else None)}
                for name, own in alone.pools.items()
            ],
        },
    }


def _both_sides(alone: Measures, planned: Measures | None) -> dict[str, object]:
    return {
        "karpenterAlone": measure_fields(alone),
        # Null without a RotationPolicy.
        "planned": planned and measure_fields(planned),
    }


def measure_fields(measures: Measures) -> dict[str, object]:
    """Return the measures as JSON members."""
    return {member: getattr(measures, attribute) for attribute, member, _ in MEASURES}


def _outage_fields(outages: Sequence[Outage]) -> list[dict[str, object]]:
    return [
        {
            "namespace": outage.workload.namespace,
            "kind": outage.workload.kind,
            "name": outage.workload.name,
            "replicas": outage.replicas,
            "nodePool": outage.pool,
            "start": outage.start,
            # Null for a Pod without an owner, which nothing recreates, and for Pods that no NodePool can
            # run.
            "end": outage.end,
        }
        for outage in outages
    ]
