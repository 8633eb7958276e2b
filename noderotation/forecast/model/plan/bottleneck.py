"""Find the PodDisruptionBudget that keeps a NodePool from using most of its lanes."""

from collections import defaultdict
from collections.abc import Iterable

from hooks.rotation.model.policy import Policy
from hooks.rotation.model.shares import hashes_in, shares_in
from hooks.rotation.state.workloads import budget_key
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.wording import counted


def describe_strict_pdb(
    fleet: Fleet, pool: str, policy: Policy, nodes: Iterable[SimulatedNode]
) -> str:
    """Return sentences about a PDB that at least doubles the time to rotate all ``nodes``, or else ""."""
    loads = [node.load.workloads for node in nodes if not node.generation]
    lanes = policy.for_nodes(len(loads)).parallelism
    if lanes == 1 or not policy.unavailable_percent:
        return ""
    # This counts how many rotations in a row each workload needs for its nodes.
    turns: defaultdict[str, float] = defaultdict(float)
    for workloads in loads:
        shares = shares_in(workloads)
        for key in hashes_in(workloads):
            turns[key] += 1 / shares[key].nodes_at_once if key in shares else 1
    budgets = {budget_key(budget): budget for budget in fleet.disruption_budgets}
    # A PDB that allows nothing is reported as a blocker.
    candidates = sorted(key for key in turns if key in budgets and not budgets[key].never_allows)
    if not candidates:
        return ""
    strictest = max(candidates, key=lambda key: turns[key])
    # A looser PDB gains nothing for a StatefulSet, which stays on one node in rotation anyway.
    others = (count for key, count in turns.items() if key not in budgets)
    if turns[strictest] < 2 * max((len(loads) / lanes, *others)):
        return ""
    budget = budgets[strictest]
    return (
        f"PodDisruptionBudget {budget.key} allows {counted(budget.spare, 'disruption')},"
        f" so NodePool {pool} cannot rotate {lanes} nodes at once. For a faster rollout, set that PDB's"
        f' maxUnavailable to "{policy.unavailable_percent}%".'
    )
