"""Tests a machine image whose Pods work at night, and fail under the load at 09:00."""

from dataclasses import replace
from datetime import timedelta

import pytest

from tests.support.moves.nights import at, hosts, with_features
from tests.support.moves.two_nodepools import (
    SPOT,
    apps,
    fail_on_image,
    following,
    halted_pools,
    pairs,
    set_images,
)
from tests.support.twin import playing
from tests.support.twin.clusters import DAY, HOUR, MINUTE, POOL, Arrival
from tests.support.twin.timeline import Timeline

pytestmark = pytest.mark.long


def play(*arrivals: Arrival, until: timedelta, **features: object) -> Timeline:
    incident = (set_images("weak", 20 * MINUTE), at(9 * HOUR, fail_on_image, image="weak"))
    cluster = with_features(following(None), drift={"soak": "20h"}, **features)
    return playing.play(replace(cluster, arrivals=(*arrivals, *incident), duration=until))


@pytest.mark.parametrize("detaches", [False, True])
def test_two_nodepools_halt_although_their_canaries_have_exchanged_pods(detaches: bool) -> None:
    arrivals = (*pairs("app", 2), *apps(0), *pairs("other", 2, 16 * MINUTE))
    run = play(*arrivals, until=10 * HOUR, safety={"detachPods": detaches})
    assert halted_pools(run, run.cluster.end) == {POOL, SPOT}


def test_without_a_halt_a_corrected_image_reaches_the_failing_node_first() -> None:
    run = play(*apps(3)[:3], set_images("fixed", 10 * HOUR), until=DAY + 2 * HOUR)
    assert all(hosts(run, f"app-{n}") for n in range(3))
