"""The start checks: the one ordered list that decides whether a rotation may start.

A new rotation, the retry of a failed attempt and the forecast all run :data:`START_CHECKS`. To add a
rule, write a function that returns a :class:`StartBlocker` or None, and add the function to that list.
The class of an entry says what the check can read, and what happens when the check blocks.

These checks do not stop a surge that has started. The checks before the delete are in
:mod:`hooks.rotation.checks.pre_delete`.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from fractions import Fraction
from typing import Final, Generic, TypeAlias, TypeVar

from hooks import names
from hooks.lazy import lazy
from hooks.rotation.checks.drain_blockers import why_drain_cannot_finish
from hooks.rotation.checks.pods_ready import replacement_blocker, unscheduled_pod_blocker
from hooks.rotation.model.decision import POLL_DELAY
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.objects import (
    Claim,
    ClaimState,
    Malformed,
    Mode,
    Node,
    Observation,
    ParsedTime,
    Pod,
    Policy,
    Pool,
    StartBlocker,
)
from hooks.rotation.model.reader import Reader, pods_with_volumes
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.policy.due import active_exclusion, is_due
from hooks.rotation.policy.findings import fatal_findings
from hooks.rotation.policy.schedule import (
    Schedule,
    backoff,
    compute_schedule,
    failure_pause,
    is_overdue,
)
from hooks.rotation.policy.windows import next_opening, open_occurrence
from hooks.rotation.state.lanes import (
    belongs_to_other_lane,
    other_claims_awaiting_successor,
    other_rotating_claims,
)
from hooks.rotation.state.workloads import (
    WorkloadReservation,
    find_overlapping_reservation,
    find_pool_with_priority,
    other_pools,
    reservations_of,
    reservations_of_others,
    workloads_on,
)
from hooks.rotation.successor.nodepool_limits import (
    instance_capacity,
    limits_blocking_successor,
    with_minimum_cpus,
)
from hooks.rotation.successor.pod_requests import sum_resources
from hooks.rotation.successor.template_checks import find_template_problem, find_unlisted_device

# --- What the checks can read. ---


@dataclass(frozen=True)
class Situation:
    """A NodePool and its policy at one moment, as one lane sees them.

    ``still_drains`` names a NodeClaim that noderotation deleted and that Karpenter is still draining.
    """

    now: datetime
    pool: Pool
    policy: Policy
    suspended: bool
    still_drains: str | None

    @lazy
    def schedule(self) -> Schedule:
        """The timing figures that follow from the policy and the NodePool."""
        return compute_schedule(self.policy, self.pool, self.now)

    @lazy
    def claims_of_other_lanes(self) -> frozenset[str]:
        """The names of the NodeClaims that the NodePool's other lanes are rotating."""
        return other_rotating_claims(self.pool)


class Reservations:
    """The workloads that other rotations have reserved, computed once for all candidates of a sync."""

    def __init__(self, obs: Observation, reader: Reader) -> None:
        self._obs = obs
        self.reader = reader

    @lazy
    def in_pool(self) -> tuple[WorkloadReservation, ...]:
        """The reservations of the NodePool's other lanes."""
        obs = self._obs
        return reservations_of(self.reader, obs.pool.siblings, obs.policies, obs.now)

    @lazy
    def in_cluster(self) -> tuple[WorkloadReservation, ...]:
        """The reservations of all other lanes and NodePools. Computing them lists the NodePools."""
        obs = self._obs
        return reservations_of_others(self.reader, obs.pool, obs.policies, obs.now)


@dataclass(frozen=True)
class Candidate:
    """A NodeClaim that might be rotated in ``mode``, with access to its Node, its Pods and the cluster.

    ``known_workloads`` are the Node's workloads if the caller has read them already.
    """

    obs: Observation
    situation: Situation
    reader: Reader
    reservations: Reservations
    claim: Claim
    mode: Mode
    known_workloads: frozenset[str] | None = None

    @lazy
    def found_node(self) -> Node | None:
        """The NodeClaim's Node as the API server has it now, or None if the Node does not exist."""
        return self.reader.node(self.claim.node_name)

    @property
    def node(self) -> Node:
        """The NodeClaim's Node, for the checks that follow :func:`node_exists`."""
        return self.found_node or Node(self.claim.node_name)

    @lazy
    def pods(self) -> tuple[Pod, ...]:
        """The Pods on the Node, with their volumes."""
        return pods_with_volumes(self.reader, self.claim.node_name)

    @lazy
    def workloads(self) -> frozenset[str]:
        """The hashes of the workloads that lose a Pod when the Node is drained."""
        if self.known_workloads is not None:
            return self.known_workloads
        return workloads_on(self.reader, self.claim.node_name)


# --- The kinds of checks. ---

_Function = TypeVar("_Function")


@dataclass(frozen=True)
class _Check(Generic[_Function]):
    run: _Function


class PoolCheck(_Check[Callable[[Situation], StartBlocker | None]]):
    """A check of the NodePool and its policy. If the check blocks, nothing starts in the lane.

    A rotation without a successor must pass these checks again immediately before its delete.
    """


class ClaimCheck(_Check[Callable[[Situation, Claim], StartBlocker | None]]):
    """A check of one NodeClaim that makes no API call. If the check blocks, the NodeClaim is skipped."""


class NodeCheck(_Check[Callable[[Candidate], StartBlocker | None]]):
    """A check that reads the Node and its Pods. If the check blocks, the next NodeClaim is tried.

    The selection remembers a blocked Node for a minute, so that a steady state causes few reads.
    """


class WorkloadCheck(_Check[Callable[[Candidate], StartBlocker | None]]):
    """A check of the Node's workloads against the cluster. If it blocks, the next NodeClaim is tried.

    These checks run in every sync, also for a Node whose workloads are remembered from an earlier sync.
    """


class CapacityCheck(_Check[Callable[[Candidate], StartBlocker | None]]):
    """A check of the NodeClaim that was selected. If the check blocks, the lane waits.

    Only after ``NoHeadroom`` are a few later NodeClaims tried, because a smaller node may fit.
    """


StartCheck: TypeAlias = PoolCheck | ClaimCheck | NodeCheck | WorkloadCheck | CapacityCheck


# --- Checks of the NodePool. ---


def no_fatal_finding(situation: Situation) -> StartBlocker | None:
    """Block while the policy cannot work for this NodePool."""
    fatal = fatal_findings(situation.policy, situation.pool, situation.schedule)
    if not fatal:
        return None
    detail = "; ".join(f"{finding.code}: {finding.message}" for finding in fatal)
    return StartBlocker(Reason.FATAL_FINDING, detail=detail)


def not_suspended(situation: Situation) -> StartBlocker | None:
    """Block while the hook server or the policy is suspended."""
    if situation.suspended:
        return StartBlocker(Reason.SUSPENDED, detail="NODEROTATION_SUSPEND is set")
    if situation.policy.suspend:
        return StartBlocker(Reason.SUSPENDED, detail=f"policy {situation.policy.name} is suspended")
    return None


def not_frozen(situation: Situation) -> StartBlocker | None:
    """Block while the NodePool's ``freeze`` annotation is in the future, or is invalid."""
    freeze = situation.pool.freeze
    if isinstance(freeze, Malformed):
        return StartBlocker(Reason.MALFORMED_STATE, detail=f"freeze is unreadable: {freeze.text!r}")
    if freeze is not None and situation.now < freeze:
        return StartBlocker(Reason.FROZEN, freeze)
    return None


def window_is_open(situation: Situation) -> StartBlocker | None:
    """Block outside the policy's maintenance windows."""
    windows, now = situation.policy.windows, situation.now
    if open_occurrence(windows, now) is not None:
        return None
    return StartBlocker(Reason.OUTSIDE_WINDOW, next_opening(windows, now))


def not_excluded(situation: Situation) -> StartBlocker | None:
    """Block during one of the policy's exclusions."""
    exclusion = active_exclusion(situation.policy, situation.now)
    if exclusion is None:
        return None
    return StartBlocker(Reason.EXCLUDED, exclusion.end, exclusion.reason)


def no_untracked_drain(situation: Situation) -> StartBlocker | None:
    """Block while Karpenter drains a NodeClaim that noderotation deleted and that no lane tracks."""
    if situation.still_drains is None:
        return None
    return StartBlocker(Reason.DRAINING, detail=f"{situation.still_drains} still drains")


def cooldown_is_over(situation: Situation) -> StartBlocker | None:
    """Block for ``cooldownAfter`` after the lane's last successful rotation."""
    last, pause = situation.pool.last_rotation_at, situation.policy.cooldown_after
    return _paused(last, pause, situation.now, Reason.COOLING_DOWN, "last-rotation-at")


def failure_pause_is_over(situation: Situation) -> StartBlocker | None:
    """Block for ``failurePause`` after the NodePool's last failed attempt."""
    last, pause = situation.pool.last_failure_at, failure_pause(situation.policy)
    return _paused(last, pause, situation.now, Reason.FAILURE_PAUSE, "last-failure-at")


def _paused(
    since: ParsedTime, pause: timedelta, now: datetime, reason: Reason, key: str
) -> StartBlocker | None:
    if since is None:
        return None
    if isinstance(since, Malformed):
        return StartBlocker(Reason.MALFORMED_STATE, detail=f"{key} is unreadable: {since.text!r}")
    return StartBlocker(reason, add_clamped(since, pause)) if now - since < pause else None


def pool_is_ready(situation: Situation) -> StartBlocker | None:
    """Block while Karpenter cannot provision a successor or a replacement in the NodePool."""
    problem = provisioning_problem(situation.pool, recreate=situation.policy.recreate)
    return None if problem is None else StartBlocker(Reason.NODE_POOL_NOT_READY, detail=problem)


def provisioning_problem(pool: Pool, *, recreate: bool) -> str | None:
    """Return why the NodePool is unlikely to get a new node, or None.

    Nodes that fail to register matter only under Recreate. A surge may still try, because it risks no Pod.
    """
    return pool.not_ready or (pool.not_registering if recreate else None)


def not_a_dry_run(situation: Situation) -> StartBlocker | None:
    """Block while the policy is a dry run."""
    if not situation.policy.dry_run:
        return None
    return StartBlocker(Reason.DRY_RUN, detail=f"policy {situation.policy.name} is a dry run")


# --- Checks of a NodeClaim. ---

_SKIP: Final = {why: StartBlocker(Reason.NO_CANDIDATE, skip=why) for why in SkipReason}
"""Blockers that only appear as counts in the log. They are built once, because a NodePool can be large."""


def not_in_another_lane(situation: Situation, claim: Claim) -> StartBlocker | None:
    """Skip a NodeClaim that another lane is rotating."""
    return _SKIP[SkipReason.IN_FLIGHT] if claim.name in situation.claims_of_other_lanes else None


def claim_is_idle(_: Situation, claim: Claim) -> StartBlocker | None:
    """Skip a NodeClaim that is being deleted or rotated, or whose ``state`` annotation is invalid."""
    state = claim.state
    if claim.deleting or state is ClaimState.EXPIRED:
        return _SKIP[SkipReason.DELETING]
    if state is None or state is ClaimState.FAILED:
        return None
    return _SKIP[SkipReason.UNREADABLE if isinstance(state, Malformed) else SkipReason.IN_FLIGHT]


def claim_is_ready(_: Situation, claim: Claim) -> StartBlocker | None:
    """Skip a NodeClaim that has no Node or is not Ready."""
    if not claim.node_name:
        return _SKIP[SkipReason.NO_NODE]
    return None if claim.ready else _SKIP[SkipReason.NOT_READY]


def claim_is_due(situation: Situation, claim: Claim) -> StartBlocker | None:
    """Skip a NodeClaim that is not yet due for rotation."""
    due = is_due(situation.policy, situation.pool, claim, situation.schedule, situation.now)
    return None if due else _SKIP[SkipReason.TOO_YOUNG]


def backoff_is_over(situation: Situation, claim: Claim) -> StartBlocker | None:
    """Skip a NodeClaim until the backoff after its failed attempt is over.

    An invalid ``failed-at`` annotation blocks the NodeClaim until the user fixes the annotation.
    """
    if claim.state is not ClaimState.FAILED or claim.failed_at is None:
        return None
    if isinstance(claim.failed_at, Malformed):
        return StartBlocker(Reason.BACKING_OFF, skip=SkipReason.IN_BACKOFF)
    until = add_clamped(claim.failed_at, backoff(situation.policy, claim.retry_count))
    if situation.now >= until:
        return None
    return StartBlocker(Reason.BACKING_OFF, until, skip=SkipReason.IN_BACKOFF)


# --- Checks of the Node and its Pods. ---


def node_exists(candidate: Candidate) -> StartBlocker | None:
    """Skip a NodeClaim whose Node is gone or is being deleted."""
    if candidate.found_node is None:
        return _SKIP[SkipReason.NO_NODE]
    return _SKIP[SkipReason.DELETING] if candidate.node.deleting else None


def not_opted_out(candidate: Candidate) -> StartBlocker | None:
    """Skip a Node on which the user has set ``karpenter.sh/do-not-disrupt``."""
    return _SKIP[SkipReason.OPTED_OUT] if candidate.node.opted_out else None


def node_is_ready(candidate: Candidate) -> StartBlocker | None:
    """Skip a Node that Karpenter is disrupting, or that is not Ready."""
    if any(taint.key == names.DISRUPTED_TAINT for taint in candidate.node.taints):
        return _SKIP[SkipReason.DISRUPTED]
    return None if candidate.node.ready else _SKIP[SkipReason.NOT_READY]


def not_a_successor(candidate: Candidate) -> StartBlocker | None:
    """Skip a Node that another lane uses, usually as its successor."""
    return (
        _SKIP[SkipReason.IN_FLIGHT]
        if belongs_to_other_lane(candidate.obs.pool, candidate.node)
        else None
    )


def new_node_can_run_the_pods(candidate: Candidate) -> StartBlocker | None:
    """Skip a Node whose Pods could not run on any node that the NodePool provisions today."""
    pool, claim, mode = candidate.obs.pool, candidate.claim, candidate.mode
    reader = candidate.reader
    problem = find_template_problem(pool, candidate.node, candidate.pods, mode, reader.daemon_sets)
    if problem is None and mode is Mode.FALLBACK:
        # Unlike under Recreate, this does not block the whole NodePool: the later nodes may surge.
        problem = pool.not_registering
    if problem is None and mode is not Mode.SURGE and not pool.static:
        problem = find_unlisted_device(candidate.pods, lambda: reader.claim(claim.name) or claim)
    if problem is None:
        return None
    return StartBlocker(Reason.NO_SUCCESSOR_POSSIBLE, detail=problem, skip=SkipReason.NO_SUCCESSOR)


def drain_can_end(candidate: Candidate) -> StartBlocker | None:
    """Skip a Node with a Pod that Karpenter could never evict."""
    surge = candidate.mode is Mode.SURGE
    problem = why_drain_cannot_finish(candidate.reader, candidate.claim, before_cordon=surge)
    if problem is None:
        return None
    return StartBlocker(Reason.DRAIN_CANNOT_END, detail=problem, skip=SkipReason.ENDLESS_DRAIN)


# --- Checks of the Node's workloads. ---


def workloads_not_reserved(candidate: Candidate) -> StartBlocker | None:
    """Skip a Node that shares a workload with a rotation that is in flight or cooling down."""
    wanted, reservations = candidate.workloads, candidate.reservations
    if not wanted:
        return None
    other = find_overlapping_reservation(
        reservations.in_pool, wanted
    ) or find_overlapping_reservation(reservations.in_cluster, wanted)
    if other is None:
        return None
    return StartBlocker(
        Reason.WORKLOAD_BUSY, other.until or candidate.obs.now + POLL_DELAY, other.message
    )


def no_earlier_deadline_waits(candidate: Candidate) -> StartBlocker | None:
    """Skip a Node that shares a workload with a more urgent node of another NodePool."""
    obs, wanted = candidate.obs, candidate.workloads
    others = other_pools(candidate.reader, obs.pool) if wanted else ()
    ahead = find_pool_with_priority(others, candidate.claim, wanted, obs.now)
    if ahead is None:
        return None
    detail = f"it shares a workload with a node of NodePool {ahead.name} whose deadline is earlier"
    return StartBlocker(Reason.WORKLOAD_BUSY, obs.now + POLL_DELAY, detail)


def no_unscheduled_pods(candidate: Candidate) -> StartBlocker | None:
    """Under Recreate, skip a Node while one of its workloads has a Pod without a node."""
    situation = candidate.situation
    blocker = unscheduled_pod_blocker(
        situation.policy, candidate.reader, candidate.workloads, situation.now
    )
    return None if blocker is None else replace(blocker, skip=SkipReason.WORKLOAD_BUSY)


# --- Checks of the capacity for the new node. ---


def pool_can_surge(candidate: Candidate) -> StartBlocker | None:
    """Block a surge in a static NodePool, where a placeholder Pod cannot make Karpenter add a node."""
    if candidate.mode is not Mode.SURGE or not candidate.obs.pool.static:
        return None
    detail = "spec.replicas is set: only a fallback, or strategy Recreate, may rotate it"
    return StartBlocker(Reason.STATIC_NODE_POOL, detail=detail)


def no_rollback_in_progress(candidate: Candidate) -> StartBlocker | None:
    """Block a surge while another lane rolls back, so that the rollback can identify its unused node."""
    others = other_claims_awaiting_successor(candidate.obs) if candidate.mode is Mode.SURGE else ()
    policy, now = candidate.situation.policy, candidate.obs.now
    if not any(is_overdue(policy, other.started_at, now) for other in others):
        return None
    return StartBlocker(Reason.OTHER_SURGES_FIRST, detail="a surge is being rolled back")


def last_replacement_is_ready(candidate: Candidate) -> StartBlocker | None:
    """Block a rotation without a successor until the previous node and its Pods have been replaced."""
    if candidate.mode is Mode.SURGE:
        return None
    return replacement_blocker(candidate.obs, candidate.situation.policy, candidate.reader)


def limits_allow_a_new_node(candidate: Candidate) -> StartBlocker | None:
    """Block while the NodePool's ``spec.limits`` do not allow the new node.

    A fallback is never blocked, because its node is about to expire anyway.
    """
    obs, reader, claim = candidate.obs, candidate.reader, candidate.claim
    if candidate.mode is Mode.FALLBACK:
        return None
    surge = candidate.mode is Mode.SURGE
    expected = _with_pending_successors(obs, reader) if surge else obs
    exceeded = limits_blocking_successor(expected, reader, claim, in_its_place=not surge)
    if not exceeded:
        return None
    if surge and candidate.situation.claims_of_other_lanes:
        return StartBlocker(Reason.OTHER_SURGES_FIRST, detail="they need what spec.limits has left")
    detail = "spec.limits has no room for: " + ", ".join(exceeded)
    return StartBlocker(Reason.NO_HEADROOM, detail=detail)


def _with_pending_successors(obs: Observation, reader: Reader) -> Observation:
    """Return the observation as it will be when the other lanes have their successors."""
    pool = obs.pool
    claims = (
        reader.claim(claim.name) for claim in other_claims_awaiting_successor(obs) if pool.limits
    )
    successors = (
        {**with_minimum_cpus(pool, instance_capacity(claim)), "nodes": Fraction(1)}
        for claim in claims
        if claim is not None
    )
    return replace(obs, pool=replace(pool, used=sum_resources((pool.used, *successors))))


# --- The list. ---

START_CHECKS: Final[tuple[StartCheck, ...]] = (
    PoolCheck(no_fatal_finding),
    PoolCheck(not_suspended),
    PoolCheck(not_frozen),
    PoolCheck(window_is_open),
    PoolCheck(not_excluded),
    PoolCheck(no_untracked_drain),
    PoolCheck(cooldown_is_over),
    PoolCheck(failure_pause_is_over),
    PoolCheck(pool_is_ready),
    # The dry run is the last check of the NodePool, because it reports what would start otherwise.
    PoolCheck(not_a_dry_run),
    ClaimCheck(not_in_another_lane),
    ClaimCheck(claim_is_idle),
    ClaimCheck(claim_is_ready),
    ClaimCheck(claim_is_due),
    ClaimCheck(backoff_is_over),
    NodeCheck(node_exists),
    NodeCheck(not_opted_out),
    NodeCheck(node_is_ready),
    NodeCheck(not_a_successor),
    NodeCheck(new_node_can_run_the_pods),
    NodeCheck(drain_can_end),
    WorkloadCheck(workloads_not_reserved),
    WorkloadCheck(no_earlier_deadline_waits),
    WorkloadCheck(no_unscheduled_pods),
    CapacityCheck(pool_can_surge),
    CapacityCheck(no_rollback_in_progress),
    CapacityCheck(last_replacement_is_ready),
    CapacityCheck(limits_allow_a_new_node),
)
"""All checks that a rotation must pass before it starts. The first check that blocks is reported.

Keep the entries of one class together. Add each new entry to :mod:`forecast.model.start_checks` too.
"""

POOL_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, PoolCheck))
CLAIM_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, ClaimCheck))
NODE_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, NodeCheck))
WORKLOAD_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, WorkloadCheck))
CAPACITY_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, CapacityCheck))


def pool_blocker(
    situation: Situation, checks: Iterable[PoolCheck] = POOL_CHECKS
) -> StartBlocker | None:
    """Run the checks of the NodePool, and return the first blocker, or None if all checks pass."""
    for check in checks:
        if (blocker := check.run(situation)) is not None:
            return blocker
    return None


def claim_blocker(
    situation: Situation, claim: Claim, checks: Iterable[ClaimCheck] = CLAIM_CHECKS
) -> StartBlocker | None:
    """Run the checks of one NodeClaim, and return the first blocker, or None if all checks pass."""
    for check in checks:
        if (blocker := check.run(situation, claim)) is not None:
            return blocker
    return None


def candidate_blocker(
    candidate: Candidate, checks: Iterable[NodeCheck | WorkloadCheck | CapacityCheck]
) -> StartBlocker | None:
    """Run checks that read the cluster, and return the first blocker, or None if all checks pass."""
    for check in checks:
        if (blocker := check.run(candidate)) is not None:
            return blocker
    return None


def start_blocker(candidate: Candidate) -> StartBlocker | None:
    """Run all start checks for one NodeClaim, and return the first blocker, or None if it may start."""
    return (
        pool_blocker(candidate.situation)
        or claim_blocker(candidate.situation, candidate.claim)
        or candidate_blocker(candidate, (*NODE_CHECKS, *WORKLOAD_CHECKS, *CAPACITY_CHECKS))
    )


def still_draining(claims: tuple[Claim, ...], tracked: Container[str] = ()) -> str | None:
    """Return the name of a NodeClaim that noderotation deleted and that still exists, or None.

    NodeClaims whose names are in ``tracked`` are ignored, because other lanes wait for them.
    """
    for claim in claims:
        if claim.deleting and claim.state is ClaimState.DRAINING and claim.name not in tracked:
            return claim.name
    return None
