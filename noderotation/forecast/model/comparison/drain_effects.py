"""Work out what each drain does to the Pods of its node, and for how long it needs a second node."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from hooks.rotation.model.durations import NEVER, ZERO, add_clamped
from hooks.rotation.model.records import Workload
from noderotation.forecast.model.comparison.drains import Drain
from noderotation.forecast.model.comparison.moves import PodMove
from noderotation.forecast.model.engine.simulated_node import SimulatedNode


@dataclass(slots=True)
class DrainEffect:
    """The sum of the moves that one drain causes."""

    # When the node is gone, or NEVER.
    end: datetime
    # When the drain stops each Pod. A Pod that finishes by itself is not stopped.
    stops: list[datetime]
    jobs_killed: int = 0
    is_blocked: bool = False
    has_evictable_pod: bool = False
    has_protected_pod: bool = False


def effects_of(
    drains: Sequence[Drain],
    moves: Mapping[Workload, Sequence[PodMove]],
    job_ends: Mapping[str, datetime],
) -> dict[SimulatedNode, DrainEffect]:
    """Return the effect of each node's drain."""
    effects = {drain.life: DrainEffect(drain.end, []) for drain in drains}
    for workload, own in moves.items():
        for move in own:
            drain = move.drain
            gone = move.left or NEVER
            effect = effects[drain.life]
            if move.how in {"forced", "stuck"}:
                effect.has_protected_pod = True
            else:
                effect.has_evictable_pod = True
            if workload.finite and not kills_job(move, job_ends):
                gone = drain.start if drain.awaits_jobs else job_ends[move.replica.pod.key]
            elif move.left is None:
                effect.is_blocked = True
            else:
                effect.stops.append(move.left)
                effect.jobs_killed += workload.finite
                if move.how == "forced":
                    effect.is_blocked |= not workload.finite
                    gone = add_clamped(drain.start, drain.grace or ZERO)
            effect.end = max(effect.end, gone)
    return effects


def kills_job(move: PodMove, job_ends: Mapping[str, datetime]) -> bool:
    """Return whether the drain stops a Pod that runs to completion before the Pod's assumed end."""
    is_early = move.left is not None and move.left < job_ends[move.replica.pod.key]
    return is_early and not move.drain.awaits_jobs


def extra_node_time(
    life: SimulatedNode, effect: DrainEffect | None, now: datetime, until: datetime
) -> timedelta:
    """Return for how long between ``now`` and ``until`` a second node runs because this one is replaced.

    The second node is launched when an attempt starts or the node expires. If the node is closed to new Pods
    earlier, those Pods are assumed to need the second node from then on.
    """
    periods = [(each.closed or each.start, each.deleted or each.end) for each in life.attempts]
    if effect is not None:
        launch = life.turn or now
        if effect.has_protected_pod and not (effect.has_evictable_pod or life.has_new_node_first):
            # Karpenter provisions no node for a Pod that it cannot evict.
            launch = min(effect.stops, default=NEVER)
        periods.append((launch, effect.end))
    total = ZERO
    counted_until = now
    for start, end in periods:
        begin = max(start, counted_until)
        stop = min(end or until, until)
        if begin < stop:
            total += stop - begin
            counted_until = stop
    return total
