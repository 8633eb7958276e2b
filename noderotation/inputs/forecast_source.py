"""Read the input of a forecast from files or from a cluster, and choose the time at which it starts."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import Final

from forecast.inputs import Note
from forecast.snapshot import Snapshot
from forecast.wording import roughly
from hooks.rotation.model.durations import format_timestamp
from noderotation.console import InputError
from noderotation.inputs.cluster_reading import open_listing, read_all_pools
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
    loaded = _from_files(source, notes) if source.files else _from_cluster(source, notes)
    if (newest := source.time_of_dump(loaded.newest, now)) is not None:
        age = "in the past" if newest < now else "in the future"
        notes.append(
            f"The forecast starts at {format_timestamp(newest)}, the newest timestamp in the "
            f"files, which is {roughly(abs(now - newest))} {age}. Use --at to choose another "
            f"start time."
        )
        now = newest.replace(microsecond=0)
    if source.graceful_drain or source.protect_last_replica:
        loaded = _with_graceful_drain(loaded, source)
    if source.as_if_active:
        loaded = loaded.as_if_active()
        notes.append(
            "Because of --as-if-active, this forecast ignores suspensions and dry-run mode."
        )
    return replace(
        loaded, inputs=replace(loaded.inputs, notes=(*map(Note, notes), *loaded.inputs.notes))
    ), now


def _from_files(source: Source, notes: list[str]) -> Snapshot:
    loaded = parse_snapshot(source.documents(notes.append))
    if not loaded.inputs.pools:
        raise InputError(
            f"No NodePool was found in {', '.join(source.files)}. With a file, the cluster is not read."
            f" Also pass this dump (omit rotationpolicies if that CRD is not installed): `{DUMP_COMMAND}`."
            + "".join(f"\nnote: {note}" for note in notes)
        )
    notes += [*check_completeness(loaded.fleet), *source.subfolder_notes()]
    return loaded


def _from_cluster(source: Source, notes: list[str]) -> Snapshot:
    with open_listing(source, notes) as listing:
        return read_all_pools(listing)


def _with_graceful_drain(loaded: Snapshot, source: Source) -> Snapshot:
    rules = replace(loaded.fleet.drain_rules, is_preview=True)
    if source.protect_last_replica:
        rules = rules.keeping_last_replica()
    return replace(loaded, fleet=replace(loaded.fleet, graceful_drain=True, drain_rules=rules))
