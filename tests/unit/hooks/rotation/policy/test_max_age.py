"""When ``maxAge`` makes a node due, and what it leaves as it is."""

from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.last_chance import Queued, last_chances
from hooks.rotation.policy.schedule import compute_schedule, overdue_from
from hooks.rotation.policy.timetable import Timetable
from tests.support.rotation.timetables import ALWAYS, POOL, SATURDAYS, claim, exclude, span, utc

BORN = utc("2026-11-30T12:00")
NIGHTLY = replace(SATURDAYS, windows=(replace(SATURDAYS.windows[0], days=frozenset(range(7))),))


def planned(policy: Policy, life: timedelta | None, born: datetime = BORN) -> datetime:
    timetable = Timetable(policy, replace(POOL, expire_after=life), born)
    return timetable.planned_start(claim(expire_after=life, created=born), born)


@pytest.mark.parametrize("by_calendar", [True, False])
@pytest.mark.parametrize("life", [span(17), span(5000), None])
def test_a_node_is_due_in_its_last_window_before_max_age(
    life: timedelta | None, by_calendar: bool
) -> None:
    policy = replace(NIGHTLY, max_age=span(10), by_calendar=by_calendar)
    assert planned(policy, life) == utc("2026-12-10T02:00")


@pytest.mark.parametrize("max_age", [span(10), span(10, hours=3), span(11), span(12)])
def test_the_expiry_can_make_a_node_due_earlier(max_age: timedelta) -> None:
    policy = replace(NIGHTLY, by_calendar=True, chances=3)
    assert planned(replace(policy, max_age=max_age), span(11)) == planned(policy, span(11))


def test_an_exclusion_moves_the_last_window_forward() -> None:
    excluded = exclude(("2026-12-08T00:00", "2026-12-12T00:00"))
    policy = replace(NIGHTLY, max_age=span(10), exclusions=excluded)
    assert planned(policy, None) == utc("2026-12-07T02:00")


def test_windows_that_never_close_leave_time_for_the_longest_rotation() -> None:
    left = BORN + span(10) - planned(replace(ALWAYS, max_age=span(10)), None)
    assert span(hours=2) < left < span(hours=4)


@pytest.mark.parametrize("max_age", [span(seconds=1), span(3), span(7)])
def test_a_max_age_below_the_gap_costs_one_rotation_in_each_window(max_age: timedelta) -> None:
    policy = replace(SATURDAYS, max_age=max_age)
    assert planned(policy, None, utc("2026-12-05T02:05")) == utc("2026-12-12T02:00")


def test_a_max_age_beyond_the_calendar_is_estimated() -> None:
    timetable = Timetable(replace(NIGHTLY, max_age=span(4000)), POOL, BORN)
    assert (
        BORN + span(3998) < timetable.due_at(claim(expire_after=None, created=BORN), BORN) < NEVER
    )


def test_max_age_neither_causes_nor_moves_a_last_chance() -> None:
    policy = replace(NIGHTLY, max_age=span(3))
    queue = [Queued(claim("a", span(10), created=BORN)), Queued(claim("b", None, created=BORN))]
    now = BORN + span(5)
    assert overdue_from(policy, queue[0].claim) < now
    assert last_chances(policy, queue, now) == last_chances(NIGHTLY, queue, now)


@pytest.mark.parametrize(
    ("max_age", "life", "due_age", "chances"),
    [
        (span(7), span(14), span(5, hours=22, minutes=43), 8),
        (span(7), None, span(5, hours=22, minutes=43), None),
        (span(hours=1), span(3), span(0), 2),
        (span(14), span(14), span(11, hours=22, minutes=43), 2),
    ],
)
def test_the_schedule_states_the_earlier_age(
    max_age: timedelta, life: timedelta | None, due_age: timedelta, chances: int | None
) -> None:
    policy = replace(NIGHTLY, max_age=max_age, by_calendar=True)
    schedule = compute_schedule(policy, replace(POOL, expire_after=life), BORN)
    assert (schedule.due_age, schedule.chances) == (due_age, chances)


@pytest.mark.parametrize(
    ("life", "max_age", "day"),
    [
        pytest.param(span(30), None, "2026-12-24", id="a week"),
        pytest.param(span(12), None, "2026-12-10", id="a quarter of a short life"),
        pytest.param(span(30), span(40), "2026-12-24", id="a maxAge without effect"),
        pytest.param(span(30), span(30), "2026-12-29", id="none by choice"),
    ],
)
def test_the_reserve_comes_from_before_the_expiry(
    life: timedelta, max_age: timedelta | None, day: str
) -> None:
    policy = replace(NIGHTLY, by_calendar=True, max_age=max_age)
    assert planned(policy, life) == utc(f"{day}T02:00")
