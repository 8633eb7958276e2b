"""What holds for every review: an answer in time, one rollout for two at once, and no harm by a defect."""

import json
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from hooks import names
from hooks.admission import eviction as module
from hooks.drain.consequences import MESSAGE_PREFIX
from hooks.drain.model import EvictionCase
from tests.support.api.live import Json
from tests.support.api.standin import LONG, Reply, Seen, StandIn
from tests.support.drain.webhook import Asked, application
from tests.support.objects.singleton import deployment, evicted, replica_set, review

PODS = "/api/v1/namespaces/default/pods"
SETS = "/apis/apps/v1/namespaces/default/replicasets"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
EVENTS = "/apis/events.k8s.io/v1/namespaces/default/events"
ALL_READ = [
    ("GET", f"{PODS}/single-6d6cd94fd5-sjv82"),
    ("GET", f"{SETS}/single-6d6cd94fd5"),
    ("GET", f"{DEPLOYMENTS}/single"),
    ("GET", "/api/v1/nodes/kwok-1"),
]
PATCH = ("PATCH", f"{DEPLOYMENTS}/single")
TRACKED = [*ALL_READ, PATCH, ("POST", EVENTS)]


class Clock:
    """Seconds of the connection's clock, which a test may hold: what is done then takes no time."""

    def __init__(self) -> None:
        self._held: float | None = None
        self._behind = 0.0

    def __call__(self) -> float:
        return time.monotonic() - self._behind if self._held is None else self._held

    def hold(self) -> None:
        self._held = self()

    def advance(self, seconds: float) -> None:
        self._held = self() + seconds

    def go_on(self) -> None:
        if self._held is not None:
            self._behind, self._held = time.monotonic() - self._held, None


@dataclass
class Served(Asked):
    """The same on a stand-in for the API server."""

    server: StandIn
    clock: Clock

    def ask(self, left: float = 3.0) -> Json:
        status, answer = self.post(json.dumps(review()).encode(), left)
        assert status == 200
        response: Json = answer["response"]
        return response

    def called(self) -> list[tuple[str, str]]:
        return [(seen.method, seen.path) for seen in self.server.seen]


@pytest.fixture
def served(tmp_path: Path) -> Iterator[Served]:
    standin = StandIn()
    standin.put(PODS, evicted())
    standin.put(SETS, replica_set())
    standin.put(DEPLOYMENTS, deployment())
    clock = Clock()
    yield Served(application(tmp_path, standin.url, clock), standin, clock)
    standin.stop()


def reason_of(served: Served) -> list[str]:
    """The reasons of the answers so far, as /metrics has them."""
    shown = served.app.test_client().get("/metrics").text.splitlines()
    series = [line for line in shown if line.startswith("gracefuldrain_evictions_total{")]
    return [line.split('reason="')[1].split('"')[0] for line in series if not line.endswith(" 0.0")]


def test_a_ready_singleton_on_the_wire(served: Served) -> None:
    assert served.ask()["allowed"] is False
    assert served.called() == TRACKED
    marks = served.server.objects[f"{DEPLOYMENTS}/single"]["metadata"]["annotations"]
    assert marks[names.DRAIN_RESTARTED_AT] == "2026-11-29T20:01:00Z"
    del served.server.seen[:]
    assert served.ask()["allowed"] is False
    assert served.called() == ALL_READ


def hang(served: Served, method: str, path: str) -> None:
    """Let no time pass before such a call, and then as much as it has."""

    def rule(seen: Seen) -> Reply | None:
        if (seen.method, seen.path) != (method, path):
            return None
        served.clock.go_on()
        return Reply(500, wait=LONG)

    served.clock.hold()
    served.server.rules.append(rule)


@pytest.mark.long
@pytest.mark.parametrize(
    ("call", "allowed", "reason"),
    [
        (0, False, "PodNotRead"),
        (1, True, "OwnerNotRead"),
        (2, True, "OwnerNotRead"),
        (4, True, "TrackingNotWritten"),
        (5, False, "RolloutRequested"),
    ],
)
def test_an_api_server_that_hangs_costs_no_more_than_the_time_that_is_left(
    served: Served, call: int, allowed: bool, reason: str
) -> None:
    hang(served, *TRACKED[call])
    response = served.ask(left=0.7)
    assert not served.server.was_waited_for
    assert (response["allowed"], reason_of(served)) == (allowed, [reason])
    assert served.called() == TRACKED[: call + 1]


@pytest.mark.long
def test_a_node_that_hangs_leaves_time_to_protect_the_pod(served: Served) -> None:
    hang(served, *ALL_READ[-1])
    assert served.ask(left=LONG / 2 + 3)["allowed"] is False
    assert served.called() == TRACKED


def test_one_that_arrived_too_long_ago_is_allowed_without_any_call(served: Served) -> None:
    response = served.ask(left=-1.0)
    assert response["allowed"] is True
    assert response["warnings"] == [
        (
            "noderotation graceful-drain: The webhook ran out of time while checking the Pod. The"
            " eviction is allowed without waiting for a replacement Pod."
        )
    ]
    assert (served.called(), reason_of(served)) == ([], ["OutOfTime"])


def test_two_evictions_at_the_same_moment_ask_for_one_rollout(served: Served) -> None:
    path = f"{DEPLOYMENTS}/single"
    both = threading.Event()

    def together(seen: Seen) -> Reply | None:
        if (seen.method, seen.path) != ("GET", path):
            return None
        if served.called().count(("GET", path)) > 1:
            both.set()
        return Reply(200, dict(served.server.objects[path]), after=both)

    served.server.rules.append(together)
    with ThreadPoolExecutor(2) as pool:
        answers = list(pool.map(lambda _: served.ask(LONG / 2), range(2)))
    assert [answer["allowed"] for answer in answers] == [False, False]
    calls = sorted(method for method, called in served.called() if called in {path, EVENTS})
    assert calls == ["GET", "GET", "GET", "PATCH", "PATCH", "POST"]
    assert sorted(reason_of(served)) == ["RolloutInProgress", "RolloutRequested"]


def update_before_each_patch(served: Served, updates: int) -> None:
    """Let another controller change the Deployment just before that many patches."""
    versions = iter(range(10_000, 10_000 + updates))

    def rule(seen: Seen) -> None:
        if seen.method == "PATCH" and (version := next(versions, None)):
            served.server.objects[seen.path]["metadata"]["resourceVersion"] = str(version)

    served.server.rules.append(rule)


@pytest.mark.parametrize(
    ("updates", "allowed", "reason"),
    [(9, False, "RolloutRequested"), (10, True, "TrackingNotWritten")],
)
def test_a_patch_that_conflicts_is_repeated_up_to_a_limit(
    served: Served, monkeypatch: pytest.MonkeyPatch, updates: int, allowed: bool, reason: str
) -> None:
    monkeypatch.setattr(module, "MAX_PATCH_ATTEMPTS", 10)
    update_before_each_patch(served, updates)
    assert (served.ask(LONG)["allowed"], reason_of(served)) == (allowed, [reason])
    assert served.called().count(PATCH) == 10


def test_the_deadline_ends_a_run_of_conflicts(served: Served) -> None:
    def slow_conflict(seen: Seen) -> None:
        if seen.method == "PATCH":
            served.clock.advance(2.0)

    served.server.rules.append(slow_conflict)
    update_before_each_patch(served, 100)
    served.clock.hold()
    assert served.ask(9.0)["allowed"] is True
    assert served.called().count(PATCH) == 5


@pytest.mark.long
@pytest.mark.parametrize("status", [409, 422])
def test_a_patch_that_conflicts_on_an_unchanged_deployment_is_repeated_too(
    served: Served, status: int
) -> None:
    replies = [Reply(status, {})] * 3
    served.server.rules.append(
        lambda seen: replies.pop() if replies and seen.method == "PATCH" else None
    )
    assert (served.ask(LONG)["allowed"], reason_of(served)) == (False, ["RolloutRequested"])


@pytest.mark.long
def test_a_patch_that_never_applies_is_repeated_slowly_and_given_up_in_time(served: Served) -> None:
    served.server.rules.append(lambda seen: Reply(422, {}) if seen.method == "PATCH" else None)
    served.clock.hold()
    assert (served.ask(1.5)["allowed"], reason_of(served)) == (True, ["TrackingNotWritten"])
    assert 2 <= served.called().count(PATCH) <= 7


def test_a_defect_allows_and_is_logged(served: Served, monkeypatch: pytest.MonkeyPatch) -> None:
    def broken(_: EvictionCase) -> None:
        raise KeyError("secret detail")

    monkeypatch.setattr(module, "decide_eviction", broken)
    with capture_logs() as lines:
        response = served.ask()
    failed, told = lines
    request_id = failed["request_id"]
    assert (failed["event"], failed["log_level"]) == ("review failed", "error")
    assert response == {
        "uid": review()["request"]["uid"],
        "allowed": True,
        "warnings": [
            (
                f"{MESSAGE_PREFIX}: The webhook had an internal error, which is logged with request_id"
                f" {request_id}. The eviction is allowed without waiting for a replacement Pod."
            )
        ],
    }
    assert (told["reason"], told["request_id"]) == ("InternalError", request_id)
