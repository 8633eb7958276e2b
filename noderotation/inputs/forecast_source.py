"""Read the input of a forecast from files or from a cluster, and choose the time at which it starts."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime
from typing import Final

from forecast.inputs import Note
from forecast.snapshot import Snapshot
from forecast.wording import roughly
from hooks.rotation.model.durations import format_timestamp
from noderotation.console import InputError
from noderotation.inputs.cluster_reading import open_listing, read_all_pools
from noderotation.inputs.documents import Document
from noderotation.inputs.overlays import Overlays, is_dump, split_off_manifests
from noderotation.inputs.partial_input import check_completeness
from noderotation.inputs.snapshot import parse_snapshot
from noderotation.inputs.source import Source

DUMP_COMMAND: Final = (
    "kubectl get nodepools,nodeclaims,nodes,pods,pdb,hpa,deploy,sts,ds,jobs,pvc,pv,rotationpolicies"
    " -A -o json"
)


def read_snapshot(source: Source) -> tuple[Snapshot, datetime]:
    """Read the files or the cluster, and return the snapshot and the time at which the forecast starts.

    Raise ClickException if reading fails.
    """
    now, notes = source.start(), list[str]()
    documents = list(source.documents(notes.append))
    # Files beside --context are changes to that cluster, unless they are a dump themselves.
    is_live = not source.files or (source.context is not None and not is_dump(documents))
    if is_live:
        overlays = Overlays(documents)
        loaded = _from_cluster(source, overlays, notes)
    else:
        documents, manifests = split_off_manifests(documents)
        overlays = Overlays(manifests)
        loaded = _from_files(source, overlays.apply_to_all(documents), notes)
    loaded = loaded.with_drift(overlays.drifted_claims, now)
    if not is_live and (newest := source.time_of_dump(loaded.newest, now)) is not None:
        age = "in the past" if newest < now else "in the future"
        notes.append(
            f"The forecast starts at {format_timestamp(newest)}, the newest timestamp in the "
            f"files, which is {roughly(abs(now - newest))} {age}. Use --at to choose another "
            f"start time."
        )
        now = newest.replace(microsecond=0)
    if source.graceful_drain or source.protect_last_replica:
        loaded = loaded.with_graceful_drain(protect_last_replica=source.protect_last_replica)
    if source.as_if_active:
        loaded = loaded.as_if_active()
        notes.append(
            "Because of --as-if-active, this forecast ignores suspensions and dry-run mode."
        )
    # Short outputs show only the first notes, and those about a what-if matter most.
    first = list(overlays.notes())
    if source.new_image:
        loaded = loaded.with_drift(loaded.fleet.claims, now)
        first.append(Note("Because of --new-image, every node is Drifted from the start."))
    every_note = (*first, *map(Note, notes), *loaded.inputs.notes)
    return replace(loaded, inputs=replace(loaded.inputs, notes=every_note)), now


def _from_files(source: Source, documents: Iterable[Document], notes: list[str]) -> Snapshot:
    loaded = parse_snapshot(documents)
    if not loaded.inputs.pools:
        raise InputError(
            f"No NodePool was found in {', '.join(source.files)}. To apply the files to a cluster,"
            " add --context NAME. Otherwise,"
            f" also pass this dump (omit rotationpolicies if that CRD is not installed): `{DUMP_COMMAND}`."
            + "".join(f"\nnote: {note}" for note in notes)
        )
    notes += [*check_completeness(loaded.fleet), *source.subfolder_notes()]
    return loaded


def _from_cluster(source: Source, overlays: Overlays, notes: list[str]) -> Snapshot:
    with open_listing(source, notes, overlays) as listing:
        loaded = read_all_pools(listing)
    if not (added := overlays.new_objects()):
        return loaded
    for document in added:
        listing.objects.add(document)
    return listing.objects.build()
