"""Whoever uses something of a release finds it in every later one, with the same defaults and types."""

import json
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from tests.support.compatibility.clusters import Cluster, read
from tests.support.compatibility.promise import broken
from tests.support.compatibility.releases import RELEASED
from tests.support.compatibility.rotations import idle
from tests.support.compatibility.surface.everything import PARTS

FOLDERS = sorted(path for path in RELEASED.iterdir() if path.is_dir())


def _json(path: Path) -> Any:
    return json.loads(path.read_text(encoding="utf-8"))


@cache
def _today(part: str, cluster: Cluster) -> Any:
    return json.loads(json.dumps(PARTS[part](cluster)))


RECORDED = [
    pytest.param(folder, part, id=f"{folder.name}-{part}")
    for folder in FOLDERS
    for part in PARTS
    # 0.1.0 had no Helm chart.
    if (folder.name, part) != ("0.1.0", "chart")
]


@pytest.mark.parametrize(("folder", "part"), RECORDED)
def test_all_that_could_be_named_is_still_there(folder: Path, part: str) -> None:
    released = _json(folder / f"{part}.json")
    today = _today(part, idle(read(folder / "rotations.json")))
    assert "\n".join(broken(released, today, f"{part} of {folder.name}")) == ""
