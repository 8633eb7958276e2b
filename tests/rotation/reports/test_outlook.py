"""What is in the way of rotations, as a request and a status tell it, and when they are done."""

from __future__ import annotations

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from fractions import Fraction
from typing import Any

import pytest

from hooks.rotation.model.objects import (
    BrokenPolicy,
    Claim,
    Exclusion,
    Malformed,
    Node,
    Observation,
    Policy,
    Pool,
    Selector,
    Window,
)
from hooks.rotation.reports.outlook import Outlook, outlook
from hooks.rotation.reports.status import status_of

NOW = datetime(2026, 12, 1, tzinfo=UTC)
DAY, MINUTE = timedelta(days=1), timedelta(minutes=1)
# Each night from 02:00 to 03:00. A rotation takes 15 minutes, and one starts at :00, :25 and :50.
POLICY = Policy("nightly", Selector(), (Window("UTC", frozenset(range(7)), 120, 180),))
POOL = Pool("api", expire_after=30 * DAY)
CLAIMS = tuple(
    Claim(name, name, NOW - DAY, ready=True, node_name=name, expire_after=30 * DAY)
    for name in "abcd"
)
SEEN = Observation(NOW, POOL, (POLICY,), CLAIMS)


def _pool(**changes: Any) -> Observation:
    return replace(SEEN, pool=replace(POOL, **changes))


def _policy(**changes: Any) -> Observation:
    return replace(SEEN, policies=(replace(POLICY, **changes),))


def _first(**changes: Any) -> Observation:
    return replace(SEEN, claims=(replace(CLAIMS[0], **changes), *CLAIMS[1:]))


@pytest.mark.parametrize(
    ("seen", "asked", "end", "obstacles"),
    [
        (SEEN, "d", "01T02:15", 0),
        (SEEN, "abc", "01T03:05", 0),
        (_policy(parallelism=3, rotate_drifted=True), "abcd", "01T02:40", 0),
        (SEEN, "abcd", "02T02:15", 0),
        (replace(SEEN, now=NOW + 150 * MINUTE), "ab", "01T03:10", 0),
        (_first(created=NOW - 29 * DAY), "d", "01T02:40", 0),
        (_pool(last_rotation_at=NOW + 120 * MINUTE), "a", "01T02:25", 0),
        (_pool(freeze=NOW + 2 * DAY), "a", "03T02:15", 1),
        (_policy(exclusions=(Exclusion(NOW, NOW + 150 * MINUTE),)), "a", "01T02:45", 1),
    ],
)
def test_by_when(seen: Observation, asked: str, end: str, obstacles: int) -> None:
    ahead = outlook(seen, set(asked))
    assert ahead.done_by == datetime.fromisoformat(f"2026-12-{end}Z")
    assert len(ahead.obstacles) == obstacles


@pytest.mark.parametrize(
    ("seen", "says"),
    [
        (replace(SEEN, policies=()), "no policy selects"),
        (replace(SEEN, policies=(POLICY, replace(POLICY, name="other"))), "nightly and other"),
        (replace(SEEN, policies=(BrokenPolicy("bad", (), Selector()),)), "bad is invalid"),
        (replace(SEEN, suspended=True), "NODEROTATION_SUSPEND"),
        (replace(SEEN, nodes=(Node("a", do_not_disrupt="true"),)), "on the Node: a"),
        (replace(_policy(fallback=True), pool=replace(POOL, static=True)), "before its deadline"),
        (_policy(suspend=True), "nightly is suspended"),
        (_policy(dry_run=True), "nightly is a dry run"),
        (_pool(freeze=Malformed("true")), "freeze 'true' can't be read"),
        (_pool(freeze=NOW.replace(year=9999)), "in the coming year"),
        (_pool(expire_after=DAY), "raise expireAfter"),
        (_pool(static=True), "can't surge"),
        (_pool(limits={"cpu": Fraction(0)}), "raise spec.limits"),
        (_first(ready=False), "not Ready: a"),
    ],
)
def test_no_end_is_promised_while_something_is_in_the_way(seen: Observation, says: str) -> None:
    ahead = outlook(seen, {"a", "b"})
    assert ahead.done_by is None
    assert says in ahead.obstacles[-1]


def test_nothing_was_asked_for() -> None:
    assert outlook(SEEN, ()) == Outlook()


@pytest.mark.parametrize(
    ("seen", "word", "says"),
    [
        (replace(SEEN, suspended=True), "NODEROTATION_SUSPEND", "hook server is suspended"),
        (_pool(freeze=NOW + DAY), "freeze", "api: it is frozen until 2026-12-02T00:00:00Z"),
        (_pool(freeze=Malformed("true")), "freeze", "'true' can't be read"),
        (_pool(last_failure_at=Malformed("")), "last-failure-at", "'' can't be read"),
        (_pool(not_ready="no subnets"), "notReady", "no subnets"),
        (_pool(deleting=True), "deletion", "being deleted"),
    ],
)
def test_the_status_shows_a_hold(seen: Observation, word: str, says: str) -> None:
    status = status_of(POLICY, (POLICY,), (seen.pool,), None, NOW, suspended=seen.suspended)
    assert (status.held_by, status.ready.status) == ((word,), "True")
    assert says in status.ready.message


def test_the_status_is_made_anew_when_a_freeze_ends() -> None:
    pools = (replace(POOL, freeze=NOW + MINUTE),)
    assert status_of(POLICY, (POLICY,), pools, None, NOW).look_again == MINUTE
    assert status_of(POLICY, (POLICY,), pools, None, NOW + MINUTE).held_by == ()


def test_nodes_that_did_not_join_hold_only_what_has_no_successor() -> None:
    pools, recreate = (replace(POOL, not_registering="none joins"),), replace(POLICY, recreate=True)
    assert status_of(POLICY, (POLICY,), pools, None, NOW).held_by == ()
    assert status_of(recreate, (recreate,), pools, None, NOW).held_by == ("notReady",)
