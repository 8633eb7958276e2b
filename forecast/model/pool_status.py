"""Compute the current status of a NodePool for ``noderotation status`` and the HTML page.

To find out why a rotation does or does not start, this module runs the hook server's own sync logic on the
cluster snapshot.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from forecast.model import causes
from forecast.model.active_rotations import ActiveRotation, active_rotations_of
from forecast.model.closing import ClosedNode, PlannedClosing, closed_nodes_of, planned_closings_of
from forecast.model.draining import describe_drains, draining_nodes
from forecast.model.fleet import Fleet
from forecast.model.outlook import Timers, outlook_of, stuck_workloads
from forecast.model.pre_pull_status import PrePullStatus, pre_pull_status_of
from forecast.model.request_outcomes import RequestProgress, progress_of
from forecast.model.safety_status import SafetyStatus, safety_status_of
from forecast.model.simulated_node import Cause, SimulatedNode
from hooks.rotation.checks.candidate import Situation
from hooks.rotation.checks.deregistration import attempt_time_limit, wait_ends_at
from hooks.rotation.checks.drain_blockers import describe_blocking_pods
from hooks.rotation.context import View
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import add_clamped, elapsed
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, ClaimState
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.ahead import NOTHING_AHEAD
from hooks.rotation.policy.last_chance import Queued
from hooks.rotation.policy.loads import MAX_KNOWN_LOADS
from hooks.rotation.policy.schedule import duration_or_none
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.reconcile import decide
from hooks.rotation.reports.status import Phase
from hooks.rotation.selection.candidates import rotation_queue
from hooks.rotation.state.lanes import lanes_to_sync


@dataclass(frozen=True, slots=True)
class RotationProgress:
    """The current phase of a rotation in progress, and how long the rotation has been in that phase."""

    rotation: ActiveRotation
    phase: Phase
    elapsed: timedelta
    bound: timedelta | None
    """The time limit of the phase: ``readyTimeout`` for a surge, ``terminationGracePeriod`` for a drain.

    None means that there is no known limit. A pre-pull and a deregistration extend the limit of a surge.
    """
    early: bool = False
    """Whether the rotation started before the node was due, because of ``rotateAhead``."""
    pre_pull: PrePullStatus | None = None
    deregistering_until: datetime | None = None
    """When the wait for the load balancers ends, if that wait has begun and the drain has not."""


@dataclass(frozen=True, slots=True)
class PoolStatusReport:
    """The current status of one NodePool: its active rotations, what blocks it, and its due nodes."""

    pool: str
    policy: Policy | None
    window_open: bool
    rotations: Sequence[RotationProgress]
    reason: Reason
    detail: str
    candidates: int
    blockers: Sequence[str]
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
    paused_until: datetime | None

    @property
    def phase(self) -> Phase:
        """The phase of the NodePool's oldest rotation in progress, or ``Idle`` if there is none."""
        return self.rotations[0].phase if self.rotations else Phase.IDLE


def pool_status_of(
    fleet: Fleet, pool: Pool, now: datetime, nodes: Sequence[SimulatedNode]
) -> PoolStatusReport:
    """Return the status of the NodePool at ``now``.

    ``nodes`` are the NodePool's nodes from a simulation that starts at ``now``.
    """
    obs = fleet.observation(pool, now)
    # The last lane is the free one, if any is free. Its decision explains why no further rotation starts.
    lane = lanes_to_sync(obs)[-1]
    decision, governed = decide(lane, fleet), View(lane, fleet).governed
    if pool.health_unknown is not None and lane.lane.anchor is None:
        # The user may be able to read what the hook server cannot.
        reported = f"The hook server reports: {pool.health_unknown.message}"
        decision = Decision(Step.IDLE, Reason.HEALTH_UNKNOWN, reported)
    policy = None if governed is None else governed.policy
    early = {node.claim.name for node in nodes if node.trigger == "Ahead"}
    rotations = [
        replace(_rotation_status(fleet, active, policy, now), early=active.claim.name in early)
        for active in active_rotations_of(obs)
    ]
    remaining = [node for node in nodes if not node.generation and node.due and node.due <= now]
    eligible, waiting = set[str](), list[tuple[Claim, StartBlocker]]()
    safety, ahead, next_due = SafetyStatus(), NOTHING_AHEAD, None
    if governed is not None:
        opted_out = {
            n.claim.node_name
            for n in nodes
            if n.skip_cause and n.skip_cause.code == Reason.OPTED_OUT
        }
        situation = Situation(lane, governed.policy, opted_out=opted_out)
        if situation.plans_ahead:
            read = {claim.name for claim in situation.contested[:MAX_KNOWN_LOADS]}
            loads = {
                n.claim.name: Queued(n.claim, bool(n.load.held), n.load.workloads)
                for n in nodes
                if n.claim.name in read
            }
            situation = situation.knowing(loads)
        due, _, next_due, waiting = rotation_queue(situation)
        ahead = situation.ahead
        eligible = {claim.name for claim in due} - {
            rotation.rotation.claim.name for rotation in rotations
        }
        idle = [node for node in remaining if node.claim.name in eligible]
        safety = safety_status_of(fleet, obs, governed.policy, idle)
        eligible -= {
            each.claim for each in safety.skipped if not each.last_chance or now < each.last_chance
        }
    blocker_messages = [
        f"The drain of NodeClaim {rotation.rotation.claim.name} is blocked by Pod {blocker}."
        for rotation in rotations
        if rotation.phase is Phase.DRAINING
        for blocker in describe_blocking_pods(
            fleet.pods_on(rotation.rotation.claim.node_name), fleet.disruption_budgets, now
        )
    ]
    rotating = {each.rotation.claim.name for each in rotations}
    others = (claim for claim in obs.claims if claim.name not in rotating)
    blocker_messages += describe_drains(draining_nodes(fleet, others, now))
    blocker_messages += [
        _describe_skip(due_node.claim, due_node.skip_cause, pool)
        for due_node in remaining
        if due_node.skip_cause and not due_node.claim.deleting
    ]
    blocker_messages += [
        f"The last attempt to rotate NodeClaim {claim.name} failed in the pre-pull. "
        + causes.with_period(claim.pre_pull.detail)
        for claim in obs.claims
        if claim.pre_pull is not None and claim.state is ClaimState.FAILED
    ]
    blocker_messages += [
        causes.with_period(text)
        for claim, why in waiting
        if why.detail and (text := f"NodeClaim {claim.name}: {why.detail}") != decision.detail
    ]
    limits = [(r.phase, add_clamped(now, r.bound - r.elapsed)) for r in rotations if r.bound]
    timers = Timers(
        [at for phase, at in limits if phase is Phase.SURGING],
        [at for phase, at in limits if phase is Phase.DRAINING],
        [each.until for each in safety.verifications],
        next_due,
        stuck_workloads(fleet, now),
    )
    outlook = outlook_of(lane, governed, decision, remaining, timers)
    closed = tuple(closed_nodes_of(fleet, obs, policy))
    return PoolStatusReport(
        pool=pool.name,
        policy=policy,
        window_open=policy is not None and open_occurrence(policy.windows, now) is not None,
        rotations=rotations,
        reason=decision.reason,
        detail=decision.detail,
        candidates=sum(
            node.claim.name in eligible and node.skip_cause is None for node in remaining
        ),
        blockers=blocker_messages,
        next_edge=outlook.next,
        left=len(remaining),
        missing=sum(node.missed for node in remaining),
        done=outlook.done,
        safety=safety,
        ahead=ahead.starts,
        closed=closed,
        planned_closings=planned_closings_of(nodes, closed, now),
        request=progress_of(fleet, obs, nodes, is_stalled=outlook.is_stalled),
        paused_until=pool.freeze
        if isinstance(pool.freeze, datetime) and pool.freeze > now
        else None,
    )


def _describe_skip(claim: Claim, cause: Cause, pool: Pool) -> str:
    why = causes.describe_cause(cause)
    if cause.code == Reason.OPTED_OUT and not pool.nodes_opt_out:
        why = f"Its Node {claim.node_name} has the annotation karpenter.sh/do-not-disrupt."
    return f"NodeClaim {claim.name} cannot be rotated. {why}"


def _rotation_status(
    fleet: Fleet, active: ActiveRotation, policy: Policy | None, now: datetime
) -> RotationProgress:
    pull = pre_pull_status_of(fleet, policy, active.claim)
    if active.deleted is None:
        claim, since = active.claim, active.deregistered
        bound = attempt_time_limit(policy, claim, fleet.node(claim.node_name)) if policy else None
        until = wait_ends_at(policy, claim, since) if policy and since else None
        return RotationProgress(
            active,
            Phase.SURGING,
            elapsed(active.start, now),
            bound,
            pre_pull=pull,
            deregistering_until=until,
        )
    grace = duration_or_none(active.claim.termination_grace_period)
    return RotationProgress(
        active, Phase.DRAINING, elapsed(active.deleted, now), grace, pre_pull=pull
    )
