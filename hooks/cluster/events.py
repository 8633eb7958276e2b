"""Creates Kubernetes Events without creating the same Event twice.

The names of created Events are cached, so a repeated Event costs no API call. If the API server is
unavailable, the Event is retried in a later sync. An Event that the API server rejects is not
retried, because it would be rejected again.

This module also builds the Event objects for rotations. :mod:`hooks.cluster.drain` builds those for
graceful drains, and :mod:`hooks.rotation` decides which rotation Events to emit and when.
"""

from collections.abc import Container, Iterable
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.cluster.errors import ClusterError, OutOfTime, Unavailable
from hooks.cluster.responses import Json
from hooks.cluster.verbs import EVENT_TIMEOUT, BaseClient
from hooks.lru import LRUCache
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.writes import MAX_NOTE_BYTES, EmitEvent

_KEPT_ENDING_BYTES: Final = 400
"""How much of the end of an overlong message is kept. A message ends with what the user should do."""
_POLICY_API: Final = f"{names.POLICY_GROUP}/{names.POLICY_VERSION}"
EVENT_CACHE_SIZE: Final = 100_000
"""The maximum number of Event names to cache. The least recently used name is dropped first."""
EVENT_RETRY_SYNCS: Final = 10
"""The number of syncs to wait before retrying an Event when the API server was unavailable."""
MAX_EVENTS_PER_SYNC: Final = 20
"""The maximum number of Events that a sync creates after its writes. The next sync creates the rest."""
WARNING_INTERVAL: Final = timedelta(hours=20)
"""The least time between two Warnings with the same topic. Each day's window must get its Warning."""


class EventCache:
    """Remembers the names of Kubernetes Events, so that this process creates each Event only once.

    The cache also tracks which Events have already increased a Prometheus counter. After a temporary
    API failure, the cache makes callers skip their next ``pause`` attempts to create that Event.
    """

    def __init__(self, pause: int = 0) -> None:
        self._pause = pause
        # The Events that this process created, found to exist, or had rejected by the API server.
        self._done: LRUCache[str, str] = LRUCache(EVENT_CACHE_SIZE)
        # Skipping attempts after a failure keeps an Event API that hangs from delaying every sync.
        self._remaining_skips: LRUCache[str, int] = LRUCache(EVENT_CACHE_SIZE)
        # Some Events increase a Prometheus counter, such as the number of completed rotations.
        # Each Event is counted once, even if creating the Event takes several attempts.
        self._counted: LRUCache[str, str] = LRUCache(EVENT_CACHE_SIZE)
        # When each object last got a Warning with each topic.
        self._warned: LRUCache[tuple[str, str], datetime] = LRUCache(EVENT_CACHE_SIZE)

    def __contains__(self, name: object) -> bool:
        """Return whether the named Event is known to exist, or was rejected by the API server."""
        # The lookup marks the name as recently used, which keeps the name in the cache.
        return isinstance(name, str) and self._done.get(name) is not None

    @property
    def failed(self) -> Container[str]:
        """The names of the Events that could not be created at some time, because the API was unavailable."""
        return self._remaining_skips

    def should_create(self, name: str) -> bool:
        """Return whether the caller should try to create the named Event now.

        Return False if the Event is known to exist, if the API server has rejected it, or during the
        pause that follows a temporary API failure.
        """
        if name in self:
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
        """Record that creating the named Event failed temporarily, in order to delay its retry."""
        self._remaining_skips.put(name, self._pause)

    def is_repetition(self, event: EmitEvent) -> bool:
        """Return whether the Event's object has had a Warning with the same topic within a day."""
        warned = self._warned.get((event.regarding_uid, event.topic))
        return warned is not None and event.at - warned < WARNING_INTERVAL

    def remember_warning(self, event: EmitEvent) -> None:
        """Record that the Warning exists, so that further ones with its topic are repetitions."""
        self._warned.put((event.regarding_uid, event.topic), event.at)

    def count(self, name: str) -> bool:
        """Return True the first time that this Event name is passed, and False after that.

        Callers use the result to increase a Prometheus counter only once for each Event.
        """
        return self._counted.put(name, name) is None


class EventRecorder:
    """Creates the Kubernetes Events of one sync, and collects the names of the new ones in ``counted``.

    An Event is new unless it already existed or an earlier sync counted it. For each new Event, the
    caller updates Prometheus counters such as the number of completed rotations.
    """

    def __init__(self, api: BaseClient, cache: EventCache) -> None:
        self._api = api
        self._cache = cache
        self.counted: set[str] = set()

    def record(self, write: EmitEvent) -> None:
        """Create the NodePool or NodeClaim Event that ``write`` describes, unless it already exists.

        Ignore errors from the API server. Raise OutOfTime if the deadline of the sync has passed.
        """
        self._record(self._api, write)

    def create(self, body: Json) -> None:
        """Create a Kubernetes Event from the manifest ``body``, unless an Event with that name exists.

        Ignore errors from the API server. Raise OutOfTime if the API client's deadline has passed.
        """
        self._create(self._api, body)

    def record_best_effort(self, events: Iterable[EmitEvent]) -> None:
        """Try to create the given Kubernetes Events, spending at most one second in total.

        Stop without raising an error when the time is up, an API call fails, or
        :data:`MAX_EVENTS_PER_SYNC` Events have been sent. The next sync can create the remaining Events.
        """
        due = [event for event in events if self._cache.should_create(event.name)]
        if not due:
            return
        api = self._api.briefly(EVENT_TIMEOUT)
        try:
            for event in due[:MAX_EVENTS_PER_SYNC]:
                if not self._record(api, event):
                    return
        except OutOfTime:
            return

    def _record(self, api: BaseClient, event: EmitEvent) -> bool:
        """Create the Event, as a Normal one if it repeats a Warning. Return False if the API call fails."""
        if event.name in self._cache:
            return True
        # An Event that notifies the team reports something new.
        if event.notice is None and self._cache.is_repetition(event):
            event = replace(event, warning=False)
        succeeded = self._create(api, event_body(event))
        if event.warning and event.topic and event.name in self._cache:
            self._cache.remember_warning(event)
        return succeeded

    def _create(self, api: BaseClient, body: Json) -> bool:
        """Create an Event from the manifest ``body``, and return False only if the API call fails.

        Return True without an API call if the cache shows that the Event exists, was rejected, or must
        wait before a retry.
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
        # An Event that could not be created also counts as new, so the Prometheus counters stay
        # correct when the Event API fails. Each process counts an Event at most once.
        if created is not False and self._cache.count(name):
            self.counted.add(name)
        return created is not None


def event_body(write: EmitEvent) -> Json:
    """Return the manifest of a Kubernetes Event (events.k8s.io/v1) about a cluster-scoped object."""
    regarding = {
        "apiVersion": _POLICY_API if write.kind == names.POLICY_KIND else "karpenter.sh/v1",
        "kind": write.kind,
        "name": write.regarding,
        "uid": write.regarding_uid,
    }
    return {
        "apiVersion": "events.k8s.io/v1",
        "kind": "Event",
        # An Event about a cluster-scoped object belongs in `default`.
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
        "note": _shorten(note),
    }


def _shorten(note: str) -> str:
    """Return the message, without its middle part if the message is too long for an Event."""
    encoded, gap = note.encode(), b" ... "
    if len(encoded) <= MAX_NOTE_BYTES:
        return note
    beginning = encoded[: MAX_NOTE_BYTES - _KEPT_ENDING_BYTES - len(gap)]
    return (beginning + gap + encoded[-_KEPT_ENDING_BYTES:]).decode(errors="ignore")
