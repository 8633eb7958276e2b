"""Format the output of ``noderotation plan`` and ``noderotation status`` for a terminal.

Tables are plain columns without borders, so that grep works on them.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from itertools import groupby, islice
from typing import TYPE_CHECKING, Final

from forecast import drift_outlook
from forecast.drift_outlook import DriftOutlook
from forecast.inputs import Note
from forecast.model import causes
from forecast.model.causes import with_period
from forecast.model.demand import WindowDemand
from forecast.model.plan import Plan, PoolPlan
from forecast.report import Report
from forecast.wording import counted, local, roughly
from hooks.rotation.model.codes import ObjectCode
from hooks.rotation.model.reason_traits import Detail
from hooks.rotation.model.reasons import Reason
from hooks.rotation.state.halt import explain_halt
from noderotation.output import closing, words
from noderotation.output.comparison import comparison_lines, cost_sentence
from noderotation.output.harms import harms_of
from noderotation.output.layout import Screen, printable, table_lines
from noderotation.output.pod_risks import risk_blocks
from noderotation.output.rollout import progress_lines
from noderotation.wrapping import fit_lines, terminal_width

if TYPE_CHECKING:
    from forecast.model.pool_status import PoolStatusReport

_STATUS_WIDTH: Final = 80
_UNKNOWN: Final = "unknown"
_STATUS_LEGEND: Final = (
    "NEXT is the time until the NodePool's wait ends, such as for the next window.",
    "LEFT is the number of nodes that wait for rotation or are being rotated.",
    "DONE estimates when those nodes will be rotated, except any that expire first.",
)
_MAX_SIMILAR_ROWS: Final = 8
_MAX_LISTED: Final = 10
_MAX_SKIPPED_AMONG_POOLS: Final = 2
"""How many skipped nodes of each NodePool ``status`` lists if it shows several NodePools."""
_LONG_PLAN: Final = 50
"""The number of nodes from which the plan points out the flags that give a short answer."""
_SHORT_ANSWERS: Final = (
    "For a short answer, add --next-window, --pool NAME, --node NAME or --workload NAMESPACE/NAME."
)


def plan_text(report: Report) -> str:
    """Return the text that ``noderotation plan --all`` prints: nodes, windows, problems and a summary."""
    plan = report.plan
    blocks = [_node_table(plan), *(_window_table(pool, plan) for pool in plan.pools)]
    blocks += [list(_problem_lines(pool)) for pool in plan.pools]
    blocks += risk_blocks(report)
    findings = [words.finding_line(row) for row in report.findings]
    blocks.append(findings + [f"note: {note}" for note in report.notes])
    blocks.append(list(filter(None, [words.cost_of_rotating_ahead(plan)])))
    blocks += [comparison_lines(report), list(words.later_expiries(plan))]
    blocks.append([_SHORT_ANSWERS] if len(plan.lives) >= _LONG_PLAN else [])
    # The summary comes last, because the end of the output is what the user sees first in a terminal.
    blocks.append(
        [f"Worst finding ({harm.code}): {harm.message}" for harm in islice(harms_of(report), 1)]
    )
    blocks.append([cost_sentence(report.comparison)] if plan.lives else [])
    blocks.append([f"{words.sums(plan, report.fleet)}.", f"{words.verdict(plan)}."])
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
            else f"the NodePool is frozen during {part}"
        )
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


def status_text(
    pools: Sequence[PoolStatusReport],
    drift: Sequence[DriftOutlook],
    now: datetime,
    notes: Sequence[Note],
) -> str:
    """Return the text that ``noderotation status`` prints.

    The text is a table with one row for each NodePool, followed by the rotations in progress and by
    whatever blocks rotations. Halted NodePools are described above the table.
    """
    header = ("POOL", "PHASE", "REASON", "NEXT", "LEFT", "DONE (UTC)")
    rows = [
        (
            printable(status.pool),
            status.phase.value,
            status.reason.value,
            _format_next_time(status, now),
            str(status.left),
            _UNKNOWN
            if status.left and status.done is None
            else _format_done_time(status.done, now),
        )
        for status in pools
    ]
    lines = table_lines(header, rows) or ["There are no NodePools."]
    lines = [*_halt_lines(pools), *progress_lines(pools), *_drift_lines(drift), *lines]
    for status in pools:
        details = list(_details(status, now, is_only_pool=len(pools) == 1))
        if details:
            lines += ["", *_wrap_text(f'NodePool "{status.pool}":', "")]
            lines += [line for text in details for line in _wrap_text(text, "  ")]
    lines += ["", *_STATUS_LEGEND] if pools else []
    lines += [line for note in notes for line in _wrap_text(f"note: {note}", "")]
    return "\n".join(fit_lines(lines, terminal_width()))


def _drift_lines(drift: Sequence[DriftOutlook]) -> list[str]:
    texts = [drift_outlook.headline(drift), drift_outlook.advice(drift)]
    texts += (
        f"NodePool {each.pool.name}: {finding.message}"
        for each in drift
        for finding in each.findings()
        if finding.code is ObjectCode.DISRUPTION_BUDGET_INVALID
    )
    lines = [line for text in texts if text for line in _wrap_text(text, "")]
    return [*lines, ""] if lines else []


def _halt_lines(pools: Sequence[PoolStatusReport]) -> Iterator[str]:
    for status in pools:
        if status.safety.halt is not None:
            yield from _wrap_text(f'HALTED: NodePool "{status.pool}"', "")
            # The command gets a line of its own, so that it can be copied.
            yield from _wrap_text(explain_halt(status.safety.halt), "  ")
            yield f"    noderotation resume {printable(status.pool)}"
            yield ""


def _details(pool: PoolStatusReport, now: datetime, *, is_only_pool: bool) -> Iterator[str]:
    if is_only_pool and pool.policy is not None:
        state = "A window is open now." if pool.window_open else "No window is open now."
        yield f"{words.schedule_of(pool.policy)} {state}"
    for each in pool.rotations:
        yield words.underway(each)
        if each.pre_pull is not None:
            yield words.pre_pull(each.rotation.claim.name, each.pre_pull, now)
        if each.deregistering_until is not None:
            yield words.deregistration(each.rotation.claim.node_name, each.deregistering_until, now)
    traits = pool.reason.traits
    if traits.note:
        yield traits.note
    yield from words.ahead_lines(pool)
    yield from words.safety_lines(pool, now)
    skipped = pool.safety.skipped
    is_repeated = pool.reason is Reason.HALTED or (
        skipped and traits.harm and pool.reason is not Reason.HEALTH_UNKNOWN
    )
    if pool.detail and traits.detail is Detail.NAME:
        cause = causes.as_sentence(f"{traits.meaning}: {pool.detail}")
        yield f"{cause} {causes.advice(pool.reason)}"
    elif pool.detail and not is_repeated:
        yield with_period(pool.detail)
    skips = [words.skipped(node, now, UTC) for node in skipped]
    if is_only_pool or len(skips) <= _MAX_SKIPPED_AMONG_POOLS + 1:
        yield from _shortened(skips, "skipped node")
    else:
        yield from skips[:_MAX_SKIPPED_AMONG_POOLS]
        rest = len(skips) - _MAX_SKIPPED_AMONG_POOLS
        yield f"{rest} more nodes are skipped. Add the NodePool's name to see them."
    yield from _shortened(closing.status_lines(pool, now), "closed node")
    yield from closing.planned_lines(pool, now)
    yield from _shortened(pool.blockers, "blocker")
    if pool.missing:
        yield (
            f"Unless something changes, {counted(pool.missing, 'node')} will"
            " expire before being rotated. Run `noderotation plan --all` to see why."
        )


def _shortened(lines: Sequence[str], noun: str) -> Iterator[str]:
    yield from lines[:_MAX_LISTED]
    if len(lines) > _MAX_LISTED:
        omitted = counted(len(lines) - _MAX_LISTED, noun)
        yield f"This list omits {omitted}. Use --output json to see the full list."


def _format_next_time(status: PoolStatusReport, now: datetime) -> str:
    if status.reason in {Reason.ROTATION_STARTED, Reason.FORCEFUL_FALLBACK}:
        return "now"
    if status.next_edge is not None:
        return f"in {roughly(status.next_edge - now)}"
    return _UNKNOWN if status.left else "-"


def _format_done_time(at: datetime | None, now: datetime) -> str:
    near = at is not None and at - now < timedelta(days=6)
    return local(at, UTC, "%a %H:%M" if near else "%b %d %H:%M")


def _wrap_text(text: str, indent: str) -> list[str]:
    return Screen(min(terminal_width(), _STATUS_WIDTH)).wrap(text, indent, indent + "  ")
