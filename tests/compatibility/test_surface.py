"""Whoever uses something of a release finds it in every later one, with the same defaults and types."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.compatibility.clusters import Cluster, merged, read
from tests.compatibility.corrected import CAUSES, TELLINGS
from tests.compatibility.promise import broken
from tests.compatibility.releases import RELEASED
from tests.compatibility.rotations import idle
from tests.compatibility.surface.everything import PARTS
from tests.compatibility.surface.telling import TOLD

FOLDERS = sorted(path for path in RELEASED.iterdir() if path.is_dir())


def _json(path: Path) -> Any:
    return json.loads(path.read_text(encoding="utf-8"))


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
    today = json.loads(json.dumps(PARTS[part](idle(read(folder / "rotations.json")))))
    assert "\n".join(broken(released, today, f"{part} of {folder.name}")) == ""


def _telling(folder: Path) -> Iterator[object]:
    for kind, tellings in _json(folder / "told.json").items():
        clusters, tell = read(folder / f"{kind}.json"), TOLD[kind]
        for title, told in tellings.items():
            name, stored = f"{folder.name}: {title}", clusters[title]
            cluster = Cluster(stored.now, merged(stored.objects, CAUSES.get(name, {})))
            yield pytest.param(cluster, tell, merged(told, TELLINGS.get(name, {})), id=name)


TELLING = [one for folder in FOLDERS for one in _telling(folder)]


@pytest.mark.parametrize(("stored", "tell", "told"), TELLING)
def test_the_same_is_told_by_events_log_lines_and_reasons(
    stored: Cluster, tell: Callable[[Cluster], Any], told: Any
) -> None:
    assert "\n".join(broken(told, tell(stored), "what is told")) == ""
