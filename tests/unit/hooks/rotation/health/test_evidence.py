"""Tests when a Pod that has not recovered is evidence against a new node."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

from hooks.rotation.health.evidence import got_no_node, witness_of
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Revision, VerificationRecord, Workload
from tests.support.rotation.health_objects import MINUTE, NOW, claim, pod, reader_of
from tests.support.rotation.views import view_of

GOOD, NEW = Revision("ami-good"), Revision("ami-new")
DB = Workload("shop", "StatefulSet", "db", 3)
MOVE = VerificationRecord("gone", NOW - 20 * MINUTE, (DB,), GOOD, NEW, "new")
CLAIMS = (claim("old", revision=GOOD), claim("early", revision=NEW), claim("later", NOW - MINUTE))


def member(number: int, node: str, version: str = "1", **changes: Any) -> Pod:
    labels = {"app": "db", "controller-revision-hash": version}
    defaults: dict[str, Any] = {"ready": False, "created": NOW - 15 * MINUTE, "labels": labels}
    return pod(f"db-{number}", node, **defaults | changes)


def is_evidence(*pods: Pod, workload: Workload = DB, claims: Sequence[Claim] = CLAIMS) -> bool:
    view = view_of(reader_of(*pods, wanted={"db": 3}), *claims)
    return witness_of(view.reader, view.obs, Safety(), MOVE, workload) is not None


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
    failing = member(0, "new", phase=phase, restarts=restarts)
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


@pytest.mark.parametrize("others_run", [True, False])
def test_a_failure_on_a_node_of_a_third_revision_clears_the_successor_only_if_that_node_works(
    others_run: bool,
) -> None:
    claims = (*CLAIMS, claim("between", revision=Revision("ami-new", "earlier-template")))
    pods = member(0, "between"), member(1, "new"), pod("web-0", "between", ready=others_run)
    assert is_evidence(*pods, claims=claims) is not others_run


@pytest.mark.parametrize(("node", "expected"), [("old", False), ("new", True)])
def test_the_successor_stands_for_a_workload_that_is_too_large_to_list(
    node: str, expected: bool
) -> None:
    healthy = (member(number, "old", ready=True) for number in range(500))
    assert is_evidence(*healthy, member(500, node)) is expected


def test_a_job_whose_pods_all_fail_on_the_successor_counts() -> None:
    failed = pod("report-a", "new", ready=False, controller_kind="Job", phase="Failed")
    assert is_evidence(failed, workload=Workload("shop", "Job", "report", 1, finite=True))


@pytest.mark.parametrize("surge", [True, False])
def test_an_unscheduled_pod_counts_only_if_no_successor_was_ready_first(surge: bool) -> None:
    reader = reader_of(member(0, ""), wanted={"db": 3})
    assert got_no_node(reader, replace(MOVE, surge=surge), DB) is not surge
