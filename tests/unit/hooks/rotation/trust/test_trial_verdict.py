"""Tests the trial's verdict on nodes that Karpenter has launched. The old nodes are the control group."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from hooks.rotation.context import View
from hooks.rotation.health.trial import has_first_node_failed
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.healing import Eviction
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Controller, Pod
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Revision
from hooks.rotation.model.trial import Failure, Halt, Trial
from hooks.rotation.trust.trial import TrialReview, review_trial
from hooks.rotation.trust.verify.review import Review
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, app, claim, pod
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


def review(pods: Sequence[Pod], claims: Sequence[Claim] = CLAIMS, **world: Any) -> TrialReview:
    return review_trial(view_of(pods, claims=claims, **world), POLICY, IDLE, Review(), ())


def halt(pods: Sequence[Pod], **world: Any) -> Halt | None:
    return review(pods, **world).failure


def test_a_version_that_fails_on_two_new_nodes_and_works_on_an_old_one_halts() -> None:
    found = halt(FAILING)
    assert found is not None
    assert (found.claim, found.trial.old, found.trial.new) == ("", GOOD, BAD)
    assert (found.count, found.trial.nodes) == (2, ("a", "b"))
    # The halt lasts until the Pods of the scale-up work too.
    assert [each.ready for each in found.workloads] == [4]
    assert not found.worked_for


def test_a_replica_that_hung_before_the_failure_need_not_recover_for_the_halt_to_end() -> None:
    found = halt([*FAILING, pod("db-4", ready=False)])
    assert found is not None
    assert [each.ready for each in found.workloads] == [4]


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
            [*(replace(each, ready_since=NOW - 9 * HOUR) for each in FAILING[:2]), *FAILING[2:]],
            id="a slow start",
        ),
    ],
)
def test_a_workloads_own_trouble_is_no_witness(pods: Sequence[Pod]) -> None:
    found = review(pods)
    assert (found.failure, found.upkeep.events) == (None, ())


def test_pods_that_hang_are_only_a_warning_if_as_many_work_on_the_new_nodes() -> None:
    found = review([*FAILING, *(healthy(f"db-{n}", "a", 16 * MINUTE) for n in (4, 5))])
    assert found.failure is None
    assert [each.reason for each in found.upkeep.events] == [Reason.MOVED_PODS_FAILING]


@pytest.mark.parametrize(("minutes", "halts"), [(29, False), (30, True)])
def test_a_registry_gets_twice_the_time_to_come_back(minutes: int, halts: bool) -> None:
    waiting = {"phase": "Pending", "problem": NO_REGISTRY}
    pods = (stillborn(f"db-{2 + n}", minutes * MINUTE, e, **waiting) for n, e in enumerate("ab"))
    claims = (OLD, *(replace(each, created=NOW - minutes * MINUTE) for each in LAUNCHED))
    assert bool(halt([*works("db"), *pods], claims=claims)) is halts


def test_a_workload_that_was_short_before_the_launch_is_no_witness() -> None:
    short = {"db": Controller(app("db"), 4, unavailable_since=LAST_WEEK)}
    assert halt(FAILING, controllers=short) is None


def test_a_revision_that_has_run_for_a_day_is_still_on_trial() -> None:
    proven = claim("proven", NOW - 25 * HOUR, revision=BAD)
    assert halt(FAILING, claims=(*CLAIMS, proven))


def test_failures_on_different_images_do_not_add_up() -> None:
    pods = [*works("db", "web"), scaled_up("db-2", "a"), scaled_up("web-2", "b")]
    overtaken = replace(LAUNCHED[0], drifted=True, drifted_at=NOW - MINUTE)
    newer = replace(LAUNCHED[1], revision=BAD._replace(image="newer"))
    assert halt(pods)
    assert halt(pods, claims=(OLD, overtaken, newer)) is None


def test_the_nodes_are_read_once_a_minute() -> None:
    first = view_of(works("db"), claims=CLAIMS)
    review_trial(first, POLICY, IDLE, Review(), ())
    second = View(
        replace(first.obs, examined=first.examined), view_of(FAILING, claims=CLAIMS).reader
    )
    assert review_trial(second, POLICY, IDLE, Review(), ()).failure is None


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
        pytest.param(
            [*hung(50 * MINUTE), *clients(53 * MINUTE)], False, id="the others were first"
        ),
        pytest.param(
            [*hung(3 * HOUR), *clients(183 * MINUTE)], True, id="but it works on old nodes"
        ),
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


def test_the_halt_records_that_the_pods_had_worked_because_the_load_may_go() -> None:
    found = halt(hung(20 * MINUTE), claims=(OLD, *EARLY))
    assert found is not None
    assert found.worked_for == (4 * HOUR - 20 * MINUTE).seconds


@pytest.mark.parametrize(("ago", "halts"), [(4 * MINUTE, False), (HOUR, True)])
def test_pods_that_healing_has_evicted_from_old_nodes_still_count(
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
    assert (found is not None and found.failure is Failure.NOT_JOINED) is halts


# --- Nodes that turn NotReady. ---


@pytest.mark.parametrize(
    ("failed", "age", "halts"), [("a", 59 * MINUTE, True), ("a", HOUR, False), ("b", MINUTE, False)]
)
def test_only_the_first_node_halts_by_turning_not_ready_and_only_in_its_first_hour(
    failed: str, age: timedelta, halts: bool
) -> None:
    claims = (OLD, *(replace(each, created=NOW - age) for each in LAUNCHED))
    nodes = [Node(name, owner_claim=name, ready=name != failed) for name in "ab"]
    pool = replace(POOL, trial=Trial(NOW - 2 * HOUR, GOOD, BAD, ("a", "b")))
    found = halt([healthy("db-0", failed)], claims=claims, nodes=nodes, pool=pool)
    assert (found is not None and found.failure is Failure.NOT_READY) is halts


@pytest.mark.parametrize(
    ("pods", "revision"), [((), BAD), ((healthy("db-0", "a"),), GOOD)], ids=["empty", "unchanged"]
)
def test_a_first_node_that_turns_not_ready_needs_pods_and_a_changed_revision_to_halt(
    pods: Sequence[Pod], revision: Revision
) -> None:
    claims = (OLD, claim("a", LAUNCH, revision=revision))
    nodes = [Node("a", owner_claim="a", ready=False)]
    pool = replace(POOL, trial=Trial(NOW - 2 * HOUR, GOOD, revision, ("a",)))
    assert halt(pods, claims=claims, nodes=nodes, pool=pool) is None


@pytest.mark.parametrize(("after", "counts"), [(MINUTE, True), (-MINUTE, False)])
def test_the_halt_and_the_guard_of_the_delete_agree_on_a_failure_from_before_the_trial(
    after: timedelta, counts: bool
) -> None:
    trial = Trial(NOW - 10 * MINUTE, GOOD, BAD, ("a",))
    node = Node("a", owner_claim="a", ready=False, ready_since=trial.since + after)
    pods = [healthy("db-0", "a")]
    claims = (OLD, claim("a", NOW - 20 * MINUTE, revision=BAD))
    world: dict[str, Any] = {"claims": claims, "nodes": [node], "pool": replace(POOL, trial=trial)}
    assert (halt(pods, **world) is not None) is counts
    assert has_first_node_failed(view_of(pods, **world).reader, trial, NOW) is counts
