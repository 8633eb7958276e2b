"""Tests which dead Pods are evicted, which get their node rotated, and which are left alone."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from hooks.rotation.health.drift import is_outdated
from hooks.rotation.model.moves import FailedWorkload, MoveState, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Controller, Crash, Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import LIST_LIMIT, ReadError, ReadTimeoutError
from hooks.rotation.model.records import VerificationRecord, Workload
from hooks.rotation.model.urgent import Eviction, Repairs
from hooks.rotation.model.verdicts import Cause
from hooks.rotation.state.workloads import workload_key
from hooks.rotation.trust.repair.diagnosis import MAX_WORKLOADS, Diagnosis, Examiner, Trial
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, app, pod
from tests.support.rotation.observations import observed
from tests.support.rotation.repair_objects import (
    BAD,
    CLOSED_PDB,
    CURRENT,
    DB,
    HALT,
    HOUR,
    NEW,
    NOW_OPEN,
    OLD,
    PINNED,
    PLAIN,
    POLICY,
    POOL,
    SECOND,
    WEB,
    crashing,
    evicted,
    healthy,
    stillborn,
    stopped,
    view_of,
)

CLAIMS = (NEW, SECOND, CURRENT)
FIRST, SCOUT, FOLLOWS = Trial.FIRST_OF_WORKLOAD, Trial.FIRST_OF_NODEPOOL, Trial.WORKS_ELSEWHERE
AFTER_THE_DRIFT = 16 * MINUTE
NEIGHBOUR = healthy("mail-0", "new")


def diagnose(*pods: Pod, policy: Policy = POLICY, turn: int = 0, **world: Any) -> Diagnosis:
    world.setdefault("claims", CLAIMS)
    view = view_of(pods, policy=policy, **world)
    drifted = [each for each in view.obs.claims if each.drifted]
    return Examiner(view, view.reader, policy).diagnose(drifted, turn)


def cures(*pods: Pod, **world: Any) -> dict[str, Trial]:
    diagnosis = diagnose(*pods, **world)
    assert diagnosis.broken == {}
    return {cure.dead.pod.name: cure.trial for cure in diagnosis.cures}


def of_deployment(name: str) -> Pod:
    labels = {"app": name, "pod-template-hash": "1"}
    return stillborn(
        f"{name}-1-x", controller_kind="ReplicaSet", controller_name=f"{name}-1", labels=labels
    )


# --- Which Pods are dead. ---


@pytest.mark.parametrize(
    "dead",
    [
        pytest.param(stopped("db-0"), id="it hangs"),
        pytest.param(stopped("db-0", 15 * MINUTE), id="for just the timeout"),
        pytest.param(stopped("db-0", 47 * HOUR), id="since the weekend"),
        pytest.param(stillborn("db-0"), id="it was never Ready"),
        pytest.param(crashing("db-0", 8), id="it crashes"),
        pytest.param(stillborn("db-0", phase="Pending", problem="ErrImagePull"), id="no registry"),
        pytest.param(
            stopped("db-0", last_crash=Crash("OOMKilled", 1, 9 * HOUR, NOW - 20 * HOUR)),
            id="it crashed yesterday",
        ),
    ],
)
def test_a_dead_pod_is_evicted(dead: Pod) -> None:
    assert list(cures(dead)) == ["db-0"]


@pytest.mark.parametrize(
    "left",
    [
        pytest.param(pod("db-0", "new"), id="healthy"),
        pytest.param(stopped("db-0", 14 * MINUTE), id="it has time left"),
        pytest.param(crashing("db-0", 2), id="a young crash loop"),
        pytest.param(stopped("db-0", 73 * HOUR), id="sick for three days"),
        pytest.param(stopped("db-0", problem="InvalidImageName"), id="its own fault"),
        pytest.param(stopped("db-0", controller_kind="Job"), id="a Job"),
        pytest.param(stopped("db-0", controller_kind="DaemonSet"), id="a DaemonSet"),
        pytest.param(stopped("db-0", controller_kind=""), id="no controller"),
        pytest.param(stopped("db-0", node="current"), id="its node is not Drifted"),
        pytest.param(
            stopped("db-0", last_crash=Crash("OOMKilled", 1, 9 * HOUR, NOW - HOUR), restarts=1),
            id="it may replay a log",
        ),
        pytest.param(stillborn("db-0", AFTER_THE_DRIFT), id="it may start slowly"),
    ],
)
def test_any_other_pod_stays(left: Pod) -> None:
    assert cures(left) == {}


def test_a_pod_gets_twice_the_time_that_a_sibling_has_needed() -> None:
    slow = replace(healthy("db-1"), ready_since=NOW - 10 * HOUR + 31 * MINUTE)
    assert cures(stillborn("db-0"), slow) == {}
    assert cures(stillborn("db-0", 63 * MINUTE), slow) == {"db-0": FOLLOWS}


def test_a_workload_that_is_slow_on_any_node_is_left_alone() -> None:
    slow = replace(POOL, slow_anywhere=((workload_key(stillborn("db-0")), ""),))
    assert cures(stillborn("db-0"), pool=slow) == {}


def test_a_workload_that_was_short_before_its_pod_was_replaced_is_left_alone() -> None:
    always = {"db": Controller(app("db"), 1, unavailable_since=LAST_WEEK)}
    assert cures(stillborn("db-0"), controllers=always) == {}


def test_a_pod_that_is_ready_between_its_crashes_waits_for_the_next_one() -> None:
    crash = Crash("OOMKilled", 8, 8 * MINUTE, NOW - MINUTE)
    ready = pod("db-0", "new", last_crash=crash, restarts=8, ready_since=NOW - MINUTE)
    assert cures(replace(ready, created=NEW.created)) == {}


# --- Releases. ---

RELEASE = (
    of_deployment("api"),
    replace(of_deployment("api"), name="api-1-y", conditions=NEIGHBOUR.conditions),
)


@pytest.mark.parametrize(
    ("state", "is_evicted"),
    [({"has_rolled_out": True}, True), ({"replaced_pod": "uid"}, True), ({}, False)],
)
def test_a_deployments_pod_stays_during_a_release(state: dict[str, Any], is_evicted: bool) -> None:
    controllers = {"api": Controller(app("api"), 2, **state)}
    assert bool(cures(*RELEASE, controllers=controllers)) is is_evicted


def test_a_release_is_no_excuse_for_an_app_that_is_down() -> None:
    assert cures(of_deployment("api"), controllers={"api": Controller(app("api"), 1)})


def test_a_statefulsets_pod_stays_while_its_versions_differ() -> None:
    release = stillborn("db-1", labels={"app": "db", "controller-revision-hash": "2"})
    assert cures(healthy("db-0"), release) == {}


@pytest.mark.parametrize(("claim", "name"), [("new", "web"), ("second", "api")])
def test_a_release_is_no_excuse_once_an_eviction_has_helped(claim: str, name: str) -> None:
    controllers = {"api": Controller(app("api"), 2)}
    pool = evicted(Eviction(claim, Workload("shop", "Deployment", name), NOW - 10 * MINUTE))
    assert cures(*RELEASE, controllers=controllers, pool=pool)


# --- The order of the experiments. ---


def test_one_pod_of_each_workload_goes_first_and_the_others_follow_a_healthy_one() -> None:
    dead = (stopped("db-0"), stopped("db-1", node="second"), stopped("web-0"))
    assert cures(*dead) == {"db-0": FIRST, "web-0": FIRST}
    expected = {"db-0": FOLLOWS, "db-1": FOLLOWS, "web-0": FIRST}
    assert cures(*dead, healthy("db-2")) == expected


def test_the_others_get_a_minute_to_recover_with_their_sibling() -> None:
    recovered = replace(healthy("db-1"), ready_since=NOW - MINUTE / 2)
    assert cures(stopped("db-0"), recovered) == {}


def test_after_the_drift_one_pod_goes_for_the_nodepool_until_a_current_node_works() -> None:
    dead = (stopped("db-0", AFTER_THE_DRIFT), stopped("web-0", 17 * MINUTE))
    assert cures(*dead) == {"web-0": SCOUT}
    assert cures(*dead, pool=evicted(Eviction("new", WEB, NOW))) == {"web-0": SCOUT}
    assert cures(dead[0], pool=evicted(Eviction("second", WEB, NOW - 5 * MINUTE))) == {}
    in_vain = evicted(Eviction("second", WEB, NOW - 46 * MINUTE, in_vain=True))
    earlier = replace(NEW, drifted_at=NOW - 2 * HOUR)
    assert cures(stopped("db-0"), pool=in_vain, claims=(earlier,)) == {"db-0": SCOUT}
    assert cures(*dead, healthy("mail-0")) == {"db-0": FIRST, "web-0": FIRST}
    assert cures(*dead, stopped("mail-0")) == {"mail-0": FIRST}


def test_no_pod_tries_a_node_from_which_a_move_has_gone_back() -> None:
    failures = (FailedWorkload("a", Cause.REVISION),)
    returns = Returns((Return("old", "old", NOW, failures=failures, revision=BAD),))
    assert cures(stopped("db-0"), pool=replace(POOL, returns=returns)) == {}


JUST_NOW = Eviction("new", DB, NOW - MINUTE)


@pytest.mark.parametrize(
    ("others", "eviction"),
    [
        pytest.param([stillborn("db-1", MINUTE, "current")], None, id="it starts"),
        pytest.param([stillborn("db-1", MINUTE, "", phase="Pending")], None, id="it has no node"),
        pytest.param([], replace(JUST_NOW, claim="second"), id="it is chosen on another node"),
        pytest.param([stillborn("db-1", MINUTE / 2, "second")], JUST_NOW, id="it was replaced"),
        pytest.param([stopped("db-1", deleting=True)], JUST_NOW, id="it is stopping"),
    ],
)
def test_no_second_pod_goes_while_the_first_is_on_its_way(
    others: Sequence[Pod], eviction: Eviction | None
) -> None:
    assert cures(stopped("db-0"), *others, pool=evicted(*filter(None, [eviction]))) == {}


def test_a_decided_pod_stays_the_choice() -> None:
    dead = (stopped("db-0", 2 * HOUR), stopped("db-1", node="second"))
    pool = evicted(Eviction("new", WEB, NOW), Eviction("second", DB, NOW))
    assert cures(*dead, pool=pool) == {"db-1": FIRST}


def test_a_workload_that_fails_on_a_current_node_too_is_left_alone() -> None:
    assert cures(stopped("db-0"), stopped("db-1", node="current")) == {}
    assert cures(stopped("db-0"), stopped("db-1", node="of-another-nodepool")) == {}


def test_an_eviction_in_vain_is_repeated_only_after_a_change() -> None:
    def is_repeated(at: timedelta, *others: Pod) -> bool:
        pool = evicted(Eviction("second", DB, PINNED + at, in_vain=True))
        return bool(cures(stopped("db-0"), *others, pool=pool))

    assert not is_repeated(MINUTE)
    assert is_repeated(-MINUTE)
    assert is_repeated(MINUTE, healthy("db-1", ago=5 * MINUTE))


@pytest.mark.parametrize(("ago", "is_repeated"), [(44 * MINUTE, False), (46 * MINUTE, True)])
def test_an_eviction_in_vain_is_repeated_later_if_the_workload_works_elsewhere(
    ago: timedelta, is_repeated: bool
) -> None:
    pool = evicted(Eviction("new", DB, NOW - ago, in_vain=True))
    claims = (replace(NEW, drifted_at=NOW - 2 * HOUR), CURRENT)
    assert bool(cures(stopped("db-0"), healthy("db-1"), pool=pool, claims=claims)) is is_repeated


def test_all_members_of_a_statefulset_that_may_lack_its_quorum_go_together() -> None:
    members = [stopped("db-0"), stopped("db-1", node="second"), stopped("db-2", node="second")]
    assert set(cures(*members).values()) == {Trial.ALL_MEMBERS}
    assert len(cures(*members, pool=evicted(JUST_NOW, replace(JUST_NOW, claim="second")))) == 3


def test_an_ordered_statefulset_loses_no_pod_that_it_would_not_recreate() -> None:
    ordered = {"db": Controller(app("db"), 3, first_ordinal=0)}
    pods = (stopped("db-0"), stopped("db-1"), healthy("db-2"))
    assert cures(*pods, controllers=ordered) == {"db-0": FOLLOWS}


def test_a_large_workload_is_judged_by_its_pods_on_the_newest_current_nodes() -> None:
    many = [healthy(f"db-{n}") for n in range(1, LIST_LIMIT + 1)]
    assert cures(stopped("db-0"), *many) == {"db-0": FOLLOWS}


def test_many_workloads_are_read_in_turns_and_the_decided_ones_in_each() -> None:
    dead = [stopped(f"app{n:02}-0") for n in range(2 * MAX_WORKLOADS)]
    turns = [diagnose(*dead, turn=turn) for turn in range(2)]
    assert [len(each.cures) for each in turns] == [MAX_WORKLOADS] * 2
    assert len({cure.dead.pod.name for each in turns for cure in each.cures}) == len(dead)
    assert all("new" not in each.sound for each in turns)
    pool = evicted(Eviction("new", WEB, NOW))
    assert all("web-0" in cures(*dead, stopped("web-0"), pool=pool, turn=n) for n in range(2))


# --- Rotations in progress. ---


def test_nothing_is_evicted_during_a_return() -> None:
    going_back = replace(OLD, move=MoveState(NOW, "current", returned=NOW))
    pool = with_lane(POOL, anchor="old")
    assert cures(stopped("db-0"), pool=pool, claims=(NEW, going_back)) == {}


@pytest.mark.parametrize(
    ("started", "moved", "is_evicted"),
    [(2 * HOUR, WEB, False), (2 * HOUR, DB, True), (MINUTE, WEB, True)],
)
def test_a_pod_that_has_died_during_another_workloads_move_waits_for_its_end(
    started: timedelta, moved: Any, is_evicted: bool
) -> None:
    record = VerificationRecord("old", NOW - started, (moved,))
    pool = with_lane(POOL, anchor="old", to_verify=record)
    assert bool(cures(stopped("db-0"), pool=pool, claims=(NEW, OLD))) is is_evicted


def test_the_old_node_of_a_rotation_is_left_to_that_rotation() -> None:
    pool = with_lane(POOL, anchor="new")
    assert cures(stopped("db-0"), pool=pool) == {}
    repair = Repairs(NOW, NOW, frozenset(), frozenset({"new"}))
    found = diagnose(stopped("db-0", 20 * HOUR), NEIGHBOUR, pool=replace(pool, repair=repair))
    assert "because its node is being rotated" in found.broken["new"].why


# --- Dead Pods that cannot be evicted. ---

KEPT: dict[str, Any] = {"pdbs": [CLOSED_PDB]}
HALTED = replace(POOL, failures=HALT)


@pytest.mark.parametrize(
    ("changes", "world", "words", "is_urgent"),
    [
        ({}, KEPT, "PodDisruptionBudget shop/db refuses that", True),
        ({}, {"denial": ReadError("forbidden")}, "lacks the permission", True),
        ({}, {"denial": "No"}, "an admission webhook or policy denies", False),
        ({"do_not_disrupt": "true"}, {}, "it has karpenter.sh/do-not-disrupt", False),
        ({"assigned_at_creation": True}, {}, "only a drain can move it", False),
        ({}, {"nodes": [Node("new", do_not_disrupt="true")]}, "its Node has", False),
        ({}, {"nodes": []}, "its Node is gone", False),
        ({}, {"policy": PLAIN}, "lacks drift.repairOutsideWindows", False),
        ({}, {"policy": replace(POLICY, rotate_drifted=False)}, "lacks rotateDrifted", False),
        ({}, {"pool": replace(POOL, freeze=NOW + HOUR)}, "rotations are stopped", False),
        ({}, {"policy": replace(POLICY, suspend=True)}, "rotations are stopped", False),
        (
            {},
            {"policy": replace(POLICY, recreate=True), "pool": replace(POOL, static=True)},
            "no capacity",
            False,
        ),
    ],
)
def test_only_a_refusal_of_the_api_server_moves_the_neighbours_by_day(
    changes: dict[str, Any], world: dict[str, Any], words: str, is_urgent: bool
) -> None:
    found = diagnose(stopped("db-0", **changes), NEIGHBOUR, **world)
    assert found.cures == []
    assert words in found.broken["new"].why
    assert found.broken["new"].is_urgent is is_urgent


def test_a_window_allows_evictions_without_the_field() -> None:
    assert cures(stopped("db-0"), policy=replace(PLAIN, windows=(NOW_OPEN,)))


@pytest.mark.parametrize(
    ("ago", "pool", "evidence"),
    [
        (HOUR, POOL, "It failed shortly before the node became Drifted."),
        (13 * HOUR, POOL, None),
        (AFTER_THE_DRIFT, POOL, None),
        (100 * HOUR, HALTED, "The halt blames the node."),
    ],
)
def test_a_rotation_by_day_needs_evidence(ago: timedelta, pool: Pool, evidence: str | None) -> None:
    broken = diagnose(stopped("db-0", ago), NEIGHBOUR, pool=pool, **KEPT).broken
    assert [each.why.endswith(str(evidence)) for each in broken.values()] == [True] * bool(evidence)
    assert all(each.is_urgent for each in broken.values())


def test_a_node_on_which_nothing_works_needs_no_window() -> None:
    assert diagnose(stopped("db-0", 30 * HOUR), policy=PLAIN).broken["new"].is_urgent
    late = stopped("db-0", AFTER_THE_DRIFT)
    assert diagnose(late, **KEPT).broken == {}
    assert diagnose(late, healthy("mail-0"), **KEPT).broken["new"].is_urgent


def test_the_most_urgent_reason_of_a_node_counts() -> None:
    protected = stopped("app-0", do_not_disrupt="true")
    last = stopped("web-0", do_not_disrupt="true")
    found = diagnose(protected, stopped("db-0"), last, NEIGHBOUR, **KEPT)
    assert "shop/db-0" in found.broken["new"].why


@pytest.mark.parametrize(
    "world", [{"error": ReadError("no")}, {"denial": ReadTimeoutError("late")}]
)
def test_a_failed_read_decides_nothing(world: dict[str, Any]) -> None:
    assert diagnose(stopped("db-0"), **world) == Diagnosis(sound={"second"})


def test_a_node_that_is_not_drifted_is_not_outdated_whatever_its_hash() -> None:
    obs = observed(NOW, replace(POOL, template_hash="new"))
    assert is_outdated(obs, NEW)
    assert not is_outdated(obs, replace(NEW, drifted=False))
