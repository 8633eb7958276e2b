"""Builds windows, exclusions and NodeClaims, for the tests of when a node is due."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.parsed import ParsedDuration
from hooks.rotation.model.policy import Exclusion, Policy, Window
from hooks.rotation.model.selectors import Selector


def utc(text: str) -> datetime:
    return datetime.fromisoformat(text).replace(tzinfo=UTC)


def span(days: float = 0, **parts: float) -> timedelta:
    return timedelta(days=days, **parts)


def exclude(*spans: tuple[str, str]) -> tuple[Exclusion, ...]:
    return tuple(Exclusion(utc(start), utc(end)) for start, end in spans)


BORN = utc("2026-11-29T00:00")
POOL = Pool("api", expire_after=span(14), termination_grace_period=span(hours=1))
WORKED = Policy("api", Selector(), (Window("Asia/Tokyo", frozenset({2, 5}), 120, 360),))
SATURDAYS = Policy("p", Selector(), (Window("UTC", frozenset({5}), 120, 360),))
"""02:00-06:00 on 5, 12, 19 and 26 December 2026, among others."""
ALWAYS = replace(WORKED, windows=(Window("UTC", frozenset(range(7)), 0, 1440),))


def claim(
    name: str = "c",
    expire_after: ParsedDuration = POOL.expire_after,
    grace: ParsedDuration = POOL.termination_grace_period,
    created: datetime = BORN,
    *,
    requested: bool = False,
) -> Claim:
    return Claim(
        name,
        name,
        created,
        expire_after=expire_after,
        termination_grace_period=grace,
        due_requested=requested,
    )
