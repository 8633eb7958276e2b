"""Tests which dead Pods are detached, evicted or deleted, which are kept, and which are left alone."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from hooks.rotation.healing.rules import MAX_WORKLOADS, Diagnosis, Evidence, Examiner
from hooks.rotation.health.drift import is_outdated
from hooks.rotation.health.workload_keys import workload_key
from hooks.rotation.model.healing import Eviction, Removal
from hooks.rotation.model.moves import FailedWorkload, MoveState, Return, Returns
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import Budget, Controller, Crash, Pod, Volume
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import LIST_LIMIT, ReadFailure, ReadTimeoutError
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.model.verdicts import Cause
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import LAST_WEEK, MINUTE, NOW, app, pod
from tests.support.rotation.observations import observed
from tests.support.rotation.repair_objects import (
    API,
    BAD,
    CLOSED_PDB,
    CURRENT,
    DB,
    DETACHING,
    HALT,
    HOUR,
    NEW,
    NOW_OPEN,
    OLD,
    PINNED,
    POLICY,
    POOL,
    SECOND,
    WEB,
    crashing,
    evicted,
    healthy,
    of_deployment,
    stillborn,
    stopped,
    view_of,
)

CLAIMS = (NEW, SECOND, CURRENT)
FIRST, FOLLOWS = Evidence.OLDER_THAN_DRIFT, Evidence.WORKS_ELSEWHERE
AFTER_THE_DRIFT = 16 * MINUTE
HALTED = replace(POOL, halt=HALT)
LONG_DRIFTED = (replace(NEW, drifted_at=NOW - 5 * HOUR), CURRENT)
UNDER_A_PDB: dict[str, Any] = {"pdbs": [CLOSED_PDB, Budget("api", "shop", app("api"))]}


def diagnose(*pods: Pod, policy: Policy = POLICY, turn: int = 0, **world: Any) -> Diagnosis:
    world.setdefault("claims", CLAIMS)
    view = view_of(pods, policy=policy, **world)
    drifted = [each for each in view.obs.claims if each.drifted]
    return Examiner(view, view.reader, policy).diagnose(drifted, turn)


def cures(*pods: Pod, **world: Any) -> dict[str, Evidence]:
    diagnosis = diagnose(*pods, **world)
    assert diagnosis.kept == []
    return {cure.dead.pod.name: cure.evidence for cure in diagnosis.cures}


def removal(dead: Pod, /, *others: Pod, **world: Any) -> Removal | None:
    """Return how the first Pod is removed. The Deployment ``api`` exists, and its Pods may be detached."""
    world.setdefault("policy", DETACHING)
    world.setdefault("controllers", {"api": Controller(app("api"), 2)})
    diagnosis = diagnose(dead, *others, **world)
    assert diagnosis.kept == []
    return next((cure.removal for cure in diagnosis.cures if cure.dead.pod == dead), None)


# --- Which Pods are dead. ---


@pytest.mark.parametrize(
    "dead",
    [
        pytest.param(stopped("db-0"), id="it hangs"),
        pytest.param(stopped("db-0", 20 * MINUTE), id="since the drift"),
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
        pytest.param(crashing("db-0", 2), id="a young crash loop"),
        pytest.param(stopped("db-0", 73 * HOUR), id="sick for three days"),
        pytest.param(stopped("db-0", problem="InvalidImageName"), id="its own fault"),
        pytest.param(stopped("db-0", controller_kind="Job"), id="a Job"),
        pytest.param(stopped("db-0", controller_kind="DaemonSet"), id="a DaemonSet"),
        pytest.param(stopped("db-0", controller_kind=""), id="no controller"),
        pytest.param(stopped("db-0", node="current"), id="its node is not Drifted"),
        pytest.param(
            stopped(
                "db-0",
                last_crash=Crash("OOMKilled", 1, 9 * HOUR, NOW - HOUR),
                restarts=1,
                volumes=(Volume("data"),),
            ),
            id="it may replay a log",
        ),
        pytest.param(stillborn("db-0", AFTER_THE_DRIFT), id="it may start slowly"),
    ],
)
def test_any_other_pod_stays(left: Pod) -> None:
    assert cures(left) == {}


def test_a_pod_gets_its_recovery_timeout_even_on_a_node_that_the_halt_blames() -> None:
    assert cures(stopped("db-0", 14 * MINUTE), pool=HALTED) == {}
    assert cures(stopped("db-0", 15 * MINUTE), pool=HALTED) == {"db-0": Evidence.BLAMED}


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


# --- The evidence, and the removal. ---


@pytest.mark.parametrize(
    ("pods", "world", "evidence"),
    [
        ([stopped("db-0"), healthy("db-1")], {"pool": HALTED}, Evidence.WORKS_ELSEWHERE),
        ([stopped("db-0", 100 * HOUR)], {"pool": HALTED}, Evidence.BLAMED),
        ([stillborn("db-0")], {}, Evidence.NEVER_WORKED),
        ([stopped("db-0")], {}, Evidence.OLDER_THAN_DRIFT),
        ([stopped("db-0")], {"claims": LONG_DRIFTED}, Evidence.NONE),
        ([stopped("db-0"), healthy("db-1", "second")], {}, Evidence.OLDER_THAN_DRIFT),
    ],
)
def test_the_strongest_evidence_counts(
    pods: Sequence[Pod], world: dict[str, Any], evidence: Evidence
) -> None:
    assert cures(*pods, **world) == {"db-0": evidence}


def test_the_pod_of_a_release_that_has_never_worked_on_its_node_is_evicted() -> None:
    release = stillborn("db-1", labels={"app": "db", "controller-revision-hash": "2"})
    assert cures(healthy("db-0"), release) == {"db-1": Evidence.NEVER_WORKED}


HUNG = of_deployment(stopped("api-1-x"))


@pytest.mark.parametrize(
    ("pods", "world"),
    [
        pytest.param([HUNG], {"pool": HALTED}, id="the halt blames its node"),
        pytest.param([of_deployment(stillborn("api-1-x"))], {}, id="it has never worked"),
        pytest.param([HUNG, of_deployment(healthy("api-1-y"))], {}, id="it works elsewhere"),
        pytest.param([stopped("db-0")], {}, id="it failed before the drift, in a StatefulSet"),
        pytest.param(
            [HUNG], {"policy": POLICY}, id="it failed before the drift, without detachPods"
        ),
    ],
)
def test_with_evidence_a_pod_is_evicted_or_deleted_if_its_pdb_refuses(
    pods: Sequence[Pod], world: dict[str, Any]
) -> None:
    assert removal(*pods, **world) is Removal.EVICT
    assert removal(*pods, **world, **UNDER_A_PDB) is Removal.DELETE


@pytest.mark.parametrize("world", [{}, UNDER_A_PDB], ids=["no PDB", "a PDB"])
@pytest.mark.parametrize("ago", [AFTER_THE_DRIFT, HOUR], ids=["after the drift", "before it"])
def test_a_pod_that_may_recover_is_only_detached(ago: timedelta, world: dict[str, Any]) -> None:
    assert removal(of_deployment(stopped("api-1-x", ago)), **world) is Removal.DETACH


def test_a_detached_pod_is_not_removed_again() -> None:
    assert removal(replace(HUNG, detached=True), pool=HALTED) is None


def test_without_evidence_a_pod_that_cannot_be_detached_gets_45_minutes() -> None:
    assert removal(stopped("db-0", 44 * MINUTE), claims=LONG_DRIFTED) is None
    assert removal(stopped("db-0", 45 * MINUTE), claims=LONG_DRIFTED) is Removal.EVICT


def test_without_evidence_a_pod_is_deleted_only_in_a_window() -> None:
    world = {"claims": LONG_DRIFTED} | UNDER_A_PDB
    assert removal(stopped("db-0"), **world) is None
    in_window = replace(POLICY, windows=(NOW_OPEN,))
    assert removal(stopped("db-0"), policy=in_window, **world) is Removal.DELETE


def test_a_pod_that_may_replay_a_log_is_deleted_only_if_the_halt_blames_its_node() -> None:
    def replaying(ago: timedelta) -> Pod:
        return stillborn("db-0", ago, running_since=NOW - ago, volumes=(Volume("data"),))

    assert removal(replaying(HOUR), **UNDER_A_PDB) is None
    assert removal(replaying(3 * HOUR), **UNDER_A_PDB) is Removal.DELETE
    assert removal(replaying(HOUR), pool=HALTED, **UNDER_A_PDB) is Removal.DELETE


def test_do_not_disrupt_does_not_protect_a_pod_that_has_never_started() -> None:
    rejected = stillborn("db-0", phase="Pending", problem="StartError", do_not_disrupt="true")
    assert removal(rejected) is Removal.EVICT


# --- The order of the experiments. ---


def test_one_pod_of_each_workload_goes_first_and_the_others_follow_a_healthy_one() -> None:
    dead = (stopped("db-0"), stopped("db-1", node="second"), stopped("web-0"))
    assert cures(*dead) == {"db-0": FIRST, "web-0": FIRST}
    expected = {"db-0": FOLLOWS, "db-1": FOLLOWS, "web-0": FIRST}
    assert cures(*dead, healthy("db-2")) == expected


def test_the_others_get_a_minute_to_recover_with_their_sibling() -> None:
    recovered = replace(healthy("db-1"), ready_since=NOW - MINUTE / 2)
    assert cures(stopped("db-0"), recovered) == {}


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


def test_no_second_pod_is_detached_while_the_first_awaits_its_replacement() -> None:
    pool = evicted(Eviction("new", API, NOW - MINUTE))
    second = replace(HUNG, name="api-1-y")
    assert removal(HUNG, second, pool=pool) is Removal.DETACH
    assert removal(HUNG, replace(second, detached=True), pool=pool) is None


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
    assert list(cures(*members)) == ["db-0", "db-1", "db-2"]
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
    assert all("new" not in each.weighed for each in turns)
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


# --- Dead Pods that only a user can remove. ---


@pytest.mark.parametrize(
    ("changes", "world", "words"),
    [
        ({}, UNDER_A_PDB | {"denial": "No"}, "PodDisruptionBudget refuses the eviction, and No"),
        ({}, {"denial": ReadFailure("forbidden")}, "lacks the permission to evict"),
        ({}, {"denial": "No"}, "an admission webhook or policy denies"),
        ({"do_not_disrupt": "true"}, {}, "it has karpenter.sh/do-not-disrupt"),
        ({"assigned_at_creation": True}, {}, "only a drain can move it"),
        ({}, {"nodes": [Node("new", do_not_disrupt="true")]}, "its Node has"),
        ({}, {"nodes": []}, "its Node is gone"),
        (
            {},
            {"policy": replace(POLICY, recreate=True), "pool": replace(POOL, static=True)},
            "no capacity",
        ),
    ],
)
def test_a_pod_that_cannot_be_removed_is_kept_with_the_cause(
    changes: dict[str, Any], world: dict[str, Any], words: str
) -> None:
    found = diagnose(stopped("db-0", **changes), **world)
    assert found.cures == []
    (kept,) = found.kept
    assert (kept.claim, kept.pod) == ("new", "shop/db-0")
    assert words in kept.why


def test_without_evidence_no_user_is_asked_to_remove_a_pod() -> None:
    found = diagnose(stopped("db-0", do_not_disrupt="true"), claims=LONG_DRIFTED)
    assert found == Diagnosis(weighed={"new"}, present={"shop/db-0"})


def test_a_kept_pod_does_not_delay_the_healing_of_another_workload() -> None:
    found = diagnose(stopped("app-0", do_not_disrupt="true"), stopped("db-0"))
    assert [each.pod for each in found.kept] == ["shop/app-0"]
    assert [each.dead.pod.name for each in found.cures] == ["db-0"]


@pytest.mark.parametrize(
    "world", [{"error": ReadFailure("no")}, {"denial": ReadTimeoutError("late")}]
)
def test_a_failed_read_decides_nothing(world: dict[str, Any]) -> None:
    found = diagnose(stopped("db-0"), **world)
    assert (found.cures, found.kept, found.weighed) == ([], [], {"second"})


def test_a_node_that_is_not_drifted_is_not_outdated_whatever_its_hash() -> None:
    obs = observed(NOW, replace(POOL, template_hash="new"))
    assert is_outdated(obs, NEW)
    assert not is_outdated(obs, replace(NEW, drifted=False))


def test_an_earlier_detach_that_has_its_replacement_does_not_hide_a_pod_that_is_stopping() -> None:
    pool = evicted(Eviction("new", API, NOW - MINUTE))
    earlier = replace(HUNG, name="api-1-y", detached=True)
    others = (earlier, replace(HUNG, name="api-1-z"))
    assert removal(HUNG, *others, pool=pool) is not None
    assert removal(HUNG, *others, replace(HUNG, name="api-1-w", deleting=True), pool=pool) is None
