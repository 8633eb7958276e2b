"""An HTTP server on loopback that records its requests: a receiver, a scrape target or a faulty proxy."""

import json
import ssl
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Self, override


@dataclass(frozen=True)
class Received:
    path: str
    headers: Message
    body: bytes


class Loopback:
    """Responds with ``status``, ``headers`` and ``body``. With ``hangs``, it never responds."""

    def __init__(
        self,
        body: bytes | Callable[[], bytes] = b"ok",
        status: int | Callable[[], int] = 200,
        *,
        headers: dict[str, str] | None = None,
        hangs: bool = False,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        self.received: list[Received] = []
        self._closed = threading.Event()
        owner = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                owner.received.append(Received(self.path, self.headers, sent))
                if hangs:
                    owner._closed.wait()
                    return
                content = body() if callable(body) else body
                self.send_response(status() if callable(status) else status)
                for name, value in {"Content-Length": len(content), **(headers or {})}.items():
                    self.send_header(name, str(value))
                with suppress(ConnectionError):
                    self.end_headers()
                    self.wfile.write(content)

            def do_POST(self) -> None:
                self.do_GET()

            @override
            def log_message(self, format: str, *args: object) -> None:
                """Keep quiet."""

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if tls is not None:
            self._server.socket = tls.wrap_socket(self._server.socket, server_side=True)
        self.address = f"127.0.0.1:{self._server.server_port}"
        self.url = f"{'https' if tls else 'http'}://{self.address}"

    def __enter__(self) -> Self:
        threading.Thread(target=self._server.serve_forever, args=[0.01], daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._closed.set()
        self._server.shutdown()
        self._server.server_close()

    @property
    def messages(self) -> list[dict[str, str]]:
        """The notifications that came through Apprise's ``json://``."""
        return [json.loads(each.body) for each in self.received]
