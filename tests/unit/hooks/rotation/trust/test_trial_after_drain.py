"""Tests when one workload that has not recovered from the drain onto a canary fails the trial."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

from hooks.rotation.health.versions import version_hashes
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Crash, Pod
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Revision, VerificationRecord, Workload
from hooks.rotation.trust.trial import review_trial
from hooks.rotation.trust.verify.rules import review_verification
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import MINUTE, NOW, claim, pod
from tests.support.rotation.moved import GOOD, NEW, moved
from tests.support.rotation.repair_objects import HOUR, POLICY, POOL, view_of

STARTED = NOW - 20 * MINUTE
DB = Workload("shop", "StatefulSet", "db", 3)
CANARY = VerificationRecord(
    "gone", STARTED, (DB,), GOOD, NEW, "new", canary=True, versions=version_hashes([moved("db-0")])
)
CLAIMS = (
    claim("old", revision=GOOD, drifted=True, drifted_at=NOW - 2 * HOUR),
    claim("early", NOW - HOUR, revision=NEW),
    claim("new", STARTED, revision=NEW),
    claim("later", NOW - 16 * MINUTE, revision=NEW),
)


def member(number: int, node: str, version: str = "1", **changes: Any) -> Pod:
    labels = {"app": "db", "controller-revision-hash": version}
    defaults: dict[str, Any] = {"ready": False, "created": NOW - 15 * MINUTE, "labels": labels}
    return pod(f"db-{number}", node, **defaults | changes)


def is_evidence(
    *pods: Pod, record: VerificationRecord = CANARY, claims: Sequence[Claim] = CLAIMS
) -> bool:
    """Return whether the trial fails in the sync that finds the rotation's workload broken."""
    pool = with_lane(POOL, verifying=record)
    view = view_of(pods, pool, claims=claims)
    review = review_verification(view, POLICY, pool.lanes[0], record)
    broken = [each for setback in review.setbacks for each in setback.broken]
    decision = Decision(Step.IDLE, Reason.NO_CANDIDATE)
    return review_trial(view, POLICY, decision, review, broken).failure is not None


@pytest.mark.parametrize(
    ("node", "expected"),
    [("new", True), ("later", True), ("early", True), ("old", False), ("", False)],
)
def test_only_a_failure_on_a_new_node_counts(node: str, expected: bool) -> None:
    assert is_evidence(member(0, node)) is expected


def test_a_pod_that_was_failing_before_the_rotation_does_not_count() -> None:
    assert not is_evidence(member(0, "early", created=NOW - 60 * MINUTE))


@pytest.mark.parametrize(
    ("phase", "restarts", "others_run", "expected"),
    [
        ("Pending", 0, True, False),
        ("Pending", 0, False, True),
        ("Pending", 3, True, True),
        ("Running", 0, True, True),
    ],
)
def test_a_pod_that_never_started_does_not_count_if_other_workloads_run_there(
    phase: str, restarts: int, others_run: bool, expected: bool
) -> None:
    crash = (
        Crash("init container setup exited with 1", restarts, MINUTE, None) if restarts else None
    )
    failing = member(0, "new", phase=phase, restarts=restarts, last_crash=crash)
    assert is_evidence(failing, pod("web-0", "new", ready=others_run)) is expected


@pytest.mark.parametrize(
    ("problem", "expected"),
    [
        ('ImagePullBackOff: Back-off pulling image "db:1": ErrImagePull: db:1: not found', False),
        ("ErrImagePull: reading manifest 1 in db: manifest unknown", False),
        ('CreateContainerConfigError: secret "db" not found', False),
        ("ErrImagePull: no match for platform in manifest: not found", True),
        ("ErrImagePull: 403 Forbidden", True),
        ('CreateContainerError: runtime "nvidia" not found', True),
    ],
)
def test_an_object_that_exists_for_no_node_does_not_count(problem: str, expected: bool) -> None:
    assert is_evidence(member(0, "new", phase="Pending", problem=problem)) is expected


def test_a_failed_pull_does_not_count_yet_if_other_workloads_run_there() -> None:
    failing = member(0, "new", phase="Pending", problem="ErrImagePull: 403 Forbidden")
    assert not is_evidence(failing, pod("web-0", "new"))


@pytest.mark.parametrize(("version", "expected"), [("1", True), ("2", False)])
def test_a_version_that_is_ready_nowhere_and_fails_on_an_old_node_does_not_count(
    version: str, expected: bool
) -> None:
    pods = (
        member(0, "old", ready=True),
        member(1, "old", version, created=NOW - 60 * MINUTE),
        member(2, "new", version),
    )
    assert is_evidence(*pods) is expected


def test_a_workload_whose_moved_pod_fails_on_an_old_node_too_does_not_count() -> None:
    assert not is_evidence(member(0, "old", ready=True), member(1, "old"), member(2, "new"))


@pytest.mark.parametrize(("image", "expected"), [("ami-new", True), ("ami-older", False)])
def test_a_failure_on_a_node_of_a_third_revision_clears_the_successor_only_if_its_image_differs(
    image: str, expected: bool
) -> None:
    between = claim(
        "between", NOW - 3 * HOUR, revision=Revision(image, "earlier-template"), drifted=True
    )
    assert (
        is_evidence(member(0, "between"), member(1, "new"), claims=(*CLAIMS, between)) is expected
    )


@pytest.mark.parametrize(("node", "expected"), [("old", False), ("new", True)])
def test_the_successor_stands_for_a_workload_that_is_too_large_to_list(
    node: str, expected: bool
) -> None:
    healthy = (member(number, "old", ready=True) for number in range(500))
    assert is_evidence(*healthy, member(500, node)) is expected


@pytest.mark.parametrize("surge", [True, False])
def test_an_unscheduled_pod_counts_only_if_no_successor_was_ready_first(surge: bool) -> None:
    assert is_evidence(member(0, ""), record=replace(CANARY, surge=surge)) is not surge
