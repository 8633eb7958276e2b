"""Checks that no PodDisruptionBudget (PDB) was violated.

What a PDB requires is computed from the workloads, not read from the PDB's status. A Pod that fails by itself
violates no PDB, and neither does an eviction by a NoExecute taint. The rules follow pkg/controller/disruption
of Kubernetes v1.36.3: the expected number of Pods comes from the workload's scale, and percentages are
rounded up.
"""

from math import ceil

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Moment, Object, key_of
from noderotation.simulator.verdict.queries import (
    World,
    is_leaving,
    is_ready,
    node_of,
    pods_on,
    selects,
)

WORKLOADS = ("Deployment", "StatefulSet")


def budgets_kept(case: Case) -> list[str]:
    """Check that no Ready Pod is evicted if that leaves fewer available Pods than its PDBs require."""
    found: list[str] = []
    for moment in case.moments():
        pod = moment.change.object
        if not is_sent_away(moment):
            continue
        for budget in moment.world["PodDisruptionBudget"].values():
            if not covers(budget, pod):
                continue
            wanted, left = wanted_by(moment.world, budget), available(moment.world, budget)
            if left < wanted:
                name = "/".join(key_of(budget))
                asked = f"PodDisruptionBudget {name} needs {wanted} available, and {left} were left"
                found.append(f"{moment.change.name} was evicted although {asked}")
    return found


def budgets_there(case: Case) -> list[str]:
    """Check that each deleted node had a Pod under a PDB. Otherwise the check of the PDBs proves nothing."""
    return [
        f"no Pod on the node of {moment.change.name} was covered by a PodDisruptionBudget"
        for moment in case.departures()
        if not any(
            covers(budget, pod)
            for pod in pods_on(moment.world, node_of(moment.change.object))
            for budget in moment.world["PodDisruptionBudget"].values()
        )
    ]


def covers(budget: Object, pod: Object) -> bool:
    """Return whether the PodDisruptionBudget selects the Pod."""
    if budget["metadata"].get("namespace") != pod["metadata"].get("namespace"):
        return False
    selector = budget.get("spec", {}).get("selector")
    return selector is not None and selects(selector, pod)


def available(world: World, budget: Object) -> int:
    """Return how many of the PDB's Pods are Ready."""
    return sum(covers(budget, pod) and is_ready(pod) for pod in world["Pod"].values())


def wanted_by(world: World, budget: Object) -> int:
    """Return how many Pods the PDB requires to stay available."""
    spec = budget.get("spec", {})
    expected = _expected(world, budget)
    if "maxUnavailable" in spec:
        return max(0, expected - _scaled(spec["maxUnavailable"], expected))
    return _scaled(spec.get("minAvailable", 0), expected)


def spared_by(world: World, budget: Object) -> int:
    """Return how many Pods the PDB allows to be unavailable."""
    return _expected(world, budget) - wanted_by(world, budget)


def _expected(world: World, budget: Object) -> int:
    """Return how many Pods the workloads want, or how many exist if the Pods have no workload."""
    workloads = [
        workload
        for kind in WORKLOADS
        for workload in world[kind].values()
        if covers(budget, _first_pod_of(workload))
    ]
    if not workloads:
        return sum(covers(budget, pod) for pod in world["Pod"].values())
    return sum(int(one["spec"].get("replicas", 1)) for one in workloads)


def _first_pod_of(workload: Object) -> Object:
    template = workload.get("spec", {}).get("template", {}).get("metadata", {})
    namespace = workload["metadata"].get("namespace")
    return {"metadata": {"namespace": namespace, "labels": template.get("labels", {})}}


def _scaled(amount: int | str, whole: int) -> int:
    """Return a number of Pods, given either as a number or as a percentage, which is rounded up."""
    if isinstance(amount, str):
        return ceil(int(amount.removesuffix("%")) * whole / 100)
    return amount


def is_sent_away(moment: Moment) -> bool:
    """Return whether this change deletes a Ready Pod for a reason other than a taint of its Node."""
    change = moment.change
    if change.kind != "Pod" or moment.before is None or not is_ready(moment.before):
        return False
    if change.type != "DELETED" and not is_leaving(change.object):
        return False
    # An eviction by a NoExecute taint of the Node ignores PDBs.
    conditions = change.object.get("status", {}).get("conditions") or ()
    return not any(
        one.get("type") == "DisruptionTarget" and one.get("reason") == "DeletionByTaintManager"
        for one in conditions
    )
