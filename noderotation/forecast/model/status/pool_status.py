"""Compute the current status of a NodePool for ``noderotation status`` and the HTML page.

To find out why a rotation does or does not start, this module runs the hook server's own sync logic on the
cluster snapshot.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from hooks.rotation.checks.may_move.drain_blockers import describe_blocking_pods
from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_write.deregistration import attempt_time_limit, wait_ends_at
from hooks.rotation.context import View
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import ALWAYS, NEVER, add_clamped, elapsed
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.present import Present
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.last_chance import Queued
from hooks.rotation.policy.loads import sample_of
from hooks.rotation.policy.schedule import ASSUMED_GRACE_PERIOD, duration_or_none
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.reconcile import decide
from hooks.rotation.reports.events import with_period
from hooks.rotation.reports.status import Phase
from hooks.rotation.selection.candidates import rotation_queue
from hooks.rotation.state.lanes import lanes_to_sync
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.active_rotations import ActiveRotation, active_rotations_of
from noderotation.forecast.model.engine.closing import (
    ClosedNode,
    PlannedClosing,
    closed_nodes_of,
    planned_closings_of,
)
from noderotation.forecast.model.engine.failing_moves import with_expected_stop
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import Attempt, Cause, SimulatedNode
from noderotation.forecast.model.plan.draining import (
    describe_drains,
    draining_nodes,
    is_shutting_down,
)
from noderotation.forecast.model.plan.failed_nodes import FailedNode
from noderotation.forecast.model.requests.outcomes import RequestProgress, progress_of
from noderotation.forecast.model.status.outlook import Timers, outlook_of, stuck_workloads
from noderotation.forecast.model.status.overdue import OverdueNode, overdue_nodes
from noderotation.forecast.model.status.pre_pull_status import PrePullStatus, pre_pull_status_of
from noderotation.forecast.model.status.safety_status import SafetyStatus, safety_status_of
from noderotation.forecast.model.status.upcoming import (
    RETURN,
    Upcoming,
    upcoming_in_move,
    upcoming_in_surge,
    upcoming_when_idle,
)


@dataclass(frozen=True, slots=True)
class RotationProgress:
    """The current phase of a rotation in progress, and how long the rotation has been in that phase."""

    rotation: ActiveRotation
    phase: Phase
    elapsed: timedelta
    bound: timedelta | None
    """The time limit of the phase: ``readyTimeout`` for a surge, ``terminationGracePeriod`` for a drain.

    None means that there is no known limit, as in a move. A pre-pull and a deregistration extend the limit
    of a surge.
    """
    early: bool = False
    """Whether the rotation started before the node was due, because of ``rotateAhead``."""
    pre_pull: PrePullStatus | None = None
    deregistering_until: datetime | None = None
    """When the wait for the load balancers ends, if that wait has begun and the drain has not."""
    attempt: Attempt | None = None
    """The forecast of the rotation."""

    def time_limit(self, now: datetime, assumed: timedelta | None = None) -> datetime | None:
        """Return when the phase reaches its ``bound``, or the ``assumed`` one if it has none.

        No limit applies once the Pods have left, and the instance is only slow to stop.
        """
        bound = self.bound or assumed
        if not bound or is_shutting_down(self.rotation.claim, now):
            return None
        return add_clamped(now, bound - self.elapsed)


@dataclass(frozen=True, slots=True)
class PoolStatusReport:
    """The current status of one NodePool: its active rotations, what blocks it, and its due nodes."""

    pool: str
    policy: Policy | None
    is_paused: bool
    window_open: bool
    rotations: Sequence[RotationProgress]
    reason: Reason
    detail: str
    candidates: int
    obstacles: Sequence[str]
    """Sentences about blocked drains, nodes that cannot be rotated, and failed attempts."""
    waits: Mapping[str, str]
    """Why each due node waits, by the name of its NodeClaim."""
    upcoming: Upcoming | None
    next_edge: datetime | None
    """When the wait that ``reason`` names is expected to end, or None if that is unknown."""
    left: int
    """The number of nodes that are due for rotation or are being rotated."""
    missing: int
    """The number of due nodes that will expire before they are rotated."""
    done: datetime | None
    """When the last due node that does not expire will have been rotated.

    None means that there is no such node, that the NodePool is blocked, or that the forecast does not
    reach that time.
    """
    safety: SafetyStatus
    ahead: Mapping[str, datetime]
    """When the planned early rotations are expected to start, by NodeClaim name."""
    closed: Sequence[ClosedNode]
    planned_closings: Sequence[PlannedClosing]
    request: RequestProgress | None
    overdue: Sequence[OverdueNode] = ()
    failed: Sequence[FailedNode] = ()
    """The nodes whose last attempt has failed. ``done`` and ``request`` assume that a retry succeeds."""
    has_near_expiry: bool = False
    """Whether a node expires so soon that ``present`` depends on the forecast for that node."""
    present: Present = field(default_factory=lambda: Present(ALWAYS))
    """What is down, and the next step. Only ``noderotation status`` sets it."""

    @property
    def blockers(self) -> list[str]:
        """The ``obstacles``, and a sentence for each of the ``waits``."""
        waits = (f"NodeClaim {claim}: {why}" for claim, why in self.waits.items())
        return [*self.obstacles, *waits]

    @property
    def phase(self) -> Phase:
        """The phase of the NodePool's oldest rotation in progress, or ``Idle`` if there is none."""
        return self.rotations[0].phase if self.rotations else Phase.IDLE

    def stuck_claims(self, now: datetime) -> list[Claim]:
        """Return the NodeClaims whose removal needs attention."""
        if self.reason is not Reason.DRAIN_STUCK:
            return []
        drains = (each for each in self.rotations if each.phase is Phase.DRAINING)
        return [
            each.rotation.claim
            for each in drains
            if (each.time_limit(now, ASSUMED_GRACE_PERIOD) or NEVER) < now
        ]


@dataclass(frozen=True, slots=True)
class _QueueStatus:
    """The nodes that wait for their rotation. The defaults describe a NodePool without a valid policy."""

    candidates: int = 0
    """The number of due nodes that nothing but the NodePool's own state keeps from being rotated."""
    waiting: Sequence[tuple[Claim, StartBlocker]] = ()
    next_due: datetime | None = None
    ahead: Mapping[str, datetime] = field(default_factory=dict)
    safety: SafetyStatus = field(default_factory=SafetyStatus)


def pool_status_of(
    fleet: Fleet, pool: Pool, now: datetime, nodes: Sequence[SimulatedNode]
) -> PoolStatusReport:
    """Return the status of the NodePool at ``now``.

    ``nodes`` are the NodePool's nodes from a simulation that starts at ``now``.
    """
    obs = fleet.observation(pool, now)
    # The last lane is the free one, if any is free. Its decision explains why no further rotation starts.
    last_lane = lanes_to_sync(obs)[-1]
    decision = _decision_of(fleet, last_lane)
    situation = View(last_lane, fleet).situation
    policy = None if situation is None else situation.policy
    rotations = _rotations_in_progress(fleet, obs, policy, nodes)
    remaining = [node for node in nodes if not node.generation and node.is_due(now)]
    queue = _QueueStatus()
    if policy is not None:
        situation = _situation_of(last_lane, policy, nodes)
        queue = _queue_status(fleet, obs, situation, rotations, remaining)
    obstacles = [
        *_describe_blocked_drains(fleet, obs, rotations),
        *_describe_skipped_nodes(pool, remaining),
        *_describe_failed_attempts(obs),
    ]
    events = [e for each in rotations if policy and (e := _upcoming(fleet, obs, policy, each))]
    # A move has no time limit, but is expected to delete its node, or to end after a stop.
    moves = (each.attempt for each in rotations if each.attempt and each.phase is Phase.MOVING)
    timers = Timers(
        [*(each.time_limit(now) for each in rotations), *(e.deleted or e.end for e in moves)],
        [each.time_limit(now) or NEVER for each in rotations if each.phase is Phase.DRAINING],
        [each.until for each in queue.safety.verifications],
        queue.next_due,
        stuck_workloads(fleet, now),
        [each.at for each in events if each.event == RETURN],
    )
    outlook = outlook_of(last_lane, situation, decision, remaining, timers)
    upcoming = min(events, key=lambda each: each.at, default=None)
    if not rotations:
        upcoming = upcoming_when_idle(decision.reason, outlook, queue.next_due, now)
    closed = tuple(closed_nodes_of(fleet, obs, policy))
    return PoolStatusReport(
        pool=pool.name,
        policy=policy,
        is_paused=pool.is_frozen(now),
        window_open=policy is not None and open_occurrence(policy.windows, now) is not None,
        rotations=rotations,
        reason=decision.reason,
        detail=decision.detail,
        candidates=queue.candidates,
        obstacles=obstacles,
        waits=dict(_waits(queue, decision)),
        upcoming=upcoming,
        next_edge=outlook.next,
        left=len(remaining),
        missing=sum(node.missed for node in remaining),
        done=outlook.done,
        safety=queue.safety,
        ahead=queue.ahead,
        closed=closed,
        planned_closings=planned_closings_of(nodes, closed, now),
        request=progress_of(fleet, obs, nodes, is_stalled=outlook.is_stalled),
        overdue=[each for each in overdue_nodes(policy, remaining) if each.since <= now],
    )


def _decision_of(fleet: Fleet, obs: Observation) -> Decision:
    """Return what the hook server decides for the lane of ``obs``."""
    # The user may be able to read what the hook server cannot, so the server's own report counts.
    if obs.pool.health_unknown is not None and obs.lane.anchor is None:
        return Decision(Step.IDLE, Reason.HEALTH_UNKNOWN, obs.pool.health_unknown.message)
    decision = decide(obs, fleet)
    # Only the hook server can tell that a move is complete, because the input may lack Pods.
    is_moving = any(claim.is_moving for claim in obs.claims if claim.name == decision.claim)
    if decision.step is Step.DELETE and is_moving:
        return Decision(Step.MOVE_PODS, Reason.MOVING_PODS)
    return decision


def _situation_of(obs: Observation, policy: Policy, nodes: Sequence[SimulatedNode]) -> Situation:
    """Return the input of the selection, with what the hook server would learn from Nodes and Pods."""
    opted_out = {
        node.claim.node_name
        for node in nodes
        if node.skip_cause is not None and node.skip_cause.code == Reason.OPTED_OUT
    }
    situation = Situation(obs, policy, opted_out=opted_out)
    if not situation.plans_ahead:
        return situation
    # The hook server reads the Pods of only these nodes, and the status must show the same plan.
    read = {claim.name for claim in sample_of(situation.contested)}
    loads = {
        node.claim.name: Queued(node.claim, bool(node.load.held), node.load.workloads)
        for node in nodes
        if node.claim.name in read
    }
    return situation.knowing(loads)


def _queue_status(
    fleet: Fleet,
    obs: Observation,
    situation: Situation,
    rotations: Sequence[RotationProgress],
    remaining: Sequence[SimulatedNode],
) -> _QueueStatus:
    """Return the status of the nodes that wait for their rotation. ``remaining`` are the due nodes."""
    due, _, next_due, waiting = rotation_queue(situation)
    rotating = {each.rotation.claim.name for each in rotations}
    queued = {claim.name for claim in due} - rotating
    idle = [node for node in remaining if node.claim.name in queued]
    safety = safety_status_of(fleet, obs, situation.policy, idle)
    # A node that is skipped for its Pods becomes a candidate again on its last chance.
    skipped = {
        each.claim
        for each in safety.skipped
        if each.last_chance is None or obs.now < each.last_chance
    }
    candidates = [n for n in idle if n.skip_cause is None and n.claim.name not in skipped]
    return _QueueStatus(len(candidates), waiting, next_due, situation.ahead.starts, safety)


def _rotations_in_progress(
    fleet: Fleet, obs: Observation, policy: Policy | None, nodes: Sequence[SimulatedNode]
) -> list[RotationProgress]:
    early = {node.claim.name for node in nodes if node.trigger == "Ahead"}
    if policy is not None:
        claims = (with_expected_stop(fleet, policy, claim, obs.now) for claim in obs.claims)
        obs = replace(obs, claims=tuple(claims))
    attempts = {node.claim.name: node.attempts[0] for node in nodes if node.attempts}
    return [
        replace(
            _rotation_status(fleet, active, policy, obs.now),
            early=active.claim.name in early,
            pre_pull=pre_pull_status_of(fleet, policy, active.claim),
            attempt=attempts.get(active.claim.name),
        )
        for active in active_rotations_of(obs)
    ]


def _upcoming(
    fleet: Fleet, obs: Observation, policy: Policy, progress: RotationProgress
) -> Upcoming | None:
    rotation = progress.rotation
    attempt = progress.attempt
    if progress.phase is Phase.MOVING:
        return upcoming_in_move(fleet, rotation, policy, attempt, obs.now)
    limit = progress.time_limit(obs.now)
    if progress.phase is Phase.SURGING:
        return upcoming_in_surge(rotation, obs.pool, policy, limit or obs.now, obs.now)
    if limit is not None and limit > obs.now:
        return Upcoming("drain ends", limit, is_limit=True)
    # Nothing is known about a drain that has exceeded its limit, or has taken longer than usual.
    if limit is None and attempt is not None and attempt.end and attempt.end > obs.now:
        return Upcoming("drain ends", attempt.end)
    return None


def _describe_blocked_drains(
    fleet: Fleet, obs: Observation, rotations: Sequence[RotationProgress]
) -> Iterator[str]:
    for each in rotations:
        if each.phase is not Phase.DRAINING:
            continue
        claim = each.rotation.claim
        pods = fleet.pods_on(claim.node_name)
        for blocker in describe_blocking_pods(pods, fleet.disruption_budgets, obs.now):
            yield f"The drain of NodeClaim {claim.name} is blocked by Pod {blocker}."
    # Drains that noderotation did not start can block the NodePool too.
    rotating = {each.rotation.claim.name for each in rotations}
    others = (claim for claim in obs.claims if claim.name not in rotating)
    yield from describe_drains(draining_nodes(fleet, others, obs.now))


def _describe_skipped_nodes(pool: Pool, remaining: Sequence[SimulatedNode]) -> Iterator[str]:
    for node in remaining:
        # A node that is being deleted needs no rotation any more.
        if node.skip_cause is not None and not node.claim.deleting:
            yield _describe_skip(node.claim, node.skip_cause, pool)
        elif (cause := node.load.missing_failover) is not None and not node.claim.deleting:
            yield f"{_describe_skip(node.claim, cause, pool)} {cause.advice}"


def _describe_failed_attempts(obs: Observation) -> Iterator[str]:
    for claim in obs.claims:
        # The record of a pre-pull stays only after an attempt that the pre-pull made fail.
        if claim.pre_pull is not None and claim.state is ClaimState.FAILED:
            detail = with_period(claim.pre_pull.detail)
            yield f"The last attempt to rotate NodeClaim {claim.name} failed in the pre-pull. {detail}"
        elif claim.was_aborted:
            yield f"A user aborted the last attempt to rotate NodeClaim {claim.name}."
        elif claim.failure_cause and claim.state is ClaimState.FAILED:
            detail = with_period(claim.failure_cause)
            yield f"The last attempt to rotate NodeClaim {claim.name} failed. {detail}"


def _waits(queue: _QueueStatus, decision: Decision) -> Iterator[tuple[str, str]]:
    for claim, blocker in queue.waiting:
        # The status describes the returns and the missing permissions once.
        if blocker.reason in {Reason.WAITING_AFTER_RETURN, Reason.MOVE_NOT_PERMITTED}:
            continue
        text = f"NodeClaim {claim.name}: {blocker.detail}"
        # The status shows the decision's detail already.
        if blocker.detail and text != decision.detail:
            yield claim.name, with_period(blocker.detail)


def _describe_skip(claim: Claim, cause: Cause, pool: Pool) -> str:
    why = causes.describe_cause(cause)
    if cause.code == Reason.OPTED_OUT and not pool.nodes_opt_out:
        why = f"Its Node {claim.node_name} has the annotation karpenter.sh/do-not-disrupt."
    return f"NodeClaim {claim.name} cannot be rotated. {why}"


def _rotation_status(
    fleet: Fleet, active: ActiveRotation, policy: Policy | None, now: datetime
) -> RotationProgress:
    claim = active.claim
    if active.is_moving:
        began = now if active.move is None else active.move.started
        return RotationProgress(active, Phase.MOVING, elapsed(began, now), None)
    if active.deleted is not None:
        grace = duration_or_none(claim.termination_grace_period)
        return RotationProgress(active, Phase.DRAINING, elapsed(active.deleted, now), grace)
    since = active.deregistered
    bound = attempt_time_limit(policy, claim, fleet.node(claim.node_name)) if policy else None
    until = wait_ends_at(policy, claim, since) if policy and since else None
    waited = elapsed(active.start, now)
    return RotationProgress(active, Phase.SURGING, waited, bound, deregistering_until=until)
