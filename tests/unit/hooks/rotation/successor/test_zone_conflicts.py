"""Tests the search for Pods that keep a moving Pod out of a zone, in clusters of different sizes."""

import pytest

from hooks import names
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.pods import PodTerm
from hooks.rotation.successor.zone_conflicts import zone_conflict
from tests.support.rotation.health_objects import app, pod, reader_of

OLD, HOST, OTHER = (
    Node(name, labels={names.ZONE_LABEL: zone})
    for name, zone in (("old", "eu-1a"), ("new", "eu-1b"), ("other", "eu-1b"))
)


@pytest.mark.parametrize(
    ("rival_in", "crowd_in", "found"),
    [
        pytest.param("bank", None, True, id="any namespace of a small cluster"),
        pytest.param("shop", "batch", True, id="the same namespace of a large cluster"),
        pytest.param("bank", "batch", False, id="not another namespace of a large cluster"),
        pytest.param("shop", "shop", False, id="not a large namespace"),
    ],
)
def test_the_search_reads_a_bounded_number_of_pods(
    rival_in: str, crowd_in: str | None, found: bool
) -> None:
    term = PodTerm(names.ZONE_LABEL, app("db"), ("shop",))
    moving, rival = pod("db-0"), pod("rival-0", "other", namespace=rival_in, anti_affinity=(term,))
    crowd = (pod(f"crowd-{n}", "other", namespace=crowd_in) for n in range(500) if crowd_in)
    failure = zone_conflict(reader_of(moving, rival, *crowd, nodes=[OTHER]), [moving], OLD, HOST)
    why = f"is kept out of eu-1b by the anti-affinity of Pod {rival_in}/rival-0"
    assert (failure and failure.why) == (why if found else None)


def test_an_anti_affinity_against_other_pods_is_no_conflict() -> None:
    term = PodTerm(names.ZONE_LABEL, app("cache"), ("shop",))
    moving = pod("db-0")
    neighbour = pod("cache-0", "other", anti_affinity=(term,))
    assert zone_conflict(reader_of(moving, neighbour, nodes=[OTHER]), [moving], OLD, HOST) is None
