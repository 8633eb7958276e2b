"""Warns when a policy's exclusions leave nodes too few maintenance windows, or none at all.

The age at which nodes are rotated ignores exclusions. If they counted, a single holiday could make that age
negative for the whole year.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from itertools import accumulate
from math import ceil
from operator import sub
from typing import Final

from hooks.rotation.model.codes import Code, Finding, warning
from hooks.rotation.model.durations import (
    add_clamped,
    format_human_duration,
    format_timestamp,
)
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.calendar import Calendar, calendar_of
from hooks.rotation.policy.feasibility import AUTO_MODE_MAX_LIFETIME, has_short_lead
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.policy.timetable import Timetable, last_start
from hooks.rotation.policy.windows import HORIZON, Occurrence

_HOUR: Final = timedelta(hours=1)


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
    policy = timetable.policy
    schedule = timetable.schedule
    # Nodes without a name stand for those that are created now, or when an exclusion begins.
    future = [timetable.new_node(max(now, at)) for at in (now, *(span.start for span in spans))]
    lives = [
        (claim, end)
        for claim in (*claims, *future)
        if now < (end := deadline(claim)) < timetable.calendar.end
        and any(span.start < end and span.end > claim.created for span in spans)
        and not has_short_lead(policy, schedule, claim)
    ]
    since = min((claim.created for claim, _ in lives), default=now)
    calendar = calendar_of(policy, since, schedule.stretch)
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
    """Return the time without a window and a message, if nodes must expire in that time."""
    policy = timetable.policy
    schedule = timetable.schedule
    calendar = calendar_of(
        policy, add_clamped(min(now, span.start), -HORIZON / 2), schedule.stretch
    )
    (opens, closes) = calendar.last_window(span.start)
    reopens = calendar.first_open(span.end)
    too_short = reopens - closes + policy.ready_timeout >= (schedule.expire_after or timedelta.max)
    too_late = timetable.calendar.first_open(now) >= span.end
    if reopens - opens <= schedule.period or not (too_short or too_late):
        return None
    after = max(now, span.start) if too_late else now
    doomed = sorted(c.name for c in claims if after < deadline(c) < reopens)
    subject = f"NodeClaims {format_name_list(doomed)}" if doomed else "The NodePool's nodes"
    subject += ", or the nodes that replace them," if doomed and not too_late else ""
    message = (
        f"{subject} will expire without a rotation, during the exclusion from {format_timestamp(span.start)}"
        f" to {format_timestamp(span.end)} or before the next window. Shorten or split the exclusion."
    )
    if too_short and reopens - opens < 10 * HORIZON:
        message += " " + _longer_life(timetable, calendar, span, len(claims), now)
    return (reopens - opens, message) if doomed or too_short else None


def _longer_life(
    timetable: Timetable, calendar: Calendar, span: Occurrence, nodes: int, now: datetime
) -> str:
    """Return the advice on the ``expireAfter`` with which all nodes reach a window after the exclusion."""
    schedule = timetable.schedule
    length = schedule.stretch if schedule.continuous else schedule.shortest
    # Nodes that share a workload may keep half of the lanes idle.
    windows = max(
        1, ceil(nodes / ceil(length / schedule.start_interval) / ceil(schedule.lanes / 2))
    )
    before = [
        calendar.first_open(calendar.few_left_from(span.start, n)) for n in range(windows, 0, -1)
    ]
    after = accumulate(
        before, lambda at, _: calendar.next_usable(at), initial=calendar.next_usable(span.end)
    )
    hours = (max(map(sub, after, before, strict=False)) + schedule.max_rotation_time) // _HOUR + 2
    text = f"To outlive it, nodes need an expireAfter of {hours}h"
    if (
        timetable.pool.auto_mode
        and hours * _HOUR + schedule.max_rotation_time > AUTO_MODE_MAX_LIFETIME
    ):
        return f"{text}, which EKS Auto Mode does not allow."
    text += ", and rotateAhead" if windows > 1 and not timetable.policy.rotate_ahead else ""
    text += f". Set that before {format_timestamp(before[0])}" if now < before[0] else ""
    return f"{text}."
