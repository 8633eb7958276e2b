"""Peers that trickle, hold on to much or do nothing: nobody else waits for them."""

import socket
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from select import select

import pytest

from hooks.server.limits import MAX_WAITING_ON_MAIN_ADDRESS, MAX_WAITING_ON_OTHER_ADDRESSES
from hooks.server.process import BUFFER_LIMIT_BOUNDS, MAX_CONNECTIONS
from tests.support.servers.peers import answer_of, trickle
from tests.support.servers.secure import (
    HANDSHAKE_TIME,
    LIMIT,
    THREADS,
    Server,
    assert_all_is_answered,
    hello,
    kept,
    request,
    sent,
    serving,
    unexpected,
)
from tests.support.servers.times import PATIENT, SOON, Gate, wait_until

pytestmark = pytest.mark.long

TRICKLES = (
    (b"", b""),
    (b"", hello()),
    (hello(), b""),
    (hello(), b"\x14\x03\x03\x00\x01"),
)
"""What is sent of a handshake at once, and what byte by byte after it."""


def trickling(server: Server) -> list[tuple[Callable[[], socket.socket], bytes, bytes]]:
    kinds = [
        *((server.connect_raw, *kind) for kind in TRICKLES),
        (server.connect, request()[:-1], b""),
        (server.connect, request(body=b"x" * 600)[:-599], b"x" * 599),
    ]
    return kinds * (4 * THREADS)


def test_peers_that_trickle_cost_nobody_anything(server: Server) -> None:
    many = trickling(server)
    begin, end = threading.Barrier(len(many) + 1), threading.Event()
    number = server.ask()["before"]
    with ThreadPoolExecutor(len(many)) as peers:
        running = [peers.submit(trickle, *kind, begin, end) for kind in many]
        begin.wait(SOON)
        assert [server.ask()["scheme"] for _ in range(10)] == ["https"] * 10
        assert [peer.done() for peer in running] == [False] * len(many)
        end.set()
    assert server.ask()["before"] == number + 11


def test_peers_that_trickle_are_cut_off(tmp_path: Path) -> None:
    with serving(tmp_path) as server:
        many = trickling(server)
        begin, never = threading.Barrier(len(many)), threading.Event()
        with ThreadPoolExecutor(len(many)) as peers:
            running = [peers.submit(trickle, *kind, begin, never) for kind in many]
            took = [peer.result() for peer in running]
        assert server.ask()["before"] == 0
        assert unexpected(server) == []
    assert min(took) >= HANDSHAKE_TIME - 0.1


def test_any_number_of_handshakes_that_never_end_keeps_nobody_out(server: Server) -> None:
    with ExitStack() as peers:
        for _ in range(MAX_CONNECTIONS + THREADS + 50):
            peers.enter_context(closing(sent(server.connect_raw(), hello()[:50])))
        assert server.ask()["scheme"] == "https"
        with closing(server.connect_plain()) as peer:
            peer.sendall(request())
            assert answer_of(peer)[0] == 200


HALF = b"POST / HTTP/1.1\r\nHost: x\r\n"
UNFINISHED = {
    "more than is taken": HALF + b"Content-Length: %d\r\n\r\n" % (LIMIT + 1),
    "a length that the loop does not read": HALF
    + b"Content-Length: 0000000000000000000009\r\n\r\n",
    "a chunk of more than is taken": HALF + b"Transfer-Encoding: chunked\r\n\r\nFFFFFF\r\n",
    "a chunk that the loop does not read": HALF
    + b"Transfer-Encoding: chunked\r\n\r\n00000000000000000009\r\n",
    "no request line": b"\r\n\r\n",
}


@pytest.mark.parametrize("data", UNFINISHED.values(), ids=UNFINISHED)
def test_no_thread_waits_for_the_rest_of_a_request(server: Server, data: bytes) -> None:
    with ExitStack() as peers:
        for connect in (server.connect, server.connect_plain):
            for _ in range(2 * THREADS):
                peers.enter_context(closing(sent(connect(), data)))
        time.sleep(0.2)
        assert_all_is_answered(server)
    assert unexpected(server) == []


def test_a_chunk_of_more_than_is_taken_is_told_so(server: Server) -> None:
    with closing(server.connect()) as peer:
        peer.sendall(UNFINISHED["a chunk of more than is taken"])
        status, answer = answer_of(peer)
    assert (status, answer["error"]["code"]) == (413, "BodyTooLarge")


def test_when_too_much_is_held_the_largest_goes_and_all_others_are_served(server: Server) -> None:
    number = server.ask()["before"]
    with ExitStack() as peers:
        largest = [
            peers.enter_context(closing(sent(server.connect(), request(body=b"x" * LIMIT)[:-1])))
            for _ in range(BUFFER_LIMIT_BOUNDS[0] // LIMIT + 5)
        ]
        halves = [
            peers.enter_context(closing(sent(server.connect(), HALF))) for _ in range(4 * THREADS)
        ]
        assert_all_is_answered(server)
        for peer in halves:
            peer.sendall(b"Content-Length: 0\r\n\r\n")
            assert answer_of(peer)[0] == 200
        ended: set[socket.socket] = set()

        def is_told_of_each() -> bool:
            ended.update(peer for peer in largest if peer not in ended and has_ended(peer))
            told = server.told("Dropped the largest incomplete request")
            return 5 <= len(ended) == len(told)

        wait_until("the largest are cut off", is_told_of_each)
    assert len(ended) <= 10
    assert server.ask()["before"] == number + 3 + 4 * THREADS


def has_ended(peer: socket.socket) -> bool:
    peer.settimeout(0.01)
    try:
        return peer.recv(1) == b""
    except TimeoutError:
        return False
    except ConnectionError:
        return True


def test_when_too_much_waits_for_a_thread_only_what_is_little_joins_it(
    server: Server, tmp_path: Path
) -> None:
    more, gate = 5, Gate(tmp_path / "gate")
    with ExitStack() as peers:
        for _ in range(THREADS):
            target = f"/?gate={gate.path}"
            peers.enter_context(closing(sent(server.connect(), request(target))))
        gate.wait_for(THREADS)
        large = [
            peers.enter_context(closing(sent(server.connect(), request(body=b"x" * LIMIT))))
            for _ in range(BUFFER_LIMIT_BOUNDS[0] // LIMIT + more)
        ]
        little = peers.enter_context(closing(sent(server.connect(), request())))
        # While no thread is free only a refusal comes.
        wait_until("the last are refused", lambda: len(select(large, [], [], 0)[0]) >= more)
        gate.open()
        assert answer_of(little)[0] == 200
        answers = [answer_of(peer) for peer in large]
    refused = [answer for answer in answers if answer[0] != 200]
    assert refused == [
        (
            503,
            {
                "error": {
                    "code": "Busy",
                    "field": "",
                    "message": "The server has too many queued requests. Retry later.",
                }
            },
        )
    ] * len(refused)
    assert more <= len(refused) <= 2 * more


FILLS: dict[str, Callable[[socket.socket], socket.socket]] = {
    "kept": kept,
    "silent": lambda peer: peer,
    "with half a head": lambda peer: sent(peer, HALF),
}


@pytest.mark.slow
@pytest.mark.parametrize("fill", FILLS.values(), ids=FILLS)
def test_peers_that_do_nothing_keep_nobody_out(
    tmp_path: Path, fill: Callable[[socket.socket], socket.socket]
) -> None:
    with serving(tmp_path, *PATIENT) as server, ExitStack() as peers:
        first = peers.enter_context(closing(kept(server.connect())))
        for _ in range(MAX_CONNECTIONS + THREADS + 30):
            peers.enter_context(closing(fill(server.connect())))
        assert_all_is_answered(server)
        assert first.recv(1) == b""
        assert (
            server.ask()["files"]
            < MAX_WAITING_ON_MAIN_ADDRESS + MAX_WAITING_ON_OTHER_ADDRESSES + 50
        )
        assert unexpected(server) == []


@pytest.mark.slow
def test_those_of_the_plain_port_take_room_of_each_other_only(tmp_path: Path) -> None:
    with serving(tmp_path, *PATIENT) as server, ExitStack() as peers:
        secure = peers.enter_context(closing(kept(server.connect())))
        first = peers.enter_context(closing(kept(server.connect_plain())))
        for _ in range(MAX_WAITING_ON_OTHER_ADDRESSES + 30):
            peer = peers.enter_context(closing(server.connect_plain()))
            answer_of(sent(peer, b"hello\r\n\r\n"))
        assert first.recv(1) == b""
        assert_all_is_answered(server)
        kept(secure)
        assert unexpected(server) == []
