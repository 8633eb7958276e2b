"""Several lanes rotate the nodes of one wide Deployment, on good nights and on bad ones."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import override

import pytest

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.kubelets import OOM_AFTER, READY_AFTER
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import anchors, annotation, is_ready
from noderotation.simulator.verdict.rotations import most_at_once, rotations
from noderotation.simulator.verdict.shares import shares_are_kept
from tests.support.scenarios.apps import Apps
from tests.support.scenarios.faults import fail_pod
from tests.support.scenarios.manifests import lodgers
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wide import (
    FOUR_LANES,
    PODS_PER_NODE,
    fewest_ready,
    most_moves_at_once,
    ready_at_deletions,
    wide_deployment,
)
from tests.support.scenarios.wide_night import APP, POOL, QUICK, SLOW, Night
from tests.support.scenarios.wishes import apart_from
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.long

TWO_THIRDS: Object = {"parallelism": 3, "maxUnavailable": "67%"}


@contextmanager
def night_of(workload: Object, pdb: int | str | None = None, pace: Pace = QUICK) -> Iterator[Night]:
    with DirectStage(POOL, pace=pace) as stage:
        # The policy's status decides nothing, and would cost as many calls again.
        stage.api.delete("CompositeController", names.COMPOSITE_CONTROLLER)
        yield Night(stage, workload, pdb)


@pytest.mark.slow_except("MoveFirst")
@pytest.mark.parametrize("strategy", ["MoveFirst", "Surge"])
def test_four_of_sixteen_nodes_are_rotated_at_once_if_the_policy_allows_a_quarter(
    strategy: str,
) -> None:
    with night_of(wide_deployment(POOL, 16), "25%") as night:
        night.roll_out(FOUR_LANES | {"parallelism": 6}, strategy)
        night.await_the_end()
        changes = night.stage.changes
        assert most_at_once(rotations(changes, POOL)) == 4
        assert most_moves_at_once(changes, POOL) > 1
        assert fewest_ready(changes, APP, night.begun) >= 36
        assert len(night.claims) == 16
        assert night.breaches() == []
        if strategy == "MoveFirst":
            assert set(ready_at_deletions(changes, APP, night.old).values()) == {48}


def _as_stateful_set(workload: Object) -> Object:
    workload["spec"] |= {"serviceName": APP, "podManagementPolicy": "Parallel"}
    return workload | {"kind": "StatefulSet"}


def _as_group(workload: Object) -> Object:
    workload["spec"]["template"]["metadata"]["labels"] |= {names.WORKLOAD_LABEL: "quorum"}
    return workload


@pytest.mark.parametrize(
    ("workload", "surge", "pdb", "lanes"),
    [
        pytest.param(wide_deployment(POOL, 4), {"parallelism": 3}, None, 1, id="default"),
        pytest.param(wide_deployment(POOL, 4), TWO_THIRDS, None, 2, id="share"),
        pytest.param(wide_deployment(POOL, 4), TWO_THIRDS, 5, 1, id="stricter PDB"),
        pytest.param(_as_stateful_set(wide_deployment(POOL, 4)), TWO_THIRDS, None, 1, id="state"),
        pytest.param(_as_group(wide_deployment(POOL, 4)), TWO_THIRDS, None, 1, id="group"),
        pytest.param(
            lodgers(POOL, "wide", "100m", 4, **apart_from({"app": APP})),
            TWO_THIRDS,
            None,
            2,
            id="one Pod on each node",
        ),
        pytest.param(
            wide_deployment(POOL, 5),
            {"parallelism": "39%", "maxUnavailable": "100%"},
            None,
            1,
            id="a successor is no further node",
        ),
        pytest.param(
            wide_deployment(POOL, 5),
            {"parallelism": "40%", "maxUnavailable": "100%"},
            None,
            2,
            id="share of the nodes",
        ),
    ],
)
def test_how_many_nodes_are_rotated_at_once(
    workload: Object, surge: Object, pdb: int | None, lanes: int
) -> None:
    with night_of(workload, pdb) as night:
        night.roll_out(surge, "Surge")
        night.await_the_end()
        assert most_at_once(rotations(night.stage.changes, POOL)) == lanes
        assert night.breaches() == []


def test_the_verdict_notices_a_share_that_is_exceeded() -> None:
    def with_a_quarter(change: Change) -> Change:
        if change.kind != "RotationPolicy":
            return change
        spec = change.object["spec"]
        stricter = spec | {"surge": spec["surge"] | {"maxUnavailable": "25%"}}
        return replace(change, object=change.object | {"spec": stricter})

    with night_of(wide_deployment(POOL, 4)) as night:
        night.roll_out(TWO_THIRDS, "Surge")
        night.await_the_end()
        found = shares_are_kept(Case(list(map(with_a_quarter, night.stage.changes)), POOL))
    assert "6 Pods of Deployment shop-wide" in found[0]


def test_a_bad_image_costs_one_node_and_one_pod() -> None:
    with night_of(wide_deployment(POOL, 6)) as night:
        night.break_new_nodes(READY_AFTER, "never")
        night.roll_out(TWO_THIRDS)
        night.await_the_returns()
        changes = night.stage.changes
        assert len({each.name for each in changes if each.kind == "NodeClaim"} - night.old) == 1
        assert fewest_ready(changes, APP, night.begun) == night.replicas - 1
        assert (night.claims, night.ready) == (night.old, night.replicas)


@pytest.mark.slow_except("never")
@pytest.mark.parametrize(("key", "value"), [(READY_AFTER, "never"), (MISSING_IMAGES, "work")])
def test_nodes_that_turn_bad_in_mid_rollout_cost_no_old_node(key: str, value: str) -> None:
    with night_of(wide_deployment(POOL, 6)) as night:
        night.pause_after_the_canary()
        kept = night.old & night.claims
        night.break_new_nodes(key, value)
        night.roll_out(TWO_THIRDS)
        night.await_the_returns()
        assert most_moves_at_once(night.stage.changes, POOL) == 3
        assert kept <= night.claims
        assert night.ready == night.replicas
        # The lanes wait for the first scout, and the Pod that has come back does not pass for theirs.
        assert fewest_ready(night.stage.changes, APP, night.begun) == night.replicas - 1
        assert len(night.returns) == 1


@pytest.mark.slow
def test_one_faulty_successor_is_no_evidence_against_the_image() -> None:
    # All moves begin while the first scout starts, and then evict their Pods together.
    with night_of(wide_deployment(POOL, 8), pace=SLOW) as night:
        night.pause_after_the_canary()
        api = night.stage.api
        known = set(map(name_of, api.find("Node")))
        night.roll_out(TWO_THIRDS)
        night.stage.wait_until(
            "the first scout has arrived",
            lambda: any(
                is_ready(pod) and pod["spec"]["nodeName"] not in known
                for pod in api.find("Pod", labelSelector=f"app={APP}")
            ),
        )
        used = {pod["spec"].get("nodeName") for pod in api.find("Pod", labelSelector=f"app={APP}")}
        faulty = min(set(map(name_of, api.find("Node"))) - known - used)
        api.patch("Node", faulty, {"metadata": {"annotations": {READY_AFTER: "never"}}})
        night.await_the_returns()
        blamed = [e for e in night.returns if e["failures"][0].get("points_to") == "revision"]
        assert len(night.returns) > 1
        assert [each["successor"] for each in blamed] == [faulty]
        assert night.ready == 8 * PODS_PER_NODE
        # Together the returns are one attempt, so the next one is not put off for a week.
        night.stage.pause(2 * 86400)
        assert not night.old & night.claims


def test_a_move_that_has_evicted_all_pods_keeps_its_node_when_another_goes_back() -> None:
    with night_of(wide_deployment(POOL, 6), pace=SLOW) as night:
        night.pause_after_the_canary()
        kept = night.old & night.claims
        # Between two crashes, all Pods look healthy for a moment.
        night.break_new_nodes(OOM_AFTER, "15s")
        night.roll_out(TWO_THIRDS, patience="15m")
        night.stage.pause(1700)
        assert night.returns
        assert (kept - night.claims, night.ready) == (set(), night.replicas)


def test_a_canary_shares_no_workload() -> None:
    with night_of(wide_deployment(POOL, 4)) as night:
        night.roll_out(TWO_THIRDS, "Surge")
        night.await_the_end()
        pools = (each.object for each in night.stage.changes if each.kind == "NodePool")
        keys = (names.WORKLOADS, f"lane-2.{names.WORKLOADS}")
        first, *later = dict.fromkeys(filter(None, (annotation(p, k) for p in pools for k in keys)))
    assert later == [f"{first},{first}:3/8"]


@pytest.mark.parametrize("surge", [{}, TWO_THIRDS], ids=["one lane", "three lanes"])
def test_a_pod_that_breaks_by_itself_during_a_move_does_not_stop_the_rollout(surge: Object) -> None:
    with night_of(wide_deployment(POOL, 6), pace=SLOW) as night:
        night.pause_after_the_canary()
        night.roll_out(surge, patience="2m")
        night.stage.wait_until("a Pod has been evicted", lambda: night.ready < night.replicas)
        api = night.stage.api
        idle = night.old & night.claims - set(anchors(night.pool).values())
        node = api.get("NodeClaim", max(idle))["status"]["nodeName"]
        pod = api.find("Pod", fieldSelector=f"spec.nodeName={node}")[0]
        fail_pod(Apps(night.stage, POOL), name_of(pod), since=night.stage.now())
        night.await_the_end()
        assert night.returns == []


def test_a_lost_response_does_not_let_a_stopped_move_try_again_at_once() -> None:
    class Forgetful(DirectStage):
        lost = 0

        @override
        def call_hook(self, path: str, body: bytes) -> Reply:
            reply = super().call_hook(path, body)
            ends_a_rotation = b'/active-rotation":null' in reply.body
            if ends_a_rotation and b"/returns" in body and self.lost < 3:
                self.lost += 1
                return Reply(502, b"")
            return reply

    with Forgetful(POOL, pace=QUICK) as stage:
        night = Night(stage, wide_deployment(POOL, 6), None)
        night.pause_after_the_canary()
        night.break_new_nodes(READY_AFTER, "never")
        night.roll_out(TWO_THIRDS)
        night.await_the_returns()
        assert (stage.lost, len(night.returns)) == (3, 1)


@pytest.mark.slow_except("three lanes")
@pytest.mark.parametrize("surge", [{}, TWO_THIRDS], ids=["one lane", "three lanes"])
def test_a_release_that_works_on_other_nodes_does_not_hide_bad_ones(surge: Object) -> None:
    with night_of(wide_deployment(POOL, 6), pace=SLOW) as night:
        night.pause_after_the_canary()
        kept = night.old & night.claims
        night.break_new_nodes(READY_AFTER, "never")
        night.roll_out(surge, patience="2m")
        night.stage.wait_until("a Pod has been evicted", lambda: night.ready < night.replicas)
        night.stage.pause(20)
        release = {
            "template": {"metadata": {"annotations": {"version": "2"}}},
            "strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": "75%"}},
        }
        night.stage.api.patch("Deployment", APP, {"spec": release}, "default")
        night.stage.pause(1500)
        assert (kept - night.claims, night.ready) == (set(), night.replicas)


@pytest.mark.slow_except("crash")
@pytest.mark.parametrize(
    "night",
    [
        pytest.param(test_a_bad_image_costs_one_node_and_one_pod, id="bad image"),
        pytest.param(
            test_a_move_that_has_evicted_all_pods_keeps_its_node_when_another_goes_back,
            id="crash",
        ),
    ],
)
@pytest.mark.usefixtures("short_lists")
def test_a_deployment_that_is_too_large_to_be_listed_is_as_safe(night: Callable[[], None]) -> None:
    night()


@pytest.mark.slow_except("lanes")
@pytest.mark.parametrize("surge", [TWO_THIRDS, {}], ids=["lanes", "one lane"])
@pytest.mark.usefixtures("short_lists")
def test_a_pod_of_a_very_large_deployment_that_breaks_during_a_move_stops_no_rollout(
    surge: Object,
) -> None:
    test_a_pod_that_breaks_by_itself_during_a_move_does_not_stop_the_rollout(surge)
