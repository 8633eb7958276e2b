"""Tests rotations beside a descheduler, which evicts from each cordoned or tainted node."""

from dataclasses import replace
from datetime import timedelta

import pytest

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.scheduling.taints import UNSCHEDULABLE
from tests.support.moves.descheduler import descheduler
from tests.support.moves.nights import (
    BAD_IMAGE,
    NEW_IMAGE,
    OPENS,
    REGISTRY_DOWN,
    agent,
    at_the_end,
    events,
    hosts,
    leftovers,
    night,
    old_nodes,
    on_own_nodes,
    remaining_old_nodes,
    seconds_down,
    service,
    with_features,
)
from tests.support.twin.apps import App
from tests.support.twin.clusters import HOUR, MINUTE, Arrival
from tests.support.twin.measures import outages
from tests.support.twin.timeline import Timeline, is_serving, node_of

pytestmark = pytest.mark.long

BEFORE_THE_SUCCESSOR = descheduler(HOUR + timedelta(seconds=20))
"""Its first run finds the old node cordoned, and the successor still starting."""
AFTER_THE_SUCCESSOR = descheduler(HOUR + timedelta(seconds=110))


def launches(run: Timeline) -> int:
    return sum(life[0].at >= OPENS for life in run.lives("NodeClaim"))


@pytest.mark.parametrize(
    ("kind", "graceful_drain"),
    [("Deployment", True), ("Deployment", False), ("StatefulSet", False)],
)
def test_a_pod_that_left_before_the_move_goes_back(kind: str, graceful_drain: bool) -> None:
    cluster = replace(with_features(), graceful_drain=graceful_drain)
    run = night(*on_own_nodes(3, kind), BAD_IMAGE, BEFORE_THE_SUCCESSOR, like=cluster)
    assert not events(run, "RotationCompleted")
    assert events(run, "MoveReturned")
    assert len(remaining_old_nodes(run)) == 3
    for app in ("app-0", "app-1", "app-2"):
        (serving,) = filter(is_serving, at_the_end(run, "Pod", app))
        assert node_of(serving) in old_nodes(run)
        assert seconds_down(run, app) < 22 * 60
    assert launches(run) <= 8


LARGE_DATABASE = service("db", kind="StatefulSet", cpu="1200m")
CROWDS = {
    "small": (service("a"), service("b"), service("db", kind="StatefulSet")),
    "no room for second Pods": (
        service("a", cpu="1200m"),
        service("b", cpu="1200m"),
        LARGE_DATABASE,
    ),
    "replicas": (service("web", 2, cpu="600m"), service("a", cpu="1200m"), LARGE_DATABASE),
    "a closed PDB": (service("web", 3, pdb={"maxUnavailable": 1}), LARGE_DATABASE),
}


@pytest.mark.parametrize("apps", CROWDS.values(), ids=CROWDS)
@pytest.mark.parametrize("fault", [REGISTRY_DOWN, BAD_IMAGE], ids=["registry", "image"])
def test_all_pods_go_back_to_a_node_that_the_descheduler_has_emptied(
    apps: tuple[Arrival, ...], fault: Arrival
) -> None:
    run = night(*apps, fault, BEFORE_THE_SUCCESSOR)
    assert len(events(run, "MoveReturned")) == 1
    for app in apps:
        assert hosts(run, app.name) == old_nodes(run)
        assert seconds_down(run, app.name) < 22 * 60
    assert leftovers(run) == []


def test_a_surge_drains_no_node_whose_first_pods_cannot_pull_their_images() -> None:
    surge = with_features(strategy="Surge")
    run = night(*CROWDS["small"], REGISTRY_DOWN, BEFORE_THE_SUCCESSOR, like=surge)
    assert events(run, "RotationPostponed")
    assert not any(drain.rotated for drain in run.drains)


@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"])
def test_a_replica_that_left_counts_although_its_pdb_keeps_the_others(strategy: str) -> None:
    web = service("web", 3, pdb={"maxUnavailable": 1})
    run = night(web, BAD_IMAGE, BEFORE_THE_SUCCESSOR, like=with_features(strategy=strategy))
    assert events(run, "MoveReturned") or events(run, "RotationHalted")
    assert remaining_old_nodes(run)
    assert seconds_down(run) == 0


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_a_bad_image_costs_a_surge_one_node_and_few_launches(kind: str) -> None:
    cluster = replace(with_features(strategy="Surge"), graceful_drain=False)
    arrivals = (*on_own_nodes(3, kind), BAD_IMAGE, BEFORE_THE_SUCCESSOR)
    run = night(*arrivals, like=cluster, until=3 * HOUR)
    assert len(remaining_old_nodes(run)) == 2
    assert events(run, "RotationHalted")
    # The evicted Pod and the placeholder compete for three nodes, and the halt causes one more.
    assert launches(run) <= 4


def test_a_halt_closes_no_node_that_its_own_taint_has_caused() -> None:
    cluster = replace(with_features(strategy="Surge"), graceful_drain=False)
    arrivals = (*on_own_nodes(2), BAD_IMAGE, descheduler(90 * MINUTE))
    run = night(*arrivals, like=cluster, until=3 * HOUR)
    assert events(run, "RotationHalted")
    assert launches(run) == 2


@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"])
def test_the_pods_that_left_during_a_failed_attempt_are_verified(strategy: str) -> None:
    """The attempt waits in vain for a DaemonSet, while the evicted Pod fails on the new node."""
    cluster = replace(with_features(strategy=strategy), graceful_drain=False)
    arrivals = (*on_own_nodes(3), agent("15s", later="never"), BAD_IMAGE, BEFORE_THE_SUCCESSOR)
    run = night(*arrivals, like=cluster, until=3 * HOUR)
    assert events(run, "RotationFailed")
    assert len({app for app, _ in outages(run)}) == 1
    assert events(run, "RotationHalted")


@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"])
def test_a_good_image_reaches_all_nodes(strategy: str) -> None:
    arrivals = (service("web", 3), service("db", kind="StatefulSet"), NEW_IMAGE)
    run = night(*arrivals, BEFORE_THE_SUCCESSOR, like=with_features(strategy=strategy))
    assert not remaining_old_nodes(run)
    assert not leftovers(run)
    assert not events(run, "MoveReturned")
    assert not run.pages
    assert launches(run) <= 2


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_a_slow_scout_is_not_evicted_from_the_successor_over_and_over(kind: str) -> None:
    slow = service("slow", kind=kind, cpu="2500m", annotations={READY_AFTER: "5m"})
    cluster = replace(with_features(), graceful_drain=False)
    run = night(slow, NEW_IMAGE, AFTER_THE_SUCCESSOR, like=cluster)
    assert not events(run, "MoveReturned")
    assert not remaining_old_nodes(run)
    assert seconds_down(run) < 10 * 60
    assert launches(run) <= 3


def protected_job(it: App) -> None:
    it.create("batch/v1", "Job", {"template": it.task(90 * MINUTE, protected=True)})


def test_the_excluded_taints_let_a_protected_job_finish() -> None:
    configured = descheduler(HOUR, excluded=(names.CLOSED, UNSCHEDULABLE))
    run = night(Arrival("job", protected_job, 5 * MINUTE), service("web"), configured)
    assert events(run, "NodeClosed")
    (life,) = (life for life in run.lives("Pod") if life[0].obj["metadata"]["namespace"] == "job")
    assert any(change.obj["status"]["phase"] == "Succeeded" for change in life)
    assert not remaining_old_nodes(run)
