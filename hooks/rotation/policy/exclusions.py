"""Warns when a policy's exclusions leave nodes too few maintenance windows, or none at all.

The age at which nodes are rotated ignores exclusions. If they counted, a single holiday could make that age
negative for the whole year.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.codes import Code, Finding, warning
from hooks.rotation.model.durations import (
    NEVER,
    add_clamped,
    format_human_duration,
    format_timestamp,
)
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.calendar import calendar_of
from hooks.rotation.policy.feasibility import has_short_lead
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.policy.timetable import Timetable, last_start
from hooks.rotation.policy.windows import HORIZON, Occurrence

_HOUR: Final = timedelta(hours=1)
_LONGEST_LIFE: Final = 10 * HORIZON


def exclusion_findings(
    timetable: Timetable, claims: Sequence[Claim], now: datetime
) -> Iterator[Finding]:
    """Yield the warnings about the exclusions that have not ended and begin within 54 weeks."""
    horizon = add_clamped(now, HORIZON)
    spans = [e for e in timetable.calendar.exclusions if now < e.end and e.start <= horizon]
    if spans:
        staying = [claim for claim in claims if not claim.deleting]
        yield from _too_few_windows(timetable, staying, spans, now)
        if texts := [text for e in spans if (text := _outlasts_nodes(timetable, staying, e, now))]:
            yield warning(Code.EXCLUSION_OUTLASTS_NODES, max(texts)[1])


def _too_few_windows(
    timetable: Timetable, claims: Sequence[Claim], spans: Sequence[Occurrence], now: datetime
) -> Iterator[Finding]:
    policy, schedule = timetable.policy, timetable.schedule
    # Nodes without a name stand for those that are created now, or when an exclusion begins.
    future = [timetable.new_node(max(now, at)) for at in (now, *(span.start for span in spans))]
    lives = [
        (claim, end)
        for claim in (*claims, *future)
        if now < (end := deadline(claim) or NEVER) < timetable.calendar.end
        and any(span.start < end and span.end > claim.created for span in spans)
        and not has_short_lead(policy, schedule, claim)
    ]
    since = min((claim.created for claim, _ in lives), default=now)
    calendar = calendar_of(policy, since, schedule.max_rotation_time)
    affected = [
        (count, claim.created, claim.name, end)
        for claim, end in lives
        if (count := calendar.count(claim.created, last_start(policy, claim))) < policy.chances
    ]
    if affected:
        fewest, begin, _, end = min(affected)
        names = sorted(name for _, _, name, _ in affected if name)
        subject = f"NodeClaims {format_name_list(names)}" if names else "new nodes"
        yield warning(
            Code.EXCLUSION_SHORTENS_LEAD,
            f"The policy's exclusions leave {subject} with fewer usable maintenance windows than "
            f"minRotationChances ({policy.chances}) requires. At worst, a node that lives "
            f"from {format_timestamp(begin)} to {format_timestamp(end)} has {fewest} "
            "usable window(s). Shorten the exclusions, open a window between "
            f"them, or raise expireAfter (now {format_human_duration(end - begin)}).",
        )


def _outlasts_nodes(
    timetable: Timetable, claims: Sequence[Claim], span: Occurrence, now: datetime
) -> tuple[timedelta, str] | None:
    """Return the lifetime that would bridge the exclusion and a message, if nodes must expire before that."""
    schedule, life = timetable.schedule, timetable.schedule.expire_after or timedelta.max
    policy, since = timetable.policy, add_clamped(min(now, span.start), -HORIZON / 2)
    opens, half_over = calendar_of(policy, since, schedule.max_rotation_time).last_window(
        span.start
    )
    reopens = timetable.calendar.first_open(span.end)
    too_short = reopens - half_over + policy.ready_timeout >= life
    too_late = timetable.calendar.first_open(now) >= span.end
    if reopens - opens <= schedule.period or not (too_short or too_late):
        return None
    doomed = sorted(c.name for c in claims if now < (deadline(c) or NEVER) < reopens)
    subject = f"NodeClaims {format_name_list(doomed)}" if doomed else "The NodePool's nodes"
    subject += ", or the nodes that replace them," if doomed and not too_late else ""
    needed, advice = reopens - opens + schedule.max_rotation_time, "Shorten the exclusion."
    if too_short and needed < _LONGEST_LIFE:
        advice = (
            f"Nodes with an expireAfter of {needed // _HOUR + 2}h would outlive the exclusion (now "
            f"{format_human_duration(life)}). A new value applies only to new nodes, so "
        ) + (
            "shorten the exclusion."
            if too_late
            else f"set it before {format_timestamp(opens if now < opens else span.start)}."
        )
    message = (
        f"{subject} will expire without a rotation, during the exclusion from "
        f"{format_timestamp(span.start)} to {format_timestamp(span.end)} or before the next window."
    )
    return (needed, f"{message} {advice}") if doomed or too_short else None
