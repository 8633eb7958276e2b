"""The Events that end or fail an attempt: each has one deterministic name, so each counts once.

Owns what an Event's name is made of, for all Events. Leaves those that don't end anything to
:mod:`hooks.rotation.reports.events`.
"""

from __future__ import annotations

import hashlib
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.context import Rotation, View
from hooks.rotation.model.durations import elapsed, format_stamp, parse_duration
from hooks.rotation.model.objects import Claim, Mode, Pool, Stamp
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import Announce
from hooks.rotation.successor.clamp import Clamp, ClampOutcome, Cut

SUCCESS: Final = "success"
FAILURE: Final = "failure"
EXPIRED: Final = "expired"
FALLBACK: Final = "fallback"
"""Counts a node that was deleted without a successor; its end counts apart from that."""
NOTHING: Final = ""
"""An Event that counts nothing."""
SURGE_WAIT: Final = "surge_wait"
DRAIN: Final = "drain"


def event_name(*parts: str) -> str:
    """A name that is the same for the same transition, and a valid one for an Event."""
    digest = hashlib.sha256("\0".join(parts).encode()).hexdigest()
    return f"noderotation-{digest[:40]}"


def _terminal_name(view: View) -> str:
    """The one name that success and expired share.

    An anchor of the original controller has no UID, and once the claim is gone nobody knows it any
    more: its name stands for it from the first Event on.
    """
    return event_name(view.pool.uid, view.pool.anchor_uid or view.pool.anchor or "", "terminal")


def completed(view: View) -> Announce:
    """The candidate is gone after a drain that we began."""
    return Announce(
        name=_terminal_name(view),
        reason=Reason.ROTATION_COMPLETED,
        outcome=SUCCESS,
        warning=False,
        kind=names.POOL,
        regarding=view.pool.name,
        regarding_uid=view.pool.uid,
        note=f"NodeClaim {view.pool.anchor} was rotated ({view.pool.mode.value})",
        at=view.now,
        durations=durations(view.pool, view.now),
    )


def durations(pool: Pool, now: datetime) -> tuple[tuple[str, timedelta], ...]:
    """What the phases of the rotation that ends now took, as far as that can be read."""
    found: list[tuple[str, timedelta]] = []
    wait = _span(pool.surge_wait)
    if wait is not None:
        found.append((SURGE_WAIT, wait))
    if isinstance(pool.draining_at, datetime):
        found.append((DRAIN, elapsed(pool.draining_at, now)))
    return tuple(found)


def _span(text: str | None) -> timedelta | None:
    try:
        return parse_duration(text) if text else None
    except ValueError:
        return None


def expired(view: View) -> Announce:
    """``vanished`` and ``deleted-by-others``: the candidate went, or is going, and not by us."""
    uid = view.claim.uid if view.claim is not None else view.pool.anchor_uid
    return Announce(
        name=_terminal_name(view),
        reason=Reason.ROTATION_EXPIRED,
        outcome=EXPIRED,
        warning=True,
        kind=names.CLAIM,
        regarding=view.pool.anchor or "",
        regarding_uid=uid or "",
        note=f"NodeClaim {view.pool.anchor} was deleted by somebody else before its rotation"
        f" reached the drain (expiry, interruption, or by hand)",
        at=view.now,
    )


def failed(view: View, claim: Claim, retry: int, why: str) -> Announce:
    """``roll-back``, ``retry`` and ``rest``: one attempt failed; the name carries the retry count."""
    return Announce(
        name=event_name(view.pool.uid, claim.uid, "failure", str(retry)),
        reason=Reason.ROTATION_FAILED,
        outcome=FAILURE,
        warning=True,
        kind=names.CLAIM,
        regarding=claim.name,
        regarding_uid=claim.uid,
        note=f"attempt {retry} to rotate NodeClaim {claim.name} failed: {why}",
        at=view.now,
    )


# The Events on the way of a rotation: one for each transition, named by when that was persisted.
#
# Owns what they say and what their names are made of. Leaves the ends of a rotation, and what a name
# is, to :mod:`hooks.rotation.reports.events`, and what holds of a pool at large to
# :mod:`hooks.rotation.reports.pool_warnings`.

RECENT: Final = timedelta(minutes=30)
"""For how long a delete is still told by later passes: API servers keep an Event for an hour."""

_CLAMPED: Final = {
    ClampOutcome.CLAMPED: names.SURGE_CLAMPED,
    ClampOutcome.REFUSED: names.SURGE_CLAMP_REFUSED,
    ClampOutcome.BAND_EXCEEDED: names.SURGE_CLAMP_BAND_EXCEEDED,
}
_MEANING: Final = {
    ClampOutcome.CLAMPED: "the placeholder asks for less than the Pods on the node do",
    ClampOutcome.REFUSED: "no new node of this shape has room for these; it takes a larger one",
    ClampOutcome.BAND_EXCEEDED: "the placeholder asks for less than the Pods on the node do, by "
    "more than the node is larger than Karpenter plans",
}


def about_pool(pool: Pool, name: str, reason: str, note: str, now: datetime) -> Announce:
    """An Event on the NodePool that counts nothing."""
    return Announce(
        name=name,
        reason=reason,
        outcome=NOTHING,
        warning=reason not in names.NORMAL_EVENTS,
        kind=names.POOL,
        regarding=pool.name,
        regarding_uid=pool.uid,
        note=note,
        at=now,
    )


def about_claim(claim: Claim, name: str, reason: str, note: str, now: datetime) -> Announce:
    """An Event on a NodeClaim that counts nothing."""
    return Announce(
        name=name,
        reason=reason,
        outcome=NOTHING,
        warning=reason not in names.NORMAL_EVENTS,
        kind=names.CLAIM,
        regarding=claim.name,
        regarding_uid=claim.uid,
        note=note,
        at=now,
    )


def started(view: View, claim: Claim, at: datetime) -> Announce:
    """``await-successor`` and ``retry``: an attempt begins; ``at`` is what its started-at says."""
    name = event_name(view.pool.uid, claim.uid, names.ROTATION_STARTED, format_stamp(at))
    note = f"the rotation of NodeClaim {claim.name} on Node {claim.node_name or '(none)'} begins"
    return about_pool(view.pool, name, names.ROTATION_STARTED, note, view.now)


def fell_back(view: View) -> Announce:
    """The candidate was deleted without a successor, which happens to a claim once."""
    pool = view.pool
    reason = Reason.FORCEFUL_FALLBACK
    uid = view.claim.uid if view.claim is not None else pool.anchor_uid
    if pool.mode is Mode.RECREATE:
        name = event_name(pool.uid, uid or "", pool.mode)
        note = f"NodeClaim {pool.anchor} was deleted, to be made anew (strategy Recreate)"
        return about_pool(pool, name, names.ROTATION_STARTED, note, view.now)
    return Announce(
        name=event_name(pool.uid, uid or "", reason),
        reason=reason,
        outcome=FALLBACK,
        warning=True,
        kind=names.POOL,
        regarding=pool.name,
        regarding_uid=pool.uid,
        note=f"NodeClaim {pool.anchor} was deleted without a successor: a surge could no longer"
        " be over before its deadline",
        at=view.now,
    )


def governance_lost(view: View, claim: Claim, why: Reason) -> Announce | None:
    """A rotation that had begun is rolled back; None when nothing of it can be seen."""
    since = claim.started_at or (claim.failed_at if claim.state is not None else None)
    if since is None and claim.state is None:
        return None
    name = event_name(view.pool.uid, claim.uid, Reason.GOVERNANCE_LOST, _key(since))
    note = f"the rotation of NodeClaim {claim.name} was rolled back, because no RotationPolicy"
    note += f" governs the NodePool any more ({why.value})"
    return about_pool(view.pool, name, Reason.GOVERNANCE_LOST, note, view.now)


def of_attempt(pool: Pool, claim: Claim, reason: str, note: str, now: datetime) -> Announce:
    """Something of one attempt that is told once for it, however often it comes back."""
    name = event_name(pool.uid, claim.uid, reason, _key(claim.started_at))
    return about_claim(claim, name, reason, note, now)


def clamped(pool: Pool, claim: Claim, clamp: Clamp, now: datetime) -> tuple[Announce, ...]:
    """What the clamp did to the placeholder's size, if anything."""
    reason = _CLAMPED.get(clamp.outcome)
    if reason is None:
        return ()
    cuts = ", ".join(_cut(cut) for cut in clamp.cuts)
    return (of_attempt(pool, claim, reason, f"{_MEANING[clamp.outcome]}: {cuts}", now),)


def _cut(cut: Cut) -> str:
    wanted, limit = format_quantity(cut.wanted), format_quantity(cut.limit)
    return f"{cut.resource} {limit} of {wanted}"


def drain_stuck(rotation: Rotation, since: datetime, blockers: str, progress: str) -> Announce:
    """The drain takes longer than it ever should; ``since`` is when the claim was deleted."""
    claim = rotation.claim
    # Another name every half hour: whoever looks in the morning finds one that isn't forgotten yet.
    turn = since + (rotation.now - since) // RECENT * RECENT
    name = event_name(rotation.pool.uid, claim.uid, Reason.DRAIN_STUCK, format_stamp(turn))
    note = f"the drain goes on since {format_stamp(since)}: {blockers}; {progress}"
    return about_claim(claim, name, Reason.DRAIN_STUCK, note, rotation.now)


def _key(stamp: Stamp) -> str:
    return format_stamp(stamp) if isinstance(stamp, datetime) else ""
