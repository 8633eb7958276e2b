"""The table from error to HTTP status, and what is logged."""

from typing import Any

import pytest
from structlog.testing import capture_logs
from werkzeug.exceptions import Gone

from hooks.cluster.errors import Conflict, OutOfTime, Refused, Unavailable
from hooks.protocol.errors import ShapeError
from tests.support.servers.application import HEADERS, World, error


@pytest.mark.parametrize(
    ("trouble", "expected"),
    [
        (
            ShapeError("object.metadata.name", "is missing"),
            (
                400,
                error(
                    "WrongShape",
                    "object.metadata.name",
                    "The server rejected the request, because its JSON is invalid"
                    " (object.metadata.name: is missing).",
                ),
            ),
        ),
        (Unavailable("no answer"), (503, error("ClusterUnavailable", "", "no answer"))),
        (Conflict("it changed"), (503, error("ClusterUnavailable", "", "it changed"))),
        (OutOfTime("too late"), (503, error("ClusterUnavailable", "", "too late"))),
        (
            Refused(403, "no"),
            (503, error("ClusterUnavailable", "", "the API server refused the request (403): no")),
        ),
    ],
)
def test_an_error_of_a_hook_becomes_its_status(
    world: World, trouble: Exception, expected: tuple[int, Any]
) -> None:
    world.hook.error = trouble
    assert world.post() == expected


def test_a_defect_is_logged_and_not_shown(world: World) -> None:
    world.hook.error = KeyError("secret detail")
    with capture_logs() as lines:
        status, body = world.post()
    (line,) = lines
    request_id = line["request_id"]
    message = "An internal error occurred. Search the server's log for the request_id."
    shown = error("Internal", "", message)
    shown["error"]["request_id"] = request_id
    assert (status, body) == (500, shown)
    assert line == {
        "event": "request failed",
        "log_level": "error",
        "path": "/sync/nodepool",
        "request_id": request_id,
        "exc_info": world.hook.error,
    }


def test_a_refusal_is_logged(world: World) -> None:
    world.hook.error = ShapeError("object", "is missing")
    with capture_logs() as lines:
        world.post()
    assert [{**line, "request_id": ""} for line in lines] == [
        {
            "event": "request refused",
            "log_level": "warning",
            "path": "/sync/nodepool",
            "request_id": "",
            "status": 400,
            "code": "WrongShape",
            "field": "object",
            "message": "The server rejected the request, because its JSON is invalid (object: is missing).",
        }
    ]


def test_any_other_http_error_is_a_bad_request(world: World) -> None:
    world.hook.error = Gone()
    status, body = world.post()
    assert (status, body["error"]["code"]) == (400, "BadRequest")


def test_every_answer_is_json(world: World) -> None:
    answers = [world.client.get(path) for path in ("/healthz", "/nowhere", "/sync/nodepool")]
    answers.append(world.client.post("/sync/nodepool", data=b"{}", headers=HEADERS))
    assert [answer.mimetype for answer in answers] == ["application/json"] * 4
