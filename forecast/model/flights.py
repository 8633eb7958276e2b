"""The rotations that are in flight in a pool, as its objects tell."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime

from hooks.rotation.model.objects import Claim, ClaimState, Observation, Pool, Stamp
from hooks.rotation.state.lanes import in_flight, names_claim


@dataclass(frozen=True, slots=True)
class Flight:
    """One of them; ``deleted`` is None while it waits for its successor."""

    claim: Claim
    lane: Pool
    """The NodePool as its lane sees it."""
    start: datetime
    deleted: datetime | None
    successor: Claim | None


def flights(obs: Observation) -> tuple[Flight, ...]:
    """What an anchor names, and drains of ours whose anchor was lost; the earliest first."""
    lanes, found = {lane.anchor: lane for lane in in_flight(obs.pool)}, []
    for claim in obs.claims:
        lane, deleted = lanes.get(claim.name, obs.pool), claim.deleting_since
        if (
            claim.state is ClaimState.DRAINING
            if deleted
            else names_claim(lane, claim.name, claim.uid)
        ):
            if deleted is None and lane.delete_decided:
                deleted = _or(lane.draining_at, obs.now)
            start = min(_or(claim.started_at, deleted or obs.now), obs.now)
            found.append(Flight(claim, lane, start, deleted, None))
    return tuple(_with_successors(obs, sorted(found, key=lambda flight: flight.start)))


def _with_successors(obs: Observation, found: list[Flight]) -> Iterator[Flight]:
    """One is named only once the placeholder is bound; until then it is the next that has come."""
    taken = {name for each in found for name in (each.claim.name, each.claim.surge_claim)}
    living = sorted((c for c in obs.claims if not c.deleting), key=lambda claim: claim.created)
    for flight in found:
        named = [claim for claim in living if claim.name == flight.claim.surge_claim]
        since = named or [c for c in living if c.created >= flight.start and c.name not in taken]
        taken.update(claim.name for claim in since[:1])
        yield replace(flight, successor=since[0]) if since else flight


def _or(stamp: Stamp, otherwise: datetime) -> datetime:
    return stamp if isinstance(stamp, datetime) else otherwise
