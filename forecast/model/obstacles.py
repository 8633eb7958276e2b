"""What will get in the way on the nodes of today, however far off their turn is."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from forecast.model import causes
from forecast.model.fleet import Fleet
from forecast.model.life import Life
from hooks.rotation.checks.drain_blockers import listed
from hooks.rotation.model.durations import format_people
from hooks.rotation.policy.schedule import known
from hooks.rotation.state.workloads import workloads_of
from hooks.rotation.successor.effective import reschedulable

DRAIN_FORCED: Final = "DrainForced"
SINGLE_REPLICA: Final = "SingleReplica"


@dataclass(frozen=True, slots=True)
class Obstacle:
    """One thing on one node."""

    life: Life
    code: str
    meaning: str
    detail: str
    advice: str


def single_replicas(fleet: Fleet) -> frozenset[str]:
    """The Pods that are the only ones of their Deployments, unless the graceful drain is there."""
    if fleet.graceful_drain:
        return frozenset()
    owners = {
        pod.key: workloads_of((pod,), ())
        for pods in fleet.pods.values()
        for pod in reschedulable(pods)
        if pod.controller_kind == "ReplicaSet"
    }
    sizes = Counter(owners.values())
    return frozenset(key for key, owner in owners.items() if sizes[owner] == 1)


def obstacles(fleet: Fleet, lives: Sequence[Life], singles: frozenset[str]) -> Iterator[Obstacle]:
    """All of one pool; ``lives`` are its nodes of today."""
    for life in lives:
        if life.refusal is not None:
            code, detail = life.refusal.code, life.refusal.detail
            yield Obstacle(life, code, causes.meaning(code), detail, causes.advice(code))
        grace = known(life.claim.termination_grace_period)
        if life.load.held and grace is not None:
            yield Obstacle(
                life,
                DRAIN_FORCED,
                f"the drain takes all of terminationGracePeriod ({format_people(grace)}), and then"
                " Pods are deleted by force",
                listed(life.load.held),
                "give each Pod one PodDisruptionBudget that allows an eviction, and no do-not-disrupt",
            )
        alone = [f"Pod {p.key}" for p in fleet.pods_on(life.claim.node_name) if p.key in singles]
        if alone:
            yield Obstacle(
                life,
                SINGLE_REPLICA,
                "a Deployment with a single replica is down while its Pod moves",
                listed(alone),
                "run two replicas, or install noderotation's graceful drain, which starts the new Pod first",
            )
