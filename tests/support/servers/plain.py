"""A server as a process that serves hooks in plain HTTP, and what is said to it."""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import requests

from tests.support.real.e2e.processes import free_ports
from tests.support.servers.peers import answer_of, is_refused
from tests.support.servers.times import PLACES, SOON, stretched, wait_until

THREADS = 2
LIMIT = 64 * 1024
READ_TIME = 5.0
URL = "/sync/nodepool"
HEADERS = {"Authorization": "Bearer s3cret", "Content-Type": "application/json"}
HEAD = b"POST /sync/nodepool HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
TOKEN = b"Authorization: Bearer s3cret\r\n"


@dataclass
class Server:
    process: subprocess.Popen[bytes]
    port: int
    log: Path

    def post(self, body: bytes = b"{}") -> requests.Response:
        url = f"http://127.0.0.1:{self.port}{URL}"
        return requests.post(url, data=body, headers=HEADERS, timeout=SOON)

    def connect(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.port), timeout=SOON)

    def exchange(self, data: bytes) -> tuple[int, Any]:
        """Send bytes as they are, and read one answer."""
        with closing(self.connect()) as peer:
            peer.sendall(data)
            return answer_of(peer)

    def serves(self) -> bool:
        assert self.process.poll() is None, self.log.read_text()
        try:
            return requests.get(f"http://127.0.0.1:{self.port}/healthz", timeout=SOON).ok
        except requests.ConnectionError:
            return False

    def refuses(self) -> bool:
        return is_refused(self.connect)

    def lines(self) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.log.read_text().splitlines()]


@contextmanager
def serving(
    folder: Path, *stretch: str, host: str = "127.0.0.1", **settings: str
) -> Iterator[Server]:
    (folder / "token").write_text("s3cret")
    (port,) = free_ports(1)
    log = folder / "log"
    with log.open("wb") as written:
        process = subprocess.Popen(
            [sys.executable, "-P", str(Path(__file__).with_name("plain_server.py"))],
            env={
                **os.environ,
                **stretched(*stretch),
                "PYTHONPATH": os.pathsep.join(map(str, PLACES)),
                "NODEROTATION_TOKEN_FILE": str(folder / "token"),
                "NODEROTATION_BIND": f"{host}:{port}",
                "NODEROTATION_THREADS": str(THREADS),
                "NODEROTATION_BODY_LIMIT": str(LIMIT),
                **{f"NODEROTATION_{name}": text for name, text in settings.items()},
            },
            stdout=written,
            stderr=subprocess.STDOUT,
        )
    try:
        server = Server(process, port, log)
        wait_until("the server has started", server.serves)
        yield server
    finally:
        process.terminate()
        process.wait(30)


def request(body: bytes = b"{}", extra: bytes = TOKEN) -> bytes:
    return HEAD + extra + b"Content-Length: %d\r\n\r\n" % len(body) + body
