"""A TLS socket whose failure does not break the other connections of its thread.

OpenSSL keeps one error queue for each thread. Recent versions, such as 3.6, put a failed write into that
queue, and Python leaves it there (python/cpython 148594). Each later read or write of the thread that has to
wait then raises the old error, even on a healthy connection.
"""

import socket
import ssl
from collections.abc import Buffer, Iterator
from contextlib import contextmanager, suppress
from typing import override


@contextmanager
def _clearing_errors() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        # Python has no function for this, but it empties the queue whenever it raises an SSLError.
        if not isinstance(error, ssl.SSLError):
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            with suppress(ssl.SSLError):
                context.wrap_bio(ssl.MemoryBIO(), ssl.MemoryBIO(), server_side=True).do_handshake()
        raise


class IsolatedSocket(ssl.SSLSocket):
    """The ``sslsocket_class`` for every TLS context whose connections stay open."""

    @override
    def send(self, data: Buffer, flags: int = 0) -> int:
        with _clearing_errors():
            return super().send(data, flags)

    @override
    def unwrap(self) -> socket.socket:
        with _clearing_errors():
            return super().unwrap()
