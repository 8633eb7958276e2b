"""Work out how long a NodePool waits, and when its due nodes will have been rotated.

These are the columns NEXT and DONE of ``noderotation status``. The simulation assumes that rotations
succeed and that Pods find nodes. If the cluster contradicts that assumption now, the times are unknown.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_start.replacements import replacement_blocker
from hooks.rotation.checks.may_start.start import POOL_CHECKS, first_blocker
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.schedule import duration_or_none
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import SimulatedNode
from noderotation.forecast.model.plan.draining import is_shutting_down

_VERIFYING: Final = frozenset({Reason.AWAITING_REPLACEMENT, Reason.AWAITING_CANARY})


@dataclass(frozen=True, slots=True)
class Outlook:
    """When a NodePool's wait ends, and when its due nodes will have been rotated. None means unknown."""

    next: datetime | None = None
    done: datetime | None = None
    is_stalled: bool = False
    """Whether the cluster contradicts the simulation."""
    start: datetime | None = None
    """When the next rotation of a due node starts."""


@dataclass(frozen=True, slots=True)
class Timers:
    """The times at which the waits of a NodePool can end."""

    phase_limits: Sequence[datetime | None]
    """When the phase of each rotation in progress reaches its time limit, or is expected to end."""
    drain_limits: Sequence[datetime]
    verifications: Sequence[datetime]
    next_due: datetime | None
    """When the next node becomes due, or may be tried again."""
    stuck_workloads: frozenset[str]
    """The workloads that a drain in any NodePool still reserves although its time limit has passed."""
    returns: Sequence[datetime]
    """When each failing move goes back, which changes what the whole NodePool waits for."""


def outlook_of(
    lane: Observation,
    situation: Situation | None,
    decision: Decision,
    left: Sequence[SimulatedNode],
    timers: Timers,
) -> Outlook:
    """Return the outlook of a NodePool. ``left`` holds the nodes that are due or are being rotated.

    ``lane`` is the NodePool's free lane if it has one, and ``decision`` is what a sync decides for that lane.
    """
    now = lane.now
    if situation is None:
        return Outlook(_first_after(now, timers.phase_limits))
    rotating = {each.anchor for each in lane.pool.lanes}
    waiting = [
        node for node in left if not (node.claim.name in rotating or node.skip_cause or node.drift)
    ]
    attempts = (node.attempts[0] for node in waiting if node.attempts)
    first = min(attempts, key=lambda attempt: attempt.start, default=None)
    start = None if first is None else first.start
    idle = decision.step is Step.IDLE
    blocker = first_blocker(situation, POOL_CHECKS)
    # A NodePool that has selected a node and waits for its turn starts at its next sync.
    has_turn = idle and decision.claim is not None and decision.reason is Reason.WORKLOAD_BUSY
    # The simulation starts a rotation at once, so it does not know what the real NodePool waits for.
    unforeseen = idle and not has_turn and start is not None and start <= now
    is_empty = any(c.name == lane.lane.anchor and is_shutting_down(c, now) for c in lane.claims)
    missing = replacement_blocker(lane, situation.policy) if situation.policy.recreate else None
    stuck = (
        (decision.reason is Reason.DRAIN_STUCK and not is_empty)
        or any(limit < now for limit in timers.drain_limits)
        # A Recreate rotation has waited for its new node for longer than readyTimeout.
        or (missing is not None and missing.overdue)
        or (bool(waiting) and all(node.load.workloads & timers.stuck_workloads for node in waiting))
        # The simulation rotates the node on its last chance, but no last chance ends the wait for a Pod.
        or (
            decision.reason is Reason.AWAITING_REPLACEMENT
            and blocker is None
            and first is not None
            and first.last_chance
        )
    )
    times: Sequence[datetime | None]
    if lane.lane.anchor is not None:
        times = timers.phase_limits
    elif decision.reason is Reason.REPEATED_RETURNS and start is not None and start > now:
        # The wait of all nodes ends with the window, but a wait for another image can follow it.
        times = [start]
    elif blocker is not None and blocker.until is not None:
        times = [blocker.until]
    elif has_turn:
        times = [now + decision.resync_after]
    elif start is not None:
        times = [] if stuck else [start]
    elif decision.reason in _VERIFYING:
        times = timers.verifications or timers.phase_limits
    else:
        next_due = timers.next_due if blocker is None and not left else None
        times = [] if waiting else [*timers.phase_limits, next_due]
    blocked = stuck or unforeseen or (bool(waiting) and start is None)
    return Outlook(
        next=_first_after(now, [*times, *timers.returns]),
        done=None if blocked else _last_end(left),
        is_stalled=stuck or unforeseen,
        start=None if stuck else _first_after(now, [start]),
    )


def stuck_workloads(fleet: Fleet, now: datetime) -> frozenset[str]:
    """Return the workloads of the drains that have lasted longer than their ``terminationGracePeriod``."""
    stuck: set[str] = set()
    for lane in (lane for pool in fleet.pools() for lane in pool.active_lanes):
        claim = fleet.claim(lane.anchor or "")
        if claim is not None and claim.drained_at is not None:
            continue
        grace = claim and duration_or_none(claim.termination_grace_period)
        if claim and grace and claim.deleting_since and now - claim.deleting_since > grace:
            stuck |= lane.reserved
    return frozenset(stuck)


def _first_after(now: datetime, times: Iterable[datetime | None]) -> datetime | None:
    return min((time for time in times if time is not None and time > now), default=None)


def _last_end(left: Sequence[SimulatedNode]) -> datetime | None:
    replacements = (node.rotation or node.drift for node in left if not node.missed)
    ends = [each.end if each else None for each in replacements]
    # The end of a Job is only a guess.
    is_known = all(ends) and not any(node.load.awaits_jobs for node in left if not node.missed)
    return max(filter(None, ends), default=None) if is_known else None
