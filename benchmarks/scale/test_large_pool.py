"""A new image for a NodePool of 200 nodes with one Deployment on every node, beside tuned Karpenter.

noderotation needs two nights, so its hook server runs against the embedded cluster and that cluster's clock.
Tuned Karpenter needs a part of one window, and is the real program on a real control plane. In a second run,
all Pods of that Deployment die by day, and a pin lets noderotation repair it.
"""

from collections.abc import Callable, Iterator, Sequence
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple

import pytest

from benchmarks.fleet.arms import TEMPLATE_CHANGE
from benchmarks.scale.crowd import ENVIRONMENT
from benchmarks.scale.stage import LargeStage
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import is_ready, label
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.programs import programs
from tests.support.scenarios.defaults import default_disruption
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.faults import fail_pod
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import ALWAYS_OPEN, policy
from tests.support.scenarios.stage import Api, Object
from tests.support.scenarios.wide import budget_of, fewest_ready, most_moves_at_once
from tests.support.scenarios.world import World
from tests.support.twin.playing import PACE
from tests.support.waiting import wait_until

POOL: Final = "large"
NODES: Final = 200
SMALL_APPS: Final = 30
DATABASES: Final = 5
PODS: Final = 490
WINDOW: Final = ALWAYS_OPEN | {"start": "04:00", "end": "08:00"}
LONGEST: Final = 4 * 3600
"""Seconds that Karpenter may take, which is one window."""
MORE_LAUNCHES: Final = 1.05
MORE_EVICTIONS: Final = 1.10
LONGEST_SYNC: Final = 2.0
MOST_MEGABYTES: Final = 256 * 2**20 / 1e6

pytestmark = pytest.mark.timeout(0)


class Figures(NamedTuple):
    """What one replacement of all nodes took."""

    hours: float
    """From the opening of the first window until the last old node was gone."""
    launches: int
    evictions: int
    fewest_ready: int
    """The smallest number of Ready Pods that the wide Deployment had."""
    most_at_once: int = 0
    slowest_sync: float = 0
    megabytes_of_memory: float = 0
    megabytes_read_per_rotation: float = 0
    node_writes: int = 0


def _workloads() -> Iterator[Object]:
    wide = lodgers(POOL, "wide", "1500m", 2 * NODES)
    wide["spec"]["template"]["spec"]["containers"][0]["env"] = ENVIRONMENT
    yield from (wide, budget_of(wide, "10%"))
    for number in range(SMALL_APPS):
        app = lodgers(POOL, f"app{number}", "150m", 2 + number % 2)
        yield from (app, budget_of(app, 1))
    for number in range(DATABASES):
        database = lodgers(POOL, f"db{number}", "300m", 3) | {"kind": "StatefulSet"}
        yield from (database, budget_of(database, 1))


def _claims(api: Api) -> set[str]:
    return set(map(name_of, api.find("NodeClaim")))


def _fill(
    api: Api, machines: Object, wait_for_pods: Callable[[int], None], *budgets: Object
) -> None:
    pool = node_pool(POOL, Shape(lifetime="Never"))
    pool["spec"]["disruption"] = default_disruption(*budgets)
    wide, budget, *others = _workloads()
    api.apply_objects(machines, pool, wide, budget)
    wait_for_pods(2 * NODES)
    # The scheduler spreads these over the existing nodes.
    api.apply_objects(*others)
    wait_for_pods(PODS)
    assert len(_claims(api)) == NODES


def _all_are_ready(api: Api, count: int) -> bool:
    pods = api.find("Pod", labelSelector="app")
    return len(pods) == count and all(map(is_ready, pods))


def _figures(changes: Sequence[Change], begun: int, took: timedelta) -> Figures:
    added = [each for each in changes if each.revision > begun and each.type == "ADDED"]
    return Figures(
        round(took / timedelta(hours=1), 2),
        launches=sum(each.kind == "NodeClaim" for each in added),
        # Each Pod that leaves is replaced by exactly one.
        evictions=sum(each.kind == "Pod" and bool(label(each.object, "app")) for each in added),
        fewest_ready=fewest_ready(changes, f"{POOL}-wide", begun),
    )


@pytest.fixture(scope="module")
def karpenters() -> Figures:
    """Open the window by removing the budgets that keep Karpenter from disrupting nodes outside it."""
    with ControlPlane(programs()) as plane:
        api = plane.api

        def wait_for_pods(count: int) -> None:
            wait_until("all Pods are Ready", lambda: _all_are_ready(api, count), LONGEST, every=5)

        _fill(api, node_class(POOL), wait_for_pods, {"nodes": "0"})
        old = _claims(api)
        with Recorder(api, ("Pod", "NodeClaim")) as history:
            begun, opened = max(each.revision for each in history.changes), datetime.now(UTC)
            window = {"disruption": {"budgets": [{"nodes": "10%"}]}}
            api.patch("NodePool", POOL, {"spec": TEMPLATE_CHANGE["spec"] | window})
            wait_until("all old nodes are gone", lambda: not old & _claims(api), LONGEST, every=10)
            took = datetime.now(UTC) - opened
            wait_for_pods(PODS)
            history.catch_up()
            changes = sorted(history.changes, key=lambda each: each.revision)
    figures = _figures(changes, begun, took)
    print(f"\nTuned Karpenter: {figures}")
    return figures


def _replace_all(stage: EmbeddedStage) -> Figures:
    old, begun = _claims(stage.api), stage.changes[-1].revision
    opens = stage.now().replace(hour=4, minute=0, second=0, microsecond=0)
    stage.api.patch("KWOKNodeClass", POOL, {"spec": {"image": "second"}})
    stage.wait_until("all old nodes are gone", lambda: not old & _claims(stage.api), 3 * 86400)
    took = stage.now() - opens
    stage.pause(900)
    assert _all_are_ready(stage.api, PODS)
    return _figures(stage.changes, begun, took)


def _repair_all(stage: EmbeddedStage) -> Figures:
    """After the window, all Pods of the wide Deployment hang, and the user pins an earlier image."""
    api, name = stage.api, f"{POOL}-wide"
    allow = {"spec": {"unhealthyPodEvictionPolicy": "AlwaysAllow"}}
    api.patch("PodDisruptionBudget", name, allow, NAMESPACE)
    stage.pause(7 * 3600)
    for node in api.find("Node"):
        api.patch("Node", name_of(node), {"metadata": {"annotations": {READY_AFTER: "never"}}})
    for pod in api.find("Pod", labelSelector=f"app={name}"):
        fail_pod(World(stage, POOL), name_of(pod), since=stage.now())
    stage.pause(1800)
    begun, pinned = stage.changes[-1].revision, stage.now()
    api.patch("KWOKNodeClass", POOL, {"spec": {"image": "earlier"}})
    while not _all_are_ready(api, PODS):
        assert stage.now() - pinned < timedelta(hours=3)
        stage.pause(30)
    took = stage.now() - pinned
    stage.pause(900)
    return _figures(stage.changes, begun, took)


def _measured(run: Callable[[EmbeddedStage], Figures]) -> Figures:
    with LargeStage(POOL, pace=PACE) as stage:
        machines = node_class(POOL)
        machines["spec"]["image"] = "first"
        _fill(stage.api, machines, lambda _: stage.pause(600))
        assert _all_are_ready(stage.api, PODS)
        stage.install()
        rules = policy(POOL)
        selector = {"nodePoolSelector": rules["spec"]["nodePoolSelector"]}
        spec = selector | {"maintenanceWindows": [WINDOW]}
        stage.api.apply_objects(rules | {"spec": spec})
        stage.pause(60)
        server = stage.api_server
        server.sent.clear()
        figures = run(stage)._replace(
            most_at_once=most_moves_at_once(stage.changes, POOL),
            slowest_sync=round(max(stage.syncs).wall, 2),
            megabytes_of_memory=round(stage.peak_megabytes()),
            megabytes_read_per_rotation=round(server.sent.total() / NODES / 1e6, 1),
            node_writes=sum((e.verb, e.resource) == ("patch", "nodes") for e in server.calls),
        )
        largest = (f"{call} {n / NODES / 1e6:.1f}" for call, n in server.sent.most_common(3))
        print(f"\n{figures}, {len(stage.syncs)} syncs, most read: {', '.join(largest)}")
    return figures


@pytest.fixture(scope="module")
def ours() -> Figures:
    return _measured(_replace_all)


def test_all_nodes_have_the_new_image_when_the_second_window_ends(ours: Figures) -> None:
    assert 24 < ours.hours <= 28


def test_the_hook_server_stays_quick_and_small(ours: Figures) -> None:
    assert ours.slowest_sync <= LONGEST_SYNC
    assert ours.megabytes_of_memory <= MOST_MEGABYTES


def test_a_repair_of_all_nodes_moves_only_dead_pods_and_stays_quick_and_small() -> None:
    repair = _measured(_repair_all)
    assert (repair.evictions, repair.most_at_once) == (2 * NODES, 0)
    assert repair.slowest_sync <= LONGEST_SYNC
    assert repair.megabytes_of_memory <= MOST_MEGABYTES


def test_we_launch_and_evict_hardly_more_than_karpenter(ours: Figures, karpenters: Figures) -> None:
    assert ours.launches <= MORE_LAUNCHES * karpenters.launches
    assert ours.evictions <= MORE_EVICTIONS * karpenters.evictions
