"""The API calls with which the hook server writes the history: RotationRecords and NodeInventories."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Final, TypeVar

from hooks import names
from hooks.cluster.connection import Connection
from hooks.cluster.errors import AlreadyExists, Conflict, NotFound
from hooks.cluster.inventory_changes import inventory_patch, replay_changes
from hooks.cluster.parsing import parse_api_object
from hooks.cluster.resources import NODEINVENTORIES, ROTATIONRECORDS, Resource
from hooks.cluster.responses import Json
from hooks.history.manifests import inventory_manifest, record_manifest
from hooks.history.model import NodeInventory, RotationRecord
from hooks.history.retention import StoredRecord
from hooks.protocol.history import parse_node_inventory
from hooks.rotation.model.durations import parse_timestamp

T = TypeVar("T")

_METADATA: Final = "application/json;as=PartialObjectMetadata{};g=meta.k8s.io;v=v1,application/json"


@dataclass(frozen=True, slots=True)
class HistoryApi:
    """Reads and writes the objects of the history. Every method raises a ClusterError if its call fails."""

    connection: Connection

    @property
    def _brief(self) -> Connection:
        """The connection on which the API server responds with only the metadata of an object."""
        return self.connection.accepting(_METADATA.format(""))

    def read_inventory(
        self, pool: str, known: NodeInventory | None, meta: Json
    ) -> tuple[NodeInventory | None, Json]:
        """Return a NodePool's inventory and its metadata, or None and ``{}`` if it does not exist.

        If an earlier version is ``known``, with the metadata ``meta``, try to read only the changes.
        """
        path = NODEINVENTORIES.object_path(pool)
        try:
            if known is not None:
                with self.connection.count("get", NODEINVENTORIES):
                    current = self._brief.get(path)["metadata"]
                if inventory := replay_changes(known, meta, current):
                    return inventory, current
            with self.connection.count("get", NODEINVENTORIES):
                found = self.connection.get(path)
        except NotFound:
            return None, {}
        inventory = parse_api_object(parse_node_inventory, f"NodeInventory {pool}", found)
        return inventory, found["metadata"]

    def write_inventory(self, old: NodeInventory | None, meta: Json, new: NodeInventory) -> Json:
        """Change the inventory from ``old`` to ``new``, and return its new metadata.

        Raise Conflict or NotFound if the stored inventory no longer has the resourceVersion in ``meta``.
        """
        if old is None:
            path, body = NODEINVENTORIES.collection_path(), inventory_manifest(new)
            with self.connection.count("create", NODEINVENTORIES):
                return dict(self._brief.create(path, body)["metadata"])
        path, body = NODEINVENTORIES.object_path(new.node_pool), inventory_patch(old, meta, new)
        with self.connection.count("patch", NODEINVENTORIES):
            return dict(self._brief.merge(path, body)["metadata"])

    def delete_inventory(self, pool: str, meta: Json) -> None:
        """Delete an inventory, unless it has changed since ``meta`` was read."""
        self._delete(NODEINVENTORIES, pool, meta["uid"], meta["resourceVersion"])

    def inventory_names(self) -> list[str]:
        """Return the names of all inventories."""
        return self._list(NODEINVENTORIES, lambda meta: str(meta["name"]))

    def create_record(self, record: RotationRecord) -> bool:
        """Create a record. Return False if the record already exists."""
        path, body = ROTATIONRECORDS.collection_path(), record_manifest(record)
        try:
            with self.connection.count("create", ROTATIONRECORDS):
                self._brief.create(path, body)
        except AlreadyExists:
            return False
        return True

    def stored_records(self) -> list[StoredRecord]:
        """Return the metadata of all records."""
        return list(filter(None, self._list(ROTATIONRECORDS, _stored_record)))

    def delete_record(self, record: StoredRecord) -> None:
        """Delete a record, unless another replica has done so."""
        self._delete(ROTATIONRECORDS, record.name, record.uid, None)

    def _list(self, kind: Resource, pick: Callable[[Json], T]) -> list[T]:
        items = self.connection.accepting(_METADATA.format("List")).items(kind.collection_path())
        with self.connection.count("list", kind):
            return [pick(item["metadata"]) for item in items]

    def _delete(self, kind: Resource, name: str, uid: str, version: str | None) -> None:
        path = kind.object_path(name)
        with suppress(NotFound, Conflict), self.connection.count("delete", kind):
            self.connection.delete(path, uid=uid, resource_version=version)


def _stored_record(meta: Json) -> StoredRecord | None:
    created = parse_timestamp(meta.get("creationTimestamp"))
    if not isinstance(created, datetime) or meta.get("deletionTimestamp"):
        return None
    pool = (meta.get("labels") or {}).get(names.NODEPOOL_LABEL, "")
    return StoredRecord(created, meta["name"], meta["uid"], pool)
