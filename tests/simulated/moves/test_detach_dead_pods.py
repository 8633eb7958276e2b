"""Healing deletes the dead Pods that a PDB keeps on a blamed node, and detaches those that may recover."""

from datetime import timedelta

import pytest

from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import name_of, namespace_of, uid_of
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
from tests.support.twin.timeline import Eviction, Timeline, is_serving
from tests.support.twin.verdict import breaches, unrequested_starts_outside_windows

pytestmark = pytest.mark.long

SCALE_UP = DAY + 6 * HOUR
DAWN = SCALE_UP - 30 * MINUTE
PINNED = SCALE_UP + HOUR + 15 * MINUTE
OUTAGE = DAY + 23 * HOUR


def test_dead_pods_that_a_pdb_keeps_are_deleted_and_no_node_is_rotated_by_day() -> None:
    apps = shops(2, pdb="IfHealthyBudget")
    run = play(moving_cluster(*apps, bad_image(DAWN), image(PINNED), until=PINNED + 2 * HOUR))
    assert any("deletes Pod shop-" in each for each in run.messages("DeadPodEvicted"))
    assert unready_pods(run, PINNED + 30 * MINUTE) == []
    assert (unrequested_starts_outside_windows(run), list(ever_detached(run))) == ([], [])


def test_dead_pods_are_healed_after_a_second_bad_image_has_been_corrected() -> None:
    fixed = PINNED + 2 * HOUR
    images = (bad_image(DAWN), bad_image(PINNED, image="also-bad"), image(fixed))
    run = play(moving_cluster(*shops(2, pdb="IfHealthyBudget"), *images, until=fixed + HOUR))
    pods = [life for life in run.lives("Pod") if namespace_of(life[0].obj).startswith("shop")]
    replacements = [life for life in pods if life[0].at >= MONDAY + fixed]
    assert replacements
    assert all(life.first(is_serving) for life in replacements)
    assert (unready_pods(run, fixed + 30 * MINUTE), list(misused_detaches(run))) == ([], [])


def _outage(*others: Arrival, until: timedelta, heals: str = "", at: timedelta = OUTAGE) -> Cluster:
    """Return a cluster whose two Pods hang shortly before a new image, as do all their replacements.

    Once one has been detached, the ``old`` Pods or ``all`` recover, if ``heals`` says so.
    """

    def hang_and_recover(it: App) -> None:
        first = {name_of(pod) for pod in it.pods()}
        it.watch("Pod", "ADDED", it.hang)
        for pod in it.pods():
            it.hang(pod)

        def recover() -> None:
            for pod in it.pods():
                if heals == "all" or (heals == "old" and name_of(pod) in first):
                    it.annotate(pod, READY_AFTER, None)

        it.after(20 * MINUTE, recover)

    incident = (Arrival("shop-0", hang_and_recover, at), image(at + 10 * MINUTE, "newer"))
    apps = shops(1, pdb="IfHealthyBudget")
    return moving_cluster(*apps, *incident, *others, until=at + until)


def _assert_given_back(run: Timeline) -> None:
    detached = [life for life in run.lives("Pod") if life.first(is_detached)]
    assert detached
    assert not any(is_detached(life[-1].obj) for life in detached)


def test_a_dead_pod_whose_replacement_fails_too_is_given_back() -> None:
    run = play(_outage(until=100 * MINUTE))
    _assert_given_back(run)
    assert list(misused_detaches(run)) == []


def test_a_move_can_begin_while_a_dead_pod_is_detached() -> None:
    run = play(_outage(until=2 * HOUR, at=2 * DAY + 35 * MINUTE))
    _assert_given_back(run)
    (life,) = (
        each
        for each in run.lives("Pod")
        if each.first(is_detached) and namespace_of(each[0].obj) == "shop-0"
    )
    detached = [each.at for each in life if is_detached(each.obj)]
    assert any(detached[0] < move.at < detached[0] + 15 * MINUTE for move in run.moves)
    assert list(misused_detaches(run)) == []


def _detached_pod(run: Timeline) -> str:
    (name,) = ever_detached(run)
    return name


def test_a_detached_pod_that_recovers_makes_way_for_its_healthy_replacement() -> None:
    run = judged(_outage(until=HOUR, heals="all"))
    pods = at_the_end(run, "Pod", "shop-0")
    assert list(map(is_serving, pods)) == [True, True]
    assert _detached_pod(run) not in map(name_of, pods)


def test_a_detached_pod_that_recovers_stays_if_its_replacement_fails() -> None:
    run = play(_outage(until=HOUR, heals="old"))
    pods = at_the_end(run, "Pod", "shop-0")
    assert list(map(is_serving, pods)) == [True, True]
    assert _detached_pod(run) in map(name_of, pods)
    assert strays(run, "shop-0") == []


def test_the_verdict_reports_the_eviction_of_a_pod_that_has_recovered(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    run = play(_outage(until=HOUR, heals="old"))
    (life,) = (each for each in run.lives("Pod") if each.first(is_detached))
    eviction = Eviction(
        life[-1].at, "shop-0", uid_of(life[-1].obj), accepted=True, refused_by_pdb=False
    )
    monkeypatch.setattr(run, "evictions", [eviction])
    assert any("although it was not dead" in each for each in breaches(run, run))


def test_a_dead_pod_whose_replacement_gets_no_node_is_given_back() -> None:
    def forbid_new_nodes(it: App) -> None:
        it.api.patch("NodePool", it.pool, {"spec": {"limits": {"cpu": "1"}}})

    _assert_given_back(
        play(_outage(Arrival("limit", forbid_new_nodes, OUTAGE), until=100 * MINUTE))
    )


def test_a_dead_pod_is_given_back_when_nothing_judges_its_replacement() -> None:
    def lose_the_policy_at_the_detach(it: App) -> None:
        def on_change(pod: Object) -> None:
            if is_detached(pod):
                for policy in it.api.find("RotationPolicy"):
                    it.api.delete("RotationPolicy", name_of(policy))

        it.watch("Pod", "MODIFIED", on_change)

    loss = Arrival("shop-0", lose_the_policy_at_the_detach, OUTAGE + MINUTE)
    _assert_given_back(play(_outage(loss, until=25 * MINUTE)))


def test_no_dead_pod_stays_detached_beyond_the_time_to_judge(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    # Other rules usually end the wait long before its real limit of four hours.
    monkeypatch.setattr("hooks.rotation.model.healing.TIME_TO_JUDGE", 4 * MINUTE)
    _assert_given_back(play(_outage(until=25 * MINUTE)))
