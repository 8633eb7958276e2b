"""Find problems that will affect the rotation of existing nodes, even nodes that are not yet due."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from forecast.model import causes
from forecast.model.fleet import Fleet
from forecast.model.simulated_node import SimulatedNode
from hooks.rotation.checks.drain_blockers import join_first_ten
from hooks.rotation.model.durations import format_human_duration
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.state.workloads import workloads_of
from hooks.rotation.successor.pod_requests import reschedulable_pods

DRAIN_FORCED: Final = "DrainForced"
SINGLE_REPLICA: Final = "SingleReplica"


@dataclass(frozen=True, slots=True)
class Obstacle:
    """One problem that will prevent or disturb the rotation of one node, with an explanation and advice."""

    life: SimulatedNode
    code: str
    meaning: str
    detail: str
    advice: str


def single_replicas(fleet: Fleet) -> frozenset[str]:
    """Return ``namespace/name`` for each Pod that is the only replica of its Deployment.

    Evicting such a Pod causes downtime. The set is empty if the eviction webhook is installed.
    """
    # The eviction webhook (the graceful drain) starts a new Pod first, so there is no downtime.
    if fleet.graceful_drain:
        return frozenset()
    owners = {
        pod.key: workloads_of((pod,), ())
        for pods in fleet.pods.values()
        for pod in reschedulable_pods(pods)
        if pod.controller_kind == "ReplicaSet"
    }
    replica_counts = Counter(owners.values())
    return frozenset(key for key, owner in owners.items() if replica_counts[owner] == 1)


def find_obstacles(
    fleet: Fleet, nodes: Sequence[SimulatedNode], single_replica_pods: frozenset[str]
) -> Iterator[Obstacle]:
    """Yield the problems that will affect the rotation of one NodePool's existing ``nodes``.

    There are three kinds of problem: the node cannot be rotated at all, its drain will delete Pods by
    force, or a Deployment with a single replica will have downtime.
    """
    for node in nodes:
        if node.skip_cause is not None:
            code, detail = node.skip_cause.code, node.skip_cause.detail
            yield Obstacle(node, code, causes.meaning(code), detail, causes.advice(code))
        grace = duration_or_none(node.claim.termination_grace_period)
        if node.load.held and grace is not None:
            yield Obstacle(
                node,
                DRAIN_FORCED,
                f"the drain takes all of terminationGracePeriod ({format_human_duration(grace)}), and then"
                " Pods are deleted by force",
                join_first_ten(node.load.held),
                "give each Pod one PodDisruptionBudget that allows an eviction, and no do-not-disrupt",
            )
        single_replicas_on_node = [
            f"Pod {p.key}"
            for p in fleet.pods_on(node.claim.node_name)
            if p.key in single_replica_pods
        ]
        if single_replicas_on_node:
            yield Obstacle(
                node,
                SINGLE_REPLICA,
                "a Deployment with a single replica is down while its Pod moves",
                join_first_ten(single_replicas_on_node),
                "run two replicas, or install noderotation's graceful drain, which starts the new Pod first",
            )
