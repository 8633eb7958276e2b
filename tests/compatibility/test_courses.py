"""What is in flight when the software is replaced comes to the end that it would have come to before."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest
from structlog.testing import capture_logs

from tests.compatibility.clusters import Cluster, read
from tests.compatibility.corrected import COURSES
from tests.compatibility.drains import Drain
from tests.compatibility.releases import RELEASED
from tests.compatibility.rotations import OVER, Continuation
from tests.compatibility.safeguards import Guarded

_COURSES_TAKEN: dict[str, str] = {}


def _stored(kind: str) -> Iterator[object]:
    """The clusters of all releases, each with the course that the release itself took from there."""
    for path in sorted(RELEASED.glob("*/courses.json")):
        for course, titles in json.loads(path.read_text(encoding="utf-8")).get(kind, {}).items():
            clusters = read(path.with_name(f"{kind}.json"))
            for title in titles:
                name = f"{path.parent.name}: {title}"
                yield pytest.param(clusters[title], COURSES.get(name, course), id=name)


@pytest.mark.parametrize(("stored", "course"), [*_stored("rotations")])
def test_a_rotation_that_a_release_began(stored: Cluster, course: str) -> None:
    # Releases often store the same cluster, which needs to be continued only once.
    key = json.dumps([stored.now, stored.objects], sort_keys=True)
    if key not in _COURSES_TAKEN:
        with capture_logs():
            _COURSES_TAKEN[key] = Continuation(stored).to_rest()
    assert _COURSES_TAKEN[key] == course
    assert course.endswith(OVER)


@pytest.mark.parametrize(("stored", "course"), [*_stored("safeguards")])
def test_a_safeguard_that_a_release_began(stored: Cluster, course: str) -> None:
    with capture_logs():
        assert Guarded(stored).to_rest() == course
    assert course.endswith(OVER)


@pytest.mark.parametrize(("stored", "course"), [*_stored("deployments")])
def test_a_deployment_whose_pod_waits_for_its_successor(stored: Cluster, course: str) -> None:
    with capture_logs():
        assert Drain(stored).to_rest() == course
    assert course.endswith(OVER)
