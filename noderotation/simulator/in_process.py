"""Connects the real hook applications and the simulated cluster by function calls, without a socket."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from io import BytesIO
from pathlib import Path
from typing import Final, override
from urllib.parse import parse_qsl, unquote, urljoin, urlsplit

import urllib3
from werkzeug.test import create_environ, run_wsgi_app

from hooks import names
from hooks.app.routes import WsgiApp
from hooks.cluster import transport
from hooks.cluster.connection import Connection
from hooks.settings import Only, Settings, read_settings
from noderotation.simulator.cluster.httpapi.httpserver import Answer, Request
from noderotation.simulator.cluster.httpapi.server import ApiServer
from noderotation.simulator.cluster.metacontroller.webhook import HttpTransport, Reply

WEBHOOK_PATH: Final = f"{names.ADMISSION_EVICTION}/simulated"
"""The path of the simulated webhook. Its last part is the token."""


@dataclass(frozen=True, slots=True)
class _Connection(Connection):
    respond: Callable[[transport.Request], transport.Response] = field(kw_only=True)

    @override
    def _send(self, request: transport.Request, *, repeated: bool = False) -> transport.Response:
        return self.respond(request)


def connect_to(respond: Callable[[transport.Request], transport.Response]) -> Connection:
    """Return a connection whose requests ``respond`` answers. Its deadline has no effect."""
    return _Connection("", urllib3.PoolManager(), lambda: None, respond=respond)


def response_of(server: ApiServer, request: transport.Request) -> transport.Response:
    """Return the server's response to a request that is not a watch."""
    url, kind = urlsplit(request.url), request.headers.get("Content-Type", "")
    query = dict(parse_qsl(url.query, keep_blank_values=True))
    body, accept = request.payload or b"", request.headers.get("Accept", "")
    answer = server.respond(
        Request(request.method, unquote(url.path), query, kind, body, accept=accept)
    )
    if not isinstance(answer, Answer):
        raise TypeError("a watch needs a socket")
    headers = {"Content-Type": answer.content_type, **answer.headers}
    return transport.Response(answer.status, headers, answer.body)


class DirectTransport(HttpTransport):
    """Calls an application where :class:`HttpTransport` would send a request to ``url``."""

    def __init__(self, app: WsgiApp, url: str, timeout: float, authorization: str) -> None:
        """Send ``authorization`` with each call. The call cannot time out."""
        super().__init__(url, timeout, authorization)
        self._app = app
        # The webhook answers only over TLS, and werkzeug takes the scheme only from `base_url`.
        self._environ = create_environ(url, urljoin(url, "/"), method="POST", headers=self._headers)

    @override
    def _exchange(self, body: bytes) -> Reply:
        environ = self._environ | {"wsgi.input": BytesIO(body), "CONTENT_LENGTH": str(len(body))}
        pieces, status, _ = run_wsgi_app(self._app, environ, buffered=True)
        return Reply(int(status.partition(" ")[0]), b"".join(pieces))


def hook_settings(folder: Path, token: str, given: Mapping[str, str]) -> Settings:
    """Return the settings of a hook server that expects ``token``, which is written into ``folder``."""
    (file := folder / "hook-token").write_text(token, encoding="ascii")
    own = {"NODEROTATION_TOKEN_FILE": str(file), "NODEROTATION_NAMESPACE": names.NAMESPACE}
    return read_settings({**own, **given})


def webhook_settings(folder: Path, given: Mapping[str, str]) -> Settings:
    """Return the settings of a webhook at :data:`WEBHOOK_PATH`. It has no certificate, and needs none."""
    (file := folder / "webhook-token").write_text(WEBHOOK_PATH.rpartition("/")[2], encoding="ascii")
    files = {f"NODEROTATION_{each}_FILE": str(file) for each in ("TOKEN", "TLS_CERT", "TLS_KEY")}
    return read_settings({**files, **given}, Only.EVICTION)
