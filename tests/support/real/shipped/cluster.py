"""A cluster as a new user has it: Karpenter, a pool with work, a node for controllers, nothing of ours."""

import json

from tests.support.hook_calls.mergepatch import merged
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.shapes import node
from tests.support.real.e2e.world import World
from tests.support.real.shipped.shell import Shell
from tests.support.scenarios import manifests

POOL = "api"


def furnish(plane: ControlPlane, nodes: int, name: str = POOL, **template: object) -> World:
    """Nothing waits for the pool's nodes. ``template`` changes the NodePool's ``spec.template.spec``."""
    world = World(plane.api, name, stateful=nodes, stateless=0)
    pool, workloads = manifests.node_pool(name, world.shape), manifests.workloads(name, world.shape)
    pool = merged(pool, {"spec": {"template": {"spec": template}}})
    del pool["spec"]["disruption"]["budgets"]
    # The servers keep off the pool: their processes here wouldn't survive a drain as two replicas do.
    pool["spec"]["template"]["spec"]["taints"] = [{"key": POOL, "effect": "NoSchedule"}]
    for one in workloads:
        one["spec"]["template"]["spec"]["tolerations"] = [{"key": POOL, "operator": "Exists"}]
    plane.api.apply_objects(node("system", "system"), manifests.node_class(name), *workloads)
    plane.api.kubectl("create", "--filename=-", given=json.dumps(pool))
    return world


def leftovers(user: Shell) -> list[str]:
    """Return the objects that only a Metacontroller outside the hook server's Pods needs."""
    kinds = "statefulsets,secrets,serviceaccounts,clusterrolebindings,rolebindings,clusterroles"
    items = json.loads(
        user.run(f"kubectl get {kinds} -A -l app.kubernetes.io/part-of=noderotation -o json")
    )["items"]
    marks = ('"namespace": "metacontroller"', '"noderotation-hook-token"', '"secrets"')
    return [
        f"{e['kind']}/{e['metadata']['name']}"
        for e in items
        if any(mark in json.dumps(e) for mark in marks)
    ]
