"""Predict whether a rotation with the MoveFirst strategy moves Pods, and how that move ends."""

from dataclasses import dataclass
from datetime import datetime, timedelta

from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.model.durations import NEVER, ZERO, add_clamped
from hooks.rotation.model.moves import MoveState
from hooks.rotation.model.reason_traits import Harm
from hooks.rotation.model.urgent import OVERTIME
from hooks.rotation.policy.schedule import drift_deadline
from noderotation.forecast.model.engine.move_pace import MovablePods
from noderotation.forecast.model.engine.simulated_node import PlannedMove, SimulatedNode


@dataclass(frozen=True, slots=True)
class MoveTerms:
    """What is known about a move before the new node is Ready."""

    pods: MovablePods
    tests_successor: bool
    soak: timedelta
    """How long the old node is kept after all Pods have been replaced."""
    patience: timedelta
    """How long the move tries to evict a Pod whose eviction is refused."""
    window_closes: datetime
    """When the maintenance window closes, or NEVER if the move may ignore that."""


def terms_of_move(
    situation: Situation,
    node: SimulatedNode,
    start: datetime,
    *,
    is_canary: bool,
    tests_successor: bool,
) -> MoveTerms | None:
    """Return the terms for the move of an attempt that begins at ``start``, or None if it moves no Pod."""
    policy = situation.policy
    if not policy.move_first or node.load.movable is None:
        return None
    calendar = situation.timetable.calendar
    closes = calendar.window_over(start)
    if request := situation.pool.request_for(node.claim.name, start):
        closes = max(closes, request.until)
    overdue = add_clamped(closes, OVERTIME)
    # A node with a hazard is rotated only on its last chance.
    has_hazard = bool(node.load.hazards_at(start))
    is_for_expiry = has_hazard and start < drift_deadline(policy, node.claim)
    is_about_to_expire = is_for_expiry or situation.timetable.is_in_last_window(node.claim, start)
    if is_about_to_expire or calendar.first_open(overdue) <= overdue:
        closes = NEVER
    soak = policy.safety.canary_soak if is_canary else ZERO
    return MoveTerms(
        node.load.movable, tests_successor, soak, policy.safety.recovery_timeout, closes
    )


def predict_move(
    node: SimulatedNode, terms: MoveTerms, now: datetime, record: MoveState | None = None
) -> PlannedMove:
    """Return the move that begins at ``now``, or the rest of the one that ``record`` describes."""
    movable = terms.pods
    start = now if record is None else min(record.started, now)
    refused = movable.keys.intersection(
        hazard.pod
        for hazard in node.load.hazards_at(now)
        if hazard.reason.traits.harm is Harm.REFUSED
    )
    gone = {key for attempt in node.attempts if attempt.move for key in attempt.move.pods}
    whole = movable.timing(tests_successor=terms.tests_successor, without=refused | gone)
    timing = whole.until(add_clamped(max(terms.window_closes, start), OVERTIME) - now)
    end = add_clamped(now, timing.duration)
    if refused:
        end = max(end, add_clamped(start, terms.patience))
    if record is not None and record.recovered is not None and not timing.duration:
        # A relapse restarts the soak.
        end = max(record.recovered, movable.soaks_from)
    return PlannedMove(start, end, now, timing.pods, is_complete=timing is whole)


def end_of_stopped_move(terms: MoveTerms, now: datetime) -> datetime:
    """Return when a move that evicts no further Pod ends, because its moved Pods are healthy and soaked."""
    workloads = terms.pods.workloads
    awaited = [rest for each in workloads for rest in each.awaited]
    if awaited:
        return add_clamped(add_clamped(now, max(awaited)), terms.soak)
    # Pods that have landed on other nodes show nothing about the successor.
    if not any(each.has_arrived for each in workloads):
        return now
    return max(add_clamped(terms.pods.soaks_from, terms.soak), now)
