"""Tests that an empty instance that is slow to shut down delays no other node."""

from dataclasses import replace
from itertools import pairwise

import pytest

from tests.support.moves.nights import (
    NEW_IMAGE,
    at,
    events,
    fewest_ready,
    leftovers,
    night,
    remaining_old_nodes,
    service,
    with_features,
)
from tests.support.moves.two_nodepools import fail_on_image, pairs
from tests.support.twin import playing
from tests.support.twin.clusters import HOUR, MINUTE, Arrival

pytestmark = pytest.mark.long


@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"])
@pytest.mark.parametrize("changes", [(), (NEW_IMAGE,)], ids=["same image", "new image"])
def test_the_next_node_waits_only_for_the_cooldown(
    monkeypatch: pytest.MonkeyPatch, strategy: str, changes: tuple[Arrival, ...]
) -> None:
    monkeypatch.setattr(playing, "PACE", replace(playing.PACE, instance_stop=40 * MINUTE))
    cluster = with_features(
        strategy=strategy, surge={"cooldownAfter": "3m"}, safety={"canarySoak": "2m"}
    )
    run = night(service("web", 3, cpu="2500m"), *changes, like=cluster, until=3 * HOUR)
    gaps = [later.at - earlier.at for earlier, later in pairwise(run.drains)]
    assert len(gaps) == 2
    assert all(3 * MINUTE <= gap < 12 * MINUTE for gap in gaps), gaps
    assert len(events(run, "RotationCompleted")) == 3
    assert fewest_ready(run, "web") == 2
    assert not remaining_old_nodes(run)
    assert not leftovers(run)
    assert not events(run, "RotationHalted")


def test_the_moved_pods_are_watched_meanwhile(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(playing, "PACE", replace(playing.PACE, instance_stop=10 * HOUR))
    cluster = with_features(rotateDrifted=True, drift={"soak": "20h"})
    arrivals = (*pairs("app", 2), NEW_IMAGE, at(100 * MINUTE, fail_on_image, image=NEW_IMAGE.name))
    run = playing.play(replace(cluster, arrivals=arrivals, duration=3 * HOUR))
    assert not events(run, "RotationCompleted")
    assert events(run, "RotationHalted")


def test_the_test_for_a_drift_loop_ends_with_the_drain(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(playing, "PACE", replace(playing.PACE, instance_stop=10 * HOUR))
    arrivals = (*pairs("app", 2), NEW_IMAGE._replace(after=3 * MINUTE))
    cluster = replace(with_features(rotateDrifted=True), arrivals=arrivals, duration=2 * HOUR)
    assert len(playing.play(cluster).drains) == 2
