"""Work out what a freeze does not stop, and which nodes it leaves to expire."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime

from hooks.rotation.disruption.budgets import drift_budgets_of
from hooks.rotation.disruption.protection import holds_back_consolidation
from hooks.rotation.model.durations import ALWAYS, NEVER, known
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.schedule import deadline
from noderotation.forecast.fallback_capacity import is_consolidated
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.simulated_node import Assumptions
from noderotation.forecast.model.engine.simulation import simulate
from noderotation.forecast.model.plan.plan import initial_states_of


@dataclass(frozen=True, slots=True)
class PauseEffects:
    """What happens to the existing nodes of frozen NodePools. Expiries are in the order of their times."""

    expiring: Sequence[Claim]
    draining: Sequence[Claim]
    waiting: Sequence[Claim]
    """The nodes whose rotation has started, but has not deleted them yet."""
    drifted: Sequence[Claim]
    """The Drifted nodes that no NodePool disruption budget keeps from Karpenter at all times."""
    expiring_later: Sequence[Claim] | None = None
    """The nodes that expire after the freeze and because of it, or None if that is not known."""
    has_policy: bool = True
    """False if it is known that no RotationPolicy selects any of the NodePools."""
    is_running: bool = True
    """False if it is known that noderotation has stopped, and so cannot pause consolidation."""


def open_disruptions(pool: Pool, policy: Policy | None, now: datetime) -> Iterator[str]:
    """Yield "drift" and "consolidation", unless they are blocked throughout the NodePool's freeze."""
    if not pool.drift_is_held and drift_budgets_of(pool.disruption).pause_end(now) < pool.freeze:
        yield "drift"
    if holds_back_consolidation(pool, policy, now):
        return
    if is_consolidated(pool) and not pool.static:
        yield "consolidation"


def pause_effects(
    frozen: Mapping[str, Pool], claims: Iterable[Claim], now: datetime
) -> PauseEffects:
    """Return the effects that follow from the NodePools and NodeClaims alone."""
    own = sorted(
        (c for c in claims if c.pool in frozen), key=lambda c: (known(deadline(c)) or now, c.name)
    )
    live = [claim for claim in own if not claim.deleting]
    waiting = [c for c in live if any(n.is_rotating(c.name, c.uid) for n in frozen[c.pool].lanes)]
    return PauseEffects(
        expiring=[c for c in live if _expires_frozen(c, frozen[c.pool])],
        draining=[c for c in own if c.deleting],
        waiting=waiting,
        drifted=[c for c in live if c.drifted and not frozen[c.pool].drift_is_held],
    )


def expiring_later(fleet: Fleet, frozen: Mapping[str, Pool], now: datetime) -> list[Claim]:
    """Return the existing nodes that outlive the freeze, and are rotated in time only without it."""
    expiries = {
        claim.name: at
        for claim in fleet.claims.values()
        if claim.pool in frozen and (at := deadline(claim)) < NEVER
        if not _expires_frozen(claim, frozen[claim.pool])
    }
    ends = filter(None, (known(pool.freeze) for pool in frozen.values()))
    assumed = Assumptions(span=max(ends, default=now) - now + Assumptions().span)

    def missed(pools: Mapping[str, Pool]) -> set[str]:
        states = initial_states_of(replace(fleet, node_pools={**fleet.node_pools, **pools}), now)
        nodes = (node for each in simulate(states, now, assumed).values() for node in each)
        return {node.claim.name for node in nodes if node.missed} & expiries.keys()

    lost = missed(frozen) if expiries else set()
    if lost:
        lost -= missed({name: replace(pool, freeze=ALWAYS) for name, pool in frozen.items()})
    return [fleet.claims[name] for name in sorted(lost, key=lambda name: (expiries[name], name))]


def _expires_frozen(claim: Claim, pool: Pool) -> bool:
    expiry = deadline(claim)
    return expiry < NEVER and pool.is_frozen(expiry)
