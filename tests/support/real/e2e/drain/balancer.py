"""Spreads TCP connections over several ports on loopback, as a Service spreads them over its Pods."""

import socket
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import cycle
from selectors import EVENT_READ, DefaultSelector
from socketserver import BaseRequestHandler, ThreadingTCPServer
from threading import Thread
from typing import override


class _Server(ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128


@contextmanager
def balancing(port: int, backends: Sequence[int]) -> Iterator[None]:
    """Forward each connection to the next backend, until the end of ``with``."""
    turns = cycle(backends)

    class Forward(BaseRequestHandler):
        @override
        def handle(self) -> None:
            with suppress(OSError), socket.create_connection(("127.0.0.1", next(turns))) as backend:
                _join(self.request, backend)

    with _Server(("127.0.0.1", port), Forward) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


def _join(one: socket.socket, other: socket.socket) -> None:
    with DefaultSelector() as selector:
        selector.register(one, EVENT_READ, (one, other))
        selector.register(other, EVENT_READ, (other, one))
        while True:
            for source, target in (key.data for key, _ in selector.select()):
                if not (data := source.recv(65536)):
                    return
                target.sendall(data)
