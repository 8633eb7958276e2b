"""Predict when the drains of a forecast move each Pod of a workload, and when no replica is Ready.

The rules are those of Karpenter's drain. Karpenter evicts all Pods of a node at once, as far as
PodDisruptionBudgets (PDBs) and ``do-not-disrupt`` allow. If the NodeClaim has a ``terminationGracePeriod``,
Karpenter deletes each remaining Pod so early that the Pod's own grace period ends with that of the node.

A Pod that the MoveFirst strategy evicts before the drain has the times of that move instead.

As in the rest of the forecast, a Pod moves to the node that replaces its node.
"""

from bisect import insort
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from itertools import groupby
from typing import Literal, NamedTuple

from hooks import names
from hooks.rotation.model.durations import NEVER, ZERO, add_clamped
from hooks.rotation.model.records import Workload
from noderotation.forecast.model.comparison.drains import Drain
from noderotation.forecast.model.comparison.replicas import Replica
from noderotation.forecast.model.engine.graceful_drain import Protection
from noderotation.forecast.model.engine.job_ends import protection_period
from noderotation.forecast.model.engine.simulated_node import SimulatedNode


class PodMove(NamedTuple):
    """What one drain does to one Pod, or to the Pod that has replaced it."""

    replica: Replica
    drain: Drain
    # "rolled" means that the new Pod starts first, after a restart by the graceful drain or a detach.
    # "stuck" means that the Pod blocks the drain forever.
    how: Literal["evicted", "forced", "rolled", "stuck"]
    # When the Pod stops, or None if the drain is stuck.
    left: datetime | None = None
    # When the new Pod is Ready, or None if no new Pod is created or gets a node.
    back: datetime | None = None


class Outage(NamedTuple):
    """A period in which a workload has no Ready Pod."""

    workload: Workload
    # The number of the workload's Pods, including those that are not Ready.
    replicas: int
    start: datetime
    # None if the Pod has no owner that would create it again, or if the new Pods get no node.
    end: datetime | None
    # The node whose drain stops the last replica.
    life: SimulatedNode

    @property
    def pool(self) -> str:
        """The name of the NodePool whose node takes the last replica with it."""
        return self.life.claim.pool


def moves_of(
    workload: Workload,
    replicas: Sequence[Replica],
    drains: Mapping[str, Sequence[Drain]],
    protection: Protection,
) -> list[PodMove]:
    """Return the moves of a workload's Pods, in the order of the drains.

    ``drains`` has the drains of each existing node and of its replacements, by NodeClaim name.
    """
    turns = sorted(
        (
            (drain, replica)
            for replica in replicas
            if replica.claim is not None
            for drain in drains.get(replica.claim.name, ())
        ),
        key=lambda turn: turn[0].start,
    )
    moves: list[PodMove] = []
    last: dict[str, PodMove] = {}
    returns: defaultdict[str, list[datetime]] = defaultdict(list)
    for drain, replica in turns:
        before = last.get(replica.pod.name)
        if before is not None and (before.back is None or workload.finite):
            continue
        started = replica.pod.started if before is None else before.back
        budget_returns = returns[replica.budgets[0].name] if replica.budgets else []
        evictable = _protection_end(replica, drain, started or NEVER)
        allowed = evictable and _pdb_opening(replica, drain, evictable, budget_returns)
        if moved := _moved_first(replica, replicas, drain, protection):
            move = moved
        elif replica.stranded:
            # The graceful drain waits in vain, and the Pod uses up its share of the PDB for good.
            move = _move(replica, drain, allowed)._replace(back=None)
            if move.left is not None:
                budget_returns.append(NEVER)
        elif evictable and protection.rolls and replica.pod.ready:
            ready = add_clamped(max(evictable, drain.capacity_at), replica.start_time)
            given_up = max(allowed or ready, add_clamped(evictable, protection.timeout))
            move = _move(replica, drain, min(ready, given_up))
            if move.how == "evicted":
                move = move._replace(how="rolled" if move.left == ready else "evicted", back=ready)
        else:
            if allowed and protection.keeps_last and replica.pod.ready:
                relieved = _replacement_ready(replica, replicas, last, allowed)
                allowed = min(relieved, add_clamped(allowed, protection.timeout))
            move = _move(replica, drain, allowed)
        if move.back is not None:
            insort(budget_returns, move.back)
        moves.append(move)
        last[replica.pod.name] = move
    return moves


def _moved_first(
    replica: Replica, replicas: Sequence[Replica], drain: Drain, protection: Protection
) -> PodMove | None:
    """Return the move of a Pod that noderotation evicts before the drain, or None for any other Pod."""
    life = drain.life
    # noderotation evicts an unready Pod just before the drain, which would wait for it.
    is_released = replica.pod.key in life.load.protected.released
    if is_released and not replica.pod.ready and life.rotation and life.has_new_node_first:
        return _move(replica, drain, drain.start)
    for planned in (attempt.move for attempt in life.attempts):
        if planned is None or (times := planned.pods.get(replica.pod.key)) is None:
            continue
        left = add_clamped(planned.counted_from, times.evicted)
        back = add_clamped(planned.counted_from, times.replaced)
        # A move gets past a closed PDB only with an extra Pod.
        if protection.rolls or any(pdb.never_allows for pdb in replica.budgets):
            return PodMove(replica, drain, "rolled", back, back)
        if len(replicas) == 1:
            # The outage is compared with that of a drain, so both must assume the same start time.
            back = add_clamped(left, replica.start_time)
        return PodMove(replica, drain, "evicted", left, back)
    return None


def tied_moves(moves: Sequence[PodMove]) -> list[PodMove]:
    """Correct the moves of Pods whose replacements cannot start until all of them have left the node."""
    result: list[PodMove] = []
    for _, group in groupby(moves, lambda move: move.drain.life):
        own = []
        evicted = 0
        for move in group:
            # No replacement becomes Ready, so a PDB that is used up does not open again.
            is_blocked = any(evicted >= max(pdb.allowed, 1) for pdb in move.replica.budgets)
            own.append(_move(move.replica, move.drain, None) if is_blocked else move)
            evicted += move.replica.pod.ready
        returns = [move.back for move in own if move.back]
        back = max(returns) if len(returns) == len(own) else None
        result += (move._replace(back=back) for move in own)
        if back is None:
            break
    return result


def _replacement_ready(
    replica: Replica, replicas: Sequence[Replica], last: Mapping[str, PodMove], at: datetime
) -> datetime:
    """Return the first time from ``at`` on at which another Pod of the workload is Ready."""
    returns = []
    for other in (each for each in replicas if each is not replica and each.pod.ready):
        move = last.get(other.pod.name)
        if not (move and move.left and move.back and move.left <= at < move.back):
            return at
        returns.append(move.back)
    return min(returns, default=at)


def _protection_end(replica: Replica, drain: Drain, started: datetime) -> datetime | None:
    """Return when ``do-not-disrupt`` lets the drain evict the Pod, or None if it never does."""
    if replica.pod.do_not_disrupt == names.TRUE:
        return None
    period = protection_period(replica.pod)
    if period is None or started == NEVER:
        return drain.start
    return max(drain.start, add_clamped(started, period))


def _pdb_opening(
    replica: Replica, drain: Drain, earliest: datetime, returns: Sequence[datetime]
) -> datetime | None:
    """Return when the Pod's PDB allows the eviction, or None if the PDB never does.

    ``returns`` are the sorted times at which the PDB's previously evicted Pods are Ready again.
    """
    if not replica.budgets:
        return earliest
    # As in the plan, a PDB that is exhausted now still blocks the drain of the existing nodes.
    is_exhausted = replica.exhausted_budget and not drain.life.generation
    if replica.lasting_blocker or is_exhausted:
        return None
    allowed = max(replica.budgets[0].allowed, 1)
    opening = max(earliest, returns[-allowed]) if len(returns) >= allowed else earliest
    return None if opening == NEVER else opening


def _move(replica: Replica, drain: Drain, evicted: datetime | None) -> PodMove:
    """Return the move of a Pod that can be evicted at ``evicted``, unless Karpenter deletes it earlier."""
    pod = replica.pod
    is_forced = False
    if drain.grace is not None:
        deleted = add_clamped(drain.start, max(drain.grace - pod.grace, ZERO))
        if evicted is None or deleted < evicted or pod.grace >= drain.grace:
            evicted = deleted
            is_forced = True
    if evicted is None:
        return PodMove(replica, drain, "stuck")
    back = None
    if pod.controller_kind:
        back = add_clamped(max(evicted, drain.capacity_at), replica.start_time)
    return PodMove(replica, drain, "forced" if is_forced else "evicted", evicted, back)


def outages_of(
    workload: Workload, replicas: Sequence[Replica], moves: Sequence[PodMove]
) -> Iterator[Outage]:
    """Yield the periods in which the moves leave the workload without a Ready Pod."""
    ready = sum(replica.pod.ready for replica in replicas)
    if workload.finite or not ready or len(moves) < ready:
        return
    current: Outage | None = None
    for at, away, move in _pods_away(moves):
        if current is None and away == ready:
            current = Outage(workload, len(replicas), at, None, move.drain.life)
        elif current is not None and away < ready:
            yield current._replace(end=at)
            current = None
    if current is not None:
        yield current


def most_pods_away(moves: Sequence[PodMove]) -> int:
    """Return the largest number of Ready Pods that the moves take from a workload at once."""
    return max((away for _, away, _ in _pods_away(moves)), default=0)


def _pods_away(moves: Sequence[PodMove]) -> Iterator[tuple[datetime, int, PodMove]]:
    """Yield each time at which a Ready Pod leaves or returns, the number of missing Pods, and the move."""
    gaps = [m for m in moves if m.replica.pod.ready and m.left and m.left != m.back]
    edges = sorted(
        (at, step, n)
        for n, move in enumerate(gaps)
        for at, step in ((move.left, 1), (move.back, -1))
        if at is not None
    )
    # The gaps of one Pod can overlap, if its new node is drained before the Pod is Ready there.
    away: dict[str, int] = {}
    for at, step, n in edges:
        pod = gaps[n].replica.pod.name
        away[pod] = away.get(pod, 0) + step
        if not away[pod]:
            del away[pod]
        yield at, len(away), gaps[n]
