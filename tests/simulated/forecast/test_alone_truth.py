"""The forecast of Karpenter alone is compared with the embedded cluster, on which no policy exists."""

from datetime import datetime, timedelta

import pytest

from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.report import build_report
from tests.support.forecast.outages import SPAN, TOLERANCE, first_outage, time_of
from tests.support.scenarios.foreseen import snapshot_of
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, Shape
from tests.support.scenarios.world import World
from tests.support.soak.lanes.direct import DirectStage


@pytest.mark.slow_except("one at a time-30s-True")
@pytest.mark.parametrize(
    ("protection", "grace", "is_down"),
    [
        ("none", "10m", True),
        ("one at a time", "10m", False),
        ("one at a time", "30s", True),
        ("do-not-disrupt", "4m", True),
    ],
)
def test_same_expiries_and_same_outage(protection: str, grace: str, *, is_down: bool) -> None:
    marks = {DO_NOT_DISRUPT: "true"} if protection == "do-not-disrupt" else {}
    shape = Shape(stateful=0, stateless=2, lifetime="20m", grace=grace, pod_annotations=marks)
    with DirectStage("w") as stage:
        world = World(stage, "w0", shape)
        world.create()
        world.register_after("2m")
        stage.api.patch("NodePool", "w0", {"spec": {"disruption": {"budgets": [{"nodes": "0"}]}}})
        world.annotate_node(world.ready_nodes()[0], {DO_NOT_DISRUPT: "true"})
        if protection != "one at a time":
            stage.api.delete("PodDisruptionBudget", "w0", NAMESPACE)
        stage.pause(10)
        now = stage.now().replace(microsecond=0)
        report = build_report(snapshot_of(stage), now, Assumptions(SPAN, timedelta(minutes=2)))
        stage.pause(SPAN.total_seconds())
        changes = list(stage.changes)
    deleted: dict[str, datetime] = {}
    for change in changes:
        if change.kind == "NodeClaim" and change.object["metadata"].get("deletionTimestamp"):
            deleted.setdefault(change.name, time_of(change))
    side, real = report.comparison.alone, first_outage(changes, now)
    assert {drain.life.claim.name for drain in side.drains} == set(deleted)
    assert all(abs(d.start - deleted[d.life.claim.name]) < TOLERANCE for d in side.drains)
    assert (side.total.most_at_once, bool(side.outages), bool(real)) == (2, is_down, is_down)
    assert real is None or abs(side.outages[0].start - real) < TOLERANCE
