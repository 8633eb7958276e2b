"""The steps that move the old node's Pods before the old NodeClaim is deleted, and that send them back.

Each step first stores the move's record on the old NodeClaim, and acts afterwards.
:mod:`hooks.rotation.steps.move_end` ends a move that does not lead to the deletion.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.checks.closing import can_spare_node
from hooks.rotation.checks.hazards import health_unknown
from hooks.rotation.checks.rounds import pods_of_later_rounds
from hooks.rotation.context import GovernedRotation
from hooks.rotation.model.decision import POLL_DELAY, SHORT_RESYNC_DELAY, Decision, LogLine, Step
from hooks.rotation.model.durations import format_timestamp
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.moves import MoveState
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.writes import (
    CloseNode,
    EvictPods,
    PodToEvict,
    ReopenNode,
    UndoRestarts,
    UnprotectNode,
    Write,
)
from hooks.rotation.move import going_back, pace
from hooks.rotation.move.guard import is_return_recorded
from hooks.rotation.move.plan import plan_workloads
from hooks.rotation.move.progress import Progress
from hooks.rotation.move.wording import describe_failure, describe_wait
from hooks.rotation.move_context import MovingRotation
from hooks.rotation.reports.events import attempt_event, with_period
from hooks.rotation.reports.move_events import move_started_event, returned_event
from hooks.rotation.state.node_marks import unprotect_change
from hooks.rotation.state.records import to_annotation
from hooks.rotation.steps.deregistration import return_needed_node, skipped_wait_events
from hooks.rotation.steps.drain import await_head_start, free_successor
from hooks.rotation.steps.protect import protect, protect_successor

_USUAL_START_TIME: Final = timedelta(minutes=1)
"""How long after the beginning of a wait the Pods are read often."""
_RETRY_TIME: Final = timedelta(minutes=5)
"""How long a failed read delays a move. One lost connection must not cost a workload its way back."""
_MAX_REFUSALS: Final = 3
"""How many siblings of a refused Pod one sync tries."""


def begin_move(rotation: GovernedRotation) -> Decision:
    """Record the workloads to move, and free the successor for them. A later sync evicts the first Pods."""
    if waiting := await_head_start(rotation):
        return waiting
    reader = rotation.reader
    now = rotation.now
    failed = {key for pool in reader.pools() for r in pool.returns.moves for key in r.workloads}
    patience = rotation.policy.safety.recovery_timeout
    decided = rotation.lane.draining_at
    can_retry = isinstance(decided, datetime) and now - decided < _RETRY_TIME
    pods = rotation.pods_to_move
    workloads = plan_workloads(reader, pods, patience, failed, now, can_retry=can_retry)
    verification = rotation.lane.to_verify
    is_untested = verification is not None and (verification.canary or verification.tests_revision)
    has_failed = rotation.pool.returns_in_a_row or any(each.key in failed for each in workloads)
    move = MoveState(
        started=now.replace(microsecond=0),
        successor=rotation.host_name,
        workloads=workloads,
        scouts=is_untested or bool(has_failed),
        has_next_round=bool(workloads and pods_of_later_rounds(reader, rotation.claim)),
    )
    event = move_started_event(rotation, move)
    fields = (("node", rotation.claim.node_name), ("pods", move.total_pods))
    return Decision(
        Step.BEGIN_MOVE,
        Reason.MOVE_STARTED,
        claim=rotation.claim.name,
        writes=(
            rotation.claim_precondition(),
            *protect_successor(rotation),
            *skipped_wait_events(rotation),
            event,
            rotation.patch({names.STATE: ClaimState.MOVING, names.MOVE: to_annotation(move)}),
            *free_successor(rotation),
        ),
        resync_after=SHORT_RESYNC_DELAY,
        reports=(LogLine("move started", fields, once=event.name),),
    )


def move_pods(rotation: MovingRotation) -> Decision:
    """Evict the Pods whose turn it is, and wait for their replacements."""
    now = rotation.now
    workloads = rotation.workloads
    turns = []
    if rotation.reason_to_wind_down is None:
        turns = pace.next_turns(rotation.move, workloads, rotation.patience, now)
    is_scout_starting = pace.is_scout_starting(rotation.move, workloads)
    move = replace(
        rotation.move,
        workloads=pace.records_after(workloads, turns, now),
        awaited=_describe_awaited(rotation),
        # Otherwise consolidation could move the scout's siblings to a node that turns out to be faulty.
        closed=(rotation.move.successor,) if is_scout_starting else (),
    )
    if move.recovered is None and not rotation.unfinished:
        move = replace(move, recovered=now.replace(microsecond=0))
    writes = (
        *_store(rotation, move),
        *protect(rotation, rotation.claim.node_name, cordon=True),
        *protect_successor(rotation),
        *_close(rotation, move),
        *return_needed_node(rotation),
    )
    if _has_room(rotation):
        for turn in pace.most_urgent(turns):
            pods = pace.pods_to_evict(
                rotation.reader, turn, rotation.kept_pods, rotation.patience, now
            )
            writes += _evict(rotation, move, pods[: turn.count + _MAX_REFUSALS], turn.count)
    detail = f"{move.moved_pods} of {move.total_pods} Pods have moved. Waiting for {move.awaited}"
    return Decision(
        Step.MOVE_PODS,
        Reason.MOVING_PODS,
        detail,
        claim=rotation.claim.name,
        writes=writes,
        resync_after=_poll_delay(rotation, move),
        reports=(
            LogLine("moving pods", (("detail", detail),), on_change=True, about=rotation.claim.uid),
        ),
    )


def await_api_server(rotation: MovingRotation) -> Decision:
    """Evict nothing, because a workload of the move cannot be read."""
    error = rotation.read_error
    detail = (
        "" if error is None else health_unknown("the workloads that it is moving", error).detail
    )
    reason = Reason.HEALTH_UNKNOWN
    event = attempt_event(rotation.pool, rotation.claim, reason, with_period(detail), rotation.now)
    return Decision(
        Step.MOVE_PODS,
        reason,
        detail,
        rotation.claim.name,
        resync_after=POLL_DELAY,
        events=(event,),
    )


def go_back(rotation: MovingRotation) -> Decision:
    """Reopen the old node, and send the Pods back that have not become Ready on other nodes in time."""
    claim = rotation.claim
    now = rotation.now
    workloads = rotation.workloads
    move = rotation.move
    if move.returned is None:
        late = [each for each in workloads if each.record.failed_at is not None]
        move = replace(
            move,
            returned=now.replace(microsecond=0),
            cause=describe_failure(rotation.reader, late, now),
            has_faulty_successor=_should_close_successor(rotation, late),
        )
    # Returns take turns, because each closes the old nodes of the others.
    must_wait = going_back.awaits_another_return(rotation.reader, claim)
    returning = () if must_wait else workloads
    claims = rotation.view.obs.claims
    move = replace(
        move,
        workloads=tuple(each.record for each in workloads),
        awaited=f"the failed Pods to return to Node {claim.node_name}",
        closed=going_back.nodes_to_close(rotation.reader, move, returning, claim, claims, now),
    )
    writes = (*_store(rotation, move), *_close(rotation, move), *reopen_old_node(rotation))
    if any(each.is_restarted for each in workloads):
        writes += (UndoRestarts(claim.node_name, now),)
    # The scheduler must have seen the taints before it places a Pod again.
    is_prepared = move.closed == rotation.move.closed
    if is_prepared and is_return_recorded(rotation.pool, claim.name, move):
        for each in returning:
            pods = going_back.pods_to_send_back(each, now)
            writes += _evict(rotation, move, pods, len(pods))
    event = returned_event(rotation, move)
    return Decision(
        Step.GO_BACK,
        Reason.RETURNING,
        move.cause.removesuffix("."),
        claim=claim.name,
        writes=writes,
        resync_after=_poll_delay(rotation, move),
        reports=(LogLine("move returned", (("why", move.cause),), once=event.name, warning=True),),
        events=(event,),
    )


def _should_close_successor(rotation: MovingRotation, late: Sequence[Progress]) -> bool:
    """Return whether a Pod has failed on an untested successor that the NodePool can spare."""
    hosts = {pod.node_name for each in late for pod in each.failing}
    verification = rotation.lane.to_verify
    successor = rotation.view.claim_named(rotation.claim.surge_claim)
    if verification is None or not verification.tests_revision or successor is None:
        return False
    candidate = rotation.governed.candidate(rotation.reader, successor, Mode.SURGE)
    return rotation.move.successor in hosts and can_spare_node(candidate)


def reopen_old_node(rotation: GovernedRotation) -> tuple[Write, ...]:
    """Return the writes that let the old Node take Pods and traffic again. It keeps ``do-not-disrupt``."""
    name = rotation.claim.node_name
    node = rotation.view.node_named(name)
    writes: tuple[Write, ...] = ()
    if node is None or unprotect_change(node, keep=True) is not None:
        writes += (UnprotectNode(name, rotation.claim.name, keep=True),)
    # A Node that another move has closed is reopened when that move no longer lists it.
    if node is None or (node.closed and node.closed_for is None):
        writes += (ReopenNode(name),)
    return writes


def _store(rotation: MovingRotation, move: MoveState) -> tuple[Write, ...]:
    return () if move == rotation.move else (rotation.patch({names.MOVE: to_annotation(move)}),)


def _close(rotation: MovingRotation, move: MoveState) -> tuple[Write, ...]:
    """Return the writes that close the record's Nodes. Every sync reopens those that no record names."""
    closed = {node.name for node in rotation.view.obs.nodes if node.closed}
    claim = rotation.claim.name
    return tuple(CloseNode(n, rotation.now, move=claim) for n in move.closed if n not in closed)


def _has_room(rotation: MovingRotation) -> bool:
    """Return whether neither the placeholder Pod nor this move's taint keeps Pods off the successor."""
    successor = rotation.reader.node(rotation.move.successor)
    return rotation.view.pod is None and successor is not None and successor.closed_for is None


def _evict(
    rotation: MovingRotation, move: MoveState, pods: Sequence[Pod], count: int
) -> tuple[Write, ...]:
    if not pods:
        return ()
    claim = rotation.claim
    candidates = tuple(PodToEvict(pod.namespace, pod.name, pod.uid) for pod in pods)
    return (
        EvictPods(rotation.pool.name, claim.name, claim.uid, move, candidates, count, rotation.now),
    )


def _describe_awaited(rotation: MovingRotation) -> str:
    if rotation.unfinished:
        return describe_wait(rotation.unfinished)
    if rotation.is_complete and rotation.last_objection is not None:
        return f"the checks before the drain to pass ({rotation.last_objection.reason})"
    return f"the end of safety.canarySoak at {format_timestamp(rotation.soak_ends)}"


def _poll_delay(rotation: MovingRotation, move: MoveState) -> timedelta:
    """Return how soon to look at the Pods again. Their changes cause no sync."""
    times: list[datetime | None] = [move.started, move.recovered]
    for each in move.workloads:
        times += (each.since, each.failed_at)
    latest = max(time for time in times if time is not None)
    return SHORT_RESYNC_DELAY if rotation.now - latest < _USUAL_START_TIME else POLL_DELAY
