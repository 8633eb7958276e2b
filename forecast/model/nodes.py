"""The nodes of a forecast: those of today as the core judges them, and those that come for them."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta
from fractions import Fraction
from typing import Final

from forecast.model import causes
from forecast.model.fleet import Fleet
from forecast.model.flights import flights
from forecast.model.life import Cause, Life, Load
from hooks.rotation.checks.drain_blockers import lasting_budgets, listed, never_evicted
from hooks.rotation.model.objects import Claim, ClaimState, Malformed, Mode, Observation, Pool
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.governance import govern
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.selection import candidates
from hooks.rotation.selection.select import examine
from hooks.rotation.state.workloads import workloads_on
from hooks.rotation.successor.effective import summed
from hooks.rotation.successor.headroom import instance, short_of

_LAUNCH: Final = timedelta(minutes=15)
"""For so long Karpenter waits for a node to register: a younger one is taken to be on its way."""
_LEAVING: Final = frozenset({candidates.DELETING, candidates.DISRUPTED})


def of_today(whole: Fleet, obs: Observation) -> tuple[Life, ...]:
    """The pool's nodes, but for those that somebody else is removing."""
    flying = {flight.claim.name for flight in flights(obs)}
    policy = govern(obs.policies, obs.pool.labels).policy
    surging = policy is None or not policy.recreate
    found = []
    for claim in obs.claims:
        fleet = whole.around(claim.node_name)
        seen = examine(fleet, obs.pool, claim, Mode.SURGE if surging else Mode.RECREATE)
        if (claim.deleting or seen.why in _LEAVING) and claim.name not in flying:
            continue
        pods = fleet.pods_on(claim.node_name)
        budgets = lasting_budgets(fleet, pods) if surging else fleet.budgets()
        load = Load(
            seen.workloads or workloads_on(fleet, claim.node_name),
            tuple(never_evicted(pods, budgets, fleet.is_rolled, deadline(claim))),
            short_of(obs, fleet, claim, in_its_place=not surging),
            {**instance(claim), "nodes": Fraction(1)},
        )
        refusal = _refusal(obs, claim, Cause(seen.why, seen.detail), load)
        # A state that no anchor names is a stray, which the hooks take back.
        state = claim.state if claim.state is ClaimState.FAILED else None
        up = replace(claim, ready=True, node_name=claim.node_name or claim.name, state=state)
        life = Life(up, claim.name, deadline(claim), load, refusal=refusal)
        if policy is not None and policy.fallback and surging and refusal is None:
            late = examine(fleet, obs.pool, claim, Mode.FALLBACK)
            life.no_fallback = _refusal(obs, claim, Cause(late.why, late.detail), load)
        found.append(life)
    return tuple(found)


def successor_of(old: Life, pool: Pool, now: datetime) -> Life:
    """The node that the template makes now. No NodeClaim can have its name."""
    name = f"{old.origin}+{old.generation + 1}"
    claim = Claim(
        name=name,
        uid=name,
        created=now,
        ready=True,
        registered=True,
        node_name=name,
        pool=pool.name,
        expire_after=pool.expire_after,
        termination_grace_period=pool.termination_grace_period,
    )
    load = replace(old.load, held=()) if old.is_stranded else old.load
    refusal = _of_the_template(pool) or _endless(claim, load)
    return Life(claim, old.origin, deadline(claim), load, old.generation + 1, refusal)


def _refusal(obs: Observation, claim: Claim, seen: Cause, load: Load) -> Cause | None:
    if seen.code == candidates.OPTED_OUT:
        return _of_the_template(obs.pool) or Cause(causes.OPTED_OUT, f"Node {claim.node_name}")
    if seen.code == candidates.NO_SUCCESSOR:
        return Cause(Reason.NO_SUCCESSOR_POSSIBLE, seen.detail)
    failed_at = claim.failed_at if claim.state is ClaimState.FAILED else None
    for key, value in (("state", claim.state), ("failed-at", failed_at)):
        if isinstance(value, Malformed):
            return Cause(Reason.MALFORMED_STATE, f"{key} of the NodeClaim is {value.text[:64]!r}")
    down = not claim.ready or seen.code in {candidates.NOT_READY, candidates.NO_NODE}
    if down and obs.now - claim.created > _LAUNCH:
        return Cause(causes.NOT_READY)
    return _endless(claim, load)


def _of_the_template(pool: Pool) -> Cause | None:
    return (
        Cause(causes.OPTED_OUT, "the NodePool's template sets it") if pool.nodes_opt_out else None
    )


def _endless(claim: Claim, load: Load) -> Cause | None:
    if load.held and claim.termination_grace_period is None:
        return Cause(Reason.DRAIN_CANNOT_END, f"nothing evicts {listed(load.held)}")
    return None


def at_rest(obs: Observation) -> Observation:
    """A rotation in flight uses a node too many, which the next one will have again."""
    doubled = {flight.claim.name for flight in flights(obs) if flight.successor is not None}
    staying = [claim for claim in obs.claims if not claim.deleting and claim.name not in doubled]
    if len(staying) == len(obs.claims):
        return obs
    left = {**summed(map(instance, staying)), "nodes": Fraction(len(staying))}
    used = {name: min(amount, left.get(name, amount)) for name, amount in obs.pool.used.items()}
    return replace(obs, pool=replace(obs.pool, used=used))
