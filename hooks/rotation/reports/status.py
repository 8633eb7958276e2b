"""What the status of a RotationPolicy says: the pools that it governs, its windows, its Ready condition.

Made from policies and NodePools alone, so that a fleet of NodeClaims isn't sent at every change.
Nothing is ever decided on it. What depends on the clock changes at edges only: when a window or an
exclusion begins or ends, and when a freeze ends.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final

from hooks.rotation.model.objects import BrokenPolicy, Policy, Pool
from hooks.rotation.policy.due import next_gate_edge
from hooks.rotation.policy.findings import findings
from hooks.rotation.policy.schedule import derive
from hooks.rotation.policy.unrotatable import unrotatable
from hooks.rotation.policy.windows import next_opening, open_occurrence
from hooks.rotation.reports.held_by import policy_holds, pool_holds
from hooks.rotation.reports.ready_condition import Ready, Shown, Standing, ready, standing
from hooks.rotation.state.lanes import in_flight, lanes_of

MOST_POOLS: Final = 50
"""How many pools are told one by one; the counts are of all."""
LONGEST_WAIT: Final = timedelta(hours=1)
"""Metacontroller counts nanoseconds in 64 bits: an edge in a far century would overflow to now."""
_LONGEST_NAME: Final = 253
"""An anchor may be any text; the CRD takes no longer one, nor would it be a NodeClaim's name."""


class Phase(StrEnum):
    """Where a pool's rotation is, as far as its annotations tell."""

    IDLE = "Idle"
    SURGING = "Surging"
    DRAINING = "Draining"


@dataclass(frozen=True, slots=True)
class PoolStatus:
    """One governed pool; what can't be known is None, as all figures under a broken policy."""

    name: str
    phase: Phase
    node_claim: str | None = None
    age_threshold: timedelta | None = None
    """A, which may be negative."""
    capacity: int | None = None
    """C."""
    last_rotation_at: datetime | None = None
    findings: tuple[str, ...] = ()
    """Codes."""
    rotations: tuple[tuple[str, Phase], ...] = ()
    """NodeClaim and phase of each, while there are several."""


@dataclass(frozen=True, slots=True)
class PolicyStatus:
    """The whole status, and when it may next change by the clock."""

    generation: int
    matched: int
    rotating: int
    window_open: bool | None
    """None: the windows can't be read."""
    next_window: datetime | None
    pools: tuple[PoolStatus, ...]
    ready: Ready
    look_again: timedelta
    held_by: tuple[str, ...] = ()
    """The word of each hold, of the policy or of any of its pools."""


def status_of(
    policy: Policy | BrokenPolicy,
    policies: tuple[Policy | BrokenPolicy, ...],
    pools: tuple[Pool, ...],
    shown: Shown | None,
    now: datetime,
    *,
    suspended: bool = False,
) -> PolicyStatus:
    """The status of a policy among ``policies`` (itself one of them); ``shown`` is its condition so far.

    ``pools`` may lack those that the policy doesn't select. Their order doesn't matter.
    """
    stands = standing(policy, policies, pools)
    window_open, next_window, edge = None, None, None
    holds = [hold for pool in stands.governed for hold in pool_holds(pool, policy, now)]
    if isinstance(policy, Policy):
        window_open = open_occurrence(policy.windows, now) is not None
        next_window = next_opening(policy.windows, now)
        edge = next_gate_edge(policy, now)
        holds += policy_holds(policy, now, suspended=suspended)
    edge = min(filter(None, (edge, *(hold.until for hold in holds))), default=None)
    return PolicyStatus(
        generation=policy.generation,
        matched=len(stands.governed),
        rotating=sum(bool(in_flight(pool)) for pool in stands.governed),
        window_open=window_open,
        next_window=next_window,
        pools=_pools(stands, now),
        ready=ready(stands, shown, now, suspended=suspended),
        held_by=tuple(sorted({hold.word for hold in holds})),
        look_again=LONGEST_WAIT if edge is None else min(edge - now, LONGEST_WAIT),
    )


def phase_of(pool: Pool) -> Phase:
    """Where the pool's rotation is: draining as soon as its delete is decided."""
    if pool.anchor is None:
        return Phase.IDLE
    return Phase.DRAINING if pool.delete_decided else Phase.SURGING


def _pools(stands: Standing, now: datetime) -> tuple[PoolStatus, ...]:
    governed = stands.governed[:MOST_POOLS]
    policy = stands.policy
    if isinstance(policy, BrokenPolicy):
        return tuple(_bare(pool) for pool in governed)
    return tuple(_with_figures(policy, pool, now) for pool in governed)


def _bare(pool: Pool) -> PoolStatus:
    ends = (lane.last_rotation_at for lane in lanes_of(pool))
    rotations = tuple((e.anchor[:_LONGEST_NAME], phase_of(e)) for e in lanes_of(pool) if e.anchor)
    claim, phase = rotations[0] if rotations else (None, Phase.IDLE)
    return PoolStatus(
        name=pool.name,
        phase=phase,
        node_claim=claim,
        rotations=rotations if len(rotations) > 1 else (),
        last_rotation_at=max((end for end in ends if isinstance(end, datetime)), default=None),
    )


def _with_figures(policy: Policy, pool: Pool, now: datetime) -> PoolStatus:
    schedule = derive(policy, pool, now)
    found = (*findings(policy, pool, (), schedule, now), *unrotatable(policy, pool))
    return replace(
        _bare(pool),
        age_threshold=schedule.age_threshold,
        capacity=schedule.capacity,
        findings=tuple(finding.code for finding in found),
    )
