"""The Prometheus metrics of the graceful drain: eviction responses and finished rollouts.

:mod:`hooks.telemetry.definitions` names the metrics. :mod:`hooks.cluster.events` ensures that the
end of a rollout is counted only once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from datetime import timedelta
from threading import Lock
from typing import Final

from prometheus_client.metrics_core import Metric as Family
from prometheus_client.registry import Collector
from typing_extensions import override

from hooks.drain.last_replica import DENIALS
from hooks.drain.reasons import Answer, Outcome, Reason
from hooks.drain.verdict import TABLE
from hooks.telemetry import definitions
from hooks.telemetry.families import Distribution, Labels, counter_of, histogram_of

ROLLOUT_BOUNDS: Final = tuple(5.0 * 2**step for step in range(10))
"""The histogram buckets for the duration of a rollout, from 5 seconds to about 43 minutes."""


class EvictionMetrics(Collector):
    """A Prometheus collector that counts the evictions that the webhook allows and denies, by reason."""

    def __init__(self) -> None:
        decisions = {(row.answer, row.reason) for row in TABLE}
        decisions |= {(Answer.DENY, reason) for reason in DENIALS}
        other_reasons = set(Reason) - {reason for _, reason in decisions}
        self._lock = Lock()
        # Every series starts at zero, because Prometheus would otherwise miss its first increase.
        self._responses: Counter[Labels] = Counter(
            dict.fromkeys(
                sorted(decisions | {(Answer.ALLOW, reason) for reason in other_reasons}), 0
            )
        )

    def count_response(self, answer: Answer, reason: Reason) -> None:
        """Count one response to an eviction request."""
        with self._lock:
            self._responses[str(answer), str(reason)] += 1

    @override
    def collect(self) -> Iterator[Family]:
        """Yield the counter of eviction responses for a Prometheus scrape."""
        with self._lock:
            family = counter_of(definitions.EVICTIONS, self._responses)
        yield family


class RolloutMetrics(Collector):
    """A Prometheus collector for the rolling restarts of Deployments that the eviction webhook requests.

    The collector exports how many restarts ended with each outcome, and how long the completed ones took.
    """

    def __init__(self) -> None:
        self._lock = Lock()
        self._outcomes: Counter[Labels] = Counter({(str(outcome),): 0 for outcome in Outcome})
        self._durations = Distribution(ROLLOUT_BOUNDS)

    def count_outcome(self, outcome: Outcome, took: timedelta | None) -> None:
        """Count a finished Deployment restart by its outcome, and record its duration if it completed.

        ``took`` is the time since the eviction request that triggered the restart, or None if unknown.
        """
        with self._lock:
            self._outcomes[str(outcome),] += 1
            if outcome is Outcome.COMPLETED and took is not None:
                self._durations.observe(took.total_seconds())

    @override
    def collect(self) -> Iterator[Family]:
        """Yield the counter of rollout outcomes and the histogram of durations for a Prometheus scrape."""
        with self._lock:
            families = [
                counter_of(definitions.ROLLOUTS, self._outcomes),
                histogram_of(definitions.ROLLOUT_DURATION, {(): self._durations}),
            ]
        yield from families
