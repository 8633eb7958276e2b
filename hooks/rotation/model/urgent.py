"""Defines the request of ``noderotation rotate --now``, which opens a window for a few nodes.

It is stored as JSON in an annotation of the NodePool.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.durations import MAX_CLOCK_SKEW, ZERO

MAX_DURATION: Final = timedelta(hours=24)
OVERTIME: Final = timedelta(hours=1)
"""How long after the end of its maintenance window, or of its request, a move still evicts Pods."""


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
