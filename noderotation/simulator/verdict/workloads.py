"""Checks that each workload was affected by only one rotation at a time, across all NodePools.

A workload is a controller or a PodDisruptionBudget. Workloads are read from the Pods, never from the records
that noderotation writes.
"""

from dataclasses import dataclass
from math import inf

from noderotation.simulator.verdict.budgets import covers
from noderotation.simulator.verdict.capacity import FINISHED, has_to_leave
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Moment, Object
from noderotation.simulator.verdict.policies import cooldown, is_recreated
from noderotation.simulator.verdict.queries import (
    POOL_LABEL,
    STATE,
    World,
    annotation,
    begins_a_move,
    is_leaving,
    label,
    node_of,
    pods_on,
    waiting_drains,
)
from noderotation.simulator.verdict.recovery import REPLICATED, Recoveries
from noderotation.simulator.verdict.shares import may_be_shared
from noderotation.simulator.verdict.times import SLACK


def workloads_on(world: World, node: str) -> set[str]:
    """Return the workloads that lose a Pod when the Node is drained."""
    return {name for pod in pods_on(world, node) for name in _workloads_of(world, pod)}


def _workloads_of(world: World, pod: Object) -> list[str]:
    if not has_to_leave(pod) or pod.get("status", {}).get("phase") in FINISHED:
        return []
    namespace, revision = pod["metadata"].get("namespace", ""), label(pod, "pod-template-hash")
    return [
        f"{'Deployment' if revision else owner['kind']} {namespace}/"
        + owner["name"].removesuffix(f"-{revision}")
        for owner in pod["metadata"].get("ownerReferences", ())
        if owner.get("controller")
    ] + [
        f"budget {namespace}/{name}"
        for (_, name), budget in world["PodDisruptionBudget"].items()
        if covers(budget, pod)
    ]


@dataclass(slots=True)
class _Drain:
    pool: str
    node: str
    workloads: set[str]
    gone: float = inf


def one_rotation_per_workload(case: Case) -> list[str]:
    """Check that no node is deleted while another node with Pods of the same workload drains or cools down.

    The other node can belong to any NodePool. A drain that only waits releases the workloads that have left
    its node, once they have recovered. A move counts as the beginning of its node's drain.
    :func:`shares_are_kept` judges the workloads that a percentage as ``maxUnavailable`` lets rotations share.
    """
    found: list[str] = []
    drains: dict[str, _Drain] = {}
    recoveries = Recoveries(case)
    for moment in case.moments():
        recoveries.see(moment)
        change, world = moment.change, moment.world
        if change.kind == "NodePool":
            for name in waiting_drains(change.object) & drains.keys():
                if drains[name].gone == inf and _has_recovered(recoveries, world, name):
                    drains[name].workloads &= workloads_on(world, drains[name].node)
        if _ends_a_move_early(moment):
            drains.pop(change.name, None)
        elif _begins_a_drain(moment) or begins_a_move(moment):
            moved = drains.pop(change.name, None)
            pool = label(change.object, POOL_LABEL) or ""
            own = workloads_on(world, node_of(change.object))
            shared = may_be_shared(world, pool)
            common = {
                name: (own & other.workloads)
                - (shared and shared & may_be_shared(world, other.pool))
                for name, other in drains.items()
            }
            found += [
                f"{change.name} and {name} both evicted Pods of {min(common[name])} "
                + ("at once" if other.gone == inf else f"within {change.at - other.gone:.0f} s")
                for name, other in drains.items()
                if pool == case.pool
                and common[name]
                and change.at - other.gone < (cooldown(world, other.pool) - SLACK).total_seconds()
            ]
            if moved is not None:
                own |= moved.workloads
            drains[change.name] = _Drain(pool, node_of(change.object), own)
        if change.kind == "NodeClaim" and change.type == "DELETED" and change.name in drains:
            drains[change.name].gone = change.at
    return found


def _has_recovered(recoveries: Recoveries, world: World, claim: str) -> bool:
    drain = recoveries.drains.get(claim)
    return not (drain and any(w.kind in REPLICATED for w in recoveries.lagging(world, drain)))


def _ends_a_move_early(moment: Moment) -> bool:
    state = annotation(moment.change.object, STATE)
    return annotation(moment.before, STATE) == "moving" and state not in {"moving", "draining"}


def _begins_a_drain(moment: Moment) -> bool:
    claim = moment.change.object
    leaves = moment.change.kind == "NodeClaim" and is_leaving(claim)
    return leaves and not is_leaving(moment.before) and annotation(claim, STATE) == "draining"


def replacement_first(case: Case) -> list[str]:
    """Check that a node is recreated only after the Pods that left the previous node are running again."""
    found: list[str] = []
    moved: set[str] = set()
    made_anew: set[str] = set()
    last, recoveries = "", Recoveries(case)
    for moment in case.moments():
        recoveries.see(moment)
        world, change = moment.world, moment.change
        if change.kind == "Pod" and change.type == "ADDED" and ("", last) in world["NodeClaim"]:
            made_anew.add(change.name)
        elif case.is_delete(moment) and is_recreated(world, case.pool, change.name):
            found += [
                f"{change.name} was deleted although Pod {name} was not running yet"
                for (_, name), pod in world["Pod"].items()
                if name in made_anew
                and pod.get("status", {}).get("phase") == "Pending"
                and moved.intersection(_workloads_of(world, pod))
                and not recoveries.is_surplus(world, pod)
            ]
            last, moved, made_anew = change.name, workloads_on(world, node_of(change.object)), set()
    return found
