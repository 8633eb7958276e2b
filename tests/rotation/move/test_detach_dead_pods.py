"""A repair detaches the dead Pods that a PDB keeps, so that their replacements open it."""

from __future__ import annotations

import pytest

from noderotation.simulator.cluster.objects import namespace_of
from tests.twin.clusters import DAY, HOUR, MINUTE, MONDAY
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
