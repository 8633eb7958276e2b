"""Emits an Event when a rollout is complete: a user's request to rotate nodes, or the rotations for drift.

The user makes a request by setting the NodePool's ``due-before`` annotation to a time. The
``renewed-before`` annotation records that the completion has been reported.
"""

from dataclasses import replace

from hooks import names
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.durations import ALWAYS, format_timestamp
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.writes import EmitEvent, Notice
from hooks.rotation.reports.events import event_about, event_name


def with_request_completed_event(obs: Observation, decision: Decision) -> Decision:
    """Add an Event to a sync's result (``decision``) once all nodes that a user asked to rotate are gone."""
    pool = obs.pool
    due_before = obs.pool.due_before
    if due_before == ALWAYS:
        return decision
    stamp = format_timestamp(due_before)
    idle_after_rotation = decision.step is Step.IDLE and pool.last_success >= due_before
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
    event = event_about(pool, name, names.RENEWAL_COMPLETED, note, obs.now)
    return replace(
        decision,
        writes=(*decision.writes, _with_notice(event)),
        # The due-before annotation is never removed, and Events expire after an hour. Setting
        # renewed-before makes sure that the completion is reported only once.
        annotations={**decision.annotations, names.RENEWED_BEFORE: stamp},
    )


def drift_rollout_events(obs: Observation, decision: Decision) -> tuple[EmitEvent, ...]:
    """Return an Event if the decision completes the rotation of the NodePool's last Drifted node."""
    pool = obs.pool
    if decision.step is not Step.COMPLETED:
        return ()
    # The old NodeClaim is gone by now, so only the lane shows whether it was Drifted.
    record = obs.lane.record
    has_changed = record.outdated or record.new not in {None, record.old}
    if obs.lane.for_drift != obs.lane.anchor and not has_changed:
        return ()
    if not obs.claims or any(claim.drifted for claim in obs.claims):
        return ()
    # The completion of a user's request is reported instead.
    if pool.due_before > ALWAYS and pool.renewed_before != format_timestamp(pool.due_before):
        return ()
    # Several lanes can complete in the same sync.
    newest = max(obs.claims, key=lambda claim: (claim.created, claim.name))
    name = event_name(
        pool.uid, names.DRIFT_ROLLOUT_COMPLETED, pool.template_hash, newest.revision.image
    )
    note = "noderotation has rotated the NodePool's last Drifted node."
    return (_with_notice(event_about(pool, name, names.DRIFT_ROLLOUT_COMPLETED, note, obs.now)),)


def _with_notice(event: EmitEvent) -> EmitEvent:
    advice = "Nothing. `noderotation report` shows the age and the image of each node."
    title = f"The rollout in NodePool {event.regarding} has finished"
    return replace(event, notice=Notice(title, advice))
