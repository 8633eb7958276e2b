"""Tests which of the Pods that earlier rotations moved count against their nodes' revision."""

from dataclasses import replace
from datetime import datetime

import pytest

from hooks.rotation.health.moved_pods import find_failures, first_and_last
from hooks.rotation.health.versions import has_same_version, version_hashes
from hooks.rotation.model.images import Image
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Revision, Workload
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, claim, reader_of
from tests.support.rotation.moved import (
    GOOD,
    NEW,
    NO_REGISTRY,
    STARTED,
    crashed,
    moved,
    rotation,
    stuck,
    watching,
)

HEALTHY = moved("other-0")
REVISIONS = {"old": GOOD, "new": NEW, "like-new": Revision("ami-new", "earlier-template")}
REVISIONS |= {"other-architecture": Revision("ami-new-arm"), "older": Revision("ami-older")}
DRIFTED = {"old", "older", "like-new"}


def verdict(*pods: Pod, pool: Pool | None = None) -> str:
    """Return what the only failure among the Pods means for the NodePool."""
    reader = reader_of(
        *pods,
        wanted={"db": 3},
        nodes=[Node(name, owner_claim=name) for name in REVISIONS],
        claims=[
            claim(name, revision=revision, drifted=name in DRIFTED)
            for name, revision in REVISIONS.items()
        ],
    )
    failures = find_failures(reader, pool or watching(), Safety(), NOW)
    if not failures:
        return "healthy"
    (failure,) = failures
    if failure.verdict.deadline > NOW:
        return "too early"
    return "counts" if failure.counts_at(NOW) else "unexplained"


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
        (moved("db-0", ready=False, started=None, ready_since=NOW), "healthy"),
        (moved("db-0", ready=False, deleting=True), "healthy"),
        (stuck("db-0"), "counts"),
        (stuck("db-0", created=NOW - MINUTE, ready_since=None), "too early"),
        (stuck("db-0", "ErrImagePull: media type is no longer supported"), "counts"),
        (stuck("db-0", "ErrImagePull: no match for platform in manifest: not found"), "counts"),
        (stuck("db-0", "ErrImagePull: db:1: not found"), "healthy"),
        (stuck("db-0", 'CreateContainerConfigError: secret "db" not found'), "healthy"),
        (stuck("db-0", "CreateContainerConfigError: couldn't find key a in Secret"), "healthy"),
        (stuck("db-0", NO_REGISTRY), "unexplained"),
        (stuck("db-0", "ErrImagePull: unexpected status: 503 Service Unavailable"), "unexplained"),
        (stuck("db-0", 'ImagePullBackOff: Back-off pulling image "db:1"'), "unexplained"),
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


@pytest.mark.parametrize(("others", "expected"), [((), "counts"), ((HEALTHY,), "unexplained")])
def test_an_unchanged_revision_is_blamed_only_if_nothing_runs_there(
    others: tuple[Pod, ...], expected: str
) -> None:
    assert verdict(stuck("db-0"), *others, pool=watching(rotation(new=GOOD))) == expected


def test_a_slow_starter_gets_twice_its_last_start() -> None:
    pool = watching(rotation(startups=(("StatefulSet shop/db", 25 * 60),)))
    assert verdict(moved("db-0", ready=False), pool=pool) == "healthy"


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
    pool = watching(rotation(old=NEW, outdated=True))
    assert verdict(crashed("db-0"), crashed("db-1", node), pool=pool) == expected


def test_a_node_reports_each_workload_once_and_only_a_few() -> None:
    pods = [stuck(f"{app}-{number}") for app in "abcde" for number in range(2)]
    pool = watching(rotation(versions=version_hashes(pods)))
    failures = find_failures(reader_of(*pods), pool, Safety(), NOW)
    assert [failure.pod.name for failure in failures] == ["a-0", "b-0", "c-0"]


@pytest.mark.parametrize(
    ("unready", "expected"), [(0, "unexplained"), (3, "unexplained"), (4, "healthy")]
)
def test_a_drain_in_progress_is_examined_for_the_workloads_that_were_healthy(
    unready: int, expected: str
) -> None:
    move = rotation(hosts=(), workloads=(Workload("shop", "StatefulSet", "db", 9, unready),))
    pool = Pool("api", lanes=(Lane(anchor=move.claim, delete_decided=True, to_verify=move),))
    assert verdict(stuck("db-0", NO_REGISTRY), pool=pool) == expected


def test_the_first_two_and_the_last_three_rotations_are_watched() -> None:
    rotations = [rotation(str(number)) for number in range(9)]
    assert [each.successor for each in first_and_last(rotations)] == list("01678")
    assert first_and_last(rotations[:3]) == rotations[:3]


@pytest.mark.parametrize(("minutes", "expected"), [(1, True), (-1, False)])
def test_a_restart_by_the_graceful_drain_is_no_new_version(minutes: int, expected: bool) -> None:
    restarted = moved("db-0", version="2", rollout_restart=STARTED + minutes * MINUTE)
    assert has_same_version(restarted, rotation()) is expected


@pytest.mark.parametrize(("image", "expected"), [("db:1", True), ("db:2", False)])
def test_the_images_stand_for_the_version_of_an_operators_pod(image: str, expected: bool) -> None:
    before = moved("db-0", labels={}, images=(Image("db:1"),))
    move = rotation(versions=version_hashes([before]))
    assert has_same_version(replace(before, images=(Image(image),)), move) is expected
