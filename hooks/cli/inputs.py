"""What ``windows`` and ``check`` look at: policies, pools and claims, from files or a cluster.

Owns the choice of the objects that matter, and says which ones were left aside. Leaves files to
:mod:`hooks.cli.documents` and the reading of each kind to :mod:`hooks.protocol`.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final, TypeVar

import click

from hooks import names
from hooks.cli.access import cluster_flags, reached
from hooks.cli.documents import (
    Document,
    Json,
    UnreadableError,
    documents,
    files_of,
    source_of,
    subfolders,
)
from hooks.cluster.parsing import parse_live
from hooks.protocol.errors import ShapeError
from hooks.protocol.karpenter import parse_nodeclaim, parse_nodepool
from hooks.protocol.nodepool_file import PoolFile, parse_nodepool_file
from hooks.protocol.policy import parse_policy
from hooks.rotation.model.codes import Finding
from hooks.rotation.model.durations import parse_stamp
from hooks.rotation.model.objects import BrokenPolicy, Claim, Policy, Pool
from hooks.rotation.reports.held_by import SUSPEND_SETTING

Value = TypeVar("Value")
Command = TypeVar("Command", bound=Callable[..., Any])

_POOL: Final = "NodePool"
_CLAIM: Final = "NodeClaim"
_VERSIONS: Final = {
    names.POLICY_KIND: (names.POLICY_GROUP, names.POLICY_VERSION),
    _POOL: ("karpenter.sh", "v1"),
    _CLAIM: ("karpenter.sh", "v1"),
}
_YEARS: Final = range(1970, 3000)


@dataclass(frozen=True, slots=True)
class Inputs:
    """All that was found, each kind by name; ``notes`` say what wasn't looked at, or was filled in."""

    policies: tuple[Policy | BrokenPolicy, ...]
    pools: tuple[Pool, ...] = ()
    claims: tuple[Claim, ...] = ()
    notes: tuple[str, ...] = ()
    refused: tuple[tuple[str, Finding], ...] = ()
    """What is wrong with the file of a NodePool, with its name."""
    suspended: bool = False
    """See :func:`is_suspended`."""

    def refusals(self, pool: str) -> Iterator[Finding]:
        """What is wrong with the file of that NodePool."""
        return (finding for name, finding in self.refused if name == pool)


def input_flags(command: Command) -> Command:
    """Add files, -R, --at, and the flags for a cluster to a command."""
    return file_flags(click.argument("more", nargs=-1, metavar="[FILE]...")(cluster_flags(command)))


def file_flags(command: Command) -> Command:
    """Add -f, -R and --at."""
    command = click.option("--at", metavar="TIME", help="An RFC 3339 time instead of now.")(command)
    command = click.option(
        "-R", "--recursive", is_flag=True, help="Also read the folders inside of a folder."
    )(command)
    return click.option(
        "-f",
        "--filename",
        "files",
        multiple=True,
        metavar="FILE",
        help="A file, a folder, or - for standard input. Without any the cluster is read.",
    )(command)


def moment(at: str | None) -> datetime:
    """The time that a command looks at: ``--at``, or now."""
    if at is None:
        return datetime.now(UTC)
    time = parse_stamp(at)
    if not isinstance(time, datetime) or time.year not in _YEARS:
        raise click.BadParameter(
            f"{at[:64]!r} isn't an RFC 3339 time such as 2026-11-29T22:00:00Z", param_hint="--at"
        )
    return time


def read_inputs(
    files: tuple[str, ...], kubeconfig: str | None, context: str | None, *, recursive: bool = False
) -> Inputs:
    """Read the files, or without any the cluster.

    Raises :class:`UnreadableError` (exit status 2) for files, ClickException (1) for a cluster.
    """
    if files:
        return _from_files(files, recursive=recursive)
    if recursive:
        raise click.UsageError("-R is for folders: name one")
    return _from_cluster(kubeconfig, context)


def is_suspended(policies: Iterable[Json]) -> bool:
    """Whether the hook server starts nothing: by a status that it wrote, or by its own variable."""
    statuses = (policy.get("status") for policy in policies)
    return os.environ.get(SUSPEND_SETTING) == names.TRUE or any(
        isinstance(status, dict) and SUSPEND_SETTING in str(status.get("heldBy"))
        for status in statuses
    )


def _from_files(paths: tuple[str, ...], *, recursive: bool) -> Inputs:
    objects: list[Document] = []
    notes = []
    for path, listed in files_of(paths, recursive=recursive):
        there = list(documents(path, listed=listed))
        objects += there
        if not there:
            notes.append(f"{source_of(path)} holds no object")
    found, ignored = _sorted_out(objects)
    if not found[0]:
        why = "".join(f"; {note}" for note in (*ignored, *notes))
        raise UnreadableError(f"{', '.join(paths)}: no {names.POLICY_KIND} there{why}")
    if not recursive:
        notes += [f"folder {folder} not entered (-R does)" for folder in subfolders(paths)]
    return _inputs(found, [*ignored, *notes])


def inputs_of(objects: Iterable[Document]) -> Inputs:
    """Read objects that are at hand; raises :class:`UnreadableError`."""
    return _inputs(*_sorted_out(objects))


def _sorted_out(objects: Iterable[Document]) -> tuple[list[list[Document]], list[str]]:
    """Policies, pools and claims, each by name; and a note for each other kind."""
    found: dict[str, dict[str, Document]] = {kind: {} for kind in _VERSIONS}
    ignored: Counter[str] = Counter()
    for document in objects:
        kind = _kind(document)
        if kind in found:
            _add(found[kind], document, kind)
        else:
            ignored[kind] += 1
    return (
        [[found[kind][name] for name in sorted(found[kind])] for kind in _VERSIONS],
        [_ignored(kind, ignored[kind]) for kind in sorted(ignored)],
    )


def _inputs(found: list[list[Document]], notes: list[str]) -> Inputs:
    policies, pools, claims = found
    read = [parse_nodepool_file(document.value) for document in pools]
    return Inputs(
        policies=tuple(parse_policy(document.value) for document in policies),
        pools=tuple(file.pool for file in read),
        claims=tuple(parsed(parse_nodeclaim, _identified(document)) for document in claims),
        notes=(
            *notes,
            *(_filled_in(file) for file in read if file.defaults),
            *(note for document in policies for note in _empty_labels(document.value)),
        ),
        refused=tuple((file.pool.name, finding) for file in read for finding in file.findings),
        suspended=is_suspended(document.value for document in policies),
    )


def _add(found: dict[str, Document], document: Document, kind: str) -> None:
    name = _name(document, kind)
    other = found.setdefault(name, document)
    if other is not document:
        raise UnreadableError(f"{document.source}: {kind} {name} stands in {other.source} already")


def _ignored(kind: str, count: int) -> str:
    """What was left aside; a kind is written in exactly one way."""
    meant = next((own for own in _VERSIONS if kind.casefold().rstrip("s") == own.casefold()), "")
    return f"{count} {kind} ignored" + (f": write kind: {meant}" if meant else "")


def _empty_labels(policy: Json) -> Iterator[str]:
    """An unset value of a chart leaves such a label, and the policy then selects more than was meant."""
    labels: object = policy
    for step in ("spec", "nodePoolSelector", "matchLabels"):
        labels = labels.get(step) if isinstance(labels, dict) else None
    for key, value in labels.items() if isinstance(labels, dict) else ():
        if value is None:
            yield (
                f"policy {_metadata_name(policy)}: {key[:64]!r} in nodePoolSelector.matchLabels has no"
                " value, so it is dropped and keeps no NodePool out: give it one"
            )


def _filled_in(file: PoolFile) -> str:
    whose = "EKS Auto Mode" if file.pool.auto_mode else "Karpenter"
    filled = " and ".join(f"{name} {text}" for name, text in file.defaults)
    return f"NodePool {file.pool.name}: its file leaves out {filled}, the default of {whose}"


def _from_cluster(kubeconfig: str | None, context: str | None) -> Inputs:
    with reached(kubeconfig, context) as cluster:
        policies = sorted(cluster.list_policies(), key=_metadata_name)
        pools = sorted(cluster.list_nodepools(), key=_metadata_name)
        claims = sorted(cluster.list_nodeclaims(), key=_metadata_name)
        return Inputs(
            policies=tuple(parse_policy(live) for live in policies),
            suspended=is_suspended(policies),
            pools=tuple(
                parse_live(parse_nodepool, f"{_POOL} {_metadata_name(live)}", live)
                for live in pools
            ),
            claims=tuple(
                parse_live(parse_nodeclaim, f"{_CLAIM} {_metadata_name(live)}", live)
                for live in claims
            ),
        )


def _kind(document: Document) -> str:
    """The kind of an object, refusing those that look like ours in a version we don't know."""
    kind, version = document.value.get("kind"), document.value.get("apiVersion")
    if not isinstance(kind, str) or not kind:
        if document.listed:
            return f"object without a kind ({document.source})"
        raise UnreadableError(f"{document.source}: holds an object without a kind")
    if kind not in _VERSIONS:
        return kind
    group, known = _VERSIONS[kind]
    if version == f"{group}/{known}":
        return kind
    if isinstance(version, str) and "/" in version and not version.startswith(f"{group}/"):
        return f"{kind} of {version}"
    raise UnreadableError(
        f"{document.source}: apiVersion of this {kind} must be {group}/{known}, not {version!r}"
    )


def _name(document: Document, kind: str) -> str:
    name = _metadata_name(document.value)
    if not name:
        raise UnreadableError(f"{document.source}: {kind} without metadata.name")
    return name


def _metadata_name(value: Json) -> str:
    meta = value.get("metadata")
    name = meta.get("name") if isinstance(meta, dict) else None
    return name if isinstance(name, str) else ""


def _identified(document: Document) -> Document:
    """A claim written by hand has no UID; nothing here depends on it."""
    meta = {"uid": _metadata_name(document.value), **document.value["metadata"]}
    return Document(document.source, {**document.value, "metadata": meta})


def parsed(read: Callable[[object], Value], document: Document) -> Value:
    """Read one object; raises :class:`UnreadableError`, naming it, where its shape is wrong."""
    try:
        return read(document.value)
    except ShapeError as error:
        what = f"{document.value['kind']} {_metadata_name(document.value)}"
        raise UnreadableError(f"{document.source}: {what}: {error}") from None
