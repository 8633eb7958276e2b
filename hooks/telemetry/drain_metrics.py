"""The Prometheus metrics of the graceful drain: eviction responses and finished rollouts.

:mod:`hooks.telemetry.definitions` names the metrics. :mod:`hooks.cluster.events` ensures that the
end of a rollout is counted only once.
"""

from datetime import timedelta
from typing import Final

from hooks.drain.last_replica import DENIALS
from hooks.drain.reasons import FAILURES, Answer, Outcome, Reason
from hooks.drain.verdict import TABLE
from hooks.telemetry import definitions
from hooks.telemetry.families import Registry

ROLLOUT_BOUNDS: Final = tuple(5.0 * 2**step for step in range(10))
"""The histogram buckets for the duration of a rollout, from 5 seconds to about 43 minutes."""


class EvictionMetrics(Registry):
    """A Prometheus collector that counts the evictions that the webhook allows and denies, by reason."""

    def __init__(self) -> None:
        super().__init__()
        decisions = {(row.answer, row.reason) for row in TABLE}
        decisions |= {(Answer.DENY, reason) for reason in DENIALS}
        other_reasons = set(Reason) - {reason for _, reason in decisions}
        decisions |= {(Answer.ALLOW, reason) for reason in other_reasons}
        decisions |= {(Answer.DENY, reason) for reason in FAILURES}
        self._responses = self.new_counter(definitions.EVICTIONS)
        # Every series starts at zero, because Prometheus would otherwise miss its first increase.
        for answer, reason in sorted(decisions):
            self._responses.labels(answer, reason)

    def count_response(self, answer: Answer, reason: Reason) -> None:
        """Count one response to an eviction request."""
        self._responses.labels(answer, reason).inc()


class RolloutMetrics(Registry):
    """A Prometheus collector for the rolling restarts of Deployments that the eviction webhook requests.

    The collector exports how many restarts ended with each outcome, and how long the completed ones took.
    """

    def __init__(self) -> None:
        super().__init__()
        self._outcomes = self.new_counter(definitions.ROLLOUTS)
        self._durations = self.new_histogram(definitions.ROLLOUT_DURATION, ROLLOUT_BOUNDS)
        for outcome in sorted(Outcome):
            self._outcomes.labels(outcome)

    def count_outcome(self, outcome: Outcome, took: timedelta | None) -> None:
        """Count a finished Deployment restart by its outcome, and record its duration if it completed.

        ``took`` is the time since the eviction request that triggered the restart, or None if unknown.
        """
        self._outcomes.labels(outcome).inc()
        if outcome is Outcome.COMPLETED and took is not None:
            self._durations.observe(took.total_seconds())
