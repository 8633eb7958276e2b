"""Decides whether a node can be on its last chance, independently of noderotation's own schedule.

noderotation schedules its queue backwards, lane by lane. This module only compares two amounts of time:
how long the maintenance windows are still open, and how long the rotations could take. It assumes that
every rotation takes as long as it can and that all run one after another, so a node that is not on its
last chance here certainly has time left. Like :mod:`.windows`, it does not know exclusions.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from simulator.verdict.deadlines import deadline_of
from simulator.verdict.history import Object
from simulator.verdict.policies import seconds_of, specs_over
from simulator.verdict.queries import World, is_leaving, of_pool
from simulator.verdict.times import NEVER, parse_duration
from simulator.verdict.windows import is_open

_STEP = timedelta(minutes=1)
"""Maintenance windows begin and end on whole minutes."""
_SYNC_MARGIN = timedelta(minutes=2)
_DRAIN_WITHOUT_GRACE_PERIOD = timedelta(hours=1)


def grace_period_of(claim: Object) -> timedelta | None:
    """Return the NodeClaim's terminationGracePeriod, or None if its drain has no time limit."""
    return parse_duration(claim.get("spec", {}).get("terminationGracePeriod", NEVER))


def can_be_last_chance(world: World, pool: str, claim: Object, now: datetime) -> bool:
    """Return whether waiting could make the NodeClaim, or one that expires after it, miss its deadline."""
    own = deadline_of(claim)
    if own is None:
        return False
    others = (
        other
        for other in of_pool(world, "NodeClaim", pool)
        if not is_leaving(other) and other["metadata"]["name"] != claim["metadata"]["name"]
    )
    queue = sorted([own, *(end for end in map(deadline_of, others) if end and end >= own)])
    drain = grace_period_of(claim) or _DRAIN_WITHOUT_GRACE_PERIOD
    return any(_is_tight(spec, queue, drain, now) for spec in specs_over(world, pool))


def _is_tight(spec: Object, deadlines: list[datetime], drain: timedelta, now: datetime) -> bool:
    """Return whether the windows are too short for the rotations up to one of the sorted deadlines."""
    pulling = seconds_of(spec, "prePull.timeout") if spec.get("prePull", {}).get("enabled") else 0
    rotation = (
        timedelta(seconds=seconds_of(spec, "surge.readyTimeout") + pulling) + drain + _SYNC_MARGIN
    )
    pause = max(seconds_of(spec, "surge.cooldownAfter"), seconds_of(spec, "safety.recoveryTimeout"))
    turn = rotation + timedelta(seconds=pause)
    at, open_time = now, timedelta()
    # Each node must wait for those before it, and the first one for a rotation that has just begun.
    for turns, deadline in enumerate(deadlines, 1):
        while open_time <= turns * turn + _STEP:
            if at >= deadline - rotation:
                return True
            open_time += _STEP if is_open({"spec": spec}, at) else timedelta()
            at += _STEP
    return False
