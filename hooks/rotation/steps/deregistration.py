"""Takes the old node out of its load balancers, and puts it back if that becomes unsafe or pointless.

When an attempt ends, the label is removed together with the cordon. See :mod:`hooks.rotation.steps.protect`.
"""

from datetime import datetime

from hooks import names
from hooks.rotation.checks.may_write.deregistration import (
    Deregistration,
    is_only_target_in_pool,
    may_leave_at_once,
    plan_deregistration,
    why_node_is_needed,
)
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import DeregisterNode, EmitEvent, Write
from hooks.rotation.reports.events import attempt_event, event_about, event_name, with_period


def advance_deregistration(rotation: GovernedRotation) -> tuple[tuple[Write, ...], datetime | None]:
    """Return the writes that take the old Node out or put it back, and the time at which the wait ends."""
    claim = rotation.claim
    now = rotation.now
    objection = rotation.objection
    is_out = rotation.view.shown_node(claim.node_name).excluded_by_us
    is_last_obstacle = objection is not None and objection.reason is Reason.DEREGISTERING
    if not is_out and not is_last_obstacle:
        return (), None
    plan = Deregistration() if _must_return(rotation) else _plan(rotation)
    if plan.ends_at is None:
        return (DeregisterNode(claim.node_name, claim.name, None),) if is_out else (), None
    if not (plan.begins and is_last_obstacle):
        return (), plan.ends_at
    note = f"{plan.blocker}. surge.deregistrationDelay ends at {format_timestamp(plan.ends_at)}."
    # The Event comes before the label, because a sync that finds the label does not report it again.
    return (
        rotation.claim_precondition(),
        attempt_event(rotation.pool, claim, names.DEREGISTRATION_STARTED, note, now),
        DeregisterNode(claim.node_name, claim.name, now),
    ), plan.ends_at


def _must_return(rotation: GovernedRotation) -> bool:
    """Return whether a user has stopped the drain, or the load balancers may have no other target."""
    # Other obstacles, such as a preempted placeholder Pod, do not restart the wait.
    is_stopped = rotation.view.is_paused and not rotation.awaits_prometheus
    if is_stopped or rotation.not_ready_reason is Reason.OPTED_OUT:
        return True
    has_successor = rotation.not_up_reason is None
    return not has_successor and is_only_target_in_pool(rotation.reader, rotation.claim)


def deregister_during_move(rotation: GovernedRotation) -> tuple[Write, ...]:
    """Return the write that takes the old Node out, unless it has been out before or a Service needs it.

    After a move, Karpenter has next to nothing to drain, and so gives the load balancers only seconds.
    """
    claim = rotation.claim
    node = rotation.view.node_named(claim.node_name)
    if node is None or node.excluded or node.deregistered_at is not None:
        return ()
    if not may_leave_at_once(rotation.reader, claim, node, rotation.host):
        return ()
    return (DeregisterNode(node.name, claim.name, rotation.now),)


def return_needed_node(rotation: GovernedRotation) -> tuple[Write, ...]:
    """Return the writes that put the old Node back for the rest of a move, if a Service needs it."""
    claim = rotation.claim
    node = rotation.view.shown_node(claim.node_name)
    if not node.excluded_by_us:
        return ()
    why = why_node_is_needed(rotation.reader, node)
    if not why:
        return ()
    note = (
        f"Node {node.name} is back in its load balancers for the rest of its move, because {why}."
    )
    return (
        attempt_event(rotation.pool, claim, names.DEREGISTRATION_SKIPPED, note, rotation.now),
        DeregisterNode(node.name, claim.name, None),
    )


def skipped_wait_events(rotation: GovernedRotation) -> tuple[EmitEvent, ...]:
    """Return the Warning that precedes a drain for which the load balancers did not get the whole delay."""
    plan = _plan(rotation) if rotation.is_surge else Deregistration()
    if not plan.skipped:
        return ()
    pool = rotation.pool
    reason = names.DEREGISTRATION_SKIPPED
    note = with_period(
        f"Node {rotation.claim.node_name} is drained without waiting for surge.deregistrationDelay, "
        f"because {plan.skipped}"
    )
    if plan.unreadable:
        return (event_about(pool, event_name(pool.uid, reason), reason, note, rotation.now),)
    return (attempt_event(pool, rotation.claim, reason, note, rotation.now),)


def _plan(rotation: GovernedRotation) -> Deregistration:
    return plan_deregistration(rotation.reader, rotation.policy, rotation.claim, rotation.now)
