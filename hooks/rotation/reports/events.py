"""Builds the Kubernetes Events of a rotation: its start, its problems, and its outcome.

The functions return :class:`Announce` values, and :mod:`hooks.cluster.events` creates the Events. Syncs
repeat, so each Event has a deterministic name (:func:`event_name`). The API server rejects a second
Event with the same name, which is why an outcome is reported and counted in the metrics only once.

To add an Event:

1. Add its reason to ``EVENTS`` in :mod:`hooks.names`, and to ``NORMAL_EVENTS`` unless it is a Warning.
2. Build the Event here. :func:`of_attempt` makes one Event for each rotation attempt. Otherwise use
   :func:`about_pool` or :func:`about_claim`, with a name made from values that are stored in the cluster.
   A name made from the current time would produce a new Event in every sync.
3. Add the Event to the ``announcements`` of the ``Decision`` that the step returns.
4. Add a row to the table of Events in ``docs/observability.md``.

Warnings about a NodePool's configuration belong in :mod:`hooks.rotation.reports.pool_warnings`.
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
"""The outcome that counts a forceful fallback, in which a node is deleted without a successor node.

The end of that rotation is counted separately.
"""
NOTHING: Final = ""
"""The outcome of an Event that is not counted in the metrics."""
SURGE_WAIT: Final = "surge_wait"
DRAIN: Final = "drain"


def event_name(*parts: str) -> str:
    """Return a valid Event name made from a hash of ``parts``, so that equal parts give the same name."""
    digest = hashlib.sha256("\0".join(parts).encode()).hexdigest()
    return f"noderotation-{digest[:40]}"


def _final_event_name(view: View) -> str:
    """Return the name that a rotation's RotationCompleted and RotationExpired Events share.

    Sharing the name ensures that only one of the two is created. The name is made from the NodeClaim's
    UID as recorded on the NodePool. The original Go controller records no UID, and the UID cannot be
    looked up once the NodeClaim is gone. For its rotations, the NodeClaim's name is always used
    instead.
    """
    return event_name(view.pool.uid, view.pool.anchor_uid or view.pool.anchor or "", "terminal")


def completed(view: View) -> Announce:
    """Return the RotationCompleted Event, for a NodeClaim that noderotation deleted and that is now gone."""
    return Announce(
        name=_final_event_name(view),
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
    """Return how long the rotation that ends ``now`` waited for its successor node and for the drain.

    Each entry is a phase and its duration. A phase is left out if its annotation on the NodePool is
    missing or invalid.
    """
    phases: list[tuple[str, timedelta]] = []
    wait = _parse_optional_duration(pool.surge_wait)
    if wait is not None:
        phases.append((SURGE_WAIT, wait))
    if isinstance(pool.draining_at, datetime):
        phases.append((DRAIN, elapsed(pool.draining_at, now)))
    return tuple(phases)


def _parse_optional_duration(text: str | None) -> timedelta | None:
    try:
        return parse_duration(text) if text else None
    except ValueError:
        return None


def expired(view: View) -> Announce:
    """Return the RotationExpired Event, for a NodeClaim that something else deleted during its rotation.

    The ``vanished`` and ``deleted-by-others`` steps emit this Event.
    """
    uid = view.claim.uid if view.claim is not None else view.pool.anchor_uid
    return Announce(
        name=_final_event_name(view),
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
    """Return the RotationFailed Event for attempt number ``retry`` to rotate the NodeClaim.

    The Event's name includes that number. The ``roll-back``, ``retry`` and ``rest`` steps can therefore
    all emit the Event, and each failure is still counted once.
    """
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


RECENT: Final = timedelta(minutes=30)
"""How long later syncs keep retrying an Event, and how often the DrainStuck Event is repeated.

The API server keeps an Event for an hour. A retry after that would create the Event a second time.
"""

_CLAMP_REASONS: Final = {
    ClampOutcome.CLAMPED: names.SURGE_CLAMPED,
    ClampOutcome.REFUSED: names.SURGE_CLAMP_REFUSED,
    ClampOutcome.BAND_EXCEEDED: names.SURGE_CLAMP_BAND_EXCEEDED,
}
_CLAMP_MESSAGES: Final = {
    ClampOutcome.CLAMPED: "the placeholder asks for less than the Pods on the node do",
    ClampOutcome.REFUSED: "no new node of this shape has room for these; it takes a larger one",
    ClampOutcome.BAND_EXCEEDED: "the placeholder asks for less than the Pods on the node do, by "
    "more than the node is larger than Karpenter plans",
}


def about_pool(pool: Pool, name: str, reason: str, note: str, now: datetime) -> Announce:
    """Return an Event about the NodePool that is not counted in the metrics."""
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
    """Return an Event about the NodeClaim that is not counted in the metrics."""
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
    """Return the RotationStarted Event for an attempt to rotate the NodeClaim.

    ``at`` is the attempt's ``started-at`` time, which gives each attempt its own Event. The
    ``await-successor`` and ``retry`` steps emit this Event.
    """
    name = event_name(view.pool.uid, claim.uid, names.ROTATION_STARTED, format_stamp(at))
    note = f"the rotation of NodeClaim {claim.name} on Node {claim.node_name or '(none)'} begins"
    return about_pool(view.pool, name, names.ROTATION_STARTED, note, view.now)


def fell_back(view: View) -> Announce:
    """Return the Event that reports that the NodeClaim was deleted without a successor node.

    The Event is RotationStarted under the Recreate strategy, and a ForcefulFallback warning otherwise.
    Its name includes no time, because a NodeClaim is deleted only once.
    """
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
    """Return the Event for a rotation that is rolled back because no RotationPolicy governs the NodePool.

    Return None if the NodeClaim's annotations show no sign that the rotation had begun.
    """
    since = claim.started_at or (claim.failed_at if claim.state is not None else None)
    if since is None and claim.state is None:
        return None
    name = event_name(view.pool.uid, claim.uid, Reason.GOVERNANCE_LOST, _timestamp_key(since))
    note = f"the rotation of NodeClaim {claim.name} was rolled back, because no RotationPolicy"
    note += f" governs the NodePool any more ({why.value})"
    return about_pool(view.pool, name, Reason.GOVERNANCE_LOST, note, view.now)


def of_attempt(pool: Pool, claim: Claim, reason: str, note: str, now: datetime) -> Announce:
    """Return an Event about the NodeClaim that is created only once per ``reason`` and rotation attempt."""
    name = event_name(pool.uid, claim.uid, reason, _timestamp_key(claim.started_at))
    return about_claim(claim, name, reason, note, now)


def clamped(pool: Pool, claim: Claim, clamp: Clamp, now: datetime) -> tuple[Announce, ...]:
    """Return an Event if the old node's Pods request more than a new node of the same type offers.

    The Event reports whether the placeholder Pod's requests were reduced to fit. The tuple is empty if no
    reduction was needed.
    """
    reason = _CLAMP_REASONS.get(clamp.outcome)
    if reason is None:
        return ()
    cuts = ", ".join(_format_clamped_resource(cut) for cut in clamp.cuts)
    return (of_attempt(pool, claim, reason, f"{_CLAMP_MESSAGES[clamp.outcome]}: {cuts}", now),)


def _format_clamped_resource(cut: Cut) -> str:
    wanted, limit = format_quantity(cut.wanted), format_quantity(cut.limit)
    return f"{cut.resource} {limit} of {wanted}"


def drain_stuck(rotation: Rotation, since: datetime, blockers: str, progress: str) -> Announce:
    """Return the DrainStuck Event for a drain that takes too long.

    ``since`` is when the NodeClaim was deleted.
    """
    claim = rotation.claim
    # Events expire after an hour. A new name every half hour keeps one visible while the drain is stuck.
    interval_start = since + (rotation.now - since) // RECENT * RECENT
    name = event_name(
        rotation.pool.uid, claim.uid, Reason.DRAIN_STUCK, format_stamp(interval_start)
    )
    note = f"the drain goes on since {format_stamp(since)}: {blockers}; {progress}"
    return about_claim(claim, name, Reason.DRAIN_STUCK, note, rotation.now)


def _timestamp_key(stamp: Stamp) -> str:
    return format_stamp(stamp) if isinstance(stamp, datetime) else ""
