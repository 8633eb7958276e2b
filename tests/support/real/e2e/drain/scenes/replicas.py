"""Drains of a node that has all Pods of two Deployments, with two and three replicas and no PDB."""

from collections.abc import Callable, Mapping

import requests

from noderotation.simulator.verdict.queries import is_leaving, is_ready
from tests.support.real.e2e.api import Object
from tests.support.real.e2e.drain.scene import LONGEST, Scene, node_of
from tests.support.real.e2e.drain.shapes import SCENE, pace, template, workload
from tests.support.real.e2e.drain.told import Told
from tests.support.scenarios.manifests import Shape, node_class, node_pool
from tests.support.waiting import wait_until


def kubectl(scene: Scene) -> list[Told]:
    """Run ``kubectl drain`` beside an empty node, and return the history of each Deployment."""

    def drain(node: str) -> None:
        scene.nodes(2)
        scene.drain(node)

    scene.nodes(1)
    return _drained(scene, {SCENE: scene.name}, drain)


def karpenter(scene: Scene) -> list[Told]:
    """Delete the only node of a NodePool, and return the history of each Deployment."""
    name, api = scene.name, scene.api

    def drain(node: str) -> None:
        api.delete("Node", node)
        wait_until(f"{node} is gone", lambda: not api.find_one("Node", node), 2 * LONGEST, every=1)

    api.apply_objects(node_class(name), node_pool(name, Shape(stateful=0, stateless=1, cpu="8")))
    try:
        return _drained(scene, {"pool": name}, drain)
    finally:
        api.delete("NodePool", name)


def _drained(scene: Scene, nodes: Mapping[str, str], drain: Callable[[str], None]) -> list[Told]:
    apps = {f"{scene.name}-of-{count}": count for count in (2, 3)}
    for app, count in apps.items():
        pods = template(app, nodes, pace(ready="3s"))
        scene.api.apply_objects(workload("Deployment", app, scene.namespace, pods, replicas=count))
    (node,) = {node_of(pod) for app in apps for pod in await_ready(scene, app, apps[app])}
    drain(node)
    histories = []
    for app, count in apps.items():
        assert node not in map(node_of, await_ready(scene, app, count, without=node))
        histories.append(scene.told(app))
        scene.api.delete("Deployment", app, scene.namespace)
    return histories


def await_ready(scene: Scene, app: str, count: int, without: str = "") -> list[Object]:
    """Return the Ready Pods, once the history shows ``count`` of them outside the node ``without``."""

    def is_so(told: Told) -> bool:
        return sum(node_of(pod) != without for pod in _ready_pods(told)[-1]) == count

    return _ready_pods(scene.wait_for(f"{count} Pods are Ready", is_so, app))[-1]


def reached_zero(told: Told) -> bool:
    """Return whether the Deployment had no Ready Pod at any revision after its first Pod was Ready."""
    counts = [len(pods) for pods in _ready_pods(told)]
    return 0 in counts[counts.index(1) :]


def _ready_pods(told: Told) -> list[list[Object]]:
    """Return the Pods that are Ready and not terminating, at first and after each change of a Pod."""
    ready: dict[str, Object] = {}
    found: list[list[Object]] = [[]]
    for change in told.kind("Pod"):
        ready.pop(change.name, None)
        if change.type != "DELETED" and is_ready(change.object) and not is_leaving(change.object):
            ready[change.name] = dict(change.object)
        found.append(list(ready.values()))
    return found


def evictions_at(url: str) -> int:
    """Return how many evictions the server with this metrics URL has answered."""
    lines = requests.get(url, timeout=LONGEST).text.splitlines()
    counted = (line for line in lines if line.startswith("gracefuldrain_evictions_total"))
    return round(sum(float(line.split()[-1]) for line in counted))
