"""Checks that nodes in rotation have no more of a Deployment's Pods than ``surge.maxUnavailable`` allows."""

from noderotation.simulator.verdict.budgets import covers, spared_by
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.policies import unavailable_percent
from noderotation.simulator.verdict.queries import (
    STATE,
    World,
    annotation,
    is_leaving,
    label,
    node_of,
    pods_on,
)

_IN_ROTATION = frozenset({"pending", "moving", "draining"})


def may_be_shared(world: World, pool: str) -> set[str]:
    """Return the workloads that may be on several nodes in rotation, as :mod:`.workloads` names them."""
    if not unavailable_percent(world, pool):
        return set()
    others = [pod for pod in world["Pod"].values() if not label(pod, "pod-template-hash")]
    return {f"Deployment {namespace}/{name}" for namespace, name in world["Deployment"]} | {
        f"budget {namespace}/{name}"
        for (namespace, name), budget in world["PodDisruptionBudget"].items()
        if not any(covers(budget, pod) for pod in others)
    }


def shares_are_kept(case: Case) -> list[str]:
    """Check the Pods on the nodes in rotation, in all NodePools, whenever a rotation of the NodePool starts.

    One node is always allowed. A rotation that gives way before it gets a placeholder Pod does not count.
    """
    found = []
    starts = {one.anchored.revision: one for one in case.rotations if one.placeholder is not None}
    for moment in case.moments():
        if (rotation := starts.get(moment.change.revision)) is None:
            continue
        world = moment.world
        claims = (c for c in world["NodeClaim"].values() if annotation(c, STATE) in _IN_ROTATION)
        nodes = {rotation.node, *map(node_of, claims)}
        pods = [pod for node in nodes for pod in pods_on(world, node) if not is_leaving(pod)]
        for name, own, limit in _limits(world, case.pool, pods):
            hosts = {pod["spec"]["nodeName"] for pod in own}
            if len(own) > limit and rotation.node in hosts and len(hosts) > 1:
                found.append(
                    f"the rotation of {rotation.claim} started although {len(own)} Pods of {name} were"
                    f" then on nodes in rotation, and only {limit} may be"
                )
    return found


def _limits(world: World, pool: str, pods: list[Object]) -> list[tuple[str, list[Object], int]]:
    """Return each Deployment and PDB with its Pods among ``pods``, and with their greatest allowed number."""
    percent = unavailable_percent(world, pool)
    if not percent:
        return []
    deployments = [
        (
            f"Deployment {name}",
            [pod for pod in pods if covers(deployment, pod)],
            int(deployment["spec"].get("replicas", 1)) * percent // 100,
        )
        for (_, name), deployment in world["Deployment"].items()
    ]
    return deployments + [
        (f"PDB {name}", [pod for pod in pods if covers(budget, pod)], spared_by(world, budget))
        for (_, name), budget in world["PodDisruptionBudget"].items()
    ]
