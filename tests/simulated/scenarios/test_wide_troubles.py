"""Lanes that share a Deployment must not make each other's troubles worse."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest

from hooks import names
from hooks.rotation.trust.verify import judge
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.kubelets import OOM_AFTER, REJECTED_IMAGES
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.queries import STATE, annotation, is_leaving, label, node_of
from tests.support.moves import nights
from tests.support.scenarios.apps import Apps
from tests.support.scenarios.faults import fail_pod
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wide import wide_deployment
from tests.support.scenarios.wide_night import APP, POOL, SLOW, Night
from tests.support.soak.lanes.direct import DirectStage
from tests.support.twin.apps import App, annotated, image_of
from tests.support.twin.clusters import MINUTE, Arrival

pytestmark = pytest.mark.long

HALF: Object = {"parallelism": "50%", "maxUnavailable": "50%"}


@contextmanager
def after_a_good_canary(pace: Pace = SLOW, seed: int = 0) -> Iterator[Night]:
    with DirectStage(POOL, pace=pace, seed=seed) as stage:
        stage.api.delete("CompositeController", names.COMPOSITE_CONTROLLER)
        night = Night(stage, wide_deployment(POOL, 8), None)
        stage.pause(3600)
        night.pause_after_the_canary()
        stage.pause(30)
        yield night


@pytest.mark.slow
@pytest.mark.parametrize(("aborted", "patience"), [("one lane", "3m"), ("all lanes", "15m")])
def test_crashing_pods_all_get_back_and_stay_there_after_an_abort(
    aborted: str, patience: str
) -> None:
    with after_a_good_canary() as night:
        stage = night.stage
        kept = night.old & night.claims
        night.break_new_nodes(OOM_AFTER, "15s")
        night.roll_out(HALF, patience=patience)
        stage.wait_until("three Pods are missing", lambda: night.ready <= night.replicas - 3, 900)
        stage.pause(3)
        moving = [c for c in stage.api.find("NodeClaim") if annotation(c, STATE) == "moving"]
        flags = ("--claim", name_of(moving[0])) if aborted == "one lane" else ()
        assert stage.command_at_once("abort", POOL, *flags).status == 0
        stage.pause(1500)
        assert (kept - night.claims, night.ready) == (set(), night.replicas)


def test_no_lane_evicts_a_pod_while_one_crashes_on_the_successor_of_another() -> None:
    with after_a_good_canary(replace(SLOW, spread=0.4), seed=1) as night:
        night.break_new_nodes(OOM_AFTER, "15s")
        night.roll_out(HALF, patience="3m")
        night.stage.pause(150)
        pods = [e for e in night.stage.changes if e.kind == "Pod" and label(e.object, "app") == APP]
    crash = next(each.revision for each in pods if "OOMKilled" in str(each.object.get("status")))
    evicted = [each for each in pods if is_leaving(each.object)]
    assert {e.name for e in evicted} == {e.name for e in evicted if e.revision < crash}


@pytest.mark.slow_except("listed-MoveFirst-lanes", "large-MoveFirst-lanes", "large-Surge-one lane")
@pytest.mark.parametrize("surge", [HALF, {}], ids=["lanes", "one lane"])
@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"])
@pytest.mark.parametrize("size", ["listed", "large"])
def test_a_pod_that_breaks_by_itself_during_a_verification_stops_no_rollout(
    size: str, strategy: str, surge: Object, request: pytest.FixtureRequest
) -> None:
    if size == "large":
        request.getfixturevalue("short_lists")
    with after_a_good_canary() as night:
        stage = night.stage
        kept = night.old & night.claims
        (first,) = night.claims - kept
        night.roll_out(surge, strategy, patience="3m")
        stage.wait_until("another node is gone", lambda: bool(kept - night.claims), 900)
        stage.pause(5)
        node = node_of(stage.api.get("NodeClaim", first))
        pod = stage.api.find("Pod", fieldSelector=f"spec.nodeName={node}")[0]
        fail_pod(Apps(stage, POOL), name_of(pod), since=stage.now())
        stage.wait_until("all nodes are new", lambda: not kept & night.claims, 3600)
        stage.pause(60)
        assert night.ready == night.replicas - 1


@pytest.mark.parametrize("whole_list", [5000, 12], ids=["large", "too large for any list"])
@pytest.mark.usefixtures("short_lists")
def test_a_moved_pod_of_a_very_large_deployment_counts_on_any_node(
    whole_list: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each drain puts two Pods on the successor, and one on another new node, which rejects it."""

    def spoil(it: App) -> None:
        for pod in it.pods():
            rejection = annotated(REJECTED_IMAGES, image_of("web"))
            it.api.patch("Node", pod["spec"]["nodeName"], rejection)

    monkeypatch.setattr(judge, "WHOLE_LIST_LIMIT", whole_list)
    web = nights.service("web", 18, cpu="1200m")
    spare = nights.service("spare", 4, cpu="2100m", after=35 * MINUTE)
    arrivals = (web, nights.NEW_IMAGE, spare, Arrival("spare", spoil, 45 * MINUTE))
    run = nights.night(*arrivals, like=nights.with_features(strategy="Surge"))
    assert len(nights.events(run, "RotationCompleted")) == 1
    assert nights.events(run, "WorkloadNotRecovered")
