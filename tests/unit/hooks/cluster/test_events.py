"""Events are created once, and neither their API nor their number holds up a pass."""

from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Self, override

import pytest

from hooks.cluster import events as module
from hooks.cluster.errors import ClusterError, OutOfTime, Refused, Unavailable
from hooks.cluster.events import EventCache, EventRecorder, event_body
from hooks.rotation.model.writes import EmitEvent, Notice
from tests.support.api.live import Client, Json, Live

NOW = datetime(2026, 11, 29, 20, tzinfo=UTC)


def event(name: str) -> EmitEvent:
    return EmitEvent(name, "ShortLead", "", warning=True, kind="NodeClaim", regarding="old",
                    regarding_uid="uid", note="why", at=NOW)  # fmt: skip


def raising(error: ClusterError, on: Callable[[str], bool] = bool) -> Callable[[str, str], None]:
    def fault(_verb: str, name: str) -> None:
        if on(name):
            raise error

    return fault


def asked(live: Live) -> list[str]:
    """Names of the Events that are asked for from now on, whatever comes of it."""
    found: list[str] = []
    before = live.fault

    def fault(verb: str, name: str) -> str | None:
        found.append(name)
        return before(verb, name)

    live.fault = fault
    return found


def test_what_was_announced_costs_no_further_call() -> None:
    live, cache = Live({}), EventCache()
    calls = asked(live)
    first, again = EventRecorder(live.api, cache), EventRecorder(live.api, cache)
    first.record_best_effort([event("a"), event("b")])
    again.record_best_effort([event("a"), event("b")])
    again.record(event("a"))
    assert (calls, first.counted, again.counted) == (["a", "b"], {"a", "b"}, set())


def test_a_node_gets_one_warning_a_day_for_each_topic(monkeypatch: pytest.MonkeyPatch) -> None:
    types: list[str] = []

    def create(_api: object, _namespace: str, body: Json) -> bool:
        types.append(body["type"])
        return True

    api = Live({}).api
    monkeypatch.setattr(type(api), "create_event", create)
    recorder = EventRecorder(api, EventCache())
    first = replace(event(""), topic="RotationFailed")
    expected = [
        (first, "Warning"),
        (replace(first, at=NOW + timedelta(hours=19)), "Normal"),
        (replace(first, regarding_uid="other"), "Warning"),
        (replace(first, topic="PodProtected"), "Warning"),
        (replace(first, notice=Notice("News", "Act.")), "Warning"),
        (replace(first, topic=""), "Warning"),
        (replace(first, topic=""), "Warning"),
        (replace(first, at=NOW + timedelta(hours=23)), "Warning"),
    ]
    for number, (each, _) in enumerate(expected):
        recorder.record(replace(each, name=str(number)))
    assert types == [kind for _, kind in expected]
    assert len(recorder.counted) == len(expected)


def test_a_replica_asks_once_and_counts_nothing() -> None:
    live = Live({})
    calls = asked(live)
    EventRecorder(live.api, EventCache()).record_best_effort([event("a")])
    memory = EventCache()
    other = EventRecorder(live.api, memory)
    other.record_best_effort([event("a")])
    EventRecorder(live.api, memory).record_best_effort([event("a")])
    assert (calls, other.counted) == (["a", "a"], set())


def test_what_is_refused_is_asked_once_and_counts_once() -> None:
    live, cache = Live({}), EventCache()
    live.fault = raising(Refused(403, "forbidden"))
    calls = asked(live)
    counted = []
    for _ in range(4):
        recorder = EventRecorder(live.api, cache)
        recorder.record_best_effort([event("a"), event("b")])
        counted.append(recorder.counted)
    assert (calls, counted) == (["a", "b"], [{"a"}, {"b"}, set(), set()])


@pytest.mark.parametrize("pause", [0, 2])
def test_while_events_are_not_available_a_pass_asks_once_and_none_is_lost(pause: int) -> None:
    live, cache = Live({}), EventCache(pause)
    live.fault = raising(Unavailable("no answer in time"))
    calls = asked(live)
    counted = []
    for number in range(6):
        if number == 2:
            live.fault = lambda _verb, name: calls.append(name)
        recorder = EventRecorder(live.api, cache)
        recorder.record_best_effort([event("a"), event("b")])
        counted.append(recorder.counted)
    # A transition counts when its Event fails, and not once more when it comes.
    if pause:
        assert (calls, counted[:3]) == (["a", "b", "a", "b"], [{"a"}, {"b"}, set()])
    else:
        assert (calls, counted[:3]) == (["a", "a", "a", "b"], [{"a"}, set(), {"b"}])
    assert counted[3:] == [set()] * 3
    assert sorted(live.events) == ["a", "b"]


def test_what_there_was_no_time_for_is_due_again() -> None:
    live, cache = Live({}), EventCache()
    live.fault = raising(OutOfTime("over"), lambda name: name == "b")
    early = EventRecorder(live.api, cache)
    early.record_best_effort([event("a"), event("b"), event("c")])
    live.fault = lambda _verb, _name: None
    late = EventRecorder(live.api, cache)
    late.record_best_effort([event("a"), event("b"), event("c")])
    assert (early.counted, late.counted) == ({"a"}, {"b", "c"})


def test_a_write_of_its_own_is_told_when_the_time_is_over() -> None:
    live, cache = Live({}), EventCache()
    live.fault = raising(OutOfTime("over"))
    with pytest.raises(OutOfTime):
        EventRecorder(live.api, cache).record(event("a"))
    assert "a" not in cache


def test_an_event_that_was_made_elsewhere_counts_by_the_same_rule() -> None:
    live, cache = Live({}), EventCache()
    body = event_body(event("a"))
    first, again = EventRecorder(live.api, cache), EventRecorder(live.api, cache)
    first.create(body)
    again.create(body)
    other = EventRecorder(live.api, EventCache())
    other.create(body)
    assert (first.counted, again.counted, other.counted) == ({"a"}, set(), set())
    live.fault = raising(OutOfTime("over"))
    with pytest.raises(OutOfTime):
        first.create(event_body(event("b")))


def test_a_crowd_is_spread_over_passes() -> None:
    live, cache = Live({}), EventCache()
    crowd = [event(f"e-{number}") for number in range(45)]
    counts = []
    for _ in range(4):
        recorder = EventRecorder(live.api, cache)
        recorder.record_best_effort(crowd)
        counts.append(len(recorder.counted))
    assert (counts, len(live.events)) == ([20, 20, 5, 0], 45)


def test_all_that_follows_a_pass_takes_a_second_at_most() -> None:
    spans: list[float] = []

    class Hasty(Client):
        @override
        def briefly(self, seconds: float) -> Self:
            spans.append(seconds)
            return self

        @override
        def create_event(self, namespace: str, body: Json) -> bool:
            """Leave out the time limit that the client gives each single Event."""
            return Live({}).api.create_event(namespace, body)

    api, cache = Hasty(Live({}).api.connection), EventCache()
    EventRecorder(api, cache).record_best_effort([event("a"), event("b")])
    EventRecorder(api, cache).record_best_effort([event("a")])
    assert spans == [1.0]


def test_two_passes_at_once_count_a_failure_once() -> None:
    """Both ask before either has an answer."""
    live, cache = Live({}), EventCache()
    inner = EventRecorder(live.api, cache)

    def fault(_verb: str, _name: str) -> None:
        live.fault = raising(Unavailable("503"))
        inner.record(event("a"))
        raise Unavailable("503")

    live.fault = fault
    outer = EventRecorder(live.api, cache)
    outer.record(event("a"))
    assert (outer.counted, inner.counted) == (set(), {"a"})


def test_an_event_that_landed_although_its_answer_was_lost_counts_once() -> None:
    live, cache = Live({}), EventCache()
    EventRecorder(live.api, EventCache()).record(event("a"))
    live.fault = raising(Unavailable("no answer in time"))
    first = EventRecorder(live.api, cache)
    first.record(event("a"))
    live.fault = lambda _verb, _name: None
    again = EventRecorder(live.api, cache)
    again.record(event("a"))
    assert (first.counted, again.counted) == ({"a"}, set())


def test_the_memory_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "EVENT_CACHE_SIZE", 2)
    cache = EventCache()
    news = [cache.count(name) for name in ("a", "b", "a")]
    for name in ("a", "b", "a"):
        cache.remember(name)
    assert (news, "a" in cache) == ([True, True, False], True)
    cache.remember("c")
    # b was asked for longest ago.
    assert [name in cache for name in "abc"] == [True, False, True]
