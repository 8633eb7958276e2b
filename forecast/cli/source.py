"""Where a command reads from, files or a cluster, and which moment it takes for now."""

from __future__ import annotations

import gc
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from http import HTTPStatus
from typing import TYPE_CHECKING, Final

import click

from forecast.output.words import roughly
from forecast.snapshot import Snapshot, snapshot
from hooks import names
from hooks.cli.access import reached
from hooks.cli.documents import STDIN, Document, UnreadableError, documents, files_of, subfolders
from hooks.cli.inputs import moment
from hooks.cluster import resources
from hooks.cluster.errors import NotServed, Refused
from hooks.rotation.model.durations import format_stamp
from hooks.rotation.model.objects import Policy

if TYPE_CHECKING:
    from hooks.cluster.operator import OperatorCluster

DUMP: Final = "kubectl get nodepools,nodeclaims,nodes,pods,pdb,rotationpolicies -A -o json"
_STALE: Final = timedelta(hours=1)
_YEARS: Final = range(1970, 3000)
_PAUSE: Final = 2.0
_REST: Final = 4
"""After a round it rests so many times as long as that took: a large cluster is asked less often."""
_NEEDED: Final = {
    names.POLICY_KIND: resources.ROTATIONPOLICIES,
    "NodePool": resources.NODEPOOLS,
    "NodeClaim": resources.NODECLAIMS,
}
_HELPFUL: Final = {
    "Node": resources.NODES,
    "Pod": resources.PODS,
    "PodDisruptionBudget": resources.PODDISRUPTIONBUDGETS,
    "DaemonSet": resources.DAEMONSETS,
    "PersistentVolumeClaim": resources.PERSISTENTVOLUMECLAIMS,
    "PersistentVolume": resources.PERSISTENTVOLUMES,
    "DecoratorController": resources.DECORATORCONTROLLERS,
}


@dataclass(frozen=True, slots=True)
class Source:
    """The flags that say what to look at."""

    files: tuple[str, ...]
    recursive: bool
    at: str | None
    kubeconfig: str | None
    context: str | None
    as_if_active: bool = False

    def read(self) -> tuple[Snapshot, datetime]:
        """Raise a ClickException: exit status 2 for files, 1 for a cluster."""
        now, notes = moment(self.at).replace(microsecond=0), list[str]()
        read = self._from_files(notes) if self.files else self._from_cluster(notes)
        newest = read.newest if self.files and self.at is None else None
        if newest is not None and abs(now - newest) > _STALE and newest.year in _YEARS:
            age = "old" if newest < now else "ahead"
            notes.append(
                f"the files are {roughly(abs(now - newest))} {age}, so their newest time, "
                f"{format_stamp(newest)}, counts as now (--at names another)"
            )
            now = newest.replace(microsecond=0)
        if self.as_if_active:
            read = _activated(read)
            notes.append("planned as if nothing were suspended or a dry run")
        return replace(read, inputs=replace(read.inputs, notes=(*notes, *read.inputs.notes))), now

    def rounds(self) -> Iterator[int]:
        """Count for ever, with a pause after each round."""
        if STDIN in self.files:
            raise click.UsageError("standard input can't be read again and again: name a file")
        number = 0
        while True:
            began = time.monotonic()
            yield number
            time.sleep(min(max(_PAUSE, _REST * (time.monotonic() - began)), 60))
            number += 1

    def _from_files(self, notes: list[str]) -> Snapshot:
        with _uncollected():
            read = snapshot(
                document
                for path, listed in files_of(self.files, recursive=self.recursive)
                for document in documents(path, listed=listed, limited=True)
            )
        for kind, found in (
            ("NodePool", read.inputs.pools),
            (names.POLICY_KIND, read.inputs.policies),
        ):
            if not found:
                where = ", ".join(self.files)
                raise UnreadableError(
                    f"{where}: no {kind} there; add its file, or the output of {DUMP}"
                )
        if not self.recursive:
            notes += [f"folder {folder} not entered (-R does)" for folder in subfolders(self.files)]
        return read

    def _from_cluster(self, notes: list[str]) -> Snapshot:
        if self.recursive:
            raise click.UsageError("-R is for folders: name one")
        with reached(self.kubeconfig, self.context) as cluster:
            try:
                return read_cluster(cluster, notes)
            except UnreadableError as error:
                raise click.ClickException(error.message) from error


def read_cluster(cluster: OperatorCluster, notes: list[str]) -> Snapshot:
    """Read everything that a forecast needs, and add a note for each kind that the user may not list."""
    with _uncollected():
        return snapshot(_listed(cluster, notes))


def _listed(cluster: OperatorCluster, notes: list[str]) -> Iterator[Document]:
    for kind, resource in (_NEEDED | _HELPFUL).items():
        version = resource.group_path.split("/", 2)[2]
        try:
            for item in cluster.connection.items(resource.every()):
                yield Document("the cluster", {**item, "kind": kind, "apiVersion": version})
        except NotServed as error:
            if kind in _NEEDED:
                raise NotServed(
                    f"the cluster does not serve {resource.plural} of {version}"
                ) from error
        except Refused as error:
            if kind in _NEEDED or error.status != HTTPStatus.FORBIDDEN:
                raise
            notes.append(f"you may not list {resource.plural}, so they are left out")


def _activated(read: Snapshot) -> Snapshot:
    policies = tuple(
        replace(policy, suspend=False, dry_run=False) if isinstance(policy, Policy) else policy
        for policy in read.fleet.policies
    )
    return replace(
        read,
        fleet=replace(read.fleet, policies=policies, suspended=False),
        inputs=replace(read.inputs, policies=policies, suspended=False),
    )


@contextmanager
def _uncollected() -> Iterator[None]:
    """A large dump is millions of objects without a cycle, which the collector would walk in vain."""
    gc.disable()
    try:
        yield
    finally:
        gc.enable()
