"""Reviews: over TLS, with the token in the path, and what can wait until the answer is out."""

from collections.abc import Callable

import pytest
from structlog.testing import capture_logs

from hooks import names
from hooks.app.routes import ARRIVAL_TIME_KEY, BACKGROUND_RUNNER_KEY
from hooks.protocol.errors import ShapeError
from tests.support.servers.application import HEADERS, LIMIT, NOW, REVIEW, TLS, World, error


def test_a_review_needs_tls_but_no_header(world: World) -> None:
    assert world.post(b'{"a":1}', {}, REVIEW, TLS) == (200, {"attachments": []})
    assert world.hook.calls == [(b'{"a":1}', NOW + 3)]
    status, body = world.post(b'{"a":1}', HEADERS, REVIEW)
    assert (status, body["error"]["code"], len(world.hook.calls)) == (404, "NotFound", 1)
    # A hook that needs a token needs it over TLS, too.
    assert world.post(headers={}, environ=TLS)[0] == 401


@pytest.mark.parametrize("end", ["", "/", "/wrong", "/s3cre", "/s3cret/", "/s3cret2", "/é"])
def test_a_review_without_the_token_in_its_path_changes_nothing(world: World, end: str) -> None:
    status, _ = world.post(b'{"a":1}', HEADERS, names.ADMISSION_EVICTION + end, TLS)
    assert status in {401, 404}
    assert world.hook.calls == []


def test_the_token_in_the_path_reaches_no_log_and_no_metric(world: World) -> None:
    world.hook.error = ShapeError("request.uid", "is missing")
    with capture_logs() as lines:
        assert world.post(path=REVIEW, environ=TLS)[0] == 400
    assert [line["path"] for line in lines] == [names.ADMISSION_EVICTION]
    assert "s3cret" not in world.client.get("/metrics").text


@pytest.mark.parametrize("kind", ["application/json", "text/plain", "", None])
def test_a_review_is_answered_whatever_it_is_said_to_be(world: World, kind: str | None) -> None:
    given = {} if kind is None else {"Content-Type": kind}
    assert world.post(b"\xff", given, f"{REVIEW}?timeout=5s", TLS)[0] == 200
    assert world.hook.calls == [(b"\xff", NOW + 3)]


def test_a_review_that_waited_too_long_is_answered_all_the_same(world: World) -> None:
    late = {**TLS, ARRIVAL_TIME_KEY: NOW - 60}
    assert world.post(path=REVIEW, environ=late) == (200, {"attachments": []})
    assert world.hook.calls == [(b"{}", NOW - 57)]


def test_a_review_that_nobody_can_be_answered_is_refused(world: World) -> None:
    world.hook.error = ShapeError("request.uid", "is missing")
    message = (
        "The server rejected the request, because its JSON is invalid (request.uid: is missing)."
    )
    refused = (400, error("WrongShape", "request.uid", message))
    assert world.post(path=REVIEW, environ=TLS) == refused
    too_large = (
        413,
        error("BodyTooLarge", "body", f"The request body is larger than {LIMIT} bytes."),
    )
    assert world.post(b" " * (LIMIT + 1), path=REVIEW, environ=TLS) == too_large


def test_what_can_wait_is_done_once_the_answer_has_been_sent(world: World) -> None:
    done: list[str] = []
    world.hook.jobs = [lambda: done.append("first"), lambda: done.append("second")]
    answer = world.client.post(REVIEW, data=b"{}", environ_overrides=dict(TLS))
    assert (answer.data, done) == (b'{"attachments":[]}', [])
    answer.close()
    assert done == ["first", "second"]


def test_what_can_wait_is_handed_to_the_server_if_that_takes_it(world: World) -> None:
    handed: list[Callable[[], None]] = []
    world.hook.jobs = [lambda: None, lambda: None]
    with world.client.post(
        REVIEW, data=b"{}", environ_overrides={**TLS, BACKGROUND_RUNNER_KEY: handed.append}
    ):
        assert handed == []
    assert handed == world.hook.jobs


def test_reviews_are_measured_like_hooks(world: World) -> None:
    world.post(b'{"a":1}', path=REVIEW, environ={**TLS, ARRIVAL_TIME_KEY: NOW - 0.5})
    shown = world.client.get("/metrics").text.splitlines()
    labels = '{hook="/admission/eviction",status="200"}'
    assert f"noderotation_hook_duration_seconds_sum{labels} 0.5" in shown
    # Over the plain port the route isn't there, so nothing is measured.
    world.post(b'{"a":1}', path=REVIEW)
    assert 'status="404"' not in world.client.get("/metrics").text
