"""Read the input of ``history`` and ``report`` from files or from a cluster."""

from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from http import HTTPStatus
from pathlib import Path
from typing import Final

import click

from hooks import names
from hooks.cluster import resources
from hooks.cluster.connection import Connection
from hooks.cluster.errors import NotServed, Refused
from hooks.rotation.model.durations import format_timestamp
from noderotation.console import CannotTell
from noderotation.forecast.history.archive import Archive
from noderotation.inputs.archive import parse_archive
from noderotation.inputs.documents import CLUSTER, STDIN, Document, files_of, source_of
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
        archive = _from_files(source, notes)
    else:
        # A Node can outlive its NodeClaim. It is created later, so the Nodes are read first.
        kinds = {"Node": resources.NODES, **_KINDS} if with_nodes else _KINDS
        complete: set[str] = set()
        with source.connect() as cluster:
            connection = cluster.connection
            documents = _list_all(connection, kinds, complete, notes, needs_history=needs_history)
            origin = filter(None, ("cluster", cluster.name, "at", connection.host))
            archive = parse_archive(documents, " ".join(origin), complete)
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


def _from_files(source: Source, notes: list[str]) -> Archive:
    origin = ", ".join(map(source_of, source.files))
    archive = parse_archive(source.documents(notes.append), origin)
    if archive.missing_kinds >= {*_HISTORY_KINDS, "NodeClaim"}:
        raise CannotTell(
            f"Cannot tell: no {names.RECORD_KIND}, {names.INVENTORY_KIND} or NodeClaim was found in"
            f" {origin}. Pass the output of `{DUMP_COMMAND}`."
        )
    notes += source.subfolder_notes()
    return archive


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
