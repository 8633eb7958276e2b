"""Ordinary troubles that must not defeat the way back, with Karpenter's default consolidation."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import (
    OOM_AFTER,
    READY_AFTER,
    REJECTED_IMAGES,
)
from noderotation.simulator.cluster.controllers.podstatus import oom_killed, unready
from noderotation.simulator.cluster.objects import annotations_of, labels_of, name_of, namespace_of
from tests.support.moves.nights import (
    ABOUT_THE_TIMEOUT,
    BAD_IMAGE,
    DATABASE,
    NEW_IMAGE,
    ONE_AT_A_TIME,
    OPENS,
    REGISTRY_DOWN,
    SECOND,
    ZERO,
    abort,
    at,
    at_the_end,
    change_policy,
    delete_policy,
    events,
    evictions,
    fewest_ready,
    hosts,
    leftovers,
    night,
    old_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    unable_to_restart,
    with_features,
)
from tests.support.moves.troubles import (
    CONSOLIDATING,
    FREEZE,
    WEB,
    on_new_nodes,
    release,
    restarts,
    single,
    without_image,
)
from tests.support.scenarios.stage import Object
from tests.support.twin.apps import App, image_of
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, POOL, Arrival
from tests.support.twin.playing import play
from tests.support.twin.timeline import DO_NOT_DISRUPT, Timeline, is_serving, node_of, time_of

pytestmark = pytest.mark.long

STOPS = {
    "freeze": FREEZE,
    "abort": abort,
    "strategy": partial(change_policy, strategy="Surge", suspend=True),
    "no policy": delete_policy,
}
every_stop = pytest.mark.parametrize("stop", STOPS.values(), ids=STOPS)


# --- The scout and the successor. ---


def test_consolidation_keeps_a_healthy_neighbour_off_a_successor_that_cannot_pull() -> None:
    neighbour = service("neighbour", kind="StatefulSet", cpu="2700m", after=35 * MINUTE)
    run = night(service("web", 5, cpu="600m"), neighbour, REGISTRY_DOWN, like=CONSOLIDATING)
    assert events(run, "MoveReturned")
    assert (seconds_down(run), len(remaining_old_nodes(run))) == (0, 2)


@pytest.mark.parametrize("policy", ["IfNotPresent", "Always"])
def test_single_pods_wait_for_the_scout_although_the_image_is_unchanged(policy: str) -> None:
    singles = [single(f"db-{n}", imagePullPolicy=policy) for n in range(3)]
    run = night(WEB, *singles, REGISTRY_DOWN, like=CONSOLIDATING)
    assert {namespace_of(pod) for _, pod in evictions(run)} == {"web"}
    assert seconds_down(run) == 0


def test_only_one_of_several_single_pods_meets_a_failing_registry() -> None:
    run = night(*(single(f"db-{n}") for n in range(3)), REGISTRY_DOWN)
    assert 0 < seconds_down(run) < ABOUT_THE_TIMEOUT


def test_a_scout_that_is_ready_only_between_its_crashes_has_not_arrived() -> None:
    def crash_before_the_first_readiness(it: App) -> None:
        def crash(pod: Object) -> None:
            is_first_start = pod["status"].get("phase") == "Running" and name_of(pod) not in seen
            if is_first_start and node_of(pod) not in old:
                seen.add(name_of(pod))
                it.after(2 * MINUTE, partial(it.change_status, pod, oom_killed))
                it.after(2 * MINUTE, partial(it.annotate, pod, READY_AFTER, None))

        seen: set[str] = set()
        old = set(map(node_of, it.pods()))
        it.watch("Pod", "MODIFIED", crash)

    web = service("web", 2, annotations={READY_AFTER: "3m"})
    crashing = Arrival("web", crash_before_the_first_readiness, 20 * MINUTE)
    run = night(web, DATABASE, crashing, on_new_nodes(OOM_AFTER, "2m"))
    assert "OOMKilled" in run.messages("MoveReturned")[0]
    assert evictions(run, "db") == []


def test_the_moved_pods_stay_on_an_open_successor_if_one_app_has_lost_its_image() -> None:
    apps = WEB, DATABASE, service("gone")
    run = night(*apps, NEW_IMAGE, without_image("gone"), like=CONSOLIDATING, until=8 * HOUR)
    assert hosts(run, "gone") == old_nodes(run)
    assert hosts(run, "web") == hosts(run, "db") != old_nodes(run)
    assert (len(evictions(run, "db")), leftovers(run)) == (1, [])


def test_a_pod_whose_pdb_would_refuse_its_return_moves_last() -> None:
    chart = service("chart", kind="StatefulSet", pdb={"maxUnavailable": 1})
    run = night(chart, DATABASE, service("web", 3))
    (earlier, _), (last, pod) = evictions(run)[-2:]
    assert namespace_of(pod) == "chart"
    assert last - earlier >= 15 * SECOND


def test_the_command_of_the_warning_brings_such_a_pod_back() -> None:
    chart = service("db", kind="StatefulSet", pdb={"maxUnavailable": 1})
    command = at(100 * MINUTE, lambda it: it.api.delete("Pod", "db-0", "db"))
    run = night(chart, BAD_IMAGE, command)
    assert "`kubectl delete pod -n db db-0`" in run.messages("MoveReturned")[0]
    assert hosts(run, "db") == old_nodes(run)


def test_the_old_node_leaves_its_load_balancers_when_the_scout_has_arrived() -> None:
    run = night(service("web", 4, annotations={READY_AFTER: "1m"}))
    (old,) = (life for life in run.lives("Node") if name_of(life[0].obj) in old_nodes(run))
    left = old.first(lambda node: names.EXCLUDE_FROM_LOAD_BALANCERS in labels_of(node))
    assert left is not None
    assert left.at == evictions(run)[1][0] < run.drains[0].at - 3 * MINUTE


def test_replicas_whose_grace_period_exceeds_the_nodes_are_moved() -> None:
    week = 7 * 24 * 3600
    queue = service(
        "queue", 2, kind="StatefulSet", pdb=ONE_AT_A_TIME, terminationGracePeriodSeconds=week
    )
    run = night(queue)
    assert (len(evictions(run)), fewest_ready(run, "queue"), remaining_old_nodes(run)) == (2, 1, [])


def test_a_node_that_is_closed_for_a_job_waits_for_its_move_when_the_job_has_ended() -> None:
    job = Arrival(
        "job", lambda it: it.create("batch/v1", "Job", {"template": it.task(7 * HOUR, "3")}), ZERO
    )
    other = service("other", cpu="2", after=40 * MINUTE)
    run = night(job, DATABASE, other, like=CONSOLIDATING, until=DAY + 2 * HOUR)
    assert events(run, "NodeClosed")
    assert (run.drains[0].rotated, run.drains[0].at > OPENS + DAY) == (True, True)


# --- Stops. ---


@every_stop
@pytest.mark.parametrize(
    ("fault", "replicas"), [(REGISTRY_DOWN, 2), (BAD_IMAGE, 1)], ids=["registry", "image"]
)
def test_a_stop_keeps_the_way_back(
    stop: Callable[[App], None], fault: Arrival, replicas: int
) -> None:
    database = service("db", replicas, kind="StatefulSet")
    run = night(database, fault, at(HOUR + 4 * MINUTE, stop), like=CONSOLIDATING)
    assert hosts(run, "db") == old_nodes(run)
    assert seconds_down(run) < ABOUT_THE_TIMEOUT
    assert not any(
        node["spec"].get("unschedulable") for node in run.before("Node", OPENS + 250 * SECOND)
    )
    assert leftovers(run) == []


def test_an_abort_sends_a_failing_pod_back_at_once() -> None:
    rejected = on_new_nodes(REJECTED_IMAGES, image_of("db"))
    run = night(DATABASE, rejected, at(HOUR + 4 * MINUTE, abort), like=CONSOLIDATING)
    assert 0 < seconds_down(run) < 4 * 60


@every_stop
def test_a_stop_during_the_soak_keeps_the_way_back(stop: Callable[[App], None]) -> None:
    leak = on_new_nodes(OOM_AFTER, "4m")
    run = night(DATABASE, NEW_IMAGE, leak, at(HOUR + 3 * MINUTE, stop), like=CONSOLIDATING)
    assert hosts(run, "db") == old_nodes(run)


@every_stop
def test_a_stop_evicts_no_further_healthy_pod(stop: Callable[[App], None]) -> None:
    slow = service("web", 3, annotations={READY_AFTER: "5m"})
    run = night(slow, DATABASE, at(HOUR + 3 * MINUTE, stop), until=HOUR + 20 * MINUTE)
    assert (len(evictions(run)), events(run, "MoveReturned"), leftovers(run)) == (1, [], [])
    assert not any(DO_NOT_DISRUPT in annotations_of(node) for node in at_the_end(run, "Node"))


@pytest.mark.parametrize("after", [80 * SECOND, 3 * MINUTE], ids=["starting", "soaking"])
def test_a_pod_of_an_interrupted_successor_returns_at_once_if_there_is_no_capacity(
    after: timedelta,
) -> None:
    def interrupt(it: App) -> None:
        it.api.patch("NodePool", POOL, {"spec": {"limits": {"cpu": "1"}}})
        new = max(
            it.api.find("NodeClaim"), key=lambda claim: claim["metadata"]["creationTimestamp"]
        )
        it.api.delete("NodeClaim", name_of(new))

    run = night(DATABASE, NEW_IMAGE, at(HOUR + after, interrupt), like=CONSOLIDATING)
    assert hosts(run, "db") == old_nodes(run)
    assert 0 < seconds_down(run) < 90


def test_a_move_whose_successor_is_interrupted_is_repeated_in_the_same_window() -> None:
    def interrupt(it: App) -> None:
        newest = max(it.api.find("NodeClaim"), key=time_of)
        it.api.delete("NodeClaim", name_of(newest))

    slow = service("slow", 4, cpu="900m", annotations={READY_AFTER: "3m"})
    # The interrupted Pod finds room on this node, and so does not return to the old one.
    neighbour = service("neighbour", cpu="2800m", after=35 * MINUTE)
    run = night(slow, neighbour, at(HOUR + 3 * MINUTE, interrupt), until=3 * HOUR)
    assert len(events(run, "RotationFailed")) == 1
    assert (len(events(run, "RotationCompleted")), seconds_down(run)) == (1, 0)


def test_an_abort_sends_a_database_back_at_once_that_is_only_starting() -> None:
    run = night(DATABASE, BAD_IMAGE, at(HOUR + 4 * MINUTE, abort))
    assert hosts(run, "db") == old_nodes(run)
    assert seconds_down(run) < 4 * 60
    assert "A user aborted the rotation" in run.messages("MoveReturned")[0]


def test_an_abort_lets_a_database_finish_that_is_known_to_start_slowly() -> None:
    slow = single("db", {READY_AFTER: "10m"})
    run = night(slow, NEW_IMAGE, at(HOUR + 10 * MINUTE, abort), until=HOUR + 30 * MINUTE)
    assert (len(evictions(run)), seconds_down(run) // 60) == (1, 10)


def test_an_abort_lets_a_replica_start_while_another_one_serves() -> None:
    slow = service("slow", 2, annotations={READY_AFTER: "10m"})
    run = night(slow, NEW_IMAGE, at(HOUR + 4 * MINUTE, abort), until=HOUR + 20 * MINUTE)
    assert (len(evictions(run)), events(run, "MoveReturned")) == (1, [])


# --- The past of a Pod. ---


@pytest.mark.parametrize("days", [0, 3])
def test_earlier_restarts_cost_no_pod_its_way_back(days: int) -> None:
    past = [restarts(name, 10, 10 * MINUTE) for name in ("web", "db")]
    run = later_night(days, WEB, DATABASE, *past, image=BAD_IMAGE)
    assert events(run, "MoveReturned")
    assert hosts(run, "web") == hosts(run, "db") == old_nodes(run)
    assert seconds_down(run) == 0


def later_night(days: int, *arrivals: Arrival, image: Arrival) -> Timeline:
    """Return a run in which the image makes the nodes drift some days after the workloads."""
    later = image._replace(after=image.after + days * DAY)
    drift = with_features(rotateDrifted=True)
    return play(replace(drift, arrivals=(*arrivals, later), duration=days * DAY + 6 * HOUR))


def test_an_app_that_crashes_on_any_node_is_moved_without_a_return() -> None:
    crashing = at(ZERO, lambda it: it.mark_nodes(OOM_AFTER, "3m"))
    run = night(crashing, DATABASE, NEW_IMAGE, until=3 * HOUR)
    assert (events(run, "MoveReturned"), events(run, "RotationHalted")) == ([], [])
    assert remaining_old_nodes(run) == []


@pytest.mark.parametrize("blip", [40 * MINUTE, 2 * HOUR])
def test_an_old_blip_prolongs_no_outage(blip: timedelta) -> None:
    failed_probe = Arrival("db", lambda it: it.change_status(it.pods()[0], unready), blip)
    run = later_night(2, DATABASE, failed_probe, image=BAD_IMAGE)
    assert 0 < seconds_down(run) < ABOUT_THE_TIMEOUT


# --- Slow starts, relapses and releases. ---


@pytest.mark.parametrize("replicas", [1, 3])
def test_pods_that_keep_relapsing_on_a_new_image_go_back(replicas: int) -> None:
    def flap(it: App) -> None:
        def relapse(seen: Object) -> None:
            # The Pod is unchanged if it has been Ready for the whole time.
            if seen["metadata"] in (pod["metadata"] for pod in it.pods()):
                it.annotate(seen, READY_AFTER, "2m")
                it.change_status(seen, unready)

        def plan(pod: Object) -> None:
            if is_serving(pod) and node_of(pod) not in old:
                it.after(2 * MINUTE, partial(relapse, pod))

        old = set(map(node_of, it.pods()))
        it.watch("Pod", "MODIFIED", plan)

    app = service("app", replicas, kind="StatefulSet")
    run = night(app, NEW_IMAGE, Arrival("app", flap, 20 * MINUTE))
    assert "did not stay Ready" in run.messages("MoveReturned")[0]
    assert hosts(run, "app") == old_nodes(run)


PROBE = {"tcpSocket": {"port": 80}, "periodSeconds": 15, "failureThreshold": 120}


@pytest.mark.parametrize(
    "apps",
    [[single("db", startupProbe=PROBE)], [DATABASE, WEB]],
    ids=["probe", "healthy neighbour"],
)
def test_a_pod_that_now_starts_slowly_is_restarted_once(apps: list[Arrival]) -> None:
    run = night(*apps, NEW_IMAGE, unable_to_restart("db", "20m"))
    assert (len(evictions(run, "db")), events(run, "MoveReturned")) == (1, [])
    assert (seconds_down(run) // 60, remaining_old_nodes(run)) == (20, [])


def test_the_verification_of_a_drain_waits_for_the_startup_probe_too() -> None:
    apps = single("db", startupProbe=PROBE), unable_to_restart("db", "29m")
    run = night(*apps, NEW_IMAGE, like=with_features(strategy="Surge"))
    assert (events(run, "RotationHalted"), events(run, "WorkloadNotRecovered")) == ([], [])


def test_a_migration_that_a_release_starts_during_the_soak_is_not_killed() -> None:
    run = night(DATABASE, NEW_IMAGE, release("db", "StatefulSet", "25m", HOUR + 3 * MINUTE))
    assert (len(evictions(run)), events(run, "MoveReturned")) == (1, [])
    assert (seconds_down(run) // 60, remaining_old_nodes(run)) == (25, [])


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
@pytest.mark.parametrize("replicas", [1, 2, 5])
def test_a_broken_release_in_mid_move_causes_no_return_and_no_halt(
    kind: str, replicas: int
) -> None:
    app = service("app", replicas, kind=kind, annotations={READY_AFTER: "2m"})
    run = night(app, NEW_IMAGE, release("app", kind, "never", HOUR + 2 * MINUTE), until=4 * HOUR)
    assert (events(run, "MoveReturned"), events(run, "RotationHalted")) == ([], [])
    assert not any(node["spec"].get("unschedulable") for node in at_the_end(run, "Node"))
    assert kind == "StatefulSet" or seconds_down(run) == 0


def test_a_release_that_hides_a_bad_image_does_not_cost_the_old_node() -> None:
    new_release = release("app", "Deployment", "1s", HOUR + 2 * MINUTE)
    run = night(service("app"), BAD_IMAGE, new_release, like=CONSOLIDATING, until=8 * HOUR)
    (old,) = remaining_old_nodes(run)
    assert annotations_of(old)[DO_NOT_DISRUPT] == "true"
    assert (seconds_down(run), hosts(run, "app")) == (0, old_nodes(run))


def test_the_node_that_was_kept_for_a_broken_release_is_rotated_after_the_fix() -> None:
    broken = release("app", "Deployment", "never", HOUR + 2 * MINUTE)
    fixed = release("app", "Deployment", "1s", 10 * HOUR)
    app = service("app", annotations={READY_AFTER: "2m"})
    run = night(app, NEW_IMAGE, broken, fixed, until=DAY + 2 * HOUR)
    for hour, is_kept in ((9, True), (12, False)):
        nodes = run.before("Node", MONDAY + hour * HOUR)
        (old,) = (node for node in nodes if name_of(node) in old_nodes(run))
        assert (DO_NOT_DISRUPT in annotations_of(old)) is is_kept
    assert (remaining_old_nodes(run), seconds_down(run)) == ([], 0)
