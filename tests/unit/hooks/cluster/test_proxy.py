"""Reaches an API server through HTTP and SOCKS5 proxies on the loopback address, as kubectl does."""

import base64
import os
import select
import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import closing, suppress
from http.client import parse_headers
from http.server import HTTPServer
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer
from typing import override

import pytest
import trustme
from click.testing import CliRunner

from hooks.cluster.connection import connect
from hooks.cluster.credentials import find_access
from hooks.cluster.errors import NotConfigured, Unavailable
from noderotation.commands.main import group
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.api.version_server import Version

HOST = "127.0.0.1"
BEHIND_THE_PROXY = "api.invalid"
"""A name that only the proxy resolves."""
LOGIN = "jo%40corp:s3cret%2F%C3%A9"
DECODED_LOGIN = "jo@corp:s3cret/é"


class Tunnel(StreamRequestHandler):
    """Speaks SOCKS5 or HTTP CONNECT, and connects every client to the test's API server."""

    server: Network
    rbufsize = 0

    @override
    def handle(self) -> None:
        is_socks = self.rfile.read(1) == b"\x05"
        self.server.tunnels.append(self._socks() if is_socks else self._connect())
        with socket.create_connection((HOST, self.server.api_port)) as api, suppress(OSError):
            other = {self.connection: api, api: self.connection}
            while ready := select.select(list(other), [], [], 5)[0]:
                data = ready[0].recv(65536)
                if not data:
                    return
                other[ready[0]].sendall(data)

    def _field(self) -> bytes:
        return self.rfile.read(self.rfile.read(1)[0])

    def _socks(self) -> tuple[str, str]:
        login = ""
        offers_password = 2 in self._field()
        self.wfile.write(b"\x05\x02" if offers_password else b"\x05\x00")
        if offers_password:
            self.rfile.read(1)
            login = f"{self._field().decode()}:{self._field().decode()}"
            self.wfile.write(b"\x01\x00")
        is_name = self.rfile.read(4)[3] == 3
        host = self._field().decode() if is_name else socket.inet_ntoa(self.rfile.read(4))
        self.rfile.read(2)
        self.wfile.write(b"\x05\x00\x00\x01" + bytes(6))
        return host, login

    def _connect(self) -> tuple[str, str]:
        target = self.rfile.readline().split()[1].decode()
        authorization = parse_headers(self.rfile).get("Proxy-Authorization", "")
        self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
        login = base64.b64decode(authorization.removeprefix("Basic ")).decode()
        return target.rpartition(":")[0], login


class Network(ThreadingTCPServer):
    """A proxy in front of an API server. ``tunnels`` has the host and the login of each connection."""

    daemon_threads = True

    def __init__(self, folder: Path, api_port: int) -> None:
        super().__init__((HOST, 0), Tunnel)
        self.folder = folder
        self.api_port = api_port
        self.address = f"{HOST}:{self.server_address[1]}"
        self.tunnels: list[tuple[str, str]] = []

    def kubeconfig(self, host: str, proxy_url: object = "") -> str:
        cluster = {"certificate-authority": str(self.folder / "ca.crt"), "proxy-url": proxy_url}
        url = f"https://{host}:{self.api_port}"
        return kubeconfig(self.folder, url, {"token": "t"}, cluster=cluster)

    def version(self, host: str, proxy_url: str = "") -> object:
        with closing(connect(find_access(self.kubeconfig(host, proxy_url)))) as connection:
            return connection.get("/version")["major"]


@pytest.fixture
def network(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Network]:
    for name in list(os.environ):
        if name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)
    ca = trustme.CA()
    ca.cert_pem.write_to_path(tmp_path / "ca.crt")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    ca.issue_cert(HOST, BEHIND_THE_PROXY).configure_cert(context)
    with HTTPServer((HOST, 0), Version) as api, Network(tmp_path, api.server_port) as proxy:
        api.socket = context.wrap_socket(api.socket, server_side=True)
        for server in (api, proxy):
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield proxy
        api.shutdown()
        proxy.shutdown()


@pytest.mark.parametrize("scheme", ["http", "socks5", "socks5h", "SOCKS5"])
@pytest.mark.parametrize(("login", "received"), [("", ""), (f"{LOGIN}@", DECODED_LOGIN)])
def test_the_proxy_resolves_the_name_and_gets_the_login(
    network: Network, scheme: str, login: str, received: str
) -> None:
    assert network.version(BEHIND_THE_PROXY, f"{scheme}://{login}{network.address}") == "1"
    assert network.tunnels == [(BEHIND_THE_PROXY, received)]


@pytest.mark.parametrize("scheme", ["http", "socks5"])
def test_the_certificate_is_verified_through_a_proxy(network: Network, scheme: str) -> None:
    with pytest.raises(Unavailable, match="mismatch"):
        network.version("other.invalid", f"{scheme}://{network.address}")


@pytest.mark.parametrize(
    ("name", "value"), [("NO_PROXY", "*"), ("no_proxy", HOST), ("HTTPS_PROXY", "ftp://[")]
)
def test_the_kubeconfig_wins_over_the_environment(
    network: Network, monkeypatch: pytest.MonkeyPatch, name: str, value: str
) -> None:
    monkeypatch.setenv(name, value)
    assert network.version(HOST, f"http://{network.address}") == "1"
    assert network.tunnels == [(HOST, "")]


@pytest.mark.parametrize("prefix", ["http://", "socks5://", ""])
def test_the_environment_names_the_proxy(
    network: Network, monkeypatch: pytest.MonkeyPatch, prefix: str
) -> None:
    monkeypatch.setenv("HTTPS_PROXY", f"{prefix}{LOGIN}@{network.address}")
    assert network.version(BEHIND_THE_PROXY) == "1"
    assert network.tunnels == [(BEHIND_THE_PROXY, DECODED_LOGIN)]


def test_no_proxy_exempts_a_host_even_from_an_invalid_proxy_of_the_environment(
    network: Network, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HTTPS_PROXY", f"ftp://jo:s3cret@{HOST}")
    with pytest.raises(NotConfigured, match=f"'ftp://{HOST}' in \\$HTTPS_PROXY"):
        find_access(network.kubeconfig(BEHIND_THE_PROXY))
    monkeypatch.setenv("NO_PROXY", ".invalid")
    assert find_access(network.kubeconfig(BEHIND_THE_PROXY)).configuration.proxy is None


@pytest.mark.parametrize(
    "proxy_url",
    [
        f"ftp://jo:s3cret@{HOST}:1",
        f"socks4://jo:s3cret@{HOST}:1",
        f"jo:s3cret@{HOST}:1",
        "http://jo:s3cret@",
        "http://jo:s3cret@[::1",
        f"http://jo:s3cret@{HOST}:port",
        f"socks5://jo:s3cret@{HOST}:99999",
        f"http://jo:s3cret/@{HOST}:1",
        f"http://{HOST}:1#s3cret@{HOST}:1",
        "http://jo:s3cret@two words:1",
        3128,
        {"password": "s3cret"},
    ],
)
def test_a_command_explains_an_invalid_proxy_without_its_password(
    network: Network, proxy_url: object
) -> None:
    path = network.kubeconfig(HOST, proxy_url)
    done = CliRunner().invoke(group, ["status", f"--kubeconfig={path}"], catch_exceptions=False)
    printed = " ".join(done.output.split())
    assert done.exit_code != 0
    assert "in the kubeconfig's `proxy-url`" in printed
    assert "socks5://HOST:PORT" in printed
    assert "s3cret" not in printed


@pytest.mark.parametrize("scheme", ["http", "https", "socks5"])
def test_a_proxy_that_is_down_is_named_without_its_password(network: Network, scheme: str) -> None:
    with socket.socket() as not_listening:
        not_listening.bind((HOST, 0))
        address = f"{HOST}:{not_listening.getsockname()[1]}"
        with pytest.raises(Unavailable, match=f"through the proxy {scheme}://{address}: ") as error:
            network.version(HOST, f"{scheme}://{LOGIN}@{address}")
    assert "s3cret" not in str(error.value)
    assert "refused" in str(error.value)
