"""A stop before any sync of a move keeps the way back, even if a fault then strikes at any write.

tests/support/journeys/stopped_moves.py judges each sync. Of the syncs that make the same writes while the
Pods are in the same places, only one is struck; ``NODEROTATION_CRASH_POINTS=all`` strikes every sync.
"""

import copy
import json
import math
from collections.abc import Callable
from datetime import datetime
from itertools import product

import pytest
from structlog.testing import capture_logs

from hooks import names
from hooks.prometheus import Prometheus
from hooks.rotation.model.healing import Eviction, Healing
from hooks.rotation.model.holds import QueryResult
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.records import Workload
from hooks.rotation.move_context import MovingRotation
from hooks.rotation.state.records import to_annotation
from hooks.rotation.steps import way_back
from tests.support.api.live import CLAIM, NODE, Json
from tests.support.journeys.happenings import abort, delete_policy, freeze, thaw, unabort
from tests.support.journeys.mishaps import Fault
from tests.support.journeys.move_journeys import annotate, crash_mail
from tests.support.journeys.stopped_moves import COURSES, JudgedMove, before_each_sync
from tests.support.journeys.way_back import HOLD_WHILE, OLD_NODE, is_protected, time_between
from tests.support.objects.workloads import app_of, is_ready, set_drifted
from tests.support.rotation.kinds_of_write import EVERY

pytestmark = pytest.mark.long


def change_strategy(move: JudgedMove) -> None:
    policy = move.run.cluster.policies["api"]
    policy["spec"]["strategy"] = "Surge"
    move.run.cluster.touch(policy)


STOPS: dict[str, Callable[[JudgedMove], None]] = {
    "freeze": lambda move: freeze(move.run),
    "abort": lambda move: abort(move.run),
    "hold": lambda move: move.amend_safety(HOLD_WHILE),
    "strategy": change_strategy,
    "no policy": lambda move: delete_policy(move.run),
}
every_stop = pytest.mark.parametrize("stop", STOPS)
every_course = pytest.mark.parametrize("course", COURSES)


@pytest.fixture(autouse=True)
def results(monkeypatch: pytest.MonkeyPatch) -> list[QueryResult]:
    """Return the results that Prometheus gives for the query of a hold."""
    found = [QueryResult("up{}")]
    monkeypatch.setattr(Prometheus, "run", lambda *_: found)
    return found


def places(move: JudgedMove) -> tuple[tuple[str | None, bool], ...]:
    return tuple((pod["spec"].get("nodeName"), is_ready(pod)) for pod in move.pods)


def assert_nothing_is_left(move: JudgedMove) -> None:
    for _ in range(3):
        move.sync()
    cluster = move.run.cluster
    assert all(map(is_ready, move.pods))
    assert names.ACTIVE_ROTATION not in cluster.notes()
    assert is_protected(cluster.objects[NODE][OLD_NODE]) is (names.RETURNS in cluster.notes())


def stop_before_each_sync(course: str, stop: str) -> None:
    for move in before_each_sync(course):
        STOPS[stop](move)
        move.finish()
        # With Surge, the next rotation begins at once.
        if stop != "strategy":
            assert_nothing_is_left(move)


@pytest.mark.parametrize(
    ("course", "returned"),
    [
        ("a healthy move", []),
        ("a canary", []),
        ("a failing scout", ["web-of-old from node-new"]),
        ("a failure after the scout", ["mail-of-old from node-new"]),
    ],
)
def test_a_move_that_nothing_stops_takes_its_course(course: str, returned: list[str]) -> None:
    *_, move = before_each_sync(course)
    move.finish()
    assert [each for each in move.run.cluster.evicted if OLD_NODE not in each] == returned
    assert move.has_old_node is bool(returned)


@pytest.mark.slow_except("a canary-hold", "a failing scout-abort")
@every_stop
@every_course
def test_a_stop_before_any_sync_keeps_the_way_back(course: str, stop: str) -> None:
    stop_before_each_sync(course, stop)


@pytest.mark.slow_except("a healthy move")
@every_course
def test_a_failing_query_before_any_sync_evicts_nothing_and_stops_the_move_in_the_end(
    course: str, results: list[QueryResult]
) -> None:
    results[:] = [QueryResult(error="timeout")]
    stop_before_each_sync(course, "hold")


@pytest.mark.slow_except("a healthy move-freeze")
@every_stop
@every_course
def test_a_stop_is_final_although_its_reason_ends_at_once(course: str, stop: str) -> None:
    for move in before_each_sync(course):
        cluster = move.run.cluster
        policy = copy.deepcopy(cluster.policies["api"])
        STOPS[stop](move)
        while move.is_moving and not move.has_stopped:
            move.sync()
        thaw(move.run)
        unabort(move.run)
        cluster.policies["api"] = policy
        cluster.touch(policy)
        move.finish()


@pytest.mark.slow
@pytest.mark.timeout(1800)
@every_stop
@every_course
def test_a_fault_at_any_write_after_a_stop_keeps_the_way_back(course: str, stop: str) -> None:
    seen: set[object] = set()
    for move in before_each_sync(course):
        STOPS[stop](move)
        for before, writes in move.steps():
            assert move.run.striking is not None
            what = (places(before), *(kind for kind, _ in move.run.striking.seen))
            if what in seen and not EVERY:
                continue
            seen.add(what)
            for strike in product(range(writes), Fault):
                struck = before.fork()
                struck.sync(strike)
                struck.finish()


@every_stop
def test_a_stop_after_a_crash_just_before_the_delete_keeps_the_way_back(stop: str) -> None:
    *_, move = before_each_sync("a healthy move")
    annotate(names.STATE, "draining")(move.run)
    move.run.around.failing = frozenset({"mail"})
    crash_mail(move.run)
    STOPS[stop](move)
    # This sync only cancels the delete, and leaves the cordon to the next one.
    move.run.round()
    move.finish()
    assert move.run.cluster.evicted[-1] == "mail-of-old from node-new"


@pytest.mark.parametrize(
    ("where", "name", "instead", "complaint"),
    [
        (MovingRotation, "_must_keep_way_back", lambda _: False, "given up too early"),
        (Lane, "canary", None, "given up too early"),
        (way_back, "uncordon_old_node", lambda _: (), "still cordoned"),
    ],
    ids=["no wait", "no soak", "no uncordon"],
)
def test_an_injected_bug_is_found(
    where: object, name: str, instead: object, complaint: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The undisturbed move is cached, and must not have the bug.
    before_each_sync("a canary")
    monkeypatch.setattr(where, name, instead)
    with pytest.raises(AssertionError, match=complaint):
        stop_before_each_sync("a canary", "freeze")


# --- Forged requests. ---


def _pool_notes(request: Json) -> Json:
    notes: Json = request["object"]["metadata"]["annotations"]
    return notes


def _claim_notes(request: Json) -> Json:
    notes: Json = request["related"][names.NODECLAIM_GROUP]["old"]["metadata"]["annotations"]
    return notes


def _safety(request: Json) -> Json:
    safety: Json = request["related"][names.ROTATIONPOLICY_GROUP]["api"]["spec"]["safety"]
    return safety


def _invent_dead_pods(request: Json) -> None:
    since = _claim_notes(request)[names.STARTED_AT]
    web = Workload("default", "ReplicaSet", "web")
    claims = request["related"][names.NODECLAIM_GROUP]
    for claim in claims.values():
        set_drifted(claim, since)
    evictions = tuple(Eviction(name, web, datetime.fromisoformat(since)) for name in claims)
    _pool_notes(request)[names.REPAIR] = to_annotation(Healing(evictions))


FORGERIES: dict[str, Callable[[Json], object]] = {
    "dead Pods": _invent_dead_pods,
    "an abort": lambda request: _pool_notes(request).update({names.ABORT: "old"}),
    "no freeze": lambda request: _pool_notes(request).pop(names.FREEZE, None),
    "no decision": lambda request: _pool_notes(request).pop(names.ACTIVE_ROTATION_STATE, None),
    "no record": lambda request: _claim_notes(request).pop(names.MOVE),
    "a complete move": lambda request: _claim_notes(request).update({names.STATE: "draining"}),
    "no canary": lambda request: _pool_notes(request).pop(names.MOVING, None),
    "no soak": lambda request: _safety(request).update(canarySoak="0s"),
    "no patience": lambda request: _safety(request).update(recoveryTimeout="1s"),
    "no policy": lambda request: request["related"][names.ROTATIONPOLICY_GROUP].clear(),
}


def send(move: JudgedMove, forge: Callable[[Json], object]) -> set[str]:
    """Send a changed request three times, apply no response, and return all evictions and deletions."""
    cluster = move.run.cluster
    request = cluster.request()
    assert request is not None
    forge(request)
    for _ in range(3):
        move.run.fresh()
        with capture_logs():
            move.run.hook(json.dumps(request).encode(), deadline=math.inf)
    claims = cluster.objects[CLAIM]
    kept = {name for name, claim in claims.items() if "deletionTimestamp" not in claim["metadata"]}
    return {*cluster.evicted, *({"old", "new"} - kept)}


@pytest.mark.slow_except(
    "a failing scout-an abort", "a canary-a complete move", "a canary-no soak", "a canary-no canary"
)
@pytest.mark.parametrize("forgery", FORGERIES)
@every_course
def test_a_forged_request_evicts_and_deletes_nothing_that_was_not_due(
    course: str, forgery: str
) -> None:
    for move in before_each_sync(course):
        frozen = move.fork()
        freeze(frozen.run)
        for each in (move, frozen):
            due = send(each.fork(), lambda _: None)
            assert send(each, FORGERIES[forgery]) <= due


def seconds_until_the_return(move: JudgedMove) -> float:
    began = move.run.cluster.now
    move.finish()
    back = max(pod["metadata"]["creationTimestamp"] for pod in move.pods if app_of(pod) == "web")
    return time_between(began, back).total_seconds()


@pytest.mark.parametrize("forgery", ["an abort", "no patience"])
def test_only_a_real_abort_sends_a_failing_pod_back_at_once(forgery: str) -> None:
    moves = before_each_sync("a failing scout")
    usual = next(move for move in moves if "ImagePullBackOff" in str(move.pods))
    forged = usual.fork()
    send(forged, FORGERIES[forgery])
    real = usual.fork()
    abort(real.run)
    assert seconds_until_the_return(real) < 10
    assert seconds_until_the_return(forged) > 50
