"""The start check for the permissions of the MoveFirst strategy."""

from hooks.rotation.checks.may_start.candidate import PoolSituation
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import drift_deadline
from hooks.rotation.policy.timetable import last_start


def move_is_permitted(situation: PoolSituation, claim: Claim) -> StartBlocker | None:
    """Return a blocker if noderotation may not move Pods, and the node can still wait for a fix."""
    problem = situation.pool.move_problem
    if not situation.policy.move_first or not problem:
        return None
    at = min(claim.started_at, situation.now)
    overdue = drift_deadline(situation.policy, claim)
    if situation.timetable.is_in_last_window(claim, at) or at >= overdue:
        return None
    calendar = situation.timetable.calendar
    last = last_start(situation.policy, claim)
    until = min(calendar.few_left_from(last, 1) if last < calendar.end else NEVER, overdue)
    return StartBlocker(Reason.MOVE_NOT_PERMITTED, until if until < NEVER else None, problem)
