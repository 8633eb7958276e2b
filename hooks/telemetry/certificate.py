"""Exports the expiry time of the eviction webhook's TLS certificate as a Prometheus metric.

:mod:`hooks.telemetry.definitions` names the metric, and :mod:`hooks.server.expiry` reads the time
from the certificate.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import override

from prometheus_client.metrics_core import Metric as Family
from prometheus_client.registry import Collector

from hooks.telemetry import definitions
from hooks.telemetry.families import Labels, gauge_of


@dataclass(frozen=True, slots=True)
class CertificateExpiryMetric(Collector):
    """A Prometheus collector for the expiry time of the eviction webhook's TLS certificate.

    ``not_after`` returns the expiry as a Unix timestamp, or None if the expiry is unknown.
    """

    not_after: Callable[[], float | None]

    @override
    def collect(self) -> Iterator[Family]:
        """Yield the certificate expiry gauge for a scrape. It has no sample if the expiry is unknown."""
        expires_at = self.not_after()
        values: dict[Labels, float] = {} if expires_at is None else {(): expires_at}
        yield gauge_of(definitions.CERTIFICATE_NOT_AFTER, values)
