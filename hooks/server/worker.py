"""This module defines a gunicorn worker that receives each request fully before a thread handles it.

The event loop reads from a connection until the request is complete or times out. A thread then handles
the request, and the connection returns to the event loop. Slow clients therefore occupy no threads,
however many of them there are. A request's arrival time is recorded before it queues for a thread.

Related work is in other modules: TLS handshakes in :mod:`hooks.server.handshakes`, the threads in
:mod:`hooks.server.threads`, graceful closing in :mod:`hooks.server.lingering`, and the choice of
connections to drop under load in :mod:`hooks.server.limits`.
"""

import socket
import ssl
import time
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from selectors import EVENT_READ
from typing import Final, override

from gunicorn.http.errors import LimitRequestHeaders, ParseException
from gunicorn.workers.gthread import TConn

from hooks.app.checks import HookToken
from hooks.server.certificates import Certificates
from hooks.server.error_responses import Busy, LargeBody, build_error_response
from hooks.server.handshakes import Handshakes
from hooks.server.incoming import IncomingRequest, Progress
from hooks.server.limits import (
    MAX_WAITING_ON_OTHER_ADDRESSES,
    SMALL_REQUEST,
    WaitingConnection,
    select_excess_connections,
    select_largest_buffers,
)
from hooks.server.lingering import LINGER, LingeringConnections
from hooks.server.reading import BufferedRequest, receive
from hooks.server.threads import BufferedThreadWorker

READ_TIME: Final = 5.0
"""The seconds within which a request must arrive completely, counted from its first byte."""


class WholeRequestWorker(BufferedThreadWorker):
    """A gunicorn worker that receives requests in its event loop and gives only complete ones to threads.

    Each server configures the worker by defining a subclass that sets the public attributes below.
    """

    # The maximum size of a request body, in bytes.
    body_limit: int
    # The maximum number of bytes buffered for all incomplete request bodies together. The complete
    # requests that wait for a thread have their own allowance of the same size.
    buffer_limit: int
    # The bearer token. The worker reads a request's body only if the request carries this token, so that
    # unauthenticated clients cannot fill the buffers. The TLS listener and the loopback listener are
    # exempt, because their callers send no such header.
    token: HookToken
    local_address: tuple[str, int] | None
    # The TLS certificates for the server's first listening address, or None if the server has no TLS.
    certificates: Certificates | None

    _handshakes: Handshakes | None
    _reading: dict[TConn, IncomingRequest]
    _lingering: LingeringConnections

    @override
    def run(self) -> None:
        """Set up the tracking of connections, then run gunicorn's event loop until the worker stops."""
        self._handshakes = None
        if self.certificates is not None:
            self.log.info(
                "The server uses TLS on the first address that it listens on, and plain HTTP on any"
                " others."
            )
            self._handshakes = Handshakes(
                self.poller,
                self.sockets[0].getsockname(),
                self.certificates,
                self.log,
                done=self._start_reading,
                refused=self._linger,
                gone=self._close,
            )
        self._reading = {}
        self._lingering = LingeringConnections(self.poller, self._close)
        super().run()

    @override
    def notify(self) -> None:
        """Disable gunicorn's worker heartbeat by doing nothing.

        By default, this method touches a file in every iteration of the event loop, so that gunicorn can
        detect a hung worker. That check is disabled (``timeout`` is 0) in favour of the Kubernetes probes.
        Touching the file would only let a slow disk block the event loop.
        """

    # --- Receiving a request ---

    @override
    def enqueue_req(self, conn: TConn) -> None:
        """Start the TLS handshake on a connection if it needs one, or else start reading its request.

        gunicorn calls this method for a new connection, and for a keep-alive connection that has become
        readable.
        """
        if self._handshakes is not None and self._handshakes.needs_handshake(conn):
            self._handshakes.begin(conn)
        else:
            self._start_reading(conn)

    def _start_reading(self, conn: TConn, pipelined: bytes = b"") -> None:
        """Start reading a request from a connection in the event loop.

        ``pipelined`` is the part of this request that already arrived together with the previous
        request.
        """
        conn.sock.settimeout(0)
        deadline = time.monotonic() + READ_TIME
        admits = partial(self._may_send_body, conn)
        incoming = self._reading[conn] = IncomingRequest(deadline, self.body_limit, admits)
        self.poller.register(conn.sock, EVENT_READ, partial(self._on_readable, conn))
        if pipelined:
            self._on_data(conn, incoming, pipelined)
        elif not self.alive:
            incoming.due += LINGER - READ_TIME

    def _on_readable(self, conn: TConn, peer: socket.socket) -> None:
        incoming = self._reading[conn]
        data = receive(peer)
        if data is None:
            return
        if not data:
            self._drop(conn)
            return
        if not incoming.data:
            incoming.due = time.monotonic() + READ_TIME
        self._on_data(conn, incoming, data)

    def _on_data(self, conn: TConn, incoming: IncomingRequest, data: bytes) -> None:
        """Add received bytes to a request's buffer, and queue the request for a thread once it is complete.

        Reject the request if it exceeds a size limit, or if it is large and the queued requests already use
        too much memory.
        """
        progress = incoming.add(data)
        if progress is Progress.OVERLONG:
            self._reject(
                conn, LimitRequestHeaders("The request headers exceed the server's size limit.")
            )
        elif progress is Progress.TOO_LARGE:
            self._reject(conn, LargeBody("The request body exceeds the server's size limit."))
        elif progress is Progress.READY:
            if len(incoming.data) > SMALL_REQUEST and self.unread() > self.buffer_limit:
                self._reject(conn, Busy("The server has too many queued requests. Retry later."))
            else:
                del self._reading[conn]
                self.poller.unregister(conn.sock)
                self.answer(conn, BufferedRequest(incoming.data, incoming.due - READ_TIME))
        elif incoming.expects_continue:
            incoming.expects_continue = False
            self._send(conn, b"HTTP/1.1 100 Continue\r\n\r\n")

    def _reject(self, conn: TConn, error: ParseException) -> None:
        self._send(conn, build_error_response(error))
        self._linger(conn)

    def _send(self, conn: TConn, data: bytes) -> None:
        try:
            conn.sock.send(data)
        except OSError:
            self.log.debug("A client disconnected before the server could respond.")

    def _may_send_body(self, conn: TConn, token: bytes | None) -> bool:
        if isinstance(conn.sock, ssl.SSLSocket) or conn.server == self.local_address:
            return True
        try:
            return token is not None and self.token.admits(token)
        except OSError, ValueError:
            # The token file is unusable. The application reports that in its response.
            return False

    # --- After the response ---

    @override
    def finish_request(self, conn: TConn, fs: Future[bool]) -> None:
        """After a response, keep the connection open for another request, or close it without blocking.

        gunicorn's own implementation blocks the event loop while it waits for the client to close its
        side. One such client would delay all other connections.
        """
        pipelined = self.release_request(conn)
        if not fs.cancelled() and fs.exception() is None and fs.result():
            if pipelined:
                self._start_reading(conn, pipelined)
            else:
                super().finish_request(conn, fs)
            return
        try:
            conn.sock.settimeout(0)
            self.poller.register(conn.sock, EVENT_READ, partial(self._on_readable, conn))
        except OSError, ValueError:
            self._close(conn)
        else:
            self._linger(conn)

    def _linger(self, conn: TConn) -> None:
        self._reading.pop(conn, None)
        self._lingering.begin(conn)

    def _close(self, conn: TConn) -> None:
        # The socket is not registered if the client disconnected before the TLS handshake started.
        with suppress(KeyError, ValueError):
            self.poller.unregister(conn.sock)
        self.nr_conns -= 1
        conn.close()

    # --- Timeouts and limits ---

    @override
    def murder_pending(self) -> None:
        """Close the connections that have timed out or exceed a limit, and reload changed TLS certificates.

        The limits apply to the number of idle or slow connections and to the memory that they use. gunicorn
        defines this method's name and calls it after each iteration of the event loop.
        """
        now = time.monotonic()
        for conn, incoming in list(self._reading.items()):
            if incoming.due <= now:
                if incoming.data:
                    self.log.info(
                        "Closed a connection because its request did not arrive within %g s.",
                        READ_TIME,
                    )
                self._drop(conn)
        self._lingering.end_overdue()
        if self._handshakes is not None:
            self._handshakes.end_overdue()
            self._handshakes.certificates.watch(self.log)
        self._enforce_limits()

    def _enforce_limits(self) -> None:
        """Close connections of idle or slow clients if there are too many or they buffer too many bytes.

        This method runs between iterations of the event loop. The loop therefore never handles a socket
        event for a connection that this method has just closed.
        """
        # This runs several times for each request, so the usual case must not list the idle connections.
        if self.nr_conns <= MAX_WAITING_ON_OTHER_ADDRESSES and not any(
            incoming.buffered_bytes for incoming in self._reading.values()
        ):
            return
        tls_address = None if self._handshakes is None else self._handshakes.server
        for conn in select_excess_connections(self._waiting_connections(), tls_address):
            self.log.debug(
                "Closed the oldest waiting connection because too many connections are open."
            )
            self._drop(conn)
        for entry in select_largest_buffers(self._waiting_connections(), self.buffer_limit):
            self.log.info(
                "Dropped the largest incomplete request (%d bytes) because incomplete requests"
                " together exceeded %d bytes.",
                entry.buffered_bytes,
                self.buffer_limit,
            )
            self._drop(entry.conn)

    def _waiting_connections(self) -> list[WaitingConnection]:
        """Return the connections that are idle, are receiving a request, or are half-closed."""
        keepalive = self.cfg.keepalive
        return [
            *(WaitingConnection(conn, conn.timeout - keepalive) for conn in self.keepalived_conns),
            *(
                WaitingConnection(conn, incoming.due - READ_TIME, incoming.buffered_bytes)
                for conn, incoming in self._reading.items()
            ),
            *(
                WaitingConnection(conn, deadline - LINGER)
                for conn, deadline in self._lingering.due.items()
            ),
        ]

    def _drop(self, conn: TConn) -> None:
        if conn in self._reading:
            del self._reading[conn]
            self._close(conn)
        elif conn in self._lingering.due:
            self._lingering.end(conn)
        else:
            self.keepalived_conns.remove(conn)
            self._close(conn)

    # --- Shutdown ---

    @override
    def set_accept_enabled(self, enabled: bool | None) -> None:
        """Start or stop accepting connections, and prepare to exit quickly if the worker is shutting down."""
        super().set_accept_enabled(enabled)
        if enabled or self.alive:
            return
        # Accept the connections that are already in the listen backlog, then close the listener. An open
        # listener would keep collecting connections, which would be reset when the process exits.
        for listener in self.sockets:
            previous_count = -1
            while previous_count != self.nr_conns:
                previous_count = self.nr_conns
                self.accept(listener)
            listener.close()
        # Shorten the timeouts of new connections that have sent nothing, and of TLS handshakes.
        for incoming in self._reading.values():
            if not incoming.data:
                incoming.due = min(incoming.due, time.monotonic() + LINGER)
        if self._handshakes is not None:
            self._handshakes.shorten_deadlines(LINGER)
