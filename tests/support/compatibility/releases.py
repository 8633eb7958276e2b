"""The releases whose promises are kept: a folder each, written by :mod:`.record`."""

from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest

from tests.support.compatibility.clusters import Cluster
from tests.support.compatibility.old_defaults import read_with_defaults, version_of

RELEASED: Final = Path(__file__).with_name("released")
CLUSTER_FILES: Final = (
    *("rotations", "safeguards", "moves", "backups"),
    *("deployments", "evictions", "histories"),
)
"""The names of a release's JSON files that have clusters."""


def files(name: str) -> list[Path]:
    """A file of each release that has it."""
    return sorted(RELEASED.glob(f"*/{name}"))


def each(
    file: str,
    journeys: str,
    chosen: Callable[[Cluster], object] = bool,
    since: tuple[int, ...] = (),
    read: Callable[[Path], dict[str, Cluster]] = read_with_defaults,
) -> pytest.MarkDecorator:
    """Run the test for the chosen clusters of the journeys "a|b" in each release's file.

    Each release from the version ``since`` on must have stored one.
    """
    cases: list[object] = []
    for path in files(file):
        if version_of(path) < since:
            continue
        found = [
            pytest.param(stored, id=f"{path.parent.name}: {title}")
            for title, stored in read(path).items()
            if title.partition(",")[0] in journeys.split("|") and chosen(stored)
        ]
        assert found, f"{path} has no such cluster of the journeys {journeys!r}."
        cases += found
    return pytest.mark.parametrize("stored", cases)
