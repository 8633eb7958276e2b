"""Tests which of the Pods on the nodes on trial are witnesses against their revision."""

from dataclasses import replace
from datetime import datetime
from typing import Any

import pytest

from hooks.rotation.health.trial import FailingPod, Hearing, with_successors
from hooks.rotation.health.versions import has_same_version, version_hashes, workload_hash
from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.images import Image
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Controller, Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Revision, VerificationRecord, Workload
from hooks.rotation.model.trial import Trial
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, app, claim, reader_of
from tests.support.rotation.moved import (
    GOOD,
    NEW,
    NO_REGISTRY,
    STARTED,
    crashed,
    moved,
    on_trial,
    rotation,
    stuck,
    trial,
)

HEALTHY = moved("other-0")
REVISIONS = {"old": GOOD, "new": NEW, "like-new": Revision("ami-new", "earlier-template")}
REVISIONS |= {"other-architecture": Revision("ami-new-arm"), "older": Revision("ami-older")}
DRIFTED = {"old", "older", "like-new"}


DB = Workload("shop", "StatefulSet", "db", 3)
TRIAL = trial()


def failures_among(
    *pods: Pod,
    record: Trial = TRIAL,
    recent: VerificationRecord | None = None,
    db: int | Controller = 3,
) -> list[FailingPod]:
    """Return the failures on the nodes of the trial. The ``recent`` rotation has just moved its Pods."""
    reader = reader_of(
        *pods,
        wanted={"db": db},
        nodes=[Node(name, owner_claim=name) for name in REVISIONS],
        claims=[
            claim(name, revision=revision, drifted=name in DRIFTED)
            for name, revision in REVISIONS.items()
        ],
    )
    rotations = () if recent is None else (recent,)
    hearing = Hearing(reader, on_trial(record), record, Safety(), NOW, rotations, controls=("old",))
    return hearing.failing_pods(record.nodes)


def verdict(*pods: Pod, **world: Any) -> str:
    """Return what the only failure among the Pods means for the NodePool."""
    failures = failures_among(*pods, **world)
    if not failures:
        return "healthy"
    (failure,) = failures
    if failure.verdict.deadline > NOW:
        return "too early"
    return "counts" if failure.is_witness(NOW) else "unexplained"


@pytest.mark.parametrize(
    ("pod", "expected"),
    [
        (moved("db-0"), "healthy"),
        (crashed("db-0"), "counts"),
        (crashed("db-0", ago=15), "counts"),
        (crashed("db-0", ago=16), "healthy"),
        (crashed("db-0", created=NOW - 10 * MINUTE), "too early"),
        (crashed("db-0", restarts=1), "too early"),
        (crashed("db-0", restarts=1, ran=20, ago=15), "healthy"),
        (crashed("db-0", restarts=1, ran=61), "healthy"),
        (crashed("db-0", restarts=6, ran=360, ago=300), "counts"),
        (crashed("db-0", restarts=3, ran=3 * 24 * 60), "healthy"),
        (moved("db-0", ready=False), "counts"),
        (moved("db-0", ready=False, ready_since=NOW - 14 * MINUTE), "too early"),
        (moved("db-0", ready=False, started=NOW, ready_since=NOW), "healthy"),
        (moved("db-0", ready=False, started=NEVER, ready_since=NOW), "healthy"),
        (moved("db-0", ready=False, deleting=True), "healthy"),
        (stuck("db-0"), "counts"),
        (stuck("db-0", created=NOW - MINUTE, ready_since=ALWAYS), "too early"),
        (stuck("db-0", "ErrImagePull: media type is no longer supported"), "counts"),
        (stuck("db-0", "ErrImagePull: no match for platform in manifest: not found"), "counts"),
        (stuck("db-0", "ErrImagePull: db:1: not found"), "healthy"),
        (stuck("db-0", 'CreateContainerConfigError: secret "db" not found'), "healthy"),
        (stuck("db-0", "CreateContainerConfigError: couldn't find key a in Secret"), "healthy"),
        (stuck("db-0", "ContainerCreating"), "unexplained"),
        (moved("db-0", ready=False, phase="Failed"), "counts"),
        (moved("db-0", ready=False, phase="Failed", ready_since=NOW - MINUTE), "too early"),
        (
            moved(
                "db-0",
                ready=False,
                phase="Failed",
                created=LAST_WEEK,
                ready_since=NOW - 61 * MINUTE,
            ),
            "healthy",
        ),
        (moved("db-0", ready=False, phase="Failed", version="2"), "healthy"),
        (moved("db-0", ready=False, deleting=True, ends_by=NOW - 30 * MINUTE), "counts"),
        (moved("db-0", ready=False, deleting=True, ends_by=STARTED), "healthy"),
        (stuck("db-0", version="2"), "healthy"),
        (stuck("unmoved-0"), "healthy"),
        (stuck("db-0", controller_kind=""), "healthy"),
    ],
)
def test_a_pod_beside_a_healthy_workload_on_a_new_image(pod: Pod, expected: str) -> None:
    assert verdict(pod, HEALTHY) == expected


@pytest.mark.parametrize(
    "problem",
    [
        NO_REGISTRY,
        "ErrImagePull: unexpected status: 503 Service Unavailable",
        'ImagePullBackOff: Back-off pulling image "db:1"',
    ],
)
def test_a_failed_pull_counts_after_twice_the_time_and_only_against_a_changed_revision(
    problem: str,
) -> None:
    assert verdict(stuck("db-0", problem, created=NOW - 29 * MINUTE), HEALTHY) == "unexplained"
    lasting = stuck("db-0", problem, created=NOW - 30 * MINUTE)
    assert verdict(lasting, HEALTHY) == "counts"
    assert verdict(lasting, HEALTHY, record=trial(new=GOOD)) == "unexplained"


@pytest.mark.parametrize(
    ("job", "expected"),
    [
        (stuck("report-a"), "counts"),
        (stuck("report-a", restarts=1), "healthy"),
        (stuck("report-a", "CreateContainerConfigError: the image runs as root"), "healthy"),
        (stuck("report-a", NO_REGISTRY), "healthy"),
        (crashed("report-a"), "healthy"),
        (moved("report-a", ready=False, phase="Failed"), "healthy"),
    ],
)
def test_a_jobs_pod_counts_only_if_the_runtime_refuses_to_start_it(job: Pod, expected: str) -> None:
    assert verdict(replace(job, controller_kind="Job")) == expected


def test_all_lost_pods_of_a_node_count_as_one() -> None:
    lost = (moved(name, ready=False, phase="Failed") for name in ("db-0", "web-0"))
    assert verdict(*lost) == "counts"


def test_a_failure_from_before_the_trial_does_not_count() -> None:
    assert verdict(stuck("db-0"), record=trial(since=NOW - 25 * MINUTE)) == "healthy"


def test_a_pod_that_hangs_while_its_predecessor_stops_may_lack_a_lock() -> None:
    stopping = moved("db-1", "old", deleting=True, ends_by=NOW + MINUTE)
    assert verdict(moved("db-0", ready=False), stopping) == "unexplained"


@pytest.mark.parametrize(("others", "expected"), [((), "counts"), ((HEALTHY,), "unexplained")])
def test_an_unchanged_revision_is_blamed_only_if_nothing_runs_there(
    others: tuple[Pod, ...], expected: str
) -> None:
    assert verdict(stuck("db-0"), *others, record=trial(new=GOOD)) == expected


def test_a_slow_starter_gets_twice_its_last_start() -> None:
    recent = rotation(workloads=(DB,), startups=(("StatefulSet shop/db", 25 * 60),))
    assert verdict(moved("db-0", ready=False), recent=recent) == "healthy"


@pytest.mark.parametrize(
    ("sibling", "expected"),
    [
        (crashed("db-1", "old"), "healthy"),
        (stuck("db-1", node="old"), "healthy"),
        (crashed("db-1", "older"), "healthy"),
        (crashed("db-1", "other-architecture"), "counts"),
        (stuck("db-1", node=""), "counts"),
        (moved("db-1", "old", ready=False, created=LAST_WEEK), "counts"),
        (moved("db-1", "old"), "counts"),
        (crashed("db-1", "like-new"), "counts"),
        (crashed("db-1", "unknown"), "counts"),
    ],
)
def test_a_workload_that_fails_on_an_old_node_too_does_not_count(
    sibling: Pod, expected: str
) -> None:
    assert verdict(crashed("db-0"), sibling) == expected


@pytest.mark.parametrize(("created", "expected"), [(LAST_WEEK, "healthy"), (NOW, "counts")])
def test_an_unready_pod_is_explained_by_an_old_one_however_many_new_ones_are_unready(
    created: datetime, expected: str
) -> None:
    others = [crashed(f"db-{n}", f"a-new-node-{n}") for n in range(1, 5)]
    old = moved("db-9", "old", ready=False, created=created)
    assert verdict(moved("db-0", ready=False), *others, old) == expected


@pytest.mark.parametrize(
    ("node", "expected"), [("old", "healthy"), ("other-architecture", "counts")]
)
def test_only_drift_shows_an_old_node_if_the_hashes_are_unchanged(node: str, expected: str) -> None:
    record = trial(old=NEW, outdated=True)
    assert verdict(crashed("db-0"), crashed("db-1", node), record=record) == expected


def test_a_drifted_node_with_the_new_image_is_old_if_only_the_template_is_on_trial() -> None:
    record = trial(old=NEW._replace(nodepool_hash="first-template"))
    assert verdict(crashed("db-0"), crashed("db-1", "like-new"), record=record) == "healthy"


def test_the_controls_show_that_a_very_large_workload_works_on_old_nodes() -> None:
    others = (moved(f"db-{n}", "old", created=LAST_WEEK) for n in range(500))
    (failure,) = failures_among(crashed("db-a"), *others, db=Controller(app("db"), 501, ready=500))
    assert failure.works_on_old_node


def test_a_few_pods_of_the_workloads_that_have_failed_last_are_examined() -> None:
    pods = [
        stuck(f"app{age}-{number}", created=NOW - (age + 20) * MINUTE)
        for age in range(12)
        for number in range(6)
    ]
    failures = failures_among(*pods, record=trial(versions=version_hashes(pods)))
    expected = [f"app{age}-{number}" for age in range(10) for number in range(5)]
    assert [failure.pod.name for failure in failures] == expected


@pytest.mark.parametrize(("unready", "expected"), [(0, "counts"), (3, "counts"), (4, "healthy")])
def test_a_workload_that_has_long_lacked_pods_counts_only_if_most_were_ready_before_the_drain(
    unready: int, expected: str
) -> None:
    recent = rotation(workloads=(DB._replace(ready=9, unready=unready),))
    db = Controller(app("db"), 9 + unready, unavailable_since=LAST_WEEK)
    assert verdict(moved("db-0", ready=False), recent=recent, db=db) == expected


def test_a_failed_pod_that_a_user_has_deleted_does_not_excuse_its_replacement() -> None:
    db = Controller(app("db"), 1, unavailable_since=STARTED)
    assert verdict(stuck("db-0", created=NOW - 16 * MINUTE), db=db) == "counts"


def test_the_successors_of_the_first_two_and_the_last_three_recent_rotations_are_on_trial() -> None:
    rotations = [rotation(str(number), workloads=(DB,)) for number in range(9)]
    assert with_successors(None, rotations) == Trial(STARTED, GOOD, NEW, tuple("01678"))
    assert with_successors(TRIAL, rotations[:3]) == trial("new", "0", "1", "2")
    assert with_successors(None, [each.verified() for each in rotations]) is None


@pytest.mark.parametrize(("minutes", "expected"), [(1, True), (-1, False)])
def test_a_restart_by_the_graceful_drain_is_no_new_version(minutes: int, expected: bool) -> None:
    restarted = moved("db-0", version="2", rollout_restart=STARTED + minutes * MINUTE)
    assert has_same_version(restarted, rotation()) is expected


@pytest.mark.parametrize(("minutes", "expected"), [(0, "counts"), (20, "healthy")])
def test_a_later_release_inherits_the_restarts_annotation_and_does_not_count(
    minutes: int, expected: str
) -> None:
    pod = stuck("db-0", version="2", rollout_restart=STARTED, created=STARTED + minutes * MINUTE)
    assert verdict(pod, record=trial(versions=workload_hash(DB))) == expected


@pytest.mark.parametrize(("worked", "expected"), [(8 * 60, "counts"), (20, "healthy")])
def test_a_release_counts_once_it_has_worked_for_long(worked: int, expected: str) -> None:
    hung = NOW - 20 * MINUTE
    born = hung - worked * MINUTE
    pod = moved("db-0", version="2", ready=False, created=born, started=born, ready_since=hung)
    assert verdict(pod, record=trial(versions=workload_hash(DB))) == expected
    assert verdict(pod, record=trial(versions="")) == "healthy"


def test_a_restart_does_not_make_a_witness_of_an_app_that_has_never_been_steady() -> None:
    pod = crashed("db-0", version="2", rollout_restart=STARTED)
    assert verdict(pod, record=trial(versions="")) == "healthy"
    move = rotation(workloads=(DB,), versions="other")
    assert verdict(pod, record=trial(versions=""), recent=move) == "counts"


@pytest.mark.parametrize(("image", "expected"), [("db:1", True), ("db:2", False)])
def test_the_images_stand_for_the_version_of_an_operators_pod(image: str, expected: bool) -> None:
    before = moved("db-0", labels={}, images=(Image("db:1"),))
    move = rotation(versions=version_hashes([before]))
    assert has_same_version(replace(before, images=(Image(image),)), move) is expected
