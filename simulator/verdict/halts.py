"""Verifies that a bad image stops a NodePool's rotations, and that nothing else does."""

from __future__ import annotations

from simulator.verdict.case import Case
from simulator.verdict.history import Object
from simulator.verdict.policies import specs_over
from simulator.verdict.queries import VERIFICATION_FAILED, World, annotation, is_leaving, record_in
from simulator.verdict.recovery import Drain, Recoveries, Workload, workload_of

READY_AFTER = "sandbox.noderotation.io/ready-after"
"""With the value ``never`` on a Node, the embedded cluster lets no workload Pod become Ready there."""


def bad_image_is_contained(case: Case) -> list[str]:
    """Return a breach if a bad image costs more drained nodes than ``failureThreshold``.

    A drained node is a cost if a replacement for one of its Ready Pods lands on a node with a bad image.
    It is also a cost if no replacement is created, because a StatefulSet waits for a Pod on such a node.
    A node stops counting when its workloads have recovered, because a halt is meant to end then.
    """
    recoveries, costs = Recoveries(case), dict[str, Drain]()
    # The unscheduled Pods that were created during a drain, each with the name of the drained NodeClaim.
    replacements: dict[str, str] = {}
    replaced: set[tuple[str, Workload | None]] = set()
    for moment in case.moments():
        recoveries.see(moment)
        change, world = moment.change, moment.world
        if change.kind == "Pod":
            if change.type == "ADDED":
                workload = workload_of(change.object)
                replacements[change.name] = _drain_of(recoveries, world, workload)
                replaced.add((replacements[change.name], workload))
            node = change.object.get("spec", {}).get("nodeName")
            claim = replacements.pop(change.name, "") if node else ""
            if claim and _has_bad_image(world["Node"].get(("", node))):
                costs[claim] = recoveries.drains[claim]
        elif (
            change.kind == "NodeClaim"
            and change.type == "DELETED"
            and (ended := recoveries.drains.get(change.name))
        ):
            waiting = (
                w for w in recoveries.lagging(world, ended) if (ended.claim, w) not in replaced
            )
            if any(_has_pod_on_bad_image(world, each) for each in waiting):
                costs[ended.claim] = ended
        costs = {name: drain for name, drain in costs.items() if recoveries.lagging(world, drain)}
        if costs and len(costs) > (allowed := _failure_threshold(world, case.pool)):
            return [
                (
                    f"a bad image was rolled out by draining {', '.join(costs)}, although"
                    f" failureThreshold is {allowed}"
                )
            ]
    return []


def _drain_of(recoveries: Recoveries, world: World, workload: Workload | None) -> str:
    """Return the name of the NodeClaim whose drain is moving the workload now, or an empty string."""
    moving = (name for name, drain in recoveries.drains.items() if workload in drain.ready_before)
    return next((name for name in moving if is_leaving(world["NodeClaim"].get(("", name)))), "")


def _has_bad_image(node: Object | None) -> bool:
    return annotation(node, READY_AFTER) == "never"


def _has_pod_on_bad_image(world: World, workload: Workload) -> bool:
    pods = (pod for pod in world["Pod"].values() if workload_of(pod) == workload)
    nodes = (pod.get("spec", {}).get("nodeName", "") for pod in pods)
    return any(_has_bad_image(world["Node"].get(("", node))) for node in nodes)


def _failure_threshold(world: World, pool: str) -> int:
    settings = (spec.get("safety", {}) for spec in specs_over(world, pool))
    return max((int(safety.get("failureThreshold", 1)) for safety in settings), default=1)


def never_halted(case: Case) -> list[str]:
    """Return a breach if the pool was ever halted. Apply this check only to a pool that is healthy."""
    for moment in filter(case.is_pool, case.moments()):
        failures = record_in(annotation(moment.change.object, VERIFICATION_FAILED))
        if failures.get("count", 0) >= _failure_threshold(moment.world, case.pool):
            return [
                f"the NodePool was halted after the rotation of {failures.get('move', {}).get('claim')}"
            ]
    return []
