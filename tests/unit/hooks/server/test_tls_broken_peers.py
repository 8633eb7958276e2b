"""Peers that hang up at any moment, or take no answer."""

import socket
import ssl
import struct
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from typing import Any

import pytest

from tests.support.servers.peers import received
from tests.support.servers.secure import (
    LIMIT,
    THREADS,
    WRITE_TIME,
    Server,
    hello,
    request,
    sent,
    unexpected,
)
from tests.support.servers.times import wait_until

pytestmark = pytest.mark.long


def reset(peer: socket.socket) -> None:
    """Hang up without a word."""
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    peer.close()


BREAKS: dict[str, Callable[[Server], socket.socket]] = {
    "at once": lambda server: server.connect_raw(),
    "after half a hello": lambda server: sent(server.connect_raw(), hello()[:50]),
    "after the hello": lambda server: sent(server.connect_raw(), hello()),
    "with other words": lambda server: sent(server.connect_raw(), b"\x00hello" * 100),
    "after the handshake": lambda server: server.connect(),
    "within a request": lambda server: sent(server.connect(), request()[:20]),
    "before its answer": lambda server: sent(server.connect(), request("/?sleep=0.3")),
    "within an answer": lambda server: sent(server.connect(), request("/?size=9000000")),
    "with bytes that are not encrypted": lambda server: babbling(server.connect()),
    "within a request that is not encrypted": lambda server: babbling(
        sent(server.connect(), request(body=b"x" * LIMIT + b"xx")[:-1])
    ),
}


def babbling(peer: ssl.SSLSocket | socket.socket) -> socket.socket:
    raw = socket.socket(fileno=peer.detach())
    return sent(raw, b"\x17\x03\x03\x00\x05hello" * 10)


@pytest.mark.parametrize("hang_up", [reset, socket.socket.close], ids=["reset", "closed"])
@pytest.mark.parametrize("begin", BREAKS.values(), ids=BREAKS)
def test_a_peer_that_hangs_up_is_no_error(
    server: Server, begin: Callable[[Server], socket.socket], hang_up: Callable[[Any], None]
) -> None:
    for _ in range(THREADS + 1):
        hang_up(begin(server))
    assert server.ask()["scheme"] == "https"
    assert unexpected(server) == []


def test_a_peer_that_does_not_take_its_answer_is_given_up(server: Server) -> None:
    with ExitStack() as peers:
        before = time.monotonic()
        for _ in range(THREADS):
            peer = peers.enter_context(closing(server.connect()))
            peer.sendall(request("/?size=50000000"))
            # From then on a thread tries to send the rest.
            assert received(peer, 1)
        assert server.ask()["scheme"] == "https"
        assert time.monotonic() - before > WRITE_TIME
        wait_until("it is told", lambda: len(server.told("did not read its response")) == THREADS)
