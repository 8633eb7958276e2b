"""Configures structlog, and writes the log lines of NodePool syncs.

Each line is one JSON object on stdout. An action, such as deleting a NodeClaim, is logged only after
the API call has been made. An ongoing condition, such as a stuck drain, is logged again only when its
details change.
"""

import logging
import sys
from collections.abc import Set as AbstractSet
from datetime import UTC, datetime
from typing import Final, TextIO

import structlog
from structlog.typing import EventDict

from hooks.lru import LRUCache
from hooks.rotation.model.decision import Decision, LogLine, Step

LOG_CACHE_SIZE: Final = 10_000
"""The maximum number of entries kept to suppress repeated lines. The least recently used is dropped."""


def configure(level: str, stream: TextIO | None = None) -> None:
    """Configure JSON logging for the process. ``level`` is a ``logging`` level name, such as "info"."""
    threshold = logging.getLevelNamesMapping()[level.upper()]
    structlog.configure(
        processors=[
            structlog.processors.add_log_level,
            _add_timestamp,
            structlog.processors.format_exc_info,
            structlog.processors.JSONRenderer(),
        ],
        wrapper_class=structlog.make_filtering_bound_logger(threshold),
        # print() writes the newline separately, so a line from gunicorn could land before it.
        logger_factory=structlog.WriteLoggerFactory(file=stream or sys.stdout),
        cache_logger_on_first_use=False,
    )


def _add_timestamp(_logger: object, _method: str, line: EventDict) -> EventDict:
    """Add the current time to a log line as ``ts``, in RFC 3339 format in UTC with milliseconds."""
    line["ts"] = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    return line


class SyncLog:
    """Logs what each NodePool sync did, without repeating lines such as "drain stuck" in every sync.

    Call :meth:`record` after the sync has sent its patches and deletes to the API server.
    """

    def __init__(self) -> None:
        self._last_logged: LRUCache[tuple[str, str, str], tuple[str, ...]] = LRUCache(
            LOG_CACHE_SIZE
        )

    def record(
        self,
        pool: str,
        decision: Decision,
        counted: AbstractSet[str],
        request_id: str,
        *,
        landed: bool = True,
    ) -> None:
        """Write the log lines in ``decision.reports``, which one sync of the NodePool ``pool`` produced.

        Write a line that belongs to a Kubernetes Event only if ``counted``, the names of the sync's new
        Events, includes that Event. Write the other lines only if ``landed`` is true, which means that
        all API writes of the sync succeeded. Skip a line that repeats an unchanged condition.
        """
        log = structlog.get_logger()
        for report in decision.reports:
            if report.once not in counted and (report.once is not None or not landed):
                continue
            if report.on_change and not self._has_changed(pool, decision, report):
                continue
            line: dict[str, object] = {
                "nodepool": pool,
                "nodeclaim": decision.claim,
                "step": decision.step.value,
                "reason": decision.reason.value,
                "request_id": request_id,
            }
            write_line = log.warning if report.warning else log.info
            write_line(report.event, **line | dict(report.fields))

    def _has_changed(self, pool: str, decision: Decision, report: LogLine) -> bool:
        lane = "" if decision.step is Step.IDLE else str(decision.lane)
        key = (pool, report.event, report.about or lane)
        context = () if report.about else (decision.claim, decision.reason)
        value = (*context, report.change_key or repr(report.fields))
        return self._last_logged.put(key, value) != value
