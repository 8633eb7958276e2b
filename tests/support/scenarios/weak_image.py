"""New templates that fail, at once or after their rotations. Both clusters can play these scenarios."""

import json
from functools import partial

from hooks import names
from noderotation.simulator.cluster.objects import annotations_of, name_of, uid_of
from noderotation.simulator.verdict.queries import anchors, has_condition, is_leaving, is_ready
from tests.support.scenarios import dead_pods
from tests.support.scenarios.apps import Apps, begin_apps
from tests.support.scenarios.faults import PROBED_POD, annotate_new_nodes, fail_pod, set_image
from tests.support.scenarios.manifests import Shape, node_class, node_pool
from tests.support.scenarios.policies import closed_window, policy
from tests.support.scenarios.stage import Stage
from tests.support.scenarios.world import World

_RELEASE = "noderotation-e2e/release"
_REPLICAS = 3


def soak_halt_and_roll_back(stage: Stage) -> None:
    """One node gets the template, two Pods fail there outside the windows, and one command rolls it back."""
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
    stage.wait_until("the first node is rotated", partial(_are_gone, world, first, 1))
    stage.wait_until("the rotation is over", lambda: not anchors(world.pool()))
    assert has(names.TRIAL)
    stage.pause(10)
    (weak,) = added()
    assert not anchors(world.pool()), "A second rotation has started during the soak."

    closed = {"spec": {"maintenanceWindows": [closed_window(stage.now())]}}
    stage.api.patch("RotationPolicy", world.name, closed)
    node = name_of(world.node_of(weak))
    # A third Pod stays Ready there, and the policy allows no repair by day.
    on_node = sorted(name_of(pod) for pod in world.pods() if pod["spec"]["nodeName"] == node)
    for name in on_node[1:]:
        fail_pod(world, name)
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
    assert sum(is_ready(pod) and not is_leaving(pod) for pod in world.pods()) == 3 * _REPLICAS


def pin_and_repair(stage: Stage) -> None:
    """All nodes get the template, an app goes down outside the windows, and taking it back is enough."""
    world = _three_nodes(stage)
    first = set(world.claims())
    annotate_new_nodes(world, {_RELEASE: "weak"})
    _await_drifted(stage, world, first)
    rules = policy(world.name, safety={"canarySoak": "0s", "recoveryTimeout": "30s"})
    drift = {"soak": "15s", "repairOutsideWindows": True}
    rules["spec"] |= {"strategy": "MoveFirst", "rotateDrifted": True, "drift": drift}
    stage.api.apply_objects(rules)

    def has_replaced(claims: set[str]) -> bool:
        return claims.isdisjoint(world.claims()) and not anchors(world.pool())

    for count in range(1, _REPLICAS + 1):
        stage.wait_until("a node is rotated", partial(_are_gone, world, first, count))
    stage.wait_until("the rollout is over", partial(has_replaced, first))
    closed = {"spec": {"maintenanceWindows": [closed_window(stage.now())]}}
    stage.api.patch("RotationPolicy", world.name, closed)
    weak = set(world.claims())
    # A Pod that is unready within seconds of its start has never worked.
    stage.pause(15)
    for pod in world.pods():
        if name_of(pod).startswith(f"{world.name}-web"):
            fail_pod(world, name_of(pod), since=stage.now())
    stage.pause(35)
    assert not anchors(world.pool()), "A failure without a change has opened a window."

    healthy = {uid_of(pod) for pod in world.pods() if is_ready(pod)}
    annotate_new_nodes(world, {_RELEASE: "good"})
    stage.wait_until(
        "all Pods are Ready", lambda: sum(map(is_ready, world.pods())) == 3 * _REPLICAS, 240
    )
    assert healthy < set(map(uid_of, world.pods()))
    assert weak < set(world.claims())


def _are_gone(world: Apps, claims: set[str], count: int) -> bool:
    return len(claims.difference(world.claims())) >= count


def request_meets_a_bad_image(stage: Stage) -> None:
    """``rotate --now`` moves a Pod onto a bad template. After the returns, no further node is launched."""
    driver = begin_apps(stage, (1, 1), Shape(grace="2m", pod_annotations=PROBED_POD))
    world = driver.world
    first = set(world.claims())
    set_image(world, "never")
    _await_drifted(stage, world, first)
    rules = policy(world.name, safety={"canarySoak": "0s", "recoveryTimeout": "20s"})
    rules["spec"]["surge"] |= {"readyTimeout": "30s", "retryBackoff": "10s"}
    rules["spec"] |= {"strategy": "MoveFirst", "maintenanceWindows": [closed_window(stage.now())]}
    stage.api.apply_objects(rules)
    stage.wait_until(
        "the policy is in use", lambda: names.MOVE_CHECK in annotations_of(world.pool())
    )
    ran = stage.command("rotate", world.name, "--drifted", "--now", "--yes")
    assert ran.status == 0, ran.output

    def have_returned(count: int) -> bool:
        record = json.loads(annotations_of(world.pool()).get(names.RETURNS, '{"moves": []}'))
        return len(record["moves"]) >= count

    for count in (1, 2):
        stage.wait_until("a move has gone back", partial(have_returned, count))
    stage.wait_until("the successors are gone", lambda: set(world.claims()) == first)
    # This is long enough for the back-off, after which a node could look for a newer image.
    seen = len(stage.changes)
    stage.pause(60)
    launched = (each for each in stage.changes[seen:] if each.kind == "NodeClaim")
    assert {each.name for each in launched if each.name.startswith(world.name)} <= first
    assert all(map(is_ready, world.pods()))


def _three_nodes(stage: Stage) -> Apps:
    """Create three nodes, each with one Pod of each of three Deployments."""
    pool = node_pool(stage.name, Shape())
    pool["spec"]["template"].setdefault("metadata", {})["annotations"] = {_RELEASE: "good"}
    stage.api.apply_objects(node_class(stage.name), pool)
    world = Apps(stage, stage.name)
    world.lodge("web", "2500m", _REPLICAS)
    world.lodge("side", "800m", _REPLICAS)
    world.lodge("extra", "400m", _REPLICAS)
    return world


def _await_drifted(stage: Stage, world: World, claims: set[str]) -> None:
    def drifted() -> set[str]:
        return {each for each in world.claims() if has_condition(world.claim(each), "Drifted")}

    stage.wait_until("Karpenter has marked the outdated nodes", lambda: drifted() == claims)


SCENARIOS = {
    "rollback": soak_halt_and_roll_back,
    "repair": pin_and_repair,
    "request": request_meets_a_bad_image,
    **dead_pods.SCENARIOS,
}
