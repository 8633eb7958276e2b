"""The plan and the status for a terminal. Tables are plain columns, so that grep works on them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from itertools import groupby
from textwrap import wrap
from typing import TYPE_CHECKING, Final

from forecast.model.plan import Plan, PoolPlan
from forecast.output import words
from forecast.report import Report
from hooks.rotation.model.reasons import Reason

if TYPE_CHECKING:
    from forecast.model.standing import Standing

WIDTH: Final = 80
_MISLEADING: Final = {
    Reason.FAILURE_PAUSE: "an attempt failed or was aborted, so starts pause for surge.failurePause",
    Reason.ROTATION_STARTED: "a rotation starts with the server's next pass; if this stays, see "
    "whether noderotation and Metacontroller run",
    Reason.SURGE_UNSCHEDULABLE: "no node has room yet, so Karpenter brings one: normal for a few minutes",
}
"""Reasons whose names alone say too little, or something else."""
_MOST_ALIKE: Final = 8
_MOST_NAMED: Final = 10
_SHORTEST_NAME: Final = 8


def plan_text(report: Report) -> str:
    """Nodes, windows, what is in the way; the verdict last, where the eye is when the output ends."""
    plan = report.plan
    blocks = [_nodes(plan), *(_windows(pool, plan) for pool in plan.pools)]
    blocks += [list(_troubles(pool)) for pool in plan.pools]
    blocks.append(
        [
            f"{row.finding.severity} {row.finding.code} ({row.pool or row.policy}): {row.finding.message}"
            for row in report.findings
        ]
        + [f"note: {note}" for note in report.notes]
    )
    blocks.append([f"{words.sums(plan)}.", f"{words.verdict(plan)}."])
    return "\n\n".join("\n".join(map(words.printable, block)) for block in blocks if block)


def _nodes(plan: Plan) -> list[str]:
    zones = {each.pool.name: words.zone_of(each.policy) for each in plan.pools}
    rows = [
        (
            life.claim.pool,
            life.claim.name,
            words.local(life.turn, zones[life.claim.pool]),
            words.fate(life),
            words.local(life.deadline, zones[life.claim.pool], "%Y-%m-%d %H:%M"),
            words.reason(life),
        )
        for life in words.worst_first(plan.lives)
    ]
    lines = _table(("POOL", "NODECLAIM", "WHEN", "HOW", "DEADLINE", "WHY"), rows)
    if any(life.generation for life in plan.lives):
        lines.append("NAME+1 is the node that will take the place of NAME, NAME+2 the next one.")
    return lines


def _folded(alike: list[tuple[str, ...]]) -> list[tuple[str, ...]]:
    """Many windows in a row that say the same are one line."""
    if len(alike) <= _MOST_ALIKE:
        return alike
    *first, remark = alike[0]
    more = f"the same in {len(alike) - 1} more, the last {alike[-1][0]}"
    return [(*first, f"{remark}; {more}" if remark else more)]


def _windows(pool: PoolPlan, plan: Plan) -> list[str]:
    if pool.policy is None:
        return []
    place = words.zone_of(pool.policy)
    rows: list[tuple[str, ...]] = [
        (
            words.local(each.start, place),
            words.roughly(each.end - each.start),
            *map(str, (each.due, each.capacity, each.started)),
            "more are due than fit" if each.due > each.capacity else "",
        )
        for each in pool.windows
        if each.due
    ]
    idle = len(pool.windows) - len(rows)
    rows = [row for _, alike in groupby(rows, lambda row: row[1:]) for row in _folded(list(alike))]
    return [
        f"NodePool {pool.pool.name}, policy {pool.policy.name}: {'; '.join(words.windows_of(pool.policy))}",
        words.assumed_for(pool, plan.assumed),
        *_table(("WINDOW", "FOR", "DEMAND", "CAPACITY", "ROTATED", ""), rows),
        *([f"In {words.counted(idle, 'window')} no node waits."] if idle else []),
    ]


def _troubles(pool: PoolPlan) -> Iterator[str]:
    for trouble in words.troubles(pool):
        yield f"NodePool {pool.pool.name}, {trouble.title}: {trouble.meaning}"
        named = [(life, detail) for life, detail in trouble.nodes if detail or not trouble.fate]
        for life, detail in named[:_MOST_NAMED]:
            yield f"  {life.claim.name}  {detail}".rstrip()
        if len(named) > _MOST_NAMED:
            yield f"  and {len(named) - _MOST_NAMED} more (--output json has all)"
        yield f"  to change: {trouble.advice}"
        yield from (f"  tried: {remedy}" for remedy in trouble.tried)


def status_text(pools: Sequence[Standing], now: datetime, notes: Sequence[str]) -> str:
    """A line a pool; below them what is in flight or in the way."""
    head = ("POOL", "PHASE", "REASON", "NEXT", "LEFT", "DONE (UTC)")
    rows = [
        (
            words.printable(each.pool),
            each.phase.value,
            each.reason.value,
            "-" if each.next_edge is None else f"in {words.roughly(each.next_edge - now)}",
            str(each.left),
            _soon(each.done, now),
        )
        for each in pools
    ]
    rest = max(map(len, _table(head[1:], [row[1:] for row in rows])), default=0)
    room = max(WIDTH - rest - 2, _SHORTEST_NAME)
    lines = _table(head, [(_cut(row[0], room), *row[1:]) for row in rows]) or ["No NodePools."]
    for each in pools:
        told = list(_details(each, whole=len(pools) == 1))
        if told:
            lines += ["", *_wrapped(f"{each.pool}:", "")]
            lines += [line for text in told for line in _wrapped(text, "  ")]
    return "\n".join(lines + [line for note in notes for line in _wrapped(f"note: {note}", "")])


def _details(each: Standing, *, whole: bool) -> Iterator[str]:
    if whole and each.policy is not None:
        windows = "; ".join(words.windows_of(each.policy))
        yield f"policy {each.policy.name}: {windows} ({'open' if each.window_open else 'closed'})"
    yield from map(words.underway, each.rotations)
    if each.reason in _MISLEADING:
        yield _MISLEADING[each.reason]
    if each.detail:
        yield each.detail
    yield from (f"blocked: {blocker}" for blocker in each.blockers[:_MOST_NAMED])
    if len(each.blockers) > _MOST_NAMED:
        yield f"and {len(each.blockers) - _MOST_NAMED} more (--output json has all)"
    if each.missing:
        yield f"as things stand {each.missing} of the {each.left} will expire first: see noderotation plan"


def _soon(at: datetime | None, now: datetime) -> str:
    near = at is not None and at - now < timedelta(days=6)
    return words.local(at, UTC, "%a %H:%M" if near else "%b %d %H:%M")


def _cut(name: str, room: int) -> str:
    """Names of pools differ at either end."""
    half = room // 2 - 1
    return name if len(name) <= room else f"{name[:half]}..{name[-half:]}"


def _wrapped(text: str, indent: str) -> list[str]:
    return wrap(
        words.printable(text),
        WIDTH,
        initial_indent=indent,
        subsequent_indent=indent + "  ",
        break_on_hyphens=False,
    )


def _table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(head, *rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in (head, *rows) if rows]
