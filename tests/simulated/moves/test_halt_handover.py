"""Tests halts whose failed successor is in another NodePool.

Both NodePools get an image whose Pods fail under the load at 09:00. At 10:00, the user pins a good one.
"""

from dataclasses import replace

import pytest

from tests.support.moves.nights import (
    at,
    change_policy,
    hosts,
    seconds_down,
    with_features,
)
from tests.support.moves.two_nodepools import (
    ANY_POOL,
    ONLY_SPOT,
    RETIRED,
    SPOT,
    apps,
    change,
    fail_on_image,
    following,
    halted_pools,
    pairs,
    pools_at_the_end,
    set_images,
)
from tests.support.twin import playing
from tests.support.twin.apps import App
from tests.support.twin.clusters import HOUR, MINUTE, MONDAY, POOL, Arrival, Cluster
from tests.support.twin.moving_situations import unready_pods
from tests.support.twin.timeline import Timeline

pytestmark = pytest.mark.long

PINNED = 10 * HOUR


def weak_image(*changes: Arrival, like: Cluster = ANY_POOL) -> Timeline:
    incident = (
        set_images("weak", 20 * MINUTE),
        at(9 * HOUR, fail_on_image, image="weak"),
        set_images("fixed", PINNED),
    )
    cluster = with_features(like, drift={"soak": "20h", "repairOutsideWindows": True})
    arrivals = (*pairs("app", 2), *apps(0), *incident, *changes)
    return playing.play(replace(cluster, arrivals=arrivals, duration=11 * HOUR))


def assert_healed(run: Timeline) -> None:
    assert seconds_down(run) > 0
    assert unready_pods(run, run.cluster.duration) == []
    assert all(hosts(run, f"app-{n}") for n in range(4))


@pytest.mark.parametrize(
    "changes",
    [(), (RETIRED,), (at(PINNED, change_policy, surge={"successorNodePools": None}),)],
    ids=["weighted", "retired", "no longer selected"],
)
def test_the_failed_nodes_nodepool_takes_the_halt_and_heals_the_pods(
    changes: tuple[Arrival, ...],
) -> None:
    run = weak_image(*changes)
    assert halted_pools(run, MONDAY + PINNED) == {SPOT}
    assert not halted_pools(run, run.cluster.end)
    assert_healed(run)


def test_the_healed_pods_may_go_back_to_the_first_nodepool() -> None:
    run = weak_image(change(SPOT, {"spec": {"limits": {"cpu": "0"}}}, PINNED - MINUTE))
    assert pools_at_the_end(run) == [POOL, POOL]
    assert_healed(run)


def test_two_nodepools_that_fail_on_each_others_nodes_both_heal_their_own() -> None:
    def add_opposite_policy(it: App) -> None:
        policy = it.api.get("RotationPolicy", POOL)
        spec = policy["spec"] | {"nodePoolSelector": ONLY_SPOT}
        spec["surge"] = spec["surge"] | {"successorNodePools": {"matchLabels": {"pool": POOL}}}
        spec["maintenanceWindows"] = [ANY_POOL.maintenance_window | {"start": "03:00"}]
        it.api.apply_objects(policy | {"metadata": {"name": SPOT}, "spec": spec})

    others = pairs("other", 2, 16 * MINUTE)
    run = weak_image(*others, at(22 * MINUTE, add_opposite_policy), like=following(ONLY_SPOT))
    assert halted_pools(run, MONDAY + PINNED) == {POOL, SPOT}
    assert not halted_pools(run, run.cluster.end)
    assert_healed(run)
