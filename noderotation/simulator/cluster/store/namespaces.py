"""The end of a namespace: everything in it goes first.

Owns what the namespace controller and the ``kubernetes`` finalizer do together. Seen in: kubernetes
v1.36.3 pkg/registry/core/namespace/storage and pkg/controller/namespace/deletion.
"""

from datetime import datetime

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.objects import Obj, is_terminating, metadata_of, name_of
from noderotation.simulator.cluster.store import kinds
from noderotation.simulator.cluster.store.identity import stamp
from noderotation.simulator.cluster.store.storage import Storage


def terminating(namespace: Obj, now: datetime) -> Obj:
    """Return the namespace as one that is being deleted."""
    metadata = metadata_of(namespace) | {"deletionTimestamp": stamp(now)}
    return namespace | {"metadata": metadata, "status": {"phase": "Terminating"}}


def contents_of(storage: Storage, name: str) -> list[tuple[Resource, Obj]]:
    """Return everything that lives in a namespace."""
    return [
        (resource, obj)
        for resource in storage.served()
        if resource.namespaced
        for obj in storage.all(resource, name)
    ]


def emptied(storage: Storage, name: str) -> Obj | None:
    """Return the namespace if it is being deleted and nothing is left in it."""
    collection = storage.of(kinds.NAMESPACES)
    namespace = None if collection is None else collection.find("", name)
    if namespace is None or not is_terminating(namespace):
        return None
    return None if contents_of(storage, name_of(namespace)) else namespace
