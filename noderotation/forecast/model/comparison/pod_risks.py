"""Find the Pods that a drain of their node harms, although nothing makes noderotation skip the node."""

from collections.abc import Container, Iterable, Iterator, Sequence
from datetime import datetime
from typing import Final, NamedTuple

from hooks import names
from hooks.rotation.checks.may_move.drain_blockers import pods_to_drain
from hooks.rotation.checks.may_move.jobs import cannot_start, is_awaited
from hooks.rotation.health.groups import peers_of
from hooks.rotation.model.durations import NEVER, format_human_duration
from hooks.rotation.model.moves import MovingWorkload, Stake
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Workload
from hooks.rotation.move.plan import budget_against_a_return
from hooks.rotation.policy.schedule import deadline, duration_or_none
from noderotation.forecast.model.comparison.comparison import Comparison
from noderotation.forecast.model.comparison.moves import PodMove
from noderotation.forecast.model.comparison.replicas import Replica
from noderotation.forecast.model.comparison.scaled_budgets import scaled_budgets
from noderotation.forecast.model.engine.causes import Meaning
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.job_ends import expected_end, latest_end, protection_period
from noderotation.forecast.model.engine.minimum import CLOSES_ADVICE
from noderotation.forecast.model.engine.protected_pods import AGAINST_CONSOLIDATION, DETACH_ADVICE
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.plan.obstacles import (
    DRAIN_FORCED,
    SINGLE_REPLICA,
    SINGLE_REPLICA_ADVICE,
    SINGLE_REPLICA_MEANING,
    drain_hint,
)
from noderotation.forecast.model.plan.plan import Plan

POD_WITHOUT_OWNER: Final = "PodWithoutOwner"
JOB_INTERRUPTED: Final = "JobInterrupted"
PDB_EXHAUSTED: Final = "PDBExhausted"
PDB_CLOSES: Final = "PDBClosesAtMinimum"
GRACE_PERIOD_TOO_LONG: Final = "PodGracePeriodTooLong"
ALL_REPLICAS_DOWN: Final = "AllReplicasDown"
REPLICAS_ON_ONE_NODE: Final = "ReplicasOnOneNode"
REPLICAS_TIED_TO_NODE: Final = "ReplicasTiedToNode"
GRACEFUL_DRAIN_TOO_SHORT: Final = "GracefulDrainTooShort"
SINGLE_STATEFUL_POD: Final = "SingleStatefulPod"
PDB_BLOCKS_RETURN: Final = "PDBBlocksReturn"
DATABASE_PRIMARY: Final = "DatabasePrimary"
EXPLANATIONS: Final = frozendict(
    {
        Reason.NO_SUCCESSOR_POSSIBLE: (
            Meaning(
                "no NodePool can provision a node for a Pod",
                "its replacement stays Pending, unless an existing node can run it",
            ),
            "Change the Pod so that another NodePool can run it, or add a NodePool that suits it.",
        ),
        POD_WITHOUT_OWNER: (
            Meaning(
                "a Pod without an owner is deleted by the drain, and nothing creates the Pod again"
            ),
            "Run the Pod in a Deployment, StatefulSet or Job, or save its data before the drain.",
        ),
        Reason.DRAIN_CANNOT_END: (
            Meaning("a Pod that cannot be evicted keeps its expired node running forever"),
            "Allow the Pod to be evicted, and set terminationGracePeriod in the NodePool's template.",
        ),
        DRAIN_FORCED: (
            Meaning("a Pod that cannot be evicted is force-deleted after terminationGracePeriod"),
            "Allow the Pod to be evicted.",
        ),
        JOB_INTERRUPTED: (
            Meaning("a Job's Pod is killed if it is still running when its node is drained"),
            (
                "Make sure that the Pod finishes by then, or that it can be restarted. By default, a"
                " rotation waits for Jobs until the node's last chance. A Pod with do-not-disrupt can run"
                " until its node has expired and terminationGracePeriod has passed. If the Pod never"
                f" finishes, label it {names.AWAIT_LABEL}=false."
            ),
        ),
        PDB_EXHAUSTED: (
            Meaning("a PodDisruptionBudget allows no eviction now, which blocks a drain"),
            "Fix the workload's Pods that are not Ready before the node is drained.",
        ),
        PDB_CLOSES: (
            Meaning(
                "a PodDisruptionBudget allows no eviction while its workload is scaled down",
                "if that is so in the maintenance windows, the node cannot be rotated, and its Pods"
                " may be force-deleted when it expires",
            ),
            CLOSES_ADVICE,
        ),
        GRACE_PERIOD_TOO_LONG: (
            Meaning(
                "a Pod needs the node's whole terminationGracePeriod or longer to shut down",
                "Karpenter deletes the Pod at the start of the drain, regardless of"
                " PodDisruptionBudgets, and kills the Pod when the node's period ends",
            ),
            (
                "Raise terminationGracePeriod in the NodePool's template above the Pod's"
                " terminationGracePeriodSeconds, or lower the Pod's value."
            ),
        ),
        ALL_REPLICAS_DOWN: (
            Meaning(
                "all replicas of a workload are evicted together",
                "the workload is down until a new Pod is Ready",
            ),
            (
                "Keep all replicas Ready, give them a PodDisruptionBudget that allows one eviction, and"
                " spread them over several nodes with topologySpreadConstraints."
            ),
        ),
        REPLICAS_ON_ONE_NODE: (
            Meaning(
                "all Ready replicas of a workload are on one node",
                "a drain evicts them together, and the workload is down until a new Pod is Ready",
            ),
            (
                "Add a PodDisruptionBudget that keeps one Pod, and spread the Pods with"
                " topologySpreadConstraints."
            ),
        ),
        REPLICAS_TIED_TO_NODE: (
            Meaning(
                "the replicas of a workload must share a node",
                "no new Pod starts until all old Pods have stopped, and a PodDisruptionBudget only"
                " blocks the drain",
            ),
            (
                "Let the Pods run on different nodes, for example with a ReadWriteMany volume, or choose"
                " maintenance windows in which the downtime is acceptable."
            ),
        ),
        GRACEFUL_DRAIN_TOO_SHORT: (
            Meaning(
                "the graceful drain ends before a new Pod is Ready",
                "the Deployment is down in between",
            ),
            (
                "Raise the graceful drain's rolloutTimeout, or the Deployment's rollout-timeout"
                " annotation. Keep the NodePool's terminationGracePeriod well above that timeout."
            ),
        ),
        PDB_BLOCKS_RETURN: (
            Meaning(
                "a PodDisruptionBudget would keep a failed Pod on the new node",
                "its workload would stay down",
            ),
            "Set unhealthyPodEvictionPolicy: AlwaysAllow in the PodDisruptionBudget.",
        ),
        SINGLE_STATEFUL_POD: (
            Meaning(
                "the only Pod of a StatefulSet or an operator is down until it is Ready on another node"
            ),
            (
                "Add a replica if the application supports that, or choose maintenance windows in"
                " which the downtime is acceptable. The graceful drain helps only Deployments. If several"
                " such Pods form a quorum, give them the same label noderotation.io/workload instead."
            ),
        ),
        DATABASE_PRIMARY: (
            Meaning(
                "draining the node of a database's primary causes a failover, which interrupts writes"
            ),
            (
                "Check that the database's operator moves the primary role when the node is cordoned,"
                " and that the clients reconnect. If a PDB protects the primary, the rotation is rolled"
                " back unless the role moves."
            ),
        ),
        SINGLE_REPLICA: (SINGLE_REPLICA_MEANING, SINGLE_REPLICA_ADVICE),
    }
)
"""The explanation and the advice for each code, from the most serious to the least."""
_PRIMARY_ROLES: Final = frozenset({"primary", "master", "leader"})
_ROLE_LABEL_ENDINGS: Final = ("role", "component")


class PodRisk(NamedTuple):
    """One way in which a drain harms one Pod."""

    code: str
    pod: Pod
    claim: Claim
    # A phrase that follows the Pod's name, such as "has no owner".
    detail: str
    # When the harm is expected, if the finding depends on the time.
    at: datetime | None = None
    # A sentence of advice that would not help every Pod with this code, or "".
    further_advice: str = ""

    @property
    def advice(self) -> str:
        """What the user can do about the risk to this Pod."""
        return f"{EXPLANATIONS[self.code][1]} {self.further_advice}".rstrip()


def find_pod_risks(fleet: Fleet, plan: Plan, comparison: Comparison) -> list[PodRisk]:
    """Return the risks to the Pods of all NodePools, ordered by code and then by Pod."""
    policies = {each.pool.name: each.policy for each in plan.pools}
    # The plan's own warnings already name the Pods that make noderotation skip a node.
    named = {
        pod
        for each in plan.pools
        for obstacle in each.obstacles
        if obstacle.code in {Reason.DISRUPTION_NOT_ALLOWED, Reason.JOB_PROTECTED}
        for pod in obstacle.pods
    }
    drained = {drain.life.origin for drain in comparison.expected.drains}
    claims = {
        claim.name: claim
        for claim in fleet.claims.values()
        if claim.pool in comparison.expected.pools
        and not claim.deleting
        and (claim.name in drained or deadline(claim) < NEVER)
    }
    moved = _pods_moved_first(plan, comparison)
    risks = [risk for claim in claims.values() for risk in _grace_risks(fleet, claim, moved)]
    risks += return_risks(fleet, plan.lives)
    for workload, replicas in comparison.replicas.items():
        for replica in replicas:
            if replica.claim is not None and replica.claim.name in claims:
                found = list(_workload_risks(fleet, workload, replica, replicas))
                if replica.pod.key not in named and not workload.finite:
                    found += _eviction_risks(replica, is_planned=replica.claim.pool in policies)
                risks += (PodRisk(code, replica.pod, replica.claim, text) for code, text in found)
        risks += (r for r in _one_node_risks(fleet, workload, comparison) if r.claim.name in claims)
        for move in comparison.expected.moves[workload] if workload.finite else ():
            claim = claims.get(move.drain.life.origin)
            if claim and _may_interrupt(fleet, plan, policies.get(claim.pool), move):
                detail = "is killed if it is still running at"
                risks.append(PodRisk(JOB_INTERRUPTED, move.replica.pod, claim, detail, move.left))
    risks += _stranded_risks(comparison, claims)
    risks += _outage_risks(fleet, comparison, policies)
    for closing, claim in scaled_budgets(fleet, comparison.replicas, plan.now):
        further = DETACH_ADVICE if closing.may_be_detached(fleet, plan.now) else ""
        risks.append(PodRisk(PDB_CLOSES, closing.pod, claim, closing.detail, None, further))
    risks = [_with_advice_on_consolidation(fleet, risk, moved) for risk in risks]
    order = list(EXPLANATIONS)
    return sorted(risks, key=lambda r: (order.index(r.code), r.at or plan.now, r.pod.key))


def _with_advice_on_consolidation(fleet: Fleet, risk: PodRisk, moved: Container[str]) -> PodRisk:
    """Return the risk, with the annotations that would confine a single Pod's downtime to the windows."""
    if risk.code != SINGLE_STATEFUL_POD or risk.pod.do_not_disrupt == names.TRUE:
        return risk
    # On a Pod that no move evicts, do-not-disrupt would block the rotation.
    if risk.pod.key not in moved:
        return risk
    pool = fleet.node_pools[risk.claim.pool]
    if pool.static or not pool.disruption.consolidates:
        return risk
    return risk._replace(further_advice=AGAINST_CONSOLIDATION)


def _stranded_risks(comparison: Comparison, examined: Container[str]) -> Iterator[PodRisk]:
    """Yield the stranded Pods on the nodes that never expire, because such a node can still fail."""
    for replicas in comparison.replicas.values():
        for each in replicas:
            if each.stranded and each.claim is not None and each.claim.name not in examined:
                yield PodRisk(Reason.NO_SUCCESSOR_POSSIBLE, each.pod, each.claim, each.stranded)


def dormant_risks(fleet: Fleet, workload: Workload, comparison: Comparison) -> Iterator[PodRisk]:
    """Yield what a drain would do to a workload whose nodes the forecast does not drain."""
    replicas = comparison.replicas[workload]
    yield from _one_node_risks(fleet, workload, comparison)
    for replica in replicas:
        if replica.claim is None or workload.finite:
            continue
        found = list(_workload_risks(fleet, workload, replica, replicas))
        if not comparison.protections[workload].rolls:
            found += _eviction_risks(replica, is_planned=False)
            if len(replicas) == 1 and replica.pod.controller_kind == "ReplicaSet":
                found.append((SINGLE_REPLICA, _describe_only_replica(fleet, replica.pod)))
        yield from (PodRisk(code, replica.pod, replica.claim, text) for code, text in found)


def _describe_only_replica(fleet: Fleet, pod: Pod) -> str:
    best = fleet.possible_protection(pod, is_single=True)
    return f"is the only Ready replica{drain_hint(fleet, best, is_single=True)}"


def _movable_pods(lives: Iterable[SimulatedNode]) -> Iterator[tuple[Pod, MovingWorkload, Claim]]:
    """Yield each Pod that the MoveFirst strategy would move off an existing node, with its workload."""
    for life in lives:
        if life.generation or life.skip_cause is not None or life.load.movable is None:
            continue
        for workload in life.load.movable.workloads:
            for pod in workload.pods:
                # The load of a successor includes the Pods that have yet to arrive.
                if pod.node_name == life.node_name:
                    yield pod, workload.record, life.claim


def _pods_moved_first(plan: Plan, comparison: Comparison) -> set[str]:
    """Return the Pods that noderotation evicts itself, so that they get their whole grace period."""
    # A node can expire before its move.
    moves = (move for own in comparison.expected.moves.values() for move in own)
    forced = {move.replica.pod.key for move in moves if move.how == "forced"}
    return {pod.key for pod, _, _ in _movable_pods(plan.lives)} - forced


def return_risks(fleet: Fleet, lives: Iterable[SimulatedNode]) -> Iterator[PodRisk]:
    """Yield a risk for each single Pod whose PDB would refuse to let its failed replacement go back."""
    for pod, record, claim in _movable_pods(lives):
        if record.stake is not Stake.NO_WAY_BACK or record.workload.ready > 1:
            continue
        if budget := budget_against_a_return(fleet, pod):
            detail = (
                f"cannot go back after a failed move, unless PodDisruptionBudget {budget.name} sets"
                " unhealthyPodEvictionPolicy: AlwaysAllow"
            )
            yield PodRisk(PDB_BLOCKS_RETURN, pod, claim, detail)


def _grace_risks(fleet: Fleet, claim: Claim, moved: Container[str]) -> Iterator[PodRisk]:
    grace = duration_or_none(claim.termination_grace_period)
    if grace is None:
        return
    slow = (pod for pod in fleet.pods_on(claim.node_name) if pod.grace and pod.grace >= grace)
    for pod in pods_to_drain(pod for pod in slow if not pod.deleting and pod.key not in moved):
        own = format_human_duration(pod.grace)
        allowed = format_human_duration(grace)
        detail = f"has a grace period of {own}, and its node allows {allowed}"
        yield PodRisk(GRACE_PERIOD_TOO_LONG, pod, claim, detail)


def _outage_risks(
    fleet: Fleet, comparison: Comparison, planned: Container[str]
) -> Iterator[PodRisk]:
    """Yield the cause of each Deployment's first outage, if no other warning names it."""
    side = comparison.expected
    for workload, outage in {each.workload: each for each in reversed(side.outages)}.items():
        move = next(each for each in side.moves[workload] if each.left == outage.start)
        pod = move.replica.pod
        claim = move.replica.claim
        if claim is None or pod.controller_kind != "ReplicaSet" or move.replica.stranded:
            continue
        protection = comparison.protections[workload]
        if not (protection.rolls or protection.keeps_last):
            if outage.replicas == 1 and claim.pool not in planned:
                yield PodRisk(SINGLE_REPLICA, pod, claim, _describe_only_replica(fleet, pod))
        elif move.how == "evicted" and outage.start - move.drain.start >= protection.timeout:
            timeout = format_human_duration(protection.timeout)
            detail = f"is evicted after the graceful drain's timeout of {timeout}"
            yield PodRisk(GRACEFUL_DRAIN_TOO_SHORT, pod, claim, detail)
        elif move.how == "forced" and move.drain.grace and not move.replica.lasting_blocker:
            grace = format_human_duration(move.drain.grace)
            detail = f"is deleted because of the node's terminationGracePeriod of {grace}"
            yield PodRisk(GRACEFUL_DRAIN_TOO_SHORT, pod, claim, detail)


def _one_node_risks(fleet: Fleet, workload: Workload, comparison: Comparison) -> Iterator[PodRisk]:
    """Yield one risk, for the first Pod, if nothing keeps one drain from evicting all of several replicas."""
    ready = [each for each in comparison.replicas[workload] if each.pod.ready]
    if workload.finite or len(ready) <= 1 or len({each.pod.node_name for each in ready}) > 1:
        return
    pod = ready[0].pod
    claim = ready[0].claim
    if claim is not None and (tie := comparison.ties.get(workload)):
        yield PodRisk(REPLICAS_TIED_TO_NODE, pod, claim, f"is tied to the other replicas by {tie}")
        return
    if any(
        each.has_role_pdb or any(pdb.allowed < len(ready) for pdb in each.budgets) for each in ready
    ):
        return
    # A move takes the Pods off the node one after the other.
    rotation = next((m.drain.life.rotation for m in comparison.expected.moves[workload]), None)
    if rotation is not None and rotation.move is not None and pod.key in rotation.move.pods:
        return
    protection = comparison.protections[workload]
    if claim is not None and not (protection.keeps_last or protection.rolls):
        detail = f"is on the node that has all {len(ready)} Ready Pods of {workload.title}"
        hint = drain_hint(fleet, fleet.possible_protection(pod, is_single=False), is_single=False)
        yield PodRisk(REPLICAS_ON_ONE_NODE, pod, claim, detail + hint)


def _workload_risks(
    fleet: Fleet, workload: Workload, replica: Replica, replicas: Sequence[Replica]
) -> Iterator[tuple[str, str]]:
    pod = replica.pod
    if replica.stranded:
        yield Reason.NO_SUCCESSOR_POSSIBLE, replica.stranded
    if not pod.controller_kind:
        yield POD_WITHOUT_OWNER, "has no owner"
    elif workload.finite or pod.controller_kind == "ReplicaSet":
        return
    elif len(replicas) == 1:
        controller = fleet.controllers.get(workload.identity)
        is_alone = all(peer.key == pod.key for peer in peers_of(fleet, pod))
        if is_alone and (controller is None or controller.wanted <= 1):
            yield SINGLE_STATEFUL_POD, f"is the only Pod of {workload.kind} {workload.name}"
    # Operators mark the primary with a label such as `cnpg.io/instanceRole` or `spilo-role`.
    has_primary_label = any(
        value.lower() in _PRIMARY_ROLES and key.lower().endswith(_ROLE_LABEL_ENDINGS)
        for key, value in pod.labels.items()
    )
    if pod.controller_kind and (replica.has_role_pdb or has_primary_label):
        yield DATABASE_PRIMARY, f"is the primary of {workload.kind} {workload.name}"


def _eviction_risks(replica: Replica, *, is_planned: bool) -> Iterator[tuple[str, str]]:
    if (budget := replica.exhausted_budget) is not None:
        yield PDB_EXHAUSTED, f"is covered by PodDisruptionBudget {budget.name}"
    if replica.claim is not None and not is_planned and replica.lasting_blocker:
        is_endless = replica.claim.termination_grace_period is None
        code = Reason.DRAIN_CANNOT_END if is_endless else DRAIN_FORCED
        yield code, f"is blocked by {replica.lasting_blocker}"


def is_let_finish(policy: Policy | None, move: PodMove, now: datetime) -> bool:
    """Return whether the rotation of a node waits until its Pod that runs to completion has finished."""
    replica = move.replica
    if policy is None or move.drain.life.rotation is None or cannot_start(replica.pod, now):
        return False
    is_protected = replica.lasting_blocker or replica.exhausted_budget
    if is_protected or protection_period(replica.pod):
        return True
    is_forced = move.drain.life.rotation.last_chance
    return bool(policy.jobs and is_awaited(policy.jobs, replica.pod, now) and not is_forced)


def _may_interrupt(fleet: Fleet, plan: Plan, policy: Policy | None, move: PodMove) -> bool:
    pod = move.replica.pod
    if move.left is None or cannot_start(pod, plan.now) or is_let_finish(policy, move, plan.now):
        return False
    # Only a limit or the user's own estimate shows that the Pod finishes in time. A guess does not.
    rest = plan.assumed.job_time
    is_known = rest is not None or latest_end(fleet, pod) is not None
    return not is_known or expected_end(fleet, pod, plan.now, rest) > move.left
