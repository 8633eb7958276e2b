"""A wait that a release's eviction webhook stored on a Deployment ends when it would have ended before."""

import json
from collections.abc import Iterator

import pytest
from structlog.testing import capture_logs

from tests.support.compatibility.clusters import Cluster, Json, read
from tests.support.compatibility.evictions import denials
from tests.support.compatibility.releases import files


def _recorded() -> Iterator[object]:
    for path in files("denials.json"):
        clusters = read(path.with_name("evictions.json"))
        for title, released in json.loads(path.read_text(encoding="utf-8")).items():
            yield pytest.param(clusters[title], released, id=f"{path.parent.name}: {title}")


@pytest.mark.parametrize(("stored", "released"), [*_recorded()])
def test_the_same_evictions_are_denied(stored: Cluster, released: Json) -> None:
    with capture_logs():
        assert denials(stored) == released
