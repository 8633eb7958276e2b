"""A TCP proxy on loopback that limits the download rate, so that a registry is as slow as a distant one."""

import select
import socket
import socketserver
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import override


@contextmanager
def throttled(port: int, bytes_per_second: int) -> Iterator[int]:
    """Forward connections to ``port``, and yield the proxy's port. All connections share the rate."""
    line = threading.Lock()

    def relay(client: socket.socket) -> None:
        with suppress(ConnectionError), socket.create_connection(("127.0.0.1", port)) as server:
            while True:
                ready = select.select([client, server], [], [])[0][0]
                if not (data := ready.recv(1 << 18)):
                    return
                if ready is server:
                    with line:
                        time.sleep(len(data) / bytes_per_second)
                (client if ready is server else server).sendall(data)

    class Handler(socketserver.BaseRequestHandler):
        @override
        def handle(self) -> None:
            relay(self.request)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as proxy:
        proxy.daemon_threads = True
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            yield proxy.server_address[1]
        finally:
            proxy.shutdown()
