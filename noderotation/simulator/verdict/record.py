"""Reads and writes a file with everything that a verdict needs: the history and the users' marks.

Each mark is one line, before all changes: ``{"operator": {"node": ..., "what": "cordon" or "do-not-disrupt",
"since": revision, "until": revision or null}}``. :mod:`.history` defines the other lines.
"""

import json
from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path

from noderotation.simulator.verdict.case import OperatorMark
from noderotation.simulator.verdict.history import Change, read, write


def write_record(changes: Iterable[Change], operator: Iterable[OperatorMark], path: Path) -> None:
    """Write the users' marks and the changes as JSON lines."""
    write(changes, path)
    told = path.read_text(encoding="utf-8")
    lines = [json.dumps({"operator": asdict(mark)}) + "\n" for mark in operator]
    path.write_text("".join(lines) + told, encoding="utf-8")


def read_record(path: Path) -> tuple[tuple[Change, ...], tuple[OperatorMark, ...]]:
    """Return the changes and the users' marks from a file. The file need not contain any marks."""
    lines = map(json.loads, path.read_text(encoding="utf-8").splitlines())
    marks = tuple(OperatorMark(**one["operator"]) for one in lines if "operator" in one)
    return read(path), marks
