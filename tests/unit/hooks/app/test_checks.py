"""What a request must be: from somebody who may ask, JSON, and whole."""

import io
from pathlib import Path
from typing import Any, override

import pytest

from hooks import names
from hooks.app.checks import HookToken
from hooks.app.routes import LISTENER_KEY
from tests.support.servers.application import LIMIT, NOW, World, error, headers


@pytest.mark.parametrize(
    "presented",
    [
        None,
        "",
        "Bearer",
        "Bearer ",
        "Bearer wrong",
        "Bearer s3cre",
        "Basic s3cret",
        "s3cret",
        "Bearer é",
    ],
)
def test_without_the_token_nothing_of_the_body_is_read(world: World, presented: str | None) -> None:
    class Unread(io.BytesIO):
        @override
        def read(self, size: int | None = -1, /) -> bytes:
            raise AssertionError(size)

    answer = world.client.post(
        names.SYNC_NODEPOOL,
        input_stream=Unread(),
        headers=headers(Authorization=presented) | {"Content-Length": "2"},
    )
    message = "The bearer token is missing or wrong."
    assert (answer.status_code, answer.json, answer.headers["WWW-Authenticate"]) == (
        401,
        error("Unauthorized", "Authorization", message),
        "Bearer",
    )


@pytest.mark.parametrize("presented", ["bearer s3cret", "BEARER  s3cret "])
def test_scheme_and_white_space_do_not_matter(world: World, presented: str) -> None:
    assert world.post(headers=headers(Authorization=presented))[0] == 200


@pytest.mark.parametrize(
    ("environ", "status"),
    [
        ({LISTENER_KEY: ("127.0.0.1", 8090)}, 200),
        # The proxy of a service mesh connects from loopback to the other listener.
        ({LISTENER_KEY: ("127.0.0.1", 8080), "REMOTE_ADDR": "127.0.0.1"}, 401),
        ({LISTENER_KEY: ("10.0.0.7", 8080), "HTTP_HOST": "127.0.0.1:8090"}, 401),
        ({}, 401),
    ],
)
def test_only_the_loopback_listener_needs_no_token(
    world: World, environ: dict[str, object], status: int
) -> None:
    assert world.post(headers=headers(Authorization=None), environ=environ)[0] == status


def test_a_new_token_counts_at_once(world: World) -> None:
    world.token.write_text("other")
    assert world.post()[0] == 401
    assert world.post(headers=headers(Authorization="Bearer other"))[0] == 200


@pytest.mark.parametrize("content", [None, ""])
def test_without_a_token_to_compare_with_nobody_is_let_in(
    world: World, content: str | None
) -> None:
    world.token.unlink()
    if content is not None:
        world.token.write_text(content)
    status, body = world.post(headers=headers(Authorization="Bearer "))
    assert (status, body["error"]["code"]) == (503, "NotReady")
    assert world.hook.calls == []


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"Content_Type": None}, "The Content-Type must be application/json."),
        ({"Content_Type": "text/plain"}, "The Content-Type must be application/json."),
        ({"Content_Type": "application/yaml"}, "The Content-Type must be application/json."),
        (
            {"Content_Encoding": "gzip"},
            "The request body must be application/json, without a Content-Encoding.",
        ),
    ],
)
def test_only_json_is_taken(world: World, changes: dict[str, str | None], message: str) -> None:
    expected = (415, error("NotJSON", "Content-Type", message))
    assert world.post(headers=headers(**changes)) == expected


@pytest.mark.parametrize("kind", ["application/json; charset=utf-8", "Application/JSON"])
def test_parameters_of_the_type_do_not_matter(world: World, kind: str) -> None:
    assert world.post(headers=headers(Content_Type=kind))[0] == 200


def test_a_body_of_exactly_the_limit_is_taken(world: World) -> None:
    body = b" " * LIMIT
    assert world.post(body)[0] == 200
    assert world.hook.calls == [(body, NOW + 8)]


def test_a_larger_body_is_refused(world: World) -> None:
    expected = (
        413,
        error("BodyTooLarge", "body", f"The request body is larger than {LIMIT} bytes."),
    )
    assert world.post(b" " * (LIMIT + 1)) == expected


def test_a_larger_body_of_unknown_length_is_refused(world: World) -> None:
    stream = io.BytesIO(b" " * (LIMIT + 1))
    unknown = {
        "wsgi.input": stream,
        "wsgi.input_terminated": True,
        "HTTP_TRANSFER_ENCODING": "chunked",
    }
    expected = (
        413,
        error("BodyTooLarge", "body", f"The request body is larger than {LIMIT} bytes."),
    )
    assert world.post(b"", environ=unknown) == expected


def test_no_body_at_all_is_for_the_hook_to_judge(world: World) -> None:
    assert world.post(b"", environ={"CONTENT_LENGTH": ""})[0] == 200
    assert world.hook.calls == [(b"", NOW + 8)]


class Broken(io.BytesIO):
    """A body whose reading fails."""

    def __init__(self, trouble: Exception) -> None:
        super().__init__()
        self.trouble = trouble

    @override
    def read(self, size: int | None = -1, /) -> bytes:
        assert size == 2
        raise self.trouble


@pytest.mark.parametrize(
    ("stream", "expected"),
    [
        (
            Broken(TimeoutError()),
            (
                408,
                error(
                    "BodyIncomplete",
                    "body",
                    "The request body was incomplete or arrived too slowly.",
                ),
            ),
        ),
        (
            io.BytesIO(b"{"),
            (
                408,
                error(
                    "BodyIncomplete",
                    "body",
                    "The request body was shorter than its Content-Length.",
                ),
            ),
        ),
        (
            Broken(ValueError()),
            (
                400,
                error("BadRequest", "", "The chunked encoding of the request body is malformed."),
            ),
        ),
    ],
)
def test_a_body_that_does_not_come_is_refused(
    world: World, stream: io.BytesIO, expected: tuple[int, Any]
) -> None:
    assert world.post(b"{}", environ={"wsgi.input": stream}) == expected
    assert world.hook.calls == []


def test_a_token_is_read_anew_each_time(tmp_path: Path) -> None:
    path = tmp_path / "token"
    token = HookToken(path)
    path.write_text("old\n")
    assert (token.admits(b"old"), token.admits(b"new"), token.admits(b"")) == (True, False, False)
    path.write_text("new\n")
    assert (token.admits(b"old"), token.admits(b"new")) == (False, True)


def test_without_a_file_nobody_is_admitted() -> None:
    with pytest.raises(ValueError, match="NODEROTATION_TOKEN_FILE is not set"):
        HookToken(None).admits(b"")


def test_an_empty_token_admits_nobody(tmp_path: Path) -> None:
    path = tmp_path / "token"
    path.write_text(" \n")
    with pytest.raises(ValueError, match="is empty"):
        HookToken(path).admits(b"")
