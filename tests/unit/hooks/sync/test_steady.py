"""What goes on and on: no writes, no reads, no lines; and what the hook keeps in mind meanwhile."""

import json
from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial

import pytest
from structlog.testing import capture_logs

from hooks import names
from hooks.cluster.errors import OutOfTime
from hooks.sync.nodepool import NodePoolSync
from tests.support.api.live import Live
from tests.support.hook_calls.calls import call, hook_of, live_of, settings_from
from tests.support.hook_calls.fixtures import NODEPOOL, every, load
from tests.support.objects.scene import idle, named, pending, where
from tests.support.objects.world import NOW, World, node, nodeclaim, placeholder
from tests.support.servers.counters import AT_AN_EDGE, counters

QUIET = [
    "backing-off",
    "cooling-down",
    "excluded-for-twenty-seconds-more",
    "everything-is-suspended",
    "fatal-no-age-left",
    "freeze-is-unreadable",
    "frozen-while-the-placeholder-runs",
    "karpenter-drains",
    "never-expires",
    "no-policy-at-all",
    "policy-is-suspended",
    "too-young",
    "two-policies-tie",
    "unschedulable",
    "waits-for-a-node",
    "window-closed-an-hour-ago",
]
"""Fixtures of worlds in which nothing is to do before something changes."""


@pytest.mark.parametrize("name", QUIET)
def test_a_steady_state_makes_no_call_but_for_its_events(name: str) -> None:
    called = call(load(NODEPOOL, name))
    assert called.reads == []
    assert [write for write in called.told["writes"] if "event" not in write] == []
    assert "annotations" not in called.told["answer"]


def _steady() -> list[str]:
    """Fixtures whose pass changes nothing, so that the next one sees the same world."""
    return [
        each.name
        for each in every(NODEPOOL)
        if each.name not in AT_AN_EDGE
        and all("event" in write for write in each.expected["writes"])
        and not each.troubles
        and "raises" not in each.expected
        and "annotations" not in each.expected["answer"]
    ]


@pytest.mark.long
@pytest.mark.slow_except(one_in=5)
@pytest.mark.parametrize("name", _steady())
def test_the_same_is_not_told_again(name: str) -> None:
    fixture = load(NODEPOOL, name)
    now = datetime.fromisoformat(fixture.now)
    live = Live(fixture.live, fixture.now)
    times = iter((now, now + timedelta(seconds=1)))
    hook = NodePoolSync(settings_from(fixture.settings), live.within, lambda: next(times))
    body = fixture.body
    hook(body, deadline=0.0)
    told, counted = len(live.writes), counters(hook)
    with capture_logs() as lines:
        hook(body, deadline=0.0)
    assert (lines, live.writes[told:], counters(hook)) == ([], [], counted)


def test_the_next_pass_goes_on_behind_those_that_the_first_could_read() -> None:
    """Whatever is wrong with the first hundred, the one behind them gets its turn."""
    fixture = load(NODEPOOL, "more-than-one-pass-can-read")
    live = live_of(fixture)
    hook = hook_of(fixture, live)
    body = fixture.body
    hook(body, deadline=0.0)
    first = [read for read in live.reads if read.startswith("get nodes ")]
    live.reads.clear()
    hook(body, deadline=0.0)
    second = [read for read in live.reads if read.startswith("get nodes ")]
    assert (len(first), len(second)) == (100, 1)
    assert second[0] not in first


@pytest.mark.long
def test_a_census_of_several_passes_is_told_once_and_whole() -> None:
    """Told in parts, it would change at each pass, three lines a minute for as long as they last."""
    crowd = [f"old-{number:03}" for number in range(250)]
    world = idle()
    world.claims = [nodeclaim(name) for name in crowd]
    world.nodes = [node(name, {names.DO_NOT_DISRUPT: "true"}) for name in crowd]
    live = Live(world.live())
    now = start = datetime.fromisoformat(NOW)
    hook = NodePoolSync(settings_from({}), live.within, lambda: now)
    body = json.dumps(world.request()).encode()
    passes = 0
    with capture_logs() as lines:
        while now < start + timedelta(minutes=5):
            answer = json.loads(hook(body, deadline=0.0))
            now += timedelta(seconds=answer["resyncAfterSeconds"])
            passes += 1
    assert [line["passed_over"] for line in lines] == [{"optedOut": 250}]
    assert passes == 15


@pytest.mark.parametrize(
    ("mark", "why"), [("last-rotation-at", "CoolingDown"), ("last-failure-at", "FailurePause")]
)
def test_why_nothing_starts_is_told_again_after_each_attempt(mark: str, why: str) -> None:
    """The same pause as after the one before, but in between there was none."""
    live = Live(idle().live())
    clock = [datetime.fromisoformat(NOW)]
    hook = NodePoolSync(settings_from({}), live.within, lambda: clock[0])
    told = []
    for minute, ended in ((0, 0), (1, 0), (13, 12), (14, 12)):
        clock[0] = datetime.fromisoformat(NOW) + timedelta(minutes=minute)
        world = idle()
        end = f"2026-11-29T20:{ended:02}:00Z"
        world.pool["metadata"]["annotations"][names.PREFIX + mark] = end
        with capture_logs() as lines:
            hook(json.dumps(world.request()).encode(), deadline=0.0)
        told.append([line["why"] for line in lines])
    assert told == [[why], [], [why], []]


def _frozen_at_first(world: World) -> World:
    world.pool["metadata"]["annotations"][names.FREEZE] = "2030-01-01T00:00:00Z"
    return world


def _on_the_candidate(world: World) -> World:
    world.pods.append(placeholder("old", "Running", "old"))
    return world


def _unbound(world: World) -> World:
    world.pods.append(placeholder("old"))
    return world


@pytest.mark.parametrize("first", [_frozen_at_first, _on_the_candidate, _unbound])
def test_a_placeholder_that_was_dropped_or_there_was_not_refused(
    first: Callable[[World], World],
) -> None:
    """A freeze that is lifted early leaves no trace, nor does a placeholder that somebody deletes."""
    now = start = datetime.fromisoformat(NOW)
    live = Live(pending().live())
    hook = NodePoolSync(settings_from({}), live.within, lambda: now)
    told = []
    for seconds, world in ((0, first(pending())), (2, pending()), (30, pending()), (31, pending())):
        now = start + timedelta(seconds=seconds)
        hook(json.dumps(world.request()).encode(), deadline=0.0)
        told.append([write["reason"] for write in live.writes if "event" in write][1:])
    assert told == [[], [], [], ["SurgeNotCreated"]]


def test_a_placeholder_that_is_created_once_more_is_told_once_more() -> None:
    """It was preempted, say; while one is waited for, each pass lists it, and that is no news."""
    now = start = datetime.fromisoformat(NOW)
    live = Live(pending().live())
    hook = NodePoolSync(settings_from({}), live.within, lambda: now)
    told = []
    worlds = (pending(), pending(), _unbound(pending()), pending(), pending())
    for seconds, world in enumerate(worlds):
        now = start + timedelta(seconds=seconds)
        with capture_logs() as lines:
            hook(json.dumps(world.request()).encode(), deadline=0.0)
        told.append(sum(line["event"] == "placeholder created" for line in lines))
    assert told == [1, 0, 0, 1, 0]


def test_an_opt_out_is_remembered_for_a_minute() -> None:
    """Reading each opted-out Node again on every pass would be a flood of reads."""
    world = where(idle(), lambda w: named(w.nodes, "node-old")["metadata"]["annotations"].update(
        {names.DO_NOT_DISRUPT: "true"}))  # fmt: skip
    live = Live(world.live())
    start = datetime.fromisoformat("2026-11-29T20:00:00Z")
    clock = [start]
    hook = NodePoolSync(settings_from({}), live.within, lambda: clock[0])

    def reads(after: timedelta) -> list[str]:
        clock[0] = start + after
        live.reads.clear()
        answer = json.loads(hook(json.dumps(world.request()).encode(), deadline=0.0))
        assert "annotations" not in answer
        return list(live.reads)

    assert reads(timedelta(0)) == ["get nodes node-old"]
    assert reads(timedelta(seconds=59)) == []
    assert reads(timedelta(seconds=60)) == ["get nodes node-old"]
    del live.objects["nodes"]["node-old"]["metadata"]["annotations"][names.DO_NOT_DISRUPT]
    assert reads(timedelta(seconds=119)) == []
    clock[0] = start + timedelta(seconds=120)
    answer = json.loads(hook(json.dumps(world.request()).encode(), deadline=0.0))
    assert answer["annotations"][names.ACTIVE_ROTATION] == "old"


@pytest.mark.slow
@pytest.mark.parametrize("count", [90, 700])
def test_slow_reads_do_not_keep_the_last_in_line_from_its_turn(count: int) -> None:
    """Each pass gets 18 Nodes read; with 700 that takes longer than anything is remembered."""
    crowd = [f"a-{number:03}" for number in range(count)]
    world = idle()
    world.claims += [nodeclaim(name) for name in crowd]
    world.nodes += [node(name, {names.DO_NOT_DISRUPT: "true"}, ready=False) for name in crowd[::2]]
    live, now = Live(world.live()), datetime.fromisoformat(NOW)

    def slow(verb: str, name: str) -> None:
        if verb == "get nodes" and name != "node-old" and len(live.reads) > 18:
            raise OutOfTime("the time is over")

    live.fault = slow
    hook = NodePoolSync(settings_from({}), live.within, lambda: now)
    body, answers = json.dumps(world.request()).encode(), []
    for _ in range(count // 18 + 1):
        live.reads.clear()
        answers.append(json.loads(hook(body, deadline=0.0)))
        now += timedelta(seconds=4)
    assert answers[-1]["annotations"][names.ACTIVE_ROTATION] == "old"


def test_a_node_that_is_refused_is_not_read_again_at_each_pass() -> None:
    fixture = load(NODEPOOL, "zone-of-a-volume-is-no-longer-allowed")
    live = live_of(fixture)
    hook = hook_of(fixture, live)
    first = hook(fixture.body, deadline=0.0)
    live.reads.clear()
    assert (hook(fixture.body, deadline=0.0), live.reads) == (first, [])


@pytest.mark.parametrize("restarts", [False, True])
def test_a_rejected_placeholder_is_no_failure_for_want_of_capacity(restarts: bool) -> None:
    live, now = Live(pending().live()), datetime.fromisoformat(NOW)
    rejection = {
        "metadata": {"name": "a", "namespace": "default"},
        "reason": "SyncError",
        "regarding": {"uid": pending().request()["object"]["metadata"]["uid"]},
        "deprecatedLastTimestamp": NOW,
        "note": "Sync error: can't reconcile children for NodePool /api: denied",
    }
    live.objects["events"] = {"default/a": rejection}
    new_server = partial(NodePoolSync, settings_from({}), live.within, lambda: now)
    hook = new_server()
    for world in (_frozen_at_first(pending()), pending()):
        hook(json.dumps(world.request()).encode(), deadline=0.0)
        now += timedelta(minutes=5)
        hook = new_server() if restarts else hook
    assert live.objects["nodeclaims"]["old"]["metadata"]["annotations"][names.OTHER_FAILURES] == "1"
