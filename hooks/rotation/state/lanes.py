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
from hooks.rotation.model.objects import (
    Claim,
    Node,
    Observation,
    Pool,
)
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
    "leftovers",
)
_EMPTY_LANE: Final = {field_name: getattr(Pool(""), field_name) for field_name in _LANE_FIELDS}


def lanes_of(pool: Pool) -> tuple[Pool, ...]:
    """Return one ``Pool`` object for each running or finished rotation in the NodePool's annotations.

    A NodePool that has never been rotated yields a single object with no rotation state.
    """
    # The result is in lane order. Lane 1 is always included, and other lanes only if they have stored
    # state.
    if not pool.siblings:
        return (pool,)
    return tuple(sorted((replace(pool, siblings=()), *pool.siblings), key=lambda lane: lane.lane))


def active_lanes_of(pool: Pool) -> tuple[Pool, ...]:
    """Return one ``Pool`` object for each rotation that is in progress in the NodePool."""
    return tuple(lane for lane in lanes_of(pool) if lane.anchor is not None)


def in_lane(pool: Pool, number: int) -> Pool:
    """Return ``pool`` with its rotation fields set to those of the rotation numbered ``number``.

    A NodePool can run several rotations at once, but these fields describe one rotation at a time.
    """
    if number == pool.lane:
        return pool
    lanes = {lane.lane: lane for lane in lanes_of(pool)}
    # A lane that has no stored state gets an empty rotation state.
    own = lanes.pop(number, None) or replace(pool, lane=number, **_EMPTY_LANE)
    return replace(own, siblings=tuple(lanes.values()))


def lane_of(pool: Pool | None, claim: str) -> Pool | None:
    """Return ``pool`` with its rotation fields set to those of the rotation of NodeClaim ``claim``.

    Return ``pool`` unchanged if the NodePool is not rotating that NodeClaim.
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
    """Return the old NodeClaims of the NodePool's other rotations that still need a replacement node."""
    waiting = {lane.anchor for lane in obs.pool.siblings if lane.anchor and not lane.delete_decided}
    return [c for c in obs.claims if c.name in waiting and not c.surge_claim] if waiting else []


def lanes_to_sync(obs: Observation) -> list[Observation]:
    """Return a copy of the sync's inputs for each rotation that the sync must process, in order.

    Rotations in progress come first. If the policy allows another concurrent rotation, one more copy
    follows, which the sync can use to start that rotation.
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
        free = (number for number in range(1, max_lanes + 1) if number not in numbers)
        numbers.append(min(free, key=lambda number: idle_lane_sort_key(last_ended.get(number))))
    return [replace(obs, pool=in_lane(pool, n), last_turn=n == numbers[-1]) for n in numbers]


def _is_ready_to_delete(obs: Observation, lane: Pool) -> bool:
    """Return whether the old node's deletion is decided and the rotation's placeholder Pod still exists.

    A placeholder Pod reserves capacity on the new node for the old node's Pods.
    """
    name = placeholder_name_for(lane.anchor or "")
    return lane.delete_decided and any(p.name == name and not p.deleting for p in obs.placeholders)


def must_end_sync(turn: Observation, decision: Decision) -> bool:
    """Return whether the sync must respond to Metacontroller now, leaving other rotations to the next sync.

    The sync must respond when it deletes an old node while a placeholder Pod still reserves capacity on the
    new node. The response removes that Pod, which frees the capacity for the evicted Pods.
    """
    # Metacontroller deletes the placeholder Pod only after it receives the hook response, so the response
    # must not be delayed. Otherwise the evicted Pods would find no capacity on the new node. They would
    # preempt the placeholder Pod of any rotation, and Karpenter would provision an extra node.
    return _is_ready_to_delete(turn, turn.pool) and any(
        isinstance(write, DeleteRotatedClaim) for write in decision.writes
    )


def idle_lane_sort_key(since: object) -> float:
    """Return a sort key for ``since``, the time at which a rotation ended.

    The order is None (no rotation has ended), then valid times from oldest to newest, then invalid values.
    """
    if isinstance(since, datetime):
        return since.timestamp()
    return float("-inf" if since is None else "inf")


def is_rotating_claim(pool: Pool, claim: str, uid: str) -> bool:
    """Return whether the NodePool's ``active-rotation`` annotation refers to this NodeClaim."""
    # If a UID is recorded, the UID must match too, which rules out another NodeClaim with the same name.
    return pool.anchor == claim and pool.anchor_uid in {None, uid}
