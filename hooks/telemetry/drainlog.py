"""Logs the eviction webhook's responses, and the rolling restarts of Deployments that it requests.

The webhook denies a Pod's eviction while the restart replaces that Pod. The evicting client, such as
Karpenter, retries every few seconds and gets the same response. This module therefore remembers what
it has logged, and does not repeat a line.
"""

from collections.abc import Hashable, Iterable, Mapping
from datetime import timedelta
from typing import Final

from structlog import get_logger

from hooks.drain.consequences import Verdict
from hooks.drain.reasons import Answer, Outcome, Reason, Stage
from hooks.drain.writes import Finding
from hooks.lru import LRUCache

LOG_CACHE_SIZE: Final = 10_000
"""The maximum number of entries kept to suppress repeated lines. The least recently used is dropped."""
EVICTION_LOG_EVENTS: Final[Mapping[Answer, str]] = frozendict(
    {Answer.ALLOW: "eviction allowed", Answer.DENY: "eviction denied"}
)
OUTCOME_LOG_EVENTS: Final[Mapping[Outcome, str]] = frozendict(
    {Outcome.COMPLETED: "rollout complete", Outcome.TIMEOUT: "rollout timed out"}
)
"""The log event name for each outcome of a rollout. Other outcomes are logged as "tracking cleared"."""
WARNING_OUTCOMES: Final = frozenset(
    {Outcome.TIMEOUT, Outcome.IMPOSSIBLE, Outcome.UNREADABLE, Outcome.REVERTED, Outcome.MISPLACED}
)


class DrainLog:
    """Logs the eviction webhook's responses, the Deployment restarts it requests, and bad annotations."""

    def __init__(self) -> None:
        self._last: LRUCache[tuple[str, str], int] = LRUCache(LOG_CACHE_SIZE)

    def log_eviction(self, namespace: str, pod: str, verdict: Verdict, request_id: str) -> None:
        """Log whether the webhook allowed or denied evicting ``pod``, unless that repeats its last answer."""
        warnings = (*verdict.warnings, *(finding.message for finding in verdict.findings))
        if not self._has_changed(
            f"{namespace}/{pod}", "", (verdict.answer, verdict.reason, warnings)
        ):
            return
        log = get_logger()
        is_warning = warnings or verdict.reason is Reason.POD_NOT_READ
        write_line = log.warning if is_warning else log.info
        write_line(
            EVICTION_LOG_EVENTS[verdict.answer],
            namespace=namespace,
            pod=pod,
            deployment=verdict.deployment,
            reason=verdict.reason.value,
            message=verdict.message,
            warnings=list(warnings),
            request_id=request_id,
        )

    def log_rollout_started(
        self, deployment: str, stage: Stage, since: str, request_id: str
    ) -> None:
        """Log that noderotation has restarted a Deployment because a client tried to evict its Pod."""
        # This line cannot repeat, because the patch that starts a rollout succeeds only once.
        get_logger().info(
            "rollout started",
            deployment=deployment,
            reason=stage.value,
            since=since,
            request_id=request_id,
        )

    def log_rollout_ended(
        self,
        deployment: str,
        stage: Stage,
        outcome: Outcome,
        took: timedelta | None,
        request_id: str,
    ) -> None:
        """Log how a Deployment restart that the eviction webhook requested has ended, such as by a timeout.

        Call this method only once for each restart, because it does not skip repeated lines.
        """
        log = get_logger()
        write_line = log.warning if outcome in WARNING_OUTCOMES else log.info
        duration_field = {} if took is None else {"took": took.total_seconds()}
        write_line(
            OUTCOME_LOG_EVENTS.get(outcome, "tracking cleared"),
            deployment=deployment,
            reason=stage.value,
            outcome=outcome.value,
            **duration_field,
            request_id=request_id,
        )

    def log_findings(self, deployment: str, findings: Iterable[Finding], request_id: str) -> None:
        """Log a warning for each invalid annotation of a Deployment, such as a bad ``rollout-timeout``.

        Each of the ``findings`` describes one such annotation. Skip a warning that was already logged
        for this Deployment with the same message.
        """
        for finding in findings:
            if self._has_changed(deployment, finding.code, finding.message):
                get_logger().warning(
                    "annotation unusable",
                    deployment=deployment,
                    reason=finding.code.value,
                    message=finding.message,
                    request_id=request_id,
                )

    def _has_changed(self, object_name: str, topic: str, value: Hashable) -> bool:
        """Store ``value``, and return whether it differs from the last value for this object and topic.

        ``object_name`` names a Pod or Deployment, ``topic`` is a type of log line (such as an error
        code), and ``value`` is the content of the line. The first value always counts as different.
        """
        # Only the hash is stored, so long messages use no extra memory.
        value_hash = hash(value)
        return self._last.put((object_name, topic), value_hash) != value_hash
