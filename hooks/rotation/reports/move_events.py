"""Builds the Events and messages of the MoveFirst strategy."""

from dataclasses import replace
from typing import Final

from hooks import names
from hooks.rotation.checks.may_move.released_pods import released_dead_pods
from hooks.rotation.context import Rotation, View
from hooks.rotation.model.durations import NEVER, format_timestamp
from hooks.rotation.model.moves import MoveRefusals, MoveState
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import EmitEvent, Notice
from hooks.rotation.move.overlap import old_pod_of
from hooks.rotation.move.progress import Progress
from hooks.rotation.policy.schedule import deadline
from hooks.rotation.reports.events import (
    FAILURE,
    attempt_event,
    event_about,
    event_name,
    with_period,
)
from hooks.rotation.state.halt import status_advice

QUOTE_BEGINS: Final = ". The API server responded: "
_KEEPS_NODE: Final = "noderotation keeps Node"
_MAX_QUOTE_LENGTH: Final = 400


def move_started_event(rotation: Rotation, move: MoveState) -> EmitEvent:
    """Return the Event that announces the first eviction."""
    pods = "1 Pod" if move.total_pods == 1 else f"{move.total_pods} Pods"
    note = (
        f"The successor {move.successor} is ready. noderotation is moving {pods} off Node"
        f" {rotation.claim.node_name}, and keeps that Node until the new Pods are Ready."
    )
    if not move.total_pods and released_dead_pods(rotation.reader, rotation.claim, rotation.now):
        note = (
            f"The successor {move.successor} is ready. noderotation is evicting the unready Pods on Node"
            f" {rotation.claim.node_name} that have the annotation {names.MOVE_IN_WINDOW}."
        )
    elif move.scouts:
        note += " One Pod at a time is moved until one is Ready on the successor."
    return attempt_event(rotation.pool, rotation.claim, Reason.MOVE_STARTED, note, rotation.now)


def stops_first_event(rotation: Rotation, workload: Progress) -> EmitEvent:
    """Return the Warning that a Deployment's only Pod is evicted before its replacement is Ready."""
    title = workload.record.workload.title
    why = "a ResourceQuota forbids a second Pod"
    if workload.replacements:
        why = "its new Pod does not become Ready beside the old one, and the node is on its last chance"
    note = (
        f"{title} will be down until its Pod has restarted, because {why}. noderotation evicts Pod"
        f" {old_pod_of(workload).key} first, and goes back if the replacement fails."
    )
    event = attempt_event(rotation.pool, rotation.claim, names.POD_STOPS_FIRST, note, rotation.now)
    return replace(event, name=event_name(event.name, title), topic="")


def returned_event(rotation: Rotation, move: MoveState) -> EmitEvent:
    """Return the Warning that a move goes back, with the cause and the time at which the node expires."""
    claim = rotation.claim
    expiry = deadline(claim)
    kept = f"{_KEEPS_NODE} {claim.node_name}, and sends the failed Pods back to it."
    if expiry < NEVER:
        kept += f" Karpenter expires the Node at {format_timestamp(expiry)}."
    pool = rotation.pool.name
    note = f"{move.cause} {kept} {status_advice(pool)}"
    event = attempt_event(rotation.pool, claim, Reason.MOVE_RETURNED, note, rotation.now)
    title = f"A move went back in NodePool {pool}"
    notice = Notice(title, status_advice(pool), move.returned, details=move.cause)
    return replace(event, outcome=FAILURE, notice=notice, topic=Reason.WAITING_AFTER_RETURN)


def cause_in_returned_event(note: str) -> str:
    """Return the part of a :func:`returned_event`'s message that says why the move went back."""
    return note.rsplit(f" {_KEEPS_NODE} ", 1)[0]


def describe_refusals(refusals: MoveRefusals, namespace: str) -> str:
    """Return what the user must change so that Pods can be moved, or "" if the API server refuses nothing."""
    if refusals.eviction:
        return (
            "noderotation may not evict Pods, which the strategy MoveFirst needs. Apply"
            " manifests/permissions/move-first.yaml, or set moveFirst.enabled=true in the Helm release,"
            f" to install the ClusterRole {names.EVICTION_ROLE}"
            f"{QUOTE_BEGINS}{refusals.eviction[:_MAX_QUOTE_LENGTH]}"
        )
    if refusals.taint:
        return (
            f"noderotation may not set the taint {names.CLOSED} on a Node, which the strategy"
            " MoveFirst needs in order to send a Pod back. Change the admission policy or webhook so"
            f" that it allows this from the ServiceAccount {namespace}/noderotation-hooks"
            f"{QUOTE_BEGINS}{refusals.taint[:_MAX_QUOTE_LENGTH]}"
        )
    return ""


def not_permitted_event(view: View, problem: str) -> EmitEvent:
    """Return the daily Warning about a NodePool whose Pods noderotation may not move."""
    day = view.now.date().isoformat()
    what = problem.partition(QUOTE_BEGINS)[0]
    name = event_name(view.pool.uid, Reason.MOVE_NOT_PERMITTED, what, day)
    note = f"Nodes are rotated only in their last window, as with Surge. {with_period(problem)}"
    return event_about(view.pool, name, Reason.MOVE_NOT_PERMITTED, note, view.now)


def surge_instead_event(rotation: Rotation, problem: str) -> EmitEvent:
    """Return the Warning that a node is drained without a way back, because its last window has come."""
    note = (
        f"Node {rotation.claim.node_name} is in its last window, so it is rotated as with Surge, without"
        f" a way back. {with_period(problem)}"
    )
    reason = Reason.MOVE_NOT_PERMITTED
    return attempt_event(rotation.pool, rotation.claim, reason, note, rotation.now)
