"""Find problems that will affect the rotation of existing nodes, even nodes that are not yet due."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from hooks.rotation.checks.may_move.drain_blockers import join_first
from hooks.rotation.checks.may_move.hazards import Hazard, queued_for
from hooks.rotation.model.durations import NEVER, format_human_duration
from hooks.rotation.model.policy import DEFAULT_POLICY, Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import drift_deadline, duration_or_none
from hooks.rotation.reports.events import with_period
from hooks.rotation.state.workloads import workloads_of
from hooks.rotation.successor.pod_requests import reschedulable_pods
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.causes import Meaning
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.graceful_drain import Protection
from noderotation.forecast.model.engine.protected_pods import advised, with_advice_on_protection
from noderotation.forecast.model.engine.simulated_node import Cause, SimulatedNode

DRAIN_FORCED: Final = "DrainForced"
SINGLE_REPLICA: Final = "SingleReplica"
SINGLE_REPLICA_MEANING: Final = Meaning(
    "a Deployment has only one replica",
    "the Deployment will be down during the drain until its new Pod is Ready",
)
SINGLE_REPLICA_ADVICE: Final = (
    "Run two replicas on different nodes if the application supports that, or choose maintenance"
    " windows in which the downtime is acceptable."
)


@dataclass(frozen=True, slots=True)
class Obstacle:
    """One problem that will prevent or disturb the rotation of one node, with an explanation and advice."""

    life: SimulatedNode
    code: str
    meaning: Meaning
    detail: str
    advice: str
    pods: Collection[str]
    """All Pods that the problem is about, as ``namespace/name``. ``detail`` may name only the first few."""


def single_replicas(fleet: Fleet) -> Mapping[str, str]:
    """Return the Pods that are the only replica of their Deployment, unless the graceful drain helps.

    The keys are ``namespace/name``. A value says whether the graceful drain could help.
    """
    by_owner = defaultdict(list)
    for pods in fleet.pods.values():
        for pod in reschedulable_pods(pods):
            if pod.controller_kind == "ReplicaSet":
                by_owner[workloads_of((pod,), ())].append(pod)
    possible = {
        pod.key: fleet.possible_protection(pod, is_single=True)
        for pod, *others in by_owner.values()
        if not others
    }
    return {
        key: drain_hint(fleet, best, is_single=True)
        for key, best in possible.items()
        if not (fleet.graceful_drain and best.rolls)
    }


def drain_hint(fleet: Fleet, best: Protection, *, is_single: bool) -> str:
    """Return a remark in parentheses on the best protection that the graceful drain offers a Pod, or ""."""
    if best.rolls or best.keeps_last or (best.lacks and not fleet.graceful_drain):
        if is_single:
            return " (the graceful drain may help: try --graceful-drain)"
        return " (the graceful drain's protectLastReplica may help: try --protect-last-replica)"
    return best.why_not and f" (no graceful drain, because {best.why_not})"


def find_obstacles(
    fleet: Fleet,
    policy: Policy | None,
    nodes: Sequence[SimulatedNode],
    single_replica_pods: Mapping[str, str],
    until: datetime,
) -> Iterator[Obstacle]:
    """Yield the problems that will affect the rotation of one NodePool's existing ``nodes``.

    There are four kinds of problem: the node cannot be rotated at all, the node is skipped for the sake of
    its Pods, its drain will delete Pods by force, or a Deployment with a single replica will have downtime.
    ``until`` is the end of the forecast.
    """
    rules = policy or DEFAULT_POLICY
    for node in nodes:
        pods = [pod.key for pod in fleet.pods_on(node.claim.node_name)]
        cause = node.skip_cause or node.load.missing_failover
        if cause is not None and not node.drift:
            yield _skip_obstacle(node, cause, pods)
        # A protection that ends before the node is due delays nothing, but a Job can run late.
        hazards = [
            each.hazard
            for each in (() if node.skip_cause or node.drift else node.load.hazards)
            if each.until is None or each.is_estimate or (node.due or until) < each.until
            if each.hazard.reason is not Reason.JOB_RUNNING
        ]
        never_forced = (
            bool(hazards)
            and queued_for(rules, node.claim, hazards, node.claim.created).not_before == NEVER
        )
        if hazards and not node.claim.deleting:
            yield _hazard_obstacle(node, hazards, rules, never_forced=never_forced)
        grace = duration_or_none(node.claim.termination_grace_period)
        if node.load.held and grace is not None and (node.rotation or not never_forced):
            yield Obstacle(
                node,
                DRAIN_FORCED,
                Meaning(
                    f"the drain will be stuck for {format_human_duration(grace)} (the NodeClaim's"
                    " terminationGracePeriod), and Karpenter will then delete the remaining Pods by force"
                ),
                f"Karpenter will not be able to evict {join_first(node.load.held.values())}.",
                with_advice_on_protection(
                    "Change each blocking PodDisruptionBudget to allow an eviction, and make sure "
                    "that no Pod is covered by more than one. Remove any do-not-disrupt annotation "
                    "from the blocked Pods.",
                    node.load,
                    node.load.held,
                ),
                node.load.held.keys(),
            )
        if only_replicas := [key for key in pods if key in single_replica_pods]:
            listed = join_first([f"Pod {key}{single_replica_pods[key]}" for key in only_replicas])
            yield Obstacle(
                node,
                SINGLE_REPLICA,
                SINGLE_REPLICA_MEANING,
                f"The drain stops {listed}.",
                SINGLE_REPLICA_ADVICE,
                only_replicas,
            )


def _skip_obstacle(node: SimulatedNode, cause: Cause, on_node: Collection[str]) -> Obstacle:
    # One new node has to suit all Pods together. The other causes are about the node itself.
    pods = on_node if cause.code == Reason.NO_SUCCESSOR_POSSIBLE else ()
    if cause.code == Reason.DRAIN_CANNOT_END:
        pods = node.load.held.keys()
    meaning = Meaning(causes.meaning(cause.code))
    advice = cause.advice or causes.advice(cause.code)
    return Obstacle(node, cause.code, meaning, cause.detail, advice, pods)


def _hazard_obstacle(
    node: SimulatedNode, hazards: Sequence[Hazard], policy: Policy, *, never_forced: bool
) -> Obstacle:
    cause = causes.cause_of_hazards(hazards)
    if node.deadline is not None and never_forced:
        cause = causes.cause_of_unforced_hazards(hazards, policy.safety)
    if not never_forced and drift_deadline(policy, node.claim) < (node.deadline or NEVER):
        outlook = (
            "noderotation postpones the rotation until the problem is fixed "
            "or the node has been Drifted for drift.deadline"
        )
    elif node.deadline is None or never_forced:
        outlook = "the node is not rotated while this problem lasts"
    else:
        outlook = (
            "noderotation postpones the rotation until the problem is fixed "
            "or the node is about to expire"
        )
    meaning = Meaning(causes.meaning(cause.code), outlook)
    pods = [hazard.pod for hazard in hazards]
    advice = causes.advice_for(advised(cause, node.load, node.claim.pool), node.claim.pool)
    detail = cause.detail
    if node.load.missed_window:
        detail = f"{with_period(detail)} {node.load.missed_window}"
    return Obstacle(node, cause.code, meaning, detail, advice, pods)
