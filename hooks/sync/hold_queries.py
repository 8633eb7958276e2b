"""Runs a policy's ``safety.holdWhile`` queries for one NodePool sync."""

import time
from collections.abc import Sequence
from dataclasses import dataclass

from hooks.cluster.errors import OutOfTime
from hooks.prometheus import QUERY_TIMEOUT, Prometheus
from hooks.rotation.model.holds import HoldQuery, QueryResult
from hooks.settings import Settings


@dataclass(slots=True)
class HoldQueries:
    """Runs the queries at most once, for all lanes of a sync. ``deadline`` is on the monotonic clock."""

    settings: Settings
    deadline: float
    _results: Sequence[QueryResult] | None = None

    def __call__(self, queries: Sequence[HoldQuery]) -> Sequence[QueryResult]:
        """Return the result of each query. Raise OutOfTime if Prometheus cannot get its full time."""
        if self._results is None:
            seconds = min(QUERY_TIMEOUT, self.settings.write_time.total_seconds() / 2)
            # With less time, a busy hook server would blame Prometheus, and put the NodePool on hold.
            if time.monotonic() + seconds > self.deadline:
                raise OutOfTime("The sync has no time left for the queries of safety.holdWhile.")
            settings = self.settings
            prometheus = Prometheus(settings.prometheus_url, settings.prometheus_credentials_dir)
            self._results = prometheus.run(queries, seconds)
        return self._results
