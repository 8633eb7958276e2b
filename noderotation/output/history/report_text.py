"""Format the output of ``noderotation report`` for a terminal."""

from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Final

from noderotation.forecast.history.age_report import AgeReport, Row
from noderotation.forecast.history.node_ages import NOT_RECORDED, RUNNING, Verdict
from noderotation.forecast.history.unknowns import Unknown, distinct
from noderotation.forecast.wording import counted, short_node_name
from noderotation.output.history.explained_table import (
    Entry,
    explained_table,
    record_lines,
    room_beside,
)
from noderotation.output.layout import SCREEN_HEIGHT, Screen, Table
from noderotation.output.one_screen import Part, bullets, one_screen

_HEADER: Final = ("NODECLAIM", "NODE", "NODEPOOL", "AGE", "STATE", "DELETED")
_OPTIONAL: Final = ("NODEPOOL", "DELETED", "NODE", "IMAGE")
_OLDEST_SHOWN: Final = 5


def report_text(report: AgeReport, screen: Screen) -> str:
    """Return the answer, a summary, the nodes over the limit, and what the report cannot know."""
    answers = report.answers
    if report.limit is not None and not report.findings:
        answers[-1] += f" {report.oldest}"
    head = [line for text in answers for line in screen.wrap(text)]
    head += [line for text in report.summary() for line in screen.wrap(text, most=3)]
    tail = screen.notes(report.notes, most=2)
    if report.images:
        tail[:0] = screen.wrap(report.images.next_step)
    top, end = Part(0, [head]), Part(0, [tail])
    gaps = []
    for heading, unknowns in unknown_sections(report, everything=screen.unlimited):
        # A gap that does not change the answer must not push a node over the limit off the screen.
        rank = 0 if report.is_serious(unknowns[0]) else SCREEN_HEIGHT
        gaps.append(
            bullets("gap", (each.message for each in unknowns), screen, f"{heading}:", rank)
        )
    entries = [
        Entry("node", row.cause.summary, row.cause.detail, _cells(row, report))
        for row in report.findings
        if row.cause is not None
    ]
    columns = Table("node", _header(report), (), spare=_OPTIONAL)
    room = room_beside([top, end, *chain.from_iterable(gaps)], screen)
    findings = explained_table(screen, columns, entries, room and room - len(gaps))
    topics = [each for each in ([top], findings, *gaps, _other_parts(report, screen)) if each]
    topics[-1].append(end)
    return "\n".join(one_screen(topics, screen, totals={"more node": len(entries)}))


def unknown_sections(
    report: AgeReport, *, everything: bool
) -> Iterator[tuple[str, Sequence[Unknown]]]:
    """Yield the headings of what is not known, each with its items. Routine gaps need ``everything``."""
    serious = [each for each in report.unknowns if report.is_serious(each)]
    harmless = [
        each for each in report.unknowns if each not in serious and (everything or not each.routine)
    ]
    if serious:
        kinds = ["over the limit"] * bool(report.limit) + ["with the image"] * bool(report.images)
        yield f"Gaps that could hide a node {' or '.join(kinds)}", distinct(serious)
    # Deleted nodes do not matter while the image is still in use.
    if harmless and (everything or report.is_about_ages or report.verdict is Verdict.WITHIN):
        remark = ", which do not change the answer" if report.verdict else ""
        yield f"Gaps in the history{remark}", distinct(harmless)


def _other_parts(report: AgeReport, screen: Screen) -> list[Part]:
    """Return the nodes within the limit if all were asked for, or the oldest nodes if there is no limit."""
    rows = [row for row in report.rows if row.verdict in {None, Verdict.WITHIN}]
    if not rows or (report.findings and not screen.unlimited):
        return []
    if not screen.unlimited:
        rows = rows[: _OLDEST_SHOWN if report.verdict is None else 0]
    table = Table("node", _header(report), [_cells(row, report) for row in rows], spare=_OPTIONAL)
    # These rows get only the lines that the gaps have left.
    parts = [Part(2 * SCREEN_HEIGHT, [lines]) for lines in record_lines(table, screen)]
    if report.findings:
        parts.insert(0, Part(0, [["Other nodes:" if report.images else "Within the limit:"]]))
    if not screen.unlimited and len(rows) < len(report.rows):
        parts.append(Part(0, [[f"Add --all to list the {counted(len(report.rows), 'node')}."]]))
    return parts


def _header(report: AgeReport) -> Sequence[str]:
    has_several = report.images and len(report.images.uses) > 1
    return (*_HEADER, "IMAGE") if has_several else _HEADER


def _cells(row: Row, report: AgeReport) -> Sequence[str]:
    age = row.age
    return (
        age.node.node_claim,
        short_node_name(age.node.name),
        age.pool,
        age.age_text,
        age.state + ("" if age.governed else ", no policy"),
        "" if age.state in {RUNNING, NOT_RECORDED} else report.period.minute(age.ended_by),
        age.node.image_id,
    )[: len(_header(report))]
