"""Parse RotationRecords, NodeInventories and the objects that exist now into an :class:`Archive`."""

from collections.abc import Collection, Iterable
from datetime import datetime

from hooks import names
from hooks.history.coverage import last_written
from hooks.history.manifests import record_name
from hooks.history.model import Interval, NodeInventory, RotationRecord
from hooks.protocol.errors import ShapeError
from hooks.protocol.history import parse_node_inventory, parse_rotation_record
from noderotation.forecast.history.archive import Archive, InvalidObject
from noderotation.inputs.documents import Document, text_at, time_at
from noderotation.inputs.snapshot import SnapshotBuilder


def parse_archive(
    documents: Iterable[Document], origin: str, complete_kinds: Collection[str] = ()
) -> Archive:
    """Parse Kubernetes objects into an :class:`Archive`.

    ``complete_kinds`` are the kinds of which ``documents`` is known to contain all objects, even if there
    are none. An invalid record or inventory is kept as an :class:`InvalidObject`. Raise InputError for any
    other invalid object.
    """
    others, kinds, invalid = SnapshotBuilder(), set[str](), list[InvalidObject]()
    records: dict[str, RotationRecord] = {}
    inventories: list[NodeInventory] = []
    created: dict[str, datetime] = {}
    for document in documents:
        value, kind = document.value, str(document.value.get("kind"))
        kinds.add(kind)
        name = text_at(value, "metadata", "name")
        created_at = time_at(value, "metadata", "creationTimestamp")
        if kind not in {names.RECORD_KIND, names.INVENTORY_KIND}:
            others.add(document)
            if kind == "NodePool" and created_at:
                created[name] = created_at
            continue
        try:
            if kind == names.RECORD_KIND:
                # Dumps of different days overlap, and the name identifies a record.
                record = parse_rotation_record(value)
                records[record_name(record)] = record
            else:
                inventories.append(parse_node_inventory(value))
        except ShapeError as error:
            pool = text_at(value, "spec", "nodePool")
            invalid.append(InvalidObject(kind, name, str(error), pool, created_at))
    snapshot = others.build()
    ordered = sorted(records.values(), key=lambda r: (r.times.ended_at, r.node.node_claim))
    times = [snapshot.newest, *map(last_written, inventories)]
    times += [record.times.ended_at for record in ordered[-1:]]
    observed = [Interval(each.recording_since, each.recording_since) for each in inventories]
    observed += [interval for each in inventories for interval in each.observed]
    wanted = (names.RECORD_KIND, names.INVENTORY_KIND, names.POLICY_KIND, "NodePool", "NodeClaim")
    return Archive(
        records=tuple(ordered),
        inventories={each.node_pool: each for each in sorted(inventories, key=last_written)},
        invalid=tuple(invalid),
        fleet=snapshot.fleet,
        observed=tuple(sorted(observed)),
        pools_created=created,
        missing_kinds=frozenset(k for k in wanted if k not in kinds and k not in complete_kinds),
        complete_kinds=frozenset(complete_kinds),
        origin=origin,
        newest=max(filter(None, times), default=None),
    )
