"""Format the output of ``noderotation plan --all`` for a terminal.

Tables are plain columns without borders, so that grep works on them.
"""

from collections.abc import Iterator
from itertools import groupby, islice
from typing import Final

from hooks.rotation.reports.events import with_period
from noderotation.console import printable
from noderotation.forecast.model.plan.demand import WindowDemand
from noderotation.forecast.model.plan.plan import Plan, PoolPlan
from noderotation.forecast.report import Report
from noderotation.forecast.wording import counted, local, roughly
from noderotation.output import closing, failed_nodes, words
from noderotation.output.comparison import comparison_lines, cost_sentence
from noderotation.output.harms import harms_of
from noderotation.output.layout import table_lines
from noderotation.output.pod_risks import risk_blocks
from noderotation.output.protection import gap_sentences

_MAX_SIMILAR_ROWS: Final = 8
_LONG_PLAN: Final = 50
"""The number of nodes from which the plan points out the flags that give a short answer."""
_SHORT_ANSWERS: Final = (
    "For a short answer, add --next-window, --pool NAME, --node NAME or --workload NAMESPACE/NAME."
)


def plan_text(report: Report) -> str:
    """Return the text that ``noderotation plan --all`` prints: nodes, windows, problems and a summary."""
    plan = report.plan
    blocks = [
        [failed_nodes.describe(node, report.zone_of(node.life.claim.pool))] for node in plan.failed
    ]
    blocks += [_node_table(plan), *(_window_table(pool, plan) for pool in plan.pools)]
    blocks += [list(_problem_lines(pool)) for pool in plan.pools]
    blocks += risk_blocks(report)
    findings = [words.finding_line(row) for row in report.findings]
    blocks.append(gap_sentences(report.gaps))
    blocks.append(findings + [f"note: {note}" for note in report.notes])
    blocks.append(list(filter(None, [words.cost_of_rotating_ahead(plan)])))
    blocks += [comparison_lines(report), list(words.later_expiries(plan))]
    blocks.append([_SHORT_ANSWERS] if len(plan.lives) >= _LONG_PLAN else [])
    # The summary comes last, because the end of the output is what the user sees first in a terminal.
    blocks.append(
        [f"Worst finding ({harm.code}): {harm.message}" for harm in islice(harms_of(report), 1)]
    )
    blocks.append([cost_sentence(report.comparison)] if plan.lives else [])
    blocks.append([f"{words.sums(plan, report.fleet)}.", f"{words.title(plan)}."])
    return "\n\n".join("\n".join(map(printable, block)) for block in blocks if block)


def _node_table(plan: Plan) -> list[str]:
    zones = {pool.pool.name: words.zone_of(pool.policy) for pool in plan.pools}
    rows = [
        (
            life.claim.pool,
            life.claim.name,
            life.node_name or "-",
            local(life.turn, zones[life.claim.pool]),
            words.fate(life),
            local(life.deadline, zones[life.claim.pool], "%Y-%m-%d %H:%M"),
            words.reason(life, zones[life.claim.pool]),
        )
        for life in words.worst_first(plan.lives)
    ]
    lines = table_lines(
        ("POOL", "NODECLAIM", "NODE", "WHEN", "OUTCOME", "DEADLINE", "DETAILS"), rows
    )
    outcomes = set(map(words.fate, plan.lives))
    lines += [""] if outcomes else []
    lines += [
        f'Outcome "{word}": {text}'
        for word, text in words.OUTCOME_EXPLANATIONS.items()
        if word in outcomes
    ]
    if any(life.generation for life in plan.lives):
        lines.append(
            "A name that ends in +1 or +2 stands for a node that does not exist yet. For "
            "example, node-a+1 will replace node-a, and node-a+2 will replace node-a+1."
        )
    return lines


def _collapse_rows(similar_rows: list[tuple[str, ...]]) -> list[tuple[str, ...]]:
    """Merge table rows for maintenance windows that differ only in their start time into one summary row.

    Return the rows unchanged if there are at most ``_MAX_SIMILAR_ROWS`` of them.
    """
    if len(similar_rows) <= _MAX_SIMILAR_ROWS:
        return similar_rows
    *first, remark = similar_rows[0]
    more = (
        f"{len(similar_rows) - 1} more windows have the same numbers, up to {similar_rows[-1][0]}"
    )
    return [(*first, f"{remark}; {more}" if remark else more)]


def _window_remark(pool: PoolPlan, window: WindowDemand) -> str:
    if pool.halt is not None:
        return "the NodePool is halted"
    if window.due > window.capacity and (window.excluded or window.frozen):
        part = "part of the window" if window.capacity else "the window"
        return (
            f"{part} is excluded (spec.exclusions)"
            if window.excluded
            else f"the NodePool is paused during {part}"
        )
    if window.soaks:
        return "Drifted nodes wait for the soak (spec.drift.soak)"
    if window.due > window.capacity:
        return "the window is too short for all waiting nodes"
    return f"including {window.early} not yet due (rotateAhead)" if window.early else ""


def _window_table(pool: PoolPlan, plan: Plan) -> list[str]:
    if pool.policy is None:
        return []
    time_zone = words.zone_of(pool.policy)
    rows: list[tuple[str, ...]] = [
        (
            local(window.start, time_zone),
            roughly(window.end - window.start),
            *map(str, (window.due, window.capacity, window.started)),
            _window_remark(pool, window),
        )
        for window in pool.windows
        if window.due or window.started
    ]
    idle_count = len(pool.windows) - len(rows)
    idle = f"The plan has {counted(idle_count, 'window')} in which no node is waiting for rotation."
    rows = [
        row
        for _, similar_rows in groupby(rows, lambda row: row[1:])
        for row in _collapse_rows(list(similar_rows))
    ]
    return [
        f'This is the schedule for NodePool "{pool.pool.name}". {words.schedule_of(pool.policy)}',
        words.assumed_for(pool, plan.assumed),
        *closing.plan_lines(pool, plan),
        *table_lines(("WINDOW", "LENGTH", "NODES DUE", "NODES THAT FIT", "ROTATED", ""), rows),
        *([idle] if idle_count else []),
    ]


def _problem_lines(pool: PoolPlan) -> Iterator[str]:
    for trouble in words.troubles(pool):
        if trouble.fate:
            yield f'In NodePool "{pool.pool.name}", {trouble.title}, because {trouble.meaning.clause}.'
        else:
            title = trouble.title.capitalize()
            yield f'{title} in NodePool "{pool.pool.name}": {trouble.meaning.sentence}'
        named = [
            words.claim_and_node(life.claim.name, life.node_name)
            + (detail and f": {with_period(detail)}")
            for life, detail in trouble.nodes
            if detail or not trouble.fate
        ]
        yield from (f"  {line}" for line in named)
        yield f"  What to do: {trouble.advice}"
        yield from (f"  {remedy}" for remedy in trouble.tried)
