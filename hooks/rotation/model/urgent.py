"""Defines the requests that open a window for a few nodes: ``noderotation rotate --now``, and repairs.

Each is stored as JSON in an annotation of the NodePool.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.durations import MAX_CLOCK_SKEW, ZERO
from hooks.rotation.model.records import Workload

MAX_DURATION: Final = timedelta(hours=24)
OVERTIME: Final = timedelta(hours=1)
"""How long after the end of its maintenance window, or of its request, a move still evicts Pods."""
EVICTION_TIME: Final = timedelta(minutes=3)
"""How long the Drifted Nodes stay closed for the eviction of a dead Pod, unless its new node is starting."""


@dataclass(frozen=True, slots=True)
class UrgentRequest:
    """A maintenance window that is opened once, for a few NodeClaims."""

    since: datetime
    until: datetime
    claims: frozenset[str]

    def is_plausible(self, now: datetime) -> bool:
        """Return whether the request has begun, and lasts no longer than a request may."""
        return self.since <= now + MAX_CLOCK_SKEW and self.until - self.since <= MAX_DURATION

    def is_open(self, now: datetime, overtime: timedelta = ZERO) -> bool:
        """Return whether the request applies now. A rotation in progress has an ``overtime``."""
        return self.is_plausible(now) and now < self.until + overtime


@dataclass(frozen=True, slots=True)
class Eviction:
    """The decision to evict a workload's dead Pods from a Drifted node, which then stays closed."""

    claim: str
    workload: Workload
    at: datetime
    """When the eviction was decided."""
    in_vain: bool = False
    """Whether the replacement has failed too, or has found no node. That clears the node."""

    def is_open(self, now: datetime) -> bool:
        """Return whether the Pods may be evicted now."""
        return not self.in_vain and abs(now - self.at) < EVICTION_TIME

    def is_of(self, workload: Workload) -> bool:
        """Return whether the dead Pods belong to the workload."""
        return self.workload.identity == workload.identity

    def is_for(self, claim: str, workload: Workload, now: datetime) -> bool:
        """Return whether the workload's dead Pods may be evicted from the named NodeClaim's node now."""
        return self.claim == claim and self.is_of(workload) and self.is_open(now)


@dataclass(frozen=True, slots=True)
class Repairs(UrgentRequest):
    """The request that the hook server writes itself. Its ``claims`` are a part of the ``broken`` ones."""

    broken: frozenset[str]
    """The Drifted NodeClaims with dead Pods that cannot be evicted. They go first in any window."""
    evictions: tuple[Eviction, ...] = ()
    """The evictions of dead Pods, oldest first."""


def open_until(request: UrgentRequest | None, now: datetime) -> datetime | None:
    """Return when the request ends, or None if it is not open."""
    return request.until if request is not None and request.is_open(now) else None
