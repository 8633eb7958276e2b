"""Patches or deletes Kubernetes objects one by one for the cleanups at startup and at uninstall.

This module retries patches that conflict, supports dry runs, and records whether each object was
changed or caused an error. :mod:`hooks.cluster.sweep` decides which objects to change.
"""

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Final

from hooks.cluster.connection import Connection
from hooks.cluster.errors import ClusterError, Conflict, NotFound, NotServed
from hooks.cluster.resources import Resource
from hooks.cluster.responses import Json

_SMALL_PAGES: Final = {"limit": "50"}
"""The page size of a sweep's lists. Nodes are large, and the API cannot select them by annotation."""


@dataclass(frozen=True, slots=True)
class Kind:
    """A Kubernetes kind to list and edit in bulk: its name, such as ``NodePool``, and its API path.

    ``custom`` is true for a kind that a CRD defines. If that CRD is already uninstalled, the kind
    is treated as having no objects.
    """

    name: str
    resource: Resource
    custom: bool = False


@dataclass(frozen=True, slots=True)
class Change:
    """A record of one object that was patched or deleted.

    ``keys`` lists the annotations, labels and fields that were changed. It is empty if the object
    was deleted.
    """

    kind: str
    name: str
    namespace: str | None = None
    keys: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Failure:
    """A record of one object that could not be patched or deleted, with the error message.

    ``name`` is ``*`` if the objects of this kind could not even be listed.
    """

    kind: str
    name: str
    error: str
    namespace: str | None = None


@dataclass(slots=True)
class BulkEditor:
    """Patches and deletes Kubernetes objects, and lists each edit in ``changes`` or in ``failures``.

    The editor tries a patch up to ``attempts`` times if the patch conflicts with another update. In a
    dry run the editor writes nothing, and ``changes`` lists what would have changed.
    """

    connection: Connection
    attempts: int
    dry_run: bool = False
    changes: list[Change] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)

    def list_with_keys(
        self, kind: Kind, keys: Collection[str], namespace: str | None = None
    ) -> list[Json] | None:
        """Return the objects of a kind that have an annotation or label with one of the ``keys``."""
        return self.list_where(kind, lambda item: has_any_key(item, keys), namespace)

    def list_where(
        self,
        kind: Kind,
        is_wanted: Callable[[Json], bool],
        namespace: str | None = None,
        labels: str = "",
    ) -> list[Json] | None:
        """Return the objects of a kind that match the selector ``labels``, and for which ``is_wanted`` holds.

        Return an empty list if the kind is a custom resource whose CRD is not installed. If listing
        fails for another reason, record the failure and return None.
        """
        query = {**_SMALL_PAGES, "labelSelector": labels} if labels else _SMALL_PAGES
        try:
            items = self.connection.items(kind.resource.collection_path(namespace), query)
            return [item for item in items if is_wanted(item)]
        except ClusterError as error:
            if kind.custom and isinstance(error, NotServed):
                return []
            self.failures.append(Failure(kind.name, "*", str(error)))
            return None

    def patch(self, kind: Kind, obj: Json, make_patch: Callable[[Json], list[Json]]) -> None:
        """Apply the JSON Patch that ``make_patch`` computes for an object, and record the result."""
        name, namespace = _name_and_namespace(obj)
        with self._noting_failure(kind, name, namespace):
            if self.dry_run:
                ops = make_patch(obj)
            else:
                path = kind.resource.object_path(name, namespace)
                ops = patch_with_retries(self.connection, path, obj, make_patch, self.attempts)
            if ops:
                self.changes.append(Change(kind.name, name, namespace, _changed_keys(ops)))

    def delete(self, kind: Kind, obj: Json) -> None:
        """Delete an object, provided that its UID is unchanged, and record the result."""
        name, namespace = _name_and_namespace(obj)
        with self._noting_failure(kind, name, namespace):
            if not self.dry_run:
                path = kind.resource.object_path(name, namespace)
                self.connection.delete(path, uid=obj["metadata"]["uid"])
            self.changes.append(Change(kind.name, name, namespace))

    @contextmanager
    def _noting_failure(self, kind: Kind, name: str, namespace: str | None) -> Iterator[None]:
        """Record an error of the enclosed edit, unless the object no longer exists."""
        try:
            yield
        except NotFound:
            return
        except ClusterError as error:
            self.failures.append(Failure(kind.name, name, str(error), namespace))


def patch_with_retries(
    connection: Connection,
    path: str,
    obj: Json,
    make_patch: Callable[[Json], list[Json]],
    attempts: int,
) -> list[Json]:
    """Send and return the JSON Patch for ``obj``. After a conflict, read the object and start again."""
    ops = make_patch(obj)
    try:
        if ops:
            connection.patch(path, ops)
    except Conflict:
        if attempts <= 1:
            raise
        return patch_with_retries(connection, path, connection.get(path), make_patch, attempts - 1)
    return ops


def has_any_key(item: Json, keys: Collection[str]) -> bool:
    """Return whether an object has an annotation, a label or a taint with one of the ``keys``."""
    meta = item["metadata"]
    present = (meta.get("annotations") or {}).keys() | (meta.get("labels") or {}).keys()
    present |= {taint["key"] for taint in (item.get("spec") or {}).get("taints") or ()}
    return not present.isdisjoint(keys)


def _name_and_namespace(item: Json) -> tuple[str, str | None]:
    meta = item["metadata"]
    return meta["name"], meta.get("namespace")


def _changed_keys(ops: list[Json]) -> tuple[str, ...]:
    """Return the annotation keys, label keys and field names that a JSON Patch changes."""
    keys = []
    for op in ops:
        if op["op"] == "test":
            continue
        # A path is /metadata/annotations/KEY, /metadata/labels/KEY, or names a field in its second part.
        path = op["path"].split("/")
        key = path[2] if op["path"].startswith(("/spec/", "/metadata/owner")) else path[-1]
        keys.append(key.replace("~1", "/").replace("~0", "~"))
    return tuple(dict.fromkeys(keys))
