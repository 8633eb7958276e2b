"""The embedded cluster's store, with its objects in dictionaries that a test may edit directly.

Every API call passes the store's own rules. A test's edits pass none, so a test can set up any state,
such as a recorded object with its resourceVersion, or a Pod that is stuck in Terminating.
"""

from collections.abc import Callable, Iterable
from datetime import datetime
from typing import Final, override
from urllib.parse import unquote

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.httpapi.targets import Paths, Target
from noderotation.simulator.cluster.objects import Obj, name_of, namespace_of
from noderotation.simulator.cluster.store.eventconversion import served_versions
from noderotation.simulator.cluster.store.kinds import SERVED
from noderotation.simulator.cluster.store.storage import Collection, Storage, StoreEvent
from noderotation.simulator.cluster.store.store import ObjectStore

type Objects = dict[str, dict[str, Obj]]
"""The objects by the plural of their kind, and then by :func:`key_of`."""
_PATHS: Final = Paths(served_versions(SERVED))


def key_of(namespace: str | None, name: str) -> str:
    """Return ``namespace/name``, or only the name of a cluster-scoped object."""
    return f"{namespace}/{name}" if namespace else name


def target_of(path: str) -> Target:
    """Return the kind, namespace and name that an API path refers to."""
    target = _PATHS.target(unquote(path))
    assert target is not None, f"The embedded API server does not serve {path}."
    return target


class _Collection(Collection):
    def __init__(self, entries: dict[str, Obj]) -> None:
        super().__init__()
        self._entries = entries

    @override
    def find(self, namespace: str, name: str) -> Obj | None:
        return self._entries.get(key_of(namespace, name))

    @override
    def all(self, namespace: str | None) -> list[Obj]:
        return [obj for obj in self._entries.values() if namespace in {None, namespace_of(obj)}]

    @override
    def put(self, obj: Obj) -> None:
        self._entries[key_of(namespace_of(obj), name_of(obj))] = obj

    @override
    def remove(self, obj: Obj) -> None:
        del self._entries[key_of(namespace_of(obj), name_of(obj))]


class _Storage(Storage):
    def __init__(self, objects: Objects, revision: int) -> None:
        super().__init__(())
        self.kinds: dict[tuple[str, str], Resource] = {}
        self.objects = objects
        self.unlogged = revision
        """The number of changes that are not in the log, because a test made them."""

    @property
    @override
    def revision(self) -> int:
        return self.unlogged + super().revision

    @override
    def served(self) -> tuple[Resource, ...]:
        return tuple(self.kinds.values())

    @override
    def of(self, resource: Resource) -> Collection | None:
        if (resource.api_version, resource.plural) not in self.kinds:
            return None
        return _Collection(self.objects.setdefault(resource.plural, {}))

    @override
    def events_after(self, revision: int) -> list[StoreEvent]:
        return [event for event in self._log if event.revision > revision]


class EditableStore(ObjectStore):
    """A store that reads and writes ``objects``. Watches do not report a test's direct edits."""

    _storage: _Storage

    def __init__(
        self,
        clock: Callable[[], datetime],
        objects: Objects,
        served: Iterable[Resource] = SERVED,
        revision: int = 0,
    ) -> None:
        super().__init__(clock, ())
        self._storage = _Storage(objects, revision)
        self.serve(served)

    def serve(self, served: Iterable[Resource]) -> None:
        """Serve these kinds from now on, as if CRDs had been installed or removed."""
        self._storage.kinds = {(each.api_version, each.plural): each for each in served}

    def put(self, resource: Resource, obj: Obj) -> Obj:
        """Create or replace an object without applying any rule, and report that to the watches."""
        with self._storage.lock:
            is_new = self.find(resource, namespace_of(obj), name_of(obj)) is None
            return self._record("ADDED" if is_new else "MODIFIED", resource, obj)

    def touch(self, obj: Obj) -> None:
        """Give an object that a test has edited the next resourceVersion."""
        with self._storage.lock:
            self._storage.unlogged += 1
            obj["metadata"]["resourceVersion"] = str(self.revision)
