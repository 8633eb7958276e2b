"""Tests the record of nodes whose dead Pods a PDB keeps: when a sync writes it, and which rules it lifts."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta

import pytest

from hooks import names
from hooks.protocol.records import parse_record
from hooks.rotation.checks.may_move.hazards import find_hazards, job_hazards
from hooks.rotation.checks.may_start.start import claim_blocker, pool_blocker
from hooks.rotation.context import View
from hooks.rotation.model.decision import Urgency
from hooks.rotation.model.moves import FailedWorkload, Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import InvalidPolicy, Policy, Safety
from hooks.rotation.model.present import Action
from hooks.rotation.model.reader import ReadError
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import DriftProbe
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.urgent import Repairs, UrgentRequest
from hooks.rotation.policy.timetable import Timetable
from hooks.rotation.reports.failed_workloads import find_troubles
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.reports.present.workloads import affected_workloads
from hooks.rotation.selection.candidates import rotation_queue
from hooks.rotation.trust.repair.review import (
    MAX_EXAMINED,
    current_repairs,
    review_repairs,
    store_repairs,
)
from hooks.rotation.upkeep.drift import review_drift_probe
from tests.support.objects.lanes import with_lane
from tests.support.rotation import repair_objects as objects
from tests.support.rotation.health_objects import MINUTE, NOW, pod
from tests.support.rotation.repair_objects import (
    BAD,
    CLOSED_PDB,
    GOOD,
    HALT,
    HOUR,
    NEW,
    NOW_OPEN,
    OLD,
    PLAIN,
    POLICY,
    POOL,
    stopped,
)

NONE, ONLY_NEW = frozenset[str](), frozenset({"new"})
URGENT = Repairs(NOW, NOW + timedelta(hours=12), ONLY_NEW, ONLY_NEW)
WAITING = replace(URGENT, claims=NONE)
OVER = replace(WAITING, broken=NONE)
DEAD = (stopped("db-0"),)
MIXED = (*DEAD, pod("web-0", "new"))


def view_of(
    pods: Sequence[Pod] = DEAD,
    pool: Pool = POOL,
    policy: Policy | InvalidPolicy | None = POLICY,
    claims: Sequence[Claim] = (NEW, OLD),
    error: ReadError | None = None,
) -> View:
    return objects.view_of(pods, pool, policy, claims, pdbs=[CLOSED_PDB], error=error)


def with_repair(repair: Repairs | Malformed) -> Pool:
    return replace(POOL, repair=repair)


def repair_changes(view: View) -> dict[str, str | None]:
    return store_repairs(view, current_repairs(view, ""))


def written(view: View) -> object:
    """Return the annotation that the NodePool has after the sync."""
    changes = repair_changes(view)
    return parse_record(Repairs, changes[names.REPAIR]) if changes else view.pool.repair


def why_not(view: View, claim: Claim = NEW) -> Reason | None:
    assert view.governed is not None
    situation = view.governed.situation
    blocker = pool_blocker(situation) or claim_blocker(situation, claim)
    return None if blocker is None else blocker.reason


@pytest.mark.parametrize(
    ("pods", "policy", "expected"),
    [
        (DEAD, PLAIN, URGENT),
        (MIXED, POLICY, URGENT),
        (MIXED, PLAIN, replace(WAITING, until=NOW)),
        (DEAD, replace(POLICY, rotate_drifted=False), None),
        (DEAD, replace(POLICY, dry_run=True), None),
        (MIXED[1:], POLICY, None),
    ],
)
def test_the_policy_decides_whether_a_broken_node_needs_a_window(
    pods: Sequence[Pod], policy: Policy, expected: Repairs | None
) -> None:
    assert written(view_of(pods, policy=policy)) == expected


def test_a_node_leaves_the_record_with_its_failure_or_its_drift() -> None:
    pool = with_repair(URGENT)
    assert repair_changes(view_of(pool=pool)) == {}
    assert written(view_of((pod("db-0", "new"),), pool)) == OVER
    assert written(view_of(pool=pool, claims=(replace(NEW, drifted=False),))) == OVER


def test_the_record_ends_with_its_time_or_the_policy() -> None:
    expired = replace(OVER, since=NOW - timedelta(hours=12), until=NOW)
    assert written(view_of((), with_repair(expired))) is None
    assert written(view_of(pool=with_repair(URGENT), policy=None)) is None


def test_the_record_outlasts_a_failed_read_and_an_invalid_policy() -> None:
    pool = with_repair(URGENT)
    assert written(view_of(pool=pool, error=ReadError("refused"))) == URGENT
    assert written(view_of(pool=pool, policy=InvalidPolicy("api", (), Selector()))) == URGENT


@pytest.mark.parametrize(
    ("forged", "expected"),
    [
        (Malformed("{"), None),
        (replace(URGENT, until=NOW + 100 * HOUR), None),
        (replace(URGENT, broken=NONE), OVER),
    ],
)
def test_a_damaged_or_invented_record_is_replaced(
    forged: Repairs | Malformed, expected: Repairs | None
) -> None:
    assert written(view_of((pod("db-0", "new"),), with_repair(forged))) == expected


def test_an_expired_request_is_renewed_only_for_a_node_that_still_qualifies() -> None:
    expired = replace(URGENT, since=NOW - timedelta(hours=12), until=NOW)
    assert why_not(view_of(pool=with_repair(expired))) is Reason.OUTSIDE_WINDOW
    assert written(view_of(pool=with_repair(expired))) == URGENT
    assert written(view_of(MIXED, with_repair(expired), PLAIN)) == replace(expired, claims=NONE)


def test_a_return_during_the_request_waits_for_its_end_even_if_the_pods_flap() -> None:
    returns = Returns((Return("new", "new", NOW),))
    pool = replace(with_repair(URGENT), returns=returns)
    assert Timetable(POLICY, pool, NOW).next_attempt(NEW).until == URGENT.until
    assert written(view_of((), pool)) == OVER
    assert repair_changes(view_of((), replace(pool, repair=OVER))) == {}
    assert review_repairs(view_of((), replace(pool, repair=OVER))).events == ()


def test_no_node_is_read_twice_in_a_minute() -> None:
    first = view_of(MIXED[1:])
    assert written(first) is None
    second = View(replace(first.obs, examined=first.examined), view_of().reader)
    assert (written(second), second.examined) == (None, {})


def test_a_large_nodepool_is_examined_a_share_at_a_time() -> None:
    claims = [replace(NEW, name=f"n{n}", uid=f"n{n}", node_name=f"n{n}") for n in range(90)]
    dead = [stopped(f"db-{n}", node=f"n{n}") for n in range(90)]
    seen: set[str] = set()
    for minute in range(5):
        view = view_of(dead, claims=claims)
        record = current_repairs(
            View(replace(view.obs, now=NOW + minute * MINUTE), view.reader), ""
        )
        assert record is not None
        assert len(record.broken) <= MAX_EXAMINED
        seen.update(record.broken)
    assert len(seen) == len(claims)


def test_a_faulty_node_that_is_current_shows_that_nothing_is_corrected() -> None:
    current = replace(NEW, name="current", node_name="current", drifted=False)
    halted = replace(POOL, failures=replace(HALT, faulty=("new", "current")))
    assert written(view_of(pool=halted, claims=(NEW, current))) is None


def test_a_halt_allows_repairs_until_one_of_them_fails() -> None:
    halted = replace(POOL, failures=HALT)
    assert written(view_of(pool=halted, policy=replace(PLAIN, rotate_drifted=False))) == URGENT
    latest = replace(OLD, name="latest", node_name="latest", drifted=False)
    failed = replace(HALT, move=replace(HALT.move, successor="latest", new=GOOD, old=BAD))
    pool = replace(POOL, failures=failed, repair=URGENT)
    assert written(view_of(pool=pool, claims=(NEW, latest))) == OVER


def test_a_drift_loop_stops_the_repair_of_nodes_that_were_born_drifted() -> None:
    young = replace(NEW, created=NOW - 25 * MINUTE)
    looping = replace(with_repair(URGENT), drift_probe=DriftProbe("gone", NOW, looping="new"))
    assert written(view_of(pool=looping)) == URGENT
    assert written(view_of(pool=looping, claims=(young,))) == OVER


def test_only_the_broken_node_ignores_the_window_the_halt_and_the_cooldown() -> None:
    pool = with_repair(URGENT)
    assert (why_not(view_of(pool=pool)), why_not(view_of(pool=pool), OLD)) == (
        None,
        Reason.OUTSIDE_WINDOW,
    )
    assert why_not(view_of(pool=with_repair(WAITING))) is Reason.OUTSIDE_WINDOW
    in_window = replace(POLICY, windows=(NOW_OPEN,))
    cooling = with_lane(with_repair(WAITING), last_rotation_at=NOW)
    halted = replace(with_repair(WAITING), failures=HALT)
    for each, reason in ((cooling, Reason.COOLING_DOWN), (halted, Reason.HALTED)):
        view = view_of(pool=each, policy=in_window)
        assert (why_not(view), why_not(view, OLD)) == (None, reason)
    assert why_not(view_of(pool=replace(pool, freeze=NOW + HOUR))) is Reason.FROZEN


def test_a_broken_node_goes_first() -> None:
    view = view_of(pool=with_repair(WAITING), policy=replace(POLICY, windows=(NOW_OPEN,)))
    assert view.governed is not None
    assert rotation_queue(view.governed.situation).claims == [NEW, OLD]


def test_a_dead_pod_is_no_reason_to_skip_its_broken_node() -> None:
    dead = (stopped("db-0", do_not_disrupt="true"),)
    claim = replace(NEW, termination_grace_period=HOUR)
    assert len(find_hazards(view_of(dead).reader, Safety(), claim, NOW)) == 2
    assert find_hazards(view_of(dead, with_repair(URGENT)).reader, Safety(), claim, NOW) == []


@pytest.mark.parametrize(
    ("pool", "awaited"),
    [
        (POOL, ["shop/dead-0", "shop/running-0"]),
        (with_repair(replace(URGENT, claims=NONE, broken=NONE)), ["shop/dead-0", "shop/running-0"]),
        (with_repair(WAITING), ["shop/running-0"]),
        (with_repair(URGENT), []),
    ],
)
def test_a_job_delays_only_a_repair_that_can_wait(pool: Pool, awaited: list[str]) -> None:
    jobs = (
        stopped("dead-0", controller_kind="Job"),
        pod("running-0", "new", controller_kind="Job"),
    )
    assert [
        each.pod for each in job_hazards(view_of(jobs, pool).reader, POLICY, NEW, NOW)
    ] == awaited


@pytest.mark.parametrize(
    ("stored", "words"), [(URGENT, "without waiting"), (WAITING, "next maintenance")]
)
def test_a_stored_repair_is_reported(stored: Repairs, words: str) -> None:
    (event,) = review_repairs(
        view_of(MIXED, with_repair(stored), POLICY if stored.claims else PLAIN)
    ).events
    assert event.reason == names.REPAIR_PLANNED
    assert words in event.note


def next_step(view: View) -> tuple[Action, str]:
    step = present_of(view, affected_workloads(view)).step
    return step.action, step.command


def test_the_next_step_is_a_command_only_if_one_would_help() -> None:
    assert next_step(view_of(pool=with_repair(URGENT)))[0] is Action.WAIT
    waiting = view_of(MIXED, with_repair(WAITING), PLAIN)
    assert next_step(waiting) == (Action.REPLACE_NODES, "noderotation rotate --claim new --now")
    assert [each.urgency for each in find_troubles(waiting)] == [Urgency.WORKLOAD_DOWN]
    both = with_repair(replace(WAITING, broken=frozenset({"new", "twin"})))
    claims = (NEW, replace(NEW, name="twin", node_name="twin"))
    assert next_step(view_of(MIXED, both, PLAIN, claims))[1].endswith("api --image bad --now")
    draining = view_of(pool=with_repair(URGENT), claims=(replace(NEW, deleting_since=NOW),))
    assert next_step(draining) == (Action.DELETE_POD, "kubectl delete pod -n shop db-0")


def test_a_request_gives_a_lock_a_second_attempt_once_another_node_has_been_rotated() -> None:
    request = UrgentRequest(NOW - HOUR, NOW + HOUR, ONLY_NEW)
    lock = Return(
        "new", "new", NOW - 40 * MINUTE, failures=(FailedWorkload("db", may_lack_a_lock=True),)
    )
    pool = replace(POOL, rotate_now=request, returns=Returns((lock,)))

    def is_tried_again(each: Pool) -> bool:
        return Timetable(POLICY, each, NOW).next_attempt(NEW).until <= NOW

    assert not is_tried_again(pool)
    proven = with_lane(pool, last_rotation_at=NOW - MINUTE)
    assert is_tried_again(proven)
    crash = replace(lock, failures=(FailedWorkload("db"),))
    assert not is_tried_again(replace(proven, returns=Returns((crash,))))


def test_only_the_probes_own_successor_shows_a_drift_loop() -> None:
    probe = DriftProbe("old", NOW - HOUR)
    pool = with_lane(replace(POOL, drift_probe=probe), anchor="old")
    scaled_up = replace(NEW, created=NOW - 25 * MINUTE)

    def after(old: Claim) -> object:
        changes = review_drift_probe(view_of((), pool, claims=(old, scaled_up))).annotations
        return parse_record(DriftProbe, changes[names.DRIFT_PROBE]) if changes else probe

    assert after(OLD) == probe
    assert after(replace(OLD, drifted=False)) is None
    assert after(replace(OLD, surge_claim="new")) == replace(probe, looping="new")
