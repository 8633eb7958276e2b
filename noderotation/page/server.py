"""Serve the forecast page over HTTP on 127.0.0.1.

The server returns the page that was most recently published to it. An HTTP request never causes a call to
the Kubernetes API server.
"""

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from http import HTTPStatus
from socket import create_server
from typing import Final, override

from flask import Flask, Response, jsonify, request
from werkzeug.serving import WSGIRequestHandler, make_server

HOST: Final = "127.0.0.1"
_ALLOWED_HOSTS: Final = frozenset({HOST, "localhost"})
_HEADERS: Final = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "frame-ancestors 'none'",
    "Cross-Origin-Resource-Policy": "same-origin",
    "X-Content-Type-Options": "nosniff",
}


@dataclass(frozen=True, slots=True)
class _PageVersion:
    page: str
    heard: float
    error: str = ""


class LivePage:
    """A local web server for the latest version of the forecast page."""

    def __init__(self, page: str, source: str) -> None:
        # One thread publishes new versions while other threads serve requests.
        self._current = _PageVersion(page, time.time())
        # The page shows where the data comes from, for example "the cluster".
        self._source = source
        self.app = Flask(__name__, static_folder=None)
        self.app.before_request(_refuse_foreign_hosts)
        self.app.after_request(_with_headers)
        self.app.add_url_rule("/", "page", lambda: self._current.page)
        self.app.add_url_rule("/state", "state", self._state)

    def publish(self, page: str) -> None:
        """Serve ``page`` from now on, record the time of this update, and clear any earlier error."""
        self._current = _PageVersion(page, time.time())

    def fail(self, error: str) -> None:
        """Record that an update failed. The previous page is still served, and displays ``error``."""
        self._current = replace(self._current, error=error)

    @contextmanager
    def serving(self, port: int) -> Iterator[str]:
        """Run the HTTP server in a background thread during the ``with`` block, and yield its URL.

        Port 0 selects any free port. Raise OSError if the port cannot be bound.
        """
        with create_server((HOST, port)) as listener:
            server = make_server(
                HOST,
                port,
                self.app,
                threaded=True,
                request_handler=_QuietRequestHandler,
                fd=listener.fileno(),
            )
            thread = threading.Thread(target=server.serve_forever, daemon=True)
            thread.start()
            try:
                yield f"http://{HOST}:{listener.getsockname()[1]}/"
            finally:
                server.shutdown()
                thread.join()

    def _state(self) -> Response:
        current = self._current
        return jsonify(
            version=str(hash(current.page)),
            heard=current.heard,
            error=current.error,
            source=self._source,
        )


def _refuse_foreign_hosts() -> Response | None:
    """Return a 403 response if the request's Host header is not 127.0.0.1 or localhost, or else None."""
    # This check prevents DNS rebinding, in which a website points its own host name at 127.0.0.1 to read
    # the page.
    name, colon, port = request.headers.get("Host", "").partition(":")
    # Any port number is accepted, because a tunnel may forward the page from a different port.
    if name.lower() in _ALLOWED_HOSTS and (port.isdecimal() or not colon):
        return None
    text = f"This page is served only under the host names {HOST} and localhost.\n"
    return Response(text, HTTPStatus.FORBIDDEN, mimetype="text/plain")


def _with_headers(response: Response) -> Response:
    response.headers.update(_HEADERS)
    return response


class _QuietRequestHandler(WSGIRequestHandler):
    timeout = 30

    @override
    def log(self, type: str, message: str, *args: object) -> None:
        """Discard the log line, because the browser polls every second and would flood the terminal."""
