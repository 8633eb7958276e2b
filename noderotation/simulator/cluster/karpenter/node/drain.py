"""A drain: which Pods it waits for, whom it evicts next, and whom it deletes because time runs out.

Owns the decisions, pure. Leaves the calls to
:mod:`noderotation.simulator.cluster.karpenter.node.termination`. Seen in
``pkg/controllers/node/termination/terminator/terminator.go``.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from noderotation.simulator.cluster.karpenter.pods import (
    STUCK_AFTER,
    grace_of,
    holds_up_drain,
    is_critical,
    is_evictable,
    is_of_daemon_set,
    protected_until,
)
from noderotation.simulator.cluster.karpenter.times import deleted_at
from noderotation.simulator.cluster.objects import Obj, is_terminating

_A_SECOND = timedelta(seconds=1)


@dataclass(frozen=True, slots=True)
class DrainStep:
    """What to do with a Node's Pods now."""

    waiting: Sequence[Obj]
    """All that still hold the drain up."""
    evict: Sequence[Obj]
    """Those of the first group that isn't empty that may be evicted."""
    delete: Sequence[tuple[Obj, int]]
    """Those whose own grace would end after the Node's deadline, with the seconds that are left."""
    look_again: Sequence[datetime]
    """When one of these answers may change by itself."""


def drain_step(pods: Iterable[Obj], now: datetime, deadline: datetime | None) -> DrainStep:
    """Return the next step of a drain; ``deadline`` is when the Node goes in any case."""
    waiting = [pod for pod in pods if holds_up_drain(pod, now)]
    evict = [pod for pod in _first_group(waiting) if is_evictable(pod, now)]
    delete: list[tuple[Obj, int]] = []
    look_again: list[datetime] = []
    for pod in waiting:
        ends = deleted_at(pod)
        # A Pod that is stuck in Terminating stops blocking the drain.
        if ends is not None:
            look_again.append(ends + STUCK_AFTER + _A_SECOND)
        if (protected := protected_until(pod)) is not None:
            look_again.append(protected)
        if deadline is None:
            continue
        # A Pod is deleted in time for its grace period to end by the deadline.
        last_call = deadline - grace_of(pod)
        if not is_terminating(pod):
            look_again.append(last_call)
        # A second delete helps only if the Pod would otherwise outlast the deadline.
        if now >= last_call and (ends is None or ends > deadline):
            seconds_left = max(int((deadline - now).total_seconds()), 1)
            delete.append((pod, seconds_left))
    return DrainStep(waiting=waiting, evict=evict, delete=delete, look_again=look_again)


def _first_group(pods: Sequence[Obj]) -> list[Obj]:
    """Return the Pods that go next: ordinary ones, their DaemonSets, then the critical ones."""
    groups: dict[tuple[bool, bool], list[Obj]] = {}
    for pod in pods:
        groups.setdefault((is_critical(pod), is_of_daemon_set(pod)), []).append(pod)
    return groups[min(groups)] if groups else []
