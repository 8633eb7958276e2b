"""The forecast of Karpenter alone is compared with the embedded cluster, on which no policy exists."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime, timedelta

import pytest

from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.report import build_report
from noderotation.simulator.verdict.history import Change
from tests.scenarios.embedded_stage import START
from tests.scenarios.foreseen import snapshot_of
from tests.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, Shape
from tests.scenarios.world import World
from tests.soak.lanes.direct import DirectStage

SPAN, TOLERANCE = timedelta(minutes=30), timedelta(seconds=30)


def time_of(change: Change) -> datetime:
    return START + timedelta(seconds=change.at)


def first_outage(changes: Sequence[Change], after: datetime) -> datetime | None:
    """Return when no Pod of the Deployment is Ready for the first time."""
    ready: set[str] = set()
    for change in changes:
        meta, status = change.object["metadata"], change.object.get("status") or {}
        if change.kind == "Pod" and (meta.get("labels") or {}).get("kind") == "stateless":
            conditions = {each["type"]: each["status"] for each in status.get("conditions") or ()}
            is_ready = conditions.get("Ready") == "True" and not meta.get("deletionTimestamp")
            (ready.add if is_ready and change.type != "DELETED" else ready.discard)(meta["name"])
            if not ready and time_of(change) > after:
                return time_of(change)
    return None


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
