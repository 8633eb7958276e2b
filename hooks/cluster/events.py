"""Creates Kubernetes Events without creating the same Event twice.

The names of created Events are cached, so a repeated Event costs no API call. If the API server is
unavailable, the Event is retried in a later sync. An Event that the API server rejects is not
retried, because it would be rejected again.

This module also builds the Event objects for rotations. :mod:`hooks.cluster.drain` builds those for
graceful drains, and :mod:`hooks.rotation` decides which rotation Events to emit and when.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime
from typing import Final, Protocol

from hooks import names
from hooks.cluster.errors import ClusterError, OutOfTime, Unavailable
from hooks.cluster.responses import Json
from hooks.cluster.verbs import EVENT_TIMEOUT
from hooks.lru import LRUCache
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.writes import EmitEvent

MAX_NOTE_BYTES: Final = 1000
"""The maximum length of an Event's ``note`` in bytes. The API server rejects more than 1024."""
EVENT_CACHE_SIZE: Final = 100_000
"""The maximum number of Event names to cache. The least recently used name is dropped first."""
EVENT_RETRY_SYNCS: Final = 10
"""The number of syncs to wait before retrying an Event when the API server was unavailable."""
MAX_EVENTS_PER_SYNC: Final = 20
"""The maximum number of Events that a sync creates after its writes. The next sync creates the rest."""


class EventApi(Protocol):
    """The part of :class:`hooks.cluster.verbs.Api` that :class:`EventRecorder` needs to create Events."""

    def briefly(self, seconds: float) -> EventApi:
        """Return a copy of this client whose deadline is at most ``seconds`` from now."""

    def create_event(self, namespace: str, body: Json) -> bool:
        """Create an Event. Return False if an Event with the same name already exists."""


class EventCache:
    """Remembers which Events need no further API call, which have failed, and which have been counted.

    An Event needs no further call if this process created it, found that it exists, or had it
    rejected by the API server.

    After a temporary failure, the Event is skipped the next ``pause`` times that it is requested.
    An Event API that hangs therefore does not delay every sync.

    An Event can stand for a state change that the metrics count, such as a completed rotation. The
    change is counted once, even if creating the Event takes several attempts.
    """

    def __init__(self, pause: int = 0) -> None:
        self._pause = pause
        self._done: LRUCache[str, str] = LRUCache(EVENT_CACHE_SIZE)
        self._remaining_skips: LRUCache[str, int] = LRUCache(EVENT_CACHE_SIZE)
        self._counted: LRUCache[str, str] = LRUCache(EVENT_CACHE_SIZE)

    def is_done(self, name: str) -> bool:
        """Return whether the Event with this name is cached as needing no further API call.

        The lookup marks the name as recently used, which keeps it in the cache.
        """
        return self._done.get(name) is not None

    def should_create(self, name: str) -> bool:
        """Return whether the caller should try to create the Event with this name now.

        Return False if the Event needs no further API call, or is paused after a failed attempt.
        Each call for a paused Event shortens the pause by one.
        """
        if self.is_done(name):
            return False
        skips = self._remaining_skips.get(name)
        if not skips:
            return True
        self._remaining_skips.put(name, skips - 1)
        return False

    def remember(self, name: str) -> None:
        """Record that the Event with this name needs no further API call."""
        self._done.put(name, name)

    def fail(self, name: str) -> None:
        """Record that creating the Event failed temporarily, so that the next attempts are skipped."""
        self._remaining_skips.put(name, self._pause)

    def count(self, name: str) -> bool:
        """Mark the Event as counted in the metrics, and return True if it was not already marked."""
        return self._counted.put(name, name) is None


class EventRecorder:
    """Creates the Events of one sync, and collects the names of those that the metrics should count.

    ``counted`` contains the names of the Events that did not exist before. It includes Events that
    could not be created, so that a state change is counted even when the Event API fails. Each
    process counts an Event at most once.
    """

    def __init__(self, api: EventApi, cache: EventCache) -> None:
        self._api = api
        self._cache = cache
        self.counted: set[str] = set()

    def record(self, write: EmitEvent) -> None:
        """Create the Event that ``write`` describes, unless the cache says to skip it.

        API errors are ignored, except for OutOfTime, which means that no request was sent.
        """
        self.create(event_body(write))

    def create(self, body: Json) -> None:
        """Create an Event from a complete Event object, unless the cache says to skip it.

        API errors are ignored, except for OutOfTime, which means that no request was sent.
        """
        self._create(self._api, body)

    def record_best_effort(self, events: Iterable[EmitEvent]) -> None:
        """Create the Events that report on a finished sync, spending at most one second on all of them.

        This method never raises. Events that it has no time for are left for the next sync.
        """
        due = [event for event in events if self._cache.should_create(event.name)]
        if not due:
            return
        api = self._api.briefly(EVENT_TIMEOUT)
        try:
            for event in due[:MAX_EVENTS_PER_SYNC]:
                if not self._create(api, event_body(event)):
                    return
        except OutOfTime:
            return

    def _create(self, api: EventApi, body: Json) -> bool:
        """Create an Event unless the cache says to skip it. Return False only if the API call failed."""
        name = body["metadata"]["name"]
        if not self._cache.should_create(name):
            return True
        created: bool | None = None
        try:
            created = api.create_event(body["metadata"]["namespace"], body)
            self._cache.remember(name)
        except OutOfTime:
            raise
        except Unavailable:
            self._cache.fail(name)
        except ClusterError:
            self._cache.remember(name)
        if created is not False and self._cache.count(name):
            self.counted.add(name)
        return created is not None


def event_body(write: EmitEvent) -> Json:
    """Return the events.k8s.io/v1 Event about a NodePool or NodeClaim that ``write`` describes.

    These kinds are cluster-scoped, so the Event belongs in the ``default`` namespace.
    """
    regarding = {
        "apiVersion": "karpenter.sh/v1",
        "kind": write.kind,
        "name": write.regarding,
        "uid": write.regarding_uid,
    }
    return {
        "apiVersion": "events.k8s.io/v1",
        "kind": "Event",
        "metadata": {"name": write.name, "namespace": names.EVENT_NAMESPACE},
        "reportingInstance": names.DECORATOR_CONTROLLER,
        "action": "Rotate",
        "reason": write.reason,
        "type": "Warning" if write.warning else "Normal",
        "regarding": {key: value for key, value in regarding.items() if value},
        **common_event_fields(write.at, write.note),
    }


def common_event_fields(at: datetime, note: str) -> Json:
    """Return the fields that all Events share: ``eventTime``, ``reportingController`` and ``note``."""
    return {
        "eventTime": format_timestamp(at).removesuffix("Z") + ".000000Z",
        "reportingController": names.REPORTING_CONTROLLER,
        "note": note.encode()[:MAX_NOTE_BYTES].decode(errors="ignore"),
    }
