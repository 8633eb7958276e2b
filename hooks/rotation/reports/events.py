"""Builds the Kubernetes Events of a rotation: its start, its problems, and its outcome.

The functions return :class:`EmitEvent` values, and :mod:`hooks.cluster.events` creates the Events. Syncs
repeat, so each Event has a deterministic name (:func:`event_name`). The API server rejects a second
Event with the same name, which is why an outcome is reported and counted in the metrics only once.

Warnings about a NodePool's configuration belong in :mod:`hooks.rotation.reports.pool_warnings`.
"""

import hashlib
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.rounds import pods_of_later_rounds
from hooks.rotation.context import Rotation, View
from hooks.rotation.model.durations import (
    ALWAYS,
    NEVER,
    elapsed,
    format_timestamp,
    known,
    parse_duration,
)
from hooks.rotation.model.lane import Lane, Mode
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.quantity import format_quantity
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import MAX_NOTE_BYTES, EmitEvent
from hooks.rotation.policy.ahead import is_ahead, why_ahead
from hooks.rotation.successor.node_fit import Host, capacity_failure
from hooks.rotation.successor.placeholder_size import ClampOutcome, ClampResult
from hooks.rotation.successor.pod_requests import reschedulable_pods
from hooks.rotation.successor.scheduling_warnings import Risk
from hooks.rotation.successor.spread import unwanted_neighbour

SUCCESS: Final = "success"
FAILURE: Final = "failure"
EXPIRED: Final = "expired"
# The end of such a rotation is counted separately.
FALLBACK: Final = "fallback"
"""The outcome counted in the metrics when an expiring node is deleted without waiting for a new node."""
NOT_COUNTED: Final = ""
"""The ``outcome`` value for an Event that should not update any rotation metric."""
SURGE_WAIT: Final = "surge_wait"
DRAIN: Final = "drain"


_HOW_ROTATED: Final = {
    Mode.SURGE: "The successor was ready before the drain began.",
    Mode.FALLBACK: (
        "The node was drained without waiting for a successor, because the node was "
        "about to expire (surge.forcefulFallback)."
    ),
    Mode.RECREATE: (
        "The node was drained without waiting for a successor, because the policy's "
        "strategy is Recreate."
    ),
}
_MOVED_FIRST: Final = "noderotation moved its Pods before Karpenter drained the rest."
NORMAL_EVENTS: Final = names.NORMAL_EVENTS | {
    reason for reason in Reason if reason.traits.event and reason.traits.event.type == "Normal"
}
_WHY_NOT_GOVERNED: Final = {
    Reason.NO_POLICY: (
        "no RotationPolicy selects the NodePool any more (NoPolicy). If that is not intended,"
        " check the NodePool's labels and the policy's nodePoolSelector."
    ),
    Reason.POLICY_CONFLICT: (
        "several RotationPolicies now select the NodePool with equally specific selectors"
        " (PolicyConflict). Make one of the selectors more specific."
    ),
    Reason.POLICY_INVALID: (
        "the NodePool's RotationPolicy is now invalid (PolicyInvalid). Fix the error that the"
        " policy's Ready condition reports."
    ),
}


def with_period(text: str) -> str:
    """Return ``text`` with a period at its end. The details in log lines and in the status have none."""
    return f"{text.removesuffix('.')}."


def event_name(*parts: str) -> str:
    """Return a valid Event name made from a hash of ``parts``, so that equal parts give the same name."""
    digest = hashlib.sha256("\0".join(parts).encode()).hexdigest()
    return f"noderotation-{digest[:40]}"


def _final_event_name(view: View) -> str:
    """Return the ``metadata.name`` for a rotation's final Event, RotationCompleted or RotationExpired.

    Both Events use this name, so the API server accepts only the first and a rotation has a single outcome.
    """
    # The name is made from the old NodeClaim's UID as recorded on the NodePool. The Go controller that
    # preceded noderotation records no UID, and the UID cannot be looked up once the NodeClaim is gone.
    # For rotations that the Go controller started, the NodeClaim's name is always used instead.
    return event_name(view.pool.uid, view.lane.anchor_uid or view.lane.claim, "terminal")


def completed_event(view: View) -> EmitEvent:
    """Return the RotationCompleted Event, for a NodeClaim that noderotation deleted and that is now gone."""
    name = _final_event_name(view)
    how = _MOVED_FIRST if view.lane.moves_first else _HOW_ROTATED[view.lane.mode]
    note = f"NodeClaim {view.lane.anchor} was rotated. {how}"
    event = event_about(view.pool, name, Reason.ROTATION_COMPLETED, note, view.now, SUCCESS)
    return replace(event, durations=phase_durations(view.lane, view.now))


def phase_durations(lane: Lane, now: datetime) -> tuple[tuple[str, timedelta], ...]:
    """Return how long a finished rotation waited for its new node, and how long the old node took to drain.

    The result is ``(("surge_wait", duration), ("drain", duration))``, without any pair whose duration is
    unknown.
    """
    phases: list[tuple[str, timedelta]] = []
    # A phase is left out if the NodePool annotation that records its timing is missing or invalid.
    with suppress(ValueError):
        phases.append((SURGE_WAIT, parse_duration(lane.surge_wait or "")))
    if lane.draining_at > ALWAYS:
        phases.append((DRAIN, elapsed(lane.draining_at, now)))
    return tuple(phases)


def _old_uid(view: View) -> str:
    """Return the UID of the rotation's old NodeClaim, or "" if that is gone and was not recorded."""
    return view.claim.uid if view.claim is not None else view.lane.anchor_uid or ""


def expired_event(view: View) -> EmitEvent:
    """Return the RotationExpired Event, which reports that something else deleted the old NodeClaim.

    For example, Karpenter expired the NodeClaim during the rotation, before noderotation could delete it.
    """
    return EmitEvent(
        name=_final_event_name(view),
        reason=Reason.ROTATION_EXPIRED,
        outcome=EXPIRED,
        warning=True,
        kind=names.NODECLAIM_KIND,
        regarding=view.lane.claim,
        regarding_uid=_old_uid(view),
        note=(
            f"NodeClaim {view.lane.anchor} was deleted before noderotation could drain its"
            " node, for example by expiry, by an interruption or by a user. The rotation has"
            " ended. If the node expired, run `noderotation plan` to see whether other nodes"
            " will expire too."
        ),
        at=view.now,
    )


def failed_event(view: View, claim: Claim, retry: int, why: str) -> EmitEvent:
    """Return the RotationFailed Event for a failed attempt to rotate the NodeClaim.

    ``retry`` is the number of the attempt, and ``why`` describes the failure and says what to do.
    """
    # The name includes the attempt number. Several syncs can therefore report the same failure, and the
    # metrics still count the failure only once.
    name = event_name(view.pool.uid, claim.uid, "failure", str(retry))
    note = f"Attempt {retry} to rotate NodeClaim {claim.name} failed. {with_period(why)}"
    event = event_about(claim, name, Reason.ROTATION_FAILED, note, view.now, FAILURE)
    return replace(event, topic=Reason.ROTATION_FAILED)


# The API server keeps an Event for an hour. A later retry would create the Event a second time.
EVENT_REPEAT_PERIOD: Final = timedelta(minutes=30)
"""How long the creation of an Event is retried, and also how often the DrainStuck Event is repeated."""

MAX_MESSAGE: Final = MAX_NOTE_BYTES - 20
"""The length up to which a message is filled with the names of Pods. The rest is left for punctuation."""

_CLAMP_REASONS: Final = {
    ClampOutcome.CLAMPED: names.SURGE_CLAMPED,
    ClampOutcome.ENLARGED: names.SURGE_ENLARGED,
    ClampOutcome.REFUSED: names.SURGE_CLAMP_REFUSED,
    ClampOutcome.BAND_EXCEEDED: names.SURGE_CLAMP_BAND_EXCEEDED,
}
_CLAMP_MESSAGES: Final = {
    ClampOutcome.CLAMPED: (
        "The old node's Pods request more than Karpenter expects a new node of the same "
        "instance type to offer ({cuts}). noderotation requests only the available amount, to "
        "avoid a larger instance type. The old Node offers more than Karpenter expects, and "
        "noderotation checks what the new Node really offers before the drain. No action is needed."
    ),
    ClampOutcome.ENLARGED: (
        "The old node's Pods do not fit on a new node of the same instance type ({cuts}), so "
        "noderotation asks Karpenter for a larger node. If Karpenter launches none, the rotation "
        "continues with the old size. {limits}"
    ),
    ClampOutcome.REFUSED: (
        "The old node's Pods do not fit on a new node of the same instance type ({cuts}). "
        "Karpenter therefore has to provision a larger successor. Make sure that the "
        "NodePool allows a larger instance type."
    ),
    ClampOutcome.BAND_EXCEEDED: (
        "The old node's Pods request more than a new node of the same instance type offers "
        "({cuts}), so the successor may be too small. Check whether the DaemonSets' "
        "requests have grown, and watch for Pending Pods during the drain."
    ),
}


def event_about(
    subject: Pool | Claim,
    name: str,
    reason: str,
    note: str,
    now: datetime,
    outcome: str = NOT_COUNTED,
) -> EmitEvent:
    """Return an Event about a NodePool or a NodeClaim, with ``note`` as its message."""
    return EmitEvent(
        name=name,
        reason=reason,
        outcome=outcome,
        warning=reason not in NORMAL_EVENTS,
        kind=names.NODEPOOL_KIND if isinstance(subject, Pool) else names.NODECLAIM_KIND,
        regarding=subject.name,
        regarding_uid=subject.uid,
        note=note,
        at=now,
    )


def started_event(view: View, claim: Claim, at: datetime) -> EmitEvent:
    """Return the RotationStarted Event for a rotation attempt that started at the time ``at``."""
    # The name includes the start time, so each attempt gets its own Event.
    name = event_name(view.pool.uid, claim.uid, names.ROTATION_STARTED, format_timestamp(at))
    note = f"Started to rotate NodeClaim {claim.name} (Node {claim.node_name or 'unknown'})."
    return event_about(
        view.pool, name, names.ROTATION_STARTED, note + _why_early(view, at), view.now
    )


def deleted_without_successor_event(view: View) -> EmitEvent:
    """Return the Event that reports that the old NodeClaim was deleted without waiting for a new node."""
    pool = view.pool
    lane = view.lane
    # With the Recreate strategy, such a deletion is normal. Neither Event's name includes a time, because
    # a NodeClaim is deleted only once.
    if lane.mode is Mode.RECREATE:
        name = event_name(pool.uid, _old_uid(view), lane.mode)
        note = (
            f"Deleted NodeClaim {lane.anchor} without waiting for a successor, because the "
            "policy's strategy is Recreate."
        ) + _why_early(view, view.now)
        return event_about(pool, name, names.ROTATION_STARTED, note, view.now)
    # With any other strategy, the node was about to expire, so the Event is a warning.
    name = event_name(pool.uid, _old_uid(view), Reason.FORCEFUL_FALLBACK)
    note = (
        f"Deleted NodeClaim {lane.anchor} without waiting for a successor, because too "
        "little time was left before the node expires. Its Pods may be Pending until "
        "Karpenter provisions a node. Run `noderotation check` to see whether the "
        "maintenance windows are sufficient."
    )
    return event_about(pool, name, Reason.FORCEFUL_FALLBACK, note, view.now, FALLBACK)


def governance_lost_event(view: View, claim: Claim, why: Reason) -> EmitEvent | None:
    """Return the Event that reports a rotation as rolled back because its NodePool lost its RotationPolicy.

    Return None if the annotations of the old NodeClaim, ``claim``, show no rotation to roll back.
    """
    # The NodeClaim's annotations show whether the rotation had begun.
    if claim.started_at == NEVER and claim.state is None:
        return None
    since = known(claim.started_at) or claim.failed_at
    name = event_name(view.pool.uid, claim.uid, Reason.GOVERNANCE_LOST, _timestamp_key(since))
    note = (
        f"The rotation of NodeClaim {claim.name} was rolled back, because {_WHY_NOT_GOVERNED[why]}"
    )
    return event_about(view.pool, name, Reason.GOVERNANCE_LOST, note, view.now)


def attempt_event(pool: Pool, claim: Claim, reason: str, note: str, now: datetime) -> EmitEvent:
    """Return an Event about the current attempt to rotate the NodeClaim, with ``note`` as its message.

    Within one attempt, calls with the same ``reason`` give the same Event name, so the API server stores
    only one Event.
    """
    name = event_name(pool.uid, claim.uid, reason, _timestamp_key(claim.started_at))
    return replace(event_about(claim, name, reason, note, now), topic=reason)


def _attempt_events(
    pool: Pool, claim: Claim, reason: str, notes: Iterable[str], now: datetime
) -> tuple[EmitEvent, ...]:
    """Return one Event about the current attempt for each of the messages."""
    events = [attempt_event(pool, claim, reason, note, now) for note in notes]
    return tuple(
        replace(event, name=event_name(event.name, str(index)), topic=f"{reason}/{index}")
        if index
        else event
        for index, event in enumerate(events)
    )


def join_into_parts(details: Iterable[str], separator: str, length: int) -> list[str]:
    """Join ``details`` into as few texts of about ``length`` as possible, for one Event each."""
    parts: list[str] = []
    for detail in details:
        if parts and len(parts[-1]) + len(detail) < length:
            parts[-1] += f"{separator}{detail}"
        else:
            parts.append(detail)
    return parts


def _naming_pods(text: str, pods: Sequence[Pod]) -> list[str]:
    """Return ``text`` followed by the Pods' names, in as many messages as the names need."""
    listed = (f"Pod {pod.key}" for pod in pods)
    return [f"{text} {part}." for part in join_into_parts(listed, ", ", MAX_MESSAGE - len(text))]


def pods_may_wait_events(
    pool: Pool, claim: Claim, risks: Iterable[Risk], now: datetime
) -> tuple[EmitEvent, ...]:
    """Return the Warnings that name every Pod that may stay Pending after the drain."""
    notes: list[str] = []
    for (first, *others), reason in risks:
        text = f"Pod {first.key} {reason}."
        notes += _naming_pods(f"{text} The same applies to", others) or [text]
    return _attempt_events(pool, claim, names.PODS_MAY_WAIT, notes, now)


def clamp_events(
    pool: Pool, claim: Claim, clamp: ClampResult, moving_pods: Sequence[Pod], now: datetime
) -> tuple[EmitEvent, ...]:
    """Return Events if the old node's Pods request more resources than a new node of the same type offers.

    The message names each such resource, for example memory. Return an empty tuple if there is none.
    """
    reason = _CLAMP_REASONS.get(clamp.outcome)
    if reason is None:
        return ()
    cuts = "; ".join(
        f"{cut.resource}: {format_quantity(cut.wanted)} requested, {format_quantity(cut.limit)} available"
        for cut in clamp.cuts
    )
    notes = [_CLAMP_MESSAGES[clamp.outcome].format(cuts=cuts, limits=_advise_on_limits(pool))]
    if clamp.outcome is ClampOutcome.BAND_EXCEEDED:
        # The scheduler decides only during the drain which of the Pods no longer fit.
        lead = f"{notes[0]} Any of these Pods may have to wait for another node:"
        notes = _naming_pods(lead, moving_pods) or notes
    return _attempt_events(pool, claim, reason, notes, now)


def _advise_on_limits(pool: Pool) -> str:
    """Return what a larger node means for the NodePool's limits. Its size is not known yet."""
    sized = sorted(pool.limits.keys() - {"nodes"})
    limits = ", ".join(f"{name}: {format_quantity(pool.limits[name])}" for name in sized)
    advice = (
        f"Raise the NodePool's spec.limits ({limits}) unless they also allow a second node of the"
        " larger size. Without that headroom, later rotations cannot start (NoHeadroom)."
    )
    return advice if limits else "No action is needed."


def shortfall_events(rotation: Rotation) -> tuple[EmitEvent, ...]:
    """Return Warnings if the accepted successor is too small. They repeat none of :func:`clamp_events`."""
    claim = rotation.claim
    reader = rotation.reader
    node = reader.node(rotation.host_name)
    if node is None:
        return ()
    later = pods_of_later_rounds(reader, claim)
    pods = [
        pod for pod in reschedulable_pods(reader.pods_on(claim.node_name)) if pod.key not in later
    ]
    failure = capacity_failure(pods, Host(node, reader.pods_on(node.name)))
    if failure is None:
        return ()
    lead = (
        f"The successor {node.name} is too small: Pod {failure.pod.key} {failure.why}. Check that"
        " the NodePool allows a larger instance type. Any of these Pods may have to wait for another node:"
    )
    notes = _naming_pods(lead, pods)
    return _attempt_events(
        rotation.pool, claim, names.SURGE_CLAMP_BAND_EXCEEDED, notes, rotation.now
    )


def spread_events(rotation: Rotation) -> tuple[EmitEvent, ...]:
    """Return a Warning if the accepted successor runs a Pod that a Pod of the old node prefers to avoid."""
    claim = rotation.claim
    reader = rotation.reader
    host_pods = reader.pods_on(rotation.host_name)
    pair = unwanted_neighbour(reader.pods_on(claim.node_name), host_pods)
    if pair is None:
        return ()
    pod, neighbour = pair
    why = (
        "Karpenter provided no new node in time"
        if claim.spread_relaxed
        else "the old node would expire before another attempt"
    )
    note = (
        f"Pod {pod.key} prefers not to share a node with Pod {neighbour.key}, but may move to that Pod's"
        f" Node {neighbour.node_name}. noderotation did not wait for another node, because {why}. To"
        " separate the Pods again, restart one of them when another node has capacity."
    )
    return (attempt_event(rotation.pool, claim, names.SPREAD_NOT_KEPT, note, rotation.now),)


def drain_stuck_event(rotation: Rotation, since: datetime, blockers: str) -> EmitEvent:
    """Return the DrainStuck Event, which reports that the old node's drain is taking too long.

    ``since`` is when the old NodeClaim was deleted. The Event's message includes ``blockers`` (what blocks
    the drain, usually Pods).
    """
    claim = rotation.claim
    # Events expire after an hour. A new name every half hour keeps one visible while the drain is stuck.
    interval_start = since + (rotation.now - since) // EVENT_REPEAT_PERIOD * EVENT_REPEAT_PERIOD
    name = event_name(
        rotation.pool.uid, claim.uid, Reason.DRAIN_STUCK, format_timestamp(interval_start)
    )
    note = (
        f"The drain of NodeClaim {claim.name} began at {format_timestamp(since)} and is taking "
        f"too long. {blockers}. Check the NodeClaim's conditions and Karpenter's log to see what "
        "Karpenter is waiting for, and resolve that."
    )
    return event_about(claim, name, Reason.DRAIN_STUCK, note, rotation.now)


def _timestamp_key(stamp: datetime) -> str:
    return format_timestamp(stamp) if known(stamp) else ""


def _why_early(view: View, at: datetime) -> str:
    """Return a sentence, after a space, if the rotation starts before the node is due. Else return ""."""
    situation = view.situation
    claim = view.claim
    if situation is None or claim is None:
        return ""
    early = is_ahead(situation.timetable, claim, at)
    return f" The node is not due yet, but {why_ahead(situation.policy)}." if early else ""
