"""The faults of a night. Each lasts until the end of its ``with``, and spares the running Pods."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.support.real.e2e.processes import free_ports
from tests.support.real.node import layout
from tests.support.real.node.registry import start_registry
from tests.support.real.node.traffic.servers import CRASH_FILE


class ServersRegistry:
    """A registry process from which only the servers are pulled, so that it can be stopped alone."""

    def __init__(self) -> None:
        (self._port,) = free_ports(1)
        self.address = f"127.0.0.1:{self._port}"
        self._start()

    @contextmanager
    def down(self) -> Iterator[None]:
        """Stop the registry, so that it refuses connections."""
        self.close()
        try:
            yield
        finally:
            self._start()

    def close(self) -> None:
        self._process.stop()

    def _start(self) -> None:
        self._process = start_registry("servers-registry", self._port)


@contextmanager
def crashing_on_new_nodes() -> Iterator[None]:
    """Give each new machine the file that makes the servers crash. Afterwards no machine has it."""
    file = Path(CRASH_FILE).relative_to("/var/lib")
    in_image = layout.folder() / layout.MACHINE_IMAGE / file
    in_image.parent.mkdir(parents=True, exist_ok=True)
    in_image.touch()
    try:
        yield
    finally:
        in_image.unlink()
        for on_machine in layout.folder().glob(f"machines/*/lib/{file}"):
            on_machine.unlink()
