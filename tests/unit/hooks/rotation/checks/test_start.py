"""The start checks block starts and retries. Those of the NodePool also block a fallback until its delete."""

from dataclasses import replace
from datetime import timedelta
from fractions import Fraction
from typing import Any

import pytest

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
    first_blocker,
)
from hooks.rotation.checks.may_write.guards import delete_guard
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodes import ClaimState, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import DeleteRotatedClaim
from hooks.rotation.reconcile import decide
from tests.support.objects.lanes import with_lane
from tests.support.rotation.blocked_starts import (
    CANARY,
    HOUR,
    LEAVES,
    NOW,
    OLD,
    POLICY,
    POOL,
    SHUT,
    Change,
)
from tests.support.rotation.live_reads import Live
from tests.support.rotation.observations import observed

LATE = replace(OLD, expire_after=10 * 24 * HOUR + timedelta(minutes=5))
ANCHORED = with_lane(POOL, anchor="old", anchor_uid="u-old")

OPEN = observed(NOW, POOL, (POLICY,), (OLD,))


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
    assert first_blocker(_situation(OPEN), POOL_CHECKS) is None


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
