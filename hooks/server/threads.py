"""This module handles fully received requests on the threads of the gunicorn worker.

It adds per-request information to the WSGI environment, and it sends an error response when the
application produces no response. A thread never waits for a client to send data, only for a client to
read the response. :mod:`hooks.server.worker` receives the requests.
"""

import socket
import ssl
import sys
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor
from errno import EPIPE
from functools import partial
from io import Reader
from threading import BoundedSemaphore
from typing import Any, Final, override

from gunicorn.http import Request, RequestParser
from gunicorn.http.errors import ParseException
from gunicorn.workers.gthread import TConn, ThreadWorker

from hooks.app.routes import ARRIVAL_TIME_KEY, BACKGROUND_RUNNER_KEY, LISTENER_KEY
from hooks.server.error_responses import build_error_response
from hooks.server.reading import PARSER_READ_BYTES, BufferedRequest

WRITE_TIME: Final = 10.0
"""The seconds that one write of a response may wait for the client before the connection is dropped."""
MAX_BACKGROUND_JOBS: Final = 10_000
"""The most background jobs that may be unfinished. Further jobs are dropped with a warning in the log."""


class BufferedThreadWorker(ThreadWorker):
    """A gunicorn threaded worker whose threads read requests from memory instead of from the socket."""

    _background: ThreadPoolExecutor
    _background_slots: BoundedSemaphore
    """Limits the number of background jobs, because the executor's queue has no limit."""
    _in_flight: dict[object, tuple[RequestParser, BufferedRequest]]
    """The parser and the buffer of each request that is queued or being handled, keyed by its socket."""

    @override
    def load_wsgi(self) -> None:
        """Load the WSGI application, and wrap it so that it receives the arrival time of each request."""
        super().load_wsgi()
        self._background = ThreadPoolExecutor(1, "background")
        self._background_slots = BoundedSemaphore(MAX_BACKGROUND_JOBS)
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

        The details are the request's arrival time, its listener, its URL scheme, and a function that runs a
        job in the background.
        """
        peer = environ["gunicorn.socket"]
        environ[ARRIVAL_TIME_KEY] = self._in_flight[peer][1].arrival
        environ[BACKGROUND_RUNNER_KEY] = self._run_in_background
        environ[LISTENER_KEY] = peer.getsockname()
        # Derive the scheme from the socket. gunicorn has one scheme for all listeners, and would let a
        # local client override it with a header.
        environ["wsgi.url_scheme"] = "https" if isinstance(peer, ssl.SSLSocket) else "http"
        environ["wsgi.input"] = Body(environ["wsgi.input"])
        return app(environ, start_response)

    def _run_in_background(self, job: Callable[[], None]) -> None:
        """Queue a job for the background thread and return at once. Queued jobs still run at shutdown.

        A job on the request's own thread would delay the client's next request. A keep-alive client, such as
        Go's, reuses its most recent connection, and the server reads from that connection again only after
        the thread of the previous request has finished.
        """
        if not self._background_slots.acquire(blocking=False):
            self.log.warning(
                "Dropped a background job, such as creating an Event, because the job queue is full."
            )
            return
        self._background.submit(job).add_done_callback(self._finish_background_job)

    def _finish_background_job(self, job: Future[None]) -> None:
        self._background_slots.release()
        if error := job.exception():
            self.log.error("A background job failed after the response was sent.", exc_info=error)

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


class Body:
    """A wrapper for the request body stream that converts gunicorn's parse errors to ValueError.

    The application can then reject a body with malformed framing without importing gunicorn.
    """

    def __init__(self, stream: Reader[bytes]) -> None:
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
