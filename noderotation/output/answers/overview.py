"""Answer what happens to the whole cluster or to one NodePool, with and without noderotation."""

from __future__ import annotations

from collections.abc import Iterator

from forecast import drift_outlook
from forecast.model.comparison import downtime_of
from forecast.report import Report
from forecast.selection import narrow, select
from forecast.wording import counted, roughly
from noderotation.output import words
from noderotation.output.answers import parts
from noderotation.output.answers.window import window_sentences
from noderotation.output.comparison import cost_sentence, hours_sentence, measures_table
from noderotation.output.harms import harms_of
from noderotation.output.layout import Block, Items, Table


def alone_headline(report: Report, place: str = "") -> str:
    """Return two sentences on how many nodes Karpenter expires, and how many workloads go down."""
    total = report.comparison.expected.total
    if not total.drained:
        return f"Karpenter expires no node{place} {parts.period(report)}."
    burst = f"up to {total.most_at_once:,} at once ({parts.when(report, total.most_at_once_at)})"
    setup = (
        "With only the graceful drain" if report.fleet.graceful_drain else "Without noderotation"
    )
    verb = "expires" if total.expired == total.drained else "replaces"
    text = (
        f"{setup}, Karpenter {verb} {counted(total.drained, 'node')}{place}"
        f" {parts.period(report)}: {total.in_working_hours:,} in working hours, and"
        f" {burst if total.most_at_once > 1 else 'only one at a time'}."
    )
    if not report.comparison.replicas:
        return text
    if not total.workloads_down:
        return f"{text} No workload loses all its replicas."
    down = counted(total.workloads_down, "workload")
    if not total.several_replicas_down:
        return f"{text} {down} with a single replica will go down."
    return f"{text} {down} will lose all replicas ({total.single_replicas_down:,} with a single replica)."


def karpenter_alone(report: Report, pool: str | None, *, complete: bool) -> Iterator[Block]:
    """Yield the answer for a cluster without a RotationPolicy, or for a NodePool that none selects."""
    side = report.comparison.expected
    place = "" if pool is None else f" of NodePool {pool}"
    if report.has_policy and pool is None:
        yield "Your RotationPolicies select no NodePool. Check their nodePoolSelector."
    yield alone_headline(report, place)
    if side.drains:
        yield cost_sentence(report.comparison)
    yield from _findings(report)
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
    drains = [
        (
            drain.life.claim.name,
            drain.life.node_name or "-",
            parts.when(report, drain.start),
            "in working hours" if drain.life in side.in_working_hours else "",
        )
        for drain in side.drains
    ]
    yield Table("node", ("NODECLAIM", "NODE", "DRAINED", ""), drains, wanted=2)
    yield from _remarks(report, complete=complete)
    if side.drains:
        yield Items("note", [hours_sentence(report.comparison)], wanted=4)
    yield (
        "No RotationPolicy applies. `noderotation suggest` writes one that moves drains into maintenance"
        " windows. With a policy, `plan` shows the benefit and the cost."
    )


def _pool_table(report: Report) -> Table:
    rows = []
    for each in report.alone.pools:
        measures = report.comparison.expected.pools[each.pool.name]
        numbers = (
            len(report.fleet.claims_of(each.pool.name)),
            measures.drained,
            measures.in_working_hours,
            measures.most_at_once,
            measures.workloads_down if report.comparison.replicas else "?",
        )
        first = min(
            filter(None, (life.deleted_at or life.deadline for life in each.lives)), default=None
        )
        rows.append((each.pool.name, *map(str, numbers), parts.when(report, first)))
    header = (
        "POOL",
        "NODES",
        "DRAINS",
        "IN WORKING HOURS",
        "AT ONCE",
        "WORKLOADS DOWN",
        "FIRST DRAIN",
    )
    return Table("NodePool", header, rows, wanted=6, spare=("FIRST DRAIN", "AT ONCE"))


def planned(report: Report, pool: str | None, *, complete: bool) -> Iterator[Block]:
    """Yield the summary of the plan for one NodePool, or for all NodePools."""
    yield _planned_headline(report, pool)
    yield from _findings(report)
    yield Items("finding", list(words.later_expiries(report.plan)), is_urgent=True)
    yield measures_table(report.comparison, complete=complete)
    yield Items("note", [hours_sentence(report.comparison)], wanted=4)
    if pool is not None or complete:
        tonight = select(report, pool, None, None, next_window=True)
        yield Items("window", list(window_sentences(narrow(report, tonight), tonight)), wanted=3)
        # Of the nodes that do not exist yet, only those that are late deserve a row on a short list.
        lives = (
            each for each in report.plan.lives if complete or each.cause or not each.generation
        )
        yield parts.node_table(report, words.worst_first(lives), wanted=3)
    yield from _remarks(report, complete=complete)
    if pool is None and not complete:
        yield Items(
            "hint", ["For details, add --next-window, --pool, --node, --workload or --all."]
        )


def _planned_headline(report: Report, pool: str | None) -> str:
    plan = report.plan
    names = [each.pool.name for each in plan.pools]
    rotations = counted(sum(life.rotation is not None for life in plan.lives), "rotation")
    nodes = counted(sum(len(report.fleet.claims_of(name)) for name in names), "node")
    place = counted(len(names), "NodePool") if pool is None else f"NodePool {pool}"
    others = [
        m.expired for name, m in report.comparison.expected.pools.items() if name not in names
    ]
    verdict = words.verdict(plan)
    if any(others):
        verdict += (
            f", not counting {counted(sum(others), 'node')} in {counted(len(others), 'NodePool')}"
            " without a policy"
        )
    return (
        f"{verdict}. For the {nodes} of {place}, the plan has {rotations} in the"
        f" {roughly(plan.assumed.span)} from {parts.when(report, plan.now)}."
    )


def _findings(report: Report) -> Iterator[Block]:
    """Yield the drift and the worst finding, and then as many other findings as fit."""
    for text in (drift_outlook.headline(report.drift), drift_outlook.advice(report.drift)):
        yield Items("finding", [text] if text else [], wanted=3, is_urgent=True)
    harms = harms_of(report)
    if worst := next(harms, None):
        yield Items("finding", [f"Worst finding ({worst.code}): {worst.message}"], required=1)
        yield Items("hint", [worst.advice] if worst.advice else [], wanted=2, is_urgent=True)
        yield Items("finding", [f"Also ({harm.code}): {harm.message}" for harm in harms], wanted=2)


def _remarks(report: Report, *, complete: bool) -> list[Block]:
    if not complete:
        return parts.note_lists(report, wanted=2)
    details = parts.remarks(report, complete=True, settings=True)
    return [parts.fatal_findings(report), parts.late_nodes(report), *details]
