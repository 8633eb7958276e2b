"""Several rotations of one pool: each *lane* is the one rotation that all other modules know.

A lane sees the NodePool as a :class:`Pool` with its own anchor and cooldown, and the other lanes as
``siblings``. Owns these views, and whose turn it is in a pass.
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
from hooks.rotation.model.writes import DeleteCandidate
from hooks.rotation.policy.governance import govern
from hooks.rotation.successor.placeholder import name_of

_OWN: Final = (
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
_UNUSED: Final = {member: getattr(Pool(""), member) for member in _OWN}


def lanes_of(pool: Pool) -> tuple[Pool, ...]:
    """Each lane that has any state, and the first, by their numbers."""
    if not pool.siblings:
        return (pool,)
    return tuple(sorted((replace(pool, siblings=()), *pool.siblings), key=lambda each: each.lane))


def in_flight(pool: Pool) -> tuple[Pool, ...]:
    """The lanes that have an anchor."""
    return tuple(each for each in lanes_of(pool) if each.anchor is not None)


def in_lane(pool: Pool, number: int) -> Pool:
    """The NodePool as one lane sees it."""
    if number == pool.lane:
        return pool
    lanes = {each.lane: each for each in lanes_of(pool)}
    own = lanes.pop(number, None) or replace(pool, lane=number, **_UNUSED)
    return replace(own, siblings=tuple(lanes.values()))


def lane_of(pool: Pool | None, claim: str) -> Pool | None:
    """The NodePool as the lane sees it whose anchor has this name; as it is when none has."""
    if pool is None:
        return None
    return next((in_lane(pool, e.lane) for e in lanes_of(pool) if e.anchor == claim), pool)


def other_anchors(pool: Pool) -> frozenset[str]:
    """The candidates of the other lanes."""
    return frozenset(each.anchor for each in pool.siblings if each.anchor) - {pool.anchor}


def is_anothers(pool: Pool, node: Node) -> bool:
    """Whether the Node is the candidate or the successor of another lane: a node has one role."""
    others = other_anchors(pool)
    return node.owner_claim in others or (node.surge_for in others and not node.avoided)


def seeking(obs: Observation) -> list[Claim]:
    """The other lanes' candidates whose successors have no node yet."""
    waiting = {e.anchor for e in obs.pool.siblings if e.anchor and not e.delete_decided}
    return [c for c in obs.claims if c.name in waiting and not c.surge_claim] if waiting else []


def turns(obs: Observation) -> list[Observation]:
    """Every lane in flight, first those about to delete; then the free one that has rested longest."""
    pool = obs.pool
    policy = govern(obs.policies, pool.labels).policy
    most = 1 if policy is None else policy.parallelism
    numbers = [each.lane for each in sorted(in_flight(pool), key=lambda e: not _hands_over(obs, e))]
    if len(numbers) < most:
        ends = {each.lane: each.last_rotation_at for each in lanes_of(pool)}
        free = (number for number in range(1, most + 1) if number not in numbers)
        numbers.append(min(free, key=lambda number: rested_since(ends.get(number))))
    return [replace(obs, pool=in_lane(pool, n), last_turn=n == numbers[-1]) for n in numbers]


def _hands_over(obs: Observation, lane: Pool) -> bool:
    """Whether its delete is decided, and its placeholder still takes the room."""
    name = name_of(lane.anchor or "")
    return lane.delete_decided and any(p.name == name and not p.deleting for p in obs.placeholders)


def ends_the_pass(turn: Observation, decision: Decision) -> bool:
    """Whether the lane has deleted its node, and the later lanes leave their turn to the next pass.

    Only the answer removes its placeholder. Pods that are evicted before that find no room, preempt the
    placeholder of any lane, and make Karpenter bring a node too many.
    """
    return _hands_over(turn, turn.pool) and any(
        isinstance(write, DeleteCandidate) for write in decision.writes
    )


def rested_since(since: object) -> float:
    """What free lanes are sorted by, given the end of their last rotation."""
    if isinstance(since, datetime):
        return since.timestamp()
    return float("-inf" if since is None else "inf")


def names_claim(pool: Pool, claim: str, uid: str) -> bool:
    """Whether the pool's anchor names this claim, and not a namesake."""
    return pool.anchor == claim and pool.anchor_uid in {None, uid}
