"""Where a pool stands now. Its reason is that of the very pass that the hooks would make."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from forecast.model import causes
from forecast.model.fleet import Fleet
from forecast.model.flights import Flight, flights
from forecast.model.life import Life
from hooks.rotation.checks.drain_blockers import blockers
from hooks.rotation.context import View
from hooks.rotation.model.durations import elapsed, shifted
from hooks.rotation.model.objects import Policy, Pool
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.due import next_gate_edge
from hooks.rotation.policy.schedule import known
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.reconcile import decide
from hooks.rotation.reports.status import Phase
from hooks.rotation.selection.candidates import rotation_queue
from hooks.rotation.state.lanes import turns


@dataclass(frozen=True, slots=True)
class Underway:
    """A rotation in flight, in its present phase."""

    flight: Flight
    phase: Phase
    elapsed: timedelta
    bound: timedelta | None
    """readyTimeout of a surge, terminationGracePeriod of a drain."""


@dataclass(frozen=True, slots=True)
class Standing:
    """One pool."""

    pool: str
    policy: Policy | None
    window_open: bool
    rotations: Sequence[Underway]
    reason: Reason
    detail: str
    candidates: int
    blockers: Sequence[str]
    next_edge: datetime | None
    """When the clock alone next changes something."""
    left: int
    """Nodes that are due or in flight."""
    missing: int
    """Those of them that will expire first."""
    done: datetime | None
    """When the last of the others is gone; None when the forecast doesn't reach that far."""

    @property
    def phase(self) -> Phase:
        """That of its first rotation."""
        return self.rotations[0].phase if self.rotations else Phase.IDLE


def standing(fleet: Fleet, pool: Pool, now: datetime, lives: Sequence[Life]) -> Standing:
    """Look at a pool; ``lives`` are its forecast from ``now`` on."""
    obs = fleet.observation(pool, now)
    # The free lane, where there is one, knows why nothing more starts.
    lane = turns(obs)[-1]
    decision, governed = decide(lane, fleet), View(lane, fleet).governed
    policy = None if governed is None else governed.policy
    rotations = [_underway(flight, policy, now) for flight in flights(obs)]
    edges: list[datetime | None] = [
        shifted(now, each.bound - each.elapsed) for each in rotations if each.bound
    ]
    left = [life for life in lives if not life.generation and life.due and life.due <= now]
    eligible: set[str] = set()
    if governed is not None:
        due, _, edge = rotation_queue(obs, governed.situation)
        eligible = {claim.name for claim in due} - {each.flight.claim.name for each in rotations}
        gate = governed.pool_blocker
        edges += [next_gate_edge(governed.policy, now), edge] if gate is None else [gate.until]
    held = [
        blocker
        for each in rotations
        if each.phase is Phase.DRAINING
        for blocker in blockers(fleet.pods_on(each.flight.claim.node_name), fleet.budgets(), now)
    ]
    held += [f"{e.claim.name}: {causes.worded(e.refusal)}" for e in left if e.refusal]
    ends = [life.rotation.end if life.rotation else None for life in left if not life.missed]
    return Standing(
        pool=pool.name,
        policy=policy,
        window_open=policy is not None and open_occurrence(policy.windows, now) is not None,
        rotations=rotations,
        reason=decision.reason,
        detail=decision.detail,
        candidates=sum(life.claim.name in eligible and life.refusal is None for life in left),
        blockers=held,
        next_edge=min((edge for edge in edges if edge and edge > now), default=None),
        left=len(left),
        missing=len(left) - len(ends),
        done=max(filter(None, ends), default=None) if all(ends) else None,
    )


def _underway(flight: Flight, policy: Policy | None, now: datetime) -> Underway:
    if flight.deleted is None:
        bound = None if policy is None else policy.ready_timeout
        return Underway(flight, Phase.SURGING, elapsed(flight.start, now), bound)
    grace = known(flight.claim.termination_grace_period)
    return Underway(flight, Phase.DRAINING, elapsed(flight.deleted, now), grace)
