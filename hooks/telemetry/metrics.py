"""Collects the Prometheus metrics of NodePool syncs, hook requests and API calls for ``/metrics``.

Metacontroller sends no request when a NodePool is deleted. All series of a NodePool are therefore
dropped when no request for that NodePool has arrived for ten minutes.

:mod:`hooks.telemetry.definitions` names the metrics, :mod:`hooks.rotation.reports.gauges` computes
a NodePool's gauges, and :mod:`hooks.cluster.events` ensures that each Event, such as that of a
completed rotation, is counted only once.
"""

import time
from collections import deque
from collections.abc import Callable, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from threading import Lock
from typing import Final, override

from prometheus_client import generate_latest
from prometheus_client.metrics_core import Metric as Family

from hooks import names
from hooks.rotation.model.decision import Decision, PoolGauges, Urgency
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import DRAIN, EXPIRED, FAILURE, FALLBACK, SUCCESS, SURGE_WAIT
from hooks.rotation.reports.missed_windows import LAST_WINDOW
from hooks.telemetry import definitions
from hooks.telemetry.families import Labels, Registry, gauge_of
from hooks.telemetry.gauges import (
    gauge_values_of,
    halt_labels_of,
    present_labels_of,
    return_labels_of,
    trouble_labels_of,
)

POOL_METRICS_TTL: Final = 600.0
"""The number of seconds without a sync (ten resync periods) after which a NodePool's series are dropped."""
PHASE_BOUNDS: Final = tuple(30.0 * 2**step for step in range(10))
"""The histogram buckets for the duration of a rotation phase, from 30 seconds to about 4 hours."""
HOOK_BOUNDS: Final = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
BYTE_BOUNDS: Final = tuple(1024.0 * 4**step for step in range(9))
"""The histogram buckets for the size of a hook request, from 1 KiB to 64 MiB."""
_REMEMBERED_LAST_CHANCES: Final = 100
"""How many NodeClaims of a NodePool are remembered as counted. This is more than can rotate at once."""
_OUTCOMES: Final = (EXPIRED, FAILURE, SUCCESS)
_PRE_PULL_OUTCOMES: Final = {
    names.PRE_PULL_COMPLETED: SUCCESS,
    names.PRE_PULL_FAILED: FAILURE,
    names.PRE_PULL_UNAVAILABLE: "unavailable",
}
CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"


@dataclass(slots=True)
class _PoolState:
    """What the latest sync of one NodePool has reported, from which a scrape computes the gauges.

    ``heard`` is the monotonic time, in seconds, of Metacontroller's latest sync request for the NodePool.
    """

    heard: float
    figures: PoolGauges = field(default_factory=PoolGauges)
    reason: Reason | None = None
    last_chance_uids: deque[str] = field(
        default_factory=lambda: deque(maxlen=_REMEMBERED_LAST_CHANCES)
    )
    """The NodeClaims whose drain on their last chance has been counted."""


class _RotationMetrics(Registry):
    """The counters and the histogram that have series for each NodePool."""

    def __init__(self) -> None:
        super().__init__()
        self._completed = self.new_counter(definitions.COMPLETED)
        self._returns = self.new_counter(definitions.RETURNS)
        self._fallbacks = self.new_counter(definitions.FALLBACKS)
        self._failed_verifications = self.new_counter(definitions.FAILED_VERIFICATIONS)
        self._last_chances = self.new_counter(definitions.LAST_CHANCE_DRAINS)
        self._missed_windows = self.new_counter(definitions.WINDOWS_MISSED)
        self._pre_pulls = self.new_counter(definitions.PRE_PULLS)
        self._durations = self.new_histogram(definitions.DURATION, PHASE_BOUNDS)
        self._all = (
            self._completed,
            self._returns,
            self._fallbacks,
            self._failed_verifications,
            self._last_chances,
            self._missed_windows,
            self._pre_pulls,
            self._durations,
        )

    def add_pool(self, pool: str) -> None:
        """Export a NodePool's series from zero, because Prometheus would miss their first increase."""
        for outcome in _OUTCOMES:
            self._completed.labels(pool, outcome)
        self._returns.labels(pool)
        self._fallbacks.labels(pool)
        self._failed_verifications.labels(pool)
        self._last_chances.labels(pool)
        for is_last in ("false", "true"):
            self._missed_windows.labels(pool, is_last)
        for phase in (DRAIN, SURGE_WAIT):
            self._durations.labels(pool, phase)

    def add_pre_pull(self, pool: str) -> None:
        """Export the series of the pre-pull from zero, for a NodePool that uses the pre-pull."""
        for outcome in _PRE_PULL_OUTCOMES.values():
            self._pre_pulls.labels(pool, outcome)

    def remove_pool(self, pool: str) -> None:
        for metric in self._all:
            metric.remove_by_labels({"nodepool": pool})

    def count_event(self, pool: str, event: EmitEvent) -> None:
        if event.reason == names.WINDOW_MISSED:
            is_last = "true" if event.outcome == LAST_WINDOW else "false"
            self._missed_windows.labels(pool, is_last).inc()
        elif event.outcome == FALLBACK:
            self._fallbacks.labels(pool).inc()
        elif event.outcome in _OUTCOMES:
            self._completed.labels(pool, event.outcome).inc()
        if event.reason == Reason.MOVE_RETURNED:
            self._returns.labels(pool).inc()
        if event.reason == names.VERIFICATION_HAS_FAILED:
            self._failed_verifications.labels(pool).inc()
        if event.reason in _PRE_PULL_OUTCOMES:
            self.add_pre_pull(pool)
            self._pre_pulls.labels(pool, _PRE_PULL_OUTCOMES[event.reason]).inc()
        for phase, duration in event.durations:
            self._durations.labels(pool, phase).observe(duration.total_seconds())

    def count_last_chance(self, pool: str) -> None:
        self._last_chances.labels(pool).inc()


class Metrics(Registry):
    """The Prometheus registry for all metrics of the process.

    ``clock`` is a monotonic clock in seconds. It measures how long ago each NodePool was last
    synced.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        super().__init__()
        self._clock = clock
        # The lock keeps a sync from adding to the series of a NodePool while they are being dropped.
        self._pools_lock = Lock()
        self._pools: dict[str, _PoolState] = {}
        self._rotations = _RotationMetrics()
        self._hook_durations = self.new_histogram(definitions.HOOK_DURATION, HOOK_BOUNDS)
        self._hook_bytes = self.new_histogram(definitions.HOOK_BYTES, BYTE_BOUNDS)
        self._calls = self.new_counter(definitions.API_CALLS)

    # --- Recording metrics. ---

    def mark_pool_seen(self, pool: str) -> None:
        """Record that a sync request arrived for a NodePool, so that its metrics continue to be exported.

        A NodePool's metrics are dropped after ten minutes without a request. A request counts
        whether or not the sync succeeds.
        """
        with self._pools_lock:
            self._touch_pool(pool)

    def set_pool_gauges(self, pool: str, figures: PoolGauges, reason: Reason) -> None:
        """Store a NodePool's gauge values from its latest sync, such as the number of nodes due for rotation.

        ``reason`` is the code that explains what the sync did or waited for. It becomes a metric label.
        """
        with self._pools_lock:
            state = self._touch_pool(pool)
            state.figures = figures
            state.reason = reason
            if figures.pre_pull:
                self._rotations.add_pre_pull(pool)

    def count(self, pool: str, decision: Decision, counted: AbstractSet[str]) -> None:
        """Add the rotation outcomes and durations that a sync's new Events report to a NodePool's metrics.

        ``decision`` contains all Kubernetes Events of the sync. ``counted`` names the new ones, and this
        method ignores the rest.
        """
        # The caller names only the Events that are new in this sync, so no rotation is counted twice.
        events = decision.all_events
        # One drain has several LastChance Events if its Pods do not fit into one message. Only the first
        # counts, because two replicas can each create some of them.
        forced = next((event for event in events if event.reason == names.LAST_CHANCE_TAKEN), None)
        with self._pools_lock:
            state = self._touch_pool(pool)
            for event in events:
                if event.name in counted:
                    self._rotations.count_event(pool, event)
            if forced is None or forced.name not in counted:
                return
            # A repeated delete emits a new Event if the Pods at risk have changed in the meantime.
            if forced.regarding_uid not in state.last_chance_uids:
                state.last_chance_uids.append(forced.regarding_uid)
                self._rotations.count_last_chance(pool)

    def observe_hook_call(self, hook: str, status: int, seconds: float, size: int | None) -> None:
        """Record the duration and the request size of a hook call.

        ``size`` is in bytes, and is None if the request body was not read.
        """
        self._hook_durations.labels(hook, status).observe(seconds)
        if size is not None:
            self._hook_bytes.labels(hook).observe(size)

    def count_api_call(self, verb: str, resource: str, result: str) -> None:
        """Count one finished call to the API server."""
        self._calls.labels(verb, resource, result).inc()

    def _touch_pool(self, pool: str) -> _PoolState:
        now = self._clock()
        if pool not in self._pools:
            self._drop_expired_pools(now)
            self._pools[pool] = _PoolState(now)
            self._rotations.add_pool(pool)
        state = self._pools[pool]
        state.heard = now
        return state

    def _drop_expired_pools(self, now: float) -> None:
        for pool, state in list(self._pools.items()):
            if now - state.heard >= POOL_METRICS_TTL:
                del self._pools[pool]
                self._rotations.remove_pool(pool)

    # --- Exporting metrics. ---

    def exposition(self) -> bytes:
        """Return all metrics in the Prometheus text format."""
        return generate_latest(self)

    @override
    def collect(self) -> Iterator[Family]:
        """Yield the metrics of the NodePools and then those of all registered collectors, for a scrape."""
        with self._pools_lock:
            self._drop_expired_pools(self._clock())
            families = [*_gauge_families(self._pools), *self._rotations.collect()]
        yield from families
        yield from super().collect()


def _gauge_families(pools: dict[str, _PoolState]) -> Iterator[Family]:
    reasons = {name: pool.reason for name, pool in pools.items() if pool.reason is not None}
    values = {name: gauge_values_of(pools[name].figures) for name in reasons}
    for metric in definitions.POOL_GAUGES.values():
        yield gauge_of(metric, {(name,): values[name][metric] for name in values})
    halts: dict[Labels, float] = {
        (name, *halt_labels_of(pool.figures.halt)): 1.0
        for name, pool in pools.items()
        if pool.figures.halt is not None
    }
    yield gauge_of(definitions.HALT_INFO, halts)
    returns: dict[Labels, float] = {
        (name, *return_labels_of(latest)): 1.0
        for name, pool in pools.items()
        for latest in pool.figures.returns
    }
    yield gauge_of(definitions.RETURN_INFO, returns)
    troubles: dict[Labels, float] = {
        (name, *trouble_labels_of(trouble)): trouble.urgency is not Urgency.NONE
        for name, pool in pools.items()
        for trouble in pool.figures.troubles
    }
    yield gauge_of(definitions.FAILED_WORKLOAD, troubles)
    # The time lets an alert choose the replica that has had the latest sync.
    presents: dict[Labels, float] = {
        (name, *present_labels_of(pool.figures.present)): pool.figures.present.at.timestamp()
        for name, pool in pools.items()
        if pool.figures.present is not None
    }
    yield gauge_of(definitions.PRESENT, presents)
    yield gauge_of(definitions.REASON, {(name, reasons[name].value): 1.0 for name in reasons})
