"""Tests when a moved workload has recovered, and when the new node is to blame if it has not."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime

import pytest

from hooks.cluster.errors import OutOfTime, Refused
from hooks.rotation.health.recovery import (
    count_before_drain,
    fails_by_itself,
    has_relapsed,
    may_be_crash_looping,
    missing_pods,
)
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.records import Move, Revision, Workload
from tests.rotation.health.objects import LAST_WEEK, MINUTE, NOW, claim, pod, reader_of

STARTED = NOW - 20 * MINUTE
GOOD, NEW = Revision("ami-good"), Revision("ami-new")
DB = Workload("shop", "StatefulSet", "db", 3)
JOB = Workload("shop", "Job", "report", 2, finite=True)
MOVE = Move("gone", STARTED, (DB,), GOOD, NEW, "new")
CLAIMS = (claim("old", revision=GOOD), claim("early", revision=NEW), claim("later", NOW - MINUTE))
NODES = (Node("foreign-old", created=LAST_WEEK), Node("foreign-new", created=NOW - MINUTE))


def down(name: str, node: str, revision: str = "1") -> Pod:
    return pod(name, node, ready=False, labels={"app": "db", "controller-revision-hash": revision})


def up(name: str) -> Pod:
    return pod(name, labels={"app": "db", "controller-revision-hash": "1"})


def blames_the_workload(pods: Sequence[Pod], workload: Workload = DB) -> bool:
    reader = reader_of(*pods, wanted={"db": 3, "report": 2}, nodes=NODES)
    return fails_by_itself(
        reader, CLAIMS, MOVE, workload, NOW, 15 * MINUTE, suspects=frozenset({NEW})
    )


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
    assert list(count_before_drain(reader, "old")) == [Workload("shop", "StatefulSet", "db", 1, 1)]


def test_a_workload_that_may_not_be_read_is_not_recorded() -> None:
    reader = reader_of(pod("db-0"), error=Refused(403, "forbidden"))
    assert list(count_before_drain(reader, "old")) == []


def test_a_sync_that_runs_out_of_time_records_no_incomplete_list() -> None:
    with pytest.raises(OutOfTime):
        list(count_before_drain(reader_of(pod("db-0"), error=OutOfTime("late")), "old"))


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


@pytest.mark.parametrize(
    ("pods", "own_fault"),
    [
        pytest.param([up("db-0"), down("db-2", "new")], False, id="only on the successor"),
        pytest.param([up("db-0"), down("db-2", "")], False, id="unscheduled"),
        pytest.param([up("db-0"), down("db-2", "later")], False, id="on another new node"),
        pytest.param([up("db-0"), down("db-2", "early")], False, id="on the new revision"),
        pytest.param([down("db-2", "foreign-new")], False, id="on a new node of another NodePool"),
        pytest.param([down("db-2", "foreign-old")], True, id="on an old node of another NodePool"),
        pytest.param([up("db-0"), down("db-1", "old"), down("db-2", "new")], True, id="on both"),
        pytest.param([down("db-0", "old")], True, id="an earlier Pod blocks the missing one"),
        pytest.param([up("db-0")], False, id="a Pod is missing without an explanation"),
    ],
)
def test_a_workload_fails_by_itself_if_it_fails_on_old_nodes(
    pods: list[Pod], own_fault: bool
) -> None:
    assert blames_the_workload(pods) is own_fault


@pytest.mark.parametrize(
    ("ready_age", "unready_age", "revision", "own_fault"),
    [
        pytest.param(3, 1, "1", True, id="the rollout progresses"),
        pytest.param(12, 9, "1", False, id="its latest Pod is stuck"),
        pytest.param(30, 1, "1", False, id="no Pod has started since the drain"),
        pytest.param(3, 1, "2", False, id="no Pod of that version has started"),
    ],
)
def test_a_long_rollout_is_not_blamed_on_the_new_node(
    ready_age: int, unready_age: int, revision: str, own_fault: bool
) -> None:
    pods = [
        replace(up("db-1"), created=NOW - ready_age * MINUTE),
        replace(down("db-0", "new", revision), created=NOW - unready_age * MINUTE),
    ]
    assert blames_the_workload(pods) is own_fault


@pytest.mark.parametrize("others_run", [True, False])
def test_a_node_of_a_third_revision_is_old_only_if_other_pods_run_on_it(others_run: bool) -> None:
    claims = (*CLAIMS, claim("third", revision=Revision("ami-third")))
    other = pod("web-0", "third", ready=others_run, controller_name="web", labels={"app": "web"})
    reader = reader_of(
        down("db-0", "third"), other, wanted={"db": 3}, nodes=[Node("third", ready=True)]
    )
    own_fault = fails_by_itself(
        reader, claims, MOVE, DB, NOW, 15 * MINUTE, suspects=frozenset({NEW})
    )
    assert own_fault is others_run


@pytest.mark.parametrize(("revision", "own_fault"), [("1", False), ("2", True)])
def test_a_pod_that_failed_before_is_an_excuse_only_if_its_whole_rollout_fails(
    revision: str, own_fault: bool
) -> None:
    pods = up("db-0"), down("db-1", "old", revision), down("db-2", "new", revision)
    assert blames_the_workload(pods, DB._replace(ready=2, unready=1)) is own_fault


@pytest.mark.parametrize(("minutes", "own_fault"), [(1, True), (10, False)])
def test_only_a_stuck_pod_of_a_job_counts_against_the_new_node(
    minutes: int, own_fault: bool
) -> None:
    created = NOW - minutes * MINUTE
    starting = pod("report-a", "new", ready=False, controller_kind="Job", created=created)
    assert blames_the_workload([starting], JOB) is own_fault


@pytest.mark.parametrize(("node", "own_fault"), [("old", True), ("new", False)])
def test_the_successor_stands_for_a_workload_that_is_too_large_to_list(
    node: str, own_fault: bool
) -> None:
    pods = [*(up(f"db-{n}") for n in range(500)), down("db-500", node)]
    assert blames_the_workload(pods) is own_fault


def test_a_pod_that_has_only_just_failed_on_an_old_node_excuses_nothing() -> None:
    recent = replace(down("db-1", "old"), ready_since=NOW - MINUTE)
    assert not blames_the_workload([down("db-0", "new"), recent, up("db-2")])


@pytest.mark.parametrize(
    ("phases", "excused"), [(["Failed"], False), (["Failed", "Succeeded"], True)]
)
def test_a_job_whose_pods_all_fail_on_the_successor_is_not_excused(
    phases: list[str], excused: bool
) -> None:
    tried = [
        replace(pod(f"report-{n}", "new", ready=False, controller_kind="Job"), phase=phase)
        for n, phase in enumerate(phases)
    ]
    assert blames_the_workload(tried, JOB) is excused


@pytest.mark.parametrize(("age", "relapsed"), [(60, False), (15, True), (1, False)])
def test_only_a_pod_that_the_move_created_can_relapse(age: int, relapsed: bool) -> None:
    reader = reader_of(replace(down("db-0", "new"), created=NOW - age * MINUTE), wanted={"db": 1})
    assert has_relapsed(reader, MOVE, DB, NOW - 10 * MINUTE) is relapsed


@pytest.mark.parametrize("replicas", [1, 500])
@pytest.mark.parametrize(
    ("restarted", "ready_for", "looping"), [(True, 1, True), (True, 6, False), (False, 1, False)]
)
def test_a_pod_that_has_crashed_must_stay_ready_for_a_while(
    replicas: int, restarted: bool, ready_for: int, looping: bool
) -> None:
    moved = replace(
        pod("db-0", "new"),
        created=STARTED,
        restarted=restarted,
        ready_since=NOW - ready_for * MINUTE,
    )
    others = (pod(f"db-{n}") for n in range(1, replicas))
    reader = reader_of(moved, *others, wanted={"db": replicas})
    assert may_be_crash_looping(reader, MOVE, DB, NOW - 5 * MINUTE) is looping
