"""Tests what ``rotate --now`` overrides, and what it does not."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks import names
from hooks.protocol.records import parse_record
from hooks.protocol.stored import parse_stored
from hooks.rotation.checks.may_start.start import POOL_CHECKS, claim_blocker, first_blocker
from hooks.rotation.checks.may_write.guards import cancellation, may_delete_without_successor
from hooks.rotation.context import View, situation_of
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Revision
from hooks.rotation.model.trial import Halt, Trial
from hooks.rotation.model.urgent import UrgentRequest
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.reports.held_by import pool_held_by
from hooks.rotation.reports.invalid_state import report_invalid_annotations
from hooks.rotation.state.records import to_annotation
from hooks.rotation.trust.returns import review_returns
from hooks.rotation.upkeep.urgent import review_urgent_request
from tests.support.objects.lanes import with_lane
from tests.support.rotation.blocked_starts import (
    HOUR,
    MORNING,
    NOW,
    OLD,
    POLICY,
    POOL,
    SHUT,
    Change,
)
from tests.support.rotation.health_objects import reader_of
from tests.support.rotation.observations import observed

CLOSED = replace(POLICY, windows=(MORNING,))
REQUEST = UrgentRequest(NOW - 2 * HOUR, NOW + HOUR, frozenset({"old"}))
EXPIRED = replace(REQUEST, until=NOW)
URGENT = replace(POOL, rotate_now=REQUEST)
GOOD, BAD = Revision("good"), Revision("bad")
HALT = Halt(1, NOW, Trial(NOW - 9 * HOUR, GOOD, BAD), claim="gone")
HALTED = replace(URGENT, halt=HALT)
FAULTY = replace(OLD, revision=BAD, drifted=True)


def obs_of(pool: Pool, claim: Claim = OLD) -> Observation:
    return observed(NOW, pool, (CLOSED,), (claim,))


def why_not(obs: Observation) -> Reason | None:
    situation = View(obs, reader_of()).situation
    assert situation is not None
    blocker = first_blocker(situation, POOL_CHECKS) or claim_blocker(situation, obs.claims[0])
    return None if blocker is None else blocker.reason


def test_only_the_requested_nodes_need_no_window() -> None:
    assert why_not(obs_of(URGENT)) is None
    assert why_not(obs_of(URGENT, replace(OLD, name="other"))) is Reason.OUTSIDE_WINDOW


def test_only_a_rotation_in_progress_gets_an_hour_beyond_the_request() -> None:
    waiting = replace(POOL, rotate_now=EXPIRED)
    rotating = with_lane(waiting, anchor="old")
    assert waiting.is_urgent("old", NOW - HOUR)
    assert not waiting.is_urgent("old", NOW)
    assert rotating.is_urgent("old", NOW + HOUR / 2)
    assert not rotating.is_urgent("old", NOW + HOUR)


@pytest.mark.parametrize(("reason", "shut"), [e for e in SHUT if e[0] is not Reason.OUTSIDE_WINDOW])
def test_every_other_check_of_the_nodepool_still_applies(reason: Reason, shut: Change) -> None:
    assert why_not(shut(obs_of(URGENT))) is reason


@pytest.mark.parametrize(
    "request_",
    [
        EXPIRED,
        replace(REQUEST, until=NOW + 23 * HOUR),
        replace(REQUEST, since=NOW + HOUR, until=NOW + 2 * HOUR),
    ],
    ids=["expired", "too long", "in the future"],
)
def test_a_bad_request_opens_no_window_and_is_reported_and_removed(request_: UrgentRequest) -> None:
    obs = obs_of(replace(POOL, rotate_now=request_))
    assert why_not(obs) is Reason.OUTSIDE_WINDOW
    upkeep = review_urgent_request(obs)
    assert upkeep.annotations == {names.ROTATE_NOW: None}
    assert [event.reason for event in upkeep.events] == [names.ROTATE_NOW_ENDED]


@pytest.mark.parametrize(
    "text",
    [
        "true",
        "{}",
        '{"since":"2026-11-29T19:00:00","until":"2026-11-29T21:00:00","claims":["old"]}',
    ],
)
def test_an_invalid_request_opens_no_window_and_is_reported(text: str) -> None:
    assert parse_record(UrgentRequest, text) == Malformed(text)
    obs = obs_of(replace(POOL, **parse_stored(Pool, {names.ROTATE_NOW: text})))
    assert why_not(obs) is Reason.OUTSIDE_WINDOW
    assert names.ROTATE_NOW in report_invalid_annotations(obs).events[0].note


def test_the_stored_request_is_sorted_and_can_be_read_again() -> None:
    request = replace(REQUEST, claims=frozenset("cab"))
    assert to_annotation(request).endswith('"claims":["a","b","c"]}')
    assert parse_record(UrgentRequest, to_annotation(request)) == request


def test_a_request_stays_until_its_nodes_are_gone_or_its_last_rotation_has_ended() -> None:
    assert not review_urgent_request(obs_of(URGENT)).annotations
    rotating = with_lane(replace(POOL, rotate_now=EXPIRED), anchor="old")
    assert not review_urgent_request(obs_of(rotating)).annotations
    assert rotating.is_urgent("old", NOW + timedelta(minutes=59))
    done = review_urgent_request(obs_of(URGENT, replace(OLD, name="new")))
    assert (done.annotations, done.events) == ({names.ROTATE_NOW: None}, ())


@pytest.mark.parametrize(
    ("pool", "claim", "is_rotated"),
    [
        (HALTED, FAULTY, True),
        (HALTED, replace(FAULTY, revision=Revision("bad-arm"), created=NOW - HOUR), True),
        (HALTED, replace(FAULTY, drifted=False), False),
        (HALTED, replace(FAULTY, revision=GOOD), False),
        (HALTED, replace(FAULTY, name="other"), False),
        (
            replace(HALTED, rotate_now=replace(REQUEST, claims=frozenset({"old", "gone"}))),
            FAULTY,
            False,
        ),
        (replace(HALTED, halt=replace(HALT, trial=replace(HALT.trial, old=BAD))), FAULTY, False),
    ],
    ids=[
        "faulty",
        "launched since",
        "not pinned yet",
        "good node before the pin",
        "not requested",
        "the rollback has failed too",
        "no change of the revision",
    ],
)
def test_during_a_halt_only_drifted_nodes_of_the_failed_revision_are_replaced(
    pool: Pool, claim: Claim, is_rotated: bool
) -> None:
    expected = None if is_rotated else Reason.HALTED
    assert why_not(obs_of(pool, claim)) is expected
    rotating = situation_of(obs_of(with_lane(pool, anchor=claim.name), claim), CLOSED)
    assert cancellation(rotating, claim) is expected
    assert "halted" in [each.word for each in pool_held_by(pool, CLOSED, NOW)]


def test_a_delete_without_a_successor_needs_the_request_until_the_end() -> None:
    recreate = replace(CLOSED, recreate=True, fallback=False)
    for pool, allowed in ((URGENT, True), (POOL, False)):
        situation = situation_of(obs_of(with_lane(pool, anchor="old")), recreate)
        assert may_delete_without_successor(situation, OLD) is allowed


def with_returns(claim: Claim, *returns: Return) -> Observation:
    pool = replace(URGENT, returns=Returns(returns))
    kept = replace(OLD, name="zz-kept", uid="u-kept", revision=GOOD)
    return observed(NOW, pool, (replace(CLOSED, move_first=True),), (claim, kept))


def test_a_return_is_not_repeated_during_the_request() -> None:
    failure = FailedWorkload("web", points_to=Cause.WORKLOAD)
    went_back = Return("old", "node-old", NOW - HOUR, ("web",), failures=(failure,))
    assert why_not(with_returns(OLD, went_back)) is Reason.WAITING_AFTER_RETURN


def test_a_request_gives_a_lock_a_second_attempt_once_another_node_has_been_rotated() -> None:
    failure = FailedWorkload("db", may_lack_a_lock=True)
    lock = Return("old", "node-old", NOW - HOUR, failures=(failure,))
    pool = replace(URGENT, returns=Returns((lock,)))

    def is_tried_again(each: Pool) -> bool:
        return Timetable(replace(CLOSED, move_first=True), each, NOW).next_attempt(OLD).until <= NOW

    assert not is_tried_again(pool)
    proven = with_lane(pool, last_rotation_at=NOW - HOUR / 2)
    assert is_tried_again(proven)
    crash = replace(lock, failures=(FailedWorkload("db"),))
    assert not is_tried_again(replace(proven, returns=Returns((crash,))))


def test_returns_that_blame_the_revision_do_not_block_its_rollback() -> None:
    failures = tuple(FailedWorkload(name, points_to=Cause.REVISION) for name in "ab")
    went_back = Return("zz-kept", "node", NOW - HOUR, ("a", "b"), failures=failures, revision=BAD)
    assert (
        why_not(with_returns(replace(FAULTY, drifted=False), went_back)) is Reason.REPEATED_RETURNS
    )
    pinned = View(with_returns(FAULTY, went_back), reader_of())
    stored = parse_record(Returns, review_returns(pinned).annotations[names.RETURNS])
    assert (
        why_not(with_returns(FAULTY, *stored.moves if isinstance(stored, Returns) else ())) is None
    )
