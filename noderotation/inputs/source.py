"""Read the input of a forecast from files or from a cluster, and choose the time at which it starts."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Final

import click

from forecast.snapshot import Snapshot
from forecast.wording import roughly
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.policy import Policy
from noderotation.console import InputError
from noderotation.inputs.access import open_cluster
from noderotation.inputs.cluster_reading import gc_disabled, read_all_pools
from noderotation.inputs.documents import STDIN, files_of, read_documents, subfolders
from noderotation.inputs.listing import REQUIRED_KINDS, Listing
from noderotation.inputs.partial_input import partial_input_notes
from noderotation.inputs.snapshot import parse_snapshot
from noderotation.inputs.times import parse_at_flag

DUMP_COMMAND: Final = (
    "kubectl get nodepools,nodeclaims,nodes,pods,pdb,deploy,sts,jobs,rotationpolicies -A -o json"
)
_STALE_AFTER: Final = timedelta(hours=1)
_VALID_YEARS: Final = range(1970, 3000)
_MIN_POLL_PAUSE: Final = 2.0
_POLL_PAUSE_FACTOR: Final = 4
"""The pause between two polls of the input, as a multiple of how long the last poll took.

A large cluster is therefore read less often.
"""


def replaces_clock(newest: datetime, now: datetime) -> bool:
    """Return whether the newest timestamp in the input files counts as the present, instead of ``now``."""
    return abs(now - newest) > _STALE_AFTER and newest.year in _VALID_YEARS


@dataclass(frozen=True, slots=True)
class Source:
    """The command-line flags that select the input of a forecast: files or a cluster, and the start time."""

    files: tuple[str, ...]
    recursive: bool
    at: str | None
    kubeconfig: str | None
    context: str | None
    as_if_active: bool = False

    def start(self) -> datetime:
        """Return the time given with ``--at``, or else the current time, in whole seconds."""
        return parse_at_flag(self.at).replace(microsecond=0)

    def read(self) -> tuple[Snapshot, datetime]:
        """Read the files or the cluster, and return the snapshot and the time at which the forecast starts.

        Raise ClickException if reading fails.
        """
        now, notes = self.start(), list[str]()
        # A failure has exit status 2 for files and 1 for a cluster.
        loaded = self._from_files(notes) if self.files else self._from_cluster(notes)
        # Without --at, the newest timestamp in the files is the start time if that timestamp is more than
        # an hour from the current time.
        newest = loaded.newest if self.files and self.at is None else None
        if newest is not None and replaces_clock(newest, now):
            age = "in the past" if newest < now else "in the future"
            notes.append(
                f"The forecast starts at {format_timestamp(newest)}, the newest timestamp in the "
                f"files, which is {roughly(abs(now - newest))} {age}. Use --at to choose another "
                f"start time."
            )
            now = newest.replace(microsecond=0)
        if self.as_if_active:
            loaded = _as_if_active(loaded)
            notes.append(
                "Because of --as-if-active, this forecast ignores suspensions and dry-run mode."
            )
        return replace(
            loaded, inputs=replace(loaded.inputs, notes=(*notes, *loaded.inputs.notes))
        ), now

    def poll(self) -> Iterator[int]:
        """Pace an endless loop that rereads the input, by sleeping 2 to 60 seconds between iterations.

        Yield the number of each iteration, starting at 0. Raise UsageError if the input is stdin, which can
        be read only once.
        """
        if STDIN in self.files:
            raise click.UsageError(
                "This command reads its input repeatedly, so it cannot use standard input. Specify a file"
                " instead."
            )
        iteration = 0
        while True:
            started = time.monotonic()
            yield iteration
            # The longer the iteration took, the longer the pause.
            time.sleep(
                min(max(_MIN_POLL_PAUSE, _POLL_PAUSE_FACTOR * (time.monotonic() - started)), 60)
            )
            iteration += 1

    def _from_files(self, notes: list[str]) -> Snapshot:
        with gc_disabled():
            loaded = parse_snapshot(
                document
                for path, listed in files_of(self.files, recursive=self.recursive)
                for document in read_documents(path, listed=listed, note=notes.append)
            )
        if not loaded.inputs.pools:
            raise InputError(
                f"No NodePool was found in {', '.join(self.files)}. Add a file that contains a"
                f" NodePool, such as the output of `{DUMP_COMMAND}`."
                + "".join(f"\nnote: {note}" for note in notes)
            )
        notes += partial_input_notes(loaded.fleet)
        if not self.recursive:
            notes += [
                f"The subfolder {folder} was not read. Add -R to read it."
                for folder in subfolders(self.files)
            ]
        return loaded

    def _from_cluster(self, notes: list[str]) -> Snapshot:
        with self.listing(notes) as listing:
            return read_all_pools(listing)

    @contextmanager
    def listing(self, notes: list[str]) -> Iterator[Listing]:
        """Connect to the cluster for the ``with`` block. Raise ClickException if reading fails."""
        if self.recursive:
            raise click.UsageError("-R reads subfolders, so it needs a folder as an argument.")
        with open_cluster(self.kubeconfig, self.context) as cluster:
            try:
                yield Listing(cluster.connection, notes, REQUIRED_KINDS, before_install=True)
            except InputError as error:
                raise click.ClickException(error.message) from error


def _as_if_active(loaded: Snapshot) -> Snapshot:
    policies = tuple(
        replace(policy, suspend=False, dry_run=False) if isinstance(policy, Policy) else policy
        for policy in loaded.fleet.policies
    )
    return replace(
        loaded,
        fleet=replace(loaded.fleet, policies=policies, suspended=False),
        inputs=replace(loaded.inputs, policies=policies, suspended=False),
    )
