"""A move does not go on after a late pause, beside a crashing scout, or with a closed successor."""

import json
import math

import pytest

from hooks import names
from hooks.rotation.health.versions import version_hash
from hooks.rotation.health.workload_keys import workload_key
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.records import Workload
from hooks.rotation.model.writes import EvictPods
from hooks.rotation.move.guard import may_evict
from tests.support.api.live import NODE, Json
from tests.support.journeys.stopped_moves import JudgedMove, before_each_sync
from tests.support.journeys.surroundings import later
from tests.support.journeys.way_back import OLD_NODE
from tests.support.objects.workloads import is_ready
from tests.support.objects.world import NOW
from tests.support.rotation.health_objects import LAST_WEEK
from tests.support.rotation.moved import STARTED, moved, stuck

PAUSES = {
    names.HOLD: json.dumps({"name": "outage", "since": NOW, "at": NOW, "series": "up"}),
    names.FREEZE: "2026-11-30T20:00:00Z",
    names.ABORT: "old",
}


def evictions_of_stale_sync(move: JudgedMove, annotations: dict[str, str]) -> tuple[str, ...]:
    """Return what a sync evicts if the NodePool has annotations that the request does not show yet."""
    run = move.run.fork()
    request = run.cluster.request()
    run.cluster.notes().update(annotations)
    run.cluster.touch(run.cluster.pool)
    run.hook(json.dumps(request).encode(), deadline=math.inf)
    return run.cluster.evicted[len(move.run.cluster.evicted) :]


@pytest.mark.long
@pytest.mark.parametrize("key", PAUSES)
@pytest.mark.parametrize(
    ("eviction", "is_refused"),
    [("web-of-old from node-old", True), ("web-of-old from node-new", False)],
    ids=["scout", "return"],
)
def test_a_pause_that_is_newer_than_the_request_blocks_all_but_a_return(
    key: str, eviction: str, *, is_refused: bool
) -> None:
    moves = before_each_sync("a failing scout")
    move = next(each for each in moves if eviction in evictions_of_stale_sync(each, {}))
    evicted = evictions_of_stale_sync(move, {key: PAUSES[key]})
    assert evicted == (() if is_refused else (eviction,))


def ready_scouts(move: JudgedMove) -> list[Json]:
    return [pod for pod in move.pods if is_ready(pod) and pod["spec"]["nodeName"] != OLD_NODE]


def restart_after_a_crash(pod: Json, now: str) -> None:
    crash = {"exitCode": 137, "startedAt": pod["metadata"]["creationTimestamp"], "finishedAt": now}
    pod["status"]["containerStatuses"] = [
        {
            "name": pod["spec"]["containers"][0]["name"],
            "restartCount": 2,
            "state": {"running": {"startedAt": now}},
            "lastState": {"terminated": crash},
        }
    ]


@pytest.mark.parametrize("is_crashing", [True, False], ids=["crashing", "healthy"])
@pytest.mark.parametrize("course", ["a healthy move", "a canary"])
def test_a_ready_scout_has_arrived_only_if_it_is_not_crashing(
    course: str, *, is_crashing: bool
) -> None:
    move = next(filter(ready_scouts, before_each_sync(course)))
    cluster = move.run.cluster
    (scout,) = ready_scouts(move)
    if is_crashing:
        cluster.now = later(cluster.now, 20)
        restart_after_a_crash(scout, cluster.now)
        cluster.touch(scout)
    for _ in range(3):
        move.run.round()
    labels = cluster.objects[NODE][OLD_NODE]["metadata"]["labels"]
    assert (len(cluster.evicted) == 1) is is_crashing
    # The closed successor also blocks evictions, so only this label depends on the arrival alone.
    assert (names.EXCLUDE_FROM_LOAD_BALANCERS not in labels) is is_crashing


def test_the_successor_is_reopened_before_the_old_node_is_deleted() -> None:
    def is_closed(move: JudgedMove) -> bool:
        return bool(move.run.cluster.objects[NODE]["node-new"]["spec"].get("taints"))

    move = next(filter(is_closed, before_each_sync("a failure after the scout")))
    # The registry answers again, and the last Pod starts.
    move.run.around.failing = frozenset()
    move.run.around.act()
    *_, (before_the_delete, _) = move.steps()
    assert not move.has_old_node
    assert not is_closed(before_the_delete)


@pytest.mark.parametrize(
    ("found", "expected"),
    [
        (stuck("db-0"), True),
        (moved("db-0"), False),
        (stuck("db-0", version="2"), False),
        (stuck("db-0", created=LAST_WEEK), False),
        (stuck("other-0"), False),
    ],
    ids=["failing", "recovered", "new version", "older than the move", "another workload"],
)
def test_a_return_evicts_only_a_failed_replacement(found: Pod, *, expected: bool) -> None:
    old = moved("db-0")
    workload = Workload("shop", "StatefulSet", "db", 1)
    record = MovingWorkload(
        workload, workload_key(old), 1, 0, 900, versions=(version_hash(old),), failed_at=STARTED
    )
    move = MoveState(STARTED, "new", (record,), returned=STARTED)
    write = EvictPods("api", "old", "old", move, (), 1, STARTED, Safety().recovery_timeout)
    assert may_evict(write, "old", found.uid, found) is expected
