"""Tests the course of an eviction: its record, the closed Nodes, the write, and what it has shown."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from hooks.rotation.context import View
from hooks.rotation.healing.review import MAX_EXAMINED, review_healing
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.healing import EVICTION_TIME, Eviction
from hooks.rotation.model.moves import MoveState, MovingWorkload, Return, Returns
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import ReadFailure
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import CloseNode, EvictDeadPod, ReopenNode
from hooks.rotation.state.evictions import claims_to_close
from hooks.rotation.upkeep.closed_nodes import with_closed_nodes
from tests.support.objects.lanes import with_lane
from tests.support.rotation.health_objects import MINUTE, NOW, claim
from tests.support.rotation.repair_objects import (
    CURRENT,
    DB,
    HALT,
    HOUR,
    NEW,
    OLD,
    POOL,
    SECOND,
    WEB,
    evicted,
    healing_after,
    healthy,
    stillborn,
    stopped,
    view_of,
)

CLAIMS = (NEW, SECOND, CURRENT)
DEAD = (stopped("db-0"),)
DECIDED = Eviction("new", DB, NOW)
EARLIER = replace(DECIDED, at=NOW - 18 * MINUTE)
IN_VAIN = replace(EARLIER, in_vain=True)
IDLE = Decision(Step.IDLE, Reason.OUTSIDE_WINDOW)


def recorded(view: View) -> Sequence[Eviction]:
    return healing_after(view).evictions


def evicts(view: View) -> list[str]:
    return [each.name for each in review_healing(view).writes if isinstance(each, EvictDeadPod)]


def drifted_nodes(count: int) -> list[Claim]:
    return [replace(NEW, name=f"n{n}", uid=f"n{n}", node_name=f"n{n}") for n in range(count)]


def test_a_pod_is_evicted_once_that_is_recorded_and_all_drifted_nodes_are_closed() -> None:
    def view(*closed: str, at: timedelta = timedelta(0)) -> View:
        pool = evicted(replace(DECIDED, at=NOW - at))
        return view_of(DEAD, pool, claims=CLAIMS, closed=closed)

    first = view_of(DEAD, claims=CLAIMS, closed=("new", "second"))
    assert (evicts(first), recorded(view_of(DEAD, claims=CLAIMS))) == ([], (DECIDED,))
    assert evicts(view("new")) == []
    assert evicts(view("new", "second")) == ["db-0"]
    assert evicts(view("new", at=MINUTE)) == ["db-0"]


@pytest.mark.parametrize(
    ("ago", "launched", "closed"),
    [
        (MINUTE, None, ["new", "second"]),
        (EVICTION_TIME, None, ["new"]),
        (10 * MINUTE, 9 * MINUTE, ["new", "second"]),
        (10 * MINUTE, MINUTE, ["new"]),
        (15 * MINUTE, 14 * MINUTE, ["new"]),
    ],
)
def test_the_other_drifted_nodes_reopen_when_the_replacement_has_a_node(
    ago: timedelta, launched: timedelta | None, closed: list[str]
) -> None:
    starting = [claim("starting", NOW - launched, ready=False)] if launched else []
    view = view_of((), evicted(replace(DECIDED, at=NOW - ago)), claims=(*CLAIMS, *starting))
    assert [each.name for each in claims_to_close(view.obs)] == closed


def test_the_old_node_of_a_rotation_is_never_closed() -> None:
    view = view_of((), with_lane(evicted(DECIDED), anchor="second"), claims=CLAIMS)
    assert claims_to_close(view.obs) == [NEW]


def test_a_node_to_which_pods_have_gone_back_does_not_stay_closed() -> None:
    pool = replace(evicted(EARLIER), returns=Returns((Return("new", "new", NOW),)))
    assert claims_to_close(view_of((), pool, claims=CLAIMS).obs) == []


def test_one_sync_closes_and_reopens_only_some_of_many_nodes() -> None:
    claims = drifted_nodes(60)

    def written(kind: type, **world: Any) -> int:
        decision = with_closed_nodes(view_of((), claims=claims, **world), IDLE)
        return sum(isinstance(write, kind) for write in decision.writes)

    assert written(CloseNode, pool=evicted(DECIDED)) == 25
    assert written(CloseNode, pool=evicted(DECIDED), error=ReadFailure("no")) == 0
    assert written(ReopenNode, closed=[each.name for each in claims]) == 25


@pytest.mark.parametrize(
    ("pods", "expected"),
    [
        pytest.param([healthy("db-0", ago=17 * MINUTE)], [EARLIER], id="it works"),
        pytest.param([stillborn("db-0", 5 * MINUTE, "current")], [EARLIER], id="it starts"),
        pytest.param([stillborn("db-0", 17 * MINUTE, "current")], [IN_VAIN], id="it fails"),
        pytest.param([stillborn("db-0", 17 * MINUTE, "")], [IN_VAIN], id="it finds no node"),
        pytest.param([stillborn("db-0", 17 * MINUTE, "second")], [EARLIER], id="a Drifted node"),
        pytest.param([healthy("db-0", "new")], [], id="the old Pod has recovered"),
    ],
)
def test_the_replacement_shows_whether_the_node_was_at_fault(
    pods: Sequence[Pod], expected: list[Eviction]
) -> None:
    assert list(recorded(view_of(pods, evicted(EARLIER), claims=CLAIMS))) == expected


def test_an_eviction_is_judged_after_its_empty_node_has_been_deleted() -> None:
    failed = [stillborn("db-0", 17 * MINUTE, "current")]
    assert recorded(view_of(failed, evicted(EARLIER), claims=CLAIMS[1:])) == (IN_VAIN,)


def test_a_node_reopens_if_the_nodepool_cannot_spare_it() -> None:
    pool = replace(evicted(EARLIER), not_ready="NodeClassNotReady")
    assert recorded(view_of([healthy("db-0", ago=17 * MINUTE)], pool, claims=CLAIMS)) == ()


def test_the_drifted_nodes_reopen_while_the_new_ones_are_faulty() -> None:
    halt = replace(HALT, trial=replace(HALT.trial, nodes=("current",), new=CURRENT.revision))
    assert recorded(view_of((), replace(evicted(EARLIER), halt=halt), claims=CLAIMS)) == ()


def test_an_eviction_is_forgotten_when_it_can_no_longer_matter() -> None:
    def is_kept(eviction: Eviction, *claims: Claim) -> bool:
        return bool(recorded(view_of((), evicted(eviction), claims=claims, error=ReadFailure())))

    yesterday = replace(DECIDED, at=NOW - 24 * HOUR)
    assert is_kept(EARLIER, CURRENT)
    assert is_kept(yesterday, NEW)
    assert not is_kept(yesterday, OLD)
    assert is_kept(replace(yesterday, in_vain=True), OLD)
    assert not is_kept(replace(yesterday, in_vain=True), CURRENT)


def test_the_record_of_a_large_incident_stays_small() -> None:
    claims = drifted_nodes(300)
    evictions = [
        Eviction(claims[n % 300].name, DB._replace(name=f"db{n}"), NOW - n * MINUTE / 60)
        for n in range(900)
    ]
    assert len(recorded(view_of((), evicted(*evictions), claims=claims))) <= 200


def test_the_node_of_a_moved_pod_that_is_late_need_not_wait_for_its_turn() -> None:
    claims = drifted_nodes(5 * MAX_EXAMINED)
    waits = (
        MovingWorkload(DB, "db", 1, 0, 900, since=NOW - 16 * MINUTE),
        MovingWorkload(WEB, "web", 1, 1, 900),
    )
    moving = replace(OLD, move=MoveState(NOW - HOUR, "current", waits))
    pool = with_lane(POOL, anchor="old")
    for each in claims[:5]:
        late = stillborn("db-0", 16 * MINUTE, each.name, phase="Pending", problem="StartError")
        view = view_of([late], pool, claims=(*claims, moving, CURRENT))
        assert [e.claim for e in recorded(view)] == [each.name]


def test_a_node_that_an_eviction_may_have_launched_into_a_drift_loop_loses_no_pod() -> None:
    looping = replace(SECOND, created=NOW - 18 * MINUTE, drifted_at=NOW - 17 * MINUTE)
    dead = [stillborn("db-0", 17 * MINUTE, "second", phase="Pending", problem="StartError")]
    first = Eviction("new", WEB, NOW - 19 * MINUTE)
    assert recorded(view_of(dead, claims=(NEW, looping)))
    assert recorded(view_of(dead, evicted(first), claims=(NEW, looping))) == (first,)
    proof = [*dead, healthy("mail-0")]
    assert len(recorded(view_of(proof, evicted(first), claims=(NEW, looping, CURRENT)))) == 2
