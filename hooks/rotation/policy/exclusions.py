"""Warns when a policy's exclusions leave nodes too few maintenance windows in which to be rotated.

An exclusion is a period in which no rotation may start. Each node should get ``minRotationChances``
windows between its creation and its expiry.

Exclusions get this separate check because the age at which nodes are rotated ignores them. That age is
derived from the longest time between two windows. If exclusions counted toward that time, a single
holiday could make the age negative for the whole year.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta

from hooks.rotation.model.codes import Code, Finding, warning
from hooks.rotation.model.durations import add_clamped, format_human_duration, format_timestamp
from hooks.rotation.model.objects import Claim, Policy, Pool
from hooks.rotation.policy.chances import (
    Chances,
    merge_exclusions,
    time_outside_exclusions,
    usable_windows,
)
from hooks.rotation.policy.feasibility import format_name_list
from hooks.rotation.policy.schedule import Schedule, duration_or_none, max_rotation_time
from hooks.rotation.policy.windows import HORIZON, Occurrence


@dataclass(frozen=True, slots=True)
class _Lifespan:
    """The time from a node's creation to its expiry.

    ``max_duration`` is the longest that the node's rotation can take. ``name`` is the NodeClaim's name,
    and is empty for a hypothetical node that does not exist yet.
    """

    begin: datetime
    end: datetime
    max_duration: timedelta
    name: str = ""


def exclusion_findings(
    policy: Policy, pool: Pool, claims: tuple[Claim, ...], schedule: Schedule, now: datetime
) -> Iterator[Finding]:
    """Yield a warning if exclusions leave a node fewer than ``minRotationChances`` maintenance windows.

    The check covers the existing NodeClaims, a hypothetical node created now, and a hypothetical node
    created at the start of each upcoming exclusion.
    """
    upcoming = tuple(span for span in merge_exclusions(policy.exclusions) if span.end > now)
    lifespans = [
        lifespan
        for lifespan in (
            *_existing_lifespans(policy, claims, schedule),
            *_future_lifespans(policy, pool, upcoming, now),
        )
        if lifespan.end > now
        and any(span.start < lifespan.end and span.end > lifespan.begin for span in upcoming)
    ]
    if not lifespans:
        return
    timeline = usable_windows(
        policy,
        min(lifespan.begin for lifespan in lifespans),
        max(lifespan.end for lifespan in lifespans),
    )
    affected = [
        (count, lifespan)
        for lifespan in lifespans
        if (count := _count_chances(policy, schedule, timeline, lifespan)) < policy.chances
    ]
    if affected:
        yield warning(Code.EXCLUSION_SHORTENS_LEAD, _message(policy, affected))


def _existing_lifespans(
    policy: Policy, claims: tuple[Claim, ...], schedule: Schedule
) -> Iterator[_Lifespan]:
    """Yield the creation and expiry times of the existing NodeClaims, to check them against exclusions.

    An exclusion is a period in which no rotation may start. NodeClaims that are being deleted or never
    expire are skipped. So are those that expire too early even without exclusions, because they get a
    different warning.
    """
    for claim in claims:
        lifetime = duration_or_none(claim.expire_after)
        max_duration = max_rotation_time(policy, claim.termination_grace_period)
        # A NodeClaim whose own expireAfter is too short gets a ShortLead warning, with or without
        # exclusions.
        if claim.deleting or lifetime is None or lifetime <= schedule.window_lead + max_duration:
            continue
        yield _Lifespan(
            claim.created, add_clamped(claim.created, lifetime), max_duration, claim.name
        )


def _future_lifespans(
    policy: Policy, pool: Pool, upcoming: tuple[Occurrence, ...], now: datetime
) -> Iterator[_Lifespan]:
    """Yield the creation and expiry times of hypothetical new nodes, to check them against exclusions.

    ``upcoming`` holds the exclusions, which are periods in which no rotation may start. One node is
    assumed to be created now, and one at the start of each exclusion in the next 54 weeks. Yield
    nothing if the NodePool's nodes never expire.
    """
    lifetime = duration_or_none(pool.expire_after)
    if lifetime is None:
        return
    max_duration = max_rotation_time(policy, pool.termination_grace_period)
    for begin in (now, *(span.start for span in upcoming)):
        if now <= begin <= now + HORIZON:
            yield _Lifespan(begin, add_clamped(begin, lifetime), max_duration)


def _count_chances(
    policy: Policy, schedule: Schedule, timeline: Chances, lifespan: _Lifespan
) -> int:
    """Return how many maintenance windows let a rotation start early enough to end before expiry."""
    latest_start = add_clamped(lifespan.end, -lifespan.max_duration)
    if schedule.continuous:
        return (
            time_outside_exclusions(policy.exclusions, lifespan.begin, latest_start)
            // lifespan.max_duration
        )
    return timeline.count(lifespan.begin, latest_start)


def _message(policy: Policy, affected: list[tuple[int, _Lifespan]]) -> str:
    fewest, worst = min(affected, key=lambda entry: (entry[0], entry[1].begin, entry[1].name))
    claim_names = sorted(entry.name for _, entry in affected if entry.name)
    subject = f"NodeClaims {format_name_list(claim_names)}" if claim_names else "new nodes"
    return (
        f"exclusions leave {subject} fewer than K = {policy.chances} chances; worst, a node of "
        f"{format_timestamp(worst.begin)} with deadline {format_timestamp(worst.end)} gets {fewest}: shorten "
        f"the exclusions, open a window between them, or raise expireAfter "
        f"({format_human_duration(worst.end - worst.begin)})"
    )
