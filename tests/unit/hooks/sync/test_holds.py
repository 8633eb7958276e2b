"""Adds ``safety.holdWhile`` to the state of every NodePool fixture, and checks what a hold allows there."""

import copy
import json
import math
import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

import pytest

from hooks import names
from hooks.prometheus import Prometheus
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.holds import Hold, HoldQuery, QueryResult
from hooks.rotation.model.writes import DeleteRotatedClaim, DeregisterNode, EvictDeadPod, EvictPods
from hooks.rotation.state.records import to_annotation
from tests.support.api.live import Json
from tests.support.hook_calls.calls import Watched, hook_of, live_of
from tests.support.hook_calls.fixtures import NODEPOOL, Fixture, every, load

QUIET, FIRING = QueryResult(), QueryResult('up{zone="b"}')
USABLE = [
    each.name
    for each in every(NODEPOOL)
    if "answer" in each.expected and not each.troubles and "holdWhile" not in str(each.request)
    if names.HOLD not in str(each.live)
]


@dataclass
class Queries:
    """What the second of the policy's two queries returns, and how often the queries have run."""

    result: QueryResult = QUIET
    runs: list[Sequence[HoldQuery]] = field(default_factory=list)


@pytest.fixture
def queries(monkeypatch: pytest.MonkeyPatch) -> Queries:
    state = Queries()

    def run(_self: Prometheus, asked: Sequence[HoldQuery], _seconds: float) -> list[QueryResult]:
        state.runs.append(asked)
        return [QUIET, state.result]

    monkeypatch.setattr(Prometheus, "run", run)
    return state


def with_queries(fixture: Fixture, hold: str | None = None, **spec: object) -> Fixture:
    request, live = copy.deepcopy((fixture.request, fixture.live))
    for policy in (request["related"].get(names.ROTATIONPOLICY_GROUP) or {}).values():
        entries = [{"name": name, "query": "up == 0"} for name in ("first", "second")]
        safety = (policy["spec"].get("safety") or {}) | {"holdWhile": entries}
        policy["spec"] |= {"safety": safety, **spec}
    for pool in (request["object"], live["nodepools"].get(request["object"]["metadata"]["name"])):
        if hold is not None and pool is not None:
            meta = pool["metadata"]
            meta["annotations"] = (meta.get("annotations") or {}) | {names.HOLD: hold}
    return replace(fixture, request=request, live=live)


def sync(fixture: Fixture) -> tuple[Json, Sequence[Decision]]:
    hook = hook_of(fixture, live_of(fixture))
    assert isinstance(hook, Watched)
    return json.loads(hook(fixture.body, deadline=math.inf)), hook.decided


def advances(fixture: Fixture, decisions: Sequence[Decision]) -> list[object]:
    """Return all that starts a rotation, provisions a node, moves a Pod or deletes a node."""
    existing = str(fixture.request.get("attachments"))
    found: list[object] = []
    for each in decisions:
        found += [w for w in each.writes if isinstance(w, DeleteRotatedClaim | EvictDeadPod)]
        found += [w for w in each.writes if isinstance(w, EvictPods) and w.move.returned is None]
        if each.step in {Step.START, Step.START_FALLBACK, Step.DECIDE_DELETE, Step.BEGIN_MOVE}:
            found.append(each.step)
        if each.placeholder and each.placeholder["metadata"]["name"] not in existing:
            found.append("a placeholder")
    return found


def returned_pods(decisions: Sequence[Decision]) -> list[EvictPods]:
    evictions = (w for each in decisions for w in each.writes if isinstance(w, EvictPods))
    return [write for write in evictions if write.move.returned is not None]


@pytest.mark.long
@pytest.mark.parametrize("name", USABLE)
def test_a_hold_stops_all_but_a_return_and_stays_while_its_query_holds(
    name: str, queries: Queries
) -> None:
    fixture = load(NODEPOOL, name)
    usual, usual_decisions = sync(fixture)
    assert sync(with_queries(fixture))[0] == usual
    assert len(queries.runs) <= 1
    is_repairing = names.REPAIR in str((fixture.request["object"], usual))
    steps = {each.step for each in usual_decisions}
    if steps <= {Step.IDLE, Step.DRAINING, Step.GO_BACK} and not is_repairing:
        assert queries.runs == []

    queries.result = FIRING
    response, decisions = sync(with_queries(fixture))
    hold = response.get("annotations", {}).get(names.HOLD)
    assert advances(fixture, decisions) == []
    assert hold or not advances(fixture, usual_decisions)

    stored = hold or stored_hold(fixture)
    response, decisions = sync(with_queries(fixture, stored))
    assert advances(fixture, decisions) == []
    assert returned_pods(decisions) == returned_pods(usual_decisions)
    if hold:
        assert names.HOLD not in response.get("annotations", {})


@pytest.mark.long
@pytest.mark.parametrize(
    "name", [name for name in USABLE if re.search("move|round|deregist", name)]
)
def test_a_query_that_has_just_failed_advances_nothing_and_gives_nothing_up(
    name: str, queries: Queries
) -> None:
    fixture = load(NODEPOOL, name)
    _, usual = sync(fixture)
    queries.result = QueryResult(error="timeout")
    _, decisions = sync(with_queries(fixture, stored_hold(fixture, 5, queries.result)))
    assert advances(fixture, decisions) == []
    assert Step.NEXT_ROUND not in [each.step for each in decisions]
    assert returned_pods(decisions) == returned_pods(usual)
    assert given_up(decisions) <= given_up(usual)


def given_up(decisions: Sequence[Decision]) -> set[str]:
    """Return whether the decisions stop a move, or put the old Node back into its load balancers."""
    found = set()
    for each in decisions:
        if each.step is Step.STOP_MOVE or (each.move is not None and each.move.stopped):
            found.add("the move")
        if any(isinstance(w, DeregisterNode) and w.at is None for w in each.writes):
            found.add("the deregistration")
    return found


def stored_hold(fixture: Fixture, age: int = 0, result: QueryResult = FIRING) -> str:
    at = datetime.fromisoformat(fixture.now).replace(microsecond=0) - timedelta(seconds=age)
    return to_annotation(Hold("second", at, at, result.series, result.error))


DUE = load(NODEPOOL, "starts-in-the-window")


def change_of(fixture: Fixture) -> object:
    change = sync(fixture)[0].get("annotations", {}).get(names.HOLD, "unchanged")
    return change if change in {None, "unchanged"} else json.loads(change)


def test_a_hold_ends_with_its_series(queries: Queries) -> None:
    assert change_of(with_queries(DUE, stored_hold(DUE))) is None
    assert len(queries.runs) == 1


def test_a_result_that_keeps_changing_is_written_once_a_minute(queries: Queries) -> None:
    queries.result = QueryResult('up{zone="c"}')
    assert change_of(with_queries(DUE, stored_hold(DUE, 59))) == "unchanged"
    old = json.loads(stored_hold(DUE, 60))
    update = change_of(with_queries(DUE, stored_hold(DUE, 60)))
    assert update == old | {"at": DUE.now, "series": 'up{zone="c"}'}


def test_a_failure_after_a_series_is_the_same_hold(queries: Queries) -> None:
    queries.result = QueryResult(error="timeout")
    since = json.loads(stored_hold(DUE, 60))["since"]
    update = change_of(with_queries(DUE, stored_hold(DUE, 60)))
    assert update == json.loads(stored_hold(DUE, 0, queries.result)) | {"since": since}


def test_a_failed_query_hides_no_incident(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Prometheus, "run", lambda *_: [QueryResult(error="timeout"), FIRING])
    assert change_of(with_queries(DUE)) == json.loads(stored_hold(DUE))


def window_until(end: str) -> list[Json]:
    return [{"timezone": "UTC", "days": ["Sun", "Wed"], "start": "15:00", "end": end}]


NOTHING_COULD_START = [
    {"maintenanceWindows": window_until("19:00")},
    {"suspend": True},
    {"ageThreshold": "330h"},
]


@pytest.mark.parametrize("spec", NOTHING_COULD_START)
def test_no_query_runs_while_nothing_could_start(spec: Json, queries: Queries) -> None:
    queries.result = FIRING
    assert change_of(with_queries(DUE, **spec)) == "unchanged"
    assert queries.runs == []


@pytest.mark.parametrize("spec", NOTHING_COULD_START)
def test_a_hold_stays_until_its_query_is_empty(spec: Json, queries: Queries) -> None:
    held = with_queries(DUE, stored_hold(DUE), **spec)
    assert change_of(held) is None
    queries.result = FIRING
    assert change_of(held) == "unchanged"


@pytest.mark.parametrize("spec", [{"safety": {}}, {"strategy": "invalid"}])
def test_a_hold_ends_with_its_policy(spec: Json, queries: Queries) -> None:
    queries.result = FIRING
    assert change_of(with_queries(DUE, stored_hold(DUE), **spec)) is None
    assert queries.runs == []


@pytest.mark.parametrize(
    ("end", "minutes", "is_long"),
    [
        ("19:00", 299, True),
        ("19:00", 290, False),
        ("19:00", 30, False),
        ("21:00", 299, False),
        ("21:00", 24 * 60, True),
    ],
)
def test_a_hold_is_long_after_a_whole_window_or_a_day(
    end: str, minutes: int, is_long: bool, queries: Queries
) -> None:
    queries.result = FIRING
    held = with_queries(DUE, stored_hold(DUE, 60 * minutes), maintenanceWindows=window_until(end))
    assert sync(held)[1][-1].figures.long_hold is is_long


def test_an_invalid_annotation_is_replaced(queries: Queries) -> None:
    queries.result = FIRING
    assert change_of(with_queries(DUE, "{")) == json.loads(stored_hold(DUE))
