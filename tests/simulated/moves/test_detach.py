"""A move gets a Deployment past a PDB that allows no eviction, by detaching one of its Pods."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import annotations_of, name_of
from tests.support.moves.closed_pdbs import (
    BOTH_PODS,
    DETACHING,
    EACH_PDB,
    WEB,
    ever_detached,
    first_pods,
    in_mid_move,
    new_pods,
    strays,
)
from tests.support.moves.nights import (
    BAD_IMAGE,
    NEW_IMAGE,
    OPENS,
    abort,
    annotate_pool,
    at_the_end,
    change_policy,
    damage,
    delete_policy,
    events,
    evictions,
    fewest_ready,
    hosts,
    leftovers,
    night,
    old_nodes,
    remaining_old_nodes,
    service,
)
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Object
from tests.support.twin import incidents
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival
from tests.support.twin.detach_rules import is_detached
from tests.support.twin.timeline import DO_NOT_DISRUPT, MOVE_IN_WINDOW, is_serving, node_of, time_of

pytestmark = pytest.mark.long

SLOW_WEB = service("web", 2, pdb=BOTH_PODS, annotations={READY_AFTER: "2m"})


@EACH_PDB
@pytest.mark.parametrize("grace", [None, HOUR], ids=["endless", "limited"])
def test_the_pods_move_and_the_pdb_is_never_violated(pdb: Object, grace: timedelta | None) -> None:
    run = night(service("web", 2, pdb=pdb), like=replace(DETACHING, grace=grace))
    assert remaining_old_nodes(run) == []
    assert fewest_ready(run, "web") == 2
    assert (len(ever_detached(run)), new_pods(run, "web"), len(run.evictions)) == (1, 2, 2)
    assert not any(stop.forced for stop in run.stops)
    assert (strays(run, "web"), leftovers(run)) == ([], [])


@EACH_PDB
def test_a_return_from_a_bad_image_stops_no_pod(pdb: Object) -> None:
    run = night(service("web", 2, pdb=pdb), BAD_IMAGE, like=DETACHING)
    assert len(events(run, "MoveReturned")) == 1
    assert set(map(name_of, at_the_end(run, "Pod", "web"))) == first_pods(run, "web")
    assert (fewest_ready(run, "web"), new_pods(run, "web"), evictions(run)) == (2, 1, [])
    assert (strays(run, "web"), leftovers(run)) == ([], [])
    assert set(map(name_of, at_the_end(run, "Node"))) == old_nodes(run)


def test_the_detached_pod_serves_until_the_soak_is_over() -> None:
    run = night(WEB, NEW_IMAGE, like=DETACHING)
    first, last = run.evictions
    assert [name_of(run.life_of("Pod", last.uid)[0].obj)] == ever_detached(run)
    assert last.at > first.at + 5 * MINUTE


@EACH_PDB
def test_pods_that_crash_during_the_soak_come_back_although_the_pdb_keeps_them(pdb: Object) -> None:
    leak = partial(incidents.leaking_image, repair=1000 * DAY, lasts="3m")
    run = night(service("web", 2, pdb=pdb), Arrival("leak", leak, 20 * MINUTE), like=DETACHING)
    (warning,) = run.messages("MoveReturned")
    assert "kubectl delete" not in warning
    assert hosts(run, "web") == old_nodes(run)
    assert (len(at_the_end(run, "Pod", "web")), strays(run, "web")) == (2, [])


@pytest.mark.parametrize(
    ("replicas", "start", "lasts"), [(2, "6m", "4m"), (4, "1m", "3m"), (4, "1m", "4m")]
)
def test_a_pod_that_is_ready_between_its_crashes_does_not_outlast_its_replacement(
    replicas: int, start: str, lasts: str
) -> None:
    web = service("web", replicas, pdb={"minAvailable": replicas}, annotations={READY_AFTER: start})
    leak = partial(incidents.leaking_image, repair=1000 * DAY, lasts=lasts)
    run = night(web, Arrival("leak", leak, 20 * MINUTE), like=DETACHING, until=4 * HOUR)
    assert (hosts(run, "web"), strays(run, "web")) == (old_nodes(run), [])
    assert not any("kubectl delete" in each for each in run.messages("MoveReturned"))


def test_replacements_that_hang_during_the_soak_come_back_too() -> None:
    def hang(it: App) -> None:
        for pod in it.pods():
            if time_of(pod) >= OPENS:
                it.hang(pod)

    run = night(WEB, NEW_IMAGE, in_mid_move(hang, 120), like=DETACHING)
    (warning,) = run.messages("MoveReturned")
    assert "kubectl delete" not in warning
    assert hosts(run, "web") == old_nodes(run)
    assert (len(at_the_end(run, "Pod", "web")), strays(run, "web")) == (2, [])


def test_ten_pods_on_ten_nodes_need_ten_new_pods_and_ten_new_nodes() -> None:
    wide = service("web", 10, cpu="2500m", pdb={"maxUnavailable": 0})
    run = night(wide, like=DETACHING, until=5 * HOUR)
    launched = [life for life in run.lives("NodeClaim") if time_of(life[0].obj) >= OPENS]
    assert (len(old_nodes(run)), remaining_old_nodes(run)) == (10, [])
    assert (new_pods(run, "web"), len(launched), fewest_ready(run, "web")) == (10, 10, 10)


def test_a_deployment_never_runs_more_than_one_extra_pod() -> None:
    run = night(service("web", 8, pdb={"minAvailable": "100%"}), like=DETACHING)
    times = {change.at for change in run.changes if change.at >= OPENS}
    assert max(sum(map(is_serving, run.before("Pod", time, "web"))) for time in times) == 9
    assert (fewest_ready(run, "web"), new_pods(run, "web")) == (8, 8)
    assert remaining_old_nodes(run) == []


def test_an_ordinary_workload_scouts_first_because_its_return_shows_more() -> None:
    run = night(
        service("api", 3, pdb={"minAvailable": 3}), service("web", 2), BAD_IMAGE, like=DETACHING
    )
    assert (ever_detached(run), len(events(run, "MoveReturned"))) == ([], 1)


def test_move_in_window_and_a_closed_pdb_go_together() -> None:
    both = {DO_NOT_DISRUPT: "true", MOVE_IN_WINDOW: "true"}
    run = night(service("web", 2, pdb=BOTH_PODS, annotations=both), like=DETACHING)
    assert (remaining_old_nodes(run), fewest_ready(run, "web")) == ([], 2)


def test_a_pdb_that_closes_in_mid_move_gets_an_extra_pod_too() -> None:
    def close(it: App) -> None:
        it.change("PodDisruptionBudget", minAvailable=3)

    slow = service("web", 3, pdb=BOTH_PODS, annotations={READY_AFTER: "2m"})
    run = night(slow, Arrival("web", close, HOUR + 2 * MINUTE), like=DETACHING)
    assert (len(ever_detached(run)), remaining_old_nodes(run)) == (1, [])


# --- Whatever ends the move leaves no detached Pod. ---


def pause(it: App) -> None:
    annotate_pool(it, names.FREEZE, stamp(MONDAY + DAY))


def interrupt_old_node(it: App) -> None:
    (pod,) = filter(is_detached, it.pods())
    it.api.delete("Node", node_of(pod))


def lose_the_lane(it: App) -> None:
    pause(it)
    annotate_pool(it, names.ACTIVE_ROTATION, None)


ENDINGS: dict[str, Callable[[App], None]] = {
    "pause": pause,
    "abort": abort,
    "deleted policy": delete_policy,
    "other strategy": partial(change_policy, strategy="Surge"),
    "field removed": partial(change_policy, safety=None),
    "invalid record": partial(damage, key=names.MOVE, value='{"started":7'),
    "lost lane": lose_the_lane,
    "release": lambda it: it.change("Deployment", template=it.new_version()),
    "interruption": interrupt_old_node,
}


@pytest.mark.parametrize("seconds", [5, 200], ids=["replacement starts", "replacement is ready"])
@pytest.mark.parametrize("ending", ENDINGS)
def test_no_detached_pod_stays(ending: str, seconds: int) -> None:
    mishap = in_mid_move(ENDINGS[ending], seconds)
    run = night(SLOW_WEB, NEW_IMAGE, mishap, like=DETACHING, until=HOUR + 25 * MINUTE)
    assert ever_detached(run)
    assert (len(at_the_end(run, "Pod", "web")), strays(run, "web")) == (2, [])
    assert fewest_ready(run, "web") == 2


@pytest.mark.parametrize("ending", ["pause", "abort", "deleted policy", "lost lane"])
def test_no_detached_pod_stays_if_its_replacement_fails(ending: str) -> None:
    run = night(
        WEB, BAD_IMAGE, in_mid_move(ENDINGS[ending], 30), like=DETACHING, until=HOUR + 25 * MINUTE
    )
    assert set(map(name_of, at_the_end(run, "Pod", "web"))) == first_pods(run, "web")
    assert strays(run, "web") == []


@pytest.mark.parametrize("replicas", [0, 1])
def test_a_scale_down_leaves_no_detached_pod(replicas: int) -> None:
    scale = in_mid_move(lambda it: it.change("Deployment", replicas=replicas))
    until = HOUR + (25 if replicas else 3) * MINUTE
    run = night(SLOW_WEB, scale, like=DETACHING, until=until)
    assert (len(at_the_end(run, "Pod", "web")), strays(run, "web")) == (replicas, [])


@pytest.mark.parametrize("history", [0, 10])
def test_the_old_release_stops_with_its_rollout_however_long_the_move_lasts(history: int) -> None:
    def release(it: App) -> None:
        it.change("Deployment", template=it.new_version(), revisionHistoryLimit=history)

    slow = service("slow", 2, annotations={READY_AFTER: "12m"})
    run = night(WEB, slow, in_mid_move(release), like=DETACHING, until=HOUR + 18 * MINUTE)
    assert remaining_old_nodes(run)
    assert ever_detached(run)
    assert all(
        "example.com/version" in annotations_of(pod) for pod in at_the_end(run, "Pod", "web")
    )


def test_the_detached_pod_is_deleted_with_its_deployment() -> None:
    def remove(it: App) -> None:
        it.api.delete("DecoratorController", names.DECORATOR_CONTROLLER)
        it.api.delete("Deployment", "web", "web")

    run = night(SLOW_WEB, in_mid_move(remove), like=DETACHING, until=HOUR + 3 * MINUTE)
    assert (len(ever_detached(run)), at_the_end(run, "Pod", "web")) == (1, [])
