"""Several lanes rotate the nodes of one wide Deployment, on good nights and on bad ones."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta

import pytest
from typing_extensions import override

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.controllers.images import MISSING_IMAGES
from noderotation.simulator.cluster.controllers.kubelets import OOM_AFTER, READY_AFTER
from noderotation.simulator.cluster.metacontroller.webhook import Reply
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import anchors, annotation, is_ready, record_in
from noderotation.simulator.verdict.rotations import most_at_once, rotations
from noderotation.simulator.verdict.shares import shares_are_kept
from noderotation.simulator.verdict.workloads import one_rotation_per_workload
from tests.scenarios.apps import Apps
from tests.scenarios.faults import fail_pod
from tests.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.scenarios.policies import SAFETY, policy
from tests.scenarios.stage import Object
from tests.scenarios.wide import (
    FOUR_LANES,
    PODS_PER_NODE,
    budget_of,
    fewest_ready,
    most_moves_at_once,
    ready_at_deletions,
    wide_deployment,
)
from tests.scenarios.wishes import apart_from
from tests.soak.lanes.direct import DirectStage
from tests.soak.lanes.move_deeds import NodeFault

pytestmark = pytest.mark.long

POOL = "shop"
APP = f"{POOL}-wide"
QUICK = Pace(spread=0)
SLOW = replace(QUICK, pod_start=timedelta(seconds=20))
TWO_THIRDS: Object = {"parallelism": 3, "maxUnavailable": "67%"}


class Night:
    """A NodePool that the wide Deployment fills, and whose nodes all get a new image."""

    def __init__(self, stage: DirectStage, workload: Object, pdb: int | str | None) -> None:
        self.stage = stage
        self.replicas: int = workload["spec"]["replicas"]
        machines = node_class(POOL)
        machines["spec"]["image"] = "first"
        budgets = () if pdb is None else (budget_of(workload, pdb),)
        stage.api.apply_objects(machines, node_pool(POOL, Shape()), workload, *budgets)
        stage.wait_until("all Pods are Ready", lambda: self.ready == self.replicas)
        self.old = self.claims
        self.begun = stage.changes[-1].revision

    @property
    def claims(self) -> set[str]:
        return set(map(name_of, self.stage.api.find("NodeClaim")))

    @property
    def ready(self) -> int:
        return sum(map(is_ready, self.stage.api.find("Pod", labelSelector=f"app={APP}")))

    @property
    def pool(self) -> Object:
        return self.stage.api.get("NodePool", POOL)

    @property
    def returns(self) -> list[Object]:
        return list(record_in(annotation(self.pool, names.RETURNS)).get("moves", ()))

    def roll_out(self, surge: Object, strategy: str = "MoveFirst", patience: str = "30s") -> None:
        safety = SAFETY | {"recoveryTimeout": patience}
        rules = policy(POOL, surge=surge, strategy=strategy, rotateDrifted=True, safety=safety)
        self.stage.api.apply_objects(rules)
        self.stage.api.patch("KWOKNodeClass", POOL, {"spec": {"image": "second"}})

    def await_the_end(self) -> None:
        self.stage.wait_until("all nodes are new", lambda: not self.old & self.claims, 1800)

    def pause_after_the_canary(self) -> None:
        """Let one node be rotated, and hold the others back until the policy has more lanes."""
        self.roll_out({"cooldownAfter": "1h"})
        self.stage.wait_until("a node is rotated", lambda: bool(self.old - self.claims))
        self.stage.pause(30)
        self.begun = self.stage.changes[-1].revision

    def break_new_nodes(self, key: str, value: str) -> None:
        until = self.stage.now() + timedelta(days=1)
        self.stage.cluster.add(NodeFault(self.stage, key, value, until))

    def await_the_returns(self) -> None:
        self.stage.wait_until(
            "the moves have gone back", lambda: bool(self.returns) and not anchors(self.pool), 1200
        )
        self.stage.pause(120)

    def breaches(self) -> list[str]:
        case = Case(self.stage.changes, POOL)
        return shares_are_kept(case) + one_rotation_per_workload(case)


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
