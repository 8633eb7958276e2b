"""This module formats the report of ``noderotation check`` as JSON or as human-readable text."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta
from itertools import groupby
from typing import Final, NamedTuple

from hooks.rotation.model.codes import Code, ObjectCode
from hooks.rotation.model.durations import ZERO, format_human_duration
from hooks.rotation.policy.schedule import Schedule, age_before_reserve
from hooks.rotation.policy.windows import HORIZON, occurrences
from noderotation.forecast.check_report import PoolSchedule, Report, Row
from noderotation.forecast.node_life import Change, format_life
from noderotation.forecast.wording import counted, named_pools
from noderotation.output.consolidation_advice import Advice, advice_lines
from noderotation.output.layout import SCREEN_HEIGHT, Screen
from noderotation.output.members import finding_fields
from noderotation.output.one_screen import SEE_ALL, Part, one_screen, paragraph
from noderotation.output.protection import gap_fields
from noderotation.wrapping import fit_lines, terminal_width

_CLOCK_CHANGES: Final = 4
"""The most windows in a year whose length changes in the same way because of daylight saving time."""
_SEVERITY_LABELS: Final = {"fatal": "FATAL  ", "warning": "warning"}
_BLOCKED_NODES: Final = (
    "This check does not look for blocked nodes. To find them, run `noderotation plan`."
)
_TOO_FEW_WINDOWS: Final = frozenset({Code.A_NON_POSITIVE, Code.OVERRIDE_G_BELOW_ONE})
"""The fatal findings that mean that a node is not guaranteed its maintenance windows."""
_NODES_AT_RISK: Final = frozenset(
    {
        Code.THROUGHPUT_BELOW_ARRIVAL,
        Code.THROUGHPUT_BURST_SHORTFALL,
        Code.OVERRIDE_G_BELOW_K,
        Code.EXCLUSION_SHORTENS_LEAD,
        Code.SHORT_LEAD,
        Code.TOO_FEW_WINDOWS,
        Code.EXCLUSION_OUTLASTS_NODES,
    }
)
"""The warnings that mean that some nodes may not be rotated in time."""
_NO_ROTATION: Final = frozenset(
    {
        ObjectCode.STATIC_NODEPOOL,
        ObjectCode.NODES_OPT_OUT,
        ObjectCode.MIN_VALUES_CONFLICT,
    }
)
"""The warnings that mean that the NodePool's nodes are not rotated in any window."""
_SEE_WARNINGS: Final = "See the warnings below."


class _Verdict(NamedTuple):
    """Whether a NodePool's windows are sufficient."""

    text: str
    pointer: str = ""
    """Where the long report explains the verdict. The short report has its findings above instead."""


def as_json(report: Report, advice: Sequence[Advice]) -> dict[str, object]:
    """Return the report of ``noderotation check`` in its stable JSON format."""
    return {
        "findings": [finding_fields(row, field=row.finding.field or None) for row in report.rows],
        "pools": [
            {
                "nodePool": entry.pool,
                "policy": entry.policy.name,
                "strategy": entry.policy.strategy,
                # The longest time between two window openings (P).
                "periodSeconds": entry.schedule.period,
                # The longest rotation (t_rot).
                "tRotSeconds": entry.schedule.max_rotation_time,
                # The age at which a node becomes due (A).
                "ageThresholdSeconds": entry.schedule.due_age,
                # The guaranteed number of windows in which a node can be rotated (G).
                "chances": entry.schedule.chances,
                # The number of rotations that can start in the shortest window (C).
                "capacity": entry.schedule.capacity,
                # The average lifetime of a node.
                "nodeLifeSeconds": entry.life and round(entry.life.average.total_seconds()),
                # A value of 2 means that noderotation doubles the number of node replacements.
                "replacementFactor": entry.life and entry.life.factor,
                # The changes to the settings that would replace fewer nodes.
                "savings": [
                    {
                        "change": each.description,
                        "nodeLifeSeconds": round(each.life.total_seconds()),
                    }
                    for each in _savings(entry)
                ],
            }
            for entry in report.figures
        ],
        "notes": list(map(str, report.notes)),
        # The suggested NodePool disruption budgets that pause consolidation.
        "consolidationBudgets": [one.advice_fields() for one in advice],
        **gap_fields(report.gaps),
    }


def as_text(report: Report, advice: Sequence[Advice], *, has_nodes: bool) -> str:
    """Return the report of ``noderotation check`` as human-readable text.

    The text starts with the rotation schedule and the problems of each NodePool that has a RotationPolicy.
    All other problems follow, then informational notes, the advice on consolidation, and a summary line.
    In a long text, fatal findings move to the end, so that they stay on the screen.
    """
    alike = defaultdict(list)
    for entry in report.figures:
        codes = {row.finding.code for row in report.rows if row.pool == entry.pool}
        policy = f'RotationPolicy "{entry.policy.name}", with the strategy {entry.policy.strategy}'
        verdict = " ".join(_judge_windows(entry, codes)).rstrip()
        sentences = (verdict, *_describe_schedule(entry, codes))
        alike[policy, sentences].append(entry.pool)
    blocks = [_nodepool_lines(pools, *key, report.rows) for key, pools in alike.items()]
    governed_pools = {entry.pool for entry in report.figures}
    blocks += _by_subject(
        row for row in report.rows if row.pool not in governed_pools or not row.pool
    )
    blocks += [[f"note: {note}" for note in report.notes], advice_lines(advice)]
    if has_nodes and report.figures:
        blocks.append([_BLOCKED_NODES])
    if sum(1 for block in blocks for _ in fit_lines(block, terminal_width())) >= SCREEN_HEIGHT:
        blocks.sort(key=lambda block: any(line.startswith("  FATAL") for line in block))
    return "\n".join([*(line for block in blocks for line in block), _summary_line(report)])


def as_short_text(report: Report, advice: Sequence[Advice], *, has_nodes: bool) -> str:
    """Return the report on one screen: the problems, the worst first, and then the verdict on the windows."""
    screen = Screen()
    problems: list[Part] = []
    for rank, severity in enumerate(_SEVERITY_LABELS, 1):
        alike = defaultdict(list)
        for row in (row for row in report.rows if row.finding.severity == severity):
            alike[row.finding.code, "" if row.pool else row.policy].append(row)
        problems += (paragraph(rank, _describe_rows(e), screen, least=3) for e in alike.values())
    pools_by_schedule = defaultdict(list)
    pools_by_verdict = defaultdict(list)
    for entry in report.figures:
        codes = {row.finding.code for row in report.rows if row.pool == entry.pool}
        pools_by_verdict[_judge_windows(entry, codes).text].append(entry.pool)
        pools_by_schedule[" ".join(_describe_schedule(entry, codes))].append(entry.pool)
    others = [f"{named_pools(pools, 3)}: {text}" for text, pools in pools_by_verdict.items()]
    if advice:
        # The short form of the advice on consolidation leaves out its disruption budgets.
        text = "Consolidation can run during rotations. Set manageBudgets: true to pause it."
        if exposed := [each.pool for each in advice if each.pool and each.pool in report.gaps]:
            verb = "are" if exposed[1:] else "is"
            text = f"{named_pools(exposed, 3)} {verb} not protected. {text}"
        others.append(text)
    if has_nodes and report.figures:
        others.append(_BLOCKED_NODES)
    # A dump has many kinds that this command does not need.
    others += (f"note: {note}" for note in report.notes if note.topic != "ignored objects")
    schedules = (f"{named_pools(pools, 3)}: {text}" for text, pools in pools_by_schedule.items())
    topics = [
        problems,
        [paragraph(3, text, screen) for text in others],
        [paragraph(4, text, screen) for text in schedules],
        [paragraph(0, _summary_line(report), screen)],
    ]
    lines = one_screen(topics, screen, height=SCREEN_HEIGHT - 1)
    return "\n".join(lines if lines[-1] == SEE_ALL else [*lines, SEE_ALL])


def _describe_rows(rows: Sequence[Row]) -> str:
    """Return one message for the findings with the same code."""
    first = rows[0]
    pools = {row.pool for row in rows if row.pool}
    place = named_pools(pools, 3) if pools else first.subject
    if len(pools) > 1 and len({row.finding.message for row in rows}) > 1:
        place += f". For example, in {first.pool}"
    label = _SEVERITY_LABELS[first.finding.severity].strip()
    # A policy can have several invalid fields, which all have the same code.
    messages = dict.fromkeys(row.finding.message for row in rows if row.pool == first.pool)
    return f"{label} {first.finding.code} for {place}: {' '.join(messages)}"


def _by_subject(rows: Iterable[Row]) -> list[list[str]]:
    return [
        [subject, *map(_format_finding, own)]
        for subject, own in groupby(rows, lambda row: row.subject)
    ]


def _nodepool_lines(
    pools: list[str], policy: str, sentences: Sequence[str], rows: list[Row]
) -> list[str]:
    own_rows = [row for row in rows if row.pool in pools]
    names = ", ".join(f'"{pool}"' for pool in pools)
    findings = [line for block in _by_subject(own_rows) for line in block]
    subject = f"NodePools {names} use" if pools[1:] else f"NodePool {names} uses"
    return [
        f"{subject} {policy}.",
        *(f"  {sentence}" for sentence in sentences),
        *(findings if pools[1:] else findings[1:]),
    ]


def _describe_schedule(entry: PoolSchedule, codes: set[str]) -> tuple[str, ...]:
    return (
        *_describe_age(entry),
        _describe_capacity(entry),
        *(() if codes & _NO_ROTATION else _describe_life(entry)),
    )


def _judge_windows(entry: PoolSchedule, codes: set[str]) -> _Verdict:
    """Return what keeps rotations from starting at all, or else whether the windows are sufficient."""
    if not entry.expire_after_valid:
        return _Verdict(
            "The maintenance windows cannot be checked, because the NodePool's expireAfter is invalid."
        )
    if codes & _TOO_FEW_WINDOWS:
        return _Verdict(
            "The maintenance windows are not sufficient.", "See the fatal finding below."
        )
    if codes & _NO_ROTATION:
        return _Verdict("The nodes will not be rotated, whatever the windows are.", _SEE_WARNINGS)
    if entry.lacks_room:
        return _Verdict(
            "The NodePool's spec.limits leave no room for one more node of its average size, so "
            "rotations may not start in any window. Run `noderotation suggest` for advice."
        )
    return _judge_sufficiency(entry, codes)


def _judge_sufficiency(entry: PoolSchedule, codes: set[str]) -> _Verdict:
    """Return whether the windows are sufficient, given the NodePool's finding codes."""
    if codes & _NODES_AT_RISK:
        return _Verdict(
            "The maintenance windows may not leave enough time to rotate every node before it expires.",
            _SEE_WARNINGS,
        )
    if Code.MAX_AGE_TOO_SHORT in codes:
        return _Verdict("The maintenance windows are too rare for maxAge.", _SEE_WARNINGS)
    if entry.schedule.expire_after is None and entry.max_age is not None:
        return _Verdict(
            "The maintenance windows leave enough time to rotate the nodes before maxAge."
        )
    if entry.schedule.expire_after is None:
        return _Verdict(
            "New nodes of this NodePool never expire, so any maintenance windows are sufficient."
        )
    return _Verdict(
        "The maintenance windows leave enough time to rotate the nodes before they expire."
    )


def _describe_age(entry: PoolSchedule) -> Iterator[str]:
    """Yield a sentence about the age at which a node becomes due, unless a finding explains why it cannot."""
    schedule = entry.schedule
    age, lifetime = schedule.age_threshold, schedule.expire_after
    if entry.max_age is not None and schedule.due_age == schedule.max_age_threshold:
        yield from _describe_max_age(schedule, entry.max_age)
        return
    if entry.last_windows > 0 and lifetime is not None:
        last = (
            f"one of the last {entry.last_windows} windows"
            if entry.last_windows > 1
            else "the last window"
        )
        if schedule.continuous:
            last = f"the last {format_human_duration(schedule.window_lead + schedule.max_rotation_time)}"
        expiry = f"it expires at age {format_human_duration(lifetime)}"
        life = entry.life
        early = lifetime if life is None else age_before_reserve(life.timetable.policy, lifetime)
        if early < lifetime and age == early:
            yield f"A node is due at age {format_human_duration(early)}, and {expiry}."
        else:
            yield f"A node is rotated in {last} before {expiry}."
        return
    if not entry.expire_after_valid or (age is not None and age <= ZERO):
        return
    if age is None:
        yield "To rotate these nodes, set ageThreshold to a duration or run `noderotation rotate`."
        return
    sentence = f"A node can be rotated from the age of {format_human_duration(age)}"
    if lifetime is not None:
        if not schedule.continuous and schedule.chances is not None and schedule.chances > 0:
            windows = counted(schedule.chances, "window")
            sentence += f". The node then has at least {windows} for its rotation,"
        sentence += f" and expires at the age of {format_human_duration(lifetime)}"
    yield f"{sentence}."


def _describe_max_age(schedule: Schedule, max_age: timedelta) -> Iterator[str]:
    last = format_human_duration(schedule.shortest_max_age) if schedule.continuous else "window"
    yield f"A node is rotated in the last {last} before maxAge ({format_human_duration(max_age)})."
    if schedule.expire_after is None:
        return
    expiry = f"expires at age {format_human_duration(schedule.expire_after)}"
    if schedule.continuous or not schedule.windows_in_reserve:
        yield f"A node that is blocked {expiry}."
    else:
        windows = counted(schedule.windows_in_reserve, "more window")
        yield f"A node that is blocked has at least {windows} before it {expiry}."


def _describe_life(entry: PoolSchedule) -> Iterator[str]:
    """Yield sentences about how often nodes are replaced, and about what would lower that."""
    written = None if entry.life is None else entry.life.timetable.policy.max_age
    if written is not None and written == entry.schedule.expire_after:
        yield "maxAge equals expireAfter, so a blocked node has no reserve before it expires."
    if entry.life is not None and entry.max_age is not None:
        yield f"Nodes live {format_life(entry.life.average)} on average."
    elif entry.life is not None:
        yield (
            f"Nodes live {format_life(entry.life.average)} on average, so they are replaced "
            f"{entry.life.factor:.1f} times as often as with Karpenter alone."
        )
    yield from (each.sentences for each in _savings(entry))


def _savings(entry: PoolSchedule) -> list[Change]:
    return list(
        filter(None, (entry.life.by_calendar, entry.life.best_change) if entry.life else ())
    )


def _describe_capacity(entry: PoolSchedule) -> str:
    """Return sentences about how many rotations fit in a window, and how often a window opens."""
    schedule = entry.schedule
    rotations = counted(schedule.capacity, "rotation")
    longest = f"A slow rotation can take up to {format_human_duration(schedule.max_rotation_time)}."
    if schedule.continuous:
        return f"The windows never close, and {rotations} can start each day. {longest}"
    period = format_human_duration(schedule.period)
    return f"At the usual speed, {_describe_starts(entry)} Windows open at most {period} apart. {longest}"


def _describe_starts(entry: PoolSchedule) -> str:
    """Return how many rotations can start in a window, with the range if the windows differ in length."""
    schedule, now = entry.schedule, entry.computed_at
    lengths = Counter(
        w.end - w.start for w in occurrences(entry.policy.windows, now, now + HORIZON)
    )
    usual = []
    for length, count in lengths.items():
        # A rare length comes from a change of the clocks.
        if count > _CLOCK_CHANGES:
            starts_per_lane = -(-length // schedule.start_interval)
            usual.append(starts_per_lane * schedule.lanes)
    fewest, most = min(usual, default=schedule.capacity), max(usual, default=schedule.capacity)
    text = (
        f"{counted(most, 'rotation')} can start in each window"
        if fewest == most
        else f"{fewest} to {most} rotations can start in a window, depending on its length"
    )
    if schedule.capacity < fewest:
        shortest = format_human_duration(schedule.shortest)
        text += (
            f", but only {schedule.capacity} when daylight saving time shortens one to {shortest}"
        )
    return f"{text}."


def _format_finding(row: Row) -> str:
    return f"  {_SEVERITY_LABELS[row.finding.severity]} {row.finding.code}: {row.finding.message}"


def _summary_line(report: Report) -> str:
    fatal = sum(row.finding.severity == "fatal" for row in report.rows)
    warnings = len(report.rows) - fatal
    if report.is_clean:
        return "No problems found."
    counts = f"{counted(fatal, 'fatal finding')}, {counted(warnings, 'warning')}"
    if report.notes:
        counts += f", {counted(len(report.notes), 'note')}"
    consequence = " NodePools with a fatal finding are not rotated." if fatal else ""
    return f"Found {counts}.{consequence}"
