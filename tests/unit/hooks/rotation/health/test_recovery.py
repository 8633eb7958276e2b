"""Tests when a moved workload has recovered, and what is reported if it has not."""

from dataclasses import replace
from datetime import datetime

import pytest

from hooks.cluster.errors import OutOfTime, Refused
from hooks.rotation.health.recovery import (
    count_before_drain,
    has_recovered,
    is_progressing,
    missing_pods,
    quote_cause,
    slow_startups,
)
from hooks.rotation.model.pods import Controller, Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Revision, VerificationRecord, Workload
from tests.support.rotation.health_objects import MINUTE, NOW, app, pod, reader_of
from tests.support.rotation.moved import crashed

STARTED = NOW - 20 * MINUTE
GOOD, NEW = Revision("ami-good"), Revision("ami-new")
DB = Workload("shop", "StatefulSet", "db", 3)
JOB = Workload("shop", "Job", "report", 2, finite=True)
MOVE = VerificationRecord("gone", STARTED, (DB,), GOOD, NEW, "new")


def down(name: str, node: str, revision: str = "1") -> Pod:
    return pod(name, node, ready=False, labels={"app": "db", "controller-revision-hash": revision})


def up(name: str) -> Pod:
    return pod(name, labels={"app": "db", "controller-revision-hash": "1"})


def progresses(pods: list[Pod], workload: Workload = DB) -> bool:
    reader = reader_of(*pods, wanted={"db": 3, "report": 2})
    return is_progressing(reader, MOVE, workload, NOW - 7 * MINUTE)


def test_only_workloads_with_a_ready_pod_that_can_move_are_recorded() -> None:
    reader = reader_of(
        pod("db-0"),
        pod("db-1", "elsewhere", ready=False),
        pod("crashing-0", ready=False),
        pod("pinned-0", assigned_at_creation=True),
        pod("bare-0", controller_kind=""),
        pod("agent-x", controller_kind="DaemonSet"),
        pod("deleted-0"),
        wanted={"db": 2, "crashing": 1, "pinned": 1},
    )
    assert list(count_before_drain(reader, "old", Safety(), NOW)) == [
        Workload("shop", "StatefulSet", "db", 1, 1)
    ]


def test_a_workload_that_may_not_be_read_is_not_recorded() -> None:
    reader = reader_of(pod("db-0"), error=Refused(403, "forbidden"))
    assert list(count_before_drain(reader, "old", Safety(), NOW)) == []


def test_a_sync_that_runs_out_of_time_records_no_incomplete_list() -> None:
    with pytest.raises(OutOfTime):
        list(
            count_before_drain(
                reader_of(pod("db-0"), error=OutOfTime("late")), "old", Safety(), NOW
            )
        )


@pytest.mark.parametrize(
    ("wanted", "ready", "missing"),
    [(3, 3, 0), (3, 1, 2), (2, 2, 0), (2, 1, 1), (9, 3, 0), (9, 5, 0)],
)
def test_a_workload_needs_as_many_pods_as_before_or_as_it_now_wants(
    wanted: int, ready: int, missing: int
) -> None:
    reader = reader_of(*(pod(f"db-{n}") for n in range(ready)), wanted={"db": wanted})
    assert missing_pods(reader, DB, STARTED) == missing


def test_a_pod_that_an_operator_has_not_recreated_yet_is_missing() -> None:
    workload = Workload("shop", "Cluster", "db", 2, labels=(("app", "db"),))
    assert missing_pods(reader_of(pod("db-0", controller_kind="Cluster")), workload, STARTED) == 1


def test_a_job_has_recovered_once_a_new_pod_runs() -> None:
    earlier = pod("report-a", controller_kind="Job")
    assert missing_pods(reader_of(earlier, wanted={"report": 2}), JOB, STARTED) == 1
    assert (
        missing_pods(reader_of(replace(earlier, created=NOW), wanted={"report": 2}), JOB, STARTED)
        == 0
    )


@pytest.mark.parametrize(("unready_since", "missing"), [(NOW - 9 * MINUTE, 1), (NOW, 0)])
def test_a_new_pod_of_a_job_does_not_hide_an_earlier_one_that_is_stuck(
    unready_since: datetime, missing: int
) -> None:
    running = replace(pod("report-a", controller_kind="Job"), created=NOW - MINUTE)
    unready = replace(
        pod("report-b", "new", ready=False, controller_kind="Job"), created=unready_since
    )
    assert missing_pods(reader_of(running, unready, wanted={"report": 2}), JOB, STARTED) == missing


@pytest.mark.parametrize(("node", "ready"), [("old", 2), ("elsewhere", 1)])
def test_a_pod_that_keeps_restarting_is_awaited_only_if_it_is_drained(
    node: str, ready: int
) -> None:
    reader = reader_of(crashed("db-0", node, restarts=400), pod("db-1"), wanted={"db": 2})
    assert [each.ready for each in count_before_drain(reader, "old", Safety(), NOW)] == [ready]


def test_a_new_pod_without_a_ready_condition_has_not_recovered() -> None:
    reader = reader_of(pod("db-0", created=NOW, conditions=()), wanted={"db": 1})
    assert not has_recovered(reader, MOVE, Safety(), DB, NOW)


@pytest.mark.parametrize(("minutes", "recorded"), [(5, False), (25, True), (181, False)])
def test_only_a_slow_start_is_recorded(minutes: int, recorded: bool) -> None:
    slow = pod("db-0", created=NOW, ready_since=NOW + minutes * MINUTE)
    pods = [slow, pod("db-1", created=NOW, ready_since=NOW), pod("db-2")]
    assert slow_startups(pods) == (("StatefulSet shop/db", minutes * 60),) * recorded


@pytest.mark.parametrize(
    ("ready_age", "unready_age", "revision", "expected"),
    [
        pytest.param(3, 1, "1", True, id="the rollout progresses"),
        pytest.param(12, 9, "1", False, id="its latest Pod is stuck"),
        pytest.param(30, 1, "1", False, id="no Pod has started since the drain"),
        pytest.param(3, 1, "2", False, id="no Pod of that version has started"),
    ],
)
def test_a_long_rollout_is_not_a_broken_workload(
    ready_age: int, unready_age: int, revision: str, expected: bool
) -> None:
    pods = [
        replace(up("db-1"), created=NOW - ready_age * MINUTE),
        replace(down("db-0", "new", revision), created=NOW - unready_age * MINUTE),
    ]
    assert progresses(pods) is expected


def test_a_workload_whose_pod_cannot_be_created_does_not_progress() -> None:
    assert not progresses([replace(up("db-0"), created=NOW)])


@pytest.mark.parametrize(("minutes", "expected"), [(1, True), (10, False)])
def test_a_job_progresses_unless_a_pod_is_stuck(minutes: int, expected: bool) -> None:
    created = NOW - minutes * MINUTE
    starting = pod("report-a", "new", ready=False, controller_kind="Job", created=created)
    assert progresses([starting], JOB) is expected


@pytest.mark.parametrize(
    ("phases", "expected"), [(["Failed"], False), (["Failed", "Succeeded"], True)]
)
def test_a_job_whose_pods_all_fail_on_the_successor_does_not_progress(
    phases: list[str], expected: bool
) -> None:
    tried = [
        replace(pod(f"report-{n}", "new", ready=False, controller_kind="Job"), phase=phase)
        for n, phase in enumerate(phases)
    ]
    assert progresses(tried, JOB) is expected


@pytest.mark.parametrize(
    ("of_controller", "of_container", "condition", "quote"),
    [
        ("exceeded quota", "x", "y", 'StatefulSet shop/db reports "exceeded quota"'),
        ("", "ImagePullBackOff", "y", 'Pod shop/db-0 reports "ImagePullBackOff"'),
        ("", "", "0/3 nodes are available", 'Pod shop/db-0 reports "0/3 nodes are available"'),
        ("", "", "", ""),
    ],
)
def test_the_cause_is_quoted_and_never_guessed(
    of_controller: str, of_container: str, condition: str, quote: str
) -> None:
    conditions = (("PodScheduled", "False", condition),)
    failing = pod("db-0", phase="Pending", problem=of_container, conditions=conditions)
    reader = reader_of(wanted={"db": Controller(app("db"), 1, problem=of_controller)})
    assert quote_cause(reader, DB, [failing, pod("db-1")]) == quote
