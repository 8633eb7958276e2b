"""The checks that decide whether a rotation may start, in one ordered list: :data:`START_CHECKS`.

Each check returns a blocker (a :class:`StartBlocker`, the reason not to start), or None if the check passes.
The checks run before a new rotation and before a retry. The command-line tool also uses them to predict
rotations. The checks for a rotation that has already started are in :mod:`hooks.rotation.checks.pre_delete`.

To add a check, write a function and add an entry to the list. For example, add ``PoolCheck(my_check)`` if the
function examines the NodePool, or ``NodeCheck(my_check)`` if the function examines a Node.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from fractions import Fraction
from typing import Final, Generic, TypeAlias, TypeVar

from hooks import names
from hooks.rotation.checks.canary import canary_message, running_canary
from hooks.rotation.checks.candidate import Candidate, Situation
from hooks.rotation.checks.drain_blockers import why_drain_cannot_finish
from hooks.rotation.checks.drift import drifted_early
from hooks.rotation.checks.hazards import blocking_hazard, find_hazards, job_hazards
from hooks.rotation.checks.long_queue import no_unscheduled_pods_in_long_queue
from hooks.rotation.checks.replacements import replacement_blocker, unscheduled_pod_blocker
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.decision import POLL_DELAY, SHORT_RESYNC_DELAY
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.nodepool import Mode, Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.parsed import Malformed, ParsedTime
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.policy.chances import chances_between
from hooks.rotation.policy.due import active_exclusion, is_due
from hooks.rotation.policy.findings import fatal_findings
from hooks.rotation.policy.schedule import (
    DEFAULT_PROVISIONING_ESTIMATE,
    backoff,
    deadline,
    failure_pause,
    is_overdue,
    max_rotation_time,
)
from hooks.rotation.policy.windows import HORIZON, next_opening, open_occurrence
from hooks.rotation.state.halt import describe_halt, halt_of
from hooks.rotation.state.lanes import (
    belongs_to_other_lane,
    lanes_of,
    other_claims_awaiting_successor,
)
from hooks.rotation.state.records import blocks_lane, to_annotation
from hooks.rotation.state.workloads import (
    find_overlapping_reservation,
    find_pool_with_priority,
    other_pools,
)
from hooks.rotation.successor.nodepool_limits import (
    instance_capacity,
    limits_blocking_successor,
    with_minimum_cpus,
)
from hooks.rotation.successor.pod_requests import sum_resources
from hooks.rotation.successor.size_class import may_take_each_others_node
from hooks.rotation.successor.template_checks import find_template_problem, find_unlisted_device

MAX_ANNOTATION_BYTES: Final = 192 * 1024
"""The size of a NodePool's annotations beyond which no further lane starts.

Kubernetes allows 256 KiB. The rest is left for Pods that arrive on a node after its rotation has started.
"""

STATIC_POOL_MESSAGE: Final = (
    "The NodePool has a fixed number of nodes (spec.replicas), so Karpenter cannot add a "
    "replacement node before the drain. To rotate its nodes, give the NodePool a separate "
    "RotationPolicy with strategy: Recreate"
)
"""The explanation of the reason ``StaticNodePool``."""


# --- The kinds of checks. ---

_Function = TypeVar("_Function")


@dataclass(frozen=True)
class _Check(Generic[_Function]):
    run: _Function


# A rotation that deletes the old node before a new node exists must pass these checks again immediately
# before the deletion.
class PoolCheck(_Check[Callable[[Situation], StartBlocker | None]]):
    """A check of the NodePool and its policy. If the check fails, the NodePool starts no rotation."""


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
    """A check of whether the NodePool can get a new node now, for example within its ``spec.limits``."""


StartCheck: TypeAlias = (
    PoolCheck | ClaimCheck | NodeCheck | WorkloadCheck | HealthCheck | CapacityCheck
)


# --- Checks of the NodePool. ---


def no_fatal_finding(situation: Situation) -> StartBlocker | None:
    """Return a blocker if a configuration error makes the policy unusable for this NodePool, else None."""
    fatal = fatal_findings(situation.policy, situation.pool, situation.schedule)
    if not fatal:
        return None
    detail = " ".join(
        f"{finding.message} This finding ({finding.code}) blocks all rotations."
        for finding in fatal
    )
    return StartBlocker(Reason.FATAL_FINDING, detail=detail)


def not_suspended(situation: Situation) -> StartBlocker | None:
    """Return a blocker if ``NODEROTATION_SUSPEND`` or the policy suspends rotations, else None."""
    if situation.suspended:
        return StartBlocker(
            Reason.SUSPENDED,
            detail="No rotation starts, because the environment variable NODEROTATION_SUSPEND "
            "is set on noderotation's Deployment",
        )
    if situation.policy.suspend:
        detail = f"RotationPolicy {situation.policy.name} is suspended"
        return StartBlocker(Reason.SUSPENDED, detail=detail)
    return None


def records_are_valid(situation: Situation) -> StartBlocker | None:
    """Return a blocker if an annotation that may record a halt or a verification is invalid, else None."""
    pool = situation.pool
    if not pool.invalid_records or not situation.policy.safety.enforce:
        return None
    detail = (
        f"The annotation {pool.invalid_records[0][0]} is invalid. Run `noderotation resume"
        f" {pool.name}` to remove it"
    )
    return StartBlocker(Reason.MALFORMED_STATE, detail=detail)


def not_halted(situation: Situation) -> StartBlocker | None:
    """Return a blocker while the NodePool is halted because rotations failed verification, else None."""
    failures = halt_of(situation.pool, situation.policy)
    if failures is None:
        return None
    return StartBlocker(Reason.HALTED, detail=describe_halt(situation.pool.name, failures))


def not_frozen(situation: Situation) -> StartBlocker | None:
    """Return a blocker while the NodePool's ``freeze`` annotation pauses rotations, else None."""
    # The user sets the annotation to the time at which the pause ends. An invalid value also blocks.
    freeze = situation.pool.freeze
    if isinstance(freeze, Malformed):
        return _invalid_time("freeze", freeze)
    if freeze is not None and situation.now < freeze:
        return StartBlocker(Reason.FROZEN, freeze)
    return None


def window_is_open(situation: Situation) -> StartBlocker | None:
    """Return a blocker if none of the policy's maintenance windows is open, else None."""
    windows, now = situation.policy.windows, situation.now
    if open_occurrence(windows, now) is not None:
        return None
    return StartBlocker(Reason.OUTSIDE_WINDOW, next_opening(windows, now))


def not_excluded(situation: Situation) -> StartBlocker | None:
    """Return a blocker during one of the policy's exclusions (periods without rotations), else None."""
    exclusion = active_exclusion(situation.policy, situation.now)
    if exclusion is None:
        return None
    return StartBlocker(Reason.EXCLUDED, exclusion.end, exclusion.reason)


def no_untracked_drain(situation: Situation) -> StartBlocker | None:
    """Return a blocker while the old node of a rotation that has ended is still draining, else None."""
    # `still_drains` leaves out a node whose rotation is still recorded on the NodePool as in progress.
    if situation.still_drains is None:
        return None
    detail = (
        "The next rotation waits, because Karpenter is still draining NodeClaim "
        f"{situation.still_drains}"
    )
    return StartBlocker(Reason.DRAINING, detail=detail)


def cooldown_is_over(situation: Situation) -> StartBlocker | None:
    """Return a blocker until ``cooldownAfter`` has passed since the last successful rotation, else None."""
    # Each lane (one of the NodePool's concurrent rotations) counts from its own last successful rotation.
    last, pause = situation.pool.last_rotation_at, situation.policy.cooldown_after
    return _paused(last, pause, situation.now, Reason.COOLING_DOWN, "last-rotation-at")


def last_rotation_is_verified(situation: Situation) -> StartBlocker | None:
    """Return a blocker until the workloads that the lane's last rotation moved have recovered, else None."""
    move = situation.pool.verifying
    if move is None or not blocks_lane(move, situation.policy):
        return None
    if move.recovered is not None:
        return StartBlocker(Reason.AWAITING_CANARY, detail=canary_message(move.claim))
    detail = (
        f"The next rotation waits until the workloads evicted from NodeClaim {move.claim} "
        "have recovered"
    )
    return StartBlocker(Reason.AWAITING_REPLACEMENT, detail=detail)


def no_canary_is_running(situation: Situation) -> StartBlocker | None:
    """Return a blocker while another lane rotates a node onto an unproven revision, else None."""
    # A rotation without a successor also runs this check before its delete. It does not wait for a canary
    # that started later, because the delete guard puts the two in order.
    pool = situation.pool
    started = pool.delete_decided and pool.anchor is not None
    canary = running_canary(pool) if situation.policy.safety.enforce and not started else None
    if canary is None:
        return None
    return StartBlocker(Reason.AWAITING_CANARY, detail=canary_message(canary))


def failure_pause_is_over(situation: Situation) -> StartBlocker | None:
    """Return a blocker until ``failurePause`` has passed since the NodePool's last failure, else None."""
    last, pause = situation.pool.last_failure_at, failure_pause(situation.policy)
    return _paused(last, pause, situation.now, Reason.FAILURE_PAUSE, "last-failure-at")


def _paused(
    since: ParsedTime, pause: timedelta, now: datetime, reason: Reason, key: str
) -> StartBlocker | None:
    if since is None:
        return None
    if isinstance(since, Malformed):
        return _invalid_time(key, since)
    return StartBlocker(reason, add_clamped(since, pause)) if now - since < pause else None


def _invalid_time(key: str, value: Malformed) -> StartBlocker:
    detail = (
        f"The NodePool's noderotation.io/{key} annotation has the invalid value {value.text!r}."
        " Set an RFC 3339 time, or remove the annotation"
    )
    return StartBlocker(Reason.MALFORMED_STATE, detail=detail)


def pool_is_ready(situation: Situation) -> StartBlocker | None:
    """Return a blocker if Karpenter cannot add a node, such as when the NodePool is not Ready, else None."""
    problem = provisioning_problem(situation.pool, recreate=situation.policy.recreate)
    return None if problem is None else StartBlocker(Reason.NODE_POOL_NOT_READY, detail=problem)


def provisioning_problem(pool: Pool, *, recreate: bool) -> str | None:
    """Return a message if the NodePool's status shows that Karpenter cannot add a node, else None.

    A NodePool that is not Ready always gets a message. Nodes that fail to register count only if
    ``recreate`` is True, which means that the policy deletes the old node first.
    """
    # Nodes that fail to register are a problem only with Recreate. A rotation that waits for the new node
    # first may still try, because no Pod is evicted if the node never registers.
    return pool.not_ready or (pool.not_registering if recreate else None)


def not_a_dry_run(situation: Situation) -> StartBlocker | None:
    """Return a blocker if the policy is a dry run, else None."""
    if not situation.policy.dry_run:
        return None
    detail = f"RotationPolicy {situation.policy.name} has spec.dryRun set"
    return StartBlocker(Reason.DRY_RUN, detail=detail)


# --- Checks of a NodeClaim. ---

# These blockers are built once, because a NodePool can be large.
_SKIP: Final = {why: StartBlocker(Reason.NO_CANDIDATE, skip=why) for why in SkipReason}
"""One shared result for each reason to skip a NodeClaim. The log only shows a count for each reason."""


def not_in_another_lane(situation: Situation, claim: Claim) -> StartBlocker | None:
    """Return a blocker if another rotation in the NodePool is already replacing ``claim``, else None."""
    return _SKIP[SkipReason.IN_FLIGHT] if claim.name in situation.claims_of_other_lanes else None


def claim_is_idle(_: Situation, claim: Claim) -> StartBlocker | None:
    """Return a blocker if the NodeClaim is already being deleted or rotated, else None."""
    state = claim.state
    if claim.deleting or state is ClaimState.EXPIRED:
        return _SKIP[SkipReason.DELETING]
    if state is None or state is ClaimState.FAILED:
        return None
    # An invalid `state` annotation also blocks.
    return _SKIP[SkipReason.UNREADABLE if isinstance(state, Malformed) else SkipReason.IN_FLIGHT]


def claim_is_ready(_: Situation, claim: Claim) -> StartBlocker | None:
    """Return a blocker if the NodeClaim has no Node or is not Ready, else None."""
    if not claim.node_name:
        return _SKIP[SkipReason.NO_NODE]
    return None if claim.ready else _SKIP[SkipReason.NOT_READY]


def claim_is_due(situation: Situation, claim: Claim) -> StartBlocker | None:
    """Return a blocker if the NodeClaim does not need to be rotated yet, else None."""
    # A NodeClaim usually needs rotating because of its age. `is_due` lists the other causes.
    due = is_due(situation.policy, situation.pool, claim, situation.schedule, situation.now) or (
        situation.policy.rotate_ahead and situation.is_due_early(claim)
    )
    return None if due else _SKIP[SkipReason.TOO_YOUNG]


def backoff_is_over(situation: Situation, claim: Claim) -> StartBlocker | None:
    """Return a blocker if the NodeClaim's last rotation attempt failed too recently to retry, else None."""
    if claim.state is not ClaimState.FAILED or claim.failed_at is None:
        return None
    # An invalid `failed-at` annotation blocks the NodeClaim until the user fixes the annotation.
    if isinstance(claim.failed_at, Malformed):
        return StartBlocker(Reason.BACKING_OFF, skip=SkipReason.IN_BACKOFF)
    until = add_clamped(claim.failed_at, backoff(situation.policy, claim.retry_count))
    if situation.now >= until:
        return None
    return StartBlocker(Reason.BACKING_OFF, until, skip=SkipReason.IN_BACKOFF)


# --- Checks of the Node and its Pods. ---


def node_exists(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the NodeClaim's Node is gone or is being deleted, else None."""
    if candidate.found_node is None:
        return _SKIP[SkipReason.NO_NODE]
    return _SKIP[SkipReason.DELETING] if candidate.node.deleting else None


def not_opted_out(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the user has set ``karpenter.sh/do-not-disrupt`` on the Node, else None."""
    return _SKIP[SkipReason.OPTED_OUT] if candidate.node.opted_out else None


def node_is_ready(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if Karpenter is disrupting the Node or the Node is not Ready, else None."""
    if any(taint.key == names.DISRUPTED_TAINT for taint in candidate.node.taints):
        return _SKIP[SkipReason.DISRUPTED]
    return None if candidate.node.ready else _SKIP[SkipReason.NOT_READY]


def not_a_successor(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the Node takes part in another rotation, usually as the new node, else None."""
    return (
        _SKIP[SkipReason.IN_FLIGHT]
        if belongs_to_other_lane(candidate.obs.pool, candidate.node)
        else None
    )


def new_node_can_run_the_pods(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if no new node from the NodePool could run this Node's Pods, else None."""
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
    """Return a blocker if the Node has a Pod that Karpenter could never evict, else None."""
    surge = candidate.mode is Mode.SURGE
    problem = why_drain_cannot_finish(
        candidate.reader, candidate.situation.policy.safety, candidate.claim, before_cordon=surge
    )
    if problem is None:
        return None
    return StartBlocker(Reason.DRAIN_CANNOT_END, detail=problem, skip=SkipReason.ENDLESS_DRAIN)


def no_drift_probe_is_running(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker for a node that drifted early while another such node is rotated as a probe."""
    situation = candidate.situation
    probe = situation.pool.drift_probe
    if probe is None or probe.claim not in situation.claims_of_other_lanes:
        return None
    suspect = candidate.only_drifted and drifted_early(candidate.reader, candidate.claim)
    if not suspect or not situation.policy.safety.enforce:
        return None
    detail = (
        f"This rotation waits until noderotation has rotated NodeClaim {probe.claim} and checked "
        "that Karpenter does not mark the replacement as Drifted too"
    )
    return StartBlocker(Reason.OTHER_SURGES_FIRST, situation.now + POLL_DELAY, detail)


# --- Checks of the Node's workloads. ---


def workloads_not_reserved(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if another rotation is moving Pods of a workload that runs on this Node, else None."""
    wanted, reservations = candidate.workloads, candidate.reservations
    if not wanted:
        return None
    # A finished rotation still blocks until its policy's `cooldownAfter` has passed.
    other = find_overlapping_reservation(
        reservations.in_pool, wanted
    ) or find_overlapping_reservation(reservations.in_cluster, wanted)
    if other is None:
        return None
    return StartBlocker(
        Reason.WORKLOAD_BUSY, other.until or candidate.obs.now + POLL_DELAY, other.message
    )


def no_earlier_deadline_waits(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if a waiting node of another NodePool has priority over this Node, else None.

    The waiting node has priority if it expires earlier and both nodes run Pods of the same workload.
    """
    obs, wanted = candidate.obs, candidate.workloads
    others = other_pools(candidate.reader, obs.pool) if wanted else ()
    # The other node must already be waiting for its turn to move Pods of the shared workload.
    ahead = find_pool_with_priority(others, candidate.claim, wanted, obs.now)
    if ahead is None:
        return None
    detail = (
        "The rotation waits, so that no workload is disrupted twice at once. A workload on this "
        "node also has Pods on a node of "
        f"NodePool {ahead.name}. That other node expires earlier and is rotated first"
    )
    return StartBlocker(Reason.WORKLOAD_BUSY, obs.now + POLL_DELAY, detail)


def no_unscheduled_pods(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if a workload on this Node has an unscheduled Pod, else None.

    Only policies with the Recreate strategy, which deletes the old node first, are blocked.
    """
    situation = candidate.situation
    # An older release recorded no more of its last rotation than these hashes, so no verification runs.
    workloads = candidate.workloads | situation.pool.last_workloads
    blocker = unscheduled_pod_blocker(situation.policy, candidate.reader, workloads, situation.now)
    return None if blocker is None else replace(blocker, skip=SkipReason.WORKLOAD_BUSY)


def no_other_size_awaits_a_node(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if this node's placeholder Pod and a pending one could take each other's node."""
    obs, policy, claim = candidate.obs, candidate.situation.policy, candidate.claim
    sizes = {
        lane.anchor: lane.successor_size
        for lane in obs.pool.siblings
        if lane.successor_size and may_take_each_others_node(lane.successor_size, candidate.size)
    }
    # A surge that is taking unusually long may get no node at all, so it is not waited for.
    usual = policy.provisioning_estimate or DEFAULT_PROVISIONING_ESTIMATE
    rivals = [
        other
        for other in (other_claims_awaiting_successor(obs) if sizes and candidate.size else ())
        if other.name in sizes
        and not (isinstance(other.started_at, datetime) and obs.now - other.started_at > usual)
    ]
    if not rivals:
        return None
    # In a node's last window, a spare node is the smaller risk.
    expiry, longest = deadline(claim), max_rotation_time(policy, claim.termination_grace_period)
    near = expiry is not None and expiry - obs.now < HORIZON
    if expiry and near and chances_between(policy, obs.now, expiry - longest, longest) <= 1:
        return None
    detail = (
        f"This rotation waits until NodeClaim {rivals[0].name} has its replacement node. "
        "The two nodes differ in size, so noderotation requests one replacement at a time"
    )
    return StartBlocker(Reason.OTHER_SURGES_FIRST, obs.now + POLL_DELAY, detail)


# --- Checks of the health of the Node's Pods. ---


def drain_harms_no_pod(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if a drain would kill a Pod or hurt a degraded workload, else None."""
    situation, safety = candidate.situation, candidate.situation.policy.safety
    reader, claim = candidate.reader, candidate.claim
    hazards = find_hazards(reader, safety, claim, situation.now) if safety.enforce else []
    hazards += job_hazards(reader, situation.policy, claim)
    hazard = blocking_hazard(hazards, safety, last_chance=bool(hazards) and candidate.last_chance)
    if hazard is None:
        return None
    # Right after a rotation, a PodDisruptionBudget's status may only be catching up.
    ends = (lane.last_rotation_at for lane in lanes_of(situation.pool))
    recent = any(isinstance(at, datetime) and situation.now - at < POLL_DELAY * 6 for at in ends)
    # The last Job of a closed Node can finish at any moment, and that causes no sync.
    delay = SHORT_RESYNC_DELAY if recent else POLL_DELAY * (1 if candidate.node.closed else 3)
    return StartBlocker(hazard.reason, situation.now + delay, hazard.detail)


# --- Checks of the capacity for the new node. ---


def pool_can_surge(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the rotation needs an extra node but the NodePool has a fixed size, else None."""
    # A static NodePool has `spec.replicas`, so a pending placeholder Pod cannot make Karpenter add a node.
    if candidate.mode is not Mode.SURGE or not candidate.obs.pool.static:
        return None
    return StartBlocker(Reason.STATIC_NODE_POOL, detail=STATIC_POOL_MESSAGE)


def no_rollback_in_progress(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker while a timed-out rotation of the same NodePool is being rolled back, else None."""
    # The rollback has to identify the unused node that Karpenter provisioned for the failed rotation. A
    # second new node would make that ambiguous. So only rotations that provision the new node first are
    # blocked.
    others = other_claims_awaiting_successor(candidate.obs) if candidate.mode is Mode.SURGE else ()
    policy, now = candidate.situation.policy, candidate.obs.now
    if not any(is_overdue(policy, other.started_at, now) for other in others):
        return None
    return StartBlocker(
        Reason.OTHER_SURGES_FIRST,
        detail="The next rotation waits, because another rotation in this NodePool has exceeded "
        "surge.readyTimeout. noderotation rolls that rotation back first",
    )


def last_replacement_is_ready(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker until the last rotation's new node is Ready, else None.

    Only a rotation that deletes the old node before a new node exists is blocked.
    """
    if candidate.mode is Mode.SURGE:
        return None
    return replacement_blocker(candidate.obs, candidate.situation.policy)


def annotations_have_room(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the records of one more lane would not fit into the NodePool's annotations."""
    pool = candidate.obs.pool
    if not any(lane.anchor or lane.verifying for lane in pool.siblings):
        return None
    record = "" if candidate.move is None else to_annotation(candidate.move)
    needed = len(record) + len(",".join(candidate.workloads))
    if pool.annotation_bytes + needed <= MAX_ANNOTATION_BYTES:
        return None
    detail = (
        "The next rotation waits until a running rotation ends. The NodePool's annotations are "
        "near their size limit, so noderotation has no room to record another rotation"
    )
    return StartBlocker(Reason.OTHER_SURGES_FIRST, detail=detail)


def limits_allow_a_new_node(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if the new node would exceed the NodePool's ``spec.limits``, else None."""
    obs, reader, claim = candidate.obs, candidate.reader, candidate.claim
    # A forceful fallback is never blocked. It deletes a node that is about to expire anyway, without
    # waiting for a new node.
    if candidate.mode is Mode.FALLBACK:
        return None
    surge = candidate.mode is Mode.SURGE
    expected = _with_pending_successors(obs, reader) if surge else obs
    exceeded = limits_blocking_successor(expected, reader, claim, in_its_place=not surge)
    if not exceeded:
        return None
    if surge and candidate.situation.claims_of_other_lanes:
        detail = (
            "The next rotation waits, because the rotations in progress need all the "
            "capacity that the NodePool's spec.limits still allow"
        )
        return StartBlocker(Reason.OTHER_SURGES_FIRST, detail=detail)
    detail = (
        "The rotation cannot start, because a replacement node would exceed the NodePool's "
        f"spec.limits for {', '.join(exceeded)}. Raise the limits"
    )
    return StartBlocker(Reason.NO_HEADROOM, detail=detail)


def _with_pending_successors(obs: Observation, reader: Reader) -> Observation:
    """Return a copy of ``obs`` in which the NodePool's resource usage includes the nodes about to be added.

    ``obs`` holds the objects that Metacontroller sent. For each other rotation that is waiting for a new
    node, the function adds one node of the same size as that rotation's old node.
    """
    pool = obs.pool
    claims = (
        reader.claim(claim.name) for claim in other_claims_awaiting_successor(obs) if pool.limits
    )
    successors = (
        {**with_minimum_cpus(pool, instance_capacity(claim)), "nodes": Fraction(1)}
        for claim in claims
        if claim is not None
    )
    # The caller compares this usage with `spec.limits`, so that concurrent rotations do not count on the
    # same free capacity.
    return replace(obs, pool=replace(pool, used=sum_resources((pool.used, *successors))))


# --- The list. ---

# Keep the entries of one class together. Add each new entry to `forecast.model.start_checks` too.
START_CHECKS: Final[tuple[StartCheck, ...]] = (
    PoolCheck(no_fatal_finding),
    PoolCheck(not_suspended),
    PoolCheck(records_are_valid),
    PoolCheck(not_halted),
    PoolCheck(not_frozen),
    PoolCheck(window_is_open),
    PoolCheck(not_excluded),
    PoolCheck(no_untracked_drain),
    PoolCheck(cooldown_is_over),
    PoolCheck(last_rotation_is_verified),
    PoolCheck(no_canary_is_running),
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
    NodeCheck(no_drift_probe_is_running),
    WorkloadCheck(workloads_not_reserved),
    WorkloadCheck(no_earlier_deadline_waits),
    WorkloadCheck(no_unscheduled_pods),
    WorkloadCheck(no_other_size_awaits_a_node),
    HealthCheck(no_unscheduled_pods_in_long_queue),
    HealthCheck(drain_harms_no_pod),
    CapacityCheck(pool_can_surge),
    CapacityCheck(no_rollback_in_progress),
    CapacityCheck(last_replacement_is_ready),
    CapacityCheck(limits_allow_a_new_node),
    CapacityCheck(annotations_have_room),
)
"""All checks that a rotation must pass before it starts. The first check that fails is reported."""

POOL_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, PoolCheck))
CLAIM_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, ClaimCheck))
NODE_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, NodeCheck))
WORKLOAD_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, WorkloadCheck))
HEALTH_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, HealthCheck))
CAPACITY_CHECKS: Final = tuple(check for check in START_CHECKS if isinstance(check, CapacityCheck))


def pool_blocker(
    situation: Situation, checks: Iterable[PoolCheck] = POOL_CHECKS
) -> StartBlocker | None:
    """Return the first reason why the NodePool cannot start a rotation, or None if all ``checks`` pass."""
    for check in checks:
        if (blocker := check.run(situation)) is not None:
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


def candidate_blocker(
    candidate: Candidate, checks: Iterable[NodeCheck | WorkloadCheck | HealthCheck | CapacityCheck]
) -> StartBlocker | None:
    """Return the first reason why the node cannot be rotated now, or None if all ``checks`` pass."""
    for check in checks:
        if (blocker := check.run(candidate)) is not None:
            return blocker
    return None


def start_blocker(candidate: Candidate) -> StartBlocker | None:
    """Return the first reason why the candidate node's rotation cannot start, or None if it can start."""
    return (
        pool_blocker(candidate.situation)
        or claim_blocker(candidate.situation, candidate.claim)
        or candidate_blocker(
            candidate, (*NODE_CHECKS, *WORKLOAD_CHECKS, *HEALTH_CHECKS, *CAPACITY_CHECKS)
        )
    )


def still_draining(claims: tuple[Claim, ...], tracked: Container[str] = ()) -> str | None:
    """Return the name of a NodeClaim that noderotation deleted and Karpenter is still draining, or None.

    ``tracked`` names the NodeClaims to ignore, because a rotation in progress already waits for their
    drain.
    """
    for claim in claims:
        if claim.deleting and claim.state is ClaimState.DRAINING and claim.name not in tracked:
            return claim.name
    return None
