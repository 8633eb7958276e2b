"""The start checks block starts and retries. Those of the NodePool also block a fallback until its delete."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from fractions import Fraction
from typing import Any

import pytest

from hooks import names
from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_start.start import (
    CAPACITY_CHECKS,
    CLAIM_CHECKS,
    HEALTH_CHECKS,
    NODE_CHECKS,
    POOL_CHECKS,
    START_CHECKS,
    WORKLOAD_CHECKS,
    WorkloadCheck,
    pool_blocker,
)
from hooks.rotation.checks.may_write.guards import delete_guard
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.holds import Hold
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.moves import Return, Returns
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Exclusion, Policy, Window
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import FailedRotations, VerificationRecord, Workload
from hooks.rotation.model.selectors import Selector
from hooks.rotation.model.writes import DeleteRotatedClaim
from hooks.rotation.reconcile import decide
from tests.rotation.checks.test_guards import Live
from tests.support.lanes import with_lane
from tests.support.observations import SUSPENDED, observed

NOW = datetime(2026, 11, 29, 20, 0, tzinfo=UTC)
HOUR = timedelta(hours=1)
EVENING = Window("UTC", frozenset(range(7)), 18 * 60, 22 * 60)
MORNING = Window("UTC", frozenset(range(7)), 6 * 60, 9 * 60)
POLICY = Policy("api", Selector(), (EVENING,), chances=1, fallback=True)
OLD = Claim(
    "old", "u-old", NOW - 10 * 24 * HOUR, node_name="node-old", pool="api", ready=True,
    expire_after=20 * 24 * HOUR, termination_grace_period=HOUR, due_requested=True,
)  # fmt: skip
LATE = replace(OLD, expire_after=10 * 24 * HOUR + timedelta(minutes=5))
LEAVES = Claim("gone", "u-gone", NOW - 9 * 24 * HOUR, deleting_since=NOW, state=ClaimState.DRAINING)
POOL = Pool("api", "u-api", expire_after=20 * 24 * HOUR, termination_grace_period=HOUR)
ANCHORED = with_lane(POOL, anchor="old", anchor_uid="u-old")
MOVE = VerificationRecord(
    "earlier", NOW - HOUR, (Workload("shop", "Deployment", "web", 2),), completed=NOW
)
CANARY = replace(MOVE, canary=True)

OPEN = observed(NOW, POOL, (POLICY,), (OLD,))
Change = Callable[[Observation], Observation]


def _policy(**changes: Any) -> Change:
    return lambda obs: replace(obs, policies=(replace(POLICY, **changes),))


def _pool(**changes: Any) -> Change:
    return lambda obs: replace(obs, pool=replace(obs.pool, **changes))


def _lane(number: int = 1, **changes: Any) -> Change:
    return lambda obs: replace(obs, pool=with_lane(obs.pool, number, **changes))


def _with_two_returns(obs: Observation) -> Observation:
    returns = Returns((Return("a", "node-a", NOW - HOUR), Return("b", "node-b", NOW - HOUR / 2)))
    return _policy(move_first=True)(_pool(returns=returns)(obs))


SHUT: list[tuple[Reason, Change]] = [
    (Reason.FATAL_FINDING, _policy(chances=0)),
    (Reason.SUSPENDED, lambda obs: replace(obs, settings=SUSPENDED)),
    (Reason.SUSPENDED, _policy(suspend=True)),
    (Reason.MALFORMED_STATE, _pool(invalid_records=((names.VERIFICATION_FAILED, "{"),))),
    (Reason.HALTED, _pool(failures=FailedRotations(1, NOW, MOVE))),
    (Reason.FROZEN, _pool(freeze=NOW + HOUR)),
    (Reason.ON_HOLD, _pool(hold=Hold("alerts", NOW, NOW, "up{}"))),
    (Reason.OUTSIDE_WINDOW, _policy(windows=(MORNING,))),
    (Reason.EXCLUDED, _policy(exclusions=(Exclusion(NOW - HOUR, NOW + HOUR),))),
    (Reason.DRAINING, lambda obs: replace(obs, claims=(*obs.claims, LEAVES))),
    (Reason.COOLING_DOWN, _lane(last_rotation_at=NOW - timedelta(minutes=1))),
    (Reason.AWAITING_REPLACEMENT, _lane(verifying=MOVE)),
    (Reason.AWAITING_CANARY, _lane(2, verifying=CANARY)),
    (Reason.FAILURE_PAUSE, _pool(last_failure_at=NOW - timedelta(minutes=1))),
    (Reason.REPEATED_RETURNS, _with_two_returns),
    (Reason.NODE_POOL_NOT_READY, _pool(not_ready="NodeClass is not ready")),
    (Reason.DRY_RUN, _policy(dry_run=True)),
]
"""Of each gate, in their order, something that shuts it."""
WITHDRAWING = [each for each in SHUT if each[0] is not Reason.AWAITING_CANARY]

every_gate = pytest.mark.parametrize(("reason", "shut"), SHUT)


def _decide(obs: Observation) -> Decision:
    node = Node("node-old", owner_claim="old", ready=True)
    return decide(obs, Live(the_pool=obs.pool, claims=obs.claims, nodes=(node,), pods=()))


def _situation(obs: Observation) -> Situation:
    (policy,) = obs.policies
    assert isinstance(policy, Policy)
    draining = "gone" if LEAVES in obs.claims else None
    return Situation(obs, policy, draining)


def test_each_gate_is_tried_here() -> None:
    for gate, (reason, shut) in zip(POOL_CHECKS, SHUT, strict=True):
        found = gate.run(_situation(shut(OPEN)))
        assert found is not None
        assert found.reason is reason
    assert pool_blocker(_situation(OPEN)) is None


@every_gate
def test_it_holds_a_start(reason: Reason, shut: Change) -> None:
    assert _decide(OPEN).step is Step.START
    held = _decide(shut(OPEN))
    assert (held.step, held.reason) == (Step.IDLE, reason)


@every_gate
def test_it_holds_a_retry(reason: Reason, shut: Change) -> None:
    failed = replace(OLD, state=ClaimState.FAILED, failed_at=NOW - 24 * HOUR, retry_count=1)
    again = replace(OPEN, pool=ANCHORED, claims=(failed,))
    assert _decide(again).step is Step.RETRY
    held = _decide(shut(again))
    assert (held.step, held.reason) == (Step.REST, reason)


# A canary in another lane is left out. The delete guard puts two decided rotations in order instead.
@pytest.mark.parametrize(("reason", "shut"), WITHDRAWING)
def test_it_holds_a_fallback_until_its_delete(reason: Reason, shut: Change) -> None:
    pool = with_lane(ANCHORED, mode=Mode.FALLBACK, delete_decided=True, draining_at=NOW)
    late = replace(OPEN, pool=pool, claims=(LATE,))
    decided = _decide(late)
    assert decided.step is Step.DELETE_WITHOUT_SUCCESSOR
    assert _decide(shut(late)).step is Step.WITHDRAW_FALLBACK

    (delete,) = (write for write in decided.writes if isinstance(write, DeleteRotatedClaim))
    taken = replace(LATE, state=ClaimState.DRAINING)
    assert delete_guard(Live(the_pool=pool, claims=(taken,)), delete) == (None, taken)
    seen = _situation(shut(late))
    last_look = replace(
        delete, policy=seen.policy, suspended=seen.suspended, still_drains=seen.still_drains
    )
    held, _ = delete_guard(Live(the_pool=seen.pool, claims=(taken,)), last_look)
    if reason in {Reason.FROZEN, Reason.ON_HOLD}:
        assert held is reason
    else:
        assert held is Reason.FALLBACK_NOT_OK


def test_a_decided_fallback_waits_for_a_canary_in_the_delete_guard() -> None:
    pool = with_lane(ANCHORED, mode=Mode.FALLBACK, delete_decided=True, draining_at=NOW)
    beside_canary = with_lane(pool, 2, verifying=CANARY)
    decided = _decide(replace(OPEN, pool=beside_canary, claims=(LATE,)))
    (delete,) = (write for write in decided.writes if isinstance(write, DeleteRotatedClaim))
    taken = replace(LATE, state=ClaimState.DRAINING)
    refusal, _ = delete_guard(Live(the_pool=beside_canary, claims=(taken,)), delete)
    assert refusal is Reason.AWAITING_CANARY


def test_a_node_that_is_skipped_without_a_detail_is_explained_by_the_reason(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    check = WorkloadCheck(lambda _: StartBlocker(Reason.WORKLOAD_BUSY))
    monkeypatch.setattr("hooks.rotation.selection.search.WORKLOAD_CHECKS", (check,))
    assert _decide(OPEN).detail == f"NodeClaim old: {Reason.WORKLOAD_BUSY.traits.meaning}"


def test_the_list_is_in_the_order_in_which_its_checks_run() -> None:
    run = (
        *POOL_CHECKS,
        *CLAIM_CHECKS,
        *NODE_CHECKS,
        *WORKLOAD_CHECKS,
        *HEALTH_CHECKS,
        *CAPACITY_CHECKS,
    )
    assert run == START_CHECKS


NODE = Node("node-old", owner_claim="old", ready=True)
PROTECTED = Pod("job", "shop", node_name="node-old", phase="Running", do_not_disrupt="true")
FOR_ARM = Pod("arm", "shop", node_name="node-old", node_selector={"team": "arm"})


@pytest.mark.parametrize(
    ("claim", "node", "pool", "pod", "reason"),
    [
        ({"due_requested": False}, {}, {}, None, Reason.NO_CANDIDATE),
        ({"ready": False}, {}, {}, None, Reason.NO_CANDIDATE),
        ({}, {"do_not_disrupt": "true"}, {}, None, Reason.NO_CANDIDATE),
        ({}, {"labels": {"team": "arm"}}, {}, FOR_ARM, Reason.NO_SUCCESSOR_POSSIBLE),
        ({"termination_grace_period": None}, {}, {}, PROTECTED, Reason.DRAIN_CANNOT_END),
        ({}, {}, {}, PROTECTED, Reason.POD_PROTECTED),
        ({}, {}, {"static": True}, None, Reason.STATIC_NODE_POOL),
        ({}, {}, {"limits": {"nodes": Fraction(0)}}, None, Reason.NO_HEADROOM),
    ],
)
def test_what_blocks_a_start_blocks_a_retry(
    claim: dict[str, Any],
    node: dict[str, Any],
    pool: dict[str, Any],
    pod: Pod | None,
    reason: Reason,
) -> None:
    failed = replace(
        OLD, state=ClaimState.FAILED, failed_at=NOW - 24 * HOUR, retry_count=1, **claim
    )
    for lane, step in ((POOL, Step.IDLE), (ANCHORED, Step.REST)):
        obs = replace(OPEN, pool=replace(lane, **pool), claims=(failed,))
        nodes, pods = (replace(NODE, **node),), (pod,) if pod else ()
        decision = decide(
            obs,
            Live(the_pool=obs.pool, claims=obs.claims, nodes=nodes, on_nodes={"node-old": pods}),
        )
        assert (decision.step, decision.reason) == (step, reason)
