"""The embedded store's client, with a log of its writes, injected errors and watches that can break."""

from collections.abc import Iterator
from datetime import UTC, datetime
from typing import override

from noderotation.simulator.cluster.apiclient import Listing, Resource, WatchEvent
from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.objects import Obj, name_of, namespace_of, uid_of
from noderotation.simulator.cluster.store.client import StoreClient, StoreWatch
from noderotation.simulator.cluster.store.identity import copied, uid_at
from tests.support.api.editable_store import EditableStore, Objects, key_of


class SpiedApi(StoreClient):
    """A client of a new store. ``writes`` lists every write that was asked for, except those of Events."""

    def __init__(self, *served: Resource) -> None:
        self._objects: Objects = {}
        self.store = EditableStore(lambda: datetime(2026, 1, 1, tzinfo=UTC), self._objects, served)
        super().__init__(self.store)
        self.writes: list[tuple[str, str, str]] = []
        self.refusals: dict[tuple[str, str], ApiError] = {}
        self._watches: list[_BreakableWatch] = []

    # --- The calls of the code under test. ---

    @override
    def list_all(self, resource: Resource) -> Listing:
        self._refuse("list", resource)
        return super().list_all(resource)

    @override
    def watch(self, resource: Resource, resource_version: str) -> StoreWatch:
        self._refuse("watch", resource)
        watch = _BreakableWatch(self.store, resource, int(resource_version))
        self._watches.append(watch)
        return watch

    @override
    def create(self, resource: Resource, obj: Obj) -> Obj:
        self._write("create", resource, obj)
        return super().create(resource, obj)

    @override
    def update(self, resource: Resource, obj: Obj, subresource: str = "") -> Obj:
        self._write(f"update {subresource}".strip(), resource, obj)
        return super().update(resource, obj, subresource)

    @override
    def delete(self, resource: Resource, obj: Obj) -> None:
        self._write("delete", resource, obj)
        super().delete(resource, obj)

    def _write(self, verb: str, resource: Resource, obj: Obj) -> None:
        if resource.kind != "Event":
            self.writes.append((verb, resource.kind, name_of(obj)))
        self._refuse(verb, resource)

    def _refuse(self, verb: str, resource: Resource) -> None:
        refusal = self.refusals.get((verb, resource.plural))
        if refusal is not None:
            raise refusal

    # --- What the test does. ---

    def put(self, obj: Obj) -> Obj:
        """Create or replace an object as it is, and report that to the watches."""
        return copied(self.store.put(self.resource_of(obj), self._with_uid(obj)))

    def place(self, obj: Obj) -> None:
        """Store an object exactly as it is, with its resourceVersion. No watch reports that."""
        entries = self._objects.setdefault(self.resource_of(obj).plural, {})
        entries[key_of(namespace_of(obj), name_of(obj))] = copied(obj)

    def put_untold(self, obj: Obj) -> None:
        """Replace an object in a way that no watch will ever report."""
        changed = self._with_uid(obj)
        self.store.touch(changed)
        self.place(changed)

    def _with_uid(self, obj: Obj) -> Obj:
        known = self.store.find(self.resource_of(obj), namespace_of(obj), name_of(obj))
        stored = copied(obj)
        uid = uid_of(known) if known else uid_at(self.store.revision + 1)
        stored["metadata"].setdefault("uid", uid)
        return stored

    def take_away(self, obj: Obj) -> None:
        """Delete an object without a grace period, as the garbage collector would."""
        self.store.delete(self.resource_of(obj), namespace_of(obj), name_of(obj), grace_seconds=0)

    def refuse(self, verb: str, plural: str, error: ApiError) -> None:
        """Answer every such call with an error from now on."""
        self.refusals[verb, plural] = error

    def names(self, plural: str) -> list[str]:
        (resource,) = (each for each in self.store.served if each.plural == plural)
        return sorted(map(name_of, self.store.all(resource)))

    def resource_of(self, obj: Obj) -> Resource:
        return next(
            resource
            for resource in self.store.served
            if (resource.api_version, resource.kind) == (obj["apiVersion"], obj["kind"])
        )

    def events_after(self, resource: Resource, version: int) -> list[tuple[int, WatchEvent]]:
        """Return what a watch of the kind would report, with the revision of each event."""
        return [
            (event.revision, WatchEvent(event.type, copied(event.obj)))
            for event in self.store.events_after(version)
            if event.resource == resource
        ]

    def is_watched(self, *plurals: str) -> bool:
        """Return whether each of these kinds has an open watch."""
        return {watch.plural for watch in self._watches if watch.is_open}.issuperset(plurals)

    def break_watches(self, endings: dict[str, ApiError | None]) -> None:
        """End the open watches of these kinds, with an error or without one."""
        for watch in tuple(self._watches):
            if watch.plural in endings:
                watch.error = endings[watch.plural]
                watch.close()


class _BreakableWatch(StoreWatch):
    error: ApiError | None = None

    @property
    def plural(self) -> str:
        return self._resource.plural

    @property
    def is_open(self) -> bool:
        return not self._closed.is_set()

    @override
    def __iter__(self) -> Iterator[WatchEvent]:
        yield from super().__iter__()
        if self.error is not None:
            raise self.error
