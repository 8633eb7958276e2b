"""Creates the Flask application that routes HTTP requests to the hooks and the admission webhook.

This module sets each request's deadline, and checks the caller before any of the body is read. A hook
call must arrive at the loopback listener, or have the bearer token. The API server sends no such header, so
an admission request must arrive over TLS, and its path must end with the token. :mod:`hooks.server` handles
certificates and slow or malformed connections.
"""

import operator
import time
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Final, Protocol
from uuid import uuid4

from flask import Flask, Response, after_this_request, g, request
from werkzeug.exceptions import NotFound, ServiceUnavailable

from hooks import names
from hooks.app.checks import HookToken, bearer_token, check_content_type, check_token, read_body
from hooks.app.errors import JSON, error_response, json_response
from hooks.cluster.errors import OutOfTime
from hooks.settings import Settings
from hooks.telemetry.metrics import CONTENT_TYPE, Metrics

type WsgiApp = Callable[..., Iterable[bytes]]
"""A WSGI application, as called by a WSGI server."""
type Runner = Callable[[Callable[[], None]], None]
"""A function that takes a job and runs it, now or later."""
ARRIVAL_TIME_KEY: Final = "noderotation.arrival"
"""The WSGI environ key for the time at which the request arrived, in seconds on the monotonic clock."""
BACKGROUND_RUNNER_KEY: Final = "noderotation.later"
"""The WSGI environ key for a function that runs a job in the background, without blocking the connection."""
LISTENER_KEY: Final = "noderotation.listener"
"""The WSGI environ key for the host and port at which the server has accepted the connection."""
REVIEW_TIMEOUT: Final = 3.0
"""The time limit, in seconds, for answering an admission request. The API server waits 5 seconds."""
NO_REVIEWS: Mapping[str, Reviewer] = frozendict()


class Handler(Protocol):
    """A Metacontroller hook, which takes a request body and returns a response body.

    A handler sends no write to the API server after ``deadline``, a time on the application's clock. It
    raises ShapeError for an invalid body and ClusterError if an API call fails. Any other exception is
    a bug.
    """

    def __call__(self, body: bytes, *, deadline: float, request_id: str) -> bytes:
        """Return the response body for one hook request from Metacontroller."""


class Reviewer(Protocol):
    """An admission webhook. It works like a :class:`Handler`, but can defer work until after the response."""

    def __call__(
        self, body: bytes, *, deadline: float, request_id: str, afterwards: Runner
    ) -> bytes:
        """Return the response body for one admission request.

        Each job that is passed to ``afterwards`` runs after the response has been sent.
        """


def create_app(
    settings: Settings,
    handlers: Mapping[str, Handler],
    ready: Callable[[], str | None],
    metrics: Metrics,
    *,
    reviews: Mapping[str, Reviewer] = NO_REVIEWS,
    after_hook: Callable[[Runner], None] | None = None,
    clock: Callable[[], float] = time.monotonic,
) -> Flask:
    """Return the Flask application that serves the hooks, admission webhooks, health checks and metrics.

    ``handlers`` maps each hook's path to its handler. ``reviews`` does the same for admission webhooks,
    which are served only over TLS, at their path followed by the token, and accept any Content-Type.

    ``ready`` returns the reason why the server is not ready, or None if it is ready. ``metrics``
    records each hook response and is served at ``/metrics``. ``clock`` returns the monotonic time in
    seconds, on which deadlines are based. ``after_hook`` is called when the response of a hook's handler
    has been sent, with a function that runs a job in the background.
    """
    app = Flask("noderotation", static_folder=None)
    # Treat a path with a doubled slash as a different path instead of redirecting it.
    app.url_map.merge_slashes = False
    token = HookToken(settings.token_file)

    def handle_hook(path: str) -> Response:
        arrival = g.arrival = request.environ.get(ARRIVAL_TIME_KEY, clock())
        g.hook = path
        _check_caller(settings, token)
        check_content_type()
        body = read_body(settings.body_limit)
        g.size = len(body)
        deadline = arrival + settings.write_time.total_seconds()
        if clock() >= deadline:
            raise OutOfTime("The request timed out while it waited for a free server thread.")
        if after_hook is not None:
            after_this_request(partial(_call_when_sent, after_hook))
        answer = handlers[path](body, deadline=deadline, request_id=g.request_id)
        return Response(answer, mimetype=JSON)

    def handle_review(path: str, presented: str = "") -> Response:
        if request.environ["wsgi.url_scheme"] != "https":
            raise NotFound
        arrival = g.arrival = request.environ.get(ARRIVAL_TIME_KEY, clock())
        g.hook = path
        check_token(token, presented.encode())
        body = read_body(settings.body_limit)
        g.size = len(body)
        jobs: list[Callable[[], None]] = []
        # Unlike a hook call, a request that is past its deadline still gets a normal response, which allows
        # the eviction.
        answer = reviews[path](
            body,
            deadline=arrival + REVIEW_TIMEOUT,
            request_id=g.request_id,
            afterwards=jobs.append,
        )
        response = Response(answer, mimetype=JSON)
        run_in_background = request.environ.get(BACKGROUND_RUNNER_KEY, operator.call)
        for job in jobs:
            response.call_on_close(partial(run_in_background, job))
        return response

    post = partial(app.route, methods=["POST"], provide_automatic_options=False)
    for path in handlers:
        post(path, endpoint=path, defaults={"path": path})(handle_hook)
    for path in reviews:
        for rule in (path, f"{path}/<presented>"):
            post(rule, endpoint=rule, defaults={"path": path})(handle_review)
    _add_public_routes(app, ready, metrics)
    _instrument_requests(app, metrics, clock)
    app.register_error_handler(Exception, error_response)
    return app


def _check_caller(settings: Settings, token: HookToken) -> None:
    """Raise an HTTPException unless the current request may call a hook."""
    # The caller's own address proves nothing, because the proxy of a service mesh connects from loopback.
    if request.environ.get(LISTENER_KEY, ()) == settings.local_address:
        return
    if settings.token_file is None:
        raise NotFound("This server answers only the Metacontroller in its own Pod.")
    authorization = request.headers.get("Authorization", "").encode("latin-1", "replace")
    check_token(token, bearer_token(authorization))


def _call_when_sent(after_hook: Callable[[Runner], None], response: Response) -> Response:
    run_in_background = request.environ.get(BACKGROUND_RUNNER_KEY, operator.call)
    response.call_on_close(partial(after_hook, run_in_background))
    return response


def _add_public_routes(app: Flask, ready: Callable[[], str | None], metrics: Metrics) -> None:
    """Register the liveness, readiness and metrics endpoints, which need no token."""

    @app.get(names.HEALTHZ, provide_automatic_options=False)
    def healthz() -> Response:
        return json_response({"status": "ok"})

    @app.get(names.READYZ, provide_automatic_options=False)
    def readyz() -> Response:
        reason = ready()
        if reason is not None:
            raise ServiceUnavailable(reason)
        return json_response({"status": "ok"})

    @app.get(names.METRICS, provide_automatic_options=False)
    def show_metrics() -> Response:
        return Response(metrics.exposition(), content_type=CONTENT_TYPE)


def _instrument_requests(app: Flask, metrics: Metrics, clock: Callable[[], float]) -> None:
    """Give each request an ID, and record the duration, size and status of hook requests in the metrics."""

    @app.before_request
    def assign_request_id() -> None:
        g.request_id = uuid4().hex

    @app.after_request
    def record_metrics(response: Response) -> Response:
        if "hook" in g:
            metrics.observe_hook_call(
                g.hook, response.status_code, clock() - g.arrival, g.get("size")
            )
        return response
