"""This module formats the report of ``noderotation check`` as JSON or as human-readable text."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from itertools import groupby
from typing import Final

from hooks.cli.check_report import PoolSchedule, Report, Row
from hooks.cli.consolidation_advice import Advice
from hooks.rotation.model.durations import ZERO, format_human_duration

_SECOND: Final = timedelta(seconds=1)
_SEVERITY_LABELS: Final = {"fatal": "FATAL  ", "warning": "warning"}


def as_json(report: Report, advice: Sequence[Advice]) -> dict[str, object]:
    """Return the report of ``noderotation check`` in its stable JSON format, with durations in seconds.

    Durations are rounded down to whole seconds.
    """
    return {
        "findings": [
            {
                "severity": row.finding.severity,
                "code": row.finding.code,
                "policy": row.policy,
                "nodePool": row.pool,
                "field": row.finding.field or None,
                "message": row.finding.message,
            }
            for row in report.rows
        ],
        "pools": [
            {
                "nodePool": entry.pool,
                "policy": entry.policy,
                "periodSeconds": entry.schedule.period // _SECOND,
                "tRotSeconds": entry.schedule.max_rotation_time // _SECOND,
                "ageThresholdSeconds": _seconds(entry.schedule.age_threshold),
                "chances": entry.schedule.chances,
                "capacity": entry.schedule.capacity,
            }
            for entry in report.figures
        ],
        "notes": report.notes,
        "consolidationBudgets": [one.as_json() for one in advice],
    }


def as_text(report: Report, advice: Sequence[Advice]) -> str:
    """Return the report of ``noderotation check`` as human-readable text.

    The text starts with the rotation schedule and the problems of each NodePool that has a RotationPolicy.
    All other problems follow, then informational notes, the advice on consolidation, and a summary line.
    """
    blocks = [_nodepool_lines(entry, report.rows) for entry in report.figures]
    governed_pools = {entry.pool for entry in report.figures}
    other_rows = [row for row in report.rows if row.pool not in governed_pools or not row.pool]
    blocks += [
        [subject, *map(_format_finding, rows)] for subject, rows in groupby(other_rows, _subject_of)
    ]
    blocks += [[f"note: {note}"] for note in report.notes]
    blocks += [one.as_lines() for one in advice]
    blocks.append([_summary_line(report)])
    return "\n".join(line for block in blocks for line in block)


def _nodepool_lines(entry: PoolSchedule, rows: list[Row]) -> list[str]:
    finding_lines = [_format_finding(row) for row in rows if row.pool == entry.pool]
    return [
        f"NodePool {entry.pool}, policy {entry.policy}",
        *_schedule_lines(entry),
        *finding_lines,
    ]


def _schedule_lines(entry: PoolSchedule) -> list[str]:
    schedule = entry.schedule
    age = (
        "none" if schedule.age_threshold is None else format_human_duration(schedule.age_threshold)
    )
    chances = "none" if schedule.chances is None else str(schedule.chances)
    figures = (
        f"P {format_human_duration(schedule.period)}, "
        f"t_rot {format_human_duration(schedule.max_rotation_time)}, A {age}, "
        f"C {schedule.capacity}, G {chances}"
    )
    return [f"  {figures}", f"  {_explain_schedule(entry)}"]


def _explain_schedule(entry: PoolSchedule) -> str:
    """Return a sentence that explains a NodePool's rotation schedule to the user.

    The sentence gives the age at which a node becomes eligible for rotation, and how many rotations can
    start in one maintenance window. If there is no such age, the sentence gives the reason instead.
    """
    schedule = entry.schedule
    age, lifetime = schedule.age_threshold, schedule.expire_after
    if not entry.expire_after_valid:
        return "nothing can be told until its expireAfter can be read"
    if age is None:
        return "nodes without expireAfter come due only by an explicit ageThreshold or a request"
    if age <= ZERO:
        return "no age is early enough: see below"
    span = "24h" if schedule.continuous else "window"
    sentence = f"a node comes due at age {format_human_duration(age)}"
    if lifetime is not None:
        guarantee = f"is sure of {_pluralize(max(schedule.chances or 0, 0), 'window')}"
        window_clause = "finds the window always open" if schedule.continuous else guarantee
        sentence += f", {window_clause}, and expires at {format_human_duration(lifetime)}"
    return f"{sentence}; {_pluralize(schedule.capacity, 'rotation')} can start in each {span}"


def _subject_of(row: Row) -> str:
    return f"NodePool {row.pool}" if row.pool else f"policy {row.policy}"


def _format_finding(row: Row) -> str:
    return f"  {_SEVERITY_LABELS[row.finding.severity]} {row.finding.code}: {row.finding.message}"


def _seconds(span: timedelta | None) -> int | None:
    return None if span is None else span // _SECOND


def _summary_line(report: Report) -> str:
    fatal = sum(row.finding.severity == "fatal" for row in report.rows)
    warnings = len(report.rows) - fatal
    if report.is_clean:
        return "nothing to object to"
    counts = f"{_pluralize(fatal, 'fatal finding')}, {_pluralize(warnings, 'warning')}"
    if report.notes:
        counts += f", {_pluralize(len(report.notes), 'note')}"
    return f"{counts}; what a fatal one is about isn't rotated" if fatal else counts


def _pluralize(number: int, noun: str) -> str:
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"
