"""Pods that die on a bad template, and are healed. Both clusters can play these scenarios."""

import json
from collections.abc import Sequence
from datetime import timedelta
from functools import partial

from hooks import names
from noderotation.simulator.cluster.controllers.kubelets import READY_AFTER
from noderotation.simulator.cluster.objects import annotations_of, name_of, uid_of
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import DO_NOT_DISRUPT, anchors, is_leaving, is_ready
from tests.support.scenarios.apps import (
    Apps,
    begin_apps,
    begin_members,
    begin_together,
    budget_over,
)
from tests.support.scenarios.faults import PROBED_POD, annotate_new_nodes, fail_pod, set_image
from tests.support.scenarios.manifests import NAMESPACE, Shape, lodgers, node_class, node_pool
from tests.support.scenarios.policies import closed_window, policy, stamp
from tests.support.scenarios.stage import Object, Stage
from tests.support.scenarios.world import World

_SAFETY = {"canarySoak": "0s", "recoveryTimeout": "20s"}
_ATTRACTIVE = "noderotation-e2e/attractive"
_A_TURN = 150
"""The seconds within which a sync has examined the nodes twice."""


def _govern(world: World, **spec: object) -> None:
    rules = policy(world.name, safety=_SAFETY)
    drift = {"soak": "1h", "repairOutsideWindows": True}
    rules["spec"] |= {"strategy": "MoveFirst", "rotateDrifted": True, "drift": drift, **spec}
    world.api.apply_objects(rules)


def _reasons(world: World) -> list[str]:
    events = world.api.find("Event", fieldSelector=f"involvedObject.name={world.name}")
    return [each["reason"] for each in events]


def _serving(world: World) -> set[str]:
    return {uid_of(pod) for pod in world.pods() if is_ready(pod) and not is_leaving(pod)}


def scale_up_and_roll_back(stage: Stage) -> None:
    """A scale-up gets a bad template outside the windows. Taking the template back heals the app."""
    world = begin_apps(stage, (2,), Shape(grace="2m", pod_annotations=PROBED_POD)).world
    healthy = _serving(world)
    is_halted = partial(_is_halted, world)
    _govern(world, maintenanceWindows=[closed_window(stage.now())])
    set_image(world, "never")
    stage.api.patch("Deployment", f"{world.name}-0", {"spec": {"replicas": 4}}, NAMESPACE)
    stage.wait_until("the NodePool is halted", is_halted, _A_TURN)
    status = stage.command("status", world.name, "--output=json", f"--at={stamp(stage.now())}")
    answer, _ = json.JSONDecoder().raw_decode(status.output)
    assert answer["pools"][0]["present"]["nextStep"]["action"] == "RevertChange"
    assert "DeadPodEvicted" not in _reasons(world)

    begun = len(stage.changes)
    set_image(world, None)
    stage.wait_until("all Pods are Ready", lambda: len(_serving(world)) == 4, _A_TURN)
    stage.wait_until("the halt is over", lambda: not is_halted(), _A_TURN)
    assert healthy < _serving(world)
    assert _reasons(world).count("DeadPodEvicted") == 2
    assert not _has_rotated(world, stage.changes[begun:])


def scale_up_onto_one_node(stage: Stage) -> None:
    """All added Pods hang on a single node with a bad template, which is enough for a halt."""
    web = lodgers(stage.name, "web", "1800m", 2)
    web["spec"]["template"]["metadata"]["annotations"] = dict(PROBED_POD)
    world = begin_together(stage, web, Shape(grace="2m")).world
    _govern(world, maintenanceWindows=[closed_window(stage.now())])
    set_image(world, "never")
    stage.api.patch("Deployment", name_of(web), {"spec": {"replicas": 4}}, NAMESPACE)
    stage.wait_until("the NodePool is halted", partial(_is_halted, world), _A_TURN)
    assert len({pod["spec"]["nodeName"] for pod in world.pods() if not is_ready(pod)}) == 1


def members_under_a_default_pdb(stage: Stage) -> None:
    """Three members hang on a template, and their PDB refuses each eviction. Taking it back heals them."""
    world = begin_members(stage, (3,), Shape(grace="2m", pod_annotations=PROBED_POD)).world
    stage.api.apply_objects(budget_over(world.name))
    _govern(world, maintenanceWindows=[closed_window(stage.now())])
    # A Pod that is unready within seconds of its start has never worked.
    stage.pause(15)
    nodes = set(world.claims())
    for pod in world.pods():
        fail_pod(world, name_of(pod), since=stage.now())
    stage.pause(25)
    assert not _serving(world)

    begun = len(stage.changes)
    annotate_new_nodes(world, {"noderotation-e2e/release": "fixed"})
    stage.wait_until("all members are Ready", lambda: len(_serving(world)) == 3, _A_TURN)
    assert _reasons(world).count("DeadPodEvicted") == 3
    assert not _has_rotated(world, stage.changes[begun:])
    assert nodes < set(world.claims())


def _is_halted(world: World) -> bool:
    return names.VERIFICATION_FAILED in annotations_of(world.pool())


def _has_rotated(world: World, changes: Sequence[Change]) -> bool:
    pools = (e.object for e in changes if (e.kind, e.name) == ("NodePool", world.name))
    return any(map(anchors, pools))


def moved_pod_lands_on_a_bad_old_node(stage: Stage) -> None:
    """No new Pod starts on the old nodes. A moved Pod that lands on another one is moved once more."""
    stage.api.apply_objects(node_class(stage.name), node_pool(stage.name, Shape(grace="2m")))
    world = Apps(stage, stage.name)
    database = _database_beside_an_attractive_node(world)
    old = database["spec"]["nodeName"]
    for claim in world.claims():
        world.annotate_node(name_of(world.node_of(claim)), {READY_AFTER: "never"})
    annotate_new_nodes(world, {"noderotation-e2e/release": "fixed"})
    _govern(world)

    def has_moved() -> bool:
        pod = world.api.find_one("Pod", name_of(database), NAMESPACE)
        return pod is not None and is_ready(pod) and pod["spec"]["nodeName"] != old

    stage.wait_until("the move has begun", lambda: not _serving(world) >= {uid_of(database)})
    down = stage.now()
    stage.wait_until("the database is up again", has_moved, _A_TURN)
    assert stage.now() - down >= timedelta(seconds=20), "The Pod has not landed on the bad node."
    stage.wait_until("the old node is gone", lambda: world.api.find_one("Node", old) is None)
    assert _reasons(world).count("DeadPodEvicted") == 1
    assert "MoveReturned" not in _reasons(world)


def _database_beside_an_attractive_node(world: Apps) -> Object:
    """Return a StatefulSet's only Pod. It prefers a second node, which no rotation may choose."""
    term = {"matchExpressions": [{"key": _ATTRACTIVE, "operator": "Exists"}]}
    preferred = [{"weight": 100, "preference": term}]
    affinity = {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferred}}
    database = lodgers(world.name, "db", "100m", affinity=affinity)
    database["kind"] = "StatefulSet"
    database["spec"]["serviceName"] = world.name
    database["spec"]["template"]["metadata"]["annotations"] = dict(PROBED_POD)
    neighbour = lodgers(world.name, "neighbour", "1500m")
    neighbour["spec"]["template"]["metadata"]["annotations"] = {DO_NOT_DISRUPT: "true"}

    world.lodge("filler", "3")
    world.api.apply_objects(database)
    (pod,) = world.await_lodgers("db")
    world.api.apply_objects(neighbour)
    (beside,) = world.await_lodgers("neighbour")
    label = {"metadata": {"labels": {_ATTRACTIVE: "true"}}}
    world.api.patch("Node", beside["spec"]["nodeName"], label)
    world.api.patch("Deployment", f"{world.name}-filler", {"spec": {"replicas": 0}}, NAMESPACE)
    world.place.wait_until("the filler is gone", lambda: len(world.pods()) == 2)
    return pod


SCENARIOS = {
    "scale-up": scale_up_and_roll_back,
    "one-node": scale_up_onto_one_node,
    "members": members_under_a_default_pdb,
    "stray": moved_pod_lands_on_a_bad_old_node,
}
