"""The figures of a pool, whole, for worlds whose figures are counted by hand."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from hooks import names
from hooks.cluster.errors import ClusterError
from hooks.rotation.model.decision import PoolGauges
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.moves import MoveState, Returns
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import DriftProbe, VerificationRecord, Workload
from hooks.rotation.reports.gauges import combine_lane_gauges
from hooks.rotation.state.records import to_annotation
from tests.support.api.live import Live
from tests.support.objects.scene import deleted, idle, mark, named, pending, pool, where
from tests.support.objects.world import World, nodeclaim, nodepool, policy
from tests.support.rotation.decisions import NOW, decided
from tests.support.servers.halts import HALT, RETURN

# E 336h, tGP 2m, K 2, P 24h, D 4h, t_rot 9m, t_rot_est 7m, cooldownAfter 10m.
IDLE = PoolGauges(
    candidates=1,
    window_active=True,
    age_threshold=timedelta(hours=287, minutes=51),
    chances=2,
    capacity=15,
    expected_rotation_time=timedelta(minutes=7),
    max_rotation_time=timedelta(minutes=9),
    period=timedelta(days=1),
    next_window=NOW + timedelta(hours=22),
    slack=timedelta(hours=24),
    oldest_age=timedelta(days=13),
)
UNGOVERNED = PoolGauges(slack=timedelta(hours=24), oldest_age=timedelta(days=13))


def _opt_out(world: World) -> None:
    node = named(world.nodes, "node-old")
    node["metadata"]["annotations"][names.DO_NOT_DISRUPT] = "true"


def _endless(world: World) -> None:
    world.claims = [
        nodeclaim(claim["metadata"]["name"], expireAfter="Never") for claim in world.claims
    ]
    world.pool = nodepool(expireAfter="Never")


def _retried(*counts: str) -> Any:
    def change(world: World) -> None:
        for claim, count in zip(world.claims, counts, strict=True):
            mark(claim, retry_count=count)

    return change


@pytest.mark.parametrize(
    ("world", "expected"),
    [
        (idle(), IDLE),
        (where(idle(), _opt_out), replace(IDLE, candidates=0)),
        (pending(), replace(IDLE, candidates=0, in_progress=True)),
        (where(idle(), _retried("3", "1")), replace(IDLE, retry_count=3)),
        (where(idle(), _retried("many", "1")), replace(IDLE, retry_count=1)),
        (where(idle(), pool(freeze="2026-11-29T23:00:00Z")),
         replace(IDLE, freeze_until=NOW + timedelta(hours=3))),
        (where(idle(), pool(freeze="2026-11-29T20:00:00Z")), IDLE),
        (where(idle(), pool(freeze="?")), replace(IDLE, freeze_until=NEVER)),
        (where(idle(), lambda w: w.claims.clear(), lambda w: w.nodes.clear(),
               lambda w: w.pods.clear()),
         replace(IDLE, candidates=0, slack=timedelta(0), oldest_age=timedelta(0))),
        (where(idle(), _endless),
         replace(IDLE, candidates=0, age_threshold=timedelta(0), chances=0, slack=timedelta(0))),
        (where(idle(), lambda w: w.claims.append(nodeclaim("brief", expireAfter="40h"))),
         replace(IDLE, candidates=2, short_lead=1, slack=-timedelta(hours=272))),
        # Karpenter expires nodes whether a policy governs them or not.
        (where(idle(), lambda w: w.policies.clear()), UNGOVERNED),
        (where(idle(), lambda w: w.policies.append(policy("rival"))),
         replace(UNGOVERNED, conflict=True)),
        (where(pending(), lambda w: w.policies.clear()), replace(UNGOVERNED, in_progress=True)),
        (idle(minRotationChances="two"), replace(UNGOVERNED, conflict=True)),
    ],
)  # fmt: skip
def test_what_a_pool_shows(world: World, expected: PoolGauges) -> None:
    assert decided(world).figures == expected


def test_a_node_known_to_be_opted_out_is_no_candidate() -> None:
    uid = next(claim["metadata"]["uid"] for claim in idle().claims)
    assert decided(idle(), opted_out=frozenset({uid})).figures.candidates == 0


def test_outside_the_window_candidates_are_counted_all_the_same() -> None:
    shown = decided(idle(), NOW + timedelta(hours=3)).figures
    later = replace(IDLE, window_active=False, next_window=NOW + timedelta(hours=22))
    assert shown == replace(later, slack=timedelta(hours=21), oldest_age=timedelta(hours=315))


def test_a_drain_is_stuck_when_the_pass_says_so() -> None:
    since = datetime(2026, 11, 29, 19, 59, 10, tzinfo=UTC)
    stuck = [decided(deleted(), since + timedelta(seconds=after)).figures.drain_stuck
             for after in (240, 241)]  # fmt: skip
    assert stuck == [False, True]


def verifying(minutes_ago: int, *, canary: bool = False) -> World:
    completed = NOW - timedelta(minutes=minutes_ago)
    workloads = (Workload("shop", "StatefulSet", "db", 3),)
    move = VerificationRecord("gone", completed, workloads, canary=canary, completed=completed)
    return where(idle(), pool(verifying=to_annotation(move)))


@pytest.mark.parametrize(
    ("world", "expected"),
    [
        (verifying(1), (1, 0, False)),
        (verifying(1, canary=True), (1, 0, True)),
        # The default recoveryTimeout and canarySoak add up to 20 minutes.
        (verifying(20), (1, 0, False)),
        (verifying(21), (1, 1, False)),
    ],
)
def test_a_pending_verification_is_shown(world: World, expected: tuple[int, int, bool]) -> None:
    shown = decided(world).figures
    assert (shown.verifying, shown.verifications_overdue, shown.canary) == expected


@pytest.mark.parametrize(("threshold", "halted"), [(1, True), (2, False)])
def test_a_halt_is_shown_from_the_failure_threshold_on(threshold: int, *, halted: bool) -> None:
    world = where(idle(), pool(verification_failed=to_annotation(HALT)))
    world.policies[0]["spec"]["safety"] = {"failureThreshold": threshold}
    assert decided(world).figures.halt == (HALT if halted else None)


def test_only_the_latest_return_of_a_node_is_shown() -> None:
    earlier = replace(RETURN, at=RETURN.at - timedelta(days=1))
    world = where(idle(), pool(returns=to_annotation(Returns((earlier, RETURN)))))
    assert decided(world).figures.returns == (RETURN,)


@pytest.mark.parametrize(
    ("strategy", "check", "expected"),
    [("MoveFirst", "Apply it", True), ("MoveFirst", "passed", False), ("Surge", "Apply it", False)],
)
def test_a_failed_check_of_the_permissions_is_shown(
    strategy: str, check: str, *, expected: bool
) -> None:
    world = where(idle(), pool(move_check=check))
    world.policies[0]["spec"]["strategy"] = strategy
    assert decided(world).figures.move_not_permitted is expected


MOVED = MoveState(NOW, "node-new", recovered=NOW)


@pytest.mark.parametrize(
    ("move", "is_soaking"),
    [
        (MOVED, True),
        (replace(MOVED, recovered=None), False),
        (replace(MOVED, returned=NOW), False),
        (replace(MOVED, has_next_round=True), False),
        (replace(MOVED, ended=Reason.FROZEN), False),
    ],
)
def test_the_expiry_of_a_node_does_not_count_while_it_is_only_the_way_back(
    move: MoveState, *, is_soaking: bool
) -> None:
    world = pending()
    world.policies[0]["spec"]["strategy"] = "MoveFirst"
    mark(named(world.claims, "old"), state="moving", move=to_annotation(move))
    shown = decided(world).figures
    assert (shown.soaking_moves, shown.slack > IDLE.slack) == (is_soaking, is_soaking)


@pytest.mark.parametrize(("looping", "expected"), [("young", True), ("", False)])
def test_a_drift_loop_is_shown_once_the_probe_has_found_it(looping: str, *, expected: bool) -> None:
    probe = DriftProbe("gone", NOW, looping=looping)
    world = where(idle(), pool(drift_probe=to_annotation(probe)))
    world.policies[0]["spec"]["rotateDrifted"] = True
    assert decided(world).figures.drift_loop is expected


def test_a_verification_that_cannot_read_its_workload_shows_as_unknown_health() -> None:
    def refuse(verb: str, _name: str) -> None:
        if verb == "get statefulsets":
            raise ClusterError("forbidden")

    world = verifying(5)
    live = Live(world.live())
    assert not combine_lane_gauges([decided(world, live=live)])[0].health_unknown
    live.fault = refuse
    figures, reason = combine_lane_gauges([decided(world, live=live)])
    assert (figures.health_unknown, reason) == (True, Reason.AWAITING_REPLACEMENT)
