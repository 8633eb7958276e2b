"""Simulate the syncs of one NodePool, and the lives of its nodes.

A node waits in a queue from the time it needs rotation until it is rotated or expires. The hook server's own
code decides which node is rotated, when and how (see :mod:`forecast.model.search`).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from functools import partial
from typing import Final, NamedTuple

from forecast.model import causes
from forecast.model.active_rotations import ActiveRotation, active_rotations_of
from forecast.model.ahead import AheadPredictor
from forecast.model.attempts import TICK, AttemptPredictor
from forecast.model.closing import ClosingPredictor
from forecast.model.cluster import SimulatedCluster, SimulatedPool, without_rotations
from forecast.model.delays import Delays, cause_of_busy_lanes, cause_of_skip, cause_of_skips
from forecast.model.event_queue import EventQueue
from forecast.model.hazards import HazardPredictor
from forecast.model.nodes import successor_of
from forecast.model.queue import RotationQueue
from forecast.model.search import SimulatedSearch
from forecast.model.simulated_node import Assumptions, Attempt, Cause, SimulatedNode
from forecast.model.verification import CanaryPredictor, Evidence
from hooks.rotation.checks.candidate import Candidate, Situation
from hooks.rotation.checks.node_checks import claim_is_due
from hooks.rotation.checks.start import pool_blocker
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.lane import Lane, Mode
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.model.records import Move
from hooks.rotation.policy.ahead import NOTHING_AHEAD, is_ahead
from hooks.rotation.policy.capacity import NEVER
from hooks.rotation.policy.due import (
    due_at,
    fallback_after,
    is_due,
    is_due_only_to_drift,
    is_requested,
    next_schedule_boundary,
)
from hooks.rotation.policy.schedule import Schedule, compute_schedule
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.selection.search import awaited_annotation
from hooks.rotation.state.lanes import free_lane
from hooks.rotation.state.workloads import awaited_annotation_for
from hooks.rotation.steps.rollback import ASSUMED_RETRY_COUNT

_DUE_RECHECK_INTERVAL: Final = timedelta(days=90)
"""The longest simulated wait before a node's due time is computed again.

The function that computes the due time looks only a limited time ahead.
"""
_AFTER_ALL_NAMES: Final = "~"
"""A prefix that makes the rank of an event sort after every NodePool's name."""


class World(NamedTuple):
    """What the simulators of all NodePools share, because rotations in different NodePools take turns."""

    events: EventQueue
    cluster: SimulatedCluster
    simulators: Sequence[PoolSimulator]


class PoolSimulator:
    """Simulates the rotations of one NodePool that has a valid RotationPolicy."""

    def __init__(
        self,
        obs: Observation,
        policy: Policy,
        evidence: Evidence,
        assumed: Assumptions,
        world: World,
    ) -> None:
        self.lives: list[SimulatedNode] = []
        self._obs, self._pool, self._policy = obs, obs.pool, policy
        self._events, self._cluster, self._simulators = world
        self._state = SimulatedPool(obs, policy, self._events)
        self._cluster.simulated_pools[obs.pool.name] = self._state
        self._at_rest = without_rotations(obs.pool)
        self._attempts = AttemptPredictor(obs, policy, assumed)
        ready_times = (c.created + self._attempts.surge_time for c in obs.claims if not c.ready)
        self._evidence = evidence.with_nodes_ready_at(max(ready_times, default=obs.now), obs.now)
        self._canaries = CanaryPredictor(obs, policy, self._evidence)
        self._closing = None if policy.jobs is None else ClosingPredictor(obs, policy.jobs)
        self._hazards = HazardPredictor(policy, self._closing)
        self._ahead = (
            AheadPredictor(self._state, quick=assumed.quick) if policy.rotate_ahead else None
        )
        self._cancelled: set[SimulatedNode] = set()
        self._schedules: dict[date, Schedule] = {}
        self._queue, self._delays = RotationQueue(), Delays(policy, obs.now)
        self._sync_times: set[datetime] = set()
        self._awaits_change = False
        """Whether a node waits for something that has no known end, such as another rotation."""
        self._gave_way_at: datetime | None = None

    def begin(self, nodes: Sequence[SimulatedNode]) -> None:
        """Add the NodePool's existing nodes to the simulation, and resume the rotations in progress."""
        obs, by_name = self._obs, {node.claim.name: node for node in nodes}
        for rotation in active_rotations_of(obs):
            self._resume(by_name[rotation.claim.name], rotation)
            successor = by_name.get(rotation.successor.name) if rotation.successor else None
            if successor is not None and successor.claim.created >= rotation.start:
                successor.load = by_name[rotation.claim.name].load.after_move()
        for lane in obs.pool.active_lanes:
            if lane.delete_decided and lane.anchor not in by_name:
                self._state.lanes[lane.number] = Lane(
                    lane.number, last_rotation_at=obs.now, last_workloads=lane.workloads
                )
        for each in self._evidence.pending:
            self._verify(each.lane, each.move, each.recovered_by, each.until)
        starting = {claim.name for claim in obs.claims if not claim.ready}
        for node in nodes:
            self._add_node(node, node.claim.created, starting=node.claim.name in starting)

    def _schedule(self) -> Schedule:
        """Return the NodePool's rotation timing, such as the age at which nodes become due for rotation."""
        now = self._events.now
        # The result changes only with the date, so it is cached by date.
        if now.date() not in self._schedules:
            self._schedules[now.date()] = compute_schedule(self._policy, self._pool, now)
        return self._schedules[now.date()]

    def _situation(self, lane: Lane | None = None) -> Situation:
        """Return the input for the start checks in a lane or, for None, without any rotation in progress."""
        if lane is None:
            obs = Observation(self._events.now, self._at_rest, suspended=self._obs.suspended)
            situation = Situation(obs, self._policy)
        else:
            situation = self._state.situation(lane.number)
        situation.schedule = self._schedule()
        situation.ahead = NOTHING_AHEAD if self._ahead is None else self._ahead.plan
        return situation

    # --- Node lifecycle ---

    def _add_node(self, node: SimulatedNode, ready_at: datetime, *, starting: bool) -> None:
        """Add a node to the simulation, and schedule the events that lead to its rotation or expiry."""
        self.lives.append(node)
        self._cluster.simulated_nodes[node.claim.name] = node
        self._state.update(
            node, node.claim.created + self._attempts.surge_time if starting else None
        )
        if self._ahead is not None:
            self._ahead.add(node)
            self.schedule_sync(max(ready_at, self._events.now))
        # The first check whether the node is due for rotation happens when the node becomes Ready.
        self._events.schedule_at(ready_at, partial(self._enqueue_when_due, node))
        if node.deadline is not None:
            self._events.schedule_at(node.deadline, partial(self._expire, node))

    def _enqueue(self, node: SimulatedNode) -> None:
        self._queue.enter(node, self._situation())
        self._delays.enter(node, self._events.now)

    def _enqueue_when_due(self, node: SimulatedNode) -> None:
        """Queue the node for rotation if it is due, for example by age. Otherwise, check again later."""
        if node.turn is not None or node in self._state.in_progress:
            return
        now, policy, pool, claim = self._events.now, self._policy, self._pool, node.claim
        schedule = self._schedule()
        if is_due(policy, pool, claim, schedule, now):
            drifted = is_due_only_to_drift(policy, pool, claim, schedule, now)
            node.due = now if node.trigger == "Ahead" else node.due or now
            node.trigger = (
                "Drifted" if drifted else "Requested" if is_requested(pool, claim) else "Due"
            )
            if node.skip_cause is None:
                self._enqueue(node)
                self.schedule_sync(now)
            if not drifted:
                return
            # A node that is due only because Karpenter marked it as drifted waits at the back of the queue.
            # Run this method again once the node is old enough to be due anyway, to move the node forward.
            claim = replace(claim, drifted=False)
        due_time = due_at(policy, pool, claim, schedule, now)
        if due_time is not None:
            self._events.schedule_at(
                min(max(due_time, now + TICK), now + _DUE_RECHECK_INTERVAL),
                partial(self._enqueue_when_due, node),
            )

    def _expire(self, node: SimulatedNode) -> None:
        """Simulate Karpenter expiring and replacing a node that has reached its ``expireAfter`` age."""
        # Do nothing if a rotation has already deleted the node or is predicted to delete it.
        if node.rotation is not None:
            return
        self._events.count_towards_limit()
        node.missed, node.cause = True, self._why_late(node)
        self._queue.leave(node)
        self._state.update(node)
        self._add_successor(node)
        now = self._events.now
        self._canaries.record_new_node(node, now + self._attempts.surge_time)
        self._hazards.record_expiry(node, now, now + self._attempts.surge_time)
        self.schedule_sync(now)

    def _why_late(self, node: SimulatedNode) -> Cause:
        """Return the reason why the node was not rotated before Karpenter expired it."""
        now, obs = self._events.now, self._obs
        if node.deadline is not None and node.deadline < obs.now:
            return Cause(causes.OVERDUE)
        blocker = pool_blocker(self._situation())
        lasting = causes.cause_of_blocker(blocker) if blocker and blocker.until is None else None
        skip_cause = node.skip_cause or node.fallback_skip_cause
        return skip_cause or lasting or self._delays.why_waited(node, now)

    def _add_successor(self, node: SimulatedNode) -> None:
        """Add the new node that Karpenter provisions to replace this node, unless one was already added."""
        if not node.replaced:
            node.replaced, now = True, self._events.now
            successor = successor_of(node, self._pool, now)
            self._add_node(successor, now + self._attempts.surge_time, starting=True)

    # --- Simulated syncs ---

    def schedule_sync(self, moment: datetime | None) -> None:
        """Schedule a check at the simulated time ``moment`` that starts rotating queued nodes if possible.

        Do nothing if ``moment`` is None.
        """
        # One sync for each point in time is enough.
        if moment is not None and moment not in self._sync_times:
            self._sync_times.add(moment)
            # The rank makes the sync run after all other events at that time, in order of NodePool name.
            self._events.schedule_at(moment, self._sync, self._pool.name)

    def _wake_waiting_pools(self) -> None:
        """Sync each NodePool that waits for a change, such as the end of a rotation."""
        for simulator in self._simulators:
            if simulator._awaits_change:  # noqa: SLF001 - an instance of the same class
                simulator.schedule_sync(self._events.now)

    def _wait_for(self, blocker: StartBlocker) -> None:
        """Sync again when the blocker may have ended. The simulation needs no polling."""
        if blocker.until is not None and not blocker.is_polled:
            self.schedule_sync(blocker.until)
        elif not blocker.reason.traits.warns and blocker.reason.traits.harm is None:
            self._awaits_change = True
            # A workload stays reserved until the other rotation has ended.
            if blocker.reason is not Reason.WORKLOAD_BUSY:
                self.schedule_sync(self._state.next_progress())

    def _sync(self) -> None:
        """Start as many queued rotations as possible, and record why the remaining nodes have to wait."""
        now, was_awaited = self._events.now, self._state.awaited
        self._sync_times.discard(now)
        cause = awaited = None
        self._awaits_change = False
        while cause is None and self._has_candidates():
            cause, awaited = self._start_next()
        self._state.awaited = awaited
        if was_awaited not in {None, awaited}:
            self._wake_waiting_pools()
        is_open = cause is not None and open_occurrence(self._policy.windows, now) is not None
        self._delays.record(cause if is_open else None, now)
        if cause is not None:
            self.schedule_sync(next_schedule_boundary(self._policy, now))

    def _free_lane(self) -> Lane | None:
        return free_lane(self._state.lanes.values(), self._policy.parallelism)

    def _has_candidates(self) -> bool:
        """Return whether any node is queued, after updating which nodes are queued for an early rotation."""
        now = self._events.now
        if self._ahead is None or not (lane := self._free_lane()):
            return bool(self._queue)
        if blocker := pool_blocker(self._situation(lane)):
            self._wait_for(blocker)
            return bool(self._queue)
        due = self._ahead.due_nodes(self._schedule(), now)
        self.schedule_sync(self._ahead.plan.next_change(now))
        queued = {node for node in self._queue if node.trigger == "Ahead"}
        for node in queued.difference(due):
            self._queue.leave(node)
            node.trigger, node.due = "Due", None
            self._enqueue_when_due(node)
        for node in due:
            if node not in queued and self._mark_if_early(node, now):
                self._enqueue(node)
        return bool(self._queue)

    def _mark_if_early(self, node: SimulatedNode, start: datetime) -> bool:
        """Return whether a rotation that starts at ``start`` is an early one, and if so record that."""
        early = is_ahead(self._policy, self._pool, node.claim, self._schedule(), start)
        if early:
            node.trigger, node.due = "Ahead", node.due or start
        return early

    def _start_next(self) -> tuple[Cause | None, str | None]:
        """Start the next rotation, or return why none can start and the NodePool's ``awaited`` annotation."""
        state, now = self._state, self._events.now
        lane = self._free_lane()
        if lane is None or None in state.in_progress.values():
            return cause_of_busy_lanes(next(reversed(state.in_progress))), None
        situation = self._situation(lane)
        if blocker := pool_blocker(situation):
            self._wait_for(blocker)
            return causes.cause_of_blocker(blocker), None
        self._queue.demote_first(situation)
        search = SimulatedSearch(situation, self._cluster, self._hazards, self._canaries)
        selection, blocker = search.choose(self._queue)
        skipped = self._follow_up(search)
        if selection.claim is None:
            awaited = awaited_annotation(selection, search.capacity_blocker)
            return cause_of_skips(skipped, now) if self._queue else None, awaited
        node = self._cluster.simulated_nodes[selection.claim.name]
        if blocker is not None:
            self._wait_for(blocker)
            # A forceful fallback needs no capacity.
            if (late := fallback_after(self._policy, node.claim)) and late >= now:
                self.schedule_sync(late + TICK)
            awaited = awaited_annotation(selection, search.capacity_blocker)
            return cause_of_skip(node, blocker, now), awaited
        if self._gives_way(node):
            return Cause(Reason.WORKLOAD_BUSY), awaited_annotation_for(
                node.claim, selection.workloads
            )
        self._start(node, search.candidate(node.claim))
        return None, None

    def _follow_up(self, search: SimulatedSearch) -> list[tuple[SimulatedNode, StartBlocker]]:
        """Schedule a sync for when each skipped node may be able to start. Return those that stay queued."""
        now, waiting, seen = self._events.now, [], set[object]()
        self.schedule_sync(search.next_last_chance)
        for node, blocker in search.skipped:
            if blocker.skip is SkipReason.TOO_YOUNG and claim_is_due(search.situation, node.claim):
                # The node was due because of an exclusion, which is over.
                self._queue.leave(node)
                self._enqueue_when_due(node)
                continue
            waiting.append((node, blocker))
            if (blocker.reason, blocker.until) not in seen:
                seen.add((blocker.reason, blocker.until))
                self._wait_for(blocker)
            if blocker.reason.traits.harm is not None:
                self.schedule_sync(self._hazards.next_change(node, now))
        return waiting

    def _gives_way(self, node: SimulatedNode) -> bool:
        """Return whether ``node`` lets a more urgent node of another NodePool try first at this moment.

        If so, the NodePool syncs again after the others. That order takes the place of the short delay in
        :mod:`hooks.rotation.checks.simultaneous_starts`.
        """
        now = self._events.now
        if self._gave_way_at == now or not any(
            other.may_start_before(node) for other in self._simulators if other is not self
        ):
            return False
        self._gave_way_at = now
        self._events.schedule_at(now, self._sync, f"{_AFTER_ALL_NAMES}{self._pool.name}")
        return True

    def may_start_before(self, node: SimulatedNode) -> bool:
        """Return whether a sync is pending now, and a queued node shares a workload and expires earlier."""
        return self._events.now in self._sync_times and any(
            (own.deadline or NEVER) < (node.deadline or NEVER)
            and not own.load.workloads.isdisjoint(node.load.workloads)
            for own in self._queue
        )

    # --- Rotation attempts ---

    def _start(self, node: SimulatedNode, candidate: Candidate) -> None:
        """Start a new rotation of the node in the candidate's lane."""
        now, mode, move = self._events.now, candidate.mode, candidate.move
        if node.due is None:
            # The search has taken the node in place of an early one that is skipped.
            self._mark_if_early(node, now)
        node.cause = self._delays.why_waited(node, now) if mode is Mode.FALLBACK else None
        attempt = self._attempts.predict_new(node, mode, now)
        if move is not None and move.canary:
            attempt = replace(attempt, canary=True)
        lane = replace(
            candidate.situation.lane,
            anchor=node.claim.name,
            mode=mode,
            workloads=node.load.workloads,
            moving=move,
            successor_size=candidate.size or None,
        )
        self._state.awaited = None
        self._start_attempt(node, lane, attempt)

    def _resume(self, node: SimulatedNode, rotation: ActiveRotation) -> None:
        """Continue simulating a rotation that is already in progress when the forecast starts."""
        lane, node.due = rotation.lane, rotation.start
        node.trigger = "Requested" if is_requested(self._pool, node.claim) else "Due"
        self._mark_if_early(node, rotation.start)
        node.load = replace(node.load, workloads=node.load.workloads | lane.workloads)
        is_draining = rotation.deleted is not None and lane.mode is Mode.SURGE
        node.replaced = is_draining or rotation.successor is not None
        node.cause = Cause(causes.NO_WINDOW) if lane.mode is Mode.FALLBACK else None
        if self._attempts.is_cancelled(rotation):
            self._cancelled.add(node)
        lane = replace(lane, workloads=node.load.workloads, verifying=None)
        self._start_attempt(node, lane, self._attempts.predict_in_progress(node, rotation))

    def _start_attempt(self, node: SimulatedNode, lane: Lane, attempt: Attempt) -> None:
        """Start a rotation attempt: take the node out of the queue, and schedule the attempt's events."""
        self._events.count_towards_limit()
        self._queue.leave(node)
        node.attempts.append(self._closing.record(node, attempt) if self._closing else attempt)
        self._state.begin_rotation(node, lane)
        if self._ahead is not None:
            self._ahead.record_start(node, attempt.start)
        if node.trigger == "Ahead":
            claim = replace(node.claim, drifted=False)
            due = due_at(self._policy, self._pool, claim, self._schedule(), attempt.start)
            node.given_up = (
                min(filter(None, (due, node.deadline)), default=attempt.start) - attempt.start
            )
        if attempt.deleted is not None or attempt.end == node.deadline:
            self._add_successor(node)
        if attempt.end is not None:
            self._events.schedule_at(attempt.end, partial(self._finish_attempt, node))

    def _finish_attempt(self, node: SimulatedNode) -> None:
        """End the node's rotation attempt, and queue the node for a retry if the attempt failed."""
        now, claim = self._events.now, node.claim
        is_cancelled = node in self._cancelled
        self._cancelled.discard(node)
        has_failed = not (node.rotation or is_cancelled) and now < (node.deadline or NEVER)
        if has_failed:
            # After a failure, the whole NodePool pauses.
            count = claim.retry_count if isinstance(claim.retry_count, int) else ASSUMED_RETRY_COUNT
            node.claim = replace(
                claim, state=ClaimState.FAILED, failed_at=now, retry_count=count + 1
            )
            self._state.last_failure_at = now
        lane = self._state.end_rotation(node)
        if node.rotation is None:
            if has_failed or is_cancelled:
                self._enqueue_when_due(node)
        elif lane is not None and lane.moving is not None and node.rotation.canary:
            # Without a surge, the Pods are Ready only once the new node is.
            recovered = max(now, node.rotation.start + self._attempts.surge_time)
            verified = self._canaries.verify(node, recovered, self._queue)
            self._verify(lane.number, lane.moving, recovered, verified)
        self.schedule_sync(now)
        self._wake_waiting_pools()

    def _verify(self, number: int, move: Move, recovered: datetime, until: datetime) -> None:
        """Keep a verification in the lane until the given time. Its workloads recover at ``recovered``."""
        now = self._events.now
        verifying = replace(move, recovered=recovered if recovered <= now else None)
        lanes = self._state.lanes
        lanes[number] = replace(lanes[number], verifying=verifying if now < until else None)
        self._wake_waiting_pools()
        if now < until:
            again = partial(self._verify, number, move, recovered, until)
            self._events.schedule_at(recovered if now < recovered else until, again)
