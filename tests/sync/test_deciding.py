"""A rotation that only waits reuses earlier reads, and an outdated copy never changes anything."""

from __future__ import annotations

import json
from datetime import datetime, timedelta
from typing import Any

import pytest

from hooks import names
from hooks.cluster.errors import Unavailable
from hooks.cluster.memory import MAX_OBJECTS, CopyStore, LaneReads, ReadMemory, Subject, Trust
from hooks.cluster.reader import ApiReader
from hooks.protocol.nodepool_request import parse_sync
from hooks.rotation.model.decision import Step
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.reconcile import decide
from hooks.rotation.state.lanes import lanes_to_sync
from hooks.sync.deciding import Decider
from hooks.sync.observe import observe
from tests.support.calls import Watched, live_of, settings_from
from tests.support.fixtures import NODEPOOL, Fixture, load, made, paths
from tests.support.live import EVENING, NODE, POD, Json

AWAITS_A_DAEMON = "daemon-set-is-not-ready-on-the-successor"
POLL = "list pods node-new"


class Server:
    """One hook server, which gets a fixture's request again and again."""

    def __init__(self, fixture: Fixture) -> None:
        self.fixture, self.live = fixture, live_of(fixture)
        self.now = datetime.fromisoformat(fixture.now)
        self.hook = Watched(settings_from(fixture.settings), lambda _: self.live, lambda: self.now)

    def sync(self, after: float = 0) -> Any:
        self.now += timedelta(seconds=after)
        self.live.reads.clear()
        return json.loads(self.hook(self.fixture.body, deadline=0.0))

    def reads(self, after: float = 0) -> list[str]:
        self.sync(after)
        return sorted(self.live.reads)

    def observation(self) -> Observation:
        return observe(parse_sync(self.fixture.body), self.now, self.hook.settings, {})

    def make_daemon_ready(self) -> None:
        for condition in self.live.objects[POD]["default/agent-new"]["status"]["conditions"]:
            condition["status"] = "True"

    @property
    def step(self) -> Step:
        return self.hook.decided[-1].step


@pytest.fixture
def waiting() -> Server:
    server = Server(load(NODEPOOL, AWAITS_A_DAEMON))
    assert len(server.reads()) == 6
    return server


def test_a_poll_reads_only_what_it_waits_for_until_the_copies_expire(waiting: Server) -> None:
    assert [waiting.reads(after=2) for _ in range(4)] == [[POLL]] * 4
    assert waiting.reads(after=2) == [POLL, "list pods node-old"]
    assert len(waiting.reads(after=50)) == 6


def test_a_sync_between_two_polls_reads_nothing_and_does_not_delay_the_next(
    waiting: Server,
) -> None:
    waiting.sync(after=2)
    waiting.make_daemon_ready()
    assert (waiting.sync(after=0.5)["resyncAfterSeconds"], waiting.live.reads) == (1.5, [])
    waiting.sync(after=1.5)
    assert waiting.step is Step.DECIDE_DELETE


def test_lanes_that_share_a_read_do_not_make_a_long_drain_poll() -> None:
    server = Server(load(NODEPOOL, "unevicted-pod-is-not-broken-by-the-drain"))
    annotations = server.fixture.request["object"]["metadata"]["annotations"]
    annotations |= server.sync().get("annotations", {})
    assert len(lanes_to_sync(server.observation())) == 2
    assert server.sync(after=60)["resyncAfterSeconds"] == 60
    # A sync in between uses copies, so it polls until the last of them has expired.
    delays = [1]
    while sum(delays) <= 10:
        delays.append(server.sync(after=delays[-1])["resyncAfterSeconds"])
    assert delays[-1] == 60


def test_a_copy_hides_no_crash_during_a_soak() -> None:
    server = Server(load(NODEPOOL, "pod-fails-during-the-soak"))
    (ready,) = server.live.objects[POD]["default/web-4"]["status"]["conditions"]
    ready |= {"status": "True", "lastTransitionTime": "2026-11-29T20:12:00Z"}
    for after in (0, 2):
        assert "annotations" not in server.sync(after)
    ready["status"] = "False"
    assert server.sync(after=1) == server.fixture.expected["answer"]


def test_a_decision_that_acts_reads_the_same_as_a_new_process(waiting: Server) -> None:
    new = Server(waiting.fixture)
    for server in (new, waiting):
        server.make_daemon_ready()
    assert waiting.reads(after=0.1) == new.reads(after=0.1)
    assert waiting.step is Step.DECIDE_DELETE


def test_a_change_that_the_request_lacks_prevents_the_decision_to_delete(waiting: Server) -> None:
    waiting.make_daemon_ready()
    waiting.live.objects[NODE]["node-new"]["spec"]["unschedulable"] = True
    assert "annotations" not in waiting.sync(after=2)


def test_an_object_is_read_again_if_the_request_has_another_version_or_lacks_it(
    waiting: Server,
) -> None:
    related = waiting.fixture.request["related"]
    related[names.NODE_GROUP]["node-new"]["metadata"]["resourceVersion"] = "7"
    del related[names.NODECLAIM_GROUP]["new"]
    assert waiting.reads() == ["get nodeclaims new", "get nodes node-new", POLL]


def test_no_copy_is_used_after_a_failed_sync_or_a_step_back_in_time(waiting: Server) -> None:
    def fail(_verb: str, _name: str) -> None:
        raise Unavailable("503")

    waiting.live.fault = fail
    with pytest.raises(Unavailable):
        waiting.sync()
    waiting.live = live_of(waiting.fixture)
    assert len(waiting.reads()) == len(waiting.reads(after=-1)) == 6


def test_a_node_that_is_skipped_right_after_a_rotation_is_polled_with_few_reads() -> None:
    server = Server(load(NODEPOOL, "closed-pdb-skips-the-node"))
    request = server.fixture.request
    request["object"]["metadata"]["annotations"][names.LAST_ROTATION_AT] = server.fixture.now
    policy = request["related"][names.ROTATIONPOLICY_GROUP]["api"]
    policy["spec"].setdefault("surge", {})["cooldownAfter"] = "0s"
    everything = server.reads()
    assert server.reads(after=2) == ["list nodepools", "list poddisruptionbudgets", "list pods"]
    # At other times the result is cached for longer, and so it rests on live reads.
    del request["object"]["metadata"]["annotations"][names.LAST_ROTATION_AT]
    assert server.reads(after=2) == everything


@pytest.mark.parametrize("another_lane_acts", [False, True])
def test_the_last_lane_needs_confirmed_copies_once_another_lane_acts(
    another_lane_acts: bool,
) -> None:
    server, starting = (
        Server(load(NODEPOOL, AWAITS_A_DAEMON)),
        Server(load(NODEPOOL, "recreate-starts")),
    )
    obs, reader = server.observation(), ApiReader(server.live, names.NAMESPACE)
    decider = Decider(ReadMemory(obs, {}), server.hook.events)
    if another_lane_acts:
        decider.decide(starting.observation(), ApiReader(starting.live, names.NAMESPACE))
    decider.decide(obs, reader)
    server.live.reads.clear()
    decider.decide(obs, reader)
    assert ("list pods node-old" in server.live.reads) is another_lane_acts


def _with_copies(fixture: Fixture, earlier: Fixture) -> Server:
    """Return a server for ``fixture`` that has copies of all that the API server had in ``earlier``."""
    server = Server(fixture)
    obs = server.observation()
    with server.hook.copies.lend(obs) as memory:
        reader = ApiReader(live_of(earlier), obs.namespace, reads=LaneReads(memory, Trust.NONE))
        for lane in lanes_to_sync(obs):
            decide(lane, reader)
        for claim in obs.claims:
            reader.claim(claim.name)
            reader.node(claim.node_name)
            reader.pods_on(claim.node_name)
    return server


def test_the_delete_guard_uses_no_copy() -> None:
    fixture = load(NODEPOOL, "delete-ends-the-pass")

    def calls_of(server: Server) -> list[str]:
        calls: list[str] = []
        server.live.fault = lambda verb, name: calls.append(f"{verb} {name}")
        server.sync()
        return calls

    cold = calls_of(Server(fixture))
    from_the_patch = cold[cold.index("patch nodeclaims old") :]
    assert {"get nodeclaims old", "get nodes node-new", "delete nodeclaims old"} < set(
        from_the_patch
    )
    assert calls_of(_with_copies(fixture, fixture)) == ["get nodepools api", *from_the_patch]


def _told(name: str) -> Json:
    told: Json = json.loads(paths(NODEPOOL)[name].read_bytes())
    return told


@pytest.mark.slow_except(one_in=10)
@pytest.mark.parametrize(
    "name",
    [
        name
        for name in paths(NODEPOOL)
        if _told(name).keys() & {"live", "troubles", "raises"} == {"live"}
    ],
)
def test_copies_from_before_a_change_can_only_prolong_a_wait(name: str) -> None:
    fixture = load(NODEPOOL, name)
    earlier = made(NODEPOOL, name, _told(name) | {"live": {}})
    # A fixture gives a changed Node a new version only if the Node is in the request.
    for key, node in earlier.live.get(NODE, {}).items():
        if (
            node != fixture.live[NODE].get(key)
            and names.SURGE_FOR not in node["metadata"]["labels"]
        ):
            node["metadata"]["resourceVersion"] = "1"
    server = _with_copies(fixture, earlier)
    answer, expected = server.sync(), fixture.expected
    unexpected = [w for w in server.live.writes if w not in expected["writes"]]
    # The step `delete` marks the NodeClaim before its guard refuses, and the next sync undoes that.
    assert [[op["value"] for op in write["ops"][1:]] for write in unexpected] in (
        [],
        [["draining"]],
    )
    assert answer.get("annotations") in (None, expected["answer"].get("annotations"))
    assert all(
        pod in expected["answer"]["attachments"] for pod in answer["attachments"] if "spec" in pod
    )


def test_the_copies_of_one_nodepool_and_of_the_process_are_bounded() -> None:
    store = CopyStore()
    pools = [Observation(datetime.fromisoformat(EVENING), Pool(name, uid=name)) for name in "xyz"]
    for obs in pools:
        with store.lend(obs) as memory:
            for node in "aabc":
                memory.keep((Subject.PODS_ON_NODE, node), (Pod("web"),) * (MAX_OBJECTS // 4))
    for obs, kept in zip(pools, ([], ["a", "b"], ["a", "b"]), strict=True):
        with store.lend(obs) as memory:
            assert [node for _, node in memory.copies] == kept
