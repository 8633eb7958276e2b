"""Define how the forecast simulates the checks that must all pass before a rotation starts.

The real checks are listed in :data:`hooks.rotation.checks.start.START_CHECKS`. For each check,
:data:`TREATMENTS` specifies whether the forecast runs the check unchanged, replaces it with a function in
this module, or skips it.

When you add a check, also add an entry to :data:`TREATMENTS`. A test fails if the entry is missing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final, TypeAlias, TypeVar

from forecast.model.attempts import TICK
from forecast.model.lanes import SimulatedLanes
from forecast.model.simulated_node import SimulatedNode
from hooks.rotation.checks import start
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.objects import Mode, Policy, Pool, StartBlocker
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.due import mode_for
from hooks.rotation.policy.schedule import max_rotation_time
from hooks.rotation.successor.nodepool_limits import exceeded_limits
from hooks.rotation.successor.pod_requests import sum_resources


@dataclass(frozen=True, slots=True)
class SimulatedSync:
    """The facts that decide whether a simulated NodePool may start a rotation at the time ``now``.

    Examples are the NodePool's RotationPolicy and the rotations that are already running.
    """

    now: datetime
    pool: Pool
    policy: Policy
    lanes: SimulatedLanes
    all_ready_at: datetime
    """When the newest node of the NodePool becomes Ready."""
    reserved: set[str]
    """The workloads that rotations in all NodePools have reserved."""
    waiting_elsewhere: Sequence[SimulatedNode]
    """The first node of each other NodePool that waits for a workload."""

    def mode(self, node: SimulatedNode) -> Mode:
        """Return how ``node`` would be rotated at this moment: new node first, or old node deleted first."""
        return mode_for(self.policy, node.claim, self.now)


Model: TypeAlias = Callable[[SimulatedSync, SimulatedNode], StartBlocker | None]


@dataclass(frozen=True, slots=True)
class Unchanged:
    """Marks a check that the forecast runs with the controller's own code before it starts a rotation.

    An example is the check that a maintenance window is open.
    """


@dataclass(frozen=True, slots=True)
class Modelled:
    """Marks a check that the forecast replaces with the function ``model`` before it starts a rotation.

    An example is the check that the NodePool's limits allow one more node.
    """

    # The real check cannot see simulated rotations. Only checks of workloads and of capacity can be
    # replaced.
    model: Model


@dataclass(frozen=True, slots=True)
class Ignored:
    """Marks a check that the controller runs before it starts a rotation, but that the forecast skips.

    ``why`` gives the reason, such as "the forecast assumes that every Pod finds a node".
    """

    why: str


_WORKLOAD_BUSY: Final = StartBlocker(Reason.WORKLOAD_BUSY)


def _workloads_not_reserved(sync: SimulatedSync, node: SimulatedNode) -> StartBlocker | None:
    return None if sync.reserved.isdisjoint(node.load.workloads) else _WORKLOAD_BUSY


def _no_earlier_deadline_waits(sync: SimulatedSync, node: SimulatedNode) -> StartBlocker | None:
    for other in sync.waiting_elsewhere:
        earlier = other.deadline and (node.deadline is None or other.deadline < node.deadline)
        if earlier and other.load.workloads & node.load.workloads:
            return _WORKLOAD_BUSY
    return None


def _pool_can_surge(sync: SimulatedSync, node: SimulatedNode) -> StartBlocker | None:
    if sync.pool.static and sync.mode(node) is Mode.SURGE:
        return StartBlocker(Reason.STATIC_NODE_POOL, _fallback_from(sync.policy, node))
    return None


def _last_replacement_is_ready(sync: SimulatedSync, node: SimulatedNode) -> StartBlocker | None:
    if sync.mode(node) is Mode.SURGE:
        return None
    if any(other.attempts[-1].mode is not Mode.SURGE for other in sync.lanes.in_progress):
        return StartBlocker(Reason.AWAITING_REPLACEMENT)
    if sync.lanes.have_rotated and sync.now < sync.all_ready_at:
        return StartBlocker(Reason.AWAITING_REPLACEMENT, sync.all_ready_at)
    return None


def _limits_allow_a_new_node(sync: SimulatedSync, node: SimulatedNode) -> StartBlocker | None:
    pool, mode = sync.pool, sync.mode(node)
    if mode is Mode.FALLBACK:
        return None
    if node.load.exceeded_limits:
        until = _fallback_from(sync.policy, node) if mode is Mode.SURGE else None
        return StartBlocker(Reason.NO_HEADROOM, until, ", ".join(node.load.exceeded_limits))
    if mode is not Mode.SURGE or not pool.limits:
        return None
    # Karpenter counts a node towards the limits until the NodeClaim is deleted.
    ends = ((o, o.attempts[-1].deleted or o.attempts[-1].end) for o in sync.lanes.in_progress)
    surging = {other: end for other, end in ends if end and end > sync.now}
    used = sum_resources((pool.used, *(other.load.size for other in surging))) if surging else {}
    if used and exceeded_limits(replace(pool, used=used), node.load.size):
        return StartBlocker(Reason.OTHER_SURGES_FIRST, min(surging.values()))
    return None


def _fallback_from(policy: Policy, node: SimulatedNode) -> datetime | None:
    """Return the time from which the node is too close to expiry to wait for a new node.

    A rotation that starts from then on deletes the old node first. Return None if the policy forbids that,
    or if the node never expires.
    """
    # After this time, too little time is left to wait for a new node.
    if not policy.fallback or node.deadline is None:
        return None
    return add_clamped(
        node.deadline, TICK - max_rotation_time(policy, node.claim.termination_grace_period)
    )


_UNCHANGED: Final = Unchanged()
TREATMENTS: Final[Mapping[object, Unchanged | Modelled | Ignored]] = {
    start.no_fatal_finding: _UNCHANGED,
    start.not_suspended: _UNCHANGED,
    start.not_frozen: _UNCHANGED,
    start.window_is_open: _UNCHANGED,
    start.not_excluded: _UNCHANGED,
    start.no_untracked_drain: Ignored("the forecast gives every drain in progress a lane"),
    start.cooldown_is_over: _UNCHANGED,
    start.failure_pause_is_over: _UNCHANGED,
    start.pool_is_ready: _UNCHANGED,
    start.not_a_dry_run: _UNCHANGED,
    start.not_in_another_lane: Ignored("a node leaves the simulated queue when it starts"),
    start.claim_is_idle: _UNCHANGED,
    start.claim_is_ready: _UNCHANGED,
    start.claim_is_due: _UNCHANGED,
    start.backoff_is_over: _UNCHANGED,
    start.node_exists: _UNCHANGED,
    start.not_opted_out: _UNCHANGED,
    start.node_is_ready: _UNCHANGED,
    start.not_a_successor: Ignored("a node is a successor only until that rotation ends"),
    start.new_node_can_run_the_pods: _UNCHANGED,
    start.drain_can_end: _UNCHANGED,
    start.workloads_not_reserved: Modelled(_workloads_not_reserved),
    start.no_earlier_deadline_waits: Modelled(_no_earlier_deadline_waits),
    start.no_unscheduled_pods: Ignored("the forecast assumes that every Pod finds a node"),
    start.pool_can_surge: Modelled(_pool_can_surge),
    start.no_rollback_in_progress: Ignored("a simulated rollback takes no time"),
    start.last_replacement_is_ready: Modelled(_last_replacement_is_ready),
    start.limits_allow_a_new_node: Modelled(_limits_allow_a_new_node),
}
"""The treatment of each start check, by the check's function."""

_Check = TypeVar("_Check", bound=start.StartCheck)


def _unchanged(checks: Iterable[_Check]) -> tuple[_Check, ...]:
    return tuple(c for c in checks if isinstance(TREATMENTS.get(c.run, _UNCHANGED), Unchanged))


def _models(checks: Iterable[start.StartCheck]) -> tuple[Model, ...]:
    treatments = (TREATMENTS.get(check.run) for check in checks)
    return tuple(each.model for each in treatments if isinstance(each, Modelled))


# The checks of a NodePool or a NodeClaim run at every simulated moment.
POOL_CHECKS: Final = _unchanged(start.POOL_CHECKS)
CLAIM_CHECKS: Final = _unchanged(start.CLAIM_CHECKS)
# The checks that read the cluster run once, against the snapshot. A node that they block stays blocked.
SNAPSHOT_CHECKS: Final[tuple[start.NodeCheck | start.WorkloadCheck | start.CapacityCheck, ...]] = (
    *_unchanged(start.NODE_CHECKS),
    *_unchanged(start.WORKLOAD_CHECKS),
    *_unchanged(start.CAPACITY_CHECKS),
)
# A check that depends on other simulated rotations is replaced by a stand-in function, called a model.
WORKLOAD_MODELS: Final = _models(start.WORKLOAD_CHECKS)
CAPACITY_MODELS: Final = _models(start.CAPACITY_CHECKS)


def modelled_blocker(
    sync: SimulatedSync, node: SimulatedNode, models: Iterable[Model]
) -> StartBlocker | None:
    """Run the check functions in ``models``, and return the first reason not to rotate the node now.

    Return None if all checks pass.
    """
    for model in models:
        if (blocker := model(sync, node)) is not None:
            return blocker
    return None
