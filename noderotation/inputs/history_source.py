"""Read the input of ``history`` and ``report`` from files or from a cluster."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from datetime import UTC, datetime
from http import HTTPStatus
from pathlib import Path
from typing import Final

import click

from hooks import names
from hooks.cluster import resources
from hooks.cluster.connection import Connection
from hooks.cluster.errors import NotServed, Refused
from hooks.history.coverage import last_written
from hooks.history.manifests import record_name
from hooks.history.model import Interval, NodeInventory, RotationRecord
from hooks.protocol.errors import ShapeError
from hooks.protocol.history import parse_node_inventory, parse_rotation_record
from hooks.rotation.model.durations import format_timestamp
from noderotation.console import CannotTell
from noderotation.forecast.history.archive import Archive, InvalidObject
from noderotation.inputs.documents import (
    CLUSTER,
    STDIN,
    Document,
    files_of,
    source_of,
    text_at,
    time_at,
)
from noderotation.inputs.snapshot import SnapshotBuilder
from noderotation.inputs.source import Source

DUMP_COMMAND: Final = (
    "kubectl get nodeinventories,rotationpolicies,nodepools,nodeclaims,rotationrecords -o json"
)
_KINDS: Final = {
    names.INVENTORY_KIND: resources.NODEINVENTORIES,
    names.POLICY_KIND: resources.ROTATIONPOLICIES,
    "NodePool": resources.NODEPOOLS,
    "NodeClaim": resources.NODECLAIMS,
    # The records are read last, so that a node that ends meanwhile is found in at least one list.
    names.RECORD_KIND: resources.ROTATIONRECORDS,
}
_HISTORY_KINDS: Final = frozenset({names.INVENTORY_KIND, names.RECORD_KIND})


def read_archive(
    source: Source, notes: list[str], *, needs_history: bool = True, with_nodes: bool = False
) -> tuple[Archive, datetime]:
    """Return the archive and the time that counts as now, and append any remarks to ``notes``.

    Raise ClickException if reading fails, or with ``needs_history`` if the cluster offers no history.
    """
    source.start()  # An invalid --at is reported before anything is read.
    if source.files:
        files = ", ".join(map(source_of, source.files))
        archive = _parse_archive(source.documents(notes.append), files)
        if archive.missing_kinds >= {*_HISTORY_KINDS, "NodeClaim"}:
            raise CannotTell(
                f"Cannot tell: no {names.RECORD_KIND}, {names.INVENTORY_KIND} or NodeClaim was found in"
                f" {files}. Pass the output of `{DUMP_COMMAND}`."
            )
        notes += source.subfolder_notes()
    else:
        # A Node can outlive its NodeClaim. It is created later, so the Nodes are read first.
        kinds = {"Node": resources.NODES, **_KINDS} if with_nodes else _KINDS
        complete: set[str] = set()
        with source.connect() as cluster:
            connection = cluster.connection
            documents = _list_all(connection, kinds, complete, notes, needs_history=needs_history)
            origin = filter(None, ("cluster", cluster.name, "at", connection.host))
            archive = _parse_archive(documents, " ".join(origin), complete)
    now = source.start()
    # A dump shows nothing about the time after it was taken.
    if (newest := source.time_of_dump(archive.newest, now)) is not None:
        notes.append(
            f"The newest timestamp in the files, {format_timestamp(newest)}, counts as now. If the"
            " files were saved later, give that time with --at."
        )
        now = newest
    return archive, now


def saved_by(source: Source) -> datetime:
    """Return the latest time at which the files can have been saved. For a pipe, that is now."""
    now = source.start()
    times = (
        Path(path).stat().st_mtime if path != STDIN and Path(path).is_file() else now.timestamp()
        for path, _ in files_of(source.files, recursive=source.recursive)
    )
    return datetime.fromtimestamp(int(min(max(times), now.timestamp())), UTC)


def _list_all(
    connection: Connection,
    kinds: Mapping[str, resources.Resource],
    complete: set[str],
    notes: list[str],
    *,
    needs_history: bool,
) -> Iterator[Document]:
    """Yield the objects of all kinds, and add each kind that could be listed to ``complete``."""
    for kind, resource in kinds.items():
        implied = {"kind": kind, "apiVersion": resource.api_version}
        try:
            for item in connection.items(resource.collection_path()):
                yield Document(CLUSTER, {**item, **implied})
            complete.add(kind)
        except NotServed as error:
            if needs_history and kind in _HISTORY_KINDS:
                raise click.ClickException(
                    f"The cluster has no history, because the {kind} CRD is not installed. Apply"
                    " crds/rotationrecords.yaml, and noderotation records from then on."
                ) from error
            notes.append(f"The {kind} CRD is not installed.")
        except Refused as error:
            if error.status != HTTPStatus.FORBIDDEN:
                raise
            denied = f"You do not have permission to list {resource.plural}."
            if needs_history and kind == names.RECORD_KIND:
                raise click.ClickException(
                    f"{denied} Ask for a ClusterRole that allows `list` on rotationrecords and"
                    f" nodeinventories in the API group {names.POLICY_GROUP}."
                ) from error
            notes.append(denied)


def _parse_archive(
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
