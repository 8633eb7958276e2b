"""What is spoken at each port, in which version, and who is refused."""

import socket
import ssl
import time
from collections.abc import Callable
from contextlib import closing
from typing import Any

import pytest
import trustme

from tests.support.servers.peers import answer_of, received
from tests.support.servers.secure import AUTHORITY, CLIENT, LIMIT, Server, request
from tests.support.servers.times import wait_until
from tests.support.servers.tls_files import HOST, client


@pytest.mark.long
def test_only_the_first_port_is_https_whatever_a_peer_says(server: Server) -> None:
    claims = b"X-Forwarded-Proto: %b\r\nX-Forwarded-Ssl: %b\r\n"
    schemes = []
    for connect, claim in (
        (server.connect, claims % (b"http", b"off")),
        (server.connect_plain, claims % (b"https", b"on")),
        (server.connect_plain, claims % (b"https", b"off")),
    ):
        with closing(connect()) as peer:
            peer.sendall(request(extra=claim))
            schemes.append(answer_of(peer)[1]["scheme"])
    assert schemes == ["https", "http", "http"]


def test_a_connection_serves_one_request_after_the_other(server: Server) -> None:
    with closing(server.connect()) as peer:
        for length in (0, 2, 20_000, LIMIT):
            peer.sendall(request(body=b"x" * length))
            assert answer_of(peer)[1]["length"] == length


def test_two_requests_may_come_at_once(server: Server) -> None:
    with closing(server.connect()) as peer:
        peer.sendall(request(body=b"x" * 40_000) + request(body=b"y"))
        answers = [answer_of(peer), answer_of(peer)]
    assert [(status, body["length"]) for status, body in answers] == [(200, 40_000), (200, 1)]


def test_a_request_may_come_in_pieces(server: Server) -> None:
    with closing(server.connect()) as peer:
        peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in request(body=b"{}"):
            peer.sendall(bytes([byte]))
        assert answer_of(peer)[1]["length"] == 2


def test_a_record_may_come_in_pieces(server: Server) -> None:
    to_us, to_server = ssl.MemoryBIO(), ssl.MemoryBIO()
    with closing(server.connect_raw()) as raw:
        peer = CLIENT.wrap_bio(to_us, to_server, server_hostname=HOST)

        def talk(step: Callable[[], Any]) -> Any:
            while True:
                try:
                    return step()
                except ssl.SSLWantReadError:
                    raw.sendall(to_server.read())
                    to_us.write(received(raw))

        talk(peer.do_handshake)
        peer.write(request(body=b"{}"))
        record = to_server.read()
        for piece in (record[:-50], record[-50:-10], record[-10:]):
            raw.sendall(piece)
            time.sleep(0.2)
        answer = talk(lambda: peer.read(65536))
    assert answer.startswith(b"HTTP/1.1 200 OK\r\n")


def test_the_end_of_a_connection_is_said_in_the_words_of_tls(server: Server) -> None:
    raw = server.connect_raw()
    with closing(CLIENT.wrap_socket(raw, server_hostname=HOST, suppress_ragged_eofs=False)) as peer:
        peer.sendall(request(extra=b"Connection: close\r\n"))
        assert answer_of(peer)[0] == 200
        # Without those words this is an SSLEOFError.
        assert peer.recv(1) == b""


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_tls_of_today_is_spoken(server: Server, version: ssl.TLSVersion) -> None:
    context = client(AUTHORITY)
    context.minimum_version = context.maximum_version = version
    with closing(server.connect(context)) as peer:
        assert peer.version() == version.name.replace("_", ".")
        peer.sendall(request())
        assert answer_of(peer)[0] == 200


def test_older_tls_is_refused(server: Server) -> None:
    context = client(AUTHORITY)
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    with pytest.warns(DeprecationWarning, match="TLSv1 is deprecated"):
        context.minimum_version = ssl.TLSVersion.TLSv1
    with pytest.warns(DeprecationWarning, match="TLSv1_1 is deprecated"):
        context.maximum_version = ssl.TLSVersion.TLSv1_1
    with pytest.raises(ssl.SSLError, match="ALERT_PROTOCOL_VERSION"):
        server.connect(context)


@pytest.mark.parametrize(
    ("offered", "chosen"),
    [(["h2", "http/1.1"], "http/1.1"), (["http/1.1"], "http/1.1"), (["h2"], None), ([], None)],
)
def test_http_1_is_chosen_of_what_a_client_offers(
    server: Server, offered: list[str], chosen: str | None
) -> None:
    context = client(AUTHORITY)
    context.set_alpn_protocols(offered)
    with closing(server.connect(context)) as peer:
        assert peer.selected_alpn_protocol() == chosen
        peer.sendall(request())
        assert answer_of(peer)[0] == 200


def test_no_address_is_said_to_speak_http(server: Server) -> None:
    (told,) = server.told("Listening at")
    assert told.startswith(f"Listening at: {HOST}:{server.secure},{HOST}:{server.plain} (")


def test_plain_http_is_told_so_at_once(server: Server) -> None:
    with closing(server.connect_raw()) as peer:
        peer.sendall(request("/admission/eviction", b"x" * 100_000))
        assert answer_of(peer) == (
            400,
            {
                "error": {
                    "code": "BadRequest",
                    "field": "",
                    "message": "This port accepts only HTTPS requests.",
                }
            },
        )
        assert peer.recv(1) == b""


def test_a_client_that_does_not_trust_us_is_told_in_one_line(server: Server) -> None:
    with pytest.raises(ssl.SSLCertVerificationError):
        server.connect(client(trustme.CA()))
    wait_until("it is told", lambda: server.told("unknown ca"))
    assert server.told("unknown ca")[0] == (
        f"Refused a TLS connection from {HOST}: [SSL: TLSV1_ALERT_UNKNOWN_CA] tlsv1 alert unknown ca"
    )
