"""Find the nodes that Karpenter is draining now, and what blocks their drains."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from hooks.rotation.checks.may_move.drain_blockers import (
    describe_blocking_pods,
    describe_unevictable_pods,
    join_first,
    pods_to_drain,
)
from hooks.rotation.model.durations import NEVER, elapsed
from hooks.rotation.model.eviction import do_not_disrupt_blocker, refusing_budgets
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.schedule import duration_or_none
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.wording import roughly

_LONG_DRAIN: Final = timedelta(hours=1)
"""A healthy drain also waits for PodDisruptionBudgets, but rarely for this long."""
UNBLOCK_ADVICE: Final = (
    "Let the Pods be evicted: fix or add replicas, relax the PDB, or remove do-not-disrupt."
)


def is_shutting_down(claim: Claim, now: datetime) -> bool:
    """Return whether the node's drain is over, and its instance has not yet taken unusually long to stop."""
    return claim.drained_at is not None and now - claim.drained_at <= _LONG_DRAIN


class DrainingNode(NamedTuple):
    """A node whose NodeClaim has been deleted, and still exists."""

    claim: Claim
    duration: timedelta
    # A description of each Pod that blocks the drain now.
    blockers: Sequence[str]
    # The PodDisruptionBudgets and annotations that protect those Pods, except the Pods of Jobs.
    guards: Sequence[str]
    is_stuck: bool

    @property
    def description(self) -> str:
        """Sentences that name the node and the blocking Pods, and say when the drain ends."""
        node = f" (Node {self.claim.node_name})" if self.claim.node_name else ""
        text = f"NodeClaim {self.claim.name}{node} has been draining for {roughly(self.duration)}"
        if not self.blockers:
            return f"{text}."
        text += f", blocked by Pod {join_first(self.blockers, 3)}."
        grace = duration_or_none(self.claim.termination_grace_period)
        if grace is None:
            return f"{text} The drain has no time limit."
        if grace <= self.duration:
            return f"{text} Its terminationGracePeriod has passed, so check that Karpenter runs."
        return f"{text} Karpenter forces the drain within {roughly(grace - self.duration)}."

    @property
    def advice(self) -> str:
        """What the user can do if the drain is stuck."""
        if self.guards:
            return UNBLOCK_ADVICE
        return (
            f"To see what Karpenter waits for, run `kubectl describe nodeclaim {self.claim.name}`."
        )


def draining_nodes(fleet: Fleet, claims: Iterable[Claim], now: datetime) -> list[DrainingNode]:
    """Return those of the NodeClaims that are being drained, the longest drain first."""
    nodes = (_examine(fleet, claim, now) for claim in claims if claim.deleting)
    return sorted(nodes, key=lambda node: -node.duration)


def _examine(fleet: Fleet, claim: Claim, now: datetime) -> DrainingNode:
    pods = pods_to_drain(fleet.pods_on(claim.node_name))
    budgets = [pdb for name in {pod.namespace for pod in pods} for pdb in fleet.budgets(name)]
    lasting = [pod for pod in pods if not (pod.runs_to_completion or pod.deleting)]
    guards = set()
    for pod in lasting:
        if do_not_disrupt_blocker(pod, now):
            guards.add(f"do-not-disrupt on Pod {pod.key}")
        guards.update(f"PDB {pdb.key}" for pdb in refusing_budgets(pod, budgets))
    blockers = describe_blocking_pods(pods, budgets, now)
    duration = elapsed(claim.drain_start(now), now)
    # A drain that waits only for protected Jobs or for a slow shutdown ends by itself.
    is_stopping = any(now < pod.ends_by < NEVER for pod in pods)
    only_waits = not guards and (is_stopping or bool(blockers))
    is_endless = claim.termination_grace_period is None and bool(
        describe_unevictable_pods(fleet, lasting, budgets)
    )
    is_stuck = is_endless or (duration > _LONG_DRAIN and not only_waits)
    if is_shutting_down(claim, now):
        is_stuck = False
    return DrainingNode(claim, duration, blockers, sorted(guards), is_stuck)


def describe_drains(nodes: Sequence[DrainingNode]) -> Iterator[str]:
    """Yield a description of each drain that is blocked or stuck, and give each piece of advice once."""
    given = set()
    for node in nodes:
        if node.is_stuck and node.advice not in given:
            given.add(node.advice)
            yield f"{node.description} {node.advice}"
        elif node.is_stuck or node.blockers:
            yield node.description
