"""This module reads Kubernetes objects from YAML or JSON files, folders and standard input.

A file may contain several documents and List objects. Each object is returned as a plain dictionary.
:mod:`hooks.cli.kubectl_yaml` defines how YAML is parsed, and :mod:`hooks.cli.inputs` interprets the
objects.
"""

from __future__ import annotations

import codecs
import json
import re
import sys
import unicodedata
from collections.abc import Iterator, Mapping
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, TypeAlias

import click
import yaml

from hooks.cli.kubectl_yaml import KubectlLoader, whole_if_possible

Json: TypeAlias = dict[str, Any]

STDIN: Final = "-"
_SUFFIXES: Final = frozenset({".yaml", ".yml", ".json"})
_NON_WHITESPACE: Final = re.compile(r"\S")
_TEMPLATE_MARKER: Final = "{{"
_MIB: Final = 2**20
MAX_JSON_BYTES: Final = 512 * _MIB
"""The maximum size in bytes of a JSON dump of a cluster's objects."""
MAX_YAML_BYTES: Final = 8 * _MIB
"""The maximum size of a YAML dump of a cluster's objects. YAML parses a hundred times slower than JSON."""


class InputError(click.ClickException):
    """An input file cannot be opened or is invalid. The command exits with status 2, as for a usage error."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class Document:
    """One Kubernetes object, together with the name of the file that it was read from.

    ``listed`` is true if the file was found in a folder, and false if the user named the file directly.
    """

    source: str
    value: Json
    listed: bool = False


def files_of(paths: tuple[str, ...], *, recursive: bool = False) -> Iterator[tuple[str, bool]]:
    """Yield the path of each input file, together with whether the file was found by listing a folder.

    As with kubectl, subfolders are read only if ``recursive`` is true. Raise :class:`InputError`
    for a folder that contains no YAML or JSON file.
    """
    for path in paths:
        if path == STDIN or not Path(path).is_dir():
            yield path, False
            continue
        files = list(_manifest_files(Path(path), recursive=recursive))
        if not files:
            hint = (
                ". Add -R to read its subfolders" if not recursive and subfolders((path,)) else ""
            )
            raise InputError(f"{path}: The folder contains no .yaml, .yml or .json file{hint}.")
        yield from ((str(file), True) for file in files)


def has_manifest_suffix(path: str) -> bool:
    """Return whether the file's name is that of a YAML or JSON file."""
    return Path(path).suffix in _SUFFIXES


def source_of(path: str) -> str:
    """Return the name to use for an input file in messages: its path, or "standard input" for ``-``."""
    return "standard input" if path == STDIN else path


def read_documents(path: str, *, listed: bool = False, limited: bool = False) -> Iterator[Document]:
    """Yield every Kubernetes object in a file or in standard input, including the items of List objects.

    Pass ``listed=True`` to record in each result that the file was found by listing a folder. Pass
    ``limited=True`` to limit the file's size to :data:`MAX_JSON_BYTES` or :data:`MAX_YAML_BYTES`.

    Raise :class:`InputError` with the file's name if the file cannot be opened or parsed, or is too large.
    """
    source = source_of(path)
    for value in _parse_text(source, _read_text(source, path, limited=limited), limited=limited):
        if value is None:
            continue
        if not isinstance(value, dict):
            raise InputError(
                f"{source}: The input contains a document that is not a Kubernetes object."
            )
        yield from _unpack_lists(Document(source, value, listed))


def subfolders(paths: tuple[str, ...]) -> list[str]:
    """Return the sorted paths of the direct subfolders of the given folders, except hidden ones."""
    folders = [Path(path) for path in paths if path != STDIN and Path(path).is_dir()]
    return sorted(
        str(entry) for folder in folders for entry in _visible_entries(folder) if entry.is_dir()
    )


def _manifest_files(folder: Path, *, recursive: bool) -> Iterator[Path]:
    entries = sorted(_visible_entries(folder))
    yield from (entry for entry in entries if entry.suffix in _SUFFIXES and not entry.is_dir())
    # Do not follow symbolic links to folders, because they can form a cycle.
    for entry in entries if recursive else ():
        if entry.is_dir() and not entry.is_symlink():
            yield from _manifest_files(entry, recursive=True)


def _visible_entries(folder: Path) -> list[Path]:
    try:
        return [entry for entry in folder.iterdir() if not entry.name.startswith(".")]
    except OSError as error:
        raise InputError(f"{folder}: {error.strerror or error}") from None


def _read_bytes(source: str, path: str, *, limited: bool) -> bytes:
    with nullcontext(sys.stdin.buffer) if path == STDIN else Path(path).open("rb") as file:
        data = file.read(MAX_JSON_BYTES + 1 if limited else -1)
    if limited and len(data) > MAX_JSON_BYTES:
        advice = "Leave the Pods out of the file, or let the command read the cluster directly."
        raise InputError(
            f"{source}: The input is larger than {MAX_JSON_BYTES // _MIB} MiB. {advice}"
        )
    return data


def _read_text(source: str, path: str, *, limited: bool) -> str:
    try:
        data = _read_bytes(source, path, limited=limited)
    except OSError as error:
        raise InputError(f"{source}: {error.strerror or error}") from None
    # PowerShell's ">" redirection writes UTF-16, which starts with a byte order mark.
    is_utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    try:
        return data.decode("utf-16" if is_utf16 else "utf-8-sig")
    except UnicodeDecodeError:
        raise InputError(f"{source}: The input is not UTF-8 text.") from None


def _unpack_lists(document: Document) -> Iterator[Document]:
    kind, items = document.value.get("kind"), document.value.get("items")
    if not isinstance(kind, str) or not kind.endswith("List") or not isinstance(items, list):
        yield document
        return
    # The items of a typed list, such as a NodePoolList, may omit kind and apiVersion.
    implied = {"kind": kind.removesuffix("List"), "apiVersion": document.value.get("apiVersion")}
    for item in items:
        if not isinstance(item, dict):
            raise InputError(
                f"{document.source}: The {kind} contains an item that is not a Kubernetes object."
            )
        complete_item = item if kind == "List" else {**implied, **item}
        yield from _unpack_lists(Document(document.source, complete_item, document.listed))


def _parse_text(source: str, text: str, *, limited: bool) -> list[object]:
    """Return the values of all JSON or YAML documents in ``text``, or raise :class:`InputError`."""
    json_only = limited and len(text) > MAX_YAML_BYTES
    try:
        if text.lstrip().startswith("{"):
            try:
                return list(_parse_json_stream(text))
            except json.JSONDecodeError:
                # A YAML flow mapping also starts with "{", so try YAML next unless the text is too
                # large.
                if json_only:
                    raise
        if json_only:
            advice = "Export the objects with `kubectl get -o json`."
            raise InputError(
                f"{source}: Input that is larger than {MAX_YAML_BYTES // _MIB} MiB must be JSON. "
                f"{advice}"
            )
        return list(yaml.load_all(text, Loader=KubectlLoader))
    except yaml.MarkedYAMLError as error:
        mark = error.problem_mark
        position = f" line {mark.line + 1}, column {mark.column + 1}:" if mark else ""
        problem = f"{source}:{position} {error.problem}{_copy_paste_hint(text, mark.line) if mark else ''}"
    except (yaml.YAMLError, ValueError) as error:
        problem = f"{source}: {' '.join(str(error).split())}"
    except RecursionError:
        problem = f"{source}: The input is nested too deeply to be parsed"
    if _TEMPLATE_MARKER in text:
        problem += (
            ". The input looks like a template. Render it first, for example with `helm template`."
        )
    raise InputError(problem)


def _parse_json_stream(text: str) -> Iterator[object]:
    """Yield each value from a sequence of concatenated JSON objects, as ``kubectl`` and ``jq`` write them."""
    decoder = json.JSONDecoder(
        object_pairs_hook=_reject_duplicate_keys,
        parse_float=lambda number: whole_if_possible(float(number)),
    )
    match = _NON_WHITESPACE.search(text)
    while match is not None:
        value, end = decoder.raw_decode(text, match.start())
        yield value
        match = _NON_WHITESPACE.search(text, end)


def _reject_duplicate_keys(pairs: list[tuple[str, object]]) -> Mapping[str, object]:
    mapping = dict(pairs)
    if len(mapping) != len(pairs):
        duplicate = next(key for key in mapping if sum(key == other for other, _ in pairs) > 1)
        raise ValueError(f"key {duplicate!r} appears twice")
    return mapping


def _copy_paste_hint(text: str, error_line: int) -> str:
    """Return a hint to append to a YAML syntax error if copying and pasting may have caused the error.

    The function looks for a Markdown code fence, a tab, or an unusual space or invisible character. It
    searches line ``error_line`` (counted from 0) and the line before it. Return an empty string if neither
    line contains any of these.
    """
    first = max(error_line - 1, 0)
    for number, line in enumerate(text.splitlines()[first : error_line + 1], first + 1):
        if line.startswith("```"):
            return f". Line {number} is a Markdown code fence, which you must remove"
        for char in line:
            if char == "\t" or (char != " " and unicodedata.category(char) in {"Zs", "Cf"}):
                return (
                    f". Line {number} contains a {unicodedata.name(char, 'tab').lower()}, which you "
                    "must replace with plain spaces"
                )
    return ""
