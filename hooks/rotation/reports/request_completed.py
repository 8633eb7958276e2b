"""Emits an Event when a user's request to rotate all nodes created before a given time is complete.

The user makes the request by setting the NodePool's ``due-before`` annotation to that time. The
``renewed-before`` annotation records that the completion has been reported.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from hooks import names
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.observation import Observation
from hooks.rotation.reports.events import event_about, event_name


def with_request_completed_event(obs: Observation, decision: Decision) -> Decision:
    """Add an Event to a sync's result (``decision``) once all nodes that a user asked to rotate are gone."""
    pool = obs.pool
    due_before = obs.pool.due_before
    if not isinstance(due_before, datetime):
        return decision
    stamp = format_timestamp(due_before)
    rotation_ends = (lane.last_rotation_at for lane in pool.lanes)
    idle_after_rotation = decision.step is Step.IDLE and any(
        isinstance(at, datetime) and at >= due_before for at in rotation_ends
    )
    if not (idle_after_rotation or decision.step is Step.COMPLETED) or pool.renewed_before == stamp:
        return decision
    # A hook request without any NodeClaim may only mean that Metacontroller's cache is still empty.
    if not obs.claims or any(claim.created < due_before for claim in obs.claims):
        return decision
    # The Event is created before renewed-before is written. The Event's name is derived from the
    # requested time, so a repeated sync does not create a second Event.
    name = event_name(pool.uid, names.RENEWAL_COMPLETED, stamp)
    note = (
        "The rotation that a user requested for this NodePool is complete. The NodePool has no "
        f"node left that was created before {stamp}."
    )
    return replace(
        decision,
        writes=(*decision.writes, event_about(pool, name, names.RENEWAL_COMPLETED, note, obs.now)),
        # The due-before annotation is never removed, and Events expire after an hour. Setting
        # renewed-before makes sure that the completion is reported only once.
        annotations={**decision.annotations, names.RENEWED_BEFORE: stamp},
    )
