"""Collects the Prometheus metrics of NodePool syncs, hook requests and API calls for ``/metrics``.

Metacontroller sends no request when a NodePool is deleted. All series of a NodePool are therefore
dropped when no request for that NodePool has arrived for ten minutes.

:mod:`hooks.telemetry.definitions` names the metrics, :mod:`hooks.rotation.reports.gauges` computes
a NodePool's gauges, and :mod:`hooks.cluster.events` ensures that each Event, such as that of a
completed rotation, is counted only once.
"""

from __future__ import annotations

import time
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from threading import Lock
from typing import Final

from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.metrics_core import Metric as Family
from prometheus_client.registry import Collector
from typing_extensions import override

from hooks import names
from hooks.rotation.model.decision import Decision, PoolGauges
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent
from hooks.rotation.reports.events import DRAIN, EXPIRED, FAILURE, FALLBACK, SUCCESS, SURGE_WAIT
from hooks.rotation.reports.missed_windows import LAST_WINDOW
from hooks.telemetry import definitions
from hooks.telemetry.families import Distribution, Labels, counter_of, gauge_of, histogram_of
from hooks.telemetry.gauges import gauge_values_of, halt_labels_of

POOL_METRICS_TTL: Final = 600.0
"""The number of seconds without a sync (ten resync periods) after which a NodePool's series are dropped."""
PHASE_BOUNDS: Final = tuple(30.0 * 2**step for step in range(10))
"""The histogram buckets for the duration of a rotation phase, from 30 seconds to about 4 hours."""
HOOK_BOUNDS: Final = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0)
BYTE_BOUNDS: Final = tuple(1024.0 * 4**step for step in range(9))
"""The histogram buckets for the size of a hook request, from 1 KiB to 64 MiB."""
_REMEMBERED_LAST_CHANCES: Final = 100
"""How many NodeClaims of a NodePool are remembered as counted. This is more than can rotate at once."""
_PRE_PULL_OUTCOMES: Final = {
    names.PRE_PULL_COMPLETED: SUCCESS,
    names.PRE_PULL_FAILED: FAILURE,
    names.PRE_PULL_UNAVAILABLE: "unavailable",
}
CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"


@dataclass(slots=True)
class _PoolMetrics:
    """The metrics of one NodePool: counters since its first sync, and gauges from its latest sync.

    ``heard`` is the monotonic time, in seconds, of Metacontroller's latest sync request for the NodePool.
    """

    heard: float
    figures: PoolGauges = field(default_factory=PoolGauges)
    reason: Reason | None = None
    completed: Counter[str] = field(default_factory=Counter)
    fallbacks: int = 0
    failed_verifications: int = 0
    last_chances: int = 0
    missed_windows: Counter[bool] = field(default_factory=Counter)
    """The number of missed windows, by whether the window was the node's last one."""
    pre_pulls: Counter[str] = field(default_factory=Counter)
    last_chance_uids: deque[str] = field(
        default_factory=lambda: deque(maxlen=_REMEMBERED_LAST_CHANCES)
    )
    durations: dict[str, Distribution] = field(
        default_factory=lambda: {phase: Distribution(PHASE_BOUNDS) for phase in (SURGE_WAIT, DRAIN)}
    )

    def add(self, event: EmitEvent) -> None:
        if event.reason == names.WINDOW_MISSED:
            self.missed_windows[event.outcome == LAST_WINDOW] += 1
        elif event.outcome == FALLBACK:
            self.fallbacks += 1
        elif event.outcome:
            self.completed[event.outcome] += 1
        if event.reason == names.VERIFICATION_HAS_FAILED:
            self.failed_verifications += 1
        if event.reason in _PRE_PULL_OUTCOMES:
            self.pre_pulls[_PRE_PULL_OUTCOMES[event.reason]] += 1
        for phase, duration in event.durations:
            self.durations[phase].observe(duration.total_seconds())

    def add_last_chance(self, claim_uid: str) -> None:
        """Count the drain of a NodeClaim on its last chance, unless it has been counted already."""
        # A repeated delete emits a new Event if the Pods at risk have changed in the meantime.
        if claim_uid not in self.last_chance_uids:
            self.last_chance_uids.append(claim_uid)
            self.last_chances += 1


class Metrics(Collector):
    """A Prometheus collector and registry for all metrics of the process.

    ``clock`` is a monotonic clock in seconds. It measures how long ago each NodePool was last
    synced.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._lock = Lock()
        self._pools: dict[str, _PoolMetrics] = {}
        self._hook_durations = defaultdict[Labels, Distribution](lambda: Distribution(HOOK_BOUNDS))
        self._hook_bytes = defaultdict[Labels, Distribution](lambda: Distribution(BYTE_BOUNDS))
        self._calls: Counter[Labels] = Counter()
        self._registry = CollectorRegistry()
        self._registry.register(self)

    def add(self, collector: Collector) -> None:
        """Register another collector, so that its metrics are also exported."""
        self._registry.register(collector)

    # --- Recording metrics. ---

    def mark_pool_seen(self, pool: str) -> None:
        """Record that a sync request arrived for a NodePool, so that its metrics continue to be exported.

        A NodePool's metrics are dropped after ten minutes without a request. A request counts
        whether or not the sync succeeds.
        """
        with self._lock:
            self._touch_pool(pool)

    def set_pool_gauges(self, pool: str, figures: PoolGauges, reason: Reason) -> None:
        """Store a NodePool's gauge values from its latest sync, such as the number of nodes due for rotation.

        ``reason`` is the code that explains what the sync did or waited for. It becomes a metric label.
        """
        with self._lock:
            pool_metrics = self._touch_pool(pool)
            pool_metrics.figures, pool_metrics.reason = figures, reason

    def count(self, pool: str, decision: Decision, counted: AbstractSet[str]) -> None:
        """Add the rotation outcomes and durations that a sync's new Events report to a NodePool's metrics.

        ``decision`` contains all Kubernetes Events of the sync. ``counted`` names the new ones, and this
        method ignores the rest.
        """
        # The caller names only the Events that are new in this sync, so no rotation is counted twice.
        events = [write for write in decision.writes if isinstance(write, EmitEvent)]
        events += decision.events
        # One drain has several LastChance Events if its Pods do not fit into one message. Only the first
        # counts, because two replicas can each create some of them.
        forced = next((event for event in events if event.reason == names.LAST_CHANCE_TAKEN), None)
        with self._lock:
            pool_metrics = self._touch_pool(pool)
            for event in events:
                if event.name in counted:
                    pool_metrics.add(event)
            if forced is not None and forced.name in counted:
                pool_metrics.add_last_chance(forced.regarding_uid)

    def observe_hook_call(self, hook: str, status: int, seconds: float, size: int | None) -> None:
        """Record the duration and the request size of a hook call.

        ``size`` is in bytes, and is None if the request body was not read.
        """
        with self._lock:
            self._hook_durations[hook, str(status)].observe(seconds)
            if size is not None:
                self._hook_bytes[hook,].observe(size)

    def count_api_call(self, verb: str, resource: str, result: str) -> None:
        """Count one finished call to the API server."""
        with self._lock:
            self._calls[verb, resource, result] += 1

    def _touch_pool(self, pool: str) -> _PoolMetrics:
        now = self._clock()
        if pool not in self._pools:
            self._drop_expired_pools(now)
            self._pools[pool] = _PoolMetrics(now)
        pool_metrics = self._pools[pool]
        pool_metrics.heard = now
        return pool_metrics

    def _drop_expired_pools(self, now: float) -> None:
        self._pools = {
            name: pool for name, pool in self._pools.items() if now - pool.heard < POOL_METRICS_TTL
        }

    # --- Exporting metrics. ---

    def exposition(self) -> bytes:
        """Return all metrics in the Prometheus text format."""
        return generate_latest(self._registry)

    @override
    def collect(self) -> Iterator[Family]:
        """Yield the NodePool, hook request and API call metrics for a Prometheus scrape."""
        with self._lock:
            self._drop_expired_pools(self._clock())
            families = [
                *_gauge_families(self._pools),
                *_rotation_families(self._pools),
                histogram_of(definitions.HOOK_DURATION, self._hook_durations),
                histogram_of(definitions.HOOK_BYTES, self._hook_bytes),
                counter_of(definitions.API_CALLS, self._calls),
            ]
        yield from families


def _gauge_families(pools: dict[str, _PoolMetrics]) -> Iterator[Family]:
    reasons = {name: pool.reason for name, pool in pools.items() if pool.reason is not None}
    values = {name: gauge_values_of(pools[name].figures) for name in reasons}
    for metric in definitions.POOL_GAUGES:
        yield gauge_of(metric, {(name,): values[name][metric] for name in values})
    halts: dict[Labels, float] = {
        (name, *halt_labels_of(pool.figures.halt)): 1.0
        for name, pool in pools.items()
        if pool.figures.halt is not None
    }
    yield gauge_of(definitions.HALT_INFO, halts)
    yield gauge_of(definitions.REASON, {(name, reasons[name].value): 1.0 for name in reasons})


def _rotation_families(pools: dict[str, _PoolMetrics]) -> Iterator[Family]:
    # Export every series from zero, because Prometheus would otherwise not see its first increase.
    outcomes = (SUCCESS, FAILURE, EXPIRED)
    completed: dict[Labels, int] = {
        (name, outcome): pool.completed[outcome]
        for name, pool in pools.items()
        for outcome in outcomes
    }
    yield counter_of(definitions.COMPLETED, completed)
    yield counter_of(
        definitions.FALLBACKS, {(name,): pool.fallbacks for name, pool in pools.items()}
    )
    yield counter_of(
        definitions.FAILED_VERIFICATIONS,
        {(name,): pool.failed_verifications for name, pool in pools.items()},
    )
    yield counter_of(
        definitions.LAST_CHANCE_DRAINS, {(name,): pool.last_chances for name, pool in pools.items()}
    )
    missed: dict[Labels, int] = {
        (name, str(last).lower()): pool.missed_windows[last]
        for name, pool in pools.items()
        for last in (False, True)
    }
    yield counter_of(definitions.WINDOWS_MISSED, missed)
    pre_pulls: dict[Labels, int] = {
        (name, outcome): pool.pre_pulls[outcome]
        for name, pool in pools.items()
        if pool.figures.pre_pull or pool.pre_pulls
        for outcome in _PRE_PULL_OUTCOMES.values()
    }
    yield counter_of(definitions.PRE_PULLS, pre_pulls)
    durations: dict[Labels, Distribution] = {
        (name, phase): distribution
        for name, pool in pools.items()
        for phase, distribution in pool.durations.items()
    }
    yield histogram_of(definitions.DURATION, durations)
