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
from forecast.model.start_checks import SNAPSHOT_CHECKS
from hooks.rotation.checks.drain_blockers import lasting_budgets, listed, never_evicted
from hooks.rotation.checks.start import Candidate, Reservations, Situation, candidate_blocker
from hooks.rotation.model.objects import (
    Claim,
    ClaimState,
    Malformed,
    Mode,
    Observation,
    Policy,
    Pool,
    Selector,
    StartBlocker,
)
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.policy.governance import govern
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.successor.effective import summed
from hooks.rotation.successor.headroom import instance, short_of

_LAUNCH: Final = timedelta(minutes=15)
"""For so long Karpenter waits for a node to register: a younger one is taken to be on its way."""
_LEAVING: Final = frozenset({SkipReason.DELETING, SkipReason.DISRUPTED})
_DOWN: Final = frozenset({SkipReason.NOT_READY, SkipReason.NO_NODE})
_DEFAULT_POLICY: Final = Policy("", Selector(), ())
"""The start checks run under this policy when the NodePool's policies conflict or are invalid."""


def of_today(whole: Fleet, obs: Observation) -> tuple[Life, ...]:
    """The pool's nodes, but for those that somebody else is removing."""
    flying = {flight.claim.name for flight in flights(obs)}
    policy = govern(obs.policies, obs.pool.labels).policy or _DEFAULT_POLICY
    situation = Situation(obs.now, obs.pool, policy, obs.suspended, None)
    reservations, surging = Reservations(obs, whole), not policy.recreate
    found = []
    for claim in obs.claims:
        fleet = whole.around(claim.node_name)
        mode = Mode.SURGE if surging else Mode.RECREATE
        candidate = Candidate(obs, situation, fleet, reservations, claim, mode)
        blocker = candidate_blocker(candidate, SNAPSHOT_CHECKS)
        leaving = blocker is not None and blocker.skip in _LEAVING
        if (claim.deleting or leaving) and claim.name not in flying:
            continue
        pods = fleet.pods_on(claim.node_name)
        budgets = lasting_budgets(fleet, pods) if surging else fleet.budgets()
        load = Load(
            candidate.workloads,
            tuple(never_evicted(pods, budgets, fleet.is_rolled, deadline(claim))),
            short_of(obs, fleet, claim, in_its_place=not surging),
            {**instance(claim), "nodes": Fraction(1)},
        )
        refusal = _refusal(obs, claim, blocker, load)
        # A state that no anchor names is a stray, which the hooks take back.
        state = claim.state if claim.state is ClaimState.FAILED else None
        up = replace(claim, ready=True, node_name=claim.node_name or claim.name, state=state)
        life = Life(up, claim.name, deadline(claim), load, refusal=refusal)
        if policy.fallback and surging and refusal is None:
            late = candidate_blocker(replace(candidate, mode=Mode.FALLBACK), SNAPSHOT_CHECKS)
            life.no_fallback = _refusal(obs, claim, late, load)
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


def _refusal(
    obs: Observation, claim: Claim, blocker: StartBlocker | None, load: Load
) -> Cause | None:
    """Return why the node is never rotated, given the start check that blocks it in the snapshot."""
    skip = None if blocker is None else blocker.skip
    if skip is SkipReason.OPTED_OUT:
        return _of_the_template(obs.pool) or Cause(causes.OPTED_OUT, f"Node {claim.node_name}")
    failed_at = claim.failed_at if claim.state is ClaimState.FAILED else None
    for key, value in (("state", claim.state), ("failed-at", failed_at)):
        if isinstance(value, Malformed):
            return Cause(Reason.MALFORMED_STATE, f"{key} of the NodeClaim is {value.text[:64]!r}")
    if (not claim.ready or skip in _DOWN) and obs.now - claim.created > _LAUNCH:
        return Cause(causes.NOT_READY)
    if blocker is None or skip in _DOWN | _LEAVING:
        return _endless(claim, load)
    endless = _endless(claim, load) if skip is SkipReason.ENDLESS_DRAIN else None
    return endless or Cause(blocker.reason, blocker.detail)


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
