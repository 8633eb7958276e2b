"""Watches: what happens to the objects that a query means.

Owns the stream of events, in real time. An object that begins or ceases to match the selectors is
ADDED or DELETED for the watch. Seen in: apiserver v0.36.3 pkg/storage/cacher (cache_watcher.go:
convertToWatchEvent), pkg/endpoints/handlers/watch.go.
"""

import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Final

from pydantic_core import to_json

from noderotation.simulator.cluster.httpapi.bodies import failure
from noderotation.simulator.cluster.httpapi.httpserver import Request
from noderotation.simulator.cluster.httpapi.reading import matcher_of
from noderotation.simulator.cluster.httpapi.targets import Target, is_set
from noderotation.simulator.cluster.objects import Key, Obj, key_of, namespace_of
from noderotation.simulator.cluster.store.apierrors import bad_request, too_old
from noderotation.simulator.cluster.store.eventconversion import from_stored, stored_kind
from noderotation.simulator.cluster.store.queryselectors import Matcher
from noderotation.simulator.cluster.store.store import ObjectStore, StoreEvent

_DEFAULT_SECONDS: Final = 1800.0
_LOOK_AGAIN_SECONDS: Final = 0.5

type Event = tuple[str, Obj]


@dataclass(slots=True)
class _Watch:
    """One watch: up to where it has told, and what it counts as there."""

    store: ObjectStore
    target: Target
    matcher: Matcher
    told: int
    there: dict[Key, Obj] = field(default_factory=dict)

    def recall(self, until: int) -> None:
        """Learn what matched at a revision, without telling it."""
        if self.matcher.takes_all:
            return
        for event in self.store.events_after(0):
            if event.revision > until:
                break
            self._event_of(event)

    def initial(self) -> Iterator[Event]:
        """Tell everything that is there now."""
        items, self.told = self.store.snapshot(
            stored_kind(self.target.resource), self.target.namespace
        )
        for obj in items:
            shown = from_stored(self.target.resource, obj)
            if self.matcher.matches(shown):
                self.there[key_of(obj)] = shown
                yield "ADDED", shown

    def news(self) -> Iterator[Event]:
        """Tell what has happened since."""
        for event in self.store.events_after(self.told):
            self.told = event.revision
            told = self._event_of(event)
            if told is not None:
                yield told

    def end_of_initial(self) -> Event:
        """Tell that everything that was there has been told. No other bookmark is ever sent."""
        metadata = {
            "resourceVersion": str(self.told),
            "annotations": {"k8s.io/initial-events-end": "true"},
        }
        resource = self.target.resource
        return "BOOKMARK", {
            "kind": resource.kind,
            "apiVersion": resource.api_version,
            "metadata": metadata,
        }

    def _event_of(self, event: StoreEvent) -> Event | None:
        target = self.target
        if event.resource != stored_kind(target.resource):
            return None
        if target.namespace not in {None, namespace_of(event.obj)}:
            return None
        shown = from_stored(target.resource, event.obj)
        if self.matcher.takes_all:
            return event.type, shown
        before = self.there.pop(key_of(event.obj), None)
        if event.type != "DELETED" and self.matcher.matches(shown):
            self.there[key_of(event.obj)] = shown
            return ("ADDED" if before is None else "MODIFIED"), shown
        if before is None:
            return None
        # As it was when it still matched, but under the version that ended that.
        version = shown["metadata"]["resourceVersion"]
        return "DELETED", before | {"metadata": before["metadata"] | {"resourceVersion": version}}


def watch(
    store: ObjectStore, target: Target, request: Request, stopped: Callable[[], bool]
) -> Iterator[bytes]:
    """Return the events, each as a line of JSON; raises ApiError 400 before the first.

    ``timeoutSeconds=0`` ends it when all is told that has happened; the real server would take it
    for its default.
    """
    matcher = matcher_of(target, request)
    version = request.query.get("resourceVersion") or "0"
    if not version.isdecimal():
        raise bad_request(f"resourceVersion: Invalid value: {version!r}")
    seconds = float(request.query.get("timeoutSeconds") or _DEFAULT_SECONDS)
    opened = _Watch(store, target, matcher, int(version))

    def events() -> Iterator[Event]:
        if opened.told > store.revision:
            yield "ERROR", failure(too_old(str(opened.told)))
            return
        if is_set(request, "sendInitialEvents"):
            yield from opened.initial()
            yield opened.end_of_initial()
        elif version == "0":
            yield from opened.initial()
        else:
            opened.recall(opened.told)
        end = time.monotonic() + seconds
        while not stopped():
            yield from opened.news()
            left = end - time.monotonic()
            if left <= 0:
                return
            store.wait_for_change(opened.told, min(_LOOK_AGAIN_SECONDS, left))

    return (to_json({"type": event, "object": obj}) + b"\n" for event, obj in events())
