"""What must hold, live, before each dangerous step: each condition once false.

The fixtures show the same through the whole hook; here each guard stands alone, on values.
"""

from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from hooks import names
from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_write.guards import (
    claim_guard,
    create_guard,
    delete_guard,
    may_delete_without_successor,
    surge_ready,
)
from hooks.rotation.model.durations import ALWAYS, NEVER
from hooks.rotation.model.lane import Lane, Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState, Node, Taint
from hooks.rotation.model.parsed import Malformed
from hooks.rotation.model.policy import DEFAULT_POLICY, Exclusion
from hooks.rotation.model.reason_traits import OnDelete
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.trial import Trial
from hooks.rotation.model.writes import ClaimGuard, DeleteRotatedClaim
from hooks.rotation.policy.schedule import is_overdue
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import pod
from tests.support.rotation.live_reads import (
    HOST,
    NEW,
    NOW,
    OLD,
    POD,
    POLICY,
    POOL,
    READY,
    STARTED,
    Live,
)
from tests.support.rotation.observations import observed, surge_deletion

LATER = NOW + timedelta(hours=1)


@pytest.mark.parametrize(("freeze", "frozen"), [
    (ALWAYS, False),
    (NOW, False),
    (NOW + timedelta(microseconds=1), True),
    (NOW - timedelta(days=1), False),
    (NEVER, True),
])  # fmt: skip
def test_a_freeze_holds_until_its_time_and_an_unreadable_one_for_good(
    freeze: datetime, frozen: bool
) -> None:
    assert replace(POOL, freeze=freeze).is_frozen(NOW) is frozen


@pytest.mark.parametrize(("started", "overdue"), [
    (NOW - POLICY.ready_timeout, False),
    (NOW - POLICY.ready_timeout - timedelta(microseconds=1), True),
    (NEVER, False),
])  # fmt: skip
def test_an_attempt_is_overdue_when_it_is_older_than_ready_timeout(
    started: datetime, overdue: bool
) -> None:
    assert is_overdue(POLICY, started, NOW) is overdue


@pytest.mark.parametrize(("anchor", "uid", "named"), [
    ("old", "u-old", True), ("old", None, True), ("old", "u-x", False), ("x", "u-old", False),
    (None, None, False),
])  # fmt: skip
def test_an_anchor_without_a_uid_goes_by_the_name(
    anchor: str | None, uid: str | None, named: bool
) -> None:
    assert Lane(anchor=anchor, anchor_uid=uid).is_rotating("old", "u-old") is named


UNREADY = [
    (replace(READY, pods=()), Reason.PLACEHOLDER_MISSING),
    (replace(READY, pods=(replace(POD, deleting=True),)), Reason.PLACEHOLDER_NOT_RUNNING),
    (replace(READY, pods=(replace(POD, phase="Pending"),)), Reason.PLACEHOLDER_NOT_RUNNING),
    (replace(READY, pods=(replace(POD, node_name=""),)), Reason.PLACEHOLDER_NOT_RUNNING),
    (replace(READY, pods=(replace(POD, node_name="node-old"),)), Reason.PLACEHOLDER_ON_CANDIDATE),
    (replace(READY, nodes=(replace(HOST, owner_claim="old"),)), Reason.PLACEHOLDER_ON_CANDIDATE),
    (replace(READY, nodes=()), Reason.HOST_LEAVING),
    (replace(READY, nodes=(replace(HOST, deleting=True),)), Reason.HOST_LEAVING),
    (replace(READY, nodes=(replace(HOST, owner_claim=None),)), Reason.HOST_LEAVING),
    (replace(READY, nodes=(replace(HOST, taints=(Taint(names.DISRUPTED_TAINT, "NoSchedule"),)),)),
     Reason.HOST_LEAVING),
    (replace(READY, nodes=(replace(HOST, taints=(Taint("karpenter.sh/rebooting", "NoSchedule"),)),)),
     Reason.HOST_LEAVING),
    (replace(READY, claims=(OLD, replace(NEW, disruption="Unhealthy"))), Reason.HOST_LEAVING),
    (replace(READY, claims=(OLD,)), Reason.HOST_LEAVING),
    (replace(READY, claims=(OLD, replace(NEW, deleting_since=NOW))), Reason.HOST_LEAVING),
    (replace(READY, nodes=(replace(HOST, labels={}),)), Reason.HOST_OF_ANOTHER_POOL),
    (replace(READY, nodes=(replace(HOST, unschedulable=True),)), Reason.HOST_UNSCHEDULABLE),
    (replace(READY, nodes=(replace(HOST, ready=False),)), Reason.HOST_NOT_READY),
]  # fmt: skip


def test_a_surge_is_ready() -> None:
    assert surge_ready(READY, {"api"}, DEFAULT_POLICY, OLD, None) is None
    other_taint = replace(HOST, taints=(Taint("dedicated", "NoSchedule", "db"),))
    assert (
        surge_ready(replace(READY, nodes=(other_taint,)), {"api"}, DEFAULT_POLICY, OLD, None)
        is None
    )


@pytest.mark.parametrize(
    ("move_first", "why"), [(True, None), (False, Reason.PLACEHOLDER_NOT_RUNNING)]
)
def test_only_a_move_accepts_a_placeholder_that_lacks_its_image(
    move_first: bool, why: Reason | None
) -> None:
    (pod,) = READY.pods
    live = replace(READY, pods=(replace(pod, phase="Pending", problem="ImagePullBackOff"),))
    policy = replace(DEFAULT_POLICY, move_first=move_first)
    assert surge_ready(live, {"api"}, policy, OLD, None) is why


@pytest.mark.parametrize(("live", "why"), UNREADY)
def test_a_surge_is_not_ready(live: Live, why: Reason) -> None:
    assert surge_ready(live, {"api"}, DEFAULT_POLICY, OLD, None) is why
    assert why.traits.on_delete is OnDelete.STEP_BACK


@pytest.mark.parametrize("owner", [None, "of-another-time"])
def test_a_node_that_names_no_owner_is_that_of_the_claim_that_says_so(owner: str | None) -> None:
    live = replace(READY, nodes=(replace(HOST, owner_claim=owner),))
    assert surge_ready(live, {"api"}, DEFAULT_POLICY, OLD, "new") is None
    for claims in (
        (OLD,),
        (OLD, replace(NEW, node_name="node-x")),
        (OLD, replace(NEW, deleting_since=NOW)),
    ):
        assert (
            surge_ready(replace(live, claims=claims), {"api"}, DEFAULT_POLICY, OLD, "new")
            is Reason.HOST_LEAVING
        )


# --- the delete ---

DELETE = surge_deletion("old", "u-old", POLICY, NOW)
REFUSED = [
    (replace(READY, the_pool=None), Reason.POOL_GONE),
    *((replace(READY, the_pool=replace(POOL, **change)), why) for change, why in (
        ({"deleting": True}, Reason.POOL_DELETING),
        ({"freeze": LATER}, Reason.FROZEN),
    )),
    *((replace(READY, the_pool=with_lane(POOL, 1, **change)), why) for change, why in (
        ({"anchor": "new"}, Reason.ANCHOR_ELSEWHERE),
        ({"anchor_uid": "u-x"}, Reason.ANCHOR_ELSEWHERE),
        ({"mode": Mode.FALLBACK}, Reason.MODE_CHANGED),
        ({"abort": "old"}, Reason.ABORTED),
        ({"delete_decided": False}, Reason.DECISION_MISSING),
    )),
    (replace(READY, claims=(NEW,)), Reason.CLAIM_GONE),
    *((replace(READY, claims=(replace(OLD, **change), NEW)), why) for change, why in (
        ({"uid": "u-x"}, Reason.CLAIM_GONE),
        ({"deleting_since": NOW}, Reason.CLAIM_DELETING),
        ({"state": ClaimState.PENDING}, Reason.STATE_CHANGED),
        ({"state": None}, Reason.STATE_CHANGED),
    )),
    *UNREADY,
]  # fmt: skip


def test_a_delete_goes_ahead_with_the_claim_as_it_was_read() -> None:
    assert delete_guard(READY, DELETE) == (None, OLD)
    elsewhere = replace(READY, the_pool=with_lane(replace(POOL, freeze=NOW), abort="new"))
    assert delete_guard(elsewhere, DELETE) == (None, OLD)


@pytest.mark.parametrize(("live", "why"), REFUSED)
def test_a_delete_is_refused(live: Live, why: Reason) -> None:
    assert delete_guard(live, DELETE)[0] is why


CANARY = Node(name="node-canary", ready=True)


@pytest.mark.parametrize(
    ("canaries", "why"),
    [
        ((CANARY,), None),
        ((replace(CANARY, ready=False),), Reason.AWAITING_CANARY),
        ((replace(CANARY, ready=False, deleting=True),), None),
        ((), None),
    ],
)
def test_a_delete_is_refused_if_a_verified_canary_has_failed_since(
    canaries: tuple[Node, ...], why: Reason | None
) -> None:
    pool = replace(POOL, trial=Trial(STARTED, nodes=(CANARY.name,)))
    on_nodes = READY.on_nodes | {CANARY.name: (pod("db-0"),)}
    live = replace(READY, the_pool=pool, nodes=(*READY.nodes, *canaries), on_nodes=on_nodes)
    assert delete_guard(live, DELETE)[0] is why


def test_a_hold_goes_before_the_missing_decision() -> None:
    """The lost word is restored only when everything else holds; else the rotation steps back."""
    live = replace(READY, the_pool=with_lane(POOL, delete_decided=False), pods=())
    assert delete_guard(live, DELETE)[0] is Reason.PLACEHOLDER_MISSING


BARE = replace(READY, the_pool=with_lane(POOL, mode=Mode.FALLBACK), pods=(), nodes=())
FALLBACK = replace(DELETE, mode=Mode.FALLBACK)


def test_a_fallback_needs_no_successor() -> None:
    assert delete_guard(BARE, FALLBACK) == (None, OLD)


@pytest.mark.parametrize("write", [
    replace(FALLBACK, suspended=True),
    replace(FALLBACK, policy=replace(POLICY, suspend=True)),
    replace(FALLBACK, policy=replace(POLICY, dry_run=True)),
    replace(FALLBACK, policy=replace(POLICY, fallback=False)),
    replace(FALLBACK, policy=replace(POLICY, exclusions=(Exclusion(NOW, LATER),))),
    replace(FALLBACK, now=NOW + timedelta(hours=2)),
    replace(FALLBACK, now=NOW - timedelta(hours=2)),
    replace(FALLBACK, policy=replace(POLICY, ready_timeout=timedelta(0)), now=NOW
            - timedelta(minutes=58)),
])  # fmt: skip
def test_a_fallback_that_is_no_longer_ok_is_refused(write: DeleteRotatedClaim) -> None:
    assert delete_guard(BARE, write)[0] is Reason.FALLBACK_NOT_OK


def at(now: datetime) -> Situation:
    return Situation(observed(now, POOL), POLICY)


def test_the_last_moment_for_a_surge() -> None:
    """Deadline 20:05, t_rot 15m + 1h + 2m: from 18:48 on a surge can't make it."""
    edge = NOW + timedelta(minutes=5) - timedelta(hours=1, minutes=17)
    assert not may_delete_without_successor(at(edge), OLD)
    after = edge + timedelta(microseconds=1)
    assert may_delete_without_successor(at(after), OLD)
    never = replace(OLD, expire_after=None)
    assert not may_delete_without_successor(at(after), never)


# --- other writes ---

TAKEN = ClaimGuard("api", anchored=True, state=ClaimState.DRAINING, started_at=STARTED,
                   deleting=False)  # fmt: skip
STRAY = replace(TAKEN, anchored=False)


@pytest.mark.parametrize(("guard", "pool", "claim", "why"), [
    (TAKEN, POOL, OLD, None),
    (TAKEN, None, OLD, Reason.POOL_GONE),
    (TAKEN, with_lane(POOL, anchor=None), OLD, Reason.ANCHOR_ELSEWHERE),
    (TAKEN, with_lane(POOL, anchor_uid="u-x"), OLD, Reason.ANCHOR_ELSEWHERE),
    (TAKEN, POOL, None, Reason.CLAIM_GONE),
    (TAKEN, POOL, replace(OLD, uid="u-x"), Reason.CLAIM_GONE),
    (TAKEN, POOL, replace(OLD, deleting_since=NOW), Reason.CLAIM_DELETING),
    (TAKEN, POOL, replace(OLD, state=ClaimState.PENDING), Reason.STATE_CHANGED),
    (TAKEN, POOL, replace(OLD, state=Malformed("x")), Reason.STATE_CHANGED),
    (TAKEN, POOL, replace(OLD, started_at=NEVER), Reason.STATE_CHANGED),
    (TAKEN, POOL, replace(OLD, move=Malformed("x")), None),
    (replace(TAKEN, replaces_move=True), POOL, replace(OLD, move=Malformed("x")), Reason.STATE_CHANGED),
    (TAKEN, POOL, replace(OLD, retry_count=3, surge_claim=None), None),
    (replace(TAKEN, deleting=True), POOL, replace(OLD, deleting_since=NOW), None),
    (replace(TAKEN, started_at=NEVER), POOL, replace(OLD, started_at=NEVER),
     None),
    (STRAY, POOL, OLD, Reason.ANCHOR_ELSEWHERE),
    (STRAY, with_lane(POOL, anchor="new", anchor_uid="u-new"), OLD, None),
    (STRAY, with_lane(POOL, anchor_uid="u-x"), OLD, None),
])  # fmt: skip
def test_the_claim_guard(
    guard: ClaimGuard, pool: Pool | None, claim: Claim | None, why: Reason | None
) -> None:
    assert claim_guard(guard, "old", "u-old", pool, claim) is why


@pytest.mark.parametrize(("pool", "claim", "why"), [
    (POOL, OLD, None),
    (None, OLD, Reason.POOL_GONE),
    (replace(POOL, deleting=True), OLD, Reason.POOL_GONE),
    (with_lane(POOL, anchor=None), OLD, Reason.ANCHOR_ELSEWHERE),
    (POOL, None, Reason.CLAIM_GONE),
    (POOL, replace(OLD, uid="u-x"), Reason.CLAIM_GONE),
    (POOL, replace(OLD, deleting_since=NOW), Reason.CLAIM_DELETING),
])  # fmt: skip
def test_the_create_guard(pool: Pool | None, claim: Claim | None, why: Reason | None) -> None:
    assert create_guard(pool, claim, "old", "u-old") is why
