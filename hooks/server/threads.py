"""This module handles fully received requests on the threads of the gunicorn worker.

It adds per-request information to the WSGI environment, and it sends an error response when the
application produces no response. A thread never waits for a client to send data, only for a client to
read the response. :mod:`hooks.server.worker` receives the requests.
"""

from __future__ import annotations

import gc
import socket
import ssl
import sys
from collections.abc import Callable, Iterable
from errno import EPIPE
from functools import partial
from typing import Any, Final, Protocol

from gunicorn.http import Request, RequestParser
from gunicorn.http.errors import ParseException
from gunicorn.workers.gthread import TConn, ThreadWorker
from typing_extensions import override

from hooks.app.routes import ARRIVAL_TIME_KEY, BACKGROUND_RUNNER_KEY
from hooks.server.background import BackgroundTasks
from hooks.server.error_responses import build_error_response
from hooks.server.reading import PARSER_READ_BYTES, BufferedRequest

WRITE_TIME: Final = 10.0
"""The seconds that one write of a response may wait for the client before the connection is dropped."""


class BufferedThreadWorker(ThreadWorker):
    """A gunicorn threaded worker whose threads read requests from memory instead of from the socket."""

    background: BackgroundTasks
    _in_flight: dict[object, tuple[RequestParser, BufferedRequest]]
    """The parser and the buffer of each request that is queued or being handled, keyed by its socket."""

    @override
    def load_wsgi(self) -> None:
        """Load the WSGI application, and wrap it so that it receives the arrival time of each request."""
        super().load_wsgi()
        # Exclude the objects loaded so far from garbage collection. They live as long as the process,
        # and a full collection that scans them stops all threads for 0.1 s.
        gc.collect()
        gc.freeze()
        self.background = BackgroundTasks(self.log)
        self._in_flight = {}
        self.wsgi = partial(self._call_app, self.wsgi)

    def answer(self, conn: TConn, request: BufferedRequest) -> None:
        """Submit a fully received request to the thread pool, which runs the application and responds.

        gunicorn calls ``finish_request`` after a thread has handled the request.
        """
        conn.parser = parser = RequestParser(self.cfg, request, conn.client)
        # Without this flag, gunicorn would wait for the client and read from the socket.
        conn.initialized = True
        self._in_flight[conn.sock] = parser, request
        self.background.note_request()
        super().enqueue_req(conn)

    def unread(self) -> int:
        """Return the total number of request bytes that are in memory and that no thread has parsed yet.

        The total covers queued requests and those being handled. The worker rejects large requests while
        the total is too high.
        """
        return sum(request.unread for _, request in self._in_flight.values())

    def release_request(self, conn: TConn) -> bytes:
        """Free the buffer of a connection's finished request, and return the bytes that were left in it.

        Those bytes are the start of the client's next request (HTTP pipelining).
        """
        parser, request = self._in_flight.pop(conn.sock)
        return parser.unreader.take_buffered() + request.rest()

    def _call_app(
        self,
        app: Callable[..., Iterable[bytes]],
        environ: dict[str, Any],
        start_response: Callable[..., Any],
    ) -> Iterable[bytes]:
        """Add details about the request to ``environ``, then call the WSGI application and return its result.

        The details are the request's arrival time, its URL scheme, and a queue for jobs to run after the
        response is sent.
        """
        peer = environ["gunicorn.socket"]
        environ[ARRIVAL_TIME_KEY] = self._in_flight[peer][1].arrival
        environ[BACKGROUND_RUNNER_KEY] = self.background
        # Derive the scheme from the socket. gunicorn has one scheme for all listeners, and would let a
        # local client override it with a header.
        environ["wsgi.url_scheme"] = "https" if isinstance(peer, ssl.SSLSocket) else "http"
        environ["wsgi.input"] = Body(environ["wsgi.input"])
        return app(environ, start_response)

    @override
    def handle_request(self, req: Request, conn: TConn) -> bool:
        """Run the application on one request, with a timeout for writing the response to the client.

        The timeout does not limit how long the application takes. It only drops a client that does not
        read the response.
        """
        conn.sock.settimeout(WRITE_TIME)
        try:
            return super().handle_request(req, conn)
        except TimeoutError:
            self.log.info(
                "A client did not read its response within %g s, so the connection was closed.",
                WRITE_TIME,
            )
            raise BrokenPipeError(EPIPE, "A client did not read its response.") from None

    @override
    def handle_error(
        self, req: Request | None, client: socket.socket, addr: Any, exc: BaseException
    ) -> None:
        """Log a malformed request or an unexpected exception, and send the client a JSON error response.

        After a TLS error, the connection is broken and no response is sent.
        """
        if isinstance(exc, ssl.SSLError):
            self.log.debug("A client's TLS connection failed: %s", exc)
            return
        if isinstance(exc, ParseException):
            self.log.info("Refused a malformed HTTP request: %s", exc)
        else:
            self.log.error(
                "Failed to respond to a request because of an internal error.", exc_info=exc
            )
        try:
            client.settimeout(WRITE_TIME)
            client.sendall(build_error_response(exc))
        except OSError:
            self.log.debug("Failed to send an error response to a client.")


class Readable(Protocol):
    """A stream from which a request body can be read."""

    def read(self, size: int) -> bytes:
        """Read and return up to ``size`` bytes, or all remaining bytes if ``size`` is negative."""


class Body:
    """A wrapper for the request body stream that converts gunicorn's parse errors to ValueError.

    The application can then reject a body with malformed framing without importing gunicorn.
    """

    def __init__(self, stream: Readable) -> None:
        self._stream = stream

    def read(self, size: int = -1) -> bytes:
        """Read and return up to ``size`` bytes of the body, or all of it if ``size`` is negative.

        Raise OSError if the body is truncated, and ValueError if its framing is malformed.
        """
        # For one large read, gunicorn grows several buffers, which leave holes in the heap.
        pieces, left = [], size if size >= 0 else sys.maxsize
        try:
            while left and (piece := self._stream.read(min(left, PARSER_READ_BYTES))):
                pieces.append(piece)
                left -= len(piece)
        except ParseException as error:
            raise ValueError(str(error)) from error
        return b"".join(pieces)
