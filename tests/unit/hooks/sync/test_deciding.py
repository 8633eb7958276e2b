"""A decision depends on the request, this sync's reads and the clock, and on no read that is older."""

import json
import math
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

import pytest

from hooks.cluster.errors import Unavailable
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.reasons import Reason
from hooks.rotation.reconcile import decide
from hooks.rotation.selection import select
from hooks.sync.examined import ExaminedCache
from hooks.sync.superseded import SupersededRequests
from tests.support.api.live import BUDGET, CLAIM, NODE, POD, Json
from tests.support.forecast.dumps import KEPT, node, pod, policy, pool
from tests.support.hook_calls.calls import Watched, live_of, settings_from
from tests.support.hook_calls.fixtures import NODEPOOL, Fixture, load, made, paths
from tests.support.journeys import safety_journeys as safety
from tests.support.journeys.mishaps import Journey, Run
from tests.support.objects.world import policy as scene_policy
from tests.support.rotation.early_rotations import observe

AWAITS_A_DAEMON = "daemon-set-is-not-ready-on-the-successor"


class Server:
    """One hook server, which gets a fixture's request again and again."""

    def __init__(self, fixture: Fixture) -> None:
        self.fixture, self.live = fixture, live_of(fixture)
        self.now = datetime.fromisoformat(fixture.now)
        self.hook = Watched(
            settings_from(fixture.settings), lambda _: self.live.api, lambda: self.now
        )

    def sync(self, after: float = 0) -> Any:
        self.now += timedelta(seconds=after)
        self.live.reads.clear()
        return json.loads(self.hook(self.fixture.body, deadline=math.inf))

    def reads(self, after: float = 0) -> list[str]:
        self.sync(after)
        return sorted(self.live.reads)

    def make_daemon_ready(self) -> None:
        for condition in self.live.objects[POD]["default/agent-new"]["status"]["conditions"]:
            condition["status"] = "True"

    @property
    def step(self) -> Step:
        return self.hook.decided[-1].step


@pytest.fixture
def waiting() -> Server:
    server = Server(load(NODEPOOL, AWAITS_A_DAEMON))
    assert server.reads() == ["get nodeclaims new", "list pods node-new", "list pods node-old"]
    return server


def test_every_sync_of_a_waiting_rotation_reads_what_a_new_process_would(waiting: Server) -> None:
    new = Server(waiting.fixture).reads()
    assert [waiting.reads(after=seconds) for seconds in (0, 0.5, 2, 10)] == [new] * 4


def test_the_next_sync_sees_a_change_however_soon_it_comes(waiting: Server) -> None:
    waiting.sync(after=2)
    waiting.make_daemon_ready()
    waiting.sync(after=0.1)
    assert waiting.step is Step.DECIDE_DELETE


def test_a_long_drain_does_not_poll() -> None:
    server = Server(load(NODEPOOL, "unevicted-pod-is-not-broken-by-the-drain"))
    annotations = server.fixture.request["object"]["metadata"]["annotations"]
    annotations |= server.sync().get("annotations", {})
    assert [server.sync(after)["resyncAfterSeconds"] for after in (60, 1)] == [60, 60]


def test_a_crash_between_two_syncs_of_a_soak_is_seen() -> None:
    server = Server(load(NODEPOOL, "pod-fails-during-the-soak"))
    (ready,) = server.live.objects[POD]["default/web-4"]["status"]["conditions"]
    ready |= {"status": "True", "lastTransitionTime": "2026-11-29T20:12:00Z"}
    for after in (0, 2):
        assert "annotations" not in server.sync(after)
    ready["status"] = "False"
    assert server.sync(after=1) == server.fixture.expected["answer"]


def test_a_change_that_the_request_lacks_prevents_the_decision_to_delete(waiting: Server) -> None:
    waiting.make_daemon_ready()
    waiting.live.objects[NODE]["node-new"]["spec"]["unschedulable"] = True
    assert "annotations" not in waiting.sync(after=2)


@pytest.mark.parametrize("failing", ["get nodes", "get pods"])
def test_a_copy_that_cannot_be_confirmed_prevents_the_decision_to_delete(
    waiting: Server, failing: str
) -> None:
    def fail(verb: str, _name: str) -> None:
        if verb == failing:
            raise Unavailable("the connection was lost")

    waiting.make_daemon_ready()
    waiting.live.fault = fail
    with pytest.raises(Unavailable):
        waiting.sync(after=2)


def test_a_move_evicts_nothing_for_a_successor_that_only_the_request_shows() -> None:
    server = Server(load(NODEPOOL, "overtaken-sync-evicts-nothing"))
    server.live.fault = lambda _verb, _name: None
    server.live.objects[NODE]["node-new"]["spec"]["unschedulable"] = True
    server.sync()
    assert (server.step, server.hook.decided[-1].detail) == (Step.STOP_MOVE, "HostUnschedulable")
    assert not any("evict" in write for write in server.live.writes)


def _second_lane_after_a_canary() -> Run:
    """Return a run in which the canary's old node is gone, and the second lane waits to delete its own."""
    world = safety.unproven(safety.two_lanes())
    world.policies = [scene_policy(parallelism=2, safety={"canarySoak": "30s"})]
    run = Run(Journey("two lanes", lambda: world))
    while "old" in run.cluster.objects[CLAIM] or "new-1" not in run.cluster.objects[CLAIM]:
        run.round()
    # A successor that had been Ready for minutes would end the halt at once.
    second = run.cluster.objects[NODE]["node-new-1"]
    second["status"]["conditions"][0]["lastTransitionTime"] = second["metadata"][
        "creationTimestamp"
    ]
    return run


def _has_deleted_other(run: Run) -> bool:
    claim = run.cluster.objects[CLAIM].get("other")
    return claim is None or "deletionTimestamp" in claim["metadata"]


@pytest.mark.long
def test_a_canary_that_turns_not_ready_at_any_time_stops_the_delete_of_the_other_lane() -> None:
    undisturbed, syncs = _second_lane_after_a_canary(), 0
    while not _has_deleted_other(undisturbed):
        undisturbed.round()
        syncs += 1
    assert syncs > 3
    for before_the_failure in range(syncs):
        run = _second_lane_after_a_canary()
        for _ in range(before_the_failure):
            run.round()
        safety.successor_is("False")(run)
        for _ in range(10):
            run.round()
        assert (_has_deleted_other(run), safety.HALT_IS_REPORTED(run.cluster)) == (False, True), (
            before_the_failure
        )


@pytest.mark.parametrize("after", [60, -1])
def test_a_blocker_is_forgotten_after_a_minute_or_a_step_back_in_time(after: int) -> None:
    server = Server(load(NODEPOOL, "closed-pdb-skips-the-node"))
    server.sync()
    server.live.objects[BUDGET].clear()
    server.live.objects[POD]["default/web-2"]["status"] = server.live.objects[POD]["default/web-1"][
        "status"
    ]
    assert server.reads(after=1) == ["list nodepools"]
    server.sync(after - 1)
    assert server.step is Step.START


def test_a_slow_search_reaches_the_end_of_a_long_queue_without_prolonging_any_result(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(select, "MAX_NODE_READS", 1)
    blocked = [f"n{number:02}" for number in range(40)]
    obs, fleet = observe(
        "2h",
        policy(),
        pool(),
        *(node(name, "30h") for name in blocked),
        *(pod(name, name, KEPT) for name in blocked),
        node("last", "31h"),
    )
    cache = ExaminedCache()

    def sync(seconds: int) -> Decision:
        now = obs.now + timedelta(seconds=seconds)
        decision = decide(replace(obs, now=now, examined=cache.known(now)), fleet)
        cache.remember(decision.examined, now)
        return decision

    decisions = [sync(seconds) for seconds in range(0, 82, 2)]
    reads = [key for each in decisions for key in each.examined if not key.startswith("position/")]
    assert (reads, decisions[-1].step, decisions[-1].claim) == (blocked, Step.START, "last")
    assert blocked[10] not in cache.known(obs.now + timedelta(seconds=80))
    # The next search begins with the most urgent node again.
    again = sync(82)
    assert blocked[0] in again.examined


def test_an_unfinished_search_returns_to_an_urgent_node_whose_wait_has_ended(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(select, "MAX_NODE_READS", 2)
    nodes = [node(name, f"{30 + number}h") for number, name in enumerate("abcd")]
    own = (policy(), pool(), *nodes, *(pod("web", name) for name in "abcd"))
    other = (node("o", "30h", of="other"), pod("web", "o"))
    started = decide(*observe("2h", policy(), pool("other"), *other)).annotations
    busy = pool("other", {key: value for key, value in started.items() if value})
    first = decide(*observe("2h", *own, busy, *other))
    assert first.reason is Reason.WORKLOAD_BUSY
    obs, fleet = observe("2h2s", *own)
    assert decide(replace(obs, examined=first.examined), fleet).claim == "a"


def _told(name: str) -> Json:
    told: Json = json.loads(paths(NODEPOOL)[name].read_bytes())
    return told


@pytest.mark.long
@pytest.mark.slow_except(one_in=10)
@pytest.mark.parametrize(
    "name",
    [
        name
        for name in paths(NODEPOOL)
        if _told(name).keys() & {"live", "troubles", "raises"} == {"live"}
    ],
)
def test_a_sync_that_saw_the_cluster_a_minute_earlier_changes_no_decision(name: str) -> None:
    fixture = load(NODEPOOL, name)
    server = Server(made(NODEPOOL, name, _told(name) | {"live": {}}))
    server.sync(after=-60)
    server.fixture, server.live = fixture, live_of(fixture)
    # A request that the NodePool has outlived since that response would get no decision at all.
    server.hook.superseded = SupersededRequests()
    new = Server(fixture)
    assert server.sync(after=60) == new.sync()
    assert _without_events(server.live.writes) == _without_events(new.live.writes)


def _without_events(writes: list[Json]) -> list[Json]:
    return [write for write in writes if "reason" not in write]
