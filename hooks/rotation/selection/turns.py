"""Says which NodeClaims can be rotated soon, from the sync request and without API calls."""

from datetime import datetime

from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_start.node_checks import claim_is_idle, claim_is_ready
from hooks.rotation.checks.may_start.pool_checks import failure_pause_is_over
from hooks.rotation.checks.may_start.retries import node_may_be_tried_again
from hooks.rotation.model.durations import NEVER, ZERO, known
from hooks.rotation.model.lane import working_lanes
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.backlog import free_lanes
from hooks.rotation.policy.due import is_due


def first_start(situation: Situation, claim: Claim) -> datetime:
    """Return when the NodeClaim's rotation could start if no other node were ahead of it, or NEVER."""
    if claim_is_idle(situation, claim) or claim_is_ready(situation, claim):
        return NEVER
    timetable = situation.timetable
    start = situation.now
    if not is_due(timetable, claim, start):
        early = situation.ahead.times.get(claim.name, NEVER)
        start = max(start, min(timetable.due_at(claim, start), early))
    for blocker in (failure_pause_is_over(situation), node_may_be_tried_again(situation, claim)):
        if blocker is not None:
            start = max(start, blocker.until or NEVER)
    return timetable.calendar.first_open(start)


def count_starts(situation: Situation, until: datetime) -> int:
    """Return how many rotations can start by ``until``, if each takes as long as expected."""
    policy = situation.policy
    calendar = situation.timetable.calendar
    claims = {claim.name: claim for claim in situation.obs.claims}
    count = 0
    for lane in free_lanes(policy, situation.pool, claims, situation.now):
        if calendar.first_open(lane.at) <= until:
            periods = calendar.between(lane.at, until)
            open_time = sum((min(p.end, until) - max(p.start, lane.at) for p in periods), ZERO)
            count += open_time // situation.schedule.start_interval + 1
    return count


def are_all_lanes_stuck(situation: Situation) -> bool:
    """Return whether each lane has a rotation that has lasted longer than any should."""
    started = {claim.name: claim.started_at for claim in situation.obs.claims}
    for lane in working_lanes(situation.pool.lanes, situation.policy.parallelism):
        began = known(started.get(lane.claim, NEVER)) or known(lane.draining_at) or situation.now
        if lane.anchor is None or situation.now - began <= situation.schedule.max_rotation_time:
            return False
    return True
