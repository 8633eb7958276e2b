"""Format the records of a period for a terminal: a summary, what went wrong, and the other records."""

from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import timedelta
from statistics import median_low
from typing import Final

from hooks import names
from hooks.history.endings import NODEPOOL_DELETED, UNUSED_SUCCESSOR
from hooks.history.model import Outcome, RotationRecord
from hooks.history.records import describe_forced_pods
from hooks.rotation.model.nodes import ABORTED_BY_USER
from noderotation.forecast.history.age_causes import cause_in, describe_blocker
from noderotation.forecast.history.incidents import summarize_incidents
from noderotation.forecast.history.outcomes import describe_counts
from noderotation.forecast.history.period import format_age
from noderotation.forecast.history.selection import History
from noderotation.forecast.history.unknowns import distinct
from noderotation.forecast.wording import short_node_name
from noderotation.output.history.explained_table import (
    Entry,
    explained_table,
    record_lines,
    room_beside,
)
from noderotation.output.layout import SCREEN_HEIGHT, Screen, Table
from noderotation.output.one_screen import Part, bullets, one_screen

_PROBLEMS: Final = {
    Outcome.EXPIRED: "expired node",
    Outcome.FAILED: "failed attempt",
    Outcome.UNKNOWN: "unexplained deletion",
}
_REASONS: Final = {UNUSED_SUCCESSOR: "unused successor", NODEPOOL_DELETED: "with its NodePool"}
"""Words for those reasons of a deletion that neither Karpenter nor a policy has a name for."""
_NODE_COLUMNS: Final = ("TIME", "NODECLAIM", "NODE", "NODEPOOL", "AGE")
_PROBLEM_TABLE: Final = Table(
    "record", (*_NODE_COLUMNS, "AFTERWARDS"), (), spare=("NODEPOOL", "NODE")
)
_HEADER: Final = (*_NODE_COLUMNS, "OUTCOME", "TOOK", "REASON")
_MORE: Final = "Add --node NAME for the details of a node, or --since 7d for a longer period."


def history_text(history: History, screen: Screen) -> str:
    """Return the text of ``noderotation history``."""
    head = [line for text in _summary(history) for line in screen.wrap(text, most=2)]
    if screen.unlimited:
        head += (line for text in _statistics(history) for line in screen.wrap(text))
    top = [Part(0, [head]), *incident_parts(history, screen)]
    tail = [Part(0, [[_MORE]])] if history.records and not screen.unlimited else []
    tail += _gap_parts(history, screen)
    newest_first = history.records[::-1]
    others = [record for record in newest_first if record.outcome not in _PROBLEMS]
    entries = [
        _problem(record, history)
        for outcome in _PROBLEMS
        for record in newest_first
        if record.outcome is outcome
    ]
    problems = explained_table(screen, _PROBLEM_TABLE, entries, room_beside([*top, *tail], screen))
    rows = [_cells(each, history) for each in others[: None if screen.unlimited else SCREEN_HEIGHT]]
    table = Table("record", _HEADER, rows, spare=("NODEPOOL", "TOOK", "NODE"))
    # What went well gets only the lines that everything else has left.
    rest = [Part(SCREEN_HEIGHT, [row], noun="more record") for row in record_lines(table, screen)]
    topics = [topic for topic in (top, problems, rest) if topic]
    topics[-1] += tail
    return "\n".join(one_screen(topics, screen, totals={"more record": len(history.records)}))


def incident_parts(history: History, screen: Screen) -> list[Part]:
    """Return the lines about failed verifications, halts and resumes, newest first."""
    texts = (each.describe(history.period) for each in reversed(history.incidents))
    return [
        Part(0, [list(summarize_incidents(history.incidents))]),
        *bullets("incident", texts, screen),
    ]


def _summary(history: History) -> Iterator[str]:
    period, records, filters = history.period, history.records, history.filters
    scope = ", ".join(filter(None, (*filters.pools, filters.workload, *filters.outcomes)))
    scope = f"{str(period).replace('from', 'From', 1)}{scope and f' ({scope})'}"
    if history.archive.missing_kinds >= {names.RECORD_KIND, names.INVENTORY_KIND}:
        yield "Cannot tell what happened, because the input has no history. See --help for how to save it."
        return
    if not records:
        nothing = "no node has a record" if history.incidents else "nothing is recorded"
        if filters.workload:
            nothing = "the history has no rotation that moved this workload"
        yield f"{scope}: {'no record matches' if filters.outcomes else nothing}."
        if history.earlier:
            last = history.earlier[-1].times.ended_at
            days = (period.until - last).days + 1
            yield f"The latest record is from {period.moment(last)}. Add --since {days}d to see it."
        return
    yield f"{scope}: {describe_counts(Counter(record.outcome.value for record in records))}."
    rotated = [record for record in records if record.outcome is Outcome.ROTATED]
    if forced := [pod for record in records for pod in record.forced_pods]:
        yield describe_forced_pods(forced)
    unusual = {
        "started outside a maintenance window": sum(r.in_window is False for r in rotated),
        "drained without a new node (forceful fallback)": sum(
            r.mode == "Fallback" for r in rotated
        ),
        "drained despite a risk to Pods (last chance)": sum(r.last_chance for r in rotated),
    }
    if any(unusual.values()):
        yield f"Of the rotated nodes: {', '.join(f'{n:,} {text}' for text, n in unusual.items() if n)}."


def _statistics(history: History) -> Iterator[str]:
    period = history.period
    rotated = [record for record in history.records if record.outcome is Outcome.ROTATED]
    if durations := [took for record in rotated if (took := _duration(record)) is not None]:
        first = min(record.times.started_at or record.times.ended_at for record in rotated)
        yield (
            f"Rotations ran from {period.briefly(first)} to {period.briefly(rotated[-1].times.ended_at)}."
            f" The median took {format_age(median_low(durations))}, and the longest"
            f" {format_age(max(durations))}."
        )
    pools = Counter(record.node_pool for record in rotated)
    if len(pools) > 1:
        yield f"Rotated by NodePool: {', '.join(f'{name} {n:,}' for name, n in pools.most_common())}."


def _gap_parts(history: History, screen: Screen) -> list[Part]:
    """Return the lines about the gaps in the period, followed by the notes."""
    # If nothing was recorded, the reader needs to know that noderotation may have been down.
    is_empty = not any(
        record.times.ended_at in history.period for record in history.archive.records
    )
    everything = screen.unlimited or is_empty
    unknowns = (each for each in distinct(history.unknowns) if not each.is_write_delay)
    gaps = [each.message for each in unknowns if everything or not each.routine]
    notes = Part(0, [screen.notes(history.notes, most=2)])
    return [*bullets("gap", gaps, screen, "Gaps in the history:"), notes]


def _problem(record: RotationRecord, history: History) -> Entry:
    blocker, own = (
        record.blocked_by,
        history.archive.records_of(record.node.node_claim, record.node.uid),
    )
    summary, detail = "", cause_in(record.message)
    if blocker is not None:
        summary, detail = describe_blocker(blocker.reason), blocker.message
    elif record.outcome.ends_node and any(each.outcome is Outcome.FAILED for each in own):
        summary = "noderotation had failed to rotate the node."
    afterwards = ""
    if not record.outcome.ends_node:
        last = own[-1]
        is_over = last.outcome.ends_node and last.times.ended_at in history.period
        afterwards = (
            f"{last.outcome} {history.period.briefly(last.times.ended_at)}"
            if is_over
            else "not replaced"
        )
    noun = _PROBLEMS[record.outcome]
    if record.outcome is Outcome.FAILED and record.times.returned_at is not None:
        noun = "aborted attempt" if record.message.startswith(ABORTED_BY_USER) else "return"
    return Entry(noun, summary, detail, [*_cells(record, history)[:5], afterwards])


def _cells(record: RotationRecord, history: History) -> Sequence[str]:
    node, times, took = record.node, record.times, _duration(record)
    age = format_age(times.ended_at - node.created_at) if node.created_at else ""
    remarks = (
        _REASONS.get(record.reason, record.reason),
        "" if record.mode == "Surge" else record.mode,
        "last chance" * record.last_chance,
        "canary" * record.canary,
        "forced Pods" * bool(record.forced_pods),
    )
    return (
        history.period.briefly(times.ended_at),
        node.node_claim,
        short_node_name(node.name),
        record.node_pool,
        f"<{age}" if age and times.last_seen_at else age,
        record.outcome.value,
        "" if took is None else format_age(took),
        ", ".join(filter(None, remarks)),
    )


def _duration(record: RotationRecord) -> timedelta | None:
    times = record.times
    return None if times.last_seen_at or not times.started_at else times.ended_at - times.started_at
