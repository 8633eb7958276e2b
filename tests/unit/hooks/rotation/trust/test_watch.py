"""Tests which rotations stay under watch. The fixtures test what the watch then does."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks.rotation.context import View
from hooks.rotation.health.versions import version_hashes
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy
from hooks.rotation.model.reader import Reader, ReadError, ReadTimeoutError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Broken, VerificationRecord, Watch, Workload
from hooks.rotation.trust.verify.review import Review, Setback
from hooks.rotation.trust.watch import WatchReview, review_watch
from tests.support.rotation.health_objects import MINUTE, NOW, claim, pod, reader_of
from tests.support.rotation.moved import GOOD, NEW, STARTED, crashed, moved, rotation, stuck
from tests.support.rotation.views import view_of

DB = Workload("shop", "StatefulSet", "db", 2)
OLD = claim("old", revision=GOOD)
NEW_NODES = [claim(name, STARTED, revision=NEW) for name in ("new", *"0123456789")]
JUDGED = rotation(hosts=(), workloads=(DB,))


def reviewed(
    reader: Reader,
    watch: Watch | None = None,
    judged: VerificationRecord | None = None,
    *,
    old: Claim | None = OLD,
    step: Step = Step.IDLE,
    broken: tuple[Broken, ...] = (),
    setbacks: tuple[Setback, ...] = (),
) -> WatchReview:
    obs = view_of(reader, *NEW_NODES, *filter(None, [old])).obs
    view = View(replace(obs, pool=replace(obs.pool, watch=watch or Watch())), reader)
    review = Review(judged=(judged,) if judged else (), setbacks=setbacks)
    return review_watch(view, DEFAULT_POLICY, Decision(step, Reason.NO_CANDIDATE), review, broken)


def test_the_new_nodes_on_which_the_pods_have_landed_are_watched_and_failing_ones_first() -> None:
    pods = [moved(f"db-{n}", node) for n, node in enumerate(["1", "2", "2", "3", "old"])]
    reader = reader_of(*pods, stuck("db-9", node="9"), wanted={"db": 6})
    (watched,) = reviewed(reader, judged=JUDGED).watch.rotations
    assert (watched.hosts, watched.workloads) == (("9", "2", "1"), ())


def test_the_successor_stands_for_a_large_workload() -> None:
    reader = reader_of(moved("db-0"), moved("db-1", "1"), wanted={"db": 500})
    assert reviewed(reader, judged=JUDGED).watch.rotations[0].hosts == ("new",)


def test_a_release_after_the_graceful_drains_restart_is_not_watched() -> None:
    ours = moved("db-1", version="2", rollout_restart=STARTED)
    release = moved("db-0", version="3", rollout_restart=STARTED, created=NOW - MINUTE)
    (watched,) = reviewed(reader_of(ours, release, wanted={"db": 1}), judged=JUDGED).watch.rotations
    assert watched.versions == version_hashes([ours])


def test_a_second_verdict_on_a_rotation_adds_to_the_first() -> None:
    earlier = rotation(hosts=("1",), versions="earlier")
    reader = reader_of(moved("db-0"), wanted={"db": 1})
    (watched,) = reviewed(reader, Watch((earlier,)), JUDGED).watch.rotations
    assert watched.hosts == ("1", "new")
    assert set(watched.versions.split(",")) == {"earlier", version_hashes([moved("db-0")])}


def test_a_failed_read_keeps_the_successor_under_watch() -> None:
    (watched,) = reviewed(reader_of(error=ReadError()), judged=JUDGED).watch.rotations
    assert (watched.hosts, watched.versions) == (("new",), JUDGED.versions)


def test_a_success_elsewhere_does_not_push_a_failing_rotation_out() -> None:
    rotations = tuple(rotation(str(n), started=STARTED + n * MINUTE) for n in range(9))
    watch = reviewed(reader_of(), Watch(rotations, failing=("before-4",))).watch
    assert [each.successor for each in watch.rotations] == list("014678")


@pytest.mark.parametrize(
    ("watched", "old", "is_kept"),
    [
        (rotation(), OLD, True),
        (rotation(), claim("old", revision=NEW, drifted=True), True),
        (rotation(), None, False),
        (rotation(started=NOW - timedelta(days=9)), OLD, False),
        (rotation("gone"), OLD, False),
        (rotation(new=GOOD), OLD, False),
    ],
)
def test_a_rotation_is_watched_while_its_revision_is_rolled_out(
    watched: VerificationRecord, old: Claim | None, is_kept: bool
) -> None:
    assert bool(reviewed(reader_of(), Watch((watched,)), old=old).watch.rotations) is is_kept


def test_an_unchanged_revision_is_watched_while_a_broken_workload_is_a_suspect() -> None:
    watch = Watch((rotation(new=GOOD),))
    broken = Broken(DB, "before-new", STARTED, suspect=True)
    assert reviewed(reader_of(), watch, broken=(broken,)).watch.rotations == watch.rotations


def test_an_idle_nodepool_reads_nothing_and_a_sync_without_time_keeps_the_watch() -> None:
    watch = Watch((rotation(),))
    unreadable = reader_of(crashed("db-0"), error=ReadError())
    assert reviewed(unreadable, watch) == WatchReview(watch)
    too_slow = reader_of(crashed("db-0"), error=ReadTimeoutError())
    assert reviewed(too_slow, watch, step=Step.START) == WatchReview(watch)


def test_a_suspect_from_a_release_without_the_watch_is_adopted_at_the_next_setback() -> None:
    suspect = Broken(DB, "earlier", STARTED, suspect=True)
    reader = reader_of(stuck("db-0", node="1"), wanted={"db": 1})
    assert reviewed(reader, broken=(suspect,)).watch.rotations == ()
    setback = Setback(rotation("2"), blames_nodes=False)
    (watched,) = reviewed(reader, broken=(suspect,), setbacks=(setback,)).watch.rotations
    assert (watched.claim, watched.hosts) == ("earlier", ("1",))


def test_a_replica_that_hung_before_the_rotations_need_not_recover_for_the_halt_to_end() -> None:
    healthy = [pod(f"db-{n}") for n in range(3, 12)]
    failing = (stuck("db-0", node="1"), stuck("db-1", node="2"))
    reader = reader_of(*failing, pod("db-2", ready=False), *healthy, wanted={"db": 12})
    halt = reviewed(reader, Watch((rotation("1"), rotation("2"))), step=Step.START).halt
    assert halt is not None
    assert [each.ready for each in halt.move.workloads] == [11]


SOAKING = replace(DEFAULT_POLICY, drift_soak=timedelta(hours=20))


def reviewed_by_day(reader: Reader, policy: Policy = SOAKING) -> WatchReview:
    """Review an idle NodePool in which no node is left to replace."""
    obs = view_of(reader, *NEW_NODES).obs
    view = View(replace(obs, pool=replace(obs.pool, watch=Watch((rotation(),)))), reader)
    return review_watch(view, policy, Decision(Step.IDLE, Reason.OUTSIDE_WINDOW), Review(), ())


def test_one_workload_is_a_warning_during_a_soak_and_two_halt_it() -> None:
    one = reviewed_by_day(reader_of(stuck("db-0"), pod("db-1"), wanted={"db": 2}))
    assert one.halt is None
    assert [event.reason for event in one.upkeep.events] == [Reason.MOVED_PODS_FAILING]
    two = reviewed_by_day(reader_of(stuck("db-0"), stuck("web-0"), wanted={"db": 1, "web": 1}))
    assert two.halt is not None
    assert not two.halt.during_soak


def test_only_pods_that_had_worked_may_recover_because_the_load_has_gone() -> None:
    hung = (moved(name, ready=False, ready_since=NOW - 20 * MINUTE) for name in ("db-0", "web-0"))
    review = reviewed_by_day(reader_of(*hung, wanted={"db": 1, "web": 1}))
    assert review.halt is not None
    assert review.halt.during_soak


@pytest.mark.parametrize("soak", [None, MINUTE])
def test_nothing_is_read_by_day_without_a_soak_or_after_it(soak: timedelta | None) -> None:
    policy = replace(SOAKING, drift_soak=soak)
    assert reviewed_by_day(reader_of(error=ReadError()), policy) == WatchReview(Watch())
