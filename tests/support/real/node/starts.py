"""Records every start of a workload image. The image's program sends the name of its Pod."""

import socket
from contextlib import suppress

from tests.support.real.node import layout


class Starts:
    """A listener at ``address``. The kernel queues the messages until ``pods`` reads them."""

    def __init__(self) -> None:
        self._socket = socket.socket(type=socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self._socket.bind((layout.ADDRESS, 0))
        self._pods: set[str] = set()
        self.address = f"{layout.ADDRESS}:{self._socket.getsockname()[1]}"

    def pods(self) -> set[str]:
        """Return the names of the Pods in which the image has run."""
        with suppress(BlockingIOError):
            while True:
                self._pods.add(self._socket.recv(256).decode())
        return self._pods

    def close(self) -> None:
        self._socket.close()
