"""What hooks/server builds on inside gunicorn is still there: its worker is no public interface."""

import inspect
import socket
from collections.abc import Callable, Iterator
from contextlib import closing
from types import CodeType
from typing import Any, Final

import gunicorn
import pytest
from gunicorn.config import Config
from gunicorn.http import RequestParser
from gunicorn.http.wsgi import default_environ
from gunicorn.workers.base import Worker
from gunicorn.workers.gthread import TConn, ThreadWorker

ADVICE: Final = (
    "gunicorn {version} is another one than hooks/server builds on: {found}. Read its"
    " workers/gthread.py, bring hooks/server/worker.py and threads.py up to date, let"
    " tests/unit/hooks/server pass, and only then raise its bound in pyproject.toml."
)

SIGNATURES: Final = {
    "accept": "(self, listener)",
    "enqueue_req": "(self, conn)",
    "finish_request": "(self, conn, fs)",
    "handle_error": "(self, req, client, addr, exc)",
    "handle_request": "(self, req, conn)",
    "load_wsgi": "(self)",
    "murder_pending": "(self)",
    "notify": "(self)",
    "run": "(self)",
    "set_accept_enabled": "(self, enabled)",
}
"""The methods of the worker that are overridden or called."""

USES: Final[dict[Callable[..., object], set[str]]] = {
    Worker.__init__: {"alive", "cfg", "log", "sockets"},
    ThreadWorker.__init__: {"keepalived_conns", "nr_conns", "poller"},
    Worker.init_process: {"load_wsgi", "run"},
    ThreadWorker.run: {"notify", "set_accept_enabled", "murder_pending", "alive", "nr_conns"},
    ThreadWorker.accept: {"enqueue_req", "nr_conns"},
    ThreadWorker.enqueue_req: {"handle", "finish_request"},
    ThreadWorker.on_client_socket_readable: {"enqueue_req", "keepalived_conns"},
    ThreadWorker.finish_request: {"keepalived_conns", "set_timeout"},
    ThreadWorker.handle: {"initialized", "parser", "handle_request", "handle_error"},
    ThreadWorker.handle_request: {"wsgi"},
}
"""Who sets what is read, and calls what is overridden: an override that nobody calls says nothing."""


def expect(*, holds: bool, found: str) -> None:
    if not holds:
        pytest.fail(ADVICE.format(version=gunicorn.__version__, found=found), pytrace=False)


def names_in(code: CodeType) -> set[str]:
    inner = (names_in(each) for each in code.co_consts if isinstance(each, CodeType))
    return set(code.co_names).union(*inner)


@pytest.fixture
def conn() -> Iterator[TConn]:
    ours, theirs = socket.socketpair()
    with closing(ours), closing(theirs):
        yield TConn(Config(), ours, ("127.0.0.1", 1), ("127.0.0.1", 2))


@pytest.mark.parametrize("name", SIGNATURES)
def test_the_methods_of_the_worker_are_called_in_the_same_way(name: str) -> None:
    method = getattr(ThreadWorker, name, None)
    seen = "gone" if method is None else str(inspect.signature(method))
    expect(holds=seen == SIGNATURES[name], found=f"ThreadWorker.{name}{SIGNATURES[name]} is {seen}")


@pytest.mark.parametrize("method", USES, ids=lambda method: method.__qualname__)
def test_the_worker_still_goes_through_what_is_overridden(method: Any) -> None:
    missing = sorted(USES[method] - names_in(method.__code__))
    expect(holds=not missing, found=f"{method.__qualname__} no longer uses {', '.join(missing)}")


def test_a_connection_has_what_is_read_and_set(conn: TConn) -> None:
    read = "client", "initialized", "parser", "server", "sock", "timeout"
    missing = [name for name in read if not hasattr(conn, name)]
    expect(holds=not missing, found=f"TConn has no {', '.join(missing)}")


def test_the_parser_takes_pieces_and_gives_back_what_follows(conn: TConn) -> None:
    pieces = iter([b"GET /a HTTP/1.1\r\n", b"\r\nGET /b"])
    parser = RequestParser(conn.cfg, pieces, conn.client)
    request = next(parser)
    expect(holds=hasattr(parser.unreader, "take_buffered"), found="its parser has no take_buffered")
    seen = request.path, parser.unreader.take_buffered()
    expect(holds=seen == ("/a", b"GET /b"), found=f"its parser reads {seen} of an iterator")
    environ = default_environ(request, conn.sock, conn.cfg)
    expect(
        holds=environ.get("gunicorn.socket") is conn.sock,
        found="the application isn't told the socket as gunicorn.socket",
    )
