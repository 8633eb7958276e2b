"""Tests when healing is at work, and what it records and reports about the Pods that it must keep."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

from hooks import names
from hooks.rotation.checks.may_move.hazards import job_hazards
from hooks.rotation.checks.may_start.start import POOL_CHECKS, claim_blocker, first_blocker
from hooks.rotation.context import View
from hooks.rotation.healing.review import MAX_EXAMINED, review_healing
from hooks.rotation.model.decision import Urgency
from hooks.rotation.model.healing import NOTHING_TO_HEAL, Eviction, Healing, KeptPod, Removal
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import InvalidPolicy
from hooks.rotation.model.present import Action
from hooks.rotation.model.reader import ReadFailure
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import DriftProbe
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.writes import EvictDeadPod
from hooks.rotation.reports.failed_workloads import find_troubles
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.reports.present.workloads import affected_workloads
from hooks.rotation.selection.candidates import rotation_queue
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import MINUTE, NOW, pod
from tests.support.rotation.repair_objects import (
    BAD,
    CLOSED_PDB,
    DB,
    GOOD,
    HALT,
    HOUR,
    NEW,
    NOW_OPEN,
    OLD,
    PLAIN,
    POLICY,
    POOL,
    evicted,
    healing_after,
    stopped,
    view_of,
)

DEAD = (stopped("db-0"),)
RECOVERED = (pod("db-0", "new"),)
DECIDED = Healing((Eviction("new", DB, NOW),))
NO_PERMISSION = "noderotation lacks the permission to delete Pods"
WHY = f"its PodDisruptionBudget refuses the eviction, and {NO_PERMISSION}"
KEPT = Healing(kept=(KeptPod(Eviction("new", DB, NEW.drifted_at), "shop/db-0", WHY),))
KEEPING = replace(POOL, repair=KEPT)
HALTED = replace(POOL, halt=HALT)
IN_WINDOW = replace(POLICY, windows=(NOW_OPEN,))


def unable_to_delete(pods: Sequence[Pod] = DEAD, pool: Pool = KEEPING, **world: Any) -> View:
    return view_of(pods, pool, pdbs=[CLOSED_PDB], denial=NO_PERMISSION, **world)


# --- When healing is at work. ---


@pytest.mark.parametrize(
    ("world", "heals"),
    [
        pytest.param({}, True, id="by day"),
        pytest.param({"pool": HALTED}, True, id="a halt after the pin"),
        pytest.param({"policy": replace(PLAIN, windows=(NOW_OPEN,))}, True, id="it has one"),
        pytest.param(
            {"policy": replace(POLICY, rotate_drifted=False)}, False, id="no rotateDrifted"
        ),
        pytest.param({"policy": replace(POLICY, dry_run=True)}, False, id="a dry run"),
        pytest.param({"policy": replace(POLICY, suspend=True)}, False, id="suspended"),
        pytest.param({"pool": replace(POOL, freeze=NOW + HOUR)}, False, id="paused"),
        pytest.param(
            {"pool": with_lane(POOL, anchor="new")}, False, id="its node is being rotated"
        ),
    ],
)
def test_the_policy_and_the_nodepool_decide_whether_a_dead_pod_is_replaced(
    world: dict[str, Any], heals: bool
) -> None:
    assert healing_after(view_of(DEAD, **world)) == (DECIDED if heals else NOTHING_TO_HEAL)


def test_a_dead_pod_that_must_wait_for_a_window_is_recorded_as_kept() -> None:
    healing = healing_after(view_of(DEAD, policy=PLAIN))
    assert healing.evictions == ()
    assert ["repairOutsideWindows is false" in each.why for each in healing.kept] == [True]


def test_a_faulty_node_that_is_current_shows_that_nothing_is_corrected() -> None:
    current = replace(NEW, name="current", node_name="current", drifted=False)
    halt = replace(HALT, trial=replace(HALT.trial, nodes=("new", "current")))
    view = view_of(DEAD, replace(POOL, halt=halt), claims=(NEW, current))
    assert healing_after(view) == NOTHING_TO_HEAL


def test_healing_ends_if_the_changed_image_fails_too() -> None:
    latest = replace(OLD, name="latest", node_name="latest", drifted=False)
    halt = replace(HALT, trial=replace(HALT.trial, nodes=("latest",), new=GOOD, old=BAD))
    view = view_of(DEAD, replace(POOL, halt=halt, repair=DECIDED), claims=(NEW, latest))
    assert healing_after(view) == NOTHING_TO_HEAL
    assert review_healing(view).writes == ()


def test_a_drift_loop_stops_the_healing_of_nodes_that_were_born_drifted() -> None:
    young = replace(NEW, created=NOW - 25 * MINUTE)
    looping = replace(POOL, drift_probe=DriftProbe("gone", NOW, looping="new"))
    assert healing_after(view_of(DEAD, looping)) == DECIDED
    assert healing_after(view_of(DEAD, looping, claims=(young,))) == NOTHING_TO_HEAL


def test_no_node_is_read_twice_in_a_minute() -> None:
    first = view_of(RECOVERED)
    assert healing_after(first) == NOTHING_TO_HEAL
    second = View(replace(first.obs, examined=first.examined), view_of(DEAD).reader)
    assert (healing_after(second), second.examined) == (NOTHING_TO_HEAL, {})


def test_a_large_nodepool_is_examined_a_share_at_a_time() -> None:
    claims = [replace(NEW, name=f"n{n}", uid=f"n{n}", node_name=f"n{n}") for n in range(90)]
    found = []
    for each in claims:
        view = view_of([stopped("db-0", node=each.name)], claims=claims)
        turns = (View(replace(view.obs, now=NOW + n * MINUTE), view.reader) for n in range(5))
        found.append([bool(healing_after(turn).evictions) for turn in turns])
    assert all(any(turns) for turns in found)
    assert max(map(sum, zip(*found, strict=True))) <= MAX_EXAMINED


def test_the_event_of_a_deletion_gives_the_evidence() -> None:
    view = view_of(DEAD, replace(HALTED, repair=DECIDED), closed=("new", "old"), pdbs=[CLOSED_PDB])
    (write,) = review_healing(view).writes
    assert isinstance(write, EvictDeadPod)
    assert (write.removal, write.event.reason) == (Removal.DELETE, names.DEAD_POD_EVICTED)
    assert write.event.note.startswith("noderotation deletes Pod shop/db-0, because")
    assert "halt blames that node" in write.event.note


# --- Rotations. ---


@pytest.mark.parametrize("record", [DECIDED, KEPT], ids=["evicted", "kept"])
def test_a_dead_pod_lifts_no_rule_for_the_rotation_of_its_node(record: Healing) -> None:
    def why_not(pool: Pool, **world: Any) -> Reason | None:
        situation = view_of(DEAD, replace(pool, repair=record), **world).situation
        assert situation is not None
        blocker = first_blocker(situation, POOL_CHECKS) or claim_blocker(situation, NEW)
        return None if blocker is None else blocker.reason

    assert why_not(POOL) is Reason.OUTSIDE_WINDOW
    assert why_not(with_lane(POOL, last_rotation_at=NOW), policy=IN_WINDOW) is Reason.COOLING_DOWN
    job = view_of([pod("job-0", "new", controller_kind="Job")], replace(POOL, repair=record))
    assert [each.pod for each in job_hazards(job.reader, POLICY, NEW, NOW)] == ["shop/job-0"]


def test_a_node_that_has_lost_a_dead_pod_is_rotated_first() -> None:
    def queue(pool: Pool) -> list[str]:
        situation = view_of((), pool, IN_WINDOW).situation
        assert situation is not None
        return [each.name for each in rotation_queue(situation).claims]

    assert queue(POOL) == ["old", "new"]
    assert queue(evicted(Eviction("new", DB, NOW - HOUR))) == ["new", "old"]


# --- Kept Pods. ---


def test_without_the_permission_to_delete_a_pod_is_kept_and_no_node_is_closed() -> None:
    assert healing_after(unable_to_delete(pool=POOL)) == KEPT
    upkeep = review_healing(unable_to_delete())
    assert (upkeep.annotations, upkeep.writes) == ({}, ())
    (event,) = upkeep.events
    assert event.reason == names.DEAD_POD_KEPT
    assert WHY in event.note


def test_a_kept_pod_pages_and_the_next_step_is_to_delete_it() -> None:
    view = unable_to_delete()
    step = present_of(view, affected_workloads(view)).step
    assert (step.action, step.command) == (Action.DELETE_POD, "kubectl delete pod -n shop db-0")
    assert WHY in step.text
    assert [each.urgency for each in find_troubles(view)] == [Urgency.WORKLOAD_DOWN]


def test_a_kept_pod_is_deleted_once_the_permission_is_granted() -> None:
    assert healing_after(view_of(DEAD, KEEPING, pdbs=[CLOSED_PDB])) == DECIDED


def test_a_kept_pod_leaves_the_record_with_its_failure_its_drift_or_the_policy() -> None:
    for view in (
        unable_to_delete(RECOVERED),
        unable_to_delete(claims=(replace(NEW, drifted=False),)),
        unable_to_delete(policy=None),
    ):
        assert review_healing(view).annotations == {names.REPAIR: None}


def test_the_record_outlasts_a_failed_read_and_an_invalid_policy() -> None:
    assert healing_after(unable_to_delete(error=ReadFailure("refused"))) == KEPT
    assert healing_after(unable_to_delete(policy=InvalidPolicy("api", (), Selector()))) == KEPT


def test_a_damaged_record_is_removed() -> None:
    view = view_of(RECOVERED, replace(POOL, repair=Malformed("{")))
    assert review_healing(view).annotations == {names.REPAIR: None}


def test_the_record_of_many_kept_pods_stays_small() -> None:
    dead = [stopped(f"db-{n}") for n in range(50)]
    assert len(healing_after(unable_to_delete(dead, POOL)).kept) == 10


def test_a_kept_pod_that_a_user_has_removed_counts_as_evicted_since_the_last_turn() -> None:
    replacement = pod("db-1", "", ready=False, phase="Pending", created=NOW)
    healing = healing_after(unable_to_delete((replacement,)))
    assert healing == Healing((Eviction("new", DB, NOW - MINUTE),))
