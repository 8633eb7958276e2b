"""Forecast what Karpenter does without noderotation.

Karpenter deletes a NodeClaim as soon as its ``expireAfter`` runs out. Neither the NodePool's disruption
budgets nor ``do-not-disrupt`` on the Node delay this. Karpenter then provisions a new node during the drain,
and the new node expires in its turn.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from forecast.model import causes
from forecast.model.attempts import TICK
from forecast.model.event_queue import MAX_ATTEMPTS_AND_EXPIRIES
from forecast.model.fleet import Fleet
from forecast.model.nodes import successor_of
from forecast.model.plan import Plan, PoolPlan, sort_by_rotation_time
from forecast.model.simulated_node import Assumptions, Cause, SimulatedNode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.policy.schedule import deadline, duration_or_none

_PODS_PER_NODE: Final = 4
"""Predicting the moves of this many Pods costs about as much as predicting the expiry of one node."""


def build_alone(fleet: Fleet, now: datetime, assumed: Assumptions) -> Plan:
    """Return the plan of all NodePools as if no RotationPolicy existed, so that every node expires.

    If the forecast period has too many expiries to simulate, the plan covers a shorter period.
    """
    pools = [
        (pool, [claim for claim in fleet.claims_of(pool.name) if not claim.deleting])
        for pool in fleet.pools()
        if not pool.deleting
    ]
    span = assumed.span
    while span > TICK and _size(fleet, pools, span) > MAX_ATTEMPTS_AND_EXPIRIES:
        span = span // TICK // 2 * TICK
    until, plans = now + span, []
    for pool, claims in pools:
        lives = [life for claim in claims for life in _lives(claim, pool, now, until)]
        plans.append(PoolPlan(pool, None, sort_by_rotation_time(lives, until), (), (), ()))
    lives = sort_by_rotation_time([life for each in plans for life in each.lives], until)
    return Plan(now, until, replace(assumed, span=span), plans, lives)


def _size(fleet: Fleet, pools: Sequence[tuple[Pool, Sequence[Claim]]], span: timedelta) -> int:
    """Return how many future nodes, at most, expire within ``span``. A node with many Pods counts more."""
    return sum(
        (1 + len(fleet.pods_on(claim.node_name)) // _PODS_PER_NODE) * (span // max(lifetime, TICK))
        for pool, claims in pools
        if (lifetime := duration_or_none(pool.expire_after)) is not None
        for claim in claims
    )


def _lives(claim: Claim, pool: Pool, now: datetime, until: datetime) -> Iterator[SimulatedNode]:
    """Yield the existing node, and then each of its replacements that expires before ``until``."""
    life = SimulatedNode(claim, claim.name, deadline(claim), node_name=claim.node_name)
    yield life
    earliest, cause = now, Cause(causes.KARPENTER_ALONE)
    while life.deadline is not None and (expiry := max(life.deadline, earliest)) < until:
        life.missed, life.cause = True, cause
        if life.generation:
            yield life
        life, earliest = successor_of(life, pool, expiry), expiry + TICK
