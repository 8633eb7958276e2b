"""The checks that decide whether a rotation may start, in one ordered list: :data:`START_CHECKS`.

**A due node is rotated unless something blocks it, and the first check that fails names the blocker.**
A blocker of the NodePool stops all its nodes. A blocker of one node lets the next node go first.

For example, a due node runs a Pod with ``do-not-disrupt``. By day, ``window_is_open`` fails for the whole
NodePool. At night, a check of the node's Pods fails, ``status`` names that Pod, and the next node is rotated.

Each check returns a :class:`StartBlocker`, or None if the check passes. The checks run before a new rotation
and before a retry, and the forecast runs the same list. The checks for a rotation that has already started
are in :mod:`hooks.rotation.checks.may_write.pre_delete`.

To add a check, write a function and add an entry to the list. For example, add ``PoolCheck(my_check)`` if the
function examines the NodePool, or ``NodeCheck(my_check)`` if the function examines a Node.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from hooks.rotation.checks.may_start import (
    capacity_checks,
    long_queue,
    node_checks,
    pool_checks,
    retries,
    workload_checks,
)
from hooks.rotation.checks.may_start.candidate import Candidate, PoolSituation, Situation
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.nodes import Claim


@dataclass(frozen=True)
class _Check[Function]:
    run: Function


# A rotation that deletes the old node before a new node exists must pass these checks again immediately
# before the deletion.
@dataclass(frozen=True)
class PoolCheck(_Check[Callable[[PoolSituation], StartBlocker | None]]):
    """A check of the NodePool and its policy. If the check fails, the NodePool starts no rotation."""

    routine: bool = False
    """Whether a failure is a normal wait, or is reported elsewhere, so that ``status.heldBy`` omits it."""
    reopens: bool = False
    """Whether a failure stops all rotations for so long that no Node stays closed for ``spec.jobs``."""


class ClaimCheck(_Check[Callable[[Situation, Claim], StartBlocker | None]]):
    """A check of one NodeClaim that makes no API call. If the check fails, the NodeClaim is not rotated."""


# A failure is cached for a minute, so that the same Node is not read in every sync.
class NodeCheck(_Check[Callable[[Candidate], StartBlocker | None]]):
    """A check of one Node and its Pods. If the check fails, the next node is considered for rotation."""


# The result is never cached. These checks run in every sync, even if the Node's list of workloads comes
# from an earlier sync.
class WorkloadCheck(_Check[Callable[[Candidate], StartBlocker | None]]):
    """A check of whether the workloads on a Node may be disrupted now.

    If the check fails, the next node is considered for rotation.
    """


# These checks run only once the Node's workloads are free, so they do not see the disruption that another
# rotation causes. A failure is cached until the blocker's `until`.
class HealthCheck(_Check[Callable[[Candidate], StartBlocker | None]]):
    """A check of whether a drain would harm the Node's Pods.

    If the check fails, the next node is considered. The check runs again when the node has its last chance.
    """


# If such a check fails, no rotation starts and no other NodeClaim is tried. The exception is the reason
# `NoHeadroom` (the NodePool's limits would be exceeded). A few more NodeClaims are then tried, because a
# smaller node may fit.
class CapacityCheck(_Check[Callable[[Candidate], StartBlocker | None]]):
    """A check of whether the NodePool can use a new node now, for example within its ``spec.limits``."""


type StartCheck = PoolCheck | ClaimCheck | NodeCheck | WorkloadCheck | HealthCheck | CapacityCheck


# Keep the entries of one class together.
START_CHECKS: Final[tuple[StartCheck, ...]] = (
    PoolCheck(pool_checks.no_fatal_finding, routine=True, reopens=True),
    PoolCheck(pool_checks.server_not_suspended, reopens=True),
    PoolCheck(pool_checks.policy_not_suspended, reopens=True),
    PoolCheck(pool_checks.records_are_valid, reopens=True),
    PoolCheck(pool_checks.not_halted, reopens=True),
    PoolCheck(pool_checks.not_frozen, reopens=True),
    PoolCheck(pool_checks.not_on_hold, reopens=True),
    PoolCheck(pool_checks.window_is_open, routine=True),
    PoolCheck(pool_checks.not_excluded),
    PoolCheck(pool_checks.no_untracked_drain, routine=True),
    PoolCheck(pool_checks.cooldown_is_over, routine=True),
    PoolCheck(pool_checks.last_rotation_is_verified, routine=True),
    PoolCheck(pool_checks.no_canary_is_running, routine=True),
    PoolCheck(pool_checks.failure_pause_is_over, routine=True),
    PoolCheck(retries.returns_allow_rotations),
    PoolCheck(pool_checks.pool_is_ready),
    # The dry run is the last check of the NodePool, because it reports what would start otherwise.
    PoolCheck(pool_checks.not_a_dry_run, reopens=True),
    ClaimCheck(node_checks.not_in_another_lane),
    ClaimCheck(node_checks.claim_is_idle),
    ClaimCheck(node_checks.claim_is_ready),
    ClaimCheck(node_checks.claim_is_due),
    ClaimCheck(pool_checks.node_has_no_need_to_wait),
    ClaimCheck(retries.node_may_be_tried_again),
    ClaimCheck(node_checks.new_revision_has_soaked),
    ClaimCheck(node_checks.move_is_permitted),
    NodeCheck(node_checks.node_exists),
    NodeCheck(node_checks.not_opted_out),
    NodeCheck(node_checks.node_is_ready),
    NodeCheck(node_checks.not_a_successor),
    NodeCheck(node_checks.new_node_can_run_the_pods),
    NodeCheck(node_checks.primaries_can_fail_over),
    NodeCheck(node_checks.drain_can_end),
    NodeCheck(node_checks.no_drift_probe_is_running),
    WorkloadCheck(retries.workloads_may_be_tried_again),
    WorkloadCheck(workload_checks.workloads_not_reserved),
    WorkloadCheck(workload_checks.no_earlier_deadline_waits),
    WorkloadCheck(workload_checks.no_unscheduled_pods),
    WorkloadCheck(workload_checks.no_other_size_awaits_a_node),
    HealthCheck(long_queue.no_unscheduled_pods_in_long_queue),
    HealthCheck(node_checks.drain_harms_no_pod),
    CapacityCheck(capacity_checks.pool_can_surge),
    CapacityCheck(capacity_checks.no_rollback_in_progress),
    CapacityCheck(capacity_checks.last_replacement_is_ready),
    CapacityCheck(capacity_checks.limits_allow_a_new_node),
    CapacityCheck(capacity_checks.annotations_have_room),
    CapacityCheck(node_checks.moved_pods_are_healthy),
)
"""All checks that a rotation must pass before it starts. The first check that fails is reported."""


def _of_kind[Check](kind: type[Check]) -> tuple[Check, ...]:
    return tuple(check for check in START_CHECKS if isinstance(check, kind))


POOL_CHECKS: Final = _of_kind(PoolCheck)
CLAIM_CHECKS: Final = _of_kind(ClaimCheck)
NODE_CHECKS: Final = _of_kind(NodeCheck)
WORKLOAD_CHECKS: Final = _of_kind(WorkloadCheck)
HEALTH_CHECKS: Final = _of_kind(HealthCheck)
CAPACITY_CHECKS: Final = _of_kind(CapacityCheck)
CANDIDATE_CHECKS: Final = tuple(
    c for c in START_CHECKS if not isinstance(c, PoolCheck | ClaimCheck)
)


def first_blocker[Subject](
    subject: Subject, checks: Iterable[_Check[Callable[[Subject], StartBlocker | None]]]
) -> StartBlocker | None:
    """Return the first blocker of a NodePool or of a candidate node, or None if all ``checks`` pass."""
    for check in checks:
        if (blocker := check.run(subject)) is not None:
            return blocker
    return None


def claim_blocker(
    situation: Situation, claim: Claim, checks: Iterable[ClaimCheck] = CLAIM_CHECKS
) -> StartBlocker | None:
    """Return the first reason why the NodeClaim cannot be rotated now, or None if all ``checks`` pass."""
    for check in checks:
        if (blocker := check.run(situation, claim)) is not None:
            return blocker
    return None


def start_blocker(candidate: Candidate) -> StartBlocker | None:
    """Return the first reason why the candidate node's rotation cannot start, or None if it can start."""
    return (
        first_blocker(candidate.situation, POOL_CHECKS)
        or claim_blocker(candidate.situation, candidate.claim)
        or first_blocker(candidate, CANDIDATE_CHECKS)
    )
