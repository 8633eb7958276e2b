"""Remembers the evictions that this webhook process has denied.

The webhook denies an eviction while a rollout replaces the Pod, and records the wait in annotations on
the Deployment. This in-memory cache is a backup for those annotations. Without the cache, losing the
annotations could block a drain forever or restart the workload repeatedly.

The cache is empty when the process starts.
"""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from threading import Lock
from typing import Final

from hooks.drain.consequences import Verdict
from hooks.drain.last_replica import DENIALS
from hooks.drain.model import DenialHistory, Deployment, EvictionCase, Pod, ReadFailure, Review
from hooks.lru import LRUCache

MAX_REMEMBERED_PODS: Final = 10_000
"""The maximum number of Pods to remember. The least recently requested Pod is forgotten first."""
MIN_RETENTION: Final = timedelta(hours=1)
"""The minimum time for which a Pod is remembered after the last attempt to evict it.

Clients retry an eviction every few seconds, and jobs that retry a whole drain do so within this time.
"""
type Key = tuple[str, ...]
"""The cache key for a Pod: its UID, or its namespace and name if reading the Pod failed."""


@dataclass(frozen=True, slots=True)
class MemoryEntry:
    """A cache entry with the earlier denials of a Pod's eviction and the time of the latest attempt."""

    what: DenialHistory
    asked: datetime


# The annotations are lost if a GitOps tool prunes them, or if the Deployment is replaced or recreated. A
# missing permission can also keep the webhook from reading them. `hooks.drain.verdict` uses this cache in
# its decisions.
class DenialMemory:
    """A thread-safe cache of the Pods whose eviction this process has denied."""

    def __init__(self, timeout: timedelta) -> None:
        # An entry expires when the Pod's eviction has not been requested for this long.
        self._retention = max(2 * timeout, MIN_RETENTION)
        self._entries: LRUCache[Key, MemoryEntry] = LRUCache(MAX_REMEMBERED_PODS)
        # When each delay times out, by the Pod's namespace and name, which are known without any read.
        self._delays: LRUCache[Key, datetime] = LRUCache(MAX_REMEMBERED_PODS)
        # Makes each read-modify-write of the cache atomic.
        self._lock = Lock()

    def recall(self, case: EvictionCase) -> EvictionCase:
        """Look up the webhook's earlier denials of a Pod's eviction.

        Return a copy of ``case`` (the eviction being decided) that includes those denials.
        Call this after trying to read the Pod from the API server.
        """
        key, now = _key(case), case.terms.now
        with self._lock:
            if not isinstance(case.pod, ReadFailure):
                # The read succeeded, so forget the denials that were due to failed reads.
                self._entries.discard((case.review.namespace, case.review.pod))
            remembered = self._lookup(key, now)
            if remembered != DenialHistory():
                # Postpone the expiry of the entry.
                self._entries.put(key, MemoryEntry(remembered, now))
        return replace(case, remembered=remembered)

    def delayed_until(self, review: Review) -> datetime | None:
        """Return the timeout that this process stated in its last denial of the Pod's eviction, or None."""
        return self._delays.get((review.namespace, review.pod))

    def forget_withdrawn(self, case: EvictionCase) -> EvictionCase:
        """Forget the denials of a Pod's eviction if the rollout that should replace the Pod will not start.

        This happens when the Deployment sync hook cancels the webhook's rollout request. Return ``case``
        (the eviction being decided) without the denials if so, and unchanged otherwise. Call this after
        reading the Pod's Deployment.
        """
        # The Deployment's `withdrawn-at` annotation records a cancellation. The annotation only counts if
        # its time is between the first denial and now.
        if not isinstance(case.deployment, Deployment):
            return case
        since, withdrawn_at = case.remembered.denied_since, case.deployment.withdrawn_at
        if since is None or not isinstance(withdrawn_at, datetime):
            return case
        if not since <= withdrawn_at <= case.terms.now:
            return case
        with self._lock:
            # A concurrent request may have requested a new rollout for this Pod in the meantime.
            if self._lookup(_key(case), case.terms.now) == case.remembered:
                self._entries.discard(_key(case))
        # Without the denials, the next eviction can request a rollout again.
        return replace(case, remembered=DenialHistory())

    def note(self, case: EvictionCase, verdict: Verdict) -> None:
        """Remember that the Pod's eviction was denied, so that the webhook can stop denying after a timeout.

        Call this just before responding, after any patch to the Deployment has succeeded.
        """
        if verdict.until is not None:
            self._delays.put((case.review.namespace, case.review.pod), verdict.until)
        # Skip an eviction that was allowed, or that was denied because of a rollout for another Pod.
        if not verdict.counts:
            return
        key, now = _key(case), case.terms.now
        is_request = verdict.patch is not None and verdict.reason not in DENIALS
        with self._lock:
            previous = self._lookup(key, now)
            is_first = previous.denied_since is None or (is_request and not previous.recorded)
            since = now if is_first else previous.denied_since
            history = DenialHistory(since, recorded=previous.recorded or is_request)
            self._entries.put(key, MemoryEntry(history, now))

    def _lookup(self, key: Key, now: datetime) -> DenialHistory:
        entry = self._entries.get(key)
        return (
            DenialHistory() if entry is None or now - entry.asked > self._retention else entry.what
        )


def _key(case: EvictionCase) -> Key:
    if isinstance(case.pod, Pod):
        return (case.pod.uid,)
    return (case.review.namespace, case.review.pod)
