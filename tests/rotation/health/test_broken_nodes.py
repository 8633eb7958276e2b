"""Tests which failing Pods show that a Drifted node is broken, and which only show a tenant's trouble."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from hooks.rotation.health.broken_nodes import BrokenNode, NodeExaminer
from hooks.rotation.health.drift import is_outdated
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Controller, Crash, Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import (
    FailedRotations,
    Revision,
    VerificationRecord,
    Watch,
    Workload,
)
from hooks.rotation.model.urgent import Repairs
from hooks.rotation.model.verdicts import Cause
from tests.rotation.health.objects import LAST_WEEK, MINUTE, NOW, app, claim, pod, reader_of
from tests.support.observations import observed

HOUR = timedelta(hours=1)
GOOD, BAD = Revision("good"), Revision("bad")
POOL = Pool("api", "uid")
PINNED = NOW - 20 * MINUTE
REPAIRING = replace(POOL, repair=Repairs(PINNED, NOW + HOUR, frozenset(), frozenset()))
NEW = claim("new", NOW - 48 * HOUR, revision=BAD, drifted=True, drifted_at=PINNED)
OLD = claim("old", revision=GOOD, drifted=True, drifted_at=NOW - 50 * HOUR)
DB = Workload("shop", "StatefulSet", "db", 1)


def stopped(name: str, ago: timedelta = HOUR, node: str = "new", **changes: Any) -> Pod:
    """Return a Pod that has worked on its node, and is not Ready any more."""
    times = {"created": NEW.created, "started": NEW.created, "ready_since": NOW - ago}
    return pod(name, node, ready=False, **times | changes)


def stillborn(name: str, ago: timedelta = HOUR, **changes: Any) -> Pod:
    """Return a Pod that has never been Ready."""
    return stopped(name, ago, created=NOW - ago, started=NOW - ago, **changes)


def crashing(name: str, restarts: int, ran: timedelta = MINUTE) -> Pod:
    crash = Crash("OOMKilled", restarts, ran, None)
    return stopped(name, MINUTE, last_crash=crash, restarts=restarts, problem="CrashLoopBackOff")


def examine(
    *pods: Pod,
    claims: Sequence[Claim] = (NEW,),
    pool: Pool = POOL,
    known: frozenset[str] = frozenset(),
    controllers: dict[str, Controller] | None = None,
) -> list[BrokenNode]:
    owners = [each.controller_name for each in pods]
    wanted = {name: Controller(app(name), owners.count(name)) for name in owners}
    reader = reader_of(*pods, wanted=wanted | (controllers or {}))
    examiner = NodeExaminer(reader, observed(NOW, pool, (), claims), Safety(), pool.failures)
    return examiner.broken_nodes(claims[:1], known)


def test_a_pod_that_has_stopped_working_before_the_change_is_enough() -> None:
    assert examine(stopped("db-0")) == [BrokenNode(NEW, runs_nothing=True, keeps_down=True)]


def test_a_working_neighbour_and_a_working_replica_are_noted() -> None:
    second = claim("second", NEW.created, revision=BAD, drifted=True)
    pods = (stopped("db-0"), pod("db-1", "second"), pod("web-0", "new"))
    found = examine(*pods, claims=(NEW, second))
    assert found == [BrokenNode(NEW, runs_nothing=False, keeps_down=False)]


@pytest.mark.parametrize(
    "pods",
    [
        pytest.param([pod("db-0", "new")], id="healthy"),
        pytest.param([stopped("db-0", 13 * HOUR)], id="broken since yesterday"),
        pytest.param([stopped("db-0", 19 * MINUTE)], id="broken after the change"),
        pytest.param([stillborn("db-0"), stillborn("web-0")], id="never Ready"),
        pytest.param([stopped("db-0", problem="InvalidImageName")], id="its own fault"),
        pytest.param([stopped("db-0", created=None)], id="no creation time"),
        pytest.param([stopped("db-0", controller_kind="Job")], id="a Job"),
        pytest.param([stopped("db-0", controller_kind="")], id="no controller"),
        pytest.param([crashing("db-0", 8)], id="one app crashes"),
        pytest.param([crashing("db-0", 480), crashing("web-0", 480)], id="always crashing"),
        pytest.param([crashing(e, 30, 24 * HOUR) for e in ("db-0", "web-0")], id="daily crashes"),
        pytest.param([stopped("db-0"), stopped("db-1", node="old")], id="fails on every image"),
    ],
)
def test_a_tenants_trouble_is_no_evidence(pods: list[Pod]) -> None:
    assert examine(*pods, claims=(NEW, OLD)) == []


def test_a_failure_counts_only_after_the_recovery_timeout() -> None:
    fresh = replace(NEW, drifted_at=NOW)
    assert examine(stopped("db-0", 14 * MINUTE), claims=(fresh,)) == []
    assert examine(stopped("db-0", 15 * MINUTE), claims=(fresh,))


def test_two_workloads_that_have_begun_to_crash_are_enough() -> None:
    assert examine(crashing("db-0", 8), crashing("web-0", 8))


@pytest.mark.parametrize(("ago", "counts"), [(25 * HOUR, False), (40 * HOUR, True)])
def test_only_a_recent_crash_excuses_a_pod(ago: timedelta, counts: bool) -> None:
    crash = Crash("OOMKilled", 12, MINUTE, NOW - ago)
    assert bool(examine(stopped("db-0", last_crash=crash, restarts=12))) is counts


def test_a_pod_that_was_never_ready_counts_if_its_version_works_on_another_image() -> None:
    assert examine(stillborn("db-0"), pod("db-1", "old"), claims=(NEW, OLD))
    release = stillborn("db-0", labels={"app": "db", "controller-revision-hash": "2"})
    assert examine(release, pod("db-1", "old"), claims=(NEW, OLD)) == []


def test_a_pin_counts_once_karpenter_has_had_time_to_mark_all_nodes() -> None:
    pinned = replace(OLD, drifted=False, drifted_at=None)
    assert examine(stillborn("db-0"), claims=(NEW, pinned))
    assert examine(stillborn("db-0"), claims=(replace(NEW, drifted_at=NOW), pinned)) == []


def test_a_workload_that_was_broken_before_its_pod_moved_does_not_count() -> None:
    pinned = replace(OLD, drifted=False, drifted_at=None)
    always = {"db": Controller(app("db"), 1, unavailable_since=LAST_WEEK)}
    assert examine(stillborn("db-0"), claims=(NEW, pinned), controllers=always) == []


def test_the_watch_and_the_returns_are_evidence() -> None:
    watch = Watch((VerificationRecord("gone", NEW.created, hosts=("new",)),), ("gone",))
    assert examine(crashing("db-0", 8), pool=replace(POOL, watch=watch))
    failures = tuple(FailedWorkload(key, Cause.REVISION) for key in "ab")
    returns = Returns((Return("old", "old", NOW, failures=failures, revision=BAD),))
    assert examine(stillborn("db-0", 30 * HOUR), pool=replace(POOL, returns=returns))


def test_a_pod_that_a_return_has_left_on_the_successor_is_evidence() -> None:
    failure = FailedWorkload("db", Cause.REVISION, workload=DB)
    stranded = replace(
        POOL, returns=Returns((Return("old", "old", NOW, successor="new", failures=(failure,)),))
    )
    assert examine(stillborn("db-0", 30 * HOUR), pool=stranded)
    assert examine(stillborn("web-0", 30 * HOUR), pool=stranded) == []


def test_a_halt_blames_only_its_new_nodes() -> None:
    record = VerificationRecord("gone", NEW.created, (DB,), GOOD, BAD, "new")
    halted = replace(POOL, failures=FailedRotations(1, NOW, record))
    assert examine(stillborn("db-0", MINUTE), pool=halted)
    assert examine(pod("db-0", "new"), stillborn("web-0", 30 * HOUR), pool=halted)
    assert examine(stopped("web-0", 30 * HOUR, "old"), claims=(OLD, NEW), pool=halted) == []


def test_an_old_failure_counts_only_after_a_rollback_or_if_nothing_works() -> None:
    both = (stopped("db-0", 20 * HOUR), stopped("web-0", 20 * HOUR))
    pinned = replace(OLD, drifted=False, drifted_at=None)
    assert examine(*both)
    assert examine(*both, pod("mail-0", "new")) == []
    assert examine(both[0], pod("mail-0", "new"), claims=(NEW, pinned))
    assert examine(both[0], stopped("web-0", 40 * HOUR)) == []


def test_apps_that_are_slow_to_start_after_a_daily_crash_are_no_evidence() -> None:
    crash = Crash("OOMKilled", 3, 23 * HOUR, NOW - HOUR)
    pods = (stopped(name, last_crash=crash, restarts=3) for name in ("db-0", "web-0"))
    assert examine(*pods, claims=(NEW, replace(OLD, drifted=False)), pool=REPAIRING) == []


def test_yesterdays_crash_does_not_explain_that_two_workloads_hang() -> None:
    crash = Crash("OOMKilled", 3, 23 * HOUR, NOW - 20 * HOUR)
    assert examine(*(stopped(name, last_crash=crash, restarts=3) for name in ("db-0", "web-0")))


def replaced(name: str) -> Pod:
    """Return a Deployment's Pod that has never been Ready."""
    labels = {"app": name, "pod-template-hash": "1"}
    return stillborn(
        f"{name}-1-x", controller_kind="ReplicaSet", controller_name=f"{name}-1", labels=labels
    )


@pytest.mark.parametrize("has_rolled_out", [True, False])
def test_two_deployments_that_have_worked_count_without_their_old_pods(
    has_rolled_out: bool,
) -> None:
    controllers = {e: Controller(app(e), 1, has_rolled_out=has_rolled_out) for e in ("api", "web")}
    assert examine(replaced("api"), controllers=controllers) == []
    assert (
        bool(examine(replaced("api"), replaced("web"), controllers=controllers)) is has_rolled_out
    )
    assert bool(examine(replaced("api"), pool=REPAIRING, controllers=controllers)) is has_rolled_out


def test_during_a_repair_a_new_failure_needs_no_evidence_of_its_own() -> None:
    assert examine(stillborn("db-0", 16 * MINUTE), pool=REPAIRING)
    assert examine(stillborn("db-0", 30 * HOUR), pool=REPAIRING) == []
    everywhere = (stillborn("db-0"), stopped("db-1", node="old"))
    assert examine(*everywhere, claims=(NEW, OLD), pool=REPAIRING)
    assert examine(*everywhere, claims=(NEW, replace(OLD, drifted=False)), pool=REPAIRING) == []


def test_a_known_node_stays_broken_while_a_pod_fails_there() -> None:
    known = frozenset({"new"})
    assert examine(stillborn("db-0"), known=known)
    assert examine(pod("db-0", "new"), known=known) == []


def test_a_node_that_is_not_drifted_is_not_outdated_whatever_its_hash() -> None:
    obs = observed(NOW, replace(POOL, template_hash="new"))
    assert is_outdated(obs, NEW)
    assert not is_outdated(obs, replace(NEW, drifted=False))
