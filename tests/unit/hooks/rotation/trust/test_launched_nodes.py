"""Tests the verdict on nodes that Karpenter has launched by itself. The old nodes are the control group."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from hooks.rotation.context import View
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Controller, Pod
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import FailedRotations
from hooks.rotation.model.urgent import Eviction
from hooks.rotation.trust.verify.review import Review
from hooks.rotation.trust.watch import WatchReview, review_watch
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, app, claim
from tests.support.rotation.moved import NO_REGISTRY, REJECTED
from tests.support.rotation.repair_objects import (
    BAD,
    DB,
    GOOD,
    HOUR,
    OLD,
    POLICY,
    POOL,
    evicted,
    healthy,
    stillborn,
    stopped,
    view_of,
)

LAUNCH = NOW - 17 * MINUTE
LAUNCHED = [claim(name, LAUNCH, revision=BAD) for name in ("a", "b")]
CLAIMS = (OLD, *LAUNCHED)
IDLE = Decision(Step.IDLE, Reason.OUTSIDE_WINDOW)


def scaled_up(name: str, node: str, **changes: Any) -> Pod:
    """Return a Pod that has caused the launch of its node, and has never been Ready there."""
    return stillborn(name, 17 * MINUTE + timedelta(seconds=1), node, **changes)


def works(*apps: str) -> list[Pod]:
    return [healthy(f"{name}-{n}", "old") for name in apps for n in (0, 1)]


FAILING = (*works("db"), scaled_up("db-2", "a"), scaled_up("db-3", "b"))


def review(pods: Sequence[Pod], claims: Sequence[Claim] = CLAIMS, **world: Any) -> WatchReview:
    return review_watch(view_of(pods, claims=claims, **world), POLICY, IDLE, Review(), ())


def halt(pods: Sequence[Pod], **world: Any) -> FailedRotations | None:
    return review(pods, **world).halt


def test_a_version_that_fails_on_two_new_nodes_and_works_on_an_old_one_halts() -> None:
    found = halt(FAILING)
    assert found is not None
    assert (found.move.claim, found.move.old, found.move.new) == ("", GOOD, BAD)
    # The halt lasts until the Pods of the scale-up work too.
    assert [each.ready for each in found.move.workloads] == [4]
    assert not found.during_soak


def test_two_workloads_on_one_new_node_halt_and_one_is_a_warning() -> None:
    pods = [*works("db", "web"), scaled_up("db-2", "a")]
    assert [each.reason for each in review(pods).upkeep.events] == [Reason.MOVED_PODS_FAILING]
    assert halt(pods) is None
    assert halt([*pods, scaled_up("web-2", "a")])


RELEASE = {"app": "db", "controller-revision-hash": "2"}


@pytest.mark.parametrize(
    "pods",
    [
        pytest.param(FAILING[2:], id="nothing works on an old node"),
        pytest.param([*FAILING, stopped("db-4", 10 * MINUTE, "old", problem=REJECTED)], id="old"),
        pytest.param(
            [*works("db"), *(replace(each, labels=RELEASE) for each in FAILING[2:])], id="a release"
        ),
        pytest.param(FAILING[1:], id="only the leader is Ready"),
        pytest.param(
            [*FAILING, *(healthy(f"db-{n}", "a", 16 * MINUTE) for n in (4, 5))],
            id="as many Pods work there",
        ),
        pytest.param(
            [replace(FAILING[0], ready_since=NOW - 9 * HOUR), *FAILING[1:]], id="a slow start"
        ),
    ],
)
def test_a_workloads_own_trouble_is_no_witness(pods: Sequence[Pod]) -> None:
    assert review(pods) == WatchReview(POOL.watch)


@pytest.mark.parametrize(("minutes", "halts"), [(29, False), (30, True)])
def test_a_registry_gets_twice_the_time_to_come_back(minutes: int, halts: bool) -> None:
    waiting = {"phase": "Pending", "problem": NO_REGISTRY}
    pods = (stillborn(f"db-{2 + n}", minutes * MINUTE, e, **waiting) for n, e in enumerate("ab"))
    claims = (OLD, *(replace(each, created=NOW - minutes * MINUTE) for each in LAUNCHED))
    assert bool(halt([*works("db"), *pods], claims=claims)) is halts


def test_a_workload_that_was_short_before_the_launch_is_no_witness() -> None:
    short = {"db": Controller(app("db"), 4, unavailable_since=LAST_WEEK)}
    assert halt(FAILING, controllers=short) is None


def test_a_revision_that_has_run_for_a_day_is_not_read() -> None:
    proven = claim("proven", NOW - 25 * HOUR, revision=BAD)
    assert halt(FAILING, claims=(*CLAIMS, proven)) is None


def test_the_nodes_are_read_once_a_minute() -> None:
    first = view_of(works("db"), claims=CLAIMS)
    review_watch(first, POLICY, IDLE, Review(), ())
    second = View(
        replace(first.obs, examined=first.examined), view_of(FAILING, claims=CLAIMS).reader
    )
    assert review_watch(second, POLICY, IDLE, Review(), ()).halt is None


def test_a_move_judges_its_own_workloads() -> None:
    moving = replace(OLD, move=MoveState(NOW, "other", (MovingWorkload(DB, "db", 1, 0, 900),)))
    assert halt(FAILING, claims=(moving, *LAUNCHED), pool=with_lane(POOL, anchor="old")) is None


# --- Failures that reach the old nodes too. ---

EARLY = [replace(each, created=NOW - 5 * HOUR) for each in LAUNCHED]


def hung(ago: timedelta, **changes: Any) -> list[Pod]:
    since = {"created": NOW - 4 * HOUR, "started": NOW - 4 * HOUR} | changes
    return [*works("db"), stopped("db-2", ago, "a", **since), stopped("db-3", ago, "b", **since)]


def clients(ago: timedelta, count: int = 2) -> list[Pod]:
    return [stopped(f"client{n}-0", ago, "old") for n in range(count)]


@pytest.mark.parametrize(
    ("pods", "halts"),
    [
        pytest.param(hung(20 * MINUTE), True, id="alone"),
        pytest.param([*hung(20 * MINUTE), *clients(20 * MINUTE, 1)], True, id="one sick app"),
        pytest.param([*hung(20 * MINUTE), *clients(2 * HOUR)], True, id="two old failures"),
        pytest.param([*hung(20 * MINUTE), *clients(19 * MINUTE)], False, id="the others follow"),
        pytest.param([*hung(61 * MINUTE), *clients(HOUR)], True, id="for an hour"),
        pytest.param([*hung(3 * HOUR), *clients(183 * MINUTE)], False, id="the others were first"),
        pytest.param([*FAILING, *clients(16 * MINUTE)], True, id="it has never worked"),
        pytest.param(
            [*hung(20 * MINUTE, problem=REJECTED), *clients(25 * MINUTE)], True, id="a rejection"
        ),
        pytest.param(
            [
                *hung(20 * MINUTE),
                *(replace(healthy(f"c{n}-0", "old"), ready_since=NOW - MINUTE) for n in range(2)),
            ],
            False,
            id="the others have just recovered",
        ),
    ],
)
def test_failures_on_the_old_nodes_excuse_the_new_ones(pods: Sequence[Pod], halts: bool) -> None:
    assert bool(halt(pods, claims=(OLD, *EARLY))) is halts


@pytest.mark.parametrize(("ago", "halts"), [(4 * MINUTE, False), (HOUR, True)])
def test_pods_that_a_repair_has_evicted_from_old_nodes_still_count(
    ago: timedelta, halts: bool
) -> None:
    pool = evicted(*(Eviction("gone", DB._replace(name=name), NOW - ago) for name in "xy"))
    assert bool(halt(hung(20 * MINUTE), claims=(OLD, *EARLY), pool=pool)) is halts


# --- Nodes that never join. ---


def unjoined(name: str, age: timedelta = 14 * MINUTE, **changes: Any) -> Claim:
    absent = {"ready": False, "registered": False, "node_name": "", "revision": BAD}
    return claim(name, NOW - age, **absent | changes)


HAS_FAILED = replace(OLD, failed_at=NOW - HOUR)


@pytest.mark.parametrize(
    ("claims", "halts"),
    [
        pytest.param([OLD, unjoined("a"), unjoined("b")], True, id="two at once"),
        pytest.param([OLD, unjoined("a"), unjoined("b", registered=True)], True, id="NotReady"),
        pytest.param([HAS_FAILED, unjoined("a")], True, id="a second successor"),
        pytest.param([OLD, unjoined("a")], False, id="one machine"),
        pytest.param([OLD, unjoined("a"), unjoined("b", 5 * MINUTE)], False, id="it has time"),
        pytest.param([HAS_FAILED, unjoined("a"), LAUNCHED[1]], False, id="another has joined"),
        pytest.param([HAS_FAILED, unjoined("a", revision=GOOD)], False, id="the same image"),
        pytest.param(
            [HAS_FAILED, unjoined("a", revision=BAD._replace(image=""))], False, id="no capacity"
        ),
        pytest.param([unjoined("a"), unjoined("b")], False, id="no old node"),
    ],
)
def test_two_nodes_of_a_new_image_that_fail_to_join_halt(
    claims: Sequence[Claim], halts: bool
) -> None:
    found = halt((), claims=claims)
    assert (found is not None and found.has_unjoined_nodes) is halts
