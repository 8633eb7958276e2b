"""The evictions and the extra node time of a forecast are compared with the embedded cluster."""

from collections.abc import Sequence
from datetime import timedelta

import pytest

from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.report import build_report
from noderotation.simulator.cluster.controllers.images import PULL_TIME
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.verdict.history import Change
from tests.support.scenarios.foreseen import snapshot_of
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, NAMESPACE, Shape
from tests.support.scenarios.policies import policy, stamp
from tests.support.scenarios.stage import Object
from tests.support.scenarios.world import World
from tests.support.soak.lanes.direct import DirectStage

pytestmark = pytest.mark.long

ASSUMED = Assumptions(timedelta(minutes=16), timedelta(seconds=64), timedelta(seconds=6))
SECONDS_PER_NODE = 10
"""The tolerance for the reactions of the controllers, which the forecast leaves out."""


def extra_seconds(changes: Sequence[Change], claims: set[str]) -> float:
    """Return the time for which NodeClaims existed beyond the number at the start."""
    size, total, last = len(claims), 0.0, 0.0
    for change in (each for each in changes if each.kind == "NodeClaim"):
        total, last = total + max(len(claims) - size, 0) * (change.at - last), change.at
        (claims.discard if change.type == "DELETED" else claims.add)(change.name)
    return total


@pytest.mark.slow_except("waits")
@pytest.mark.parametrize(
    ("spec", "marks"),
    [
        pytest.param(None, {}, id="alone"),
        pytest.param(None, {DO_NOT_DISRUPT: "true"}, id="alone and blocked"),
        pytest.param({}, {}, id="surge"),
        pytest.param(
            {"prePull": {"enabled": True}, "surge": {"deregistrationDelay": "3m"}}, {}, id="waits"
        ),
    ],
)
def test_same_evictions_and_same_extra_node_time(spec: Object | None, marks: Object) -> None:
    lifetime = "10m" if spec is None else "720h"
    shape = Shape(stateful=0, stateless=2, lifetime=lifetime, grace="4m", pod_annotations=marks)
    with DirectStage("w") as stage:
        world = World(stage, "w0", shape)
        world.create()
        world.register_after("1m")
        # Karpenter alone drains both nodes at once, so the PDB makes one wait for the start of a Pod.
        delays = {READY_AFTER: "1m"} if spec is None else {PULL_TIME: "2m"}
        if spec is None or "prePull" in spec:
            stage.api.patch(
                "NodePool", "w0", {"spec": {"template": {"metadata": {"annotations": delays}}}}
            )
        if spec is not None:
            stage.pause(10)
            world.annotate_pool(due_before=stamp(stage.now()))
            stage.api.apply_objects(policy("w0", **spec))
        report = build_report(snapshot_of(stage), stage.now().replace(microsecond=0), ASSUMED)
        claims, seen = set(world.claims()), len(stage.changes)
        stage.pause(ASSUMED.span.total_seconds())
        changes = list(stage.changes)[seen:]
    gone = (c.object["metadata"] for c in changes if (c.kind, c.type) == ("Pod", "DELETED"))
    stopped = sum(
        meta["namespace"] == NAMESPACE and meta["ownerReferences"][0]["kind"] != "DaemonSet"
        for meta in gone
    )
    total, real = report.comparison.expected.total, extra_seconds(changes, claims)
    assert total.evictions == stopped == 2
    assert total.extra_node_time.total_seconds() == pytest.approx(real, abs=2 * SECONDS_PER_NODE)
