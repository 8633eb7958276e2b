"""Finds the primaries on a node, and determines whether their role has moved to another Pod.

A primary is a Pod that a PodDisruptionBudget (PDB) protects for its role. Many database operators move that
role when the node is cordoned, but only if a replica can take over. A rotation may therefore start, and its
delete waits until the failover has happened. No setting but ``operatorManagedBudgets`` ends that wait.
"""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from hooks.rotation.checks.may_move.budgets import (
    is_operator_managed,
    is_role_pdb,
    other_instances,
    read_budgets,
)
from hooks.rotation.checks.may_move.drain_blockers import join_for_event, pods_to_evict
from hooks.rotation.health.controllers import read_health, workloads_of_pods
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Budget, Pod, pdb_selects_pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader, ReadFailure

FAILOVER_ADVICE: Final = (
    "Check that the database's replicas are healthy, and that its operator fails over when a node is"
    " cordoned. If the operator fails over only during a drain, select the PodDisruptionBudget in"
    " safety.operatorManagedBudgets"
)
_RECORDED_BUDGET: Final = re.compile(r"([a-z0-9-]+)/([^,]+)")


class Primary(NamedTuple):
    """A Pod, and the PDB that protects the Pod for as long as it has its role."""

    pod: Pod
    budget: Budget


def primaries_on(reader: Reader, node: str) -> list[Primary]:
    """Return the primaries on the Node, including those whose PDB ``operatorManagedBudgets`` selects."""
    pods = pods_to_evict(reader.pods_on(node))
    return [
        Primary(pod, budget)
        for budget in read_budgets(reader, Safety(), pods)
        for pod in pods
        if is_role_pdb(reader, budget, pod)
    ]


def describe_missing_failovers(reader: Reader, safety: Safety, claim: Claim) -> str:
    """Return the failovers that must happen before the NodeClaim is deleted, or "" if there are none."""
    problems: list[str] = []
    for budget in _role_budgets(reader, safety, claim):
        problems += _failover_problems(reader, budget, claim.node_name)
    return join_for_event(problems)


def has_replica_beside_primary(reader: Reader, node: str) -> bool:
    """Return whether the Node runs a primary and another instance of the same database.

    Some operators do not fail over until that instance has left, so the failover cannot come first.
    """
    for primary in primaries_on(reader, node):
        if any(other.node_name == node for other in other_instances(reader, primary.pod)):
            return True
    return False


def pods_kept_for_failover(reader: Reader, safety: Safety, claim: Claim) -> frozenset[str]:
    """Return the Pods of the NodeClaim's Node that a move must not evict before a failover has finished."""
    pods = reader.pods_on(claim.node_name)
    kept: set[str] = set()
    for budget in _role_budgets(reader, safety, claim):
        primaries = {pod.key for pod in pods if pdb_selects_pod(budget, pod)}
        kept |= primaries
        if not primaries and _failover_problems(reader, budget, claim.node_name):
            # No label shows any more which of these Pods is the former primary.
            stateful = (pod for pod in pods if pod.controller_kind != "ReplicaSet")
            kept |= {pod.key for pod in stateful if pod.namespace == budget.namespace}
    return frozenset(kept)


def _role_budgets(reader: Reader, safety: Safety, claim: Claim) -> list[Budget]:
    """Return the PDBs whose role must leave the NodeClaim's Node, or has left it during this attempt."""
    budgets = {each.budget.key: each.budget for each in primaries_on(reader, claim.node_name)}
    # Once the role has left the node, only the NodeClaim's annotation shows that a failover is under way.
    for namespace, name in _RECORDED_BUDGET.findall(claim.failovers):
        budgets |= {each.key: each for each in reader.budgets(namespace) if each.name == name}
    return [pdb for _, pdb in sorted(budgets.items()) if not is_operator_managed(safety, pdb)]


def _failover_problems(reader: Reader, budget: Budget, node: str) -> list[str]:
    try:
        return list(_problems_of_role(reader, budget, node))
    except ReadFailure as error:
        return [f"the Pods of PodDisruptionBudget {budget.key} cannot be checked ({error})"]


def _problems_of_role(reader: Reader, budget: Budget, node: str) -> Iterator[str]:
    holders = reader.active_pods(budget.namespace, budget.selector)
    if not holders:
        yield f"no Pod has the primary role that PodDisruptionBudget {budget.key} protects"
    for pod in holders:
        if pod.node_name == node:
            yield f"Pod {pod.key} has the primary role that PodDisruptionBudget {budget.name} protects"
        elif problem := database_problem(reader, pod):
            yield (
                f"the primary role that PodDisruptionBudget {budget.name} protects has moved to Pod"
                f" {pod.key}, but {problem}"
            )


def database_problem(reader: Reader, primary: Pod) -> str:
    """Return a clause that says why the primary's database is not healthy, or "" if it looks healthy."""
    for pod in (primary, *other_instances(reader, primary)):
        if pod.runs_to_completion:
            return f"Pod {pod.key} is still setting up an instance"
        if not pod.ready:
            return f"Pod {pod.key} is not Ready"
    for workload in workloads_of_pods((primary,)):
        health = read_health(reader, workload)
        if health.ready < health.size:
            return f"{workload.title} has only {health.ready} of {health.size} Pods Ready"
    return ""
