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
        """Return a copy of this client whose API calls must all finish within ``seconds`` from now.

        If this client already has an earlier deadline, the copy keeps that deadline.
        """

    def create_event(self, namespace: str, body: Json) -> bool:
        """Create an Event. Return False if an Event with the same name already exists."""


class EventCache:
    """An in-memory record of Kubernetes Events by name, which avoids repeated API calls and double counting.

    An Event needs no further API call once this process has created it or found that it exists. The
    same applies if the API server rejected the Event.

    After a temporary failure, the next ``pause`` attempts to create that Event are skipped. An
    Event API that hangs therefore does not delay every sync.

    Some Events also increase a Prometheus counter, such as the number of completed rotations. The
    cache ensures that each Event is counted once, even if creating it takes several attempts.
    """

    def __init__(self, pause: int = 0) -> None:
        self._pause = pause
        self._done: LRUCache[str, str] = LRUCache(EVENT_CACHE_SIZE)
        self._remaining_skips: LRUCache[str, int] = LRUCache(EVENT_CACHE_SIZE)
        self._counted: LRUCache[str, str] = LRUCache(EVENT_CACHE_SIZE)

    def is_done(self, name: str) -> bool:
        """Return whether the named Event is known to exist already or to have been rejected.

        Such an Event needs no further API call. The lookup marks the name as recently used, which
        keeps the name in the cache.
        """
        return self._done.get(name) is not None

    def should_create(self, name: str) -> bool:
        """Return whether the caller should try to create the Event with this name now.

        Return False if the Event is known to exist or was rejected by the API server. After a
        temporary failure, also return False for a fixed number of calls with this name (the
        constructor's ``pause``), which delays the retry.
        """
        if self.is_done(name):
            return False
        skips = self._remaining_skips.get(name)
        if not skips:
            return True
        self._remaining_skips.put(name, skips - 1)
        return False

    def remember(self, name: str) -> None:
        """Record that the named Event exists or was rejected, so that it is not sent again."""
        self._done.put(name, name)

    def fail(self, name: str) -> None:
        """Record a temporary failure to create the named Event, in order to delay the retry.

        :meth:`should_create` then returns False for this name a fixed number of times (the
        constructor's ``pause``).
        """
        self._remaining_skips.put(name, self._pause)

    def count(self, name: str) -> bool:
        """Return True only the first time that an Event name is passed, so that metrics count it once."""
        return self._counted.put(name, name) is None


class EventRecorder:
    """Creates the Kubernetes Events of one sync, and records which of them are new.

    The attribute ``counted`` contains the names of the new Events. Callers use it to update the
    Prometheus counters, such as the number of completed rotations. An Event that could not be
    created also counts as new, so the counters stay correct when the Event API fails. Each process
    counts an Event at most once.
    """

    def __init__(self, api: EventApi, cache: EventCache) -> None:
        self._api = api
        self._cache = cache
        self.counted: set[str] = set()

    def record(self, write: EmitEvent) -> None:
        """Create the Kubernetes Event that ``write`` describes.

        The Event is skipped if it is known to exist, was rejected, or is waiting for a retry. API
        errors are ignored. Only OutOfTime is raised, which means that time ran out before
        the request was sent.
        """
        self.create(event_body(write))

    def create(self, body: Json) -> None:
        """Create a Kubernetes Event from its complete manifest, ``body``.

        The Event is skipped if it is known to exist, was rejected, or is waiting for a retry. API
        errors are ignored. Only OutOfTime is raised, which means that time ran out before
        the request was sent.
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
        """Try to create the Event ``body``, and return False only if the API call failed.

        The Event is skipped if it is known to exist, was rejected, or is waiting for a retry. A
        skipped Event returns True.
        """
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
    """Build the events.k8s.io/v1 Event object that ``write`` describes.

    The Event is about a NodePool or a NodeClaim. These kinds are cluster-scoped, so the Event
    belongs in the ``default`` namespace.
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
