"""Rotates a simulated NodePool with MoveFirst, to compare it with its forecast."""

from typing import Any

from tests.support.scenarios.apps import Apps
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.faults import ready_after
from tests.support.scenarios.manifests import Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import policy, stamp
from tests.support.scenarios.world import World


def a_pool(stage: EmbeddedStage, cpu: str, **apps: tuple[int, str]) -> World:
    """Return a NodePool with Deployments, each given by its replicas and the start time of its Pods."""
    shape = Shape(stateful=0, stateless=0)
    stage.api.apply_objects(node_class("w0"), node_pool("w0", shape))
    for name, (replicas, start) in apps.items():
        app = lodgers("w0", name, cpu, replicas)
        app["spec"]["template"]["metadata"]["annotations"] = ready_after(start)
        stage.api.apply_objects(app)
    stage.pause(600)
    world = Apps(stage, "w0", shape)
    world.register_after("1m")
    return world


def rotate_all(stage: EmbeddedStage, world: World, **spec: Any) -> None:
    world.annotate_pool(due_before=stamp(stage.now()))
    stage.api.apply_objects(policy(world.name, strategy="MoveFirst", **spec))
