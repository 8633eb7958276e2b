"""Answer what happens to the whole cluster or to one NodePool, with and without noderotation."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from forecast.model.comparison import downtime_of
from forecast.report import Report
from forecast.selection import narrow, select
from forecast.wording import counted, roughly
from noderotation.output import words
from noderotation.output.answers import parts
from noderotation.output.answers.window import window_sentences
from noderotation.output.comparison import hours_sentence, measures_table
from noderotation.output.layout import Block, Items, Table

_MAIN_MEASURES: Final = 4


def alone_headline(report: Report, place: str = "") -> str:
    """Return two sentences on how many nodes Karpenter expires, and how many workloads go down."""
    total = report.comparison.expected.total
    if not total.expired:
        return f"Karpenter expires no node{place} {parts.period(report)}."
    burst = f"up to {total.most_at_once:,} at once ({parts.when(report, total.most_at_once_at)})"
    setup = (
        "With only the graceful drain" if report.fleet.graceful_drain else "Without noderotation"
    )
    text = (
        f"{setup}, Karpenter expires {counted(total.expired, 'node')}{place}"
        f" {parts.period(report)}: {total.in_working_hours:,} in working hours, and"
        f" {burst if total.most_at_once > 1 else 'only one at a time'}."
    )
    if not report.comparison.replicas:
        return text
    if not total.workloads_down:
        return f"{text} No workload loses all its replicas."
    down = counted(total.workloads_down, "workload")
    return f"{text} {down} will lose all replicas ({total.single_replicas_down:,} with a single replica)."


def karpenter_alone(report: Report, pool: str | None, *, complete: bool) -> Iterator[Block]:
    """Yield the answer for a cluster without a RotationPolicy, or for a NodePool that none selects."""
    side = report.comparison.expected
    place = "" if pool is None else f" of NodePool {pool}"
    yield alone_headline(report, place)
    yield parts.fatal_findings(report)
    if pool is None:
        yield _pool_table(report)
    outages = [
        (
            own[0].workload.title,
            str(own[0].replicas),
            parts.when(report, own[0].start),
            str(len(own)),
            roughly(downtime_of(own)) if own[-1].end else "for good",
        )
        for own in parts.by_workload(side.outages)
    ]
    header = ("LOSES ALL REPLICAS", "REPLICAS", "FIRST TIME", "TIMES", "DOWNTIME")
    yield Table("workload", header, outages, wanted=2, spare=("TIMES", "REPLICAS", "DOWNTIME"))
    expiries = [
        (
            drain.life.claim.name,
            drain.life.node_name or "-",
            parts.when(report, drain.start),
            "in working hours" if drain.life in side.in_working_hours else "",
        )
        for drain in side.drains
    ]
    yield Table("node", ("NODECLAIM", "NODE", "EXPIRES", ""), expiries, wanted=2)
    yield from parts.remarks(report, complete=complete, settings=True)
    if side.drains:
        yield hours_sentence(report.comparison)
    yield parts.SUGGEST


def _pool_table(report: Report) -> Table:
    rows = []
    for each in report.alone.pools:
        measures = report.comparison.expected.pools[each.pool.name]
        numbers = (
            sum(not life.generation for life in each.lives),
            measures.expired,
            measures.in_working_hours,
            measures.most_at_once,
            measures.workloads_down if report.comparison.replicas else "?",
        )
        first = min(filter(None, (life.deadline for life in each.lives)), default=None)
        rows.append((each.pool.name, *map(str, numbers), parts.when(report, first)))
    header = (
        "POOL",
        "NODES",
        "EXPIRIES",
        "IN WORKING HOURS",
        "AT ONCE",
        "WORKLOADS DOWN",
        "FIRST EXPIRY",
    )
    return Table("NodePool", header, rows, wanted=6, spare=("FIRST EXPIRY", "AT ONCE"))


def planned(report: Report, pool: str | None, *, complete: bool) -> Iterator[Block]:
    """Yield the summary of the plan for one NodePool, or for all NodePools."""
    plan = report.plan
    rotations = counted(sum(life.rotation is not None for life in plan.lives), "rotation")
    nodes = counted(sum(not life.generation for life in plan.lives), "node")
    place = counted(len(plan.pools), "NodePool") if pool is None else f"NodePool {pool}"
    yield (
        f"{words.verdict(plan)}. For the {nodes} of {place}, the plan has {rotations} from"
        f" {parts.when(report, plan.now)} to {parts.when(report, plan.until)}."
    )
    yield from words.later_expiries(plan)
    yield parts.fatal_findings(report)
    yield parts.late_nodes(report)
    tonight = select(report, pool, None, None, next_window=True)
    yield Items("window", list(window_sentences(narrow(report, tonight), tonight)), is_urgent=True)
    # Of the nodes that do not exist yet, only those that are late deserve a row on a short list.
    lives = (life for life in plan.lives if complete or life.cause or not life.generation)
    yield parts.node_table(report, words.worst_first(lives), wanted=3)
    table = measures_table(report.comparison)
    # A short list of measures must not hide those by which the plan is worse.
    rows = sorted(table.rows[_MAIN_MEASURES:], key=lambda row: row[-1] != "worse")
    wanted = _MAIN_MEASURES + sum(row[-1] == "worse" for row in rows)
    yield table._replace(rows=[*table.rows[:_MAIN_MEASURES], *rows], wanted=wanted)
    yield hours_sentence(report.comparison)
    yield from parts.remarks(report, complete=complete, settings=True)
