"""Limits a rollout to a tenth of the NodePool until the new revision has run for ``drift.soak``.

The NodeClaims show how far the soak has got, so nothing is stored.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Final, NamedTuple

from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import ALWAYS, add_clamped, format_timestamp
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Revision

_NODES_PER_SOAKING_NODE: Final = 10


class Soak(NamedTuple):
    """How far the revisions of a NodePool's current nodes have soaked."""

    nodes: list[Claim]
    """The NodeClaims whose revision is still soaking."""
    next_end: datetime | None
    """When the first of those revisions has soaked, or None if none is known to."""
    is_over: bool
    """Whether the NodePool has current nodes, and all their revisions have soaked."""


def soak_of(obs: Observation, duration: timedelta) -> Soak:
    """Return which nodes are soaking. A revision has soaked when one of its nodes is ``duration`` old."""
    obs = obs.with_recorded_pools()
    # A Drifted node can differ from a new node in what its revision does not show.
    current = [c for c in obs.all_claims if c.ready and not c.drifted and not c.deleting]
    closed = {node.name for node in obs.all_nodes if node.closed}
    ends: dict[Revision, datetime] = {}
    for claim in current:
        # A successor that was closed for its fault gets no load.
        if claim.node_name not in closed:
            end = add_clamped(claim.created, duration)
            ends[claim.revision] = min(end, ends.get(claim.revision, end))
    soaked = {revision for revision, end in ends.items() if end <= obs.now}
    soaking = [claim for claim in current if claim.revision not in soaked]
    next_end = min((end for end in ends.values() if end > obs.now), default=None)
    return Soak(soaking, next_end, is_over=bool(current) and not soaking)


def rollout_blocker(obs: Observation, duration: timedelta) -> StartBlocker | None:
    """Return why the lane may not rotate a further node for its drift, or None if it may."""
    soak = soak_of(obs, duration)
    # This is also true after a rollback, because the remaining old nodes are no longer Drifted.
    if soak.is_over:
        return None
    ready = {claim.name: claim for claim in obs.claims if claim.ready and not claim.deleting}
    running = [lane for lane in obs.pool.other_lanes(obs.lane) if lane.anchor is not None]
    size = len(ready)
    new_nodes = len(soak.nodes)
    for lane in running:
        old = ready.get(lane.anchor or "")
        has_successor = lane.delete_decided or (old is not None and old.surge_claim in ready)
        if lane.mode is not Mode.SURGE or not has_successor:
            new_nodes += 1
        elif old is not None:
            # The old node and its successor count as one node of the NodePool.
            size -= 1
    if new_nodes < max(1, size // _NODES_PER_SOAKING_NODE):
        return None
    until = soak.next_end
    if not running:
        # Nodes that Karpenter adds for a few hours can use up the tenth every night, and never grow old.
        # One rotation in each soak is therefore always allowed.
        ends = (lane.last_rotation_at for lane in obs.pool.lanes)
        latest = max((at for at in ends if isinstance(at, datetime)), default=ALWAYS)
        next_rotation = add_clamped(latest, duration)
        if next_rotation <= obs.now:
            return None
        until = min(until or next_rotation, next_rotation)
    detail = "The new image or template runs on few nodes first (spec.drift.soak)"
    if until is not None:
        detail += f". The rollout continues in the first window from {format_timestamp(until)}"
    return StartBlocker(Reason.DRIFT_SOAK, until, detail)
