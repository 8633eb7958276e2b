"""Read the input of a forecast from files or from a cluster, and choose the time at which it starts."""

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks.rotation.model.durations import format_timestamp
from noderotation.console import InputError
from noderotation.forecast.inputs import Note
from noderotation.forecast.liveness import standstill_of
from noderotation.forecast.snapshot import Proposal, Snapshot
from noderotation.forecast.wording import roughly
from noderotation.inputs.cluster_reading import open_listing, read_all_pools
from noderotation.inputs.documents import Document
from noderotation.inputs.helm_values import unmodelled_values
from noderotation.inputs.manifests import is_dump, split_for_forecast
from noderotation.inputs.overlays import Overlays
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
        before, loaded = _from_cluster(source, overlays, notes)
    else:
        documents, manifests = split_for_forecast(documents)
        overlays = Overlays(manifests)
        loaded = _from_files(source, overlays.apply_to_all(documents), notes)
        before = parse_snapshot(documents) if overlays.is_what_if else None
    if not is_live and (newest := source.time_of_dump(loaded.newest, now)) is not None:
        age = "in the past" if newest < now else "in the future"
        notes.append(
            f"The forecast starts at {format_timestamp(newest)}, the newest timestamp in the "
            f"files, which is {roughly(abs(now - newest))} {age}. Use --at to choose another "
            f"start time."
        )
        now = newest.replace(microsecond=0)
    loaded = _with_flags(source, loaded, now, is_proposal=overlays.changes_set_up)
    unmodelled = (
        text for each in overlays.chart_values for text in unmodelled_values(each, loaded.fleet)
    )
    doubts = (*overlays.doubts(), *dict.fromkeys(unmodelled))
    changes = () if before is None else tuple(overlays.changes())
    if before is not None:
        drifted = frozenset(overlays.drifted_claims)
        loaded = loaded.with_drift(drifted, now).with_written_budgets(overlays.changed_budgets, now)
        proposal = Proposal(
            _with_flags(source, before, now, is_proposal=False), changes, doubts, drifted
        )
        loaded = replace(loaded, proposal=proposal)
    # Short outputs show only the first notes, and those about a what-if matter most.
    first = [Note(text, topic="overlay") for text in (*doubts, *changes)]
    if (standstill := standstill_of(loaded.heartbeat, source.named_time())) is not None:
        first.append(Note(standstill.message, topic="not running"))
    if source.new_image:
        first.append(Note("Because of --new-image, every node is Drifted from the start."))
    if source.as_if_active:
        notes.append(
            "Because of --as-if-active, this forecast ignores suspensions and dry-run mode."
        )
    every_note = (*first, *map(Note, notes), *loaded.inputs.notes)
    return replace(loaded, inputs=replace(loaded.inputs, notes=every_note)), now


def _with_flags(source: Source, cluster: Snapshot, now: datetime, *, is_proposal: bool) -> Snapshot:
    """Return the cluster as the flags describe it. They apply both before and after a manifest."""
    if source.graceful_drain or source.protect_last_replica:
        # The chart turns the setting on, unless the installation has declined it.
        protects = source.protect_last_replica or not cluster.fleet.drain_rules.has_settings
        cluster = cluster.with_graceful_drain(protect_last_replica=protects)
    if source.as_if_active:
        cluster = cluster.as_if_active()
    if source.new_image:
        cluster = cluster.with_drift(cluster.fleet.claims, now)
    is_proposal = is_proposal or source.as_if_active
    read_at = cluster.newest if source.files else source.reading_time()
    # A hook server that had stopped has renewed nothing since the dump was taken.
    if standstill_of(cluster.heartbeat, source.named_time()) is not None:
        read_at = now
    return cluster.with_expected_budgets(now, read_at=read_at, is_proposal=is_proposal)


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


def _from_cluster(
    source: Source, overlays: Overlays, notes: list[str]
) -> tuple[Snapshot | None, Snapshot]:
    """Return the cluster without the manifests if they are a what-if, and the cluster with them."""
    with open_listing(source, notes, overlays) as listing:
        loaded = read_all_pools(listing)
    before = listing.unchanged.build() if overlays.is_what_if else None
    if not (added := overlays.new_objects()):
        return before, loaded
    for document in added:
        listing.objects.add(document)
    return before, listing.objects.build()
