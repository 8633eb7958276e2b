"""The hook server on the embedded cluster, and the proxy between it and the API server.

Owns its lives: each has an API server of its own. Leaves the hook server itself to
:mod:`tests.support.simulator.hookserver`.
"""

import secrets
from dataclasses import dataclass, field
from datetime import timedelta

from noderotation.simulator.cluster.embedded import EmbeddedCluster
from noderotation.simulator.cluster.httpapi import ApiServer
from tests.support.real.e2e.processes import free_ports
from tests.support.scenarios.interposer import Interposer, Rule
from tests.support.simulator.hookserver import HookServer

STARTING = 2.0
"""Seconds until a program that is started does anything: the hook server, or a command."""
TOKEN = secrets.token_urlsafe(24)


@dataclass(slots=True)
class EmbeddedHooks:
    """The hook server, which a scenario may kill."""

    cluster: EmbeddedCluster
    rules: list[Rule] = field(default_factory=list)
    port: int = field(default_factory=lambda: free_ports(1)[0])
    """Kept over all lives: nobody else may get it while the server is dead."""
    _api_server: ApiServer | None = None
    _between: Interposer | None = None
    _server: HookServer | None = None

    def start(self, **settings: str) -> None:
        """Start it, if it isn't running."""
        if self._server is not None:
            return
        if self._api_server is not None:
            self.cluster.run(lambda: False, timedelta(seconds=STARTING))
        self._api_server = self._new_api_server()
        # One for each life: what a dead server still sends must not reach the next one's.
        self._between = Interposer(self._api_server.url, rules=self.rules)
        self._between.__enter__()
        self._server = HookServer(
            self._api_server,
            self.cluster.clock.now,
            token=TOKEN,
            port=self.port,
            url=self._between.url,
            settings=settings,
        )
        self._server.__enter__()

    def kill(self) -> None:
        """End it in the middle of whatever it does."""
        server, between, self._server = self._server, self._between, None
        if server is not None and between is not None:
            server.kill()
            between.__exit__(None, None, None)

    def move(self, seconds: float) -> None:
        """Take the API server away, and bring it back at another address."""
        if self._api_server is None or self._between is None:
            return
        self._api_server.stop()
        self.cluster.run(lambda: False, timedelta(seconds=seconds))
        self._api_server = self._new_api_server()
        self._between.retarget(self._api_server.url)

    def _new_api_server(self) -> ApiServer:
        api_server = self.cluster.api_server()
        api_server.start()
        return api_server
