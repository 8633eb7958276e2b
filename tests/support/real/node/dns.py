"""A DNS server that gives Pods the addresses of Services, as in ``NAME.NAMESPACE.svc``."""

import socket
import socketserver
import struct
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import override

from tests.support.real.e2e.api import Api
from tests.support.real.node import layout

HEADER_BYTES = 12
IPV4_QUESTION = b"\0\1\0\1"
FOUND, NO_SUCH_NAME = 0x8580, 0x8583


def _response(query: bytes, api: Api) -> bytes:
    labels = []
    at = HEADER_BYTES
    while length := query[at]:
        labels.append(query[at + 1 : at + 1 + length].decode())
        at += 1 + length
    question = query[HEADER_BYTES : at + 1 + len(IPV4_QUESTION)]
    service = api.find_one("Service", *labels[:2]) if labels[2:] == ["svc"] else None
    answer = b""
    if service and question.endswith(IPV4_QUESTION):
        address = socket.inet_aton(service["spec"]["clusterIP"])
        answer = question + struct.pack("!IH", 0, len(address)) + address
    header = struct.pack("!5H", FOUND if service else NO_SUCH_NAME, 1, bool(answer), 0, 0)
    return query[:2] + header + question + answer


@contextmanager
def serving_names(api: Api) -> Iterator[None]:
    """Answer queries on the bridge's address until the end of ``with``."""

    class Handler(socketserver.BaseRequestHandler):
        @override
        def handle(self) -> None:
            query, connection = self.request
            connection.sendto(_response(query, api), self.client_address)

    with socketserver.UDPServer((layout.ADDRESS, 53), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
