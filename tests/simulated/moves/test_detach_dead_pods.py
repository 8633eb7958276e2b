"""A repair detaches the dead Pods that a PDB keeps, so that their replacements open it."""

import pytest

from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import name_of, namespace_of
from tests.support.moves.closed_pdbs import ever_detached, strays
from tests.support.moves.nights import at_the_end
from tests.support.scenarios.stage import Object
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster
from tests.support.twin.detach_rules import is_detached, misused_detaches
from tests.support.twin.moving_situations import (
    bad_image,
    image,
    moving_cluster,
    shops,
    unready_pods,
)
from tests.support.twin.playing import play
from tests.support.twin.situations import judged
from tests.support.twin.timeline import Timeline, is_serving
from tests.support.twin.verdict import breaches, healthy_pods_stopped_by_day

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


def _recovery_after_the_detach(*, helps_replacement: bool) -> Cluster:
    """Return a cluster whose two Pods hang before a new image, and recover once one has been detached."""

    def hang_and_recover(it: App) -> None:
        first = {name_of(pod) for pod in it.pods()}
        it.watch("Pod", "ADDED", it.hang)
        for pod in it.pods():
            it.hang(pod)

        def recover() -> None:
            for pod in it.pods():
                if helps_replacement or name_of(pod) in first:
                    it.annotate(pod, READY_AFTER, None)

        it.after(20 * MINUTE, recover)

    outage = Arrival("shop-0", hang_and_recover, DAY + 23 * HOUR)
    new_image = image(DAY + 23 * HOUR + 10 * MINUTE, "newer")
    return moving_cluster(*shops(1, pdb="IfHealthyBudget"), outage, new_image, until=2 * DAY)


def _detached_pod(run: Timeline) -> str:
    (name,) = ever_detached(run)
    return name


def test_a_detached_pod_that_recovers_makes_way_for_its_healthy_replacement() -> None:
    run = judged(_recovery_after_the_detach(helps_replacement=True))
    pods = at_the_end(run, "Pod", "shop-0")
    assert list(map(is_serving, pods)) == [True, True]
    assert _detached_pod(run) not in map(name_of, pods)


def test_a_detached_pod_that_recovers_stays_if_its_replacement_fails() -> None:
    run = play(_recovery_after_the_detach(helps_replacement=False))
    pods = at_the_end(run, "Pod", "shop-0")
    assert list(map(is_serving, pods)) == [True, True]
    assert _detached_pod(run) in map(name_of, pods)
    assert strays(run, "shop-0") == []


def test_the_verdict_reports_the_eviction_of_a_recovered_pod_whose_replacement_fails(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("hooks.rotation.trust.repair.detached._is_replaced", lambda *_: True)
    run = play(_recovery_after_the_detach(helps_replacement=False))
    assert any("although it was not dead" in each for each in breaches(run, run))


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
    monkeypatch.setattr("hooks.rotation.trust.repair.detached.TIME_TO_JUDGE", 4 * MINUTE)
    images = (bad_image(DAWN), bad_image(PINNED, image="also-bad"))
    run = play(
        moving_cluster(*shops(1, pdb="IfHealthyBudget"), *images, until=PINNED + 10 * MINUTE)
    )
    detached = [life for life in run.lives("Pod") if life.first(is_detached)]
    assert detached
    assert not any(is_detached(life[-1].obj) for life in detached)
