"""What keeps a candidate that was chosen from starting: no room for its successor, or no replacement yet."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

from hooks.rotation.gates import Gate
from hooks.rotation.guards import is_overdue
from hooks.rotation.lanes import in_flight, seeking
from hooks.rotation.model import Claim, Mode, Observation
from hooks.rotation.reasons import Reason
from hooks.rotation.replacement import unreplaced
from hooks.rotation.selection import mode_for
from hooks.rotation.successor.effective import summed
from hooks.rotation.successor.headroom import as_allowed, instance, short_of
from hooks.rotation.view import Governed, View


def obstacle(view: View, governed: Governed, claim: Claim) -> Gate | None:
    """None: it may start. A fallback asks for no room, for its node is about to go anyway."""
    policy = governed.policy
    if mode_for(policy, claim, view.now) is Mode.SURGE:
        return _to_a_surge(view, governed, claim)
    missing = unreplaced(view.obs, policy, view.reader)
    if missing is not None:
        return missing
    short = short_of(view.obs, view.reader, claim, in_its_place=True) if policy.recreate else ()
    return _no_headroom(short) if short else None


def _no_headroom(short: tuple[str, ...]) -> Gate:
    return Gate(Reason.NO_HEADROOM, detail="spec.limits has no room for: " + ", ".join(short))


def _to_a_surge(view: View, governed: Governed, claim: Claim) -> Gate | None:
    if view.pool.static:
        why = "spec.replicas is set: only a fallback, or strategy Recreate, may rotate it"
        return Gate(Reason.STATIC_NODE_POOL, detail=why)
    others = seeking(view.obs)
    if any(is_overdue(governed.policy, other.started_at, view.now) for other in others):
        return Gate(Reason.OTHER_SURGES_FIRST, detail="a surge is being rolled back")
    short = short_of(_with_successors(view, others), view.reader, claim)
    if not short:
        return None
    if in_flight(view.pool):
        return Gate(Reason.OTHER_SURGES_FIRST, detail="they need what spec.limits has left")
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
