"""A whole forecast: of each pool its nodes, its windows, what is in the way and what would help."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from forecast.model.agenda import Progress
from forecast.model.demand import Demand, demand
from forecast.model.fleet import Fleet
from forecast.model.life import Assumptions, Life
from forecast.model.nodes import at_rest, of_today
from forecast.model.obstacles import Obstacle, obstacles, single_replicas
from forecast.model.play import Outset, play
from forecast.model.remedies import Remedy, remedies
from hooks.rotation.model.objects import Policy, Pool
from hooks.rotation.policy.due import order_key
from hooks.rotation.policy.governance import Kind, govern


@dataclass(frozen=True, slots=True)
class PoolPlan:
    """``lives`` are the nodes of today, and those to come to which something happens; by their turn."""

    pool: Pool
    policy: Policy | None
    lives: Sequence[Life]
    windows: Sequence[Demand]
    obstacles: Sequence[Obstacle]
    remedies: Sequence[Remedy]


@dataclass(frozen=True, slots=True)
class Plan:
    """All that starts or expires in ``[now, until)``, in the pools that a policy selects."""

    now: datetime
    until: datetime
    assumed: Assumptions
    pools: Sequence[PoolPlan]
    lives: Sequence[Life]
    """Those of all pools, by their turn."""


def outsets_of(fleet: Fleet, now: datetime) -> list[Outset]:
    """The pools that there is something to plan for."""
    found = []
    for pool in fleet.pools():
        governance = govern(fleet.policies, pool.labels)
        if governance.kind is not Kind.NONE and not pool.deleting:
            obs = at_rest(fleet.observation(pool, now))
            found.append(Outset(obs, governance, of_today(fleet, obs)))
    return found


def plan(
    fleet: Fleet, now: datetime, assumed: Assumptions, progress: Progress | None = None
) -> Plan:
    """Make the forecast; raises :class:`forecast.model.agenda.TooLarge`."""
    outsets, until = outsets_of(fleet, now), now + assumed.span
    played = play(outsets, now, assumed, progress)
    helping, singles = remedies(outsets, played, assumed), single_replicas(fleet)
    pools = []
    for outset in outsets:
        pool, policy = outset.obs.pool, outset.governance.policy
        every = _by_turn(played[pool.name], until)
        today = [life for life in every if not life.generation]
        pools.append(
            PoolPlan(
                pool,
                policy,
                lives=[
                    life for life in every if not life.generation or life.missed or life.attempts
                ],
                windows=[] if policy is None else list(demand(outset.obs, policy, every, assumed)),
                obstacles=list(obstacles(fleet, today, singles)),
                remedies=helping.get(pool.name, ()),
            )
        )
    lives = _by_turn([life for each in pools for life in each.lives], until)
    return Plan(now, until, assumed, pools, lives)


def _by_turn(lives: Sequence[Life], until: datetime) -> list[Life]:
    return sorted(lives, key=lambda life: (life.turn or until, order_key(life.claim)))
