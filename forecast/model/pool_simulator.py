"""Simulate the rotations of one NodePool.

A node waits in a queue from the time it needs rotation until it is rotated or expires. The simulation
records why each node waits. To decide which node is rotated, when and how, the simulation calls the same
functions as the real controller.
"""

from __future__ import annotations

from bisect import insort
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from functools import partial
from typing import Final

from forecast.model import causes
from forecast.model.active_rotations import ActiveRotation, active_rotations_of
from forecast.model.ahead import AheadPredictor
from forecast.model.attempts import TICK, AttemptPredictor
from forecast.model.closing import ClosingPredictor
from forecast.model.event_queue import EventQueue
from forecast.model.hazards import LastChances
from forecast.model.lanes import SimulatedLanes
from forecast.model.nodes import successor_of
from forecast.model.simulated_node import Assumptions, Attempt, Cause, SimulatedNode
from forecast.model.start_checks import (
    AFTER_EXPIRY,
    CAPACITY_MODELS,
    CLAIM_CHECKS,
    EARLY_CLAIM_CHECKS,
    HEALTH_MODELS,
    OTHER_SIZE_FIRST,
    POOL_CHECKS,
    POOL_MODELS,
    WORKLOAD_MODELS,
    SimulatedSync,
    has_priority,
    modelled_blocker,
)
from forecast.model.verification import CanaryPredictor, Evidence
from hooks.rotation.checks.candidate import Situation
from hooks.rotation.checks.hazards import HAZARD_REASONS, blocking_hazard
from hooks.rotation.checks.start import claim_blocker, pool_blocker
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.nodepool import Mode, Pool
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.policy.ahead import is_ahead, is_too_late
from hooks.rotation.policy.due import (
    due_at,
    is_due,
    is_due_only_to_drift,
    is_requested,
    next_schedule_boundary,
    order_key,
)
from hooks.rotation.policy.schedule import Schedule, compute_schedule
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.state.lanes import active_lanes_of
from hooks.rotation.steps.rollback import ASSUMED_RETRY_COUNT

_DUE_RECHECK_INTERVAL: Final = timedelta(days=90)
"""The longest simulated wait before a node's due time is computed again.

The function that computes the due time looks only a limited time ahead.
"""
_AFTER_ALL_NAMES: Final = "~"
"""A prefix that makes the rank of an event sort after every NodePool's name."""
_WINDOWS_FULL: Final = Cause(causes.WINDOWS_FULL)


class PoolSimulator:
    """Simulates the rotations of one NodePool that has a valid RotationPolicy."""

    def __init__(
        self,
        obs: Observation,
        policy: Policy,
        evidence: Evidence,
        assumed: Assumptions,
        events: EventQueue,
        simulators: Sequence[PoolSimulator],
    ) -> None:
        self.lives: list[SimulatedNode] = []
        self.waiting_for_workload: SimulatedNode | None = None
        """The first node in the queue that waits for a workload that another rotation has reserved.

        A node of another NodePool with a later deadline must leave that workload to this node.
        """
        self._attempts = AttemptPredictor(obs, policy, assumed)
        ready_times = (c.created + self._attempts.surge_time for c in obs.claims if not c.ready)
        self._all_ready_at = max(ready_times, default=obs.now)
        evidence = evidence.with_nodes_ready_at(self._all_ready_at, obs.now)
        self.lanes = SimulatedLanes(obs.pool, policy, evidence.pending)
        self._obs, self._pool, self._policy = obs, obs.pool, policy
        # The simulators of all NodePools share one event queue and can see each other, because two
        # rotations must not move Pods of the same workload at once, even in different NodePools.
        self._events, self._simulators = events, simulators
        self._canaries = CanaryPredictor(obs, policy, evidence)
        self._closing = None if policy.jobs is None else ClosingPredictor(obs, policy.jobs)
        self._last_chances = LastChances(policy)
        self._ahead = (
            AheadPredictor(obs.pool, policy, self.lanes, quick=assumed.quick)
            if policy.rotate_ahead
            else None
        )
        self._cancelled: set[SimulatedNode] = set()
        self._schedules: dict[date, Schedule] = {}
        self._queue = RotationQueue(obs.now)
        self._sync_times: set[datetime] = set()
        self._gave_way_at: datetime | None = None

    def begin(self, nodes: Sequence[SimulatedNode]) -> None:
        """Add the NodePool's existing nodes to the simulation, and resume the rotations in progress."""
        by_name = {node.claim.name: node for node in nodes}
        for rotation in active_rotations_of(self._obs):
            self._resume(by_name[rotation.claim.name], rotation)
            successor = by_name.get(rotation.successor.name) if rotation.successor else None
            if successor is not None and successor.claim.created >= rotation.start:
                successor.load = by_name[rotation.claim.name].load.after_move()
        for lane in active_lanes_of(self._pool):
            if lane.delete_decided and lane.anchor not in by_name:
                self.lanes.cool_down(lane.lane, lane.workloads, self._obs.now)
        for node in nodes:
            self._add_node(node, node.claim.created)

    def _schedule(self) -> Schedule:
        """Return the NodePool's rotation timing, such as the age at which nodes become due for rotation."""
        now = self._events.now
        # The result changes only with the date, so it is cached by date.
        if now.date() not in self._schedules:
            self._schedules[now.date()] = compute_schedule(self._policy, self._pool, now)
        return self._schedules[now.date()]

    # --- Node lifecycle ---

    def _add_node(self, node: SimulatedNode, ready_at: datetime) -> None:
        """Add a node to the simulation, and schedule the events that lead to its rotation or expiry."""
        self.lives.append(node)
        if self._ahead is not None:
            self._ahead.add(node)
            self.schedule_sync(max(ready_at, self._events.now))
        # The first check whether the node is due for rotation happens when the node becomes Ready.
        self._events.schedule_at(ready_at, partial(self._enqueue_when_due, node))
        if node.deadline is not None:
            self._events.schedule_at(node.deadline, partial(self._expire, node))

    def _enqueue_when_due(self, node: SimulatedNode) -> None:
        """Queue the node for rotation if it is due, for example by age. Otherwise, check again later."""
        if node.turn is not None or node in self.lanes.in_progress:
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
                self._queue.enter(node, now)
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
        self._add_successor(node)
        self._canaries.record_new_node(node, self._all_ready_at)
        if self._policy.safety.enforce and node.load.has_ready_workloads:
            self.lanes.record_expiry(node.load.workloads, self._events.now, self._all_ready_at)
        self.schedule_sync(self._events.now)

    def _why_late(self, node: SimulatedNode) -> Cause:
        """Return the reason why the node was not rotated before Karpenter expired it."""
        if node.deadline is not None and node.deadline < self._obs.now:
            return Cause(causes.OVERDUE)
        blocker = pool_blocker(self._situation(self._pool), POOL_CHECKS)
        lasting_cause = (
            _cause_of_blocker(blocker) if blocker is not None and blocker.until is None else None
        )
        skip_cause = node.skip_cause or node.fallback_skip_cause
        return skip_cause or lasting_cause or self._why_waited(node)

    def _why_waited(self, node: SimulatedNode) -> Cause:
        """Return what has kept the node from being rotated so far: its own Pods, or the queue's delays."""
        now = self._events.now
        delay, hazards = self._queue.why_late(node, now), node.load.hazards_at(now)
        never_forced = blocking_hazard(hazards, self._policy.safety, last_chance=True) is not None
        if hazards and (never_forced or delay.code in HAZARD_REASONS):
            return causes.cause_of_hazards(hazards)
        return delay

    def _add_successor(self, node: SimulatedNode) -> None:
        """Add the new node that Karpenter provisions to replace this node, unless one was already added."""
        if not node.replaced:
            node.replaced, now = True, self._events.now
            self._all_ready_at = now + self._attempts.surge_time
            self._add_node(successor_of(node, self._pool, now), self._all_ready_at)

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

    def _sync(self) -> None:
        """Start as many queued rotations as possible, and record why the remaining nodes have to wait."""
        now = self._events.now
        self._sync_times.discard(now)
        blocker, previously_waiting, self.waiting_for_workload = (
            None,
            self.waiting_for_workload,
            None,
        )
        while blocker is None and self._has_candidates():
            self.waiting_for_workload = None
            lane = self.lanes.free(now)
            blocker = self._all_lanes_busy_blocker() if lane is None else self._start_next(lane)
        for simulator in (
            self._simulators if previously_waiting not in {None, self.waiting_for_workload} else ()
        ):
            simulator.schedule_sync(now)
        is_open = open_occurrence(self._policy.windows, now) is not None
        self._queue.record_blocker(
            _cause_of_blocker(blocker) if blocker is not None and is_open else None, now
        )
        if blocker is not None:
            self.schedule_sync(blocker.until)
            self.schedule_sync(next_schedule_boundary(self._policy, now))

    def _has_candidates(self) -> bool:
        """Return whether any node is queued, after updating which nodes are queued for an early rotation."""
        now = self._events.now
        if self._ahead is None or (lane := self.lanes.free(now)) is None:
            return bool(self._queue)
        blocker = pool_blocker(self._situation(lane), POOL_CHECKS)
        if blocker is not None:
            self.schedule_sync(blocker.until)
            return bool(self._queue)
        due = self._ahead.due_nodes(lane, self._schedule(), now)
        self.schedule_sync(self._ahead.plan.next_change(now))
        queued = {node for node in self._queue if node.trigger == "Ahead"}
        for node in queued.difference(due):
            self._queue.leave(node)
            node.trigger, node.due = "Due", None
            self._enqueue_when_due(node)
        for node in due:
            if node not in queued and self._is_early(node, self._pool, now):
                node.trigger, node.due = "Ahead", node.due or now
                self._queue.enter(node, now)
        return bool(self._queue)

    def _is_early(self, node: SimulatedNode, lane: Pool, start: datetime) -> bool:
        return self._ahead is not None and is_ahead(
            self._policy, lane, node.claim, self._schedule(), start
        )

    def _situation(self, lane: Pool) -> Situation:
        now, suspended = self._events.now, self._obs.suspended
        return Situation(now, lane, self._policy, suspended, None, known_schedule=self._schedule())

    def _all_lanes_busy_blocker(self) -> StartBlocker:
        """Return why queued nodes must wait while the NodePool runs its maximum number of rotations.

        For example, an old node is still draining, or its drain is stuck.
        """
        # The reason depends on the attempt that started last: its drain never ends, it is going to fail, or
        # it proceeds normally.
        node = next(reversed(self.lanes.in_progress))
        attempt = node.attempts[-1]
        if attempt.end is None:
            return StartBlocker(
                Reason.DRAIN_STUCK, detail=f"The drain of NodeClaim {node.claim.name} is stuck."
            )
        fails = attempt.deleted is None and attempt.end != node.deadline
        return StartBlocker(Reason.BACKING_OFF if fails else Reason.DRAINING)

    def _start_next(self, lane: Pool) -> StartBlocker | None:
        """Start rotating the next queued node, or return the reason why no rotation can start.

        None means that the caller should call again for the next node. ``lane`` is a copy of the NodePool
        whose rotation slot the node will occupy. The NodePool has one slot for each concurrent rotation.
        """
        # The result is None if a rotation started, or if a node left the queue because it is no longer due.
        situation = self._situation(lane)
        blocker = pool_blocker(situation, POOL_CHECKS)
        if blocker is not None:
            return blocker
        now = situation.now
        reservations = [
            reservation
            for simulator in self._simulators
            for reservation in simulator.lanes.reservations(now)
        ]
        waiting = (
            simulator.waiting_for_workload
            for simulator in self._simulators
            if simulator is not self
        )
        sync = SimulatedSync(
            now,
            self._pool,
            self._policy,
            self.lanes,
            lane.lane,
            self._all_ready_at,
            reserved=set[str]().union(*(workloads for workloads, _ in reservations)),
            waiting_elsewhere=[node for node in waiting if node and not node.load.exceeded_limits],
        )
        blocker = modelled_blocker(sync, next(iter(self._queue)), POOL_MODELS)
        if blocker is not None:
            return blocker
        skipped: list[tuple[SimulatedNode, StartBlocker]] = []
        node = self._select(situation, sync, skipped)
        if node is not None:
            node = self._first_on_last_chance(sync, skipped, node) or node
        if self.waiting_for_workload is not None:
            self.schedule_sync(min((until for _, until in reservations if until), default=None))
        if not isinstance(node, SimulatedNode):
            return node
        blocker = modelled_blocker(sync, node, CAPACITY_MODELS)
        if blocker is None and self._gives_way(node):
            return StartBlocker(Reason.WORKLOAD_BUSY)
        if blocker is None:
            mode = sync.mode(node)
            node.cause = self._why_waited(node) if mode is Mode.FALLBACK else None
            attempt = self._attempts.predict_new(node, mode, now)
            if self._canaries.is_canary(node, now):
                attempt = replace(attempt, canary=True)
            self._start_attempt(node, lane, attempt)
        return blocker

    def _gives_way(self, node: SimulatedNode) -> bool:
        """Return whether ``node`` lets a more urgent node of another NodePool try first at this moment.

        If so, the node claims the next turn, and the NodePool syncs again after the others. This follows
        :mod:`hooks.rotation.checks.simultaneous_starts`, without its short delay.
        """
        now = self._events.now
        if self._gave_way_at == now or not any(
            other.may_start_before(node) for other in self._simulators if other is not self
        ):
            return False
        self._gave_way_at, self.waiting_for_workload = now, node
        self._events.schedule_at(now, self._sync, f"{_AFTER_ALL_NAMES}{self._pool.name}")
        return True

    def may_start_before(self, node: SimulatedNode) -> bool:
        """Return whether a sync is pending now, and a queued node has priority over ``node``."""
        return self._events.now in self._sync_times and any(
            has_priority(own, node) for own in self._queue
        )

    def _first_on_last_chance(
        self,
        sync: SimulatedSync,
        skipped: Sequence[tuple[SimulatedNode, StartBlocker]],
        selected: SimulatedNode | StartBlocker,
    ) -> SimulatedNode | None:
        """Return the most urgent of the ``skipped`` nodes that must be rotated in spite of its Pods."""
        if not self._policy.safety.rotate_on_last_chance:
            return None
        forcible = [
            (node, why.reason)
            for node, why in skipped
            if why.reason.traits.forcible and node.trigger != "Ahead"
        ]
        is_last_lane = len(self.lanes.in_progress) + 1 >= self._policy.parallelism
        rival = selected.claim if isinstance(selected, SimulatedNode) and is_last_lane else None
        begins = self._last_chances.of(forcible, sync.now, rival)
        pressed = (node for node, at in begins.items() if at <= sync.now)
        self.schedule_sync(min((at for at in begins.values() if at > sync.now), default=None))
        # A node for which the NodePool's limits leave no room must not keep smaller nodes waiting.
        return next(
            (n for n in pressed if not n.load.exceeded_limits or sync.mode(n) is Mode.FALLBACK),
            None,
        )

    def _select(
        self,
        situation: Situation,
        sync: SimulatedSync,
        harmful: list[tuple[SimulatedNode, StartBlocker]],
    ) -> SimulatedNode | StartBlocker | None:
        """Return the next queued node to rotate, or the reason why no node can be rotated now.

        If a queued node turns out to be no longer due, remove that node from the queue and return None.
        The caller must then call this method again. Each node that is skipped because its drain would harm
        a Pod is appended to ``harmful``.
        """
        too_large: SimulatedNode | None = None
        skipped: StartBlocker | None = None
        for node in self._queue.in_order(self._policy, sync.now):
            if node.fallback_skip_cause and sync.mode(node) is Mode.FALLBACK:
                continue
            wait = modelled_blocker(sync, node, WORKLOAD_MODELS)
            busy = wait is not None and wait.reason is Reason.WORKLOAD_BUSY
            if busy and self.waiting_for_workload is not None:
                continue
            checks = EARLY_CLAIM_CHECKS if node.trigger == "Ahead" else CLAIM_CHECKS
            blocker = claim_blocker(situation, node.claim, checks)
            if blocker is not None and blocker.skip is SkipReason.TOO_YOUNG:
                # The node was due because of an exclusion, which is over.
                # The node is not due any more, so it leaves the queue.
                self._queue.leave(node)
                self._enqueue_when_due(node)
                return None
            blocker = blocker or (None if busy else wait)
            if blocker is not None:
                skipped = skipped or blocker
                self.schedule_sync(blocker.until)
            elif busy:
                self.waiting_for_workload = node
                # Later nodes must leave the workloads of the first waiting node alone.
                sync.reserved.update(node.load.workloads if sync.policy.parallelism > 1 else ())
            elif hazard := modelled_blocker(sync, node, HEALTH_MODELS) or (
                self._closing and self._closing.blocker(node, sync.now)
            ):
                harmful.append((node, hazard))
                self.schedule_sync(hazard.until)
            elif not node.load.exceeded_limits or sync.mode(node) is Mode.FALLBACK:
                return too_large if too_large and self.lanes.in_progress else node
            else:
                too_large = too_large or node
        waiting = StartBlocker(Reason.WORKLOAD_BUSY) if self.waiting_for_workload else skipped
        otherwise = harmful[0][1] if harmful else StartBlocker(Reason.BACKING_OFF)
        return too_large or waiting or otherwise

    # --- Rotation attempts ---

    def _resume(self, node: SimulatedNode, rotation: ActiveRotation) -> None:
        """Continue simulating a rotation that is already in progress when the forecast starts."""
        lane, node.due = rotation.lane, rotation.start
        node.trigger = "Requested" if is_requested(lane, node.claim) else "Due"
        if self._is_early(node, lane, rotation.start):
            node.trigger = "Ahead"
        node.load = replace(node.load, workloads=node.load.workloads | lane.workloads)
        is_draining = rotation.deleted is not None and lane.mode is Mode.SURGE
        node.replaced = is_draining or rotation.successor is not None
        node.cause = Cause(causes.NO_WINDOW) if lane.mode is Mode.FALLBACK else None
        if self._attempts.is_cancelled(rotation):
            self._cancelled.add(node)
        self._start_attempt(node, lane, self._attempts.predict_in_progress(node, rotation))

    def _start_attempt(self, node: SimulatedNode, lane: Pool, attempt: Attempt) -> None:
        """Start a rotation attempt: take the node out of the queue, and schedule the attempt's end.

        The attempt occupies ``lane``, one of the NodePool's slots for concurrent rotations.
        """
        self._events.count_towards_limit()
        self._queue.leave(node)
        self.lanes.in_progress[node] = lane.lane
        node.attempts.append(self._closing.record(node, attempt) if self._closing else attempt)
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
        # Free the attempt's lane, which is its slot among the concurrent rotations.
        now, claim, lane = self._events.now, node.claim, self.lanes.in_progress.pop(node)
        if node.rotation is not None:
            # After a success, only this lane pauses, for the policy's cooldown.
            self.lanes.cool_down(lane, node.load.workloads, now)
            if node.rotation.canary:
                # Without a surge, the Pods are Ready only once the new node is.
                recovered = max(now, node.rotation.start + self._attempts.surge_time)
                verified = self._canaries.verify(node, recovered, self._queue)
                self.lanes.verify_until(lane, verified, canary=True)
        elif node in self._cancelled:
            self._cancelled.remove(node)
            self._enqueue_when_due(node)
        elif node.deadline is None or now < node.deadline:
            # After a failure, the whole NodePool pauses and the node is queued again. This branch is
            # skipped if the node has expired.
            count = claim.retry_count if isinstance(claim.retry_count, int) else ASSUMED_RETRY_COUNT
            node.claim = replace(
                claim, state=ClaimState.FAILED, failed_at=now, retry_count=count + 1
            )
            self.lanes.pause(now)
            self._enqueue_when_due(node)
        self.schedule_sync(now)


def _cause_of_blocker(blocker: StartBlocker) -> Cause:
    """Convert the reason why a rotation cannot start into the reason that the forecast shows the user.

    For example, ``Draining`` and ``CoolingDown`` both become ``WindowsFull``.
    """
    if blocker.detail in {OTHER_SIZE_FIRST, AFTER_EXPIRY}:
        return _WINDOWS_FULL
    return causes.cause_of_blocker(blocker)


class RotationQueue:
    """The nodes of one NodePool that are waiting to be rotated, in the order of their rotation.

    The queue also measures how long the nodes wait, and for which reasons.
    """

    def __init__(self, now: datetime) -> None:
        self._lives: list[SimulatedNode] = []
        # Waiting time counts only while a maintenance window is open. If a node is not rotated in time, the
        # forecast reports the reason that delayed the node the longest.
        self._seconds_by_cause: Counter[Cause] = Counter()
        self._seconds_at_entry: dict[SimulatedNode, Counter[Cause]] = {}
        self._cause: Cause | None = None
        self._cause_since = now

    def __iter__(self) -> Iterator[SimulatedNode]:
        return iter(self._lives)

    def __len__(self) -> int:
        return len(self._lives)

    def in_order(self, policy: Policy, now: datetime) -> Iterable[SimulatedNode]:
        """Return the nodes in the order in which a sync at ``now`` considers them."""
        if not policy.rotate_ahead:
            return self._lives
        return sorted(self._lives, key=lambda node: is_too_late(policy, node.claim, now))

    def enter(self, node: SimulatedNode, now: datetime) -> None:
        """Add a node to the queue, or update the node's position if it is already queued."""
        self.leave(node)
        self.record_blocker(self._cause, now)
        self._seconds_at_entry.setdefault(node, self._seconds_by_cause.copy())
        # Nodes that are due only because Karpenter marked them as drifted come after all other nodes.
        insort(
            self._lives,
            node,
            key=lambda queued: (queued.trigger == "Drifted", order_key(queued.claim)),
        )

    def leave(self, node: SimulatedNode) -> None:
        """Remove the node from the queue, if the node is queued."""
        if node in self._lives:
            self._lives.remove(node)

    def record_blocker(self, cause: Cause | None, now: datetime) -> None:
        """Record that ``cause``, such as a frozen NodePool, delays all queued nodes from ``now`` on.

        Pass None if the queue is empty or the nodes are only waiting for a maintenance window to open.
        """
        # Add up the waiting time for each cause, to explain later why a node was not rotated in time. Time
        # spent waiting for a maintenance window is not counted for any cause.
        if self._cause is not None:
            self._seconds_by_cause[self._cause] += int((now - self._cause_since).total_seconds())
        self._cause, self._cause_since = cause, now

    def why_late(self, node: SimulatedNode, now: datetime) -> Cause:
        """Return the reason that kept the node in the queue the longest, such as full maintenance windows."""
        # The node was never queued.
        if node not in self._seconds_at_entry:
            return Cause(causes.DUE_TOO_LATE)
        self.record_blocker(self._cause, now)
        # Count the waiting time since the node first joined the queue.
        longest = (self._seconds_by_cause - self._seconds_at_entry[node]).most_common(1)
        # If no time was counted, the node only waited for a maintenance window.
        return longest[0][0] if longest else Cause(causes.NO_WINDOW)
