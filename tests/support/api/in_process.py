"""Connects the product's API client to an embedded API server in the same process, without a socket."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final, override
from urllib.parse import parse_qsl, unquote, urlsplit

import urllib3

from hooks.cluster import transport
from hooks.cluster.connection import Connection
from noderotation.simulator.cluster.httpapi.httpserver import Answer, Request
from noderotation.simulator.cluster.httpapi.server import ApiServer

UNUSED_POOL: Final = urllib3.PoolManager()


@dataclass(frozen=True, slots=True)
class _Connection(Connection):
    respond: Callable[[transport.Request], transport.Response] = field(kw_only=True)

    @override
    def _send(self, request: transport.Request, *, repeated: bool = False) -> transport.Response:
        return self.respond(request)


def connect_to(respond: Callable[[transport.Request], transport.Response]) -> Connection:
    """Return a connection whose requests ``respond`` answers. Its deadline has no effect."""
    return _Connection("", UNUSED_POOL, lambda: None, respond=respond)


def response_of(server: ApiServer, request: transport.Request) -> transport.Response:
    """Return the server's response to a request that is not a watch."""
    url, kind = urlsplit(request.url), request.headers.get("Content-Type", "")
    query = dict(parse_qsl(url.query, keep_blank_values=True))
    body, accept = request.payload or b"", request.headers.get("Accept", "")
    answer = server.respond(
        Request(request.method, unquote(url.path), query, kind, body, accept=accept)
    )
    assert isinstance(answer, Answer)
    headers = {"Content-Type": answer.content_type, **answer.headers}
    return transport.Response(answer.status, headers, answer.body)
