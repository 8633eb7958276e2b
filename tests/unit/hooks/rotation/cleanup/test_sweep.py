"""What a dead rotation left: never anything that an anchor still refers to."""

from dataclasses import replace
from datetime import UTC, datetime
from hashlib import sha256

import pytest

from hooks import names
from hooks.rotation.cleanup.orphans import is_orphaned_claim
from hooks.rotation.cleanup.sweep import (
    CLAIM_KEYS,
    POOL_KEYS,
    RotationMarker,
    is_left_closed,
    is_stale,
    marker_of,
)
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState, Node, Taint
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.policy import Jobs, Policy
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.model.selectors import Selector
from tests.support.objects.lanes import with_lane

LONG = "api-" + "x" * 80

IDLE = Pool("idle")
API = Pool("api", lanes=(Lane(anchor="api-1", anchor_uid="u1"),))
CLAIM = Claim("api-1", "u1", datetime(2026, 11, 1, tzinfo=UTC), state=ClaimState.PENDING)
VERIFYING = Pool("api", lanes=(Lane(verifying=VerificationRecord("api-1", CLAIM.created)),))


@pytest.mark.parametrize(
    ("mark", "pools", "stale"),
    [
        # The annotation names the claim in full.
        (RotationMarker("api-1", "api-1", "api"), [API], False),
        (RotationMarker("api-1", "api-1", "idle"), [IDLE, API], False),
        (RotationMarker("api-1", None, None), [API], False),
        (RotationMarker("api-2", "api-2", "api"), [API], True),
        (RotationMarker("api-2", "api-1", "api"), [API], True),
        (RotationMarker("api-1", "api-1", "api"), [IDLE], True),
        (RotationMarker("api-1", "api-1", "api"), [], True),
        (RotationMarker("", "api-1", "api"), [API], True),
        # The successor stays protected while its rotation is verified, in any lane.
        (RotationMarker("api-1", "api-1", "api"), [VERIFYING], False),
        (
            RotationMarker("api-1", "api-1", "api"),
            [with_lane(Pool("api"), 2, verifying=VERIFYING.lanes[0].verifying)],
            False,
        ),
        (RotationMarker("api-2", "api-2", "api"), [VERIFYING], True),
        # Only the label is left.
        (RotationMarker(None, "api-1", "api"), [VERIFYING], False),
        (RotationMarker(None, "api-1", "api"), [API], False),
        (RotationMarker(None, "api-2", "api"), [API], True),
        # Only the owned or cordoned marker is left: whatever its pool rotates may need it.
        (RotationMarker(None, None, "api"), [API], False),
        (RotationMarker(None, None, "idle"), [IDLE, API], True),
        (RotationMarker(None, None, "gone"), [API], True),
        # Not even the pool is known.
        (RotationMarker(None, None, None), [IDLE, API], False),
        (RotationMarker(None, None, None), [IDLE], True),
    ],
)
def test_stale_is_what_no_anchor_refers_to(
    mark: RotationMarker, pools: list[Pool], *, stale: bool
) -> None:
    assert is_stale(mark, pools) is stale


def test_a_long_name_is_known_by_its_cut_label() -> None:
    label = f"{LONG[:54]}-{sha256(LONG.encode()).hexdigest()[:8]}"
    assert len(label) == 63
    assert not is_stale(RotationMarker(None, label, "api"), [with_lane(API, anchor=LONG)])
    assert is_stale(
        RotationMarker(None, LONG[:54] + "-f0e1d2c3", "api"), [with_lane(API, anchor=LONG)]
    )


def test_the_mark_of_a_node() -> None:
    node = Node("n", labels={names.NODEPOOL_LABEL: "api"}, surge_for="c", surge_for_label="l")
    assert marker_of(node) == RotationMarker("c", "l", "api")
    assert marker_of(Node("n", cordoned_by_us=True)) == RotationMarker(None, None, None)


@pytest.mark.parametrize(
    ("claim", "pools", "forgotten"),
    [
        (CLAIM, [API], False),
        (CLAIM, [with_lane(API, anchor_uid=None)], False),
        (CLAIM, [IDLE], True),
        (CLAIM, [], True),
        # The anchor's claim was another one of the same name.
        (CLAIM, [with_lane(API, anchor_uid="u0")], True),
        (replace(CLAIM, state=ClaimState.DRAINING), [IDLE], True),
        # These keep their annotations: backoff, and the end.
        (replace(CLAIM, state=ClaimState.FAILED), [IDLE], False),
        (replace(CLAIM, state=ClaimState.EXPIRED), [IDLE], False),
        (replace(CLAIM, state=None), [IDLE], False),
        (replace(CLAIM, state=Malformed("odd")), [IDLE], False),
        # Whoever deletes it, Karpenter ends it.
        (replace(CLAIM, deleting_since=CLAIM.created), [IDLE], False),
    ],
)
def test_forgotten_is_a_claim_in_flight_without_anchor(
    claim: Claim, pools: list[Pool], *, forgotten: bool
) -> None:
    assert is_orphaned_claim(claim, [pool.lanes[0] for pool in pools]) is forgotten


def test_uninstalling_takes_every_key_of_ours_and_leaves_the_operators_freeze() -> None:
    assert "lane-50.noderotation.io/last-rotation-at" in POOL_KEYS
    assert {key for key in POOL_KEYS if not key.startswith("lane-")} == {
        "noderotation.io/" + key
        for key in (
            "active-rotation",
            "active-rotation-uid",
            "active-rotation-state",
            "refused",
            "draining-at",
            "surge-wait",
            "rotation-mode",
            "abort",
            "workloads",
            "last-workloads",
            "last-rotation-at",
            "last-failure-at",
            "due-before",
            "rotate-now",
            "repair",
            "trial",
            "has-detached-pods",
            "renewed-before",
            "awaited",
            "moving",
            "last-chance",
            "for-drift",
            "has-primary",
            "moves-first",
            "move-check",
            "detach-check",
            "budgets-refused",
            "returns",
            "slow-anywhere",
            "successor-size",
            "verifying",
            "last-verified",
            "watched",
            "verification-failed",
            "drift-probe",
            "unrecovered",
            "shortages",
            "health-unknown",
            "hold",
            "waiting",
            "registered-since",
            "drift-since",
            "no-successor",
            "patches-in-place",
            "ahead-until",
        )
    }
    assert set(CLAIM_KEYS) == {
        "noderotation.io/" + key
        for key in (
            "state",
            "started-at",
            "failed-at",
            "retry-count",
            "other-failures",
            "frozen-attempt",
            "waited-attempt",
            "failure-cause",
            "moved-in-vain",
            "failovers",
            "longest-grace",
            "larger-node",
            "spread-relaxed",
            "pre-pull",
            "surge-claim",
            "move",
            "round-divisor",
            "due",
        )
    }


def test_a_node_stays_closed_at_start_up_only_if_a_sync_will_reopen_it() -> None:
    labels = {names.NODEPOOL_LABEL: "idle", names.CLOSED: names.TRUE}
    taints = (Taint(names.CLOSED, "NoSchedule"),)
    closed = Node("a", labels=labels, taints=taints, closed_at=CLAIM.created)
    policy = Policy("all", Selector(), (), jobs=Jobs())
    assert not is_left_closed(closed, [IDLE], (policy,))
    assert is_left_closed(closed, [IDLE], (replace(policy, jobs=None),))
    assert is_left_closed(closed, [replace(IDLE, deleting=True), API], (policy,))
    assert is_left_closed(replace(closed, closed_at=None), [IDLE], (policy,))
