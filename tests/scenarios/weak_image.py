"""A new template works during its rotation and fails later. Both clusters can play this scenario."""

from __future__ import annotations

from hooks import names
from simulator.cluster.objects import annotations_of, name_of
from simulator.verdict.queries import anchors, has_condition, is_leaving, is_ready
from tests.scenarios.apps import Apps
from tests.scenarios.faults import annotate_new_nodes, fail_pod
from tests.scenarios.manifests import Shape, node_class, node_pool
from tests.scenarios.policies import closed_window, policy
from tests.scenarios.stage import Stage

_RELEASE = "noderotation-e2e/release"
_REPLICAS = 3


def soak_halt_and_roll_back(stage: Stage) -> None:
    """One node gets the template, its Pod fails outside the windows, and one command rolls it back."""
    world = _three_nodes(stage)
    first = set(world.claims())

    def added() -> list[str]:
        return sorted(set(world.claims()) - first)

    def has(annotation: str) -> bool:
        return annotation in annotations_of(world.pool())

    annotate_new_nodes(world, {_RELEASE: "weak"})
    _await_drifted(stage, world, first)
    safety = {"canarySoak": "0s", "recoveryTimeout": "30s"}
    spec = {"strategy": "MoveFirst", "rotateDrifted": True, "drift": {"soak": "1h"}}
    rules = policy(world.name, safety=safety)
    rules["spec"] |= spec
    stage.api.apply_objects(rules)
    stage.wait_until("the first rotation is watched", lambda: has(names.WATCHED))
    stage.pause(10)
    (weak,) = added()
    assert not anchors(world.pool()), "A second rotation has started during the soak."

    closed = {"spec": {"maintenanceWindows": [closed_window(stage.now())]}}
    stage.api.patch("RotationPolicy", world.name, closed)
    node = name_of(world.node_of(weak))
    # The node's other Pod stays Ready, so the halt's trial would wait for a window.
    on_node = (name_of(pod) for pod in world.pods() if pod["spec"]["nodeName"] == node)
    fail_pod(world, next(name for name in on_node if name.startswith(f"{world.name}-web")))
    stage.wait_until("the NodePool is halted", lambda: has(names.VERIFICATION_FAILED))

    annotate_new_nodes(world, {_RELEASE: "good"})
    _await_drifted(stage, world, {weak})
    stage.pause(5)
    assert not anchors(world.pool()), "A rotation has started outside the windows."
    ran = stage.command("rotate", world.name, "--drifted", "--now", "--yes")
    assert ran.status == 0, ran.output
    stage.wait_until("the faulty node is gone", lambda: weak not in world.claims())
    stage.wait_until("the halt is over", lambda: not has(names.VERIFICATION_FAILED))
    stage.wait_until("the request is removed", lambda: not has(names.ROTATE_NOW))
    assert len(first.intersection(world.claims())) == _REPLICAS - 1
    assert sum(is_ready(pod) and not is_leaving(pod) for pod in world.pods()) == 2 * _REPLICAS


def _three_nodes(stage: Stage) -> Apps:
    """Create three nodes, each with one Pod of each of two Deployments."""
    pool = node_pool(stage.name, Shape())
    pool["spec"]["template"].setdefault("metadata", {})["annotations"] = {_RELEASE: "good"}
    stage.api.apply_objects(node_class(stage.name), pool)
    world = Apps(stage, stage.name)
    world.lodge("web", "2500m", _REPLICAS)
    world.lodge("side", "1000m", _REPLICAS)
    return world


def _await_drifted(stage: Stage, world: Apps, claims: set[str]) -> None:
    def drifted() -> set[str]:
        return {each for each in world.claims() if has_condition(world.claim(each), "Drifted")}

    stage.wait_until("Karpenter has marked the outdated nodes", lambda: drifted() == claims)
