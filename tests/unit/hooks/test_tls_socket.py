"""A broken TLS connection leaves the other connections of its thread alone.

Without ``IsolatedSocket``, a write and a shutdown break them with OpenSSL 3.6, but not with OpenSSL 3.0.
"""

import socket
import ssl
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest
import urllib3

from hooks.cluster.tls import verify_like_kubectl
from hooks.server.certificates import CertificateFiles
from tests.support.servers.secure import AUTHORITY, CLIENT, hello
from tests.support.servers.tls_files import HOST


@pytest.fixture
def context(tmp_path: Path) -> ssl.SSLContext:
    pem = tmp_path / "server.pem"
    AUTHORITY.issue_cert(HOST).private_key_and_cert_chain_pem.write_to_path(pem)
    return CertificateFiles(pem, pem, None).load()


@contextmanager
def connection(context: ssl.SSLContext) -> Iterator[tuple[ssl.SSLSocket, ssl.SSLSocket]]:
    near, far = socket.socketpair()
    with ThreadPoolExecutor(1) as thread:
        connecting = thread.submit(CLIENT.wrap_socket, far, server_hostname=HOST)
        with context.wrap_socket(near, server_side=True) as ours, connecting.result() as peer:
            yield ours, peer


def assert_works(ours: ssl.SSLSocket, peer: ssl.SSLSocket) -> None:
    ours.settimeout(0)
    with pytest.raises(ssl.SSLWantReadError):
        ours.recv(1)
    peer.sendall(b"x")
    assert ours.recv(1) == b"x"


USES: dict[str, Callable[[ssl.SSLSocket], object]] = {
    "a response": lambda ours: ours.sendall(b"x"),
    "a shutdown": lambda ours: ours.unwrap(),
    "an alert about a bad record": lambda ours: ours.recv(1),
}


@pytest.mark.parametrize("use", USES.values(), ids=USES)
def test_a_failed_write(context: ssl.SSLContext, use: Callable[[ssl.SSLSocket], object]) -> None:
    with connection(context) as healthy, connection(context) as (ours, peer):
        socket.socket.sendall(peer, b"\x17\x03\x03\x00\x05hello")
        peer.close()
        with pytest.raises((ConnectionError, ssl.SSLError)):
            use(ours)
        assert_works(*healthy)


def test_a_failed_handshake(context: ssl.SSLContext) -> None:
    near, far = socket.socketpair()
    with (
        connection(context) as healthy,
        context.wrap_socket(near, server_side=True, do_handshake_on_connect=False) as ours,
    ):
        with far:
            far.sendall(hello())
        with pytest.raises((ConnectionError, ssl.SSLError)):
            ours.do_handshake()
        assert_works(*healthy)


def test_a_failed_request_to_the_api_server(context: ssl.SSLContext) -> None:
    def hang_up() -> None:
        context.wrap_socket(listener.accept()[0], server_side=True).close()

    with (
        connection(context) as healthy,
        socket.create_server((HOST, 0)) as listener,
        ThreadPoolExecutor(1) as server,
        urllib3.PoolManager(ca_cert_data=AUTHORITY.cert_pem.bytes().decode()) as http,
    ):
        verify_like_kubectl(http)
        server.submit(hang_up)
        url = f"https://{HOST}:{listener.getsockname()[1]}"
        with pytest.raises(urllib3.exceptions.HTTPError):
            http.request("PUT", url, body=bytes(20_000_000), retries=False)
        assert_works(*healthy)
