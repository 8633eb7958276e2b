"""A server as a process that speaks TLS, for the tests that need a real one, and what is said to it."""

import json
import os
import socket
import ssl
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
import trustme

from tests.support.drain.webhook_files import TOKEN_FILE
from tests.support.real.e2e.processes import free_ports
from tests.support.servers.peers import answer_of, is_refused
from tests.support.servers.times import PLACES, SOON, stretched, wait_until
from tests.support.servers.tls_files import HOST, Pair, Volume, client, issued

THREADS = 2
LIMIT = 128 * 1024
HANDSHAKE_TIME = 5.0
LINGER = 2.0
WRITE_TIME = 10.0
AUTHORITY = trustme.CA()
OLD, NEW = issued(AUTHORITY), issued(AUTHORITY)
CLIENT = client(AUTHORITY)


@dataclass
class Server:
    process: subprocess.Popen[bytes]
    volume: Volume
    secure: int
    plain: int
    log: Path

    def connect(self, context: ssl.SSLContext = CLIENT) -> ssl.SSLSocket:
        return context.wrap_socket(self.connect_raw(), server_hostname=HOST)

    def connect_raw(self) -> socket.socket:
        peer = socket.create_connection((HOST, self.secure), timeout=SOON)
        # Else a request waits 40 ms, until the end of the handshake is acknowledged.
        peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return peer

    def connect_plain(self) -> socket.socket:
        return socket.create_connection((HOST, self.plain), timeout=SOON)

    def has_started(self) -> bool:
        """Its ports take connections before that; a signal would be lost on the way to the worker."""
        assert self.process.poll() is None, self.log.read_text()
        return bool(self.told("The server uses TLS on the first address"))

    def refuses(self) -> bool:
        return is_refused(self.connect_plain)

    def ask(self, target: str = "/", body: bytes = b"") -> Any:
        with closing(self.connect()) as peer:
            peer.sendall(request(target, body))
            status, answer = answer_of(peer)
        assert status == 200
        return answer

    def shows(self, context: ssl.SSLContext = CLIENT) -> bytes | None:
        with closing(self.connect(context)) as peer:
            return peer.getpeercert(binary_form=True)

    def lines(self) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.log.read_text().splitlines()]

    def told(self, part: str) -> list[str]:
        return [line["event"] for line in self.lines() if part in line["event"]]


def request(target: str = "/", body: bytes = b"", extra: bytes = b"") -> bytes:
    head = f"POST {target} HTTP/1.1\r\nHost: x\r\nContent-Length: {len(body)}\r\n"
    return head.encode() + extra + b"\r\n" + body


@contextmanager
def serving(
    folder: Path, *stretch: str, client_ca: bytes | None = None, pair: Pair = OLD, host: str = HOST
) -> Iterator[Server]:
    volume = Volume(folder / "tls")
    put(volume, pair, client_ca or b"")
    secure, plain = free_ports(2)
    log = folder / "log"
    environ = {
        **stretched(*stretch),
        "PYTHONPATH": os.pathsep.join(map(str, PLACES)),
        **TOKEN_FILE,
        "NODEROTATION_TLS_CERT_FILE": str(volume.path("tls.crt")),
        "NODEROTATION_TLS_KEY_FILE": str(volume.path("tls.key")),
        "NODEROTATION_CLIENT_CA_FILE": str(volume.path("ca.crt")) if client_ca else "",
        "NODEROTATION_BIND": f"{host}:{secure},{host}:{plain}",
        "NODEROTATION_THREADS": str(THREADS),
        "NODEROTATION_BODY_LIMIT": str(LIMIT),
        # And so at its end it would wait for as long as anything is stretched.
        "NODEROTATION_HOOK_TIMEOUT": "5m",
    }
    with log.open("wb") as written:
        process = subprocess.Popen(
            [sys.executable, "-P", str(Path(__file__).with_name("secure_server.py"))],
            env={**os.environ, **environ},
            stdout=written,
            stderr=subprocess.STDOUT,
        )
    try:
        server = Server(process, volume, secure, plain, log)
        wait_until("the server has started", server.has_started)
        yield server
    finally:
        process.terminate()
        process.wait(30)


def put(volume: Volume, pair: Pair, client_ca: bytes = b"") -> None:
    volume.write(tls_crt=pair.cert, tls_key=pair.key, ca_crt=client_ca)


def unexpected(server: Server) -> list[dict[str, Any]]:
    return [line for line in server.lines() if line["level"] == "error" or "exception" in line]


def sent(peer: socket.socket, data: bytes) -> socket.socket:
    peer.sendall(data)
    return peer


def hello() -> bytes:
    """The first thing that a client says."""
    said = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        CLIENT.wrap_bio(ssl.MemoryBIO(), said, server_hostname=HOST).do_handshake()
    return said.read()


def assert_all_is_answered(server: Server) -> None:
    """Somebody new gets an answer soon, at both ports."""
    for connect in (server.connect, server.connect_plain):
        with closing(connect()) as peer:
            peer.sendall(request())
            assert answer_of(peer)[0] == 200


def kept(peer: socket.socket) -> socket.socket:
    peer.sendall(request())
    assert answer_of(peer)[0] == 200
    return peer
