"""This module performs TLS handshakes in the event loop, with a timeout and without using a thread.

It manages a connection from the moment it is accepted until the handshake ends, and it logs failed
handshakes. The TLS context comes from :mod:`hooks.server.certificates`.
"""

import socket
import ssl
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from selectors import EVENT_READ, EVENT_WRITE, BaseSelector
from typing import Final

from gunicorn.glogging import Logger
from gunicorn.http.errors import ParseException
from gunicorn.workers.gthread import TConn

from hooks.server.certificates import Certificates
from hooks.server.error_responses import build_error_response

HANDSHAKE_TIME: Final = 5.0
"""The seconds within which a client must complete the TLS handshake after its connection is accepted."""
MAX_HANDSHAKES: Final = 128
"""The maximum number of concurrent TLS handshakes.

At the limit, a new handshake aborts the oldest one, so stalled clients cannot lock out other clients.
"""

_PLAIN_HTTP_REASON: Final = "HTTP_REQUEST"
"""OpenSSL's error reason for a client that sends plain HTTP to a TLS port."""


@dataclass(frozen=True, slots=True)
class Handshakes:
    """A manager that performs the TLS handshakes of new connections in the gunicorn worker's event loop.

    ``server`` is the listening address that uses TLS. ``poller`` is the event loop's selector. When a
    handshake ends, the connection is passed to one of three callbacks:

    - ``done``: the handshake succeeded, and ``poller`` no longer watches the connection.
    - ``refused``: the handshake failed, and the client may still be able to receive the error.
    - ``gone``: the connection broke or the handshake was aborted, so the connection must be closed.
    """

    poller: BaseSelector
    server: object
    certificates: Certificates
    log: Logger
    done: Callable[[TConn], None]
    refused: Callable[[TConn], None]
    gone: Callable[[TConn], None]
    due: dict[TConn, float] = field(default_factory=dict)
    """The deadline of each connection's handshake, in seconds of the monotonic clock."""

    def needs_handshake(self, conn: TConn) -> bool:
        """Return whether a connection arrived on the TLS address and still needs a handshake."""
        return conn.server == self.server and not isinstance(conn.sock, ssl.SSLSocket)

    def begin(self, conn: TConn) -> None:
        """Start the TLS handshake on a newly accepted connection.

        If too many handshakes are in progress, abort the oldest one first.
        """
        if len(self.due) >= MAX_HANDSHAKES:
            self._abort(next(iter(self.due)), "too many handshakes were in progress")
        context = self.certificates.context(self.log)
        try:
            conn.sock = context.wrap_socket(
                conn.sock, server_side=True, do_handshake_on_connect=False
            )
        except OSError:
            self.gone(conn)
            return
        self.poller.register(conn.sock, EVENT_READ, partial(self._advance, conn))
        self.due[conn] = time.monotonic() + HANDSHAKE_TIME

    def shorten_deadlines(self, seconds: float) -> None:
        """Give each TLS handshake in progress at most ``seconds`` more seconds to finish.

        The worker calls this method at shutdown, so that a stalled client cannot delay the exit for long.
        """
        latest = time.monotonic() + seconds
        self.due.update({conn: min(deadline, latest) for conn, deadline in self.due.items()})

    def end_overdue(self) -> None:
        """Abort the TLS handshakes whose deadline has passed."""
        now = time.monotonic()
        for conn in [conn for conn, deadline in self.due.items() if deadline <= now]:
            self._abort(conn, f"the handshake took longer than {HANDSHAKE_TIME:g} s")

    def _abort(self, conn: TConn, reason: str) -> None:
        self.log.debug("Aborted a TLS handshake because %s.", reason)
        del self.due[conn]
        self.gone(conn)

    def _advance(self, conn: TConn, peer: ssl.SSLSocket) -> None:
        """Continue the TLS handshake of a connection whose socket has become readable or writable."""
        if conn not in self.due:
            # The handshake was aborted for a newer one earlier in this iteration of the event loop.
            return
        try:
            peer.do_handshake()
        except ssl.SSLWantReadError:
            self.poller.modify(peer, EVENT_READ, partial(self._advance, conn))
        except ssl.SSLWantWriteError:
            self.poller.modify(peer, EVENT_WRITE, partial(self._advance, conn))
        except OSError as error:
            del self.due[conn]
            self._report_failure(conn, error)
            self.refused(conn)
        else:
            del self.due[conn]
            self.poller.unregister(peer)
            self.done(conn)

    def _report_failure(self, conn: TConn, error: OSError) -> None:
        """Log a failed TLS handshake, and send an HTTP error response if the client used plain HTTP."""
        if not isinstance(error, ssl.SSLError) or isinstance(error, ssl.SSLEOFError):
            self.log.debug("A client disconnected before its TLS handshake finished.")
            return
        description = str(error).partition(" (_ssl")[0]
        host = conn.client[0] if isinstance(conn.client, tuple) else conn.client
        # A socket that accepts both address families reports an IPv4 client as ::ffff:192.0.2.1.
        host = str(host).removeprefix("::ffff:")
        self.log.info("Refused a TLS connection from %s: %s", host, description)
        if error.reason == _PLAIN_HTTP_REASON:
            response = build_error_response(
                ParseException("This port accepts only HTTPS requests.")
            )
            try:
                # Bypass the TLS layer, because this client does not use TLS.
                socket.socket.send(conn.sock, response)
            except OSError:
                self.log.debug("Failed to send an error response to a client.")
