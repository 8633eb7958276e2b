"""Both servers listen on IPv4 and IPv6, unless an address says otherwise."""

import errno
import socket
from contextlib import closing
from pathlib import Path

import pytest

from hooks.server.listening import ListenError, listen
from tests.support.servers import plain, secure
from tests.support.servers.peers import answer_of
from tests.support.servers.times import SOON, wait_until

IPV4, IPV6 = "127.0.0.1", "::1"


def has_ipv6_loopback() -> bool:
    try:
        socket.create_server((IPV6, 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


needs_ipv6 = pytest.mark.skipif(not has_ipv6_loopback(), reason="no IPv6 loopback address")


def reached_at(host: str) -> set[str]:
    """Listen on a free port of ``host``, and return the loopback addresses that accept a connection."""
    reached = set()
    with listen(f"{host}:0") as listener:
        for address in (IPV4, IPV6):
            try:
                socket.create_connection((address, listener.getsockname()[1]), SOON).close()
            except OSError:
                continue
            reached.add(address)
    return reached


@needs_ipv6
@pytest.mark.parametrize(
    ("host", "reached"),
    [
        ("", {IPV4, IPV6}),
        ("[::]", {IPV4, IPV6}),
        ("0.0.0.0", {IPV4}),  # noqa: S104
        (IPV4, {IPV4}),
        ("localhost", {IPV4}),
        ("[::1]", {IPV6}),
    ],
)
def test_the_host_selects_the_address_families(host: str, reached: set[str]) -> None:
    assert reached_at(host) == reached


def test_a_machine_without_ipv6_listens_on_ipv4(monkeypatch: pytest.MonkeyPatch) -> None:
    class Ipv4Only(socket.socket):
        def __init__(self, family: int, kind: int, proto: int = 0) -> None:
            if family == socket.AF_INET6:
                raise OSError(errno.EAFNOSUPPORT, "Address family not supported by protocol")
            super().__init__(family, kind, proto)

    monkeypatch.setattr(socket, "socket", Ipv4Only)
    assert reached_at("") == {IPV4}
    with pytest.raises(ListenError, match=r"\[::\]:0: Address family not supported"):
        listen("[::]:0")


def test_a_port_in_use_is_reported_with_the_setting_to_change() -> None:
    with listen(f"{IPV4}:0") as taken:
        address = f":{taken.getsockname()[1]}"
        with pytest.raises(ListenError, match=f"{address}: Address already in use. Set NODEROTA"):
            listen(address)


@pytest.mark.long
@needs_ipv6
def test_the_hook_server_answers_on_both_families(tmp_path: Path) -> None:
    with plain.serving(tmp_path, host="") as server:
        for address in (IPV4, IPV6):
            with socket.create_connection((address, server.port), SOON) as peer:
                peer.sendall(plain.request())
                assert answer_of(peer)[0] == 200


@pytest.mark.long
@needs_ipv6
def test_the_webhook_serves_tls_and_plain_http_on_both_families(tmp_path: Path) -> None:
    with secure.serving(tmp_path, host="") as server:
        for address in (IPV4, IPV6):
            raw = socket.create_connection((address, server.secure), SOON)
            encrypted = secure.CLIENT.wrap_socket(raw, server_hostname=IPV4)
            for peer in (encrypted, socket.create_connection((address, server.plain), SOON)):
                with closing(peer):
                    peer.sendall(secure.request())
                    assert answer_of(peer)[0] == 200
        with server.connect_raw() as peer:
            peer.sendall(secure.request())
            wait_until("the IPv4 client is logged", lambda: server.told(f"from {IPV4}:"))
