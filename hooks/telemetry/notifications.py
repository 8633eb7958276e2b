"""The Prometheus metric of the notifications."""

from collections.abc import Iterator
from typing import override

from prometheus_client.metrics_core import Metric as Family
from prometheus_client.registry import Collector

from hooks.telemetry import definitions
from hooks.telemetry.families import new_counter


class NotificationMetrics(Collector):
    """A Prometheus collector that counts the messages to each receiver by their result."""

    def __init__(self) -> None:
        self._counter = new_counter(definitions.NOTIFICATIONS)
        # Both series start at zero, because Prometheus would otherwise miss their first increase.
        self._sent = self._counter.labels("sent")
        self._failed = self._counter.labels("failed")

    def count(self, *, is_sent: bool) -> None:
        """Count one message to one receiver."""
        (self._sent if is_sent else self._failed).inc()

    @override
    def collect(self) -> Iterator[Family]:
        """Yield the counter for a scrape."""
        yield from self._counter.collect()
