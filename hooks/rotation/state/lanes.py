"""Lets one NodePool run several rotations at the same time.

Each rotation stores its progress in its own numbered set of NodePool annotations, called a lane. This
module selects one lane at a time, so that other modules only have to handle a single rotation. This module
also decides in which order a sync processes the rotations.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import Final

from hooks.rotation.model.decision import Decision
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.writes import DeleteRotatedClaim
from hooks.rotation.policy.governance import resolve_governance
from hooks.rotation.successor.placeholder import placeholder_name_for

_LANE_FIELDS: Final = (
    "anchor",
    "anchor_uid",
    "delete_decided",
    "draining_at",
    "surge_wait",
    "mode",
    "abort",
    "workloads",
    "last_workloads",
    "last_rotation_at",
    "moving",
    "last_chance",
    "for_drift",
    "successor_size",
    "verifying",
    "leftovers",
)
_EMPTY_LANE: Final = {field_name: getattr(Pool(""), field_name) for field_name in _LANE_FIELDS}


def lanes_of(pool: Pool) -> tuple[Pool, ...]:
    """Split a NodePool into one ``Pool`` object for each rotation that the NodePool's annotations record.

    Each object describes the same NodePool and one rotation, either running or finished. If the annotations
    record no rotation, the result contains only ``pool``.
    """
    # The result is in lane order. Lane 1 is always included, and other lanes only if they have stored
    # state.
    if not pool.siblings:
        return (pool,)
    return tuple(sorted((replace(pool, siblings=()), *pool.siblings), key=lambda lane: lane.lane))


def active_lanes_of(pool: Pool) -> tuple[Pool, ...]:
    """Return one copy of the NodePool for each node that it is rotating, with that rotation's progress."""
    return tuple(lane for lane in lanes_of(pool) if lane.anchor is not None)


def in_lane(pool: Pool, number: int) -> Pool:
    """Return the NodePool with the progress of rotation ``number`` loaded, such as the old NodeClaim's name.

    A NodePool numbers its parallel rotations from 1. A ``Pool`` object shows the progress of one rotation
    at a time.
    """
    if number == pool.lane:
        return pool
    lanes = {lane.lane: lane for lane in lanes_of(pool)}
    # A lane that has no stored state gets an empty rotation state.
    own = lanes.pop(number, None) or replace(pool, lane=number, **_EMPTY_LANE)
    return replace(own, siblings=tuple(lanes.values()))


def lane_of(pool: Pool | None, claim: str) -> Pool | None:
    """Return the NodePool with its progress fields describing the rotation that replaces ``claim``.

    A NodePool can rotate several NodeClaims at once, and a ``Pool`` object describes one of those
    rotations. Return ``pool`` unchanged if it is None or is not rotating the NodeClaim named ``claim``.
    """
    if pool is None:
        return None
    return next((in_lane(pool, lane.lane) for lane in lanes_of(pool) if lane.anchor == claim), pool)


def other_rotating_claims(pool: Pool) -> frozenset[str]:
    """Return the names of the NodeClaims that the NodePool's other concurrent rotations are replacing."""
    return frozenset(lane.anchor for lane in pool.siblings if lane.anchor) - {pool.anchor}


def belongs_to_other_lane(pool: Pool, node: Node) -> bool:
    """Return whether the Node is the old node or the new node of another rotation in the same NodePool."""
    # A node is allowed to take part in only one rotation at a time.
    others = other_rotating_claims(pool)
    return node.owner_claim in others or (node.surge_for in others and not node.avoided)


def other_claims_awaiting_successor(obs: Observation) -> list[Claim]:
    """Return the NodeClaims that this NodePool is rotating and that still wait for a replacement node.

    The result omits the NodeClaim of the rotation that the sync is currently processing (``obs.pool``).
    """
    waiting = {lane.anchor for lane in obs.pool.siblings if lane.anchor and not lane.delete_decided}
    return [c for c in obs.claims if c.name in waiting and not c.surge_claim] if waiting else []


def lanes_to_sync(obs: Observation) -> list[Observation]:
    """Return one copy of ``obs`` for each node rotation that this NodePool sync processes, in order.

    In each copy, ``pool`` shows the progress of one rotation. If the RotationPolicy allows more parallel
    rotations than are running, the list ends with an extra copy for starting a new rotation.
    """
    pool = obs.pool
    policy = resolve_governance(obs.policies, pool.labels).policy
    max_lanes = 1 if policy is None else policy.parallelism
    # Rotations in progress come first, beginning with those that are about to delete their old node.
    numbers = [
        lane.lane
        for lane in sorted(
            active_lanes_of(pool), key=lambda view: not _is_ready_to_delete(obs, view)
        )
    ]
    # Add one free lane for a new rotation: the lane that has been idle longest.
    if len(numbers) < max_lanes:
        last_ended = {lane.lane: lane.last_rotation_at for lane in lanes_of(pool)}
        unverified = {lane.lane for lane in lanes_of(pool) if lane.pending_verification}
        free = (number for number in range(1, max_lanes + 1) if number not in numbers)
        numbers.append(
            min(free, key=lambda n: (n in unverified, idle_lane_sort_key(last_ended.get(n))))
        )
    return [replace(obs, pool=in_lane(pool, n), last_turn=n == numbers[-1]) for n in numbers]


def _is_ready_to_delete(obs: Observation, lane: Pool) -> bool:
    """Return whether the rotation has committed to deleting the old node and still has a placeholder Pod.

    A placeholder Pod reserves capacity on the new node for the old node's Pods.
    """
    name = placeholder_name_for(lane.anchor or "")
    return lane.delete_decided and any(p.name == name and not p.deleting for p in obs.placeholders)


def must_end_sync(turn: Observation, decision: Decision) -> bool:
    """Return whether the sync must respond to Metacontroller before it processes any further rotation.

    This is true if ``decision`` deletes the old node while a placeholder Pod still occupies the new node.
    The response makes Metacontroller delete the placeholder Pod, which frees capacity for the evicted Pods.
    """
    # Metacontroller deletes the placeholder Pod only after it receives the hook response, so the response
    # must not be delayed. Otherwise the evicted Pods would find no capacity on the new node. They would
    # preempt the placeholder Pod of any rotation, and Karpenter would provision an extra node.
    return _is_ready_to_delete(turn, turn.pool) and any(
        isinstance(write, DeleteRotatedClaim) for write in decision.writes
    )


def idle_lane_sort_key(since: object) -> float:
    """Return a number for sorting rotations by their end time, ``since``, from oldest to newest.

    None sorts first, and a timestamp that could not be parsed sorts last.
    """
    if isinstance(since, datetime):
        return since.timestamp()
    return float("-inf" if since is None else "inf")


def is_rotating_claim(pool: Pool, claim: str, uid: str) -> bool:
    """Return whether the NodePool's ``active-rotation`` annotation refers to this NodeClaim."""
    # If a UID is recorded, the UID must match too, which rules out another NodeClaim with the same name.
    return pool.anchor == claim and pool.anchor_uid in {None, uid}
