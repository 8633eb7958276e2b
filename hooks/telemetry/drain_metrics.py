"""The Prometheus metrics of the graceful drain: eviction responses, finished rollouts and API calls.

The graceful drain delays the eviction of a Deployment's Pod until a rollout has started a new Pod.

:mod:`hooks.telemetry.definitions` names the metrics. :mod:`hooks.cluster.events` ensures that the
end of a rollout is counted only once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from threading import Lock
from typing import Final

from prometheus_client.metrics_core import Metric as Family
from prometheus_client.registry import Collector
from typing_extensions import override

from hooks.cluster.drain import DrainApi
from hooks.cluster.responses import Json
from hooks.drain.reasons import Answer, Outcome, Reason
from hooks.drain.verdict import TABLE
from hooks.telemetry import definitions
from hooks.telemetry.calls import ALREADY_EXISTS, OK, call_and_count, read_result_of
from hooks.telemetry.families import Distribution, Labels, counter_of, histogram_of
from hooks.telemetry.metrics import Metrics

ROLLOUT_BOUNDS: Final = tuple(5.0 * 2**step for step in range(10))
"""The histogram buckets for the duration of a rollout, from 5 seconds to about 43 minutes."""


class EvictionMetrics(Collector):
    """A Prometheus collector that counts the evictions that the webhook allows and denies, by reason."""

    def __init__(self) -> None:
        decisions = {(row.answer, row.reason) for row in TABLE}
        error_reasons = set(Reason) - {reason for _, reason in decisions}
        self._lock = Lock()
        # Every series starts at zero, because Prometheus would otherwise miss its first increase.
        self._responses: Counter[Labels] = Counter(
            dict.fromkeys(
                sorted(decisions | {(Answer.ALLOW, reason) for reason in error_reasons}), 0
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


@dataclass(frozen=True, slots=True)
class CountedDrainApi:
    """Wraps a :class:`hooks.cluster.drain.DrainApi` and counts every API call in the Prometheus metrics."""

    api: DrainApi
    metrics: Metrics

    def within(self, deadline: float) -> CountedDrainApi:
        """Return a copy of this client whose calls raise OutOfTime once ``deadline`` is reached.

        ``deadline`` is a value of ``time.monotonic``.
        """
        return replace(self, api=self.api.within(deadline))

    def briefly(self, seconds: float) -> CountedDrainApi:
        """Return a copy of this client whose API calls must all finish within ``seconds`` from now.

        If this client already has an earlier deadline, the copy keeps that deadline.
        """
        return replace(self, api=self.api.briefly(seconds))

    def get_pod(self, namespace: str, name: str) -> Json | None:
        """Return the named Pod, or None if it does not exist, and count the API call."""
        return self._read("pods", lambda: self.api.get_pod(namespace, name))

    def get_replicaset(self, namespace: str, name: str) -> Json | None:
        """Return the named ReplicaSet, or None if it does not exist, and count the API call."""
        return self._read("replicasets", lambda: self.api.get_replicaset(namespace, name))

    def get_deployment(self, namespace: str, name: str) -> Json | None:
        """Return the named Deployment, or None if it does not exist, and count the API call."""
        return self._read("deployments", lambda: self.api.get_deployment(namespace, name))

    def get_node(self, name: str) -> Json | None:
        """Return the named Node, or None if it does not exist, and count the API call."""
        return self._read("nodes", lambda: self.api.get_node(name))

    def list_labelled_pods(self, namespace: str, labels: Mapping[str, str]) -> list[Json]:
        """Return the Pods of a namespace that have all of the given labels, and count the API call."""
        return call_and_count(
            self.metrics, "list", "pods", lambda: self.api.list_labelled_pods(namespace, labels)
        )

    def list_node_events(self, name: str, reason: str) -> list[Json]:
        """Return the Events with the given reason about the named Node, and count the API call."""
        return call_and_count(
            self.metrics, "list", "events", lambda: self.api.list_node_events(name, reason)
        )

    def patch_deployment(self, namespace: str, name: str, ops: Sequence[Json]) -> Json:
        """Apply a JSON Patch to a Deployment, count the API call, and return the patched Deployment."""
        return call_and_count(
            self.metrics,
            "patch",
            "deployments",
            lambda: self.api.patch_deployment(namespace, name, ops),
        )

    def create_event(self, namespace: str, body: Json) -> bool:
        """Create an Event and count the API call. Return False if the Event already exists."""
        return call_and_count(
            self.metrics,
            "create",
            "events",
            lambda: self.api.create_event(namespace, body),
            lambda created: OK if created else ALREADY_EXISTS,
        )

    def _read(self, resource: str, call: Callable[[], Json | None]) -> Json | None:
        return call_and_count(self.metrics, "get", resource, call, read_result_of)
