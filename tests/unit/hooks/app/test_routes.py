"""Which path is answered by what, for how long, and what is measured of it."""

import pytest

from hooks.app.routes import ARRIVAL_TIME_KEY
from hooks.cluster.errors import Unavailable
from tests.support.servers.application import LIMIT, NOW, World, error


@pytest.mark.parametrize("path", ["/sync/nodepool", "/customize/nodepool"])
def test_a_hook_gets_the_body_and_the_time_that_is_left(world: World, path: str) -> None:
    assert world.post(b'{"a":1}', path=path) == (200, {"attachments": []})
    assert world.hook.calls == [(b'{"a":1}', NOW + 8)]


def test_the_time_counts_from_the_arrival(world: World) -> None:
    assert world.post(environ={ARRIVAL_TIME_KEY: NOW - 7.5}) == (200, {"attachments": []})
    assert world.hook.calls == [(b"{}", NOW + 0.5)]


def test_a_request_that_waited_too_long_is_not_worked_on(world: World) -> None:
    message = "The request timed out while it waited for a free server thread."
    expected = (503, error("ClusterUnavailable", "", message))
    assert world.post(environ={ARRIVAL_TIME_KEY: NOW - 8}) == expected
    assert world.hook.calls == []


@pytest.mark.parametrize(
    "path", ["/", "/sync", "/sync/nodepool/", "//sync/nodepool", "/static/x", "/metrics/x", "/é"]
)
def test_another_path_is_not_found(world: World, path: str) -> None:
    status, body = world.post(path=path)
    assert (status, body["error"]["code"]) == (404, "NotFound")


@pytest.mark.parametrize("method", ["GET", "HEAD", "PUT", "DELETE", "PATCH", "OPTIONS", "TRACE"])
def test_a_hook_is_only_posted_to(world: World, method: str) -> None:
    answer = world.client.open("/sync/nodepool", method=method)
    assert (answer.status_code, answer.headers["Allow"]) == (405, "POST")
    if method != "HEAD":
        assert answer.get_json()["error"]["code"] == "MethodNotAllowed"


@pytest.mark.parametrize("path", ["/healthz", "/readyz"])
def test_health_needs_no_token(world: World, path: str) -> None:
    answer = world.client.get(path)
    assert (answer.status_code, answer.json) == (200, {"status": "ok"})
    assert world.client.head(path).status_code == 200
    refused = world.client.post(path)
    assert (refused.status_code, refused.headers["Allow"]) == (405, "GET, HEAD")


def test_metrics_need_no_token_and_are_text(world: World) -> None:
    world.metrics.count_api_call("get", "nodes", "ok")
    answer = world.client.get("/metrics")
    assert (answer.status_code, answer.mimetype) == (200, "text/plain")
    assert answer.headers["Content-Type"] == "text/plain; version=0.0.4; charset=utf-8"
    calls = 'noderotation_api_calls_total{resource="nodes",result="ok",verb="get"} 1.0'
    assert calls in answer.text.splitlines()
    assert world.client.post("/metrics").headers["Allow"] == "GET, HEAD"


def test_a_hook_is_measured_from_its_arrival_to_its_answer(world: World) -> None:
    world.post(b'{"a":1}', environ={ARRIVAL_TIME_KEY: NOW - 0.5})
    world.hook.error = Unavailable("down")
    world.post(b"[]")
    world.post(headers={})
    world.post(b"x" * (LIMIT + 1))
    shown = world.client.get("/metrics").text.splitlines()
    series = [line for line in shown if "_hook_" in line and "_bucket" not in line]
    name, size = "noderotation_hook_duration_seconds", "noderotation_hook_request_bytes"
    assert {line for line in series if not line.startswith("#")} == {
        f'{name}_count{{hook="/sync/nodepool",status="200"}} 1.0',
        f'{name}_sum{{hook="/sync/nodepool",status="200"}} 0.5',
        f'{name}_count{{hook="/sync/nodepool",status="401"}} 1.0',
        f'{name}_sum{{hook="/sync/nodepool",status="401"}} 0.0',
        f'{name}_count{{hook="/sync/nodepool",status="413"}} 1.0',
        f'{name}_sum{{hook="/sync/nodepool",status="413"}} 0.0',
        f'{name}_count{{hook="/sync/nodepool",status="503"}} 1.0',
        f'{name}_sum{{hook="/sync/nodepool",status="503"}} 0.0',
        f'{size}_count{{hook="/sync/nodepool"}} 2.0',
        f'{size}_sum{{hook="/sync/nodepool"}} 9.0',
    }


def test_what_is_no_hook_is_not_measured(world: World) -> None:
    world.post(path="/sync/elsewhere")
    world.client.get("/sync/nodepool")
    world.client.get("/healthz")
    assert "hook=" not in world.client.get("/metrics").text


def test_readiness_says_why_not(world: World) -> None:
    world.reason = (
        "The server is not ready because its request to the Kubernetes API server failed."
    )
    answer = world.client.get("/readyz")
    assert (answer.status_code, answer.json) == (503, error("NotReady", "", world.reason))
    assert world.client.get("/healthz").status_code == 200
