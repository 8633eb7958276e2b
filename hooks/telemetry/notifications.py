"""The Prometheus metric of the notifications."""

from hooks.telemetry import definitions
from hooks.telemetry.families import Registry


class NotificationMetrics(Registry):
    """A Prometheus collector that counts the messages to each receiver by their result."""

    def __init__(self) -> None:
        super().__init__()
        counter = self.new_counter(definitions.NOTIFICATIONS)
        # Both series start at zero, because Prometheus would otherwise miss their first increase.
        self._sent = counter.labels("sent")
        self._failed = counter.labels("failed")

    def count(self, *, is_sent: bool) -> None:
        """Count one message to one receiver."""
        (self._sent if is_sent else self._failed).inc()
