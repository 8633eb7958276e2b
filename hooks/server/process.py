"""This module configures and starts gunicorn, with a master process and one worker process.

There is only one worker, because the hooks keep their in-memory state in that process. gunicorn never
restarts the worker for being slow. :mod:`hooks.wiring` builds the application that the worker serves.
"""

import gc
import math
from collections.abc import Callable
from typing import Final, override

from gunicorn.app.base import BaseApplication

from hooks.app.checks import HookToken
from hooks.app.routes import WsgiApp
from hooks.server.certificates import Certificates
from hooks.server.handshakes import MAX_HANDSHAKES
from hooks.server.limits import MAX_WAITING_ON_MAIN_ADDRESS, MAX_WAITING_ON_OTHER_ADDRESSES
from hooks.server.listening import listen
from hooks.server.logs import ServerLogger, configure_libraries
from hooks.server.worker import WholeRequestWorker
from hooks.settings import Settings

KEEPALIVE_SECONDS: Final = 120
"""The seconds for which an idle connection stays open.

This is longer than the 90 seconds of Go's HTTP client, so that the client closes the connection first.
"""
MAX_CONNECTIONS: Final = (
    MAX_WAITING_ON_MAIN_ADDRESS + MAX_WAITING_ON_OTHER_ADDRESSES + MAX_HANDSHAKES
)
"""The maximum number of open connections, not counting those whose request a thread is handling.

The number stays below the common limit of 1024 open files.
"""
BUFFER_LIMIT_BOUNDS: Final = (16 * 1024**2, 256 * 1024**2)
"""The lower and upper bound, in bytes, of the memory limit for all incomplete request bodies together.

Within these bounds, the limit is four times the maximum size of one body.
"""


def gunicorn_options(
    settings: Settings, serving_certificates: Certificates | None = None
) -> dict[str, object]:
    """Return the gunicorn settings that differ from gunicorn's defaults.

    ``serving_certificates`` are the loaded TLS certificate files, or None if the server uses plain HTTP.
    """

    class Worker(WholeRequestWorker):
        body_limit = settings.body_limit
        buffer_limit = min(
            max(BUFFER_LIMIT_BOUNDS[0], 4 * settings.body_limit), BUFFER_LIMIT_BOUNDS[1]
        )
        token = HookToken(settings.token_file)
        local_address = settings.local_address
        certificates = serving_certificates

    return {
        "workers": 1,
        "threads": settings.threads,
        "worker_class": Worker,
        "worker_connections": MAX_CONNECTIONS + settings.threads,
        "keepalive": KEEPALIVE_SECONDS,
        # Disable gunicorn's worker timeout. The heartbeat shares the process with the request threads,
        # and a slow sync must not be mistaken for a dead worker.
        "timeout": 0,
        "graceful_timeout": math.ceil(settings.hook_timeout.total_seconds()) + 5,
        # No proxy runs in front of the server, so no client's forwarding headers are trusted.
        "forwarded_allow_ips": "",
        "loglevel": settings.log_level,
        "logger_class": ServerLogger,
        # The control socket would be a file in the home directory, and nothing uses it.
        "control_socket_disable": True,
        "proc_name": "noderotation",
    }


class _Server(BaseApplication):
    def __init__(self, options: dict[str, object], load: Callable[[], WsgiApp]) -> None:
        self._options = options
        self._load = load
        super().__init__()

    @override
    def load_config(self) -> None:
        for name, value in self._options.items():
            self.cfg.set(name, value)

    @override
    def load(self) -> WsgiApp:
        app = self._load()
        # The imported modules live as long as the process. Without this, the garbage collector scans them
        # several times in each sync of a large NodePool.
        gc.freeze()
        return app


def run(settings: Settings, load: Callable[[], WsgiApp], certificates: Certificates | None) -> None:
    """Run the HTTP server until a signal stops it, then raise SystemExit.

    ``load`` builds the WSGI application. It is called in the worker after the fork, so that the worker
    shares no API server connection with the master process. If ``certificates`` is None, the server
    uses plain HTTP. On SIGTERM, the server first responds to the requests that have already
    arrived. Raise ListenError if an address cannot be used.
    """
    configure_libraries()
    local = [":".join(map(str, settings.local_address))] if settings.local_address else []
    bind = [f"fd://{listen(address).detach()}" for address in (*settings.bind, *local)]
    _Server({"bind": bind, **gunicorn_options(settings, certificates)}, load).run()
