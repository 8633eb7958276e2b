"""Whether a node of this pool may be given up now, and if not, why not and until when.

Owns :data:`GATES`, the one list. It holds every start, every retry of a failed attempt, and a
fallback until its very delete: a new gate is a function here and a line in that list. Nothing of it
touches a rotation that has a successor to wait for; that goes on when its window closes.
"""

from __future__ import annotations

from collections.abc import Callable, Container
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final, TypeAlias

from hooks.rotation.model.durations import shifted
from hooks.rotation.model.objects import Claim, ClaimState, Malformed, Policy, Pool, Stamp
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.due import is_excluded
from hooks.rotation.policy.findings import fatal_findings
from hooks.rotation.policy.schedule import derive, failure_pause
from hooks.rotation.policy.windows import next_opening, open_occurrence


@dataclass(frozen=True, slots=True)
class StartBlocker:
    """A shut gate: why, until when (None: until something changes), and a sentence for people."""

    reason: Reason
    until: datetime | None = None
    detail: str = ""
    overdue: bool = False
    """To wait is normal here, but not for so long."""


@dataclass(frozen=True, slots=True)
class Situation:
    """All that a gate may look at: a pool under its policy, at one moment.

    ``still_drains`` names a NodeClaim of the pool that we deleted and that isn't gone yet.
    """

    now: datetime
    pool: Pool
    policy: Policy
    suspended: bool
    still_drains: str | None


def shut_gate(situation: Situation) -> StartBlocker | None:
    """The first gate that is shut; None: all are open."""
    for gate in GATES:
        shut = gate(situation)
        if shut is not None:
            return shut
    return None


def still_draining(claims: tuple[Claim, ...], named: Container[str] = ()) -> str | None:
    """Name a claim that we deleted and that still drains, unless another lane has ``named`` it."""
    for claim in claims:
        if claim.deleting and claim.state is ClaimState.DRAINING and claim.name not in named:
            return claim.name
    return None


def _fatal_finding(seen: Situation) -> StartBlocker | None:
    schedule = derive(seen.policy, seen.pool, seen.now)
    fatal = fatal_findings(seen.policy, seen.pool, schedule)
    if not fatal:
        return None
    return StartBlocker(
        Reason.FATAL_FINDING, detail="; ".join(f"{f.code}: {f.message}" for f in fatal)
    )


def _suspended(seen: Situation) -> StartBlocker | None:
    if seen.suspended:
        return StartBlocker(Reason.SUSPENDED, detail="NODEROTATION_SUSPEND is set")
    if seen.policy.suspend:
        return StartBlocker(Reason.SUSPENDED, detail=f"policy {seen.policy.name} is suspended")
    return None


def _frozen(seen: Situation) -> StartBlocker | None:
    freeze = seen.pool.freeze
    if isinstance(freeze, Malformed):
        return StartBlocker(Reason.MALFORMED_STATE, detail=f"freeze is unreadable: {freeze.text!r}")
    return StartBlocker(Reason.FROZEN, freeze) if freeze is not None and seen.now < freeze else None


def _outside_the_window(seen: Situation) -> StartBlocker | None:
    if open_occurrence(seen.policy.windows, seen.now) is not None:
        return None
    return StartBlocker(Reason.OUTSIDE_WINDOW, next_opening(seen.policy.windows, seen.now))


def _excluded(seen: Situation) -> StartBlocker | None:
    exclusion = is_excluded(seen.policy, seen.now)
    return (
        None
        if exclusion is None
        else StartBlocker(Reason.EXCLUDED, exclusion.end, exclusion.reason)
    )


def _one_at_a_time(seen: Situation) -> StartBlocker | None:
    if seen.still_drains is None:
        return None
    return StartBlocker(Reason.DRAINING, detail=f"{seen.still_drains} still drains")


def _cooling_down(seen: Situation) -> StartBlocker | None:
    last, pause = seen.pool.last_rotation_at, seen.policy.cooldown_after
    return _since(last, pause, seen.now, Reason.COOLING_DOWN, "last-rotation-at")


def _pausing(seen: Situation) -> StartBlocker | None:
    last, pause = seen.pool.last_failure_at, failure_pause(seen.policy)
    return _since(last, pause, seen.now, Reason.FAILURE_PAUSE, "last-failure-at")


def _since(
    stamp: Stamp, pause: timedelta, now: datetime, reason: Reason, key: str
) -> StartBlocker | None:
    if stamp is None:
        return None
    if isinstance(stamp, Malformed):
        return StartBlocker(Reason.MALFORMED_STATE, detail=f"{key} is unreadable: {stamp.text!r}")
    return StartBlocker(reason, shifted(stamp, pause)) if now - stamp < pause else None


def _not_ready(seen: Situation) -> StartBlocker | None:
    """Karpenter makes no nodes for such a pool: no successor would come, nor a replacement."""
    why = seen.pool.not_ready or (seen.pool.not_registering if seen.policy.recreate else None)
    return None if why is None else StartBlocker(Reason.NODE_POOL_NOT_READY, detail=why)


def _dry_run(seen: Situation) -> StartBlocker | None:
    if not seen.policy.dry_run:
        return None
    return StartBlocker(Reason.DRY_RUN, detail=f"policy {seen.policy.name} is a dry run")


Rule: TypeAlias = Callable[[Situation], StartBlocker | None]
GATES: Final[tuple[Rule, ...]] = (
    _fatal_finding,
    _suspended,
    _frozen,
    _outside_the_window,
    _excluded,
    _one_at_a_time,
    _cooling_down,
    _pausing,
    _not_ready,
    _dry_run,
)
"""In the order in which they are told. The dry run comes last: it says what would start otherwise."""
