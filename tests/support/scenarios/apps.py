"""Builds pools that run several Deployments or StatefulSets, with each Pod on a node of its own."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import override

from noderotation.simulator.verdict.history import replay
from noderotation.simulator.verdict.lifecycle import placeholder_leaves_with_the_delete
from noderotation.simulator.verdict.queries import is_ready, label
from tests.support.scenarios.driver import COUNTING, RotationDriver
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers, node_class, node_pool
from tests.support.scenarios.stage import Object, Stage
from tests.support.scenarios.world import World

RACES = (*COUNTING, placeholder_leaves_with_the_delete)
"""The checks that a slow machine fails with lanes: between a delete and the answer that removes its
placeholder, the others' placeholders have Karpenter plan."""


class Apps(World):
    """A world whose workload Pods all have the label ``app``."""

    @override
    def pods(self) -> list[Object]:
        return self.api.find("Pod", labelSelector=f"pool={self.name},app")


class Together(Apps):
    """A world whose workload Pods share one node."""

    @override
    def is_settled(self) -> bool:
        pods = self.pods()
        return len(pods) == self.size and all(map(is_ready, pods))


def begin_together(stage: Stage, workload: Object, shape: Shape) -> RotationDriver:
    """Return a driver for a Deployment or a StatefulSet whose Pods all fit on one node."""
    name = stage.name
    shape = replace(shape, stateful=0, stateless=workload["spec"]["replicas"])
    stage.api.apply_objects(node_class(name), node_pool(name, shape), workload)
    return _settled(stage, Together(stage, name, shape))


def begin_apps(
    stage: Stage, replicas: Sequence[int], shape: Shape | None = None, suffix: str = ""
) -> RotationDriver:
    """A driver for Deployments of these sizes under no budget, each Pod on a node of its own."""
    name = stage.name + suffix
    shape = replace(shape or Shape(), stateful=0, stateless=sum(replicas))
    apps = [lodgers(name, str(number), "2500m", size) for number, size in enumerate(replicas)]
    for app in apps:
        app["spec"]["template"]["metadata"]["annotations"] = dict(shape.pod_annotations)
    stage.api.apply_objects(node_class(name), node_pool(name, shape), *apps)
    return _settled(stage, Apps(stage, name, shape))


def begin_members(
    stage: Stage, replicas: Sequence[int], shape: Shape | None = None, **labels: str
) -> RotationDriver:
    """Return a driver for StatefulSets of these sizes without a PDB, each Pod on a node of its own.

    All Pods have ``labels``, and the same label ``app``. The label ``member`` names the StatefulSet.
    """
    name = stage.name
    shape = replace(shape or Shape(), stateful=sum(replicas), stateless=0)
    stage.api.apply_objects(node_class(name), node_pool(name, shape))
    for number, size in enumerate(replicas):
        one = lodgers(name, str(number), "2500m", size)
        one["kind"] = "StatefulSet"
        own = {"pool": name, "app": name, "member": f"{name}-{number}", **labels}
        one["spec"] |= {"serviceName": name, "selector": {"matchLabels": own}}
        one["spec"]["template"]["metadata"] = {
            "labels": own,
            "annotations": dict(shape.pod_annotations),
        }
        stage.api.apply_objects(one)
    return _settled(stage, Apps(stage, name, shape))


def _settled(stage: Stage, world: World) -> RotationDriver:
    world.await_settled()
    stage.pause(1)  # due-before counts in whole seconds
    # A delayed taint manager may have deleted a Pod that was Ready.
    world.await_settled()
    return RotationDriver(stage, world)


def budget_over(*apps: str, key: str = "app") -> Object:
    """Return a PDB that allows one disruption among the Pods whose label ``key`` has one of these values."""
    selector = {"matchExpressions": [{"key": key, "operator": "In", "values": list(apps)}]}
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": apps[0], "namespace": NAMESPACE},
        "spec": {"maxUnavailable": 1, "selector": selector},
    }


def most_missing(driver: RotationDriver) -> dict[str, int]:
    """For each Deployment, the most Ready Pods that it lacked of those before the first rotation."""
    begun = driver.rotations()[0].anchored.revision
    missing: Counter[str] = Counter()
    most: dict[str, int] = {}
    for moment in replay(driver.changes):
        change, app = moment.change, label(moment.change.object, "app")
        if change.kind == "Pod" and app and change.revision > begun:
            missing[app] += moment.before is not None and is_ready(moment.before)
            missing[app] -= change.type != "DELETED" and is_ready(change.object)
            most[app] = max(most.get(app, 0), missing[app])
    return most
