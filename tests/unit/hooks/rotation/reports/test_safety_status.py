"""The status of a policy shows halts, verifications, canaries and drift loops."""

import json
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy, Safety, Window
from hooks.rotation.model.records import DriftProbe, VerificationRecord
from hooks.rotation.model.selectors import Selector
from hooks.rotation.reports.ready_condition import MAX_MESSAGE_LENGTH, PreviousCondition
from hooks.rotation.reports.status import Phase, PolicyStatus, status_of
from hooks.rotation.state.halt import describe_halt
from hooks.sync.rotationpolicy import render
from tests.support.objects.lanes import with_lane
from tests.support.protocol.policies import schema
from tests.support.servers.halts import HALT

NOW = datetime(2026, 12, 1, tzinfo=UTC)
EARLIER = NOW - timedelta(hours=5)
POLICY = Policy("nightly", Selector(), (Window("UTC", frozenset(range(7)), 120, 180),))
POOL = Pool("api", expire_after=timedelta(days=30))
HALTED = replace(POOL, halt=HALT)
ROTATION = VerificationRecord(HALT.claim, EARLIER, HALT.workloads)
CANARY = replace(ROTATION, canary=True)
LOOP = DriftProbe("api-1", EARLIER, looping="api-2")


def status(
    *pools: Pool, policy: Policy = POLICY, shown: PreviousCondition | None = None
) -> PolicyStatus:
    return status_of(
        policy, (policy,), pools, None, NOW, troubles={"Halted": shown} if shown else {}
    )


def test_a_halt_is_described_in_its_own_condition_and_leaves_the_policy_ready() -> None:
    shown = status(HALTED, replace(POOL, name="web"))
    assert shown.troubles["Halted"].message == f"NodePool api: {describe_halt('api', HALT)}"
    assert (shown.ready.status, shown.held_by) == ("True", ("halted",))
    assert "`noderotation status api`" in shown.ready.message
    assert [(pool.phase, pool.halted) for pool in shown.pools] == [
        (Phase.IDLE, True),
        (Phase.IDLE, False),
    ]


def test_a_failure_that_does_not_halt_the_pool_adds_no_condition() -> None:
    shown = status(HALTED, policy=replace(POLICY, safety=Safety(failure_threshold=2)))
    assert (shown.troubles, shown.held_by, shown.pools[0].halted) == ({}, (), False)


@pytest.mark.parametrize(
    ("previous", "since"),
    [
        (None, NOW),
        (PreviousCondition("True", EARLIER), EARLIER),
        (PreviousCondition("False", EARLIER), NOW),
    ],
)
def test_the_transition_time_stays_while_any_pool_is_halted(
    previous: PreviousCondition | None, since: datetime
) -> None:
    condition = status(HALTED, shown=previous).troubles["Halted"]
    assert condition.since == since


def test_the_message_describes_three_halted_pools_and_names_the_others() -> None:
    condition = status(*(replace(HALTED, name=name) for name in "abcde")).troubles["Halted"]
    assert condition.message.count("Rotations are halted.") == 3
    assert condition.message.endswith("These NodePools are halted too: d, e.")


def test_long_names_in_the_annotations_are_cut_to_what_the_crd_accepts() -> None:
    move = replace(CANARY, claim="x" * 40_000)
    shown = status(with_lane(replace(POOL, halt=replace(HALT, claim=move.claim)), verifying=move))
    assert len(shown.troubles["Halted"].message) == MAX_MESSAGE_LENGTH
    assert shown.pools[0].canary == "x" * 253


@pytest.mark.parametrize(
    ("pool", "expected"),
    [
        (with_lane(POOL, verifying=ROTATION), (Phase.IDLE, 1, None)),
        (with_lane(POOL, verifying=CANARY), (Phase.IDLE, 1, "api-x7k2p")),
        (with_lane(POOL, anchor="api-x7k2p", to_verify=CANARY), (Phase.SURGING, 0, "api-x7k2p")),
        # A verified rotation keeps its record until the cooldown ends.
        (
            with_lane(POOL, verifying=VerificationRecord("api-x7k2p", EARLIER)),
            (Phase.IDLE, 0, None),
        ),
        # An older release ends a rotation without removing the record.
        (with_lane(POOL, to_verify=CANARY), (Phase.IDLE, 0, None)),
    ],
)
def test_a_verification_and_a_canary_are_shown_beside_the_phase(
    pool: Pool, expected: tuple[Phase, int, str | None]
) -> None:
    (shown,) = status(pool).pools
    assert (shown.phase, shown.verifying, shown.canary) == expected


def test_a_drift_loop_is_shown_but_does_not_block_rotations_for_age() -> None:
    looping, for_drift = replace(POOL, drift_probe=LOOP), replace(POLICY, rotate_drifted=True)
    shown = status(looping, policy=for_drift)
    assert (shown.pools[0].drift_loop, shown.held_by) == (True, ())
    assert not status(looping, policy=replace(POLICY, rotate_drifted=False)).pools[0].drift_loop
    probing = replace(POOL, drift_probe=replace(LOOP, looping=""))
    assert not status(probing, policy=for_drift).pools[0].drift_loop


def test_an_invalid_record_blocks_the_pool() -> None:
    pool = replace(POOL, invalid_records=(("noderotation.io/verifying", "{"),))
    shown = status(pool)
    assert shown.held_by == ("invalidRecord",)
    assert "the NodePool's annotation noderotation.io/verifying is invalid" in shown.ready.message


def test_the_crd_declares_every_field_of_a_pool_so_that_none_is_pruned() -> None:
    pool = with_lane(replace(HALTED, drift_probe=LOOP), verifying=CANARY)
    response = json.loads(render(status(pool, policy=replace(POLICY, rotate_drifted=True))))
    (written,) = response["status"]["pools"]
    declared = schema()["properties"]["status"]["properties"]["pools"]["items"]["properties"]
    assert {"verifying", "canary", "halted", "driftLoop"} <= written.keys() <= declared.keys()
