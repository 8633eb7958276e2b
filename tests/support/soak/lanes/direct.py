"""An embedded stage without sockets or threads: the true application is called, and calls, directly.

So a rotation is cheap, and a seed decides everything, also what falls between two calls of a pass.
"""

import tempfile
from collections.abc import Callable, Mapping
from functools import cache, partial
from pathlib import Path
from types import MappingProxyType
from typing import Self, override
from urllib.parse import urlsplit

from werkzeug.test import Client

from hooks.cluster import transport
from hooks.cluster.connection import Connection
from hooks.wiring import build_hook_app, prepare_cluster
from noderotation.simulator.cluster.metacontroller.webhook import HttpTransport, Reply
from noderotation.simulator.in_process import (
    DirectTransport,
    connect_to,
    hook_settings,
    response_of,
)
from tests.support.scenarios.embedded_hooks import TOKEN
from tests.support.scenarios.embedded_stage import EmbeddedStage


class _Transport(HttpTransport):
    def __init__(self, url: str, stage: DirectStage) -> None:
        super().__init__(url, 0, "")
        self._path, self._stage = urlsplit(url).path, stage

    @override
    def post(self, body: bytes) -> Reply:
        return self._stage.call_hook(self._path, body)


class Replica:
    """One life of a hook server, which begins with its sweep."""

    def __init__(self, stage: DirectStage) -> None:
        connection = stage.connect()
        settings = hook_settings(Path(stage.folder.name), TOKEN, stage.environment)
        assert prepare_cluster(settings, connection, stage.now()) is None
        self._at_exit: list[Callable[[], None]] = []
        self._app = build_hook_app(settings, connection, stage.now, self._at_exit.append)
        self._dial = cache(partial(DirectTransport, self._app))

    def shut_down(self) -> None:
        """Do what the server does when it gets SIGTERM."""
        for job in self._at_exit:
            job()

    def scrape(self) -> str:
        """Return what Prometheus would read."""
        return Client(self._app).get("/metrics", buffered=True).text

    def post(self, path: str, body: bytes) -> Reply:
        """Call one of its hooks."""
        return self._dial(f"http://hooks.invalid{path}", 0, f"Bearer {TOKEN}").post(body)


class DirectStage(EmbeddedStage):
    """Whoever wants faults overrides :meth:`call_hook` and :meth:`call_api`."""

    settings: Mapping[str, str] = MappingProxyType({"NODEROTATION_HISTORY": "false"})
    """The history has its own storms, in ``tests/unit/hooks/history``."""

    @override
    def __enter__(self) -> Self:
        self.folder = tempfile.TemporaryDirectory()
        self.environment = dict(self.settings)
        self.cluster.metacontroller.dial = lambda url, *_: _Transport(url, self)
        self._install_before_hooks()
        self.replicas = [Replica(self), Replica(self)]
        self._install_controllers()
        return self

    @override
    def __exit__(self, *_: object) -> None:
        super().__exit__()
        self.folder.cleanup()

    def connect(self) -> Connection:
        """Return a server's connection to the API server."""
        return connect_to(self.call_api)

    def call_hook(self, path: str, body: bytes) -> Reply:
        """What Metacontroller gets for a call."""
        return self.replicas[0].post(path, body)

    def call_api(self, request: transport.Request) -> transport.Response:
        """What a hook server gets for a call."""
        return response_of(self._api_server, request)
