"""Find the PodDisruptionBudgets that allow no eviction while an autoscaler is at its minimum.

A snapshot from a busy hour does not show this problem. Maintenance windows are usually quiet hours, though,
and a node that a rotation creates also expires at that time of day.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from hooks.rotation.model.pods import Autoscaler, Budget
from hooks.rotation.model.records import Workload
from noderotation.forecast.model.comparison.replicas import Replica, Replicas
from noderotation.forecast.model.engine.fleet import Fleet


class ScaledBudget(NamedTuple):
    """A PDB whose ``minAvailable`` is not below the ``minReplicas`` of its workload's autoscaler."""

    workload: Workload
    # One Pod of the workload that runs on a node of Karpenter.
    replica: Replica
    budget: Budget
    autoscaler: Autoscaler

    @property
    def detail(self) -> str:
        """A phrase that follows the name of the Pod, and names both settings."""
        limit = self.budget.min_pods or f"{self.budget.min_percentage}%"
        return (
            f"cannot be evicted while HorizontalPodAutoscaler {self.autoscaler.name} is at its"
            f" minReplicas of {self.autoscaler.min_replicas}, because PodDisruptionBudget"
            f" {self.budget.name} has minAvailable: {limit}"
        )


def scaled_budgets(fleet: Fleet, replicas: Replicas) -> Iterator[ScaledBudget]:
    """Yield one entry for each workload whose PDB closes when the workload is scaled down."""
    autoscalers = {(e.namespace, e.target_kind, e.target_name): e for e in fleet.scalers or ()}
    for workload, pods in replicas.items():
        autoscaler = autoscalers.get(workload.identity)
        replica = next((each for each in pods if each.claim and len(each.budgets) == 1), None)
        if autoscaler is None or replica is None:
            continue
        (budget,) = replica.budgets
        # Other workloads under the same PDB would keep it open.
        if budget.expected > len(pods) or not budget.opens_with_more_pods:
            continue
        # The graceful drain replaces an only Pod by a rollout, which no PDB restricts.
        if autoscaler.min_replicas == 1 and fleet.graceful_drain:
            continue
        fewest = autoscaler.min_replicas
        if budget.min_available_of(fewest) >= fewest > 0:
            yield ScaledBudget(workload, replica, budget, autoscaler)
