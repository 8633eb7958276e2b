"""The next attempt of a node, for each kind of wait. There is a window every night from 01:00 to 05:00."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.policy import Exclusion, Policy, Window
from hooks.rotation.model.records import Revision
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.urgent import UrgentRequest
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.policy.last_chance import Queued, first_forced_start, last_chances
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.policy.waits import Scope, returns_of_workloads

MINUTE, HOUR, DAY = timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)
MONDAY = datetime(2026, 12, 7, tzinfo=UTC)
NIGHTLY = (Window("UTC", frozenset(range(7)), 60, 300),)
POLICY = Policy("api", Selector(), NIGHTLY, move_first=True, rotate_drifted=True)
WITH_DEADLINE = replace(POLICY, drift_deadline=3 * DAY)
NODE = Claim("a", "u-a", MONDAY - DAY, drifted=True, drifted_at=MONDAY)
"""A node that never expires. Under ``WITH_DEADLINE``, Thursday's window is the first after its deadline."""
BAD = Revision("bad")


def opens(day: int) -> datetime:
    return MONDAY + day * DAY + HOUR


def returned(
    day: int, claim: str = "a", cause: Cause = Cause.UNKNOWN, after: timedelta = 20 * MINUTE
) -> Return:
    """Return a move in which the workload that is named after the NodeClaim has failed."""
    failures = (FailedWorkload(claim, cause),)
    return Return(claim, claim, opens(day) + after, (claim,), successor=claim, failures=failures)


def next_start(*returns: Return, policy: Policy = POLICY, claim: Claim = NODE) -> datetime:
    pool = Pool("api", returns=Returns(returns))
    timetable = Timetable(policy, pool, MONDAY)
    wait = timetable.next_attempt(claim, returns_of_workloads([pool], frozenset({"a", "shared"})))
    return timetable.calendar.first_open(max(wait.until, returns[-1].at))


def expiring(day: int) -> Claim:
    """Return the node so that its last window is that of the given day."""
    return replace(NODE, expire_after=opens(day) + 12 * HOUR - NODE.created)


def test_the_first_return_waits_for_the_next_window_and_later_ones_for_a_week() -> None:
    assert next_start(returned(0)) == opens(1)
    assert next_start(returned(0), returned(1)) == opens(8)
    assert next_start(returned(0), returned(1), returned(8, after=5 * HOUR)) == opens(15)


def test_a_workload_makes_its_other_nodes_wait_and_no_others() -> None:
    assert next_start(returned(0, "shared"), returned(1, "shared")) == opens(8)
    assert next_start(returned(0, "other"), returned(1, "other")) == returned(1).at


def test_no_wait_outlasts_the_last_window_in_which_the_back_off_applies() -> None:
    assert next_start(returned(0), returned(1), claim=expiring(4)) == opens(4)
    assert next_start(returned(0), returned(4), claim=expiring(4)) == opens(4) + 50 * MINUTE
    again = returned(4, after=HOUR)
    assert next_start(returned(4), again, claim=expiring(4)) == again.at + HOUR


def test_the_drift_deadline_gives_another_attempt_and_begins_the_count_again() -> None:
    returns = [returned(day) for day in (0, 1, 3, 4)]
    starts = [next_start(*returns[:count], policy=WITH_DEADLINE) for count in (2, 3, 4)]
    assert starts == [opens(3), opens(4), opens(11)]


def test_trouble_of_several_workloads_ends_the_window_except_for_a_node_in_its_last() -> None:
    returns = (returned(0, "b"), returned(0, "c", after=40 * MINUTE))
    assert next_start(*returns) == opens(1)
    assert next_start(*returns, claim=expiring(0)) == opens(0) + 70 * MINUTE
    assert next_start(*returns, claim=expiring(0), policy=replace(POLICY, fallback=True)) == opens(
        1
    )


AGAINST_THE_REVISION = (
    replace(returned(0, "b", Cause.REVISION), revision=BAD),
    replace(returned(0, "c", Cause.REVISION, HOUR), revision=BAD),
)


def test_a_revision_at_fault_is_tried_weekly_or_once_in_a_last_window() -> None:
    assert next_start(*AGAINST_THE_REVISION, policy=WITH_DEADLINE) == opens(7)
    assert next_start(*AGAINST_THE_REVISION, claim=expiring(4)) == opens(4)
    assert next_start(*AGAINST_THE_REVISION, claim=expiring(0)) == opens(1)
    pool = Pool("api", returns=Returns(AGAINST_THE_REVISION))
    assert Timetable(POLICY, pool, MONDAY).next_attempt(NODE).scope is Scope.REVISION


@pytest.mark.parametrize(
    ("returns", "day"),
    [
        (AGAINST_THE_REVISION, 2),
        ((returned(0), returned(1)), 2),
        ((returned(0), returned(1, cause=Cause.WORKLOAD)), 8),
        ((returned(0, "shared"), returned(1, "shared")), 8),
    ],
    ids=["revision", "own returns", "fault of the workload", "another node's returns"],
)
def test_a_successor_looks_for_a_newer_revision_if_no_node_can_show_one(
    returns: tuple[Return, ...], day: int
) -> None:
    gone = (replace(each, revision=BAD, revision_gone=opens(1) + HOUR) for each in returns)
    assert next_start(*gone) == opens(day)


def test_in_a_last_window_it_looks_after_each_back_off_unless_a_fallback_could_start() -> None:
    gone = [replace(each, revision_gone=opens(0) + 2 * HOUR) for each in AGAINST_THE_REVISION]
    assert next_start(*gone, claim=expiring(0)) == opens(0) + 150 * MINUTE
    assert next_start(*gone, claim=expiring(1)) == opens(1)
    too_late = replace(NODE, expire_after=opens(0) + 3 * HOUR - NODE.created)
    assert next_start(*gone, claim=too_late) == opens(1)
    assert next_start(*gone, claim=expiring(0), policy=replace(POLICY, fallback=True)) == opens(1)


def test_a_superseded_return_causes_no_wait() -> None:
    returns = (replace(returned(day), superseded=True) for day in (0, 1))
    assert next_start(*returns) == returned(1).at


def last_chance(claim: Claim, now: datetime, allowed: datetime = ALWAYS) -> datetime:
    first = first_forced_start(WITH_DEADLINE, claim, allowed, now)
    return last_chances(WITH_DEADLINE, [Queued(claim, not_before=first)], now).get("a", NEVER)


def test_every_window_after_the_drift_deadline_is_a_last_chance_even_without_an_expiry() -> None:
    assert opens(3) <= last_chance(NODE, MONDAY) < opens(3) + 4 * HOUR
    assert opens(9) <= last_chance(NODE, opens(8) + 6 * HOUR) < opens(9) + 4 * HOUR
    assert opens(2) <= last_chance(expiring(2), MONDAY) < opens(2) + 4 * HOUR


def test_the_drift_deadline_forces_only_what_is_lasting_and_only_drifted_nodes() -> None:
    assert opens(6) <= last_chance(NODE, MONDAY, MONDAY + 6 * DAY) < opens(6) + 4 * HOUR
    assert last_chance(NODE, MONDAY, NEVER) == NEVER
    assert last_chance(replace(NODE, drifted=False, drifted_at=NEVER), MONDAY) == NEVER
    assert last_chances(WITH_DEADLINE, [Queued(NODE, blocked=False)], opens(5)) == {}


@pytest.mark.parametrize(
    ("asked", "counts"), [(-HOUR, True), (HOUR, False)], ids=["before", "after"]
)
def test_a_request_counts_as_the_window_only_of_a_later_return(
    asked: timedelta, *, counts: bool
) -> None:
    entry = returned(0, after=19 * HOUR)
    request = UrgentRequest(entry.at + asked, entry.at + asked + 8 * HOUR, frozenset({"a"}))
    timetable = Timetable(
        POLICY, Pool("api", returns=Returns((entry,)), rotate_now=request), entry.at + HOUR
    )
    until = timetable.next_attempt(NODE).until
    assert (until >= request.until) is counts


def retry_after(failed: timedelta, count: int, policy: Policy = POLICY) -> timedelta:
    """Return the wait after the ``count``-th failure, which is ``failed`` after Monday's window opens."""
    at = opens(0) + failed
    claim = replace(NODE, state=ClaimState.FAILED, failed_at=at, retry_count=count)
    return Timetable(policy, Pool("api"), MONDAY).next_attempt(claim).until - at


@pytest.mark.parametrize(
    ("failed", "count", "wait"),
    [
        pytest.param(15, 3, 120, id="the whole back-off fits"),
        pytest.param(15, 1, 30, id="a longer one would fit too"),
        pytest.param(15, 4, 120, id="half of it fits"),
        pytest.param(135, 3, 60, id="the third failure of a window"),
        pytest.param(120, 3, 60, id="no attempt starts as the window closes"),
        pytest.param(209, 9, 30, id="only retryBackoff fits"),
        pytest.param(210, 3, 120, id="not even retryBackoff fits"),
        pytest.param(245, 4, 240, id="the attempt has outlasted the window"),
        pytest.param(-45, 4, 240, id="the failure was before the window"),
    ],
)
def test_a_back_off_is_halved_until_the_retry_is_in_the_window_of_the_failure(
    failed: int, count: int, wait: int
) -> None:
    assert retry_after(failed * MINUTE, count) == wait * MINUTE


def test_an_exclusion_ends_the_window_in_which_a_retry_must_start() -> None:
    policy = replace(POLICY, exclusions=(Exclusion(opens(0) + HOUR, opens(1)),))
    assert retry_after(15 * MINUTE, 3, policy) == 30 * MINUTE


def test_windows_that_never_close_shorten_no_back_off() -> None:
    policy = replace(POLICY, windows=(Window("UTC", frozenset(range(7)), 0, 1440),))
    assert retry_after(22 * HOUR, 4, policy) == 4 * HOUR
