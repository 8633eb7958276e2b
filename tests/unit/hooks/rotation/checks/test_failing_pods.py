"""Tests when the Pods on the nodes on trial stop the next drain, and when they are enough for a halt."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from hooks.rotation.checks.may_move.failing_pods import (
    blocker_of_any_drain,
    blocker_while_there_is_time,
    failures_under,
)
from hooks.rotation.health.trial import FailingPod
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import DEFAULT_POLICY, Safety
from hooks.rotation.model.reader import Reader, ReadFailure, ReadTimeoutError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Broken, Unrecovered, Workload
from hooks.rotation.model.trial import Halt
from hooks.rotation.model.verdicts import Cause
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, claim, reader_of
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

TWO_NODES = on_trial(trial("new", "second"))
DB = Workload("shop", "StatefulSet", "db", 1)
PULL_BEGAN = NOW - 20 * MINUTE
WITHOUT_REGISTRY = [stuck(name, NO_REGISTRY, created=PULL_BEGAN) for name in ("db-0", "web-0")]
YESTERDAY = NOW - timedelta(days=1)
WAITING_SINCE_YESTERDAY = [
    moved("other-0"),
    *(stuck(name, "ContainerCreating", created=YESTERDAY) for name in ("db-0", "web-0")),
]


def beside_an_old_node(pods: Sequence[Pod]) -> Reader:
    nodes = [Node("old", owner_claim="old")]
    return reader_of(*pods, wanted={"db": 3}, nodes=nodes, claims=[claim("old", revision=GOOD)])


def failures_of(pods: Sequence[Pod], pool: Pool) -> list[FailingPod]:
    return failures_under(DEFAULT_POLICY, beside_an_old_node(pods), pool, NOW)


def halts(*pods: Pod, pool: Pool = TWO_NODES, threshold: int = 1) -> bool:
    """Return whether no node is drained, because the evidence is about to halt the NodePool."""
    policy = replace(DEFAULT_POLICY, safety=Safety(failure_threshold=threshold))
    blocker = blocker_of_any_drain(policy, beside_an_old_node(pods), pool, NOW)
    return blocker is not None and blocker.detail.endswith("The new nodes appear to be faulty")


def test_two_witnesses_halt_even_on_one_node() -> None:
    works = moved("db-2", "old", created=LAST_WEEK)
    assert halts(crashed("db-0"), stuck("web-0"))
    assert halts(crashed("db-0"), crashed("db-1", "second"), works)
    assert halts(crashed("db-0"), crashed("db-1"), works)
    assert not halts(crashed("db-0"), works)
    assert not halts(*WITHOUT_REGISTRY)


@pytest.mark.parametrize("node", ["new", "second"])
def test_one_workload_that_works_on_no_old_node_halts_nothing(node: str) -> None:
    assert not halts(crashed("db-0"), crashed("db-1", node))


def test_a_return_is_no_second_witness() -> None:
    failed = (FailedWorkload("web", Cause.REVISION),)
    returned = Return("other", "other", NOW, failures=failed, revision=NEW)
    assert not halts(crashed("db-0"), pool=on_trial(returns=Returns((returned,))))


def test_the_failures_must_be_on_as_many_nodes_as_the_threshold() -> None:
    assert not halts(crashed("db-0"), crashed("web-0"), threshold=2)
    assert halts(crashed("db-0"), crashed("web-0", "second"), threshold=2)


def test_the_successor_of_a_rotation_that_is_still_verified_is_on_trial() -> None:
    pool = on_trial(lanes=(Lane(verifying=rotation("second", workloads=(DB,))),))
    assert halts(crashed("web-0"), crashed("db-0", "second"), pool=pool)


@pytest.mark.parametrize(
    ("canary", "unready", "expected"), [(True, 0, True), (True, 1, False), (False, 0, False)]
)
def test_one_witness_is_enough_if_a_drain_has_put_a_steady_pod_on_the_canary(
    canary: bool, unready: int, expected: bool
) -> None:
    record = rotation(workloads=(DB._replace(unready=unready),), canary=canary)
    pool = with_lane(Pool("api"), anchor=record.claim, delete_decided=True, to_verify=record)
    assert halts(stuck("db-0"), pool=pool) is expected


def test_a_first_crash_stops_all_drains_and_is_quoted() -> None:
    reader = reader_of(crashed("db-0", restarts=1))
    blocker = blocker_of_any_drain(DEFAULT_POLICY, reader, on_trial(), NOW)
    assert blocker is not None
    assert blocker.until == NOW + 14 * MINUTE
    assert "In Pod shop/db-0, container app last terminated with OOMKilled." in blocker.detail


def test_a_rotation_during_a_halt_does_not_wait() -> None:
    reader = reader_of(crashed("db-0", restarts=1))
    halted = on_trial(halt=Halt(1, NOW, trial()))
    assert blocker_of_any_drain(DEFAULT_POLICY, reader, halted, NOW) is None


def test_several_unexplained_failures_stop_all_drains_only_for_the_rest_of_the_window() -> None:
    reader = reader_of(*WITHOUT_REGISTRY)
    blocker = blocker_of_any_drain(DEFAULT_POLICY, reader, on_trial(), NOW)
    assert blocker is not None
    assert blocker.until == PULL_BEGAN + timedelta(hours=12)
    later = reader_of(*WAITING_SINCE_YESTERDAY)
    assert (
        blocker_of_any_drain(DEFAULT_POLICY, later, on_trial(trial(since=YESTERDAY)), NOW) is None
    )


@pytest.mark.parametrize("no_success_since", [True, False])
def test_later_they_stop_the_nodes_that_can_wait_until_a_rotation_succeeds(
    no_success_since: bool,
) -> None:
    broken = Broken(DB, "gone", YESTERDAY, suspect=no_success_since)
    pool = on_trial(trial(since=YESTERDAY), unrecovered=Unrecovered((broken,)))
    blocker = blocker_while_there_is_time(failures_of(WAITING_SINCE_YESTERDAY, pool), pool, (), NOW)
    assert (blocker is not None) is no_success_since


@pytest.mark.parametrize(
    ("pod", "last_drain", "running", "waits"),
    [
        (stuck("db-0"), 0, False, False),
        (stuck("db-0"), 60, True, True),
        (moved("db-0", ready=False, ready_since=STARTED + 8 * MINUTE), 15, False, True),
        (crashed("db-0"), 15, False, True),
        (crashed("db-0"), 16, False, False),
        (crashed("db-0", ran=100), 60, False, False),
        (WITHOUT_REGISTRY[0], 0, True, False),
    ],
)
def test_one_workload_that_counts_leaves_the_next_failure_time_to_show(
    pod: Pod, last_drain: int, running: bool, waits: bool
) -> None:
    pool = with_lane(on_trial(), last_rotation_at=NOW - last_drain * MINUTE)
    others = [rotation("other")] * running
    blocker = blocker_while_there_is_time(failures_of([pod], pool), pool, others, NOW)
    assert (blocker is not None) is waits


def test_a_failed_read_stops_all_drains_and_is_quoted() -> None:
    reader = reader_of(crashed("db-0"), error=ReadFailure("403 Forbidden"))
    blocker = blocker_of_any_drain(DEFAULT_POLICY, reader, on_trial(), NOW)
    assert blocker is not None
    assert blocker.reason is Reason.HEALTH_UNKNOWN
    assert "(error: 403 Forbidden)" in blocker.detail


def test_a_sync_that_is_out_of_time_decides_nothing() -> None:
    reader = reader_of(crashed("db-0"), error=ReadTimeoutError())
    with pytest.raises(ReadTimeoutError):
        blocker_of_any_drain(DEFAULT_POLICY, reader, on_trial(), NOW)


@pytest.mark.parametrize(
    ("drifted_at", "waits"),
    [
        pytest.param(None, True, id="current"),
        pytest.param(NOW, False, id="pinned"),
        pytest.param(STARTED, True, id="in a drift loop"),
    ],
)
def test_failing_pods_do_not_postpone_the_rollback_of_their_node(
    drifted_at: datetime | None, waits: bool
) -> None:
    claims = [claim("new", STARTED, drifted=drifted_at is not None, drifted_at=drifted_at)]
    reader = reader_of(*WITHOUT_REGISTRY, nodes=[Node("new", owner_claim="new")], claims=claims)
    assert (blocker_of_any_drain(DEFAULT_POLICY, reader, on_trial(), NOW) is not None) is waits
