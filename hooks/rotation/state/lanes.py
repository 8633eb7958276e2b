"""Decides in which order a sync takes a NodePool's lanes, and in which lane the next rotation starts.

The other modules see one lane at a time, so they only have to handle a single rotation.
"""

from collections.abc import Collection
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import add_clamped
from hooks.rotation.model.lane import Lane, working_lanes
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Node
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.shares import shares_in
from hooks.rotation.model.writes import DeleteRotatedClaim
from hooks.rotation.state.pool_size import governance_of
from hooks.rotation.state.records import protecting_claims
from hooks.rotation.successor.placeholder import placeholder_name_for

MIN_TIME_IN_LANE: Final = timedelta(minutes=1)


def may_wait_from(policy: Policy, since: datetime) -> datetime:
    """Return from when a drain or a verification that began at ``since`` may count as waiting."""
    # The next rotation then starts in another lane, which knows nothing of this lane's cooldown.
    return add_clamped(since, max(policy.cooldown_after, MIN_TIME_IN_LANE))


def other_rotating_claims(pool: Pool, own: Lane) -> frozenset[str]:
    """Return the names of the NodeClaims that the NodePool's other lanes are rotating."""
    return frozenset(lane.claim for lane in pool.active_lanes) - {own.anchor}


def belongs_to_other_lane(pool: Pool, own: Lane, node: Node) -> bool:
    """Return whether the Node is the old node or the new node of another rotation in the same NodePool."""
    # A node is allowed to take part in only one rotation at a time.
    others = other_rotating_claims(pool, own)
    return node.owner_claim in others or (node.surge_for in others and not node.avoided)


def is_marked_by_another_pool(pool: Pool, node: Node) -> bool:
    """Return whether the Node has the markers of a rotation that ``pool`` has no record of."""
    if node.surge_for is None or pool.returns.of_claim(node.surge_for):
        return False
    return node.surge_for not in protecting_claims(pool)


def belongs_to_other_rotation(reader: Reader, pool: Pool, own: Lane, node: Node) -> bool:
    """Return whether the Node is the old node or the new node of another rotation in any NodePool."""
    if belongs_to_other_lane(pool, own, node):
        return True
    if node.pool in {"", pool.name} and not is_marked_by_another_pool(pool, node):
        return False
    return any(belongs_to_other_lane(other, own, node) for other in reader.pools())


def lanes_to_sync(obs: Observation) -> list[Observation]:
    """Return one copy of ``obs`` for each lane that this NodePool sync processes, in order.

    If the RotationPolicy allows more parallel rotations than are running, the list ends with a free lane.
    """
    # Rotations in progress come first, beginning with those that are about to delete their old node.
    lanes = sorted(obs.pool.active_lanes, key=lambda lane: not _is_ready_to_delete(obs, lane))
    if free := free_lane(obs.pool.lanes, governance_of(obs).in_force.parallelism):
        lanes.append(free)
    # If all lanes wait for their verifications, lane 1 still does the work for the whole NodePool.
    lanes = lanes or [obs.pool.lane(1)]
    return [replace(obs, lane_number=lane.number, last_turn=lane is lanes[-1]) for lane in lanes]


def free_lane(lanes: Collection[Lane], parallelism: int) -> Lane | None:
    """Return the lane for the next rotation, or None if the NodePool runs as many rotations as it may.

    Of the lanes that await no verification, the result is the one that has been idle the longest.
    """
    places = parallelism - sum(lane.anchor is not None and not lane.is_waiting for lane in lanes)
    usable = working_lanes(lanes, parallelism)
    # A further lane stood in for a waiting one. Its verification and its cooldown still take a place.
    last = max((lane.number for lane in usable), default=0)
    usable += (e for e in lanes if e.number > last and e.verifying and not e.is_waiting)
    free = sorted(
        (lane for lane in usable if lane.anchor is None),
        key=lambda lane: (
            lane.pending_verification is not None,
            bool(lane.invalid_values),
            lane.last_rotation_at,
        ),
    )
    return free[max(len(free) - places, 0)] if free and places > 0 else None


def _is_ready_to_delete(obs: Observation, lane: Lane) -> bool:
    """Return whether the rotation has committed to deleting the old node and still has a placeholder Pod."""
    name = placeholder_name_for(lane.claim)
    return lane.delete_decided and any(p.name == name and not p.deleting for p in obs.placeholders)


def must_end_sync(turn: Observation, decision: Decision) -> bool:
    """Return whether the sync must respond to Metacontroller before it processes any further rotation.

    This is true if ``decision`` deletes the old node while a placeholder Pod still occupies the new node,
    if it begins a move or reopens the move's successor, or if it deletes a node that shares a workload.
    """
    # The other lanes must see the move before they decide, so that they give it a head start.
    if decision.step is Step.BEGIN_MOVE:
        return True
    # They must also see that the move has reopened its successor.
    is_open = decision.move is not None and not decision.move.closed
    old = (claim for claim in turn.claims if claim.name == decision.claim)
    if is_open and len(turn.pool.active_lanes) > 1 and any(claim.progress.closed for claim in old):
        return True
    # If the hook server fails to delete the placeholder Pod, Metacontroller does it after the response, which
    # must not be delayed. Otherwise the evicted Pods would find no capacity on the new node. They would
    # preempt the placeholder Pod of any rotation, and Karpenter would provision an extra node.
    is_pressing = _is_ready_to_delete(turn, turn.lane)
    # Moves that share a workload end together, and the guard of each deletion reads all its Pods anew.
    is_costly = bool(shares_in(turn.lane.workloads))
    return (is_pressing or is_costly) and any(
        isinstance(write, DeleteRotatedClaim) for write in decision.writes
    )
