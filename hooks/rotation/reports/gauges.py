"""Computes the values of a NodePool's Prometheus gauges.

Every sync computes the values again from the hook request, and reads only workloads that have failed.
:mod:`hooks.telemetry` defines the metrics' names and help texts.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from operator import attrgetter
from typing import Final

from hooks.rotation.context import View
from hooks.rotation.disruption.protection import protection_gaps
from hooks.rotation.health.drift import is_corrected
from hooks.rotation.model.decision import Decision, PoolGauges, Trouble, Urgency
from hooks.rotation.model.durations import ALWAYS, NEVER, SECOND, ZERO, add_clamped, elapsed, known
from hooks.rotation.model.holds import Hold
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.present import Present
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.calendar import Calendar
from hooks.rotation.policy.due import is_stopped_by_drift_loop
from hooks.rotation.policy.feasibility import fatal_findings_of_policy, has_short_lead
from hooks.rotation.policy.governance import GovernanceKind
from hooks.rotation.policy.schedule import deadline, effective_max_age
from hooks.rotation.policy.windows import next_opening, open_occurrence
from hooks.rotation.reports.failed_workloads import find_troubles
from hooks.rotation.reports.present.report import present_of
from hooks.rotation.reports.present.workloads import recorded_failures
from hooks.rotation.reports.verifications import canary_of, pending_verifications
from hooks.rotation.selection.candidates import is_eligible
from hooks.rotation.state.halt import halt_of
from hooks.rotation.state.records import recovery_deadline

_LONG_HOLD: Final = timedelta(days=1)
"""A hold is reported as long after this time, even if no window has opened and closed meanwhile."""
_FIRST_QUERY_DELAY: Final = timedelta(minutes=5)
"""How long after the opening of a window the hold queries may run for the first time."""


def claims_with_short_lead(view: View) -> list[Claim]:
    """Return the NodeClaims that expire too soon to be guaranteed enough maintenance windows for rotation."""
    situation = view.situation
    if situation is None:
        return []
    policy = situation.policy
    schedule = situation.schedule
    # Nearly all NodeClaims of a NodePool have the same settings, so one of each kind is examined.
    kind = attrgetter("expire_after", "termination_grace_period", "deleting_since")
    samples = {kind(claim): claim for claim in view.obs.claims}
    short = {key for key, claim in samples.items() if has_short_lead(policy, schedule, claim)}
    return [claim for claim in view.obs.claims if kind(claim) in short]


def compute_gauges(view: View, decision: Decision, short_lead_claims: list[Claim]) -> PoolGauges:
    """Return the values of the NodePool's Prometheus gauges, such as the number of rotations in progress."""
    pool = view.pool
    claims = view.obs.claims
    # The expiry of a node whose Pods have all moved harms no workload.
    deadlines = (deadline(c) for c in view.obs.remaining_claims if not c.progress.is_soaking)
    nearest = known(min(deadlines, default=NEVER))
    troubles = find_troubles(view)
    unprotected = not view.policy.dry_run and bool(
        protection_gaps([pool], view.obs.policies, view.now)
    )
    base_figures = PoolGauges(
        in_progress=len(pool.active_lanes),
        waiting_drains=sum(lane.is_waiting for lane in pool.active_lanes),
        soaking_moves=sum(claim.progress.is_soaking for claim in view.obs.remaining_claims),
        returns=pool.returns.latest_of_each_node,
        troubles=troubles,
        present=_present_for_alerts(view, troubles),
        closed_nodes=sum(node.closed for node in view.obs.nodes),
        conflict=view.governance.kind in {GovernanceKind.CONFLICT, GovernanceKind.INVALID},
        freeze_until=pool.freeze if pool.is_frozen(view.now) else ALWAYS,
        unprotected=unprotected,
        handing_back=bool(pool.no_successor),
        drain_stuck=decision.reason is Reason.DRAIN_STUCK,
        retry_count=max(
            (claim.retry_count for claim in claims if isinstance(claim.retry_count, int)), default=0
        ),
        # Gauges that depend on an expiry time are zero if expireAfter is Never or invalid.
        slack=ZERO if nearest is None else nearest - view.now,
        oldest_age=elapsed(min((claim.created for claim in claims), default=view.now), view.now),
    )
    situation = view.situation
    if situation is None:
        return base_figures
    policy = situation.policy
    schedule = situation.schedule
    now = view.now
    eligible = decision.eligible
    ahead = decision.ahead
    if eligible is None:
        eligible = sum(is_eligible(situation, claim) for claim in claims)
        ahead = len(situation.ahead.starts)
    verifying = pending_verifications(pool)
    # A verification is overdue when it has outlasted both its time to recover and `canarySoak`.
    recovery_ends = (recovery_deadline(each, policy.safety, each.workloads) for each in verifying)
    overdue = sum(now > add_clamped(end, policy.safety.canary_soak) for end in recovery_ends)
    return replace(
        base_figures,
        conflict=any(fatal_findings_of_policy(policy)),
        candidates=eligible,
        window_active=open_occurrence(policy.windows, now) is not None,
        age_threshold=schedule.due_age or ZERO,
        max_age=effective_max_age(policy, pool.expire_after) or ZERO,
        chances=schedule.chances or 0,
        capacity=schedule.capacity,
        expected_rotation_time=schedule.expected_rotation_time,
        max_rotation_time=schedule.max_rotation_time,
        period=schedule.period,
        short_lead=len(short_lead_claims),
        next_window=next_opening(policy.windows, now),
        verifying=len(verifying),
        verifications_overdue=overdue,
        canary=canary_of(pool) is not None,
        halt=halt_of(pool, policy),
        halt_urgent=is_halt_urgent(view),
        move_not_permitted=policy.move_first and bool(pool.move_problem),
        pre_pull=policy.pre_pull is not None,
        drift_loop=is_stopped_by_drift_loop(policy, pool),
        ahead=ahead,
        long_hold=pool.hold is not None and _is_long(pool.hold, situation.timetable.calendar, now),
    )


def is_halt_urgent(view: View) -> bool:
    """Return whether the NodePool is halted, and its next node would be like the one that has failed."""
    halt = halt_of(view.pool, view.policy)
    return halt is not None and not is_corrected(view.obs, halt)


def _present_for_alerts(view: View, troubles: Sequence[Trouble]) -> Present | None:
    """Return the present state while a failure pages. At other times, it is not worth any read."""
    is_halted = halt_of(view.pool, view.policy) is not None
    if not is_halted and all(each.urgency is Urgency.NONE for each in troubles):
        return None
    # The workloads that page must be among the few that are read.
    down = (each.workload for each in troubles if each.urgency is Urgency.WORKLOAD_DOWN)
    workloads = [*filter(None, down), *recorded_failures(view)]
    # An older release has recorded its returns without their workloads.
    return present_of(view, workloads) if workloads or is_halted else None


def _is_long(hold: Hold, calendar: Calendar, now: datetime) -> bool:
    """Return whether the hold has lasted for a whole maintenance window, or for a day."""
    if now - hold.since >= _LONG_HOLD:
        return True
    closed = calendar.last_closing(now)
    if closed <= hold.since:
        return False
    opened, _ = calendar.last_window(closed - SECOND)
    return hold.since - opened <= _FIRST_QUERY_DELAY


def combine_lane_gauges(decisions: Sequence[Decision]) -> tuple[PoolGauges, Reason]:
    """Return the Prometheus gauge values and the sync's reason code for a NodePool as a whole.

    ``decisions`` has this sync's result for each rotation that the NodePool runs in parallel. The reason code
    reports a stuck drain if any rotation has one, and otherwise comes from the first result.
    """
    stuck = any(decision.reason is Reason.DRAIN_STUCK for decision in decisions)
    reason = Reason.DRAIN_STUCK if stuck else decisions[0].reason
    unknown = any(map(_waits_for_unknown_health, decisions))
    # The gauge values are computed only once per sync, and are in the last decision.
    return replace(decisions[-1].figures, drain_stuck=stuck, health_unknown=unknown), reason


def _waits_for_unknown_health(decision: Decision) -> bool:
    # The decision's own reason covers neither a verification nor a skipped node other than the first. Every
    # sync lists the Warnings about those again, although each Warning is created only once.
    reasons = (decision.reason, *(event.reason for event in decision.events))
    return Reason.HEALTH_UNKNOWN in reasons
