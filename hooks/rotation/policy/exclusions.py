"""Warns when a policy's exclusions leave nodes too few maintenance windows in which to be rotated.

An exclusion is a period in which no rotation is allowed to start. Each node should get
``minRotationChances`` windows between its creation and its expiry.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta

from hooks.rotation.model.codes import Code, Finding, warning
from hooks.rotation.model.durations import add_clamped, format_human_duration, format_timestamp
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.chances import (
    Chances,
    merge_exclusions,
    time_outside_exclusions,
    usable_windows,
)
from hooks.rotation.policy.schedule import Schedule, duration_or_none, max_rotation_time
from hooks.rotation.policy.windows import HORIZON, Occurrence


@dataclass(frozen=True, slots=True)
class _Lifespan:
    """The period from a node's creation to its expiry."""

    begin: datetime
    end: datetime
    # The longest that the node's rotation can take.
    max_duration: timedelta
    # The NodeClaim's name. Empty for a hypothetical node that does not exist yet.
    name: str = ""


# Exclusions need a separate check because the age at which nodes are rotated ignores exclusions. That age
# is derived from the longest time between two windows. If exclusions counted toward that time, a single
# holiday could make the age negative for the whole year.
def exclusion_findings(
    policy: Policy, pool: Pool, claims: tuple[Claim, ...], schedule: Schedule, now: datetime
) -> Iterator[Finding]:
    """Yield a warning if the policy's no-rotation periods (``exclusions``) leave a node too few windows."""
    upcoming = tuple(span for span in merge_exclusions(policy.exclusions) if span.end > now)
    if not upcoming:
        return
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
    """Yield the period from creation to expiry of each existing NodeClaim.

    Skip NodeClaims that are being deleted, never expire, or expire too soon to be guaranteed
    ``minRotationChances`` maintenance windows.
    """
    for claim in claims:
        lifetime = duration_or_none(claim.expire_after)
        max_duration = max_rotation_time(policy, claim.termination_grace_period)
        # A NodeClaim whose own expireAfter is too short gets a ShortLead warning anyway.
        if claim.deleting or lifetime is None or lifetime <= schedule.window_lead + max_duration:
            continue
        yield _Lifespan(
            claim.created, add_clamped(claim.created, lifetime), max_duration, claim.name
        )


def _future_lifespans(
    policy: Policy, pool: Pool, upcoming: tuple[Occurrence, ...], now: datetime
) -> Iterator[_Lifespan]:
    """Yield the period from creation to expiry of sample nodes that the NodePool might create from now on.

    One sample is created now, and one at the start of each ``upcoming`` no-rotation period in the next 54
    weeks. Yield nothing if the NodePool's nodes never expire.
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
    """Return the number of maintenance windows in which a node can be rotated before the node expires."""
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
        f"The policy's exclusions leave {subject} with fewer usable maintenance windows than "
        f"minRotationChances ({policy.chances}) requires. At worst, a node that lives "
        f"from {format_timestamp(worst.begin)} to {format_timestamp(worst.end)} has {fewest} "
        "usable window(s). Shorten the exclusions, open a window between "
        f"them, or raise expireAfter (now {format_human_duration(worst.end - worst.begin)})."
    )
