"""The application of the webhook, asked without a network in between."""

import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from flask import Flask

from hooks.app.routes import ARRIVAL_TIME_KEY
from hooks.cluster.connection import connect
from hooks.cluster.credentials import find_access
from hooks.settings import Only, read_settings
from hooks.wiring import build_eviction_app
from noderotation.simulator.in_process import WEBHOOK_PATH
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.api.live import Json
from tests.support.drain.webhook_files import FILES

NOW = datetime(2026, 11, 29, 20, 1, tzinfo=UTC)
SETTINGS = read_settings(FILES, Only.EVICTION)


@dataclass
class Asked:
    """The application of the webhook."""

    app: Flask

    def post(self, raw: bytes, left: float = 3.0) -> tuple[int, Json]:
        """Send a body over TLS that arrived long enough ago to leave that many seconds."""
        environ = {"wsgi.url_scheme": "https", ARRIVAL_TIME_KEY: time.monotonic() - 3 + left}
        answer = self.app.test_client().post(
            WEBHOOK_PATH, data=raw, environ_overrides=environ, buffered=True
        )
        return answer.status_code, answer.json or {}


def application(folder: Path, url: str, clock: Callable[[], float] = time.monotonic) -> Flask:
    connection = connect(find_access(kubeconfig(folder, url, {})), clock=clock)
    app = build_eviction_app(SETTINGS, connection, lambda: NOW)
    assert isinstance(app, Flask)
    return app
