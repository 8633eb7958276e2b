"""Supports concurrent rotations in one NodePool by giving each rotation its own slot, called a lane.

The other modules handle one rotation at a time. This module gives them a :class:`Pool` for each lane,
with that lane's own ``active-rotation`` annotation and cooldown, and with the other lanes in
``siblings``. This module also decides in which order a sync processes the lanes.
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
    """Return one ``Pool`` for each lane (slot for a concurrent rotation) of the NodePool, in lane order.

    Each ``Pool`` has the rotation state of its own lane. Lane 1 is always included. Other lanes are
    included only if they have any stored state.
    """
    if not pool.siblings:
        return (pool,)
    return tuple(sorted((replace(pool, siblings=()), *pool.siblings), key=lambda lane: lane.lane))


def active_lanes_of(pool: Pool) -> tuple[Pool, ...]:
    """Return one ``Pool`` for each rotation in progress in the NodePool, with that rotation's state."""
    return tuple(lane for lane in lanes_of(pool) if lane.anchor is not None)


def in_lane(pool: Pool, number: int) -> Pool:
    """Return ``pool`` with the rotation state of lane ``number`` in place of its current rotation state.

    A lane is a numbered slot for one of the NodePool's concurrent rotations. If that lane has no stored
    state, the rotation state in the result is empty.
    """
    if number == pool.lane:
        return pool
    lanes = {lane.lane: lane for lane in lanes_of(pool)}
    own = lanes.pop(number, None) or replace(pool, lane=number, **_EMPTY_LANE)
    return replace(own, siblings=tuple(lanes.values()))


def lane_of(pool: Pool | None, claim: str) -> Pool | None:
    """Return ``pool`` with the state of the rotation that is replacing the NodeClaim named ``claim``.

    A NodePool can run several rotations at once, but a ``Pool`` shows the state of only one. Return
    ``pool`` unchanged if it is None or if none of its rotations is replacing that NodeClaim.
    """
    if pool is None:
        return None
    return next((in_lane(pool, lane.lane) for lane in lanes_of(pool) if lane.anchor == claim), pool)


def other_rotating_claims(pool: Pool) -> frozenset[str]:
    """Return the names of the NodeClaims that the NodePool's other concurrent rotations are replacing."""
    return frozenset(lane.anchor for lane in pool.siblings if lane.anchor) - {pool.anchor}


def belongs_to_other_lane(pool: Pool, node: Node) -> bool:
    """Return whether the Node is the old node or the new node of another rotation in the same NodePool.

    A node may take part in only one rotation at a time.
    """
    others = other_rotating_claims(pool)
    return node.owner_claim in others or (node.surge_for in others and not node.avoided)


def other_claims_awaiting_successor(obs: Observation) -> list[Claim]:
    """Return the old NodeClaims of the NodePool's other rotations that still need a replacement node."""
    waiting = {lane.anchor for lane in obs.pool.siblings if lane.anchor and not lane.delete_decided}
    return [c for c in obs.claims if c.name in waiting and not c.surge_claim] if waiting else []


def lanes_to_sync(obs: Observation) -> list[Observation]:
    """Return a copy of the sync's inputs for each rotation to process, in the order of processing.

    Each copy has the state of one lane (a slot for one of the NodePool's concurrent rotations). Rotations
    in progress come first, beginning with those that are about to delete their old node. If the policy
    allows another rotation, one free lane is added at the end: the lane that has been idle longest.
    """
    pool = obs.pool
    policy = resolve_governance(obs.policies, pool.labels).policy
    max_lanes = 1 if policy is None else policy.parallelism
    numbers = [
        lane.lane
        for lane in sorted(
            active_lanes_of(pool), key=lambda view: not _is_ready_to_delete(obs, view)
        )
    ]
    if len(numbers) < max_lanes:
        last_ended = {lane.lane: lane.last_rotation_at for lane in lanes_of(pool)}
        free = (number for number in range(1, max_lanes + 1) if number not in numbers)
        numbers.append(min(free, key=lambda number: idle_lane_sort_key(last_ended.get(number))))
    return [replace(obs, pool=in_lane(pool, n), last_turn=n == numbers[-1]) for n in numbers]


def _is_ready_to_delete(obs: Observation, lane: Pool) -> bool:
    """Return whether the rotation in ``lane`` is about to delete its old node.

    That is the case if the decision to delete is recorded, and the placeholder Pod that reserves capacity
    on the new node exists and is not terminating.
    """
    name = placeholder_name_for(lane.anchor or "")
    return lane.delete_decided and any(p.name == name and not p.deleting for p in obs.placeholders)


def must_end_sync(turn: Observation, decision: Decision) -> bool:
    """Return whether the sync must end after ``decision``, leaving other rotations to the next sync.

    That is the case if ``decision`` deletes the old node while a placeholder Pod still reserves capacity on
    the new node. Metacontroller deletes that Pod only after it receives the hook response, so the response
    must not be delayed. Otherwise the evicted Pods would find no capacity. They would preempt the
    placeholder Pod of any rotation, and Karpenter would provision an extra node.
    """
    return _is_ready_to_delete(turn, turn.pool) and any(
        isinstance(write, DeleteRotatedClaim) for write in decision.writes
    )


def idle_lane_sort_key(since: object) -> float:
    """Return a sort key that puts the longest-idle lane (slot for a concurrent rotation) first.

    ``since`` is the time at which the lane's last rotation ended. None sorts first, and an invalid time
    sorts last.
    """
    if isinstance(since, datetime):
        return since.timestamp()
    return float("-inf" if since is None else "inf")


def is_rotating_claim(pool: Pool, claim: str, uid: str) -> bool:
    """Return whether the NodePool's ``active-rotation`` annotation refers to this NodeClaim.

    If a UID is recorded, the UID must match too, which rules out another NodeClaim with the same name.
    """
    return pool.anchor == claim and pool.anchor_uid in {None, uid}
