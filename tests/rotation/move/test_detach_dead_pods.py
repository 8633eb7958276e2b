"""A repair detaches the dead Pods that a PDB keeps, so that their replacements open it."""

from __future__ import annotations

import pytest

from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.scenarios.stage import Object
from tests.twin.apps import App
from tests.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival
from tests.twin.detach_rules import is_detached, misused_detaches
from tests.twin.moving_situations import (
    bad_image,
    image,
    moving_cluster,
    shops,
    unready_pods,
)
from tests.twin.playing import play
from tests.twin.timeline import is_serving
from tests.twin.verdict import (
    healthy_pods_stopped_by_day,
)

pytestmark = pytest.mark.long

SCALE_UP = DAY + 6 * HOUR
DAWN = SCALE_UP - 30 * MINUTE
PINNED = SCALE_UP + HOUR + 15 * MINUTE


def test_dead_pods_that_a_pdb_keeps_are_detached_and_no_node_is_rotated_by_day() -> None:
    apps = shops(2, pdb="IfHealthyBudget")
    run = play(moving_cluster(*apps, bad_image(DAWN), image(PINNED), until=PINNED + 2 * HOUR))
    assert any(life.first(is_detached) for life in run.lives("Pod"))
    assert unready_pods(run, PINNED + 30 * MINUTE) == []
    assert (run.messages("RepairPlanned"), list(healthy_pods_stopped_by_day(run))) == ([], [])
    assert list(misused_detaches(run)) == []


def test_a_pod_stays_detached_while_later_repairs_of_its_workload_are_recorded() -> None:
    fixed = PINNED + 2 * HOUR
    images = (bad_image(DAWN), bad_image(PINNED, image="also-bad"), image(fixed))
    run = play(moving_cluster(*shops(2, pdb="IfHealthyBudget"), *images, until=fixed + HOUR))
    pods = [life for life in run.lives("Pod") if namespace_of(life[0].obj).startswith("shop")]
    replacements = [life for life in pods if life[0].at >= MONDAY + fixed]
    assert replacements
    assert all(life.first(is_serving) for life in replacements)
    assert (unready_pods(run, fixed + 30 * MINUTE), list(misused_detaches(run))) == ([], [])


def test_a_dead_pod_whose_replacement_fails_too_is_given_back() -> None:
    images = (bad_image(DAWN), bad_image(PINNED, image="also-bad"))
    run = play(moving_cluster(*shops(2, pdb="IfHealthyBudget"), *images, until=PINNED + 5 * HOUR))
    assert any(life.first(is_detached) for life in run.lives("Pod"))
    assert list(misused_detaches(run)) == []


def test_a_dead_pod_whose_replacement_gets_no_node_is_given_back() -> None:
    def forbid_new_nodes(it: App) -> None:
        it.api.patch("NodePool", it.pool, {"spec": {"limits": {"cpu": "1"}}})

    incident = (bad_image(DAWN), Arrival("limit", forbid_new_nodes, PINNED - MINUTE), image(PINNED))
    run = play(moving_cluster(*shops(2, pdb="IfHealthyBudget"), *incident, until=PINNED + 5 * HOUR))
    detached = [life for life in run.lives("Pod") if life.first(is_detached)]
    assert detached
    assert not any(is_detached(life[-1].obj) for life in detached)


def test_a_dead_pod_is_given_back_when_nothing_judges_its_replacement() -> None:
    def lose_the_policy_at_the_detach(it: App) -> None:
        def on_change(pod: Object) -> None:
            if is_detached(pod):
                for policy in it.api.find("RotationPolicy"):
                    it.api.delete("RotationPolicy", name_of(policy))

        it.watch("Pod", "MODIFIED", on_change)

    loss = Arrival("shop-0", lose_the_policy_at_the_detach, PINNED - MINUTE)
    images = (bad_image(DAWN), bad_image(PINNED, image="also-bad"))
    apps = shops(1, pdb="IfHealthyBudget")
    run = play(moving_cluster(*apps, loss, *images, until=PINNED + 5 * HOUR))
    detached = [life for life in run.lives("Pod") if life.first(is_detached)]
    assert detached
    assert not any(is_detached(life[-1].obj) for life in detached)


def test_no_dead_pod_stays_detached_beyond_the_time_to_judge(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    # Other rules usually end the wait long before its real limit of four hours.
    monkeypatch.setattr("hooks.rotation.upkeep.repair.detached.TIME_TO_JUDGE", 4 * MINUTE)
    images = (bad_image(DAWN), bad_image(PINNED, image="also-bad"))
    run = play(
        moving_cluster(*shops(1, pdb="IfHealthyBudget"), *images, until=PINNED + 10 * MINUTE)
    )
    detached = [life for life in run.lives("Pod") if life.first(is_detached)]
    assert detached
    assert not any(is_detached(life[-1].obj) for life in detached)
