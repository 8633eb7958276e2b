"""Tests when the sweep gives a detached Pod back, and when it looks for such Pods.

The Deployment ``api`` wants one Pod. Its Pod ``api-1-x`` has been detached on the Drifted node ``new``.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.healing import TIME_TO_JUDGE, Eviction
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.pods import Controller, Pod
from hooks.rotation.model.reader import ReadFailure
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import RestorePod
from hooks.rotation.upkeep.detached_pods import with_detached_pods
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import MINUTE, NOW, app
from tests.support.rotation.repair_objects import (
    API,
    CURRENT,
    DB,
    NEW,
    POOL,
    evicted,
    healthy,
    of_deployment,
    stillborn,
    stopped,
    view_of,
)

IDLE = Decision(Step.IDLE, Reason.OUTSIDE_WINDOW)
LABELS = {"app": "api", "pod-template-hash": "1", names.DETACHED: "1"}
SERVING = of_deployment(healthy("api-1-x", "new"), detached=True, labels=LABELS)
DEAD = of_deployment(stopped("api-1-x"), detached=True, labels=LABELS)
STARTING = of_deployment(stillborn("api-1-y", MINUTE, "current"))
REPLACEMENT = of_deployment(healthy("api-1-y"))

MARKED = replace(POOL, has_detached_pods=True)
DECIDED = Eviction("new", API, NOW - 10 * MINUTE)
HEALING = evicted(DECIDED, pool=MARKED)
MOVE = MoveState(NOW, "current", (MovingWorkload(API, "api", 1, 0, 900),))
ROTATING = with_lane(POOL, anchor="new", delete_decided=True, moves_first=True)
RESTORE = RestorePod("shop", "api-1-x")
EVICT = replace(RESTORE, has_failed=True)
MARK, UNMARK = {names.HAS_DETACHED_PODS: names.TRUE}, {names.HAS_DETACHED_PODS: None}


def moving(**changes: Any) -> Claim:
    return replace(NEW, state=ClaimState.MOVING, move=replace(MOVE, **changes))


def view(
    pods: Sequence[Pod], pool: Pool, claim: Claim = NEW, wanted: int = 1, **world: Any
) -> View:
    controllers = {"api": Controller(app("api"), 1), "api-1": Controller(app("api"), wanted)}
    return view_of(pods, pool, claims=(claim, CURRENT), controllers=controllers, **world)


def sweep(pods: Sequence[Pod], pool: Pool, claim: Claim = NEW, **world: Any) -> Decision:
    return with_detached_pods(view(pods, pool, claim, **world), IDLE)


# --- When the sweep looks. ---


@pytest.mark.parametrize(
    ("pool", "claim"),
    [
        pytest.param(POOL, NEW, id="idle"),
        pytest.param(evicted(replace(DECIDED, workload=DB)), NEW, id="a StatefulSet is healed"),
    ],
)
def test_no_pods_are_listed_while_none_can_be_left_behind(pool: Pool, claim: Claim) -> None:
    assert sweep([SERVING], pool, claim) == IDLE


@pytest.mark.parametrize(
    ("pool", "claim"),
    [
        pytest.param(evicted(DECIDED), NEW, id="a Deployment is healed"),
        pytest.param(ROTATING, moving(), id="a move advances"),
        pytest.param(ROTATING, moving(returned=NOW), id="a move goes back"),
        pytest.param(ROTATING, moving(stopped=NOW), id="a move has stopped"),
        pytest.param(POOL, moving(), id="a move has lost its lane"),
    ],
)
def test_the_nodepool_is_marked_while_a_pod_can_be_left_behind(pool: Pool, claim: Claim) -> None:
    assert sweep([], pool, claim).annotations == MARK


def test_the_mark_stays_until_the_last_pod_is_back() -> None:
    assert sweep([SERVING], MARKED) == replace(IDLE, writes=(RESTORE,))
    assert sweep([REPLACEMENT], MARKED) == replace(IDLE, annotations=UNMARK)
    assert sweep([replace(SERVING, deleting=True)], MARKED) == replace(IDLE, annotations=UNMARK)


def test_a_failed_read_keeps_the_mark_and_gives_nothing_back() -> None:
    assert sweep([SERVING], MARKED, error=ReadFailure("no")) == IDLE


def test_only_the_last_lane_looks_but_each_gives_back_the_spare_pods_of_its_move() -> None:
    last = view([SERVING], MARKED)
    earlier = View(replace(last.obs, last_turn=False), last.reader)
    assert with_detached_pods(earlier, IDLE) == IDLE
    sparing = replace(IDLE, spare_pods=(SERVING,))
    assert [with_detached_pods(each, sparing).writes for each in (earlier, last)] == [
        (RESTORE,)
    ] * 2


# --- Healing. ---


@pytest.mark.parametrize(
    ("pods", "writes"),
    [
        pytest.param([DEAD], (), id="no replacement yet"),
        pytest.param([DEAD, STARTING], (), id="the replacement starts"),
        pytest.param([DEAD, REPLACEMENT], (EVICT,), id="the replacement works"),
        pytest.param([SERVING, STARTING], (RESTORE,), id="the Pod has recovered"),
        pytest.param([SERVING, REPLACEMENT], (RESTORE,), id="both work"),
    ],
)
def test_healing_needs_a_dead_pod_until_it_or_its_replacement_works(
    pods: Sequence[Pod], writes: Sequence[RestorePod]
) -> None:
    assert sweep(pods, HEALING).writes == writes


@pytest.mark.parametrize(
    "eviction",
    [
        pytest.param(replace(DECIDED, in_vain=True), id="in vain"),
        pytest.param(replace(DECIDED, at=NOW - TIME_TO_JUDGE), id="long ago"),
        pytest.param(replace(DECIDED, workload=API._replace(name="web")), id="another workload"),
    ],
)
def test_a_dead_pod_whose_replacement_has_not_helped_is_given_back_and_not_evicted(
    eviction: Eviction,
) -> None:
    assert sweep([DEAD, STARTING], evicted(eviction, pool=MARKED)).writes == (RESTORE,)


# --- Moves. ---


@pytest.mark.parametrize(
    ("claim", "writes"),
    [
        pytest.param(moving(), (), id="it advances"),
        pytest.param(moving(returned=NOW), (), id="it goes back"),
        pytest.param(moving(stopped=NOW), (), id="it has stopped"),
        pytest.param(moving(ended="MoveReturned"), (RESTORE,), id="it has ended"),
        pytest.param(moving(stopped=NOW, workloads=()), (RESTORE,), id="it moves other workloads"),
    ],
)
def test_a_move_needs_its_pods_until_it_has_ended(
    claim: Claim, writes: Sequence[RestorePod]
) -> None:
    assert sweep([SERVING, STARTING], ROTATING, claim).writes == writes


def test_a_request_that_lacks_a_stored_move_or_decision_gives_nothing_back() -> None:
    assert sweep([SERVING, STARTING], MARKED, moving(), pools=[ROTATING]).writes == ()
    assert sweep([DEAD, STARTING], MARKED, pools=[HEALING]).writes == ()


def test_the_pod_that_another_nodepool_heals_is_left_alone() -> None:
    other = replace(HEALING, name="other")
    assert sweep([DEAD, STARTING], MARKED, pools=[MARKED, other]).writes == ()


def test_a_pod_on_a_draining_node_is_left_to_the_drain() -> None:
    assert sweep([SERVING, REPLACEMENT], MARKED, replace(NEW, deleting_since=NOW)).writes == ()


def test_a_pod_of_a_superseded_release_is_given_back_although_a_record_names_it() -> None:
    assert sweep([DEAD], HEALING, wanted=0).writes == (RESTORE,)
    assert sweep([SERVING], ROTATING, moving(stopped=NOW), wanted=0).writes == (RESTORE,)
