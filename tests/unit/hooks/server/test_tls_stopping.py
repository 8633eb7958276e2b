"""How a server that speaks TLS stops."""

import signal
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.servers.peers import answer_of
from tests.support.servers.secure import CLIENT, THREADS, request, serving, unexpected
from tests.support.servers.times import PATIENT, SOON, Gate, wait_until
from tests.support.servers.tls_files import HOST

pytestmark = pytest.mark.long

BUT_AT_ITS_END = tuple(name for name in PATIENT if name != "LINGER")


def test_when_it_stops_requests_that_have_arrived_are_answered(tmp_path: Path) -> None:
    gate = Gate(tmp_path / "gate")
    with (
        serving(tmp_path, *BUT_AT_ITS_END) as server,
        ThreadPoolExecutor(THREADS) as peers,
        closing(server.connect()) as queued,
        closing(server.connect()),
        closing(server.connect_raw()),
    ):
        started = [peers.submit(server.ask, f"/?gate={gate.path}") for _ in range(THREADS)]
        gate.wait_for(THREADS)
        queued.sendall(request())
        server.process.send_signal(signal.SIGTERM)
        wait_until("it takes no connections any more", server.refuses)
        gate.open()
        assert [answer.result()["scheme"] for answer in started] == ["https"] * THREADS
        assert answer_of(queued)[0] == 200
        assert server.process.wait(SOON) == 0
    assert unexpected(server) == []


def test_when_it_stops_those_that_say_nothing_are_soon_let_go(tmp_path: Path) -> None:
    with (
        serving(tmp_path, *BUT_AT_ITS_END) as server,
        closing(server.connect()),
        closing(server.connect_raw()),
    ):
        server.process.send_signal(signal.SIGTERM)
        assert server.process.wait(SOON) == 0


def test_a_connection_that_waited_when_it_stopped_is_served(tmp_path: Path) -> None:
    with serving(tmp_path, *PATIENT) as server, ThreadPoolExecutor(8) as peers:
        waiting = [server.connect_raw() for _ in range(8)]
        server.process.send_signal(signal.SIGTERM)
        answers = list(peers.map(encrypted_answer, waiting))
    assert answers == [200] * 8


def encrypted_answer(raw: socket.socket) -> int:
    with closing(CLIENT.wrap_socket(raw, server_hostname=HOST)) as peer:
        peer.sendall(request())
        return answer_of(peer)[0]
