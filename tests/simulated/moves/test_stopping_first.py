"""A Deployment's only Pod stops first if a quota or a lock keeps a second Pod from working."""

from dataclasses import replace
from fractions import Fraction
from functools import partial

import pytest

from hooks.rotation.model.pods import Container, Pod
from hooks.rotation.move.overlap import has_room_without
from tests.support.moves.nights import (
    BAD_IMAGE,
    LAST_NIGHT,
    NEW_IMAGE,
    OPENS,
    ZERO,
    agent,
    events,
    evictions,
    hosts,
    leftovers,
    night,
    old_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    with_features,
)
from tests.support.twin import catalogue, ordinary
from tests.support.twin.apps import SMALL, App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, Arrival

pytestmark = pytest.mark.long

LOCK = Arrival("lock", ordinary.locking, ZERO)
QUOTA = Arrival("quota", ordinary.full_quota, ZERO)
WEB = service("web", 2)


def test_a_full_quota_costs_one_short_restart_in_the_first_attempt() -> None:
    run = night(QUOTA, WEB)
    assert (len(run.moves), remaining_old_nodes(run), leftovers(run)) == (1, [], [])
    assert 0 < seconds_down(run) < 60
    (message,) = run.messages("PodStopsFirst")
    assert "Deployment quota/quota will be down" in message
    assert "ResourceQuota" in message


def test_that_restart_waits_for_a_scout_which_meets_the_bad_image_first() -> None:
    run = night(QUOTA, service("single"), BAD_IMAGE)
    assert run.moves[0].returned
    assert (seconds_down(run), hosts(run, "quota")) == (0, old_nodes(run))
    assert not any(each.startswith("Deployment") for each in leftovers(run))


def test_two_restarts_take_turns_in_a_quota_that_has_room_for_one() -> None:
    def create(it: App) -> None:
        it.create("v1", "ResourceQuota", {"hard": {"pods": "3"}})
        for member in ("a", "b"):
            template = it.template(SMALL)
            template["metadata"]["labels"]["member"] = member
            it.deploy(1, template)
        it.declare(needs=2)

    run = night(Arrival("team", create, ZERO), WEB)
    assert (remaining_old_nodes(run), leftovers(run)) == ([], [])
    assert (seconds_down(run), run.messages("PodStopsFirst")) == (0, [])


def test_a_forced_pod_with_a_full_quota_leaves_no_unfinished_rollout() -> None:
    strict = Arrival("quota", lambda it: it.budget(minAvailable=1), MINUTE)
    run = night(QUOTA, strict, WEB, like=LAST_NIGHT, until=5 * HOUR)
    assert (remaining_old_nodes(run), leftovers(run)) == ([], [])
    assert 0 < seconds_down(run) < 60


def test_a_pod_stays_if_its_quota_has_no_room_even_without_it() -> None:
    def lower(it: App) -> None:
        it.api.patch("ResourceQuota", "one-pod", {"spec": {"hard": {"pods": "0"}}}, it.name)

    run = night(QUOTA, Arrival("quota", lower, 20 * MINUTE))
    assert (seconds_down(run), evictions(run), run.messages("PodStopsFirst")) == (0, [], [])


def test_a_lock_costs_one_short_restart_in_the_last_window() -> None:
    run = night(LOCK, WEB, like=LAST_NIGHT)
    assert (events(run, "MoveReturned"), remaining_old_nodes(run), leftovers(run)) == ([], [], [])
    assert 0 < seconds_down(run) < 60
    assert "last chance" in run.messages("PodStopsFirst")[0]


def test_a_lock_costs_one_short_restart_after_the_drift_deadline_and_none_before() -> None:
    like = with_features(rotateDrifted=True, drift={"deadline": "60h"})
    run = night(LOCK, WEB, NEW_IMAGE, like=like, until=3 * DAY + 3 * HOUR)
    assert [at.day - OPENS.day for at in events(run, "MoveStarted")] == [0, 1, 3]
    assert (remaining_old_nodes(run), leftovers(run)) == ([], [])
    assert 0 < seconds_down(run) < 60


def test_a_lock_on_an_untested_image_is_stopped_once_another_workload_works_there() -> None:
    run = night(LOCK, service("single"), NEW_IMAGE, like=LAST_NIGHT, until=4 * HOUR)
    assert remaining_old_nodes(run) == []
    assert seconds_down(run, "single") == 0 < seconds_down(run, "lock") < 60


@pytest.mark.parametrize(
    "arrivals",
    [
        [service("single"), BAD_IMAGE],
        [Arrival("tag", partial(catalogue.deleted_tag, repair=99 * DAY, cpu=SMALL), ZERO), WEB],
    ],
    ids=["nothing works on the image", "the replacement reports an error"],
)
def test_the_last_chance_stops_no_pod_that_may_not_start_again(arrivals: list[Arrival]) -> None:
    # The tag is deleted an hour after the workload has arrived.
    run = night(*arrivals, like=replace(LAST_NIGHT, hours=(2, 5)), until=4 * HOUR)
    assert events(run, "MoveReturned")
    assert (seconds_down(run), run.messages("PodStopsFirst")) == (0, [])


def test_a_policy_that_forces_nothing_stops_no_pod_for_a_lock() -> None:
    run = night(LOCK, WEB, like=with_features(LAST_NIGHT, safety={"onLastChance": "Expire"}))
    assert events(run, "MoveReturned")
    assert seconds_down(run) == 0


@pytest.mark.parametrize(
    ("amounts", "has_room"),
    [
        ("requested: pods=1, used: pods=3, limited: pods=3", True),
        ("requested: pods=1, used: pods=4, limited: pods=3", False),
        ("requested: requests.cpu=1, used: requests.cpu=1500m, limited: requests.cpu=2", True),
        ("requested: cpu=2, used: cpu=1500m, limited: cpu=2", False),
        ("requested: cpu=1,pods=1, used: cpu=1,pods=2, limited: cpu=1,pods=1", False),
        ("requested: limits.cpu=4, used: limits.cpu=4, limited: limits.cpu=6", True),
        ("requested: pods=one, used: pods=1, limited: pods=1", False),
        ("requested: pods=1, used: cpu=1, limited: pods=1", False),
        ("status unknown", False),
    ],
)
def test_the_quota_must_have_room_for_the_new_pod(amounts: str, *, has_room: bool) -> None:
    pod = Pod("only", containers=(Container(requests={"cpu": Fraction(1)}),))
    refusal = f'pods "only-x" is forbidden: exceeded quota: team, {amounts}'
    assert has_room_without(pod, refusal) is has_room


def test_a_move_that_the_drift_deadline_forces_ends_with_a_drain_even_after_the_window() -> None:
    like = with_features(rotateDrifted=True, drift={"deadline": "28h"})
    # The deadline passes ten minutes before the second window closes.
    image = NEW_IMAGE._replace(after=50 * MINUTE)
    closed = service("db", kind="StatefulSet", pdb={"maxUnavailable": 0})
    slow_successor = agent("15s", later="13m")
    run = night(closed, slow_successor, image, like=like, until=2 * DAY + 6 * HOUR)
    (drain,) = run.drains
    assert drain.at > OPENS + DAY + 4 * HOUR
    assert len(events(run, "RotationStarted")) == 1
    assert "db-0" in run.messages("LastChance")[0]


def test_a_pod_stays_if_a_second_quota_would_refuse_its_replacement() -> None:
    def add_quota(it: App) -> None:
        it.create("v1", "ResourceQuota", {"hard": {"requests.cpu": "100m"}}, name="too-little")

    run = night(QUOTA, Arrival("quota", add_quota, 20 * MINUTE))
    assert (seconds_down(run), evictions(run), run.messages("PodStopsFirst")) == (0, [], [])
