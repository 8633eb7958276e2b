"""A new image for a NodePool of 200 nodes with one Deployment on every node, beside tuned Karpenter.

The cluster is the embedded one, and the hook server is the real process. Windows last four hours each night.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Final, NamedTuple

import pytest

from benchmarks.scale.crowd import ENVIRONMENT
from benchmarks.scale.stage import LargeStage
from hooks import names
from simulator.cluster.objects import name_of
from simulator.verdict.queries import is_ready
from tests.scenarios.embedded_stage import EmbeddedStage
from tests.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.scenarios.policies import ALWAYS_OPEN, policy
from tests.scenarios.recommended import default_disruption
from tests.scenarios.stage import Object
from tests.scenarios.wide import budget_of, fewest_ready, most_moves_at_once
from tests.support.recommended import RECOMMENDED_SPEC
from tests.twin.playing import PACE

POOL: Final = "large"
NODES: Final = 200
SMALL_APPS: Final = 30
DATABASES: Final = 5
WINDOW: Final = ALWAYS_OPEN | {"start": "04:00", "end": "08:00"}
OUTSIDE_THE_WINDOW: Final = {
    "nodes": "0",
    "reasons": ["Drifted"],
    "schedule": "0 8 * * *",
    "duration": "20h",
}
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


def _claims(stage: EmbeddedStage) -> set[str]:
    return set(map(name_of, stage.api.find("NodeClaim")))


def _fill(stage: EmbeddedStage, *budgets: Object) -> None:
    pool = node_pool(POOL, Shape(lifetime="Never"))
    pool["spec"]["disruption"] = default_disruption(*budgets)
    machines = node_class(POOL)
    machines["spec"]["image"] = "first"
    wide, budget, *others = _workloads()
    stage.api.apply_objects(machines, pool, wide, budget)
    stage.pause(600)
    # The scheduler spreads these over the existing nodes.
    stage.api.apply_objects(*others)
    stage.pause(600)
    assert all(map(is_ready, stage.api.find("Pod")))
    assert len(_claims(stage)) == NODES


def _replace_all(stage: EmbeddedStage) -> Figures:
    old = _claims(stage)
    pods = set(map(_uid, stage.api.find("Pod")))
    begun = stage.changes[-1].revision
    opens: datetime = stage.now().replace(hour=4, minute=0, second=0, microsecond=0)
    stage.api.patch("KWOKNodeClass", POOL, {"spec": {"image": "second"}})
    stage.wait_until("all old nodes are gone", lambda: not old & _claims(stage), 3 * 86400)
    hours = (stage.now() - opens) / timedelta(hours=1)
    stage.pause(900)
    assert all(map(is_ready, stage.api.find("Pod")))
    changes = stage.changes
    added = [each for each in changes if each.revision > begun and each.type == "ADDED"]
    new_pods = (
        e.object for e in added if e.kind == "Pod" and "app" in e.object["metadata"]["labels"]
    )
    return Figures(
        round(hours, 2),
        launches=sum(each.kind == "NodeClaim" for each in added),
        # Each Pod that leaves is replaced by exactly one.
        evictions=len(set(map(_uid, new_pods)) - pods),
        fewest_ready=fewest_ready(changes, f"{POOL}-wide", begun),
    )


def _uid(pod: Object) -> str:
    return str(pod["metadata"]["uid"])


@pytest.fixture(scope="module")
def karpenters() -> Figures:
    with EmbeddedStage(POOL, pace=PACE) as stage:
        stage.api.delete("DecoratorController", names.DECORATOR_CONTROLLER)
        _fill(stage, OUTSIDE_THE_WINDOW)
        figures = _replace_all(stage)
    print(f"\nTuned Karpenter: {figures}")
    return figures


@pytest.fixture(scope="module")
def ours() -> Figures:
    with LargeStage(POOL, pace=PACE) as stage:
        _fill(stage)
        stage.install()
        rules = policy(POOL)
        selector = {"nodePoolSelector": rules["spec"]["nodePoolSelector"]}
        spec = RECOMMENDED_SPEC | selector | {"maintenanceWindows": [WINDOW]}
        stage.api.apply_objects(rules | {"spec": spec})
        stage.pause(60)
        stage.api_server.sent.clear()
        figures = _replace_all(stage)._replace(
            most_at_once=most_moves_at_once(stage.changes, POOL),
            slowest_sync=round(max(stage.syncs).wall, 2),
            megabytes_of_memory=round(stage.peak_megabytes()),
            megabytes_read_per_rotation=round(stage.api_server.sent.total() / NODES / 1e6, 1),
        )
        largest = (
            f"{call} {n / NODES / 1e6:.1f}" for call, n in stage.api_server.sent.most_common(3)
        )
        print(
            f"\nnoderotation: {figures}, {len(stage.syncs)} syncs, most read: {', '.join(largest)}"
        )
    return figures


def test_all_nodes_have_the_new_image_when_the_second_window_ends(ours: Figures) -> None:
    assert 24 < ours.hours <= 28


def test_the_hook_server_stays_quick_and_small(ours: Figures) -> None:
    assert ours.slowest_sync <= LONGEST_SYNC
    assert ours.megabytes_of_memory <= MOST_MEGABYTES


def test_we_launch_and_evict_hardly_more_than_karpenter(ours: Figures, karpenters: Figures) -> None:
    assert ours.launches <= MORE_LAUNCHES * karpenters.launches
    assert ours.evictions <= MORE_EVICTIONS * karpenters.evictions
