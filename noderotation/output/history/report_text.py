"""Format the output of ``noderotation report`` for a terminal."""

from collections.abc import Iterator, Sequence
from typing import Final

from noderotation.forecast.history.age_report import AgeReport, Row
from noderotation.forecast.history.node_ages import NOT_RECORDED, RUNNING, Verdict
from noderotation.forecast.history.unknowns import Unknown, distinct
from noderotation.forecast.wording import counted, short_node_name
from noderotation.output.history.explained_table import Entry, explained_table
from noderotation.output.layout import Screen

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
    room = screen.room_after(head, tail)
    # The nodes over the limit get most of the screen, and the gaps get back what those nodes leave free.
    unknowns = _unknown_lines(report, screen, room and (room // 3 if report.findings else room - 4))
    room = screen.room_after(head, unknowns, tail)
    findings = _finding_lines(report, screen, room)
    if report.findings:
        unknowns = _unknown_lines(report, screen, screen.room_after(head, findings, tail))
    others = _other_lines(report, screen, screen.room_after(head, findings, unknowns, tail))
    return "\n".join([*head, *findings, *unknowns, *others, *tail])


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


def _unknown_lines(report: AgeReport, screen: Screen, room: int | None) -> list[str]:
    lines: list[str] = []
    sections = list(unknown_sections(report, everything=screen.unlimited))
    for heading, unknowns in sections:
        free = None if room is None else room - len(lines) - 2
        if lines and free is not None and free < 3:  # noqa: PLR2004 - one item, and the count of the rest
            lines.append(f"Add --all to see {counted(len(unknowns), 'more gap')} in the history.")
        else:
            lines += ["", f"{heading}:", *screen.bullets([each.message for each in unknowns], free)]
    return lines


def _finding_lines(report: AgeReport, screen: Screen, room: int | None) -> list[str]:
    entries = [
        Entry("node", row.cause.summary, row.cause.detail, _cells(row, report))
        for row in report.findings
        if row.cause is not None
    ]
    if not entries:
        return []
    lines, shown = explained_table(screen, _header(report), entries, _OPTIONAL, room and room - 2)
    if shown < len(entries):
        lines.append(
            f"... and {counted(len(entries) - shown, 'more node')}. Add --all to see them."
        )
    return ["", *lines]


def _other_lines(report: AgeReport, screen: Screen, room: int | None) -> list[str]:
    """Return the nodes within the limit if all were asked for, or the oldest nodes if there is no limit."""
    rows = [row for row in report.rows if row.verdict in {None, Verdict.WITHIN}]
    if not rows or (room is not None and report.findings):
        return []
    if room is not None:
        rows = rows[: max(min(_OLDEST_SHOWN, room - 3), 0) if report.verdict is None else 0]
    lines = (
        screen.table(_header(report), (_cells(row, report) for row in rows), _OPTIONAL)
        if rows
        else []
    )
    if room is not None and len(rows) < len(report.rows):
        lines.append(f"Add --all to list the {counted(len(report.rows), 'node')}.")
    return [
        "",
        *(["Other nodes:" if report.images else "Within the limit:"] if report.findings else []),
        *lines,
    ]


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
