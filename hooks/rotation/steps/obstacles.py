"""What keeps a candidate that was chosen from starting: no room for its successor, or no replacement yet."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

from hooks.rotation.checks.pods_ready import unreplaced
from hooks.rotation.checks.start import StartBlocker
from hooks.rotation.context import Governed, View
from hooks.rotation.model.objects import Claim, Mode, Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.due import mode_for
from hooks.rotation.policy.schedule import is_overdue
from hooks.rotation.state.lanes import in_flight, seeking
from hooks.rotation.successor.effective import summed
from hooks.rotation.successor.headroom import as_allowed, instance, short_of


def obstacle(view: View, governed: Governed, claim: Claim) -> StartBlocker | None:
    """None: it may start. A fallback asks for no room, for its node is about to go anyway."""
    policy = governed.policy
    if mode_for(policy, claim, view.now) is Mode.SURGE:
        return _to_a_surge(view, governed, claim)
    missing = unreplaced(view.obs, policy, view.reader)
    if missing is not None:
        return missing
    short = short_of(view.obs, view.reader, claim, in_its_place=True) if policy.recreate else ()
    return _no_headroom(short) if short else None


def _no_headroom(short: tuple[str, ...]) -> StartBlocker:
    return StartBlocker(
        Reason.NO_HEADROOM, detail="spec.limits has no room for: " + ", ".join(short)
    )


def _to_a_surge(view: View, governed: Governed, claim: Claim) -> StartBlocker | None:
    if view.pool.static:
        why = "spec.replicas is set: only a fallback, or strategy Recreate, may rotate it"
        return StartBlocker(Reason.STATIC_NODE_POOL, detail=why)
    others = seeking(view.obs)
    if any(is_overdue(governed.policy, other.started_at, view.now) for other in others):
        return StartBlocker(Reason.OTHER_SURGES_FIRST, detail="a surge is being rolled back")
    short = short_of(_with_successors(view, others), view.reader, claim)
    if not short:
        return None
    if in_flight(view.pool):
        return StartBlocker(Reason.OTHER_SURGES_FIRST, detail="they need what spec.limits has left")
    return _no_headroom(short)


def _with_successors(view: View, candidates: list[Claim]) -> Observation:
    """The pool as it will be when a node like each of these has come."""
    pool = view.pool
    live = (view.reader.claim(each.name) for each in candidates if pool.limits)
    coming = (
        {**as_allowed(pool, instance(each)), "nodes": Fraction(1)}
        for each in live
        if each is not None
    )
    return replace(view.obs, pool=replace(pool, used=summed((pool.used, *coming))))
