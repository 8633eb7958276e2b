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
from hooks.rotation.checks.hazards import blocking_hazard
from hooks.rotation.checks.long_queue import no_unscheduled_pods_in_long_queue
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Mode, Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.chances import chances_between
from hooks.rotation.policy.due import mode_for
from hooks.rotation.policy.schedule import (
    DEFAULT_PROVISIONING_ESTIMATE,
    max_pre_pull_time,
    max_rotation_time,
)
from hooks.rotation.policy.windows import HORIZON
from hooks.rotation.successor.nodepool_limits import exceeded_limits
from hooks.rotation.successor.pod_requests import sum_resources
from hooks.rotation.successor.size_class import may_take_each_others_node


@dataclass(frozen=True, slots=True)
class SimulatedSync:
    """The facts that decide whether a simulated NodePool may start a rotation at the time ``now``.

    Examples are the NodePool's RotationPolicy and the rotations that are already running.
    """

    now: datetime
    pool: Pool
    policy: Policy
    lanes: SimulatedLanes
    lane: int
    """The number of the lane in which the rotation would run."""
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

    # The real check cannot see simulated rotations. A check of a NodeClaim or of a Node cannot be
    # replaced.
    model: Model


@dataclass(frozen=True, slots=True)
class Ignored:
    """Marks a check that the controller runs before it starts a rotation, but that the forecast skips.

    ``why`` gives the reason, such as "the forecast assumes that every Pod finds a node".
    """

    why: str


OTHER_SIZE_FIRST: Final = (
    "This rotation cannot start while another rotation is waiting for a replacement node of a "
    "different size."
)
AFTER_EXPIRY: Final = "The Pods of an expired node are still waiting for a new node."
_WORKLOAD_BUSY: Final = StartBlocker(Reason.WORKLOAD_BUSY)


def _last_rotation_is_verified(sync: SimulatedSync, _: SimulatedNode) -> StartBlocker | None:
    until = sync.lanes.verified_at.get(sync.lane, sync.now)
    return StartBlocker(Reason.AWAITING_REPLACEMENT, until) if sync.now < until else None


def _no_canary_is_running(sync: SimulatedSync, _: SimulatedNode) -> StartBlocker | None:
    if any(other.attempts[-1].canary for other in sync.lanes.in_progress):
        return StartBlocker(Reason.AWAITING_CANARY)
    until = sync.lanes.canary_verified_at or sync.now
    return StartBlocker(Reason.AWAITING_CANARY, until) if sync.now < until else None


def _workloads_not_reserved(sync: SimulatedSync, node: SimulatedNode) -> StartBlocker | None:
    return None if sync.reserved.isdisjoint(node.load.workloads) else _WORKLOAD_BUSY


def has_priority(node: SimulatedNode, other: SimulatedNode) -> bool:
    """Return whether ``node`` expires before ``other``, and both run Pods of the same workload."""
    earlier = node.deadline and (other.deadline is None or node.deadline < other.deadline)
    return bool(earlier) and not node.load.workloads.isdisjoint(other.load.workloads)


def _no_earlier_deadline_waits(sync: SimulatedSync, node: SimulatedNode) -> StartBlocker | None:
    for other in sync.waiting_elsewhere:
        if has_priority(other, node):
            return _WORKLOAD_BUSY
    return None


def _no_other_size_awaits_a_node(sync: SimulatedSync, node: SimulatedNode) -> StartBlocker | None:
    policy, now = sync.policy, sync.now
    usual = policy.provisioning_estimate or DEFAULT_PROVISIONING_ESTIMATE
    surges = (
        other.attempts[-1]
        for other in sync.lanes.in_progress
        if may_take_each_others_node(other.load.size_class, node.load.size_class)
    )
    ends = (
        min(filter(None, (each.deleted or each.end, add_clamped(each.start, usual + TICK))))
        for each in surges
    )
    until = max(ends, default=now)
    if until <= now or sync.mode(node) is not Mode.SURGE:
        return None
    # A node in its last window does not wait.
    expiry, longest = node.deadline, max_rotation_time(policy, node.claim.termination_grace_period)
    near = expiry is not None and expiry - now < HORIZON
    if expiry and near and chances_between(policy, now, expiry - longest, longest) <= 1:
        return None
    return StartBlocker(Reason.OTHER_SURGES_FIRST, until, OTHER_SIZE_FIRST)


def _drain_harms_no_pod(sync: SimulatedSync, node: SimulatedNode) -> StartBlocker | None:
    # The last chance depends on the whole queue, so the caller decides which skipped node is rotated anyway.
    hazards = node.load.hazards_at(sync.now)
    if not hazards:
        until = sync.lanes.degraded_until(node.load.workloads, sync.now)
        return (
            None if until is None else StartBlocker(Reason.WORKLOAD_DEGRADED, until, AFTER_EXPIRY)
        )
    hazard = blocking_hazard(hazards, sync.policy.safety, last_chance=False)
    ends = (each.until for each in node.load.hazards if each.until and each.until > sync.now)
    return None if hazard is None else StartBlocker(hazard.reason, min(ends, default=None))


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
        detail = f"A new node would exceed the NodePool's limit for {', '.join(node.load.exceeded_limits)}."
        return StartBlocker(Reason.NO_HEADROOM, until, detail)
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
    longest = max_rotation_time(policy, node.claim.termination_grace_period)
    return add_clamped(node.deadline, TICK - longest + max_pre_pull_time(policy))


_UNCHANGED: Final = Unchanged()
TREATMENTS: Final[Mapping[object, Unchanged | Modelled | Ignored]] = {
    start.no_fatal_finding: _UNCHANGED,
    start.not_suspended: _UNCHANGED,
    start.records_are_valid: _UNCHANGED,
    start.not_halted: _UNCHANGED,
    start.not_frozen: _UNCHANGED,
    start.window_is_open: _UNCHANGED,
    start.not_excluded: _UNCHANGED,
    start.no_untracked_drain: Ignored("the forecast counts every drain in progress as a rotation"),
    start.cooldown_is_over: _UNCHANGED,
    start.last_rotation_is_verified: Modelled(_last_rotation_is_verified),
    start.no_canary_is_running: Modelled(_no_canary_is_running),
    start.failure_pause_is_over: _UNCHANGED,
    start.pool_is_ready: _UNCHANGED,
    start.not_a_dry_run: _UNCHANGED,
    start.not_in_another_lane: Ignored(
        "the forecast removes a node from the queue when its rotation starts"
    ),
    start.claim_is_idle: _UNCHANGED,
    start.claim_is_ready: _UNCHANGED,
    start.claim_is_due: _UNCHANGED,
    start.backoff_is_over: _UNCHANGED,
    start.node_exists: _UNCHANGED,
    start.not_opted_out: _UNCHANGED,
    start.node_is_ready: _UNCHANGED,
    start.not_a_successor: Ignored(
        "a node counts as a successor only while the old node's rotation is in progress"
    ),
    start.new_node_can_run_the_pods: _UNCHANGED,
    start.drain_can_end: _UNCHANGED,
    start.no_drift_probe_is_running: Ignored("the forecast assumes that new nodes do not drift"),
    start.workloads_not_reserved: Modelled(_workloads_not_reserved),
    start.no_earlier_deadline_waits: Modelled(_no_earlier_deadline_waits),
    start.no_unscheduled_pods: Ignored("the forecast assumes that every Pod finds a node"),
    start.no_other_size_awaits_a_node: Modelled(_no_other_size_awaits_a_node),
    no_unscheduled_pods_in_long_queue: Ignored("the forecast assumes that every Pod finds a node"),
    start.drain_harms_no_pod: Modelled(_drain_harms_no_pod),
    start.pool_can_surge: Modelled(_pool_can_surge),
    start.no_rollback_in_progress: Ignored("a simulated rollback takes no time"),
    start.last_replacement_is_ready: Modelled(_last_replacement_is_ready),
    start.limits_allow_a_new_node: Modelled(_limits_allow_a_new_node),
    start.annotations_have_room: Ignored("a simulated rotation writes no annotations"),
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
EARLY_CLAIM_CHECKS: Final = tuple(c for c in CLAIM_CHECKS if c.run is not start.claim_is_due)
"""The checks of a NodeClaim that :mod:`forecast.model.ahead` has made due."""
# The checks that read the cluster run once, against the snapshot. A node that they block stays blocked.
_CandidateCheck: TypeAlias = (
    start.NodeCheck | start.WorkloadCheck | start.HealthCheck | start.CapacityCheck
)
SNAPSHOT_CHECKS: Final[tuple[_CandidateCheck, ...]] = (
    *_unchanged(start.NODE_CHECKS),
    *_unchanged(start.WORKLOAD_CHECKS),
    *_unchanged(start.HEALTH_CHECKS),
    *_unchanged(start.CAPACITY_CHECKS),
)
# A check that depends on other simulated rotations is replaced by a stand-in function, called a model.
POOL_MODELS: Final = _models(start.POOL_CHECKS)
WORKLOAD_MODELS: Final = _models(start.WORKLOAD_CHECKS)
HEALTH_MODELS: Final = _models(start.HEALTH_CHECKS)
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
