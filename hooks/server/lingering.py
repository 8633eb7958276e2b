"""This module closes connections gracefully, so that the client receives the last response.

Closing a socket that has unread bytes resets the connection, and the client might never see the
response. So the server first closes only its sending side, and then discards incoming data for a short
time ("lingering"). This runs in the event loop, so a client that does not close its side blocks no
other client.
"""

import socket
import ssl
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from selectors import EVENT_READ, BaseSelector
from typing import Final

from gunicorn.workers.gthread import TConn

from hooks.server.reading import receive

LINGER: Final = 2.0
"""The seconds for which a half-closed connection still discards the client's data before it is closed."""


@dataclass(frozen=True, slots=True)
class LingeringConnections:
    """A manager that closes connections in two steps, so that clients do not lose the last response.

    First, the server closes only its sending side. When the client disconnects or a short timeout passes,
    ``on_close`` is called to close the connection completely.
    """

    poller: BaseSelector
    on_close: Callable[[TConn], None]
    due: dict[TConn, float] = field(default_factory=dict)
    """The time at which each connection is closed at the latest, in seconds of the monotonic clock."""

    def begin(self, conn: TConn) -> None:
        """Close the sending side of a connection, and start discarding what the client still sends.

        The connection must already be registered with ``poller``, the event loop's selector.
        """
        self.due[conn] = time.monotonic() + LINGER
        self.poller.modify(conn.sock, EVENT_READ, partial(self._on_readable, conn))
        try:
            _shut_down_writes(conn.sock)
        except OSError:
            self.end(conn)

    def end_overdue(self) -> None:
        """Close the half-closed connections whose clients did not disconnect before the deadline."""
        now = time.monotonic()
        for conn in [conn for conn, deadline in self.due.items() if deadline <= now]:
            self.end(conn)

    def end(self, conn: TConn) -> None:
        """Stop waiting for the client to disconnect, and pass the connection to ``on_close`` to be closed."""
        del self.due[conn]
        self.on_close(conn)

    def _on_readable(self, conn: TConn, peer: socket.socket) -> None:
        if receive(peer) == b"":
            self.end(conn)


def _shut_down_writes(sock: socket.socket) -> None:
    """Close the sending side of a socket, after sending ``close_notify`` if the socket uses TLS.

    Afterwards the socket is a plain socket, so further data is discarded without being decrypted. Raise
    OSError if the client has already disconnected.
    """
    if isinstance(sock, ssl.SSLSocket):
        # unwrap() normally raises here, because it does not wait for the client's close_notify.
        with suppress(OSError, ValueError):
            sock.unwrap()
    sock.shutdown(socket.SHUT_WR)
