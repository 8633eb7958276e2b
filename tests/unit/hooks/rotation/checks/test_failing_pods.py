"""Tests when the Pods that earlier rotations moved stop the next drain, and when they halt the NodePool."""

from collections.abc import Sequence
from datetime import timedelta

import pytest

from hooks.rotation.checks.may_move.failing_pods import (
    blocker_of_any_drain,
    blocker_while_there_is_time,
    evidence_for_a_halt,
)
from hooks.rotation.health.moved_pods import FailingPod, find_failures
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Controller, Pod
from hooks.rotation.model.policy import DEFAULT_POLICY, Safety
from hooks.rotation.model.reader import ReadError, ReadTimeoutError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Broken, FailedRotations, Revision, Unrecovered, Workload
from hooks.rotation.model.urgent import UrgentRequest
from hooks.rotation.model.verdicts import Cause
from tests.support.rotation.health_objects import MINUTE, NOW, app, claim, pod, reader_of
from tests.support.rotation.moved import (
    NEW,
    NO_REGISTRY,
    STARTED,
    crashed,
    moved,
    rotation,
    stuck,
    watching,
)

TWO_NODES = watching(rotation(), rotation("second"))
DB = Workload("shop", "StatefulSet", "db", 1)
WITHOUT_REGISTRY = stuck("db-0", NO_REGISTRY), stuck("web-0", NO_REGISTRY)
YESTERDAY = rotation(started=NOW - timedelta(days=1))


def failures_of(pods: Sequence[Pod], pool: Pool) -> list[FailingPod]:
    return find_failures(reader_of(*pods, wanted={"db": 3}), pool, Safety(), NOW)


def halts(*pods: Pod, pool: Pool = TWO_NODES, threshold: int = 1) -> bool:
    safety = Safety(failure_threshold=threshold)
    return bool(evidence_for_a_halt(failures_of(pods, pool), pool, safety, NOW))


def test_two_workloads_or_one_on_two_nodes_halt() -> None:
    assert halts(crashed("db-0"), stuck("web-0"))
    assert halts(crashed("db-0"), crashed("db-1", "second"), pod("db-2"))
    assert not halts(crashed("db-0"), crashed("db-1"))
    assert not halts(*WITHOUT_REGISTRY)


def test_one_workload_that_works_on_no_old_node_halts_nothing() -> None:
    assert not halts(crashed("db-0"), crashed("db-1", "second"))


def test_the_status_of_a_very_large_workload_shows_that_it_works_elsewhere() -> None:
    pods = (crashed("db-a"), *(pod(f"db-{n}") for n in range(500)))
    reader = reader_of(*pods, wanted={"db": Controller(app("db"), 501, ready=500)})
    assert [each.works_on_old_node for each in find_failures(reader, TWO_NODES, Safety(), NOW)] == [
        True
    ]


@pytest.mark.parametrize("cause", Cause)
def test_a_return_adds_to_the_evidence(cause: Cause) -> None:
    returned = Return("other", "other", NOW, failures=(FailedWorkload("web", cause),), revision=NEW)
    pool = watching(returns=Returns((returned,)))
    assert halts(crashed("db-0"), pool=pool) is (cause is Cause.REVISION)


def test_the_failures_must_come_from_as_many_rotations_as_the_threshold() -> None:
    assert not halts(crashed("db-0"), crashed("web-0"), threshold=2)
    assert halts(crashed("db-0"), crashed("web-0", "second"), threshold=2)


def test_failures_on_different_images_do_not_add_up() -> None:
    pool = watching(rotation(), rotation("second", new=Revision("ami-newer")))
    assert not halts(crashed("db-0"), crashed("web-0", "second"), pool=pool)


def test_a_rotation_that_is_still_verified_halts_nothing_before_its_verdict() -> None:
    move = rotation("second", workloads=(DB,))
    pool = watching(lanes=(Lane(verifying=move),))
    assert not halts(crashed("web-0"), crashed("db-0", "second"), pool=pool)


def test_a_first_crash_stops_all_drains_and_is_quoted() -> None:
    reader = reader_of(crashed("db-0", restarts=1))
    blocker = blocker_of_any_drain(DEFAULT_POLICY, reader, watching(), NOW)
    assert blocker is not None
    assert blocker.until == NOW + 14 * MINUTE
    assert "In Pod shop/db-0, container app last terminated with OOMKilled." in blocker.detail


def test_the_trial_of_a_halt_does_not_wait() -> None:
    reader = reader_of(crashed("db-0", restarts=1))
    halted = watching(failures=FailedRotations(1, NOW, rotation()))
    assert blocker_of_any_drain(DEFAULT_POLICY, reader, halted, NOW) is None


def test_several_unexplained_failures_stop_all_drains_only_for_the_rest_of_the_window() -> None:
    reader = reader_of(*WITHOUT_REGISTRY)
    blocker = blocker_of_any_drain(DEFAULT_POLICY, reader, watching(), NOW)
    assert blocker is not None
    assert blocker.until == STARTED + timedelta(hours=12)
    assert blocker_of_any_drain(DEFAULT_POLICY, reader, watching(YESTERDAY), NOW) is None


@pytest.mark.parametrize("no_success_since", [True, False])
def test_later_they_stop_the_nodes_that_can_wait_until_a_rotation_succeeds(
    no_success_since: bool,
) -> None:
    broken = Broken(DB, YESTERDAY.claim, STARTED, suspect=no_success_since)
    pool = watching(YESTERDAY, unrecovered=Unrecovered((broken,)))
    blocker = blocker_while_there_is_time(failures_of(WITHOUT_REGISTRY, pool), pool, (), NOW)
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
        (stuck("db-0", NO_REGISTRY), 0, True, False),
    ],
)
def test_one_workload_that_counts_leaves_the_next_failure_time_to_show(
    pod: Pod, last_drain: int, running: bool, waits: bool
) -> None:
    pool = watching(rotation(completed=NOW - last_drain * MINUTE))
    others = [rotation("other")] * running
    blocker = blocker_while_there_is_time(failures_of([pod], pool), pool, others, NOW)
    assert (blocker is not None) is waits


def test_a_failed_read_stops_all_drains_and_is_quoted() -> None:
    reader = reader_of(crashed("db-0"), error=ReadError("403 Forbidden"))
    blocker = blocker_of_any_drain(DEFAULT_POLICY, reader, watching(), NOW)
    assert blocker is not None
    assert blocker.reason is Reason.HEALTH_UNKNOWN
    assert "(error: 403 Forbidden)" in blocker.detail


def test_a_sync_that_is_out_of_time_decides_nothing() -> None:
    reader = reader_of(crashed("db-0"), error=ReadTimeoutError())
    with pytest.raises(ReadTimeoutError):
        blocker_of_any_drain(DEFAULT_POLICY, reader, watching(), NOW)


@pytest.mark.parametrize("drifted", [True, False])
def test_failing_pods_do_not_postpone_the_rollback_of_their_node(drifted: bool) -> None:
    pool = watching(rotate_now=UrgentRequest(NOW, NOW + MINUTE, frozenset({"new"})))
    claims = [claim("new", drifted=drifted)]
    reader = reader_of(*WITHOUT_REGISTRY, nodes=[Node("new", owner_claim="new")], claims=claims)
    assert (blocker_of_any_drain(DEFAULT_POLICY, reader, pool, NOW) is None) is drifted
