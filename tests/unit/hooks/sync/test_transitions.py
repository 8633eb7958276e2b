"""Transitions are told and counted once: by repeats, by replicas, and while the Event API fails."""

import json
from collections import Counter
from datetime import datetime, timedelta
from pathlib import Path
from time import monotonic

import pytest
from structlog.testing import capture_logs

from hooks import names
from hooks.cluster.connection import connect
from hooks.cluster.credentials import find_access
from hooks.cluster.errors import Unavailable
from hooks.cluster.verbs import EVENT_TIMEOUT, ApiClient
from hooks.rotation.reports.events import NORMAL_EVENTS
from hooks.sync.nodepool import NodePoolSync
from hooks.telemetry.metrics import Metrics
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.api.live import Json, Live
from tests.support.api.standin import LONG, Reply, StandIn
from tests.support.hook_calls.calls import settings_from
from tests.support.hook_calls.fixtures import NODEPOOL, Fixture, every, load
from tests.support.repository.event_kinds import EVENT_KINDS
from tests.support.servers.counters import AT_AN_EDGE, counters

pytestmark = pytest.mark.long

UNTROUBLED = [
    one.name for one in every(NODEPOOL) if not one.troubles and "raises" not in one.expected
]
AMONG_WRITES = {
    "MoveStarted",
    "NodeReopened",
    "PodStopsFirst",
    "RotationCompleted",
    "RotationExpired",
    "RotationFailed",
    "GovernanceLost",
    "RotationPostponed",
    "VerificationFailed",
    "WorkloadNotRecovered",
    "RotationResumed",
    "RotationWaiting",
    "WriteRefused",
    "DeregistrationSkipped",
    "DeregistrationStarted",
    "PrePullCompleted",
    "PrePullFailed",
    "PrePullSkipped",
    "PrePullUnavailable",
}
"""Reasons of the Events that have their place among the writes; others are told after them."""


def _hook(fixture: Fixture, live: Live, late: float = 0.0) -> NodePoolSync:
    now = datetime.fromisoformat(fixture.now) + timedelta(seconds=late)
    return NodePoolSync(settings_from(fixture.settings), live.within, lambda: now)


def _live(fixture: Fixture) -> Live:
    live = Live(fixture.live, fixture.now)
    live.events |= {name: {} for name in fixture.events}
    return live


def _sum(*hooks: NodePoolSync) -> Counter[str]:
    """The counters of several processes, as `sum` of a dashboard takes them."""
    total: Counter[str] = Counter()
    for line in (line for hook in hooks for line in counters(hook)):
        series, _, value = line.rpartition(" ")
        total[series] += int(float(value))
    return +total


def _events(live: Live) -> list[Json]:
    return [write for write in live.writes if "event" in write]


@pytest.mark.slow_except(one_in=10)
@pytest.mark.parametrize("name", sorted(set(UNTROUBLED) - AT_AN_EDGE))
def test_a_repeated_request_tells_and_counts_nothing(name: str) -> None:
    fixture = load(NODEPOOL, name)
    live = _live(fixture)
    hook = _hook(fixture, live)
    hook(fixture.body, deadline=0.0)
    events, counted = _events(live), counters(hook)
    with capture_logs() as lines:
        hook(fixture.body, deadline=0.0)
    # A move counts its Pods again, so the second sync reports the progress that an eviction has made.
    if any("evict" in write for write in fixture.expected["writes"]):
        detail = fixture.expected["decision"]["detail"]
        lines = [e for e in lines if e["event"] != "moving pods" or e["detail"] == detail]
    assert (lines, _events(live), counters(hook)) == ([], events, counted)


@pytest.mark.slow_except(one_in=10)
@pytest.mark.parametrize("name", sorted(set(UNTROUBLED) - AT_AN_EDGE))
def test_two_replicas_count_one_request_once(name: str) -> None:
    fixture = load(NODEPOOL, name)
    live = _live(fixture)
    first, second = _hook(fixture, live), _hook(fixture, live, late=0.5)
    first(fixture.body, deadline=0.0)
    events, counted = _events(live), _sum(first)
    second(fixture.body, deadline=0.0)
    assert (_events(live), _sum(first, second)) == (events, counted)


@pytest.mark.slow_except(one_in=10)
@pytest.mark.parametrize("name", UNTROUBLED)
def test_a_failing_event_api_changes_neither_answer_nor_counters(name: str) -> None:
    fixture = load(NODEPOOL, name)
    well, ill = _live(fixture), _live(fixture)

    def fail(verb: str, _name: str) -> None:
        if verb == "create events":
            raise Unavailable("no answer in time")

    ill.fault = fail
    if fixture.events:
        # Whether an Event is there already can't be known then: it counts.
        well.events.clear()
    one, other = _hook(fixture, well), _hook(fixture, ill)
    assert one(fixture.body, deadline=0.0) == other(fixture.body, deadline=0.0)
    assert [write for write in well.writes if "event" not in write] == ill.writes
    assert counters(one) == counters(other)


def test_a_hanging_event_api_holds_a_pass_up_for_a_second_and_soon_no_more(tmp_path: Path) -> None:
    fixture = load(NODEPOOL, "warns-arrival")
    server = StandIn()
    server.put("/api/v1/nodes", *fixture.live["nodes"].values())
    server.put("/api/v1/pods", *fixture.live["pods"].values())
    server.rules.append(lambda seen: Reply(201, {}, wait=LONG) if seen.method == "POST" else None)
    connection = connect(find_access(kubeconfig(tmp_path, server.url, {})))
    now = datetime.fromisoformat(fixture.now)
    hook = NodePoolSync(settings_from({}), ApiClient(connection).within, lambda: now)
    tried = []
    begin = monotonic()
    try:
        for _ in range(3):
            answer = hook(fixture.body, deadline=begin + 10 * LONG)
            tried.append(len(server.writes()))
            assert json.loads(answer) == fixture.expected["answer"]
        took = monotonic() - begin
    finally:
        # A server that is left running keeps pytest from exiting.
        server.stop()
    assert tried == [1, 2, 2]
    # Each had the time of an Event, not that of the pass.
    assert took >= 2 * EVENT_TIMEOUT
    assert not server.was_waited_for


@pytest.mark.slow
def test_a_thousand_pools_come_and_go_without_leaving_series_behind() -> None:
    fixture = load(NODEPOOL, "karpenter-drains")
    clock = [0.0]
    hook = _hook(fixture, _live(fixture))
    hook.metrics = Metrics(lambda: clock[0])
    before = hook.metrics.exposition()
    for number in range(1000):
        fixture.request["object"]["metadata"]["name"] = f"pool-{number}"
        hook(fixture.body, deadline=0.0)
    assert hook.metrics.exposition().count(b"noderotation_in_progress{") == 1000
    clock[0] = 600.0
    assert hook.metrics.exposition() == before


def test_each_event_is_of_a_kind_and_type_that_the_names_know_and_all_are_seen() -> None:
    seen = set()
    for fixture in every(NODEPOOL):
        for write in fixture.expected["writes"]:
            if "event" in write:
                kind = write["event"].rpartition("/")[2]
                normal = write["reason"] in NORMAL_EVENTS
                assert write["type"] == ("Normal" if normal else "Warning"), fixture.name
                seen.add((write["reason"], kind))
    known = {(reason, kind) for reason, kinds in EVENT_KINDS.items() for kind in kinds}
    # No sync emits the Warning about the history. tests/simulated/history/test_writing.py sees it.
    known.remove((names.HISTORY_UNAVAILABLE, names.NODEPOOL_KIND))
    # These two need notifications, and tests/unit/hooks/notify sees them.
    known.remove((names.EXPIRED_IN_WINDOW, names.NODEPOOL_KIND))
    known.remove((names.WINDOW_SUMMARY, names.POLICY_KIND))
    assert seen == known


OUTCOMES = {
    "RotationCompleted": 'noderotation_completed_total{nodepool="api",outcome="success"}',
    "RotationFailed": 'noderotation_completed_total{nodepool="api",outcome="failure"}',
    "MoveReturned": 'noderotation_completed_total{nodepool="api",outcome="failure"}',
    "RotationExpired": 'noderotation_completed_total{nodepool="api",outcome="expired"}',
    "ForcefulFallback": 'noderotation_forceful_fallback_total{nodepool="api"}',
}
"""What an Event counts, in words of their own."""


@pytest.mark.slow_except(one_in=10)
@pytest.mark.parametrize("name", UNTROUBLED)
def test_what_counts_is_what_was_announced(name: str) -> None:
    fixture = load(NODEPOOL, name)
    hook = _hook(fixture, _live(fixture))
    hook(fixture.body, deadline=0.0)
    told = Counter(OUTCOMES[write["reason"]] for write in fixture.expected["writes"]
                   if write.get("reason") in OUTCOMES)  # fmt: skip
    counted = _sum(hook)
    assert {series: counted[series] for series in OUTCOMES.values() if counted[series]} == told
    phases = {series for series in counted if "duration_seconds_count" in series}
    assert {counted[series] for series in phases} <= {1}


def _is_only_told(write: Json) -> bool:
    # The Warning about a forced drain or a dead Pod precedes the act, so that a crash cannot lose it.
    told = "event" in write and write["reason"] not in {*AMONG_WRITES, names.DEAD_POD_EVICTED}
    return told and " despite a risk to its Pods, " not in write["note"]


def test_no_other_write_comes_after_what_is_only_told() -> None:
    for fixture in every(NODEPOOL):
        writes = fixture.expected["writes"]
        # The response to a refused write is a second decision, which begins with its Warning.
        reasons = [write.get("reason") for write in writes]
        second = reasons.index("WriteRefused") if "WriteRefused" in reasons else len(writes)
        for of_one_decision in (writes[:second], writes[second:]):
            after = [_is_only_told(write) for write in of_one_decision]
            assert after == sorted(after), fixture.name
