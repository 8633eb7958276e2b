"""Certificates that change, and one that ends, while the server runs."""

import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
import trustme

from tests.support.servers.peers import answer_of
from tests.support.servers.secure import (
    AUTHORITY,
    CLIENT,
    NEW,
    OLD,
    Server,
    put,
    request,
    serving,
    unexpected,
)
from tests.support.servers.times import wait_until
from tests.support.servers.tls_files import Pair, client, issued

pytestmark = pytest.mark.long


def test_new_connections_see_new_certificates_and_old_ones_go_on(tmp_path: Path) -> None:
    with serving(tmp_path) as server, closing(server.connect()) as kept:
        for pair in (NEW, OLD, NEW):
            put(server.volume, pair)
            assert server.shows() == pair.der
            kept.sendall(request())
            assert answer_of(kept)[0] == 200
        put(server.volume, Pair(OLD.cert, NEW.key))
        assert [server.shows() for _ in range(3)] == [NEW.der] * 3
        put(server.volume, OLD)
        assert server.shows() == OLD.der
    told = [line["level"] for line in server.lines() if "certificate" in line["event"]]
    assert told == ["info", "info", "info", "warning", "info"]


@pytest.mark.parametrize(
    ("days", "level", "word"), [(3, "warning", "expires"), (-1, "error", "expired")]
)
def test_a_certificate_that_ends_is_served_and_told_once(
    tmp_path: Path, days: int, level: str, word: str
) -> None:
    end = (datetime.now(UTC) + timedelta(days=days)).replace(microsecond=0)
    ending = issued(AUTHORITY, end)
    with serving(tmp_path, pair=ending) as server:
        for _ in range(3):
            if word == "expires":
                assert server.shows() == ending.der
            wait_until("it is told", lambda: server.told("The TLS certificate in"))
            time.sleep(0.5)
        told = [line for line in server.lines() if "The TLS certificate in" in line["event"]]
    assert [(line["level"], line["event"].partition(". Renew")[0]) for line in told] == [
        (
            level,
            f"The TLS certificate in {tmp_path}/tls/tls.crt {word} at {end:%Y-%m-%dT%H:%M:%SZ}",
        )
    ]


def refusal_of(server: Server, context: ssl.SSLContext) -> str:
    """What a client is told that isn't let in, which TLS 1.3 does after the handshake."""
    try:
        with closing(server.connect(context)) as peer:
            peer.sendall(request())
            peer.recv(1)
    except ssl.SSLError as error:
        return str(error.reason)
    return "nothing"


def test_clients_show_a_certificate_of_the_authorities_of_that_day(tmp_path: Path) -> None:
    other = trustme.CA()
    mine = client(AUTHORITY, AUTHORITY.issue_cert("me"))
    theirs = client(AUTHORITY, other.issue_cert("they"))
    with (
        serving(tmp_path, client_ca=AUTHORITY.cert_pem.bytes()) as server,
        closing(server.connect(mine)) as kept,
    ):
        assert refusal_of(server, CLIENT) == "TLSV13_ALERT_CERTIFICATE_REQUIRED"
        assert refusal_of(server, theirs) == "TLSV1_ALERT_UNKNOWN_CA"
        put(server.volume, OLD, other.cert_pem.bytes())
        assert refusal_of(server, mine) == "TLSV1_ALERT_UNKNOWN_CA"
        assert server.shows(theirs) == OLD.der
        put(server.volume, OLD)
        assert server.shows(theirs) == OLD.der
        kept.sendall(request())
        assert answer_of(kept)[1]["before"] == 0
        with closing(server.connect_plain()) as peer:
            peer.sendall(request())
            assert answer_of(peer)[1]["scheme"] == "http"
    assert len(server.told("NODEROTATION_CLIENT_CA_FILE")) == 1
    assert unexpected(server) == []


@pytest.mark.slow
def test_connections_and_swaps_leave_nothing_behind(tmp_path: Path) -> None:
    with serving(tmp_path) as server, ThreadPoolExecutor(4) as peers:

        def busy(rounds: int) -> Any:
            for number in range(rounds):
                put(server.volume, (OLD, NEW)[number % 2])
                list(peers.map(server.ask, ["/"] * 100))
            answers = []

            def is_idle() -> bool:
                answers.append(server.ask())
                return bool(answers[-1]["files"] <= idle + 2)

            wait_until("it has closed all those connections", is_idle)
            assert answers[0]["before"] - before == 100 * rounds
            return answers[-1]

        first = server.ask()
        idle, before = first["files"], first["before"] + 1
        some = busy(2)
        before = some["before"] + 1
        more = busy(4)
    assert more["memory"] < some["memory"] * 1.05
