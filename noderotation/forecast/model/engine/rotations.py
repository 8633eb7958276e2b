"""Simulate a NodePool's rotations from their start to the end of their verification."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial

from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.checks.may_start.retries import has_failed_before
from hooks.rotation.checks.may_start.workload_checks import workloads_to_start_with
from hooks.rotation.model.durations import NEVER, ZERO, add_clamped
from hooks.rotation.model.lane import Lane, Mode
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.records import VerificationRecord
from hooks.rotation.policy.due import is_requested
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.active_rotations import ActiveRotation, active_rotations_of
from noderotation.forecast.model.engine.attempts import MoveTerms, terms_of_move
from noderotation.forecast.model.engine.hazards import without_unready_pods
from noderotation.forecast.model.engine.lives import NodeLives
from noderotation.forecast.model.engine.move_pace import MovablePods
from noderotation.forecast.model.engine.pool_model import PoolModel
from noderotation.forecast.model.engine.simulated_node import (
    Attempt,
    Cause,
    NodeLoad,
    SimulatedNode,
)


class Rotations:
    """The rotation attempts of one simulated NodePool."""

    def __init__(self, model: PoolModel, lives: NodeLives) -> None:
        self._model = model
        self._lives = lives

    def resume_all(self, nodes: Sequence[SimulatedNode]) -> None:
        """Continue the rotations and verifications that are in progress when the forecast starts."""
        model = self._model
        obs = model.obs
        by_name = {node.claim.name: node for node in nodes}
        for rotation in active_rotations_of(obs):
            self._resume(by_name[rotation.claim.name], rotation)
            successor = by_name.get(rotation.successor.name) if rotation.successor else None
            if successor is not None and successor.claim.created >= rotation.start:
                successor.load = _inherited(by_name[rotation.claim.name].load, successor.load)
        for lane in obs.pool.active_lanes:
            if lane.delete_decided and lane.anchor not in by_name:
                model.state.lanes[lane.number] = Lane(
                    lane.number, last_rotation_at=obs.now, last_workloads=lane.workloads
                )
        for each in model.evidence.pending:
            self._verify(each.lane, each.record, each.recovered_by, each.until)

    def start(self, node: SimulatedNode, candidate: Candidate) -> None:
        """Start a new rotation of the node in the candidate's lane."""
        model = self._model
        now = model.now
        mode = candidate.mode
        move = candidate.to_verify
        if node.due is None:
            # The search has taken the node in place of an early one that is skipped.
            model.mark_if_early(node, now)
        node.cause = model.delays.why_waited(node, now) if mode is Mode.FALLBACK else None
        is_canary = move is not None and move.canary
        terms = None
        if node.load.movable is not None:
            has_returned = bool(candidate.situation.pool.returns_in_a_row)
            has_failed = has_returned or has_failed_before(candidate)
            tests_successor = is_canary or has_failed or model.canaries.is_untested(now)
            terms = terms_of_move(
                candidate.situation, node, now, is_canary=is_canary, tests_successor=tests_successor
            )
        attempt = model.attempts.predict_new(node, mode, now, terms)
        if is_canary:
            attempt = replace(attempt, canary=True)
        lane = replace(
            candidate.situation.lane,
            anchor=node.claim.name,
            anchor_uid=node.claim.uid,
            for_drift=node.claim.name if node.trigger == "Drifted" else None,
            mode=mode,
            workloads=workloads_to_start_with(candidate),
            to_verify=move,
            successor_size=candidate.size or None,
        )
        model.state.awaited = None
        self._start_attempt(node, lane, attempt)

    def _resume(self, node: SimulatedNode, rotation: ActiveRotation) -> None:
        """Continue simulating a rotation that is already in progress when the forecast starts."""
        model = self._model
        lane = rotation.lane
        node.due = rotation.start
        node.trigger = "Requested" if is_requested(model.pool, node.claim) else "Due"
        model.mark_if_early(node, rotation.start)
        node.load = replace(node.load, workloads=node.load.workloads | lane.workloads)
        is_draining = rotation.deleted is not None and lane.mode is Mode.SURGE
        node.replaced = is_draining or rotation.successor is not None
        node.cause = Cause(causes.NO_WINDOW) if lane.mode is Mode.FALLBACK else None
        lane = replace(lane, workloads=node.load.workloads, verifying=None)
        terms = self._terms_in_progress(node, rotation)
        attempt = model.attempts.predict_in_progress(node, rotation, terms)
        self._start_attempt(node, lane, replace(attempt, canary=rotation.is_canary))

    def _terms_in_progress(self, node: SimulatedNode, rotation: ActiveRotation) -> MoveTerms | None:
        model = self._model
        if rotation.move is not None:
            is_canary = rotation.is_canary
            tests_successor = rotation.move.scouts
        else:
            # The lane gets its record of the workloads only when the new node is Ready.
            is_canary = rotation.is_canary or model.canaries.is_canary(node, model.now)
            tests_successor = is_canary or model.canaries.is_untested(model.now)
        situation = model.situation()
        return terms_of_move(
            situation, node, rotation.start, is_canary=is_canary, tests_successor=tests_successor
        )

    def _start_attempt(self, node: SimulatedNode, lane: Lane, attempt: Attempt) -> None:
        """Start a rotation attempt: take the node out of the queue, and schedule the attempt's events."""
        model = self._model
        model.events.count_towards_limit()
        model.queue.leave(node)
        node.attempts.append(model.closing.record(node, attempt) if model.closing else attempt)
        model.state.begin_rotation(node, lane)
        if model.ahead is not None:
            model.ahead.record_start(node, attempt.start)
        if node.trigger == "Ahead":
            due = min(model.timetable().due_at(node.claim, attempt.start), node.deadline or NEVER)
            node.given_up = due - attempt.start if due < NEVER else ZERO
        if attempt.deleted is not None:
            model.karpenter.record_end(node)
        if attempt.deleted is not None or attempt.end == node.deadline:
            self._lives.add_successor(node)
        if attempt.waits_from is not None:
            model.events.schedule_at(attempt.waits_from, partial(self._wait, node))
        if attempt.end is not None:
            model.events.schedule_at(attempt.end, partial(self._finish_attempt, node))

    def _wait(self, node: SimulatedNode) -> None:
        """Let unrelated nodes be rotated, because the draining node has only blocked Pods, or none."""
        model = self._model
        if (number := model.state.in_progress.get(node)) is None:
            return
        lane = model.state.lanes[number]
        move = lane.to_verify
        if move is not None and move.canary:
            until = model.canaries.blocks_while_waiting(node, model.now, model.queue)
            if until <= model.now:
                move = replace(move, canary=False, proven=False)
            else:
                model.events.schedule_at(until, partial(self._wait, node))
        reserved = node.load.blocked or lane.reserved
        if node.claim.drained_at is not None:
            reserved = frozenset()
        model.state.lanes[number] = replace(
            lane, delete_decided=True, waiting=reserved, to_verify=move
        )
        model.schedule_sync(model.now)
        model.wake_waiting_pools()

    def _finish_attempt(self, node: SimulatedNode) -> None:
        """End the node's rotation attempt, and queue the node for a retry if the attempt failed."""
        model = self._model
        now = model.now
        claim = node.claim
        is_cancelled = node.attempts[-1].is_cancelled
        has_failed = not (node.rotation or is_cancelled) and now < (node.deadline or NEVER)
        if has_failed:
            # After a failure, the whole NodePool pauses.
            node.claim = replace(
                claim, state=ClaimState.FAILED, failed_at=now, retry_count=claim.failed_attempts + 1
            )
            model.state.last_failure_at = now
        lane = model.state.end_rotation(node)
        if node.rotation is not None and model.policy.move_first:
            self._record_replaced_pods(node, node.rotation)
        if node.rotation is None:
            if has_failed or is_cancelled:
                self._lives.enqueue_when_due(node)
        elif lane is not None and lane.to_verify is not None:
            if lane.to_verify.canary:
                # Without a surge, the Pods are Ready only once the new node is.
                recovered = max(now, node.rotation.start + model.attempts.surge_time)
                verified = model.canaries.verify(node, recovered, model.queue)
                self._verify(lane.number, lane.to_verify, recovered, verified)
            elif lane.number > model.policy.parallelism:
                # A lane that stood in for a waiting one keeps its place until its cooldown is over.
                rested = add_clamped(now, model.policy.cooldown_after)
                self._verify(lane.number, replace(lane.to_verify, workloads=()), now, rested)
        model.schedule_sync(self._next_sync_after(node.rotation))
        model.wake_waiting_pools()

    def _record_replaced_pods(self, node: SimulatedNode, rotation: Attempt) -> None:
        """Record that the node's Pods have Ready replacements, which other nodes may have waited for."""
        model = self._model
        if rotation.move is not None:
            # The soak has begun before the drain.
            model.canaries.record_new_node(node, rotation.move.end)
        pods = () if node.generation else model.cluster.pods_on(node.claim.node_name)
        if hung := frozenset(pod.key for pod in pods if not pod.ready):
            for other in model.cluster.simulated_nodes.values():
                other.load = without_unready_pods(other.load, hung, model.now)

    def _next_sync_after(self, rotation: Attempt | None) -> datetime:
        """Return when a sync can first change anything after an attempt has ended. Fewer syncs save time."""
        model = self._model
        now = model.now
        if rotation is None or rotation.start <= model.obs.now or rotation.waits_from:
            return now
        if model.policy.exclusions or len(model.state.lanes) > 1:
            return now
        # During the cooldown, the queue is delayed for the same cause as during the rotation.
        return add_clamped(now, model.policy.cooldown_after)

    def _verify(
        self, number: int, move: VerificationRecord, recovered: datetime, until: datetime
    ) -> None:
        """Keep a verification in the lane until the given time. Its workloads recover at ``recovered``."""
        model = self._model
        now = model.now
        verifying = replace(move, recovered=recovered if recovered <= now else None)
        lanes = model.state.lanes
        lanes[number] = replace(lanes[number], verifying=verifying if now < until else None)
        model.wake_waiting_pools()
        if now < until:
            again = partial(self._verify, number, move, recovered, until)
            model.events.schedule_at(recovered if now < recovered else until, again)


def _inherited(old: NodeLoad, own: NodeLoad) -> NodeLoad:
    """Return the load of a successor that has the load ``own`` now, once it has all Pods of the old node."""
    load = old.after_move()
    if own.movable is None:
        return load
    # A move has already put some Pods there.
    workloads = own.movable.workloads + (() if load.movable is None else load.movable.workloads)
    moved = tuple(dict.fromkeys((*load.moved, *own.moved)))
    return replace(load, moved=moved, movable=MovablePods(workloads))
