"""Healing removes a dead Pod only on evidence, prolongs no outage, and leaves no Pod detached.

There is a window every night from 01:00 to 05:00.
"""

import json
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta
from typing import override

import pytest

from hooks.cluster import transport
from noderotation.simulator.cluster.controllers.images import (
    MISSING_IMAGES,
    PULL_TIME,
    UNREACHABLE_REGISTRIES,
)
from noderotation.simulator.cluster.objects import name_of
from tests.support.moves.closed_pdbs import ever_detached, strays
from tests.support.scenarios.stage import Object
from tests.support.twin import catalogue, moving, moving_incidents
from tests.support.twin.apps import REGISTRY, SMALL, App, image_of
from tests.support.twin.clusters import DAY, HOUR, MINUTE, MONDAY, Arrival, Cluster
from tests.support.twin.detach_rules import is_detached
from tests.support.twin.moving_incidents import Symptom
from tests.support.twin.moving_situations import (
    BAD,
    Status,
    bad_image,
    image,
    late_fault,
    named,
    shops,
    time_down,
    unready_pods,
)
from tests.support.twin.playing import TwinStage, play
from tests.support.twin.situations import minimal
from tests.support.twin.timeline import Timeline, is_serving
from tests.support.twin.verdict import unrequested_starts_outside_windows

pytestmark = pytest.mark.long

AFTERNOON = 16 * HOUR
NOON = DAY + 12 * HOUR
WINDOW = DAY + HOUR


def refusing(
    is_refused: Callable[[TwinStage, transport.Request], bool], message: str
) -> type[TwinStage]:
    class Refusing(TwinStage):
        @override
        def call_api(self, request: transport.Request) -> transport.Response:
            if is_refused(self, request):
                return transport.Response(403, {}, json.dumps({"message": message}).encode())
            return super().call_api(request)

    return Refusing


# --- A good image. ---


def fail_the_registry(app: App) -> None:
    app.after(3 * HOUR, app.mark_nodes(UNREACHABLE_REGISTRIES, REGISTRY))


def delete_the_images(app: App) -> None:
    for n in range(4):
        app.mark_nodes(MISSING_IMAGES, image_of(f"app-{n}"))


def pull_slowly(app: App) -> None:
    app.watch("Node", "ADDED", lambda node: app.annotate(node, PULL_TIME, "20m"))


@pytest.mark.slow_except("Deployment-fail_the_registry")
@pytest.mark.parametrize("trouble", [fail_the_registry, delete_the_images, pull_slowly])
@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_an_outage_of_a_dependency_lasts_no_longer_than_its_cause(
    kind: str, trouble: Callable[[App], None]
) -> None:
    names = [f"app-{n}" for n in range(4)]
    apps = [
        named(name, catalogue.single, (840 + 5 * n) * MINUTE, kind=kind)
        for n, name in enumerate(names)
    ]
    outage = named("outage", moving_incidents.lose_dependency, NOON, apps=names, lasts=20 * MINUTE)
    before = minimal(*apps, image(AFTERNOON, "good"), until=NOON + 4 * HOUR)
    run = play(
        replace(before, arrivals=[*before.arrivals, outage, Arrival("trouble", trouble, NOON)])
    )
    # One of the StatefulSets was down for its move.
    assert max(time_down(run, name) for name in names) < 22 * MINUTE
    assert not any(strays(run, name) for name in names)


def test_the_detach_of_an_app_that_is_always_sick_is_not_repeated() -> None:
    sick = named("sick", moving.orphaned, after=DAY)
    keeper = named("keeper", catalogue.protected, cpu=SMALL)
    run = play(minimal(sick, keeper, image(AFTERNOON, "good"), until=5 * DAY))
    assert len(run.messages("DeadPodEvicted")) == 1
    assert strays(run, "sick") == []


def test_an_autoscaler_on_memory_keeps_its_replicas() -> None:
    run = play(minimal(named("cache", moving.cache), image(AFTERNOON, "good"), until=WINDOW + HOUR))
    assert run.moves[0].rotated
    assert ever_detached(run)
    assert len(run.before("Pod", run.cluster.end, "cache")) == 2


# --- A bad image. ---

FAILS = 3 * DAY + 9 * HOUR
PINNED = FAILS + 30 * MINUTE


def members(app: App) -> None:
    app.deploy(3, app.template(), "StatefulSet")
    app.budget(maxUnavailable=1)


def statefulset_on_a_bad_image(*others: Arrival) -> Cluster:
    incident = (image(AFTERNOON, BAD), late_fault(FAILS), image(PINNED))
    return minimal(named("db", members), *incident, *others, until=PINNED + HOUR)


def test_a_statefulset_under_a_default_pdb_is_up_within_minutes_of_the_pin() -> None:
    run = play(statefulset_on_a_bad_image())
    assert unready_pods(run, PINNED + 8 * MINUTE) == []
    assert all("deletes Pod db/db-" in each for each in run.messages("DeadPodEvicted"))
    assert unrequested_starts_outside_windows(run) == []


NO_PERMISSION = (
    'pods "db-0" is forbidden: User "hooks" cannot delete resource "pods" in API group ""'
)


def is_deletion_of_a_member(_: TwinStage, request: transport.Request) -> bool:
    return request.method == "DELETE" and "/db/pods/" in request.url


def test_without_the_permission_to_delete_pods_status_says_that_the_pdb_keeps_them() -> None:
    status = Status()
    stage = refusing(is_deletion_of_a_member, NO_PERMISSION)
    run = play(statefulset_on_a_bad_image(status.read(PINNED + 10 * MINUTE)), make_stage=stage)
    assert len(unready_pods(run, PINNED + HOUR)) == 3
    assert "PodDisruptionBudget refuses the eviction" in status.text
    assert "lacks the permission to delete Pods" in status.text
    assert status.step["command"] == "kubectl delete pod -n db db-0 db-1 db-2"
    assert len(run.messages("DeadPodKept")) == 3


def test_the_pods_that_a_user_deletes_instead_do_not_return_to_their_bad_nodes() -> None:
    def delete_the_pods(app: App) -> None:
        for pod in app.other("db").pods():
            app.api.delete("Pod", name_of(pod), "db")

    stage = refusing(is_deletion_of_a_member, NO_PERMISSION)
    deletion = Arrival("on-call", delete_the_pods, PINNED + 20 * MINUTE)
    run = play(statefulset_on_a_bad_image(deletion), make_stage=stage)
    assert unready_pods(run, PINNED + 30 * MINUTE) == []


@pytest.mark.slow
def test_statefulsets_that_fail_after_their_image_was_recalled_are_up_within_an_hour() -> None:
    apps = [
        named(f"db-{n}", catalogue.single, (840 + 5 * n) * MINUTE, kind="StatefulSet")
        for n in range(3)
    ]
    incident = (image(AFTERNOON, BAD), image(FAILS - HOUR), late_fault(FAILS))
    run = play(minimal(*apps, *incident, until=FAILS + HOUR))
    assert len(unready_pods(run, FAILS + 10 * MINUTE)) == 3
    assert unready_pods(run, FAILS + HOUR) == []


@pytest.mark.slow
def test_it_is_noticed_if_those_statefulsets_wait_for_evidence(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("hooks.rotation.healing.rules._PATIENCE", DAY)
    with pytest.raises(AssertionError):
        test_statefulsets_that_fail_after_their_image_was_recalled_are_up_within_an_hour()


@pytest.mark.slow
def test_a_few_dead_pods_of_a_very_large_app_are_replaced_once() -> None:
    def large(app: App) -> None:
        app.deploy(500, app.template("100m"))
        app.budget(maxUnavailable=1)

    def grow(app: App) -> None:
        app.other("large").change("Deployment", replicas=506)

    def slow_pulls(app: App) -> None:
        app.watch("Node", "ADDED", lambda node: app.annotate(node, PULL_TIME, "4m"))

    def fill(app: App) -> None:
        for node in app.api.find("Node"):
            app.api.patch("Node", name_of(node), {"spec": {"unschedulable": True}})

    pinned = 16 * HOUR
    arrivals = (
        named("large", large),
        Arrival("full", fill, 14 * HOUR + 30 * MINUTE),
        bad_image(15 * HOUR - MINUTE),
        Arrival("grow", grow, 15 * HOUR),
        Arrival("pulls", slow_pulls, pinned),
        image(pinned),
    )
    cluster = minimal(*arrivals, until=pinned + 30 * MINUTE)
    run = play(replace(cluster, consolidation="WhenEmpty", sizes=(16,)), exact=True)
    assert len(unready_pods(run, pinned)) == 6
    assert unready_pods(run, pinned + 30 * MINUTE) == []
    assert len(run.messages("DeadPodEvicted")) == 6


def test_the_pod_of_a_release_that_crashes_on_a_bad_node_is_healed_after_the_pin() -> None:
    def release(app: App) -> None:
        app.other("web").change("Deployment", template=app.new_version())

    pinned = 18 * HOUR
    arrivals = (
        named("web", catalogue.single),
        bad_image(AFTERNOON, Symptom.REJECTS, ["web"]),
        Arrival("release", release, AFTERNOON + HOUR),
        image(pinned),
    )
    run = play(minimal(*arrivals, until=pinned + 30 * MINUTE))
    assert len(unready_pods(run, pinned)) == 1
    assert unready_pods(run, pinned + 30 * MINUTE) == []
    assert len(run.before("Pod", run.cluster.end, "web")) == 1


# --- Detached Pods. ---


def detached_at(run: Timeline, after: timedelta) -> list[str]:
    return [name_of(pod) for pod in run.before("Pod", MONDAY + after) if is_detached(pod)]


def test_a_detached_pod_is_given_back_once_patches_are_allowed_again() -> None:
    def is_refused(stage: TwinStage, request: transport.Request) -> bool:
        is_in_the_hour = timedelta(0) < stage.now() - MONDAY - WINDOW - 5 * MINUTE < HOUR
        return is_in_the_hour and request.method != "GET" and "/shop-0/pods/" in request.url

    arrivals = (*shops(1, pdb=moving.AT_MINIMUM), bad_image(AFTERNOON))
    stage = refusing(is_refused, "admission webhook denied the request")
    run = play(minimal(*arrivals, until=WINDOW + 2 * HOUR), make_stage=stage)
    assert detached_at(run, WINDOW + HOUR)
    assert strays(run, "shop-0") == []


def test_a_detached_pod_is_given_back_if_its_move_has_ended_while_noderotation_was_away() -> None:
    away_until = [MONDAY]

    def interrupt_the_old_node(app: App) -> None:
        def is_dead_and_detached(pod: Object) -> bool:
            return is_detached(pod) and not is_serving(pod)

        def interrupt() -> None:
            away_until[0] = app.now() + 30 * MINUTE
            for name in old:
                app.api.delete("Node", name)

        old = [name_of(node) for node in app.api.find("Node")]
        app.when(is_dead_and_detached, timedelta(0), interrupt)

    def kept_by_its_pdb(app: App) -> None:
        app.deploy(1, app.template(SMALL))
        app.budget(maxUnavailable=1)

    arrivals = (
        named("web", kept_by_its_pdb),
        bad_image(AFTERNOON),
        Arrival("spot", interrupt_the_old_node, 17 * HOUR),
    )
    cluster = replace(minimal(*arrivals, until=WINDOW + 2 * HOUR), graceful_drain=False)
    run = play(
        cluster, make_stage=refusing(lambda stage, _: MONDAY < stage.now() < away_until[0], "away")
    )
    assert away_until[0] > MONDAY
    assert detached_at(run, away_until[0] - MONDAY)
    assert detached_at(run, WINDOW + 2 * HOUR) == []
