"""This module reads request data without ever blocking on a client.

The event loop reads from sockets with :func:`receive`. A thread reads from a :class:`BufferedRequest`,
so gunicorn's HTTP parser sees only bytes that have already arrived. :mod:`hooks.server.incoming`
decides when enough of a request has arrived.
"""

import socket
import ssl
from errno import ECONNRESET
from typing import Final

MAX_READ_BYTES: Final = 1024 * 1024
"""The maximum number of bytes to read from one connection before the event loop serves the others."""
TLS_RECORD_BYTES: Final = 16 * 1024
"""The most that one read over TLS returns. A larger buffer would be mapped and unmapped for each read."""
PARSER_READ_BYTES: Final = 64 * 1024
"""The number of bytes passed to gunicorn's parser at a time.

The number is limited because the parser copies the bytes that it does not consume.
"""


def receive(peer: socket.socket) -> bytes | None:
    """Return the bytes that are available on a non-blocking socket.

    Return None if no data has arrived yet, and empty bytes if the connection is closed or broken.
    """
    try:
        return peer.recv(TLS_RECORD_BYTES if isinstance(peer, ssl.SSLSocket) else MAX_READ_BYTES)
    except BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError:
        return None
    except OSError:
        return b""


class BufferedRequest:
    """An iterator that feeds an already received request to gunicorn's HTTP parser in pieces.

    ``arrival`` is when the request arrived, in seconds of the monotonic clock.
    """

    arrival: float

    def __init__(self, data: bytearray, arrival: float) -> None:
        self.arrival = arrival
        self._data = memoryview(data)

    @property
    def unread(self) -> int:
        """The number of buffered bytes that the parser has not read yet."""
        return len(self._data)

    def __iter__(self) -> BufferedRequest:
        return self

    def __next__(self) -> bytes:
        """Return the next piece of the buffered request, or raise ConnectionResetError if none is left."""
        # gunicorn's HTTP parser may ask for more bytes than the server has buffered. Waiting for them
        # would let any client block a thread. StopIteration would look to the parser like the regular
        # end of the body.
        if not self._data:
            raise ConnectionResetError(
                ECONNRESET, "The request is incomplete, and the server does not wait for the rest."
            )
        piece = bytes(self._data[:PARSER_READ_BYTES])
        # Even an empty slice would keep the whole buffer in memory while the request is handled.
        self._data = self._data[PARSER_READ_BYTES:] or memoryview(b"")
        return piece

    def rest(self) -> bytes:
        """Return the bytes that the parser has not read, which are the start of the client's next request."""
        return bytes(self._data)
