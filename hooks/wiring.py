"""This module builds the WSGI applications of the hook server and the eviction webhook.

The hook server is the one that Metacontroller calls. Each application maps its routes to handlers, which
share one connection to the API server. The clock is a parameter, so that the project's cluster simulator can
supply simulated time.

Before the hook server starts, :func:`prepare_cluster` checks the cluster. It then removes stale Pods,
annotations and labels that earlier rotations left behind.

The HTTP servers that run the applications are in :mod:`hooks.server` and :mod:`noderotation.simulator`.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from typing import Final

from structlog import get_logger

from hooks import names
from hooks.admission.eviction import EvictionReview
from hooks.app.routes import WsgiApp, create_app
from hooks.cluster.connection import Connection
from hooks.cluster.drain import DrainApiClient
from hooks.cluster.errors import ClusterError
from hooks.cluster.history import HistoryApi
from hooks.cluster.preflight import is_ready, preflight
from hooks.cluster.reader import ApiReader
from hooks.cluster.sweep import sweep_stale
from hooks.cluster.verbs import ApiClient
from hooks.cluster.wake_up import wake_metacontroller
from hooks.customize import nodepool as customize_nodepool
from hooks.customize import rotationpolicy as customize_rotationpolicy
from hooks.history.retention import Retention
from hooks.notify.notifier import Notifier
from hooks.rotation.model.nodepool import Pool
from hooks.settings import Settings
from hooks.sync import rotationpolicy as sync_rotationpolicy
from hooks.sync.deployment import DeploymentSync
from hooks.sync.heartbeat import HeartbeatWriter
from hooks.sync.history import HistoryWriter
from hooks.sync.nodepool import NodePoolSync
from hooks.sync.window_summaries import WindowSummaries
from hooks.telemetry.calls import count_calls
from hooks.telemetry.certificate import CertificateExpiryMetric
from hooks.telemetry.drain_metrics import EvictionMetrics, RolloutMetrics
from hooks.telemetry.metrics import Metrics
from hooks.telemetry.notifications import NotificationMetrics

READINESS_TIMEOUT: Final = 2.0
"""The seconds that ``/readyz`` waits for the API server. The kubelet's probe times out after 3 seconds."""


def _wall_clock() -> datetime:
    return datetime.now(UTC)


def build_hook_app(
    settings: Settings,
    connection: Connection,
    clock: Callable[[], datetime] = _wall_clock,
    at_exit: Callable[[Callable[[], None]], object] = lambda _: None,
) -> WsgiApp:
    """Return the WSGI application that serves Metacontroller's sync and customize hooks.

    ``clock`` returns the current time. The hooks use it to compute node ages, to decide whether a maintenance
    window is open, and to detect timeouts. ``at_exit`` registers a job to run at a graceful shutdown.
    """
    metrics, rollouts = Metrics(), RolloutMetrics()
    metrics.register(rollouts)
    counted = count_calls(connection, metrics)
    api, drain_api = ApiClient(counted), DrainApiClient(counted)
    sync_nodepool, after_hook = NodePoolSync(settings, api.within, clock, metrics=metrics), None
    sync_nodepool.heartbeat = HeartbeatWriter()
    if settings.history:
        history = HistoryWriter(
            partial(_history_clients, counted),
            clock,
            Retention(settings.history_max_age, settings.history_max_records),
        )
        sync_nodepool.on_sync, after_hook = history.note_sync, history.schedule
        at_exit(history.close)
    notifications = NotificationMetrics()
    metrics.register(notifications)
    summaries = None
    if settings.notify_urls_file is not None:
        notifier = Notifier(settings.notify_urls_file, settings.cluster_name, notifications)
        notifier.check_receivers()
        at_exit(notifier.close)
        sync_nodepool.notifier = notifier
        summaries = WindowSummaries(api.within, notifier, settings)

    def sync_policy(body: bytes, *, deadline: float, **_: object) -> bytes:
        summarize = None if summaries is None else partial(summaries.emit, deadline=deadline)
        list_pools = partial(_pools_if_readable, api.within(deadline), settings)
        return sync_rotationpolicy.sync(
            body, clock(), suspended=settings.suspend, summarize=summarize, list_pools=list_pools
        )

    return create_app(
        settings,
        {
            names.SYNC_NODEPOOL: sync_nodepool,
            names.CUSTOMIZE_NODEPOOL: lambda body, **_: customize_nodepool.customize(body),
            names.SYNC_ROTATIONPOLICY: sync_policy,
            names.CUSTOMIZE_ROTATIONPOLICY: lambda body, **_: customize_rotationpolicy.customize(
                body
            ),
            names.SYNC_DEPLOYMENT: DeploymentSync(settings, drain_api.within, clock, rollouts),
        },
        lambda: _not_ready_reason(connection),
        metrics,
        after_hook=after_hook,
    )


def _pools_if_readable(api: ApiClient, settings: Settings) -> tuple[Pool, ...]:
    # The rest of a policy's status must not depend on this read.
    with suppress(ClusterError):
        return ApiReader(api, settings.namespace).pools()
    return ()


def _history_clients(connection: Connection, seconds: float) -> tuple[ApiClient, HistoryApi]:
    limited = connection.within(time.monotonic() + seconds)
    return ApiClient(limited), HistoryApi(limited)


def build_eviction_app(
    settings: Settings,
    connection: Connection,
    clock: Callable[[], datetime] = _wall_clock,
    not_after: Callable[[], float | None] = lambda: None,
) -> WsgiApp:
    """Return the WSGI application that serves the eviction webhook.

    ``clock`` returns the current time. The webhook uses it to record and measure how long it has delayed an
    eviction. ``not_after`` supplies the certificate expiry metric. It returns the expiry time of the serving
    certificate as a Unix timestamp, or None if there is no certificate.
    """
    metrics, evictions = Metrics(), EvictionMetrics()
    metrics.register(evictions)
    metrics.register(CertificateExpiryMetric(not_after))
    api = DrainApiClient(count_calls(connection, metrics))
    return create_app(
        settings,
        {},
        lambda: _not_ready_reason(connection),
        metrics,
        reviews={names.ADMISSION_EVICTION: EvictionReview(settings, api.within, clock, evictions)},
    )


def prepare_cluster(settings: Settings, connection: Connection, now: datetime) -> str | None:
    """Check that the hook server can work in this cluster, then remove leftovers of earlier rotations.

    Return a one-line message if the check fails, for example because a CRD or a permission is missing.
    Otherwise return None.

    The cleanup is best effort: its failures are only logged.
    """
    problem = preflight(connection)
    if problem is not None:
        return problem
    cleanup = sweep_stale(connection, settings.namespace, now)
    log = get_logger()
    for change in cleanup.changes:
        log.info("swept", kind=change.kind, object=change.name, keys=change.keys)
    for failure in cleanup.failures:
        log.warning("not swept", kind=failure.kind, object=failure.name, problem=failure.error)
    return None


def resume_rotations(connection: Connection) -> None:
    """Make Metacontroller continue the rotations in progress now. This blocks for some seconds.

    A failure is only logged, because Metacontroller's periodic resync continues them too.
    """
    try:
        wake_metacontroller(connection, _wall_clock)
    except ClusterError as error:
        get_logger().warning("sync not requested", problem=str(error))


def _not_ready_reason(connection: Connection) -> str | None:
    """Return the reason why ``/readyz`` fails, or None if the API server responds in time."""
    if is_ready(connection.within(time.monotonic() + READINESS_TIMEOUT)):
        return None
    return "The server is not ready because its request to the Kubernetes API server failed."
