"""Remembers the results of checking Nodes for at most a minute.

Any change to a NodeClaim causes a sync. Without this memory, each of those syncs would read all skipped
Nodes and their Pods again.
"""

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from threading import Lock
from typing import Final, NamedTuple

from hooks.rotation.model.blockers import NodeCheckResult

MAX_AGE: Final = timedelta(seconds=60)


class _Entry(NamedTuple):
    result: NodeCheckResult
    read_at: datetime

    def is_valid_at(self, now: datetime) -> bool:
        recheck_at = self.result.recheck_at
        if recheck_at is not None and recheck_at <= now:
            return False
        # A clock that is set back must not prolong the entry's life.
        return self.read_at <= now < self.read_at + MAX_AGE


class ExaminedCache:
    """The recent results of all NodePools. The keys are those of ``Observation.examined``."""

    def __init__(self) -> None:
        self._entries: dict[str, _Entry] = {}
        self._lock = Lock()

    def known(self, now: datetime) -> Mapping[str, NodeCheckResult]:
        """Return the results that are still valid at ``now``."""
        with self._lock:
            valid = (key for key, entry in self._entries.items() if entry.is_valid_at(now))
            return {key: self._entries[key].result for key in valid}

    def remember(self, examined: Mapping[str, NodeCheckResult], now: datetime) -> None:
        """Store the results that a sync has read at ``now``, and drop the results that are too old."""
        with self._lock:
            self._entries = {
                key: entry for key, entry in self._entries.items() if now < entry.read_at + MAX_AGE
            }
            self._entries |= {key: _Entry(result, now) for key, result in examined.items()}

    def forget(self, keys: Iterable[str]) -> None:
        """Drop the results with these keys, so that the next sync reads their Nodes again."""
        with self._lock:
            for key in keys:
                self._entries.pop(key, None)
