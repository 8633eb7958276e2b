"""Defines what the start checks in :mod:`hooks.rotation.checks.start` can read."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from hooks.lazy import lazy
from hooks.rotation.checks.canary import plan_move
from hooks.rotation.checks.hazards import is_last_chance
from hooks.rotation.model.blockers import NodeCheckResult
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Mode, Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader, pods_with_volumes
from hooks.rotation.model.records import Move
from hooks.rotation.policy.ahead import Ahead, ahead_of
from hooks.rotation.policy.due import is_due_only_to_drift
from hooks.rotation.policy.schedule import Schedule, compute_schedule
from hooks.rotation.policy.windows import DAY
from hooks.rotation.state.lanes import other_rotating_claims
from hooks.rotation.state.workloads import (
    WorkloadReservation,
    reservations_of,
    reservations_of_others,
    workloads_on,
)
from hooks.rotation.successor.size_class import size_class


@dataclass(frozen=True)
class Situation:
    """The NodePool, policy and current time from which noderotation decides whether a rotation may start.

    ``still_drains`` is the name of a deleted NodeClaim that Karpenter is still draining, or None.
    """

    now: datetime
    # The NodePool, with the annotations of only one of its concurrent rotations.
    pool: Pool
    policy: Policy
    suspended: bool
    still_drains: str | None
    # The NodePool's NodeClaims. Only the plan for `rotateAhead` needs them.
    claims: tuple[Claim, ...] = ()
    # The value of `schedule`, if the caller has already computed it.
    known_schedule: Schedule | None = None

    @lazy
    def ahead(self) -> Ahead:
        """The plan for rotating NodeClaims before they are due. It is empty without ``rotateAhead``."""
        return ahead_of(self.policy, self.pool, self.claims, self.schedule, self.now)

    def is_due_early(self, claim: Claim) -> bool:
        """Return whether the plan for ``rotateAhead`` lets the rotation of ``claim`` start or be retried."""
        # The plan leaves out the NodeClaim that this lane has already selected.
        return claim.name == self.pool.anchor or self.ahead.is_due(claim.name, self.now)

    @lazy
    def soon_ahead(self) -> frozenset[str]:
        """The names of the NodeClaims that will be rotated early within a day, or by the next window."""
        return self.ahead.starting_by(add_clamped(self.now, max(DAY, self.schedule.period)))

    @lazy
    def schedule(self) -> Schedule:
        """The timing values computed from the policy and the NodePool, such as the node age for rotation."""
        return self.known_schedule or compute_schedule(self.policy, self.pool, self.now)

    @lazy
    def claims_of_other_lanes(self) -> frozenset[str]:
        """The names of the NodeClaims that the NodePool's other rotations in progress are replacing."""
        return other_rotating_claims(self.pool)


class Reservations:
    """A cache of the workloads, such as Deployments, whose Pods other rotations are evicting or just evicted.

    A node that runs Pods of such a workload has to wait before it is rotated. The cache lasts for one sync.
    """

    def __init__(self, obs: Observation, reader: Reader) -> None:
        self._obs = obs
        self.reader = reader

    @lazy
    def in_pool(self) -> tuple[WorkloadReservation, ...]:
        """One entry per other running or recent rotation in this NodePool, with the workloads it disrupts."""
        obs = self._obs
        return reservations_of(self.reader, obs.pool.siblings, obs.policies, obs.now)

    @lazy
    def in_cluster(self) -> tuple[WorkloadReservation, ...]:
        """The workloads that a new rotation must leave alone, in all NodePools of the cluster.

        Each entry stands for one rotation that is in progress or in its ``cooldownAfter`` pause.
        The first access lists the NodePools from the API server.
        """
        obs = self._obs
        return reservations_of_others(self.reader, obs.pool, obs.policies, obs.now)


@dataclass(frozen=True)
class Candidate:
    """A NodeClaim that is considered for rotation, with access to its Node, Pods and workloads."""

    obs: Observation
    situation: Situation
    reader: Reader
    reservations: Reservations
    claim: Claim
    # How the node would be replaced.
    mode: Mode
    # The Node's workloads and size class, if the caller has read them already.
    known: NodeCheckResult | None = None
    # Whether the nodes queued behind this one put it on its last chance.
    pressed_by_queue: bool = False

    @lazy
    def found_node(self) -> Node | None:
        """The NodeClaim's Node as the API server has it now, or None if the Node does not exist."""
        return self.reader.node(self.claim.node_name)

    @property
    def node(self) -> Node:
        """The NodeClaim's Node, or a Node object with only a name if the Node does not exist."""
        # Checks that run after `node_exists` use this property, so that they need not handle None.
        return self.found_node or Node(self.claim.node_name)

    @lazy
    def pods(self) -> tuple[Pod, ...]:
        """The Pods on the Node, with their volumes."""
        return pods_with_volumes(self.reader, self.claim.node_name)

    @lazy
    def workloads(self) -> frozenset[str]:
        """The IDs of the workloads that have Pods to evict from the Node.

        A workload is a group of Pods that share a controller or a PodDisruptionBudget.
        """
        if self.known is not None:
            return self.known.workloads
        # Each ID is a short hash.
        return workloads_on(self.reader, self.claim.node_name)

    @lazy
    def size(self) -> str:
        """The size class of the successor, or "" if no other surge can run beside this one."""
        if self.known is not None:
            return self.known.size
        policy = self.situation.policy
        concurrent = self.mode is Mode.SURGE and policy.parallelism > 1
        return size_class(policy, self.claim, self.node, self.pods) if concurrent else ""

    @lazy
    def last_chance(self) -> bool:
        """Whether waiting longer would make this node, or a node queued behind it, miss its deadline."""
        situation = self.situation
        return self.pressed_by_queue or is_last_chance(
            situation.policy, situation.pool, self.claim, situation.now
        )

    @lazy
    def only_drifted(self) -> bool:
        """Whether drift is the only reason to rotate the NodeClaim."""
        situation = self.situation
        return is_due_only_to_drift(
            situation.policy, situation.pool, self.claim, situation.schedule, situation.now
        )

    @lazy
    def move(self) -> Move | None:
        """The record of the workloads that the rotation would move, or None if there are none to verify."""
        return plan_move(self.obs, self.reader, self.situation.policy, self.claim, self.mode)
