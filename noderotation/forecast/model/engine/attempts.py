"""Predict the outcome and the duration of a rotation attempt after the attempt has started.

This module stands in for Karpenter, which provisions the new node and drains the old node.
"""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from random import Random
from typing import Final

from hooks.rotation.checks.may_move.hazards import blocking_hazard, is_last_chance
from hooks.rotation.checks.may_start.candidate import Situation
from hooks.rotation.checks.may_write.deregistration import wait_ends_at
from hooks.rotation.checks.may_write.guards import cancellation
from hooks.rotation.checks.may_write.pre_pull import current_pull, fatal_pull
from hooks.rotation.model.durations import NEVER, ZERO, add_clamped, known
from hooks.rotation.model.lane import Mode
from hooks.rotation.model.moves import MoveState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reason_traits import Harm
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.urgent import OVERTIME
from hooks.rotation.policy.schedule import (
    drift_deadline,
    duration_or_none,
    expected_pre_pull_time,
    latest_optional_wait,
)
from hooks.rotation.state.lanes import may_wait_from
from hooks.rotation.steps.move_end import NOT_FAILURES
from noderotation.forecast.model.engine.active_rotations import ActiveRotation
from noderotation.forecast.model.engine.move_pace import MovablePods
from noderotation.forecast.model.engine.simulated_node import (
    Assumptions,
    Attempt,
    PlannedMove,
    SimulatedNode,
)

TICK: Final = timedelta(seconds=1)
"""The smallest step of simulated time.

An age threshold or a timeout takes effect only strictly after its exact time, so the simulation adds this.
"""
REST_OF_SHUTDOWN: Final = timedelta(minutes=1)
"""How much longer an empty instance is assumed to exist, if it is slower to stop than forecast."""


@dataclass(frozen=True, slots=True)
class MoveTerms:
    """What is known about a move before the new node is Ready."""

    pods: MovablePods
    tests_successor: bool
    soak: timedelta
    """How long the old node is kept after all Pods have been replaced."""
    patience: timedelta
    """How long the move tries to evict a Pod whose eviction is refused."""
    window_closes: datetime
    """When the maintenance window closes, or NEVER if the move may ignore that."""


def terms_of_move(
    situation: Situation,
    node: SimulatedNode,
    start: datetime,
    *,
    is_canary: bool,
    tests_successor: bool,
) -> MoveTerms | None:
    """Return the terms for the move of an attempt that begins at ``start``, or None if it moves no Pod."""
    policy = situation.policy
    if not policy.move_first or node.load.movable is None:
        return None
    calendar = situation.timetable.calendar
    closes = calendar.window_over(start)
    if request := situation.pool.request_for(node.claim.name, start):
        closes = max(closes, request.until)
    overdue = add_clamped(closes, OVERTIME)
    # A node with a hazard is rotated only on its last chance.
    has_hazard = bool(node.load.hazards_at(start))
    is_for_expiry = has_hazard and start < drift_deadline(policy, node.claim)
    is_about_to_expire = is_for_expiry or situation.timetable.is_in_last_window(node.claim, start)
    if is_about_to_expire or calendar.first_open(overdue) <= overdue:
        closes = NEVER
    soak = policy.safety.canary_soak if is_canary else ZERO
    return MoveTerms(
        node.load.movable, tests_successor, soak, policy.safety.recovery_timeout, closes
    )


def _predict_move(
    node: SimulatedNode, terms: MoveTerms, now: datetime, record: MoveState | None = None
) -> PlannedMove:
    """Return the move that begins at ``now``, or the rest of the one that ``record`` describes."""
    movable = terms.pods
    start = now if record is None else min(record.started, now)
    refused = movable.keys.intersection(
        hazard.pod
        for hazard in node.load.hazards_at(now)
        if hazard.reason.traits.harm is Harm.REFUSED
    )
    gone = {key for attempt in node.attempts if attempt.move for key in attempt.move.pods}
    whole = movable.timing(tests_successor=terms.tests_successor, without=refused | gone)
    timing = whole.until(add_clamped(max(terms.window_closes, start), OVERTIME) - now)
    end = add_clamped(now, timing.duration)
    if refused:
        end = max(end, add_clamped(start, terms.patience))
    if record is not None and record.recovered is not None and not timing.duration:
        # A relapse restarts the soak.
        end = max(record.recovered, movable.soaks_from)
    return PlannedMove(start, end, now, timing.pods, is_complete=timing is whole)


class AttemptPredictor:
    """Predicts whether each rotation attempt in one NodePool succeeds, and when the attempt ends."""

    def __init__(self, obs: Observation, policy: Policy, assumed: Assumptions) -> None:
        self.surge_time = assumed.surge_time(policy)
        self._policy = policy
        self._assumptions = assumed
        # No predicted end is earlier than the start of the forecast, even for an overdue attempt.
        self._forecast_start = obs.now
        self._freeze_end = known(obs.pool.freeze) or obs.now
        self._obs = obs
        self._random = Random(f"{assumed.seed} {obs.pool.name}")

    def predict_new(
        self, node: SimulatedNode, mode: Mode, now: datetime, terms: MoveTerms | None
    ) -> Attempt:
        """Return the predicted outcome of an attempt to rotate ``node`` that starts at ``now``.

        ``terms`` is None unless the attempt moves the Pods before the drain.
        """
        if mode is not Mode.SURGE:
            # The other modes delete the old node at once, without waiting for a new node.
            return self._simulate_drain(node, mode, now, now)
        # Provisioning the new node fails at random, with the assumed failure rate.
        return self._simulate_surge(
            node, now, terms, fails=self._random.random() < self._assumptions.failure_rate
        )

    def _is_cancelled(self, rotation: ActiveRotation) -> bool:
        """Return whether a rotation in progress is rolled back without a failure, as it is after a halt."""
        # A stop is final, even if its cause is over.
        if (reason := rotation.stop_reason) is not None:
            return reason == Reason.MOVE_RETURNED or reason in NOT_FAILURES
        # A move is about to be stopped by a freeze or by a change of the strategy.
        is_frozen = rotation.claim.is_moving and self._obs.pool.is_frozen(self._forecast_start)
        if rotation.is_moving and (is_frozen or not self._policy.move_first):
            return True
        if rotation.claim.deleting:
            return False
        obs = replace(self._obs, lane_number=rotation.lane.number)
        situation = Situation(obs, self._policy)
        # The end of a hold cannot be predicted.
        return obs.pool.hold is not None or cancellation(situation, rotation.claim) is not None

    def predict_in_progress(
        self, node: SimulatedNode, rotation: ActiveRotation, terms: MoveTerms | None
    ) -> Attempt:
        """Return the predicted outcome of a rotation that is already in progress when the forecast starts."""
        is_stopped = rotation.is_aborted or rotation.is_stopping or rotation.stop_reason is not None
        failed = not rotation.claim.deleting and fatal_pull(self._policy, rotation.claim)
        is_cancelled = self._is_cancelled(rotation)
        if is_stopped or failed or is_cancelled:
            end = self._rolled_back_at(node, rotation, terms)
            return Attempt(rotation.lane.mode, rotation.start, None, end, is_cancelled=is_cancelled)
        if rotation.deleted is not None:
            drain = self._simulate_drain(node, rotation.lane.mode, rotation.start, rotation.deleted)
            return self._with_shutdown(drain, rotation.claim.drained_at)
        if rotation.is_moving:
            begins = max(self._forecast_start, self._freeze_end)
            return self._simulate_evictions(node, rotation.start, begins, terms, rotation.move)
        return self._continue_surge(node, rotation, terms)

    def _with_shutdown(self, drain: Attempt, drained_at: datetime | None) -> Attempt:
        """Return the attempt with the time at which it frees its lane, if its node is already empty."""
        if drained_at is None:
            return drain
        now = self._forecast_start
        end = drain.end
        if end is None or end <= now:
            end = now + REST_OF_SHUTDOWN
        freed = max(may_wait_from(self._policy, drained_at), now)
        return replace(drain, end=end, waits_from=freed if freed < end else None)

    def _rolled_back_at(
        self, node: SimulatedNode, rotation: ActiveRotation, terms: MoveTerms | None
    ) -> datetime:
        """Return when a rotation ends that keeps its old node. A stopped move awaits its moved Pods first."""
        now = self._forecast_start
        move = rotation.move
        if terms is None or move is None or rotation.is_stopping:
            return now
        workloads = terms.pods.workloads
        awaited = [rest for each in workloads for rest in each.awaited]
        if move.returned:
            # The return of a move that is still failing lies in the future.
            end = move.returned
        elif awaited:
            # The move evicts no further Pod, and ends when its moved Pods are healthy and soaked.
            end = add_clamped(add_clamped(now, max(awaited)), terms.soak)
        elif any(each.has_arrived for each in workloads):
            end = add_clamped(terms.pods.soaks_from, terms.soak)
        else:
            # Pods that have landed on other nodes show nothing about the successor.
            end = now
        return max(min(end, node.deadline or end), now)

    def _continue_surge(
        self, node: SimulatedNode, rotation: ActiveRotation, terms: MoveTerms | None
    ) -> Attempt:
        # The hazards are checked again before the delete.
        policy = self._policy
        now = self._forecast_start
        hazards = node.load.hazards_at(now)
        last_chance = bool(hazards) and is_last_chance(
            policy, rotation.lane, rotation.claim, hazards, now
        )
        blocking = blocking_hazard(hazards, policy, rotation.claim, now, last_chance=last_chance)
        fails = node.has_unmovable_pods or blocking is not None
        pull = current_pull(rotation.claim)
        if rotation.deregistered is not None and not fails:
            deleted = self._deregistered_at(node, rotation.deregistered)
            deleted = max(deleted, now, self._freeze_end)
            return self._simulate_evictions(node, rotation.start, deleted, terms)
        if pull is None or fails:
            return self._simulate_surge(node, rotation.start, terms, fails=fails)
        # The new node is Ready, so readyTimeout no longer applies.
        pulled = now if pull.complete or pull.problem else self._pulled_at(node, pull.started)
        deleted = self._deregistered_at(node, max(pulled, now, self._freeze_end))
        return self._simulate_evictions(node, rotation.start, deleted, terms)

    def _pulled_at(self, node: SimulatedNode, ready_at: datetime) -> datetime:
        """Return when the pre-pull onto a node that is Ready at ``ready_at`` ends, if there is one."""
        if self._policy.pre_pull is None:
            return ready_at
        end = ready_at + expected_pre_pull_time(self._policy)
        if self._policy.pre_pull.required:
            return end
        return max(min(end, latest_optional_wait(self._policy, node.claim)), ready_at)

    def _deregistered_at(self, node: SimulatedNode, began: datetime) -> datetime:
        """Return when a wait for the load balancers that ``began`` then ends, if the policy has one."""
        if not self._policy.deregistration_delay:
            return began
        return max(wait_ends_at(self._policy, node.claim, began), began)

    def _simulate_surge(
        self, node: SimulatedNode, start: datetime, terms: MoveTerms | None, *, fails: bool
    ) -> Attempt:
        """Predict the outcome of a rotation attempt that provisions the new node first.

        The attempt is rolled back if ``fails`` is true, or if the policy's ``readyTimeout`` passes or the old
        node expires before the new node is Ready.
        """
        ready_at = max(start + self.surge_time, self._forecast_start, self._freeze_end)
        # A rollback happens at the policy's readyTimeout or when the old node expires, whichever is first.
        timeout_at = start + self._policy.ready_timeout + TICK
        timeout_at = min(timeout_at, node.deadline or timeout_at)
        if fails or node.load.missing_failover or ready_at >= timeout_at:
            return Attempt(Mode.SURGE, start, None, max(timeout_at, self._forecast_start))
        # The drain begins once the new node is Ready and has the images, and the old node is deregistered.
        deleted = self._deregistered_at(node, self._pulled_at(node, ready_at))
        if node.deadline is not None and deleted >= node.deadline:
            return Attempt(Mode.SURGE, start, None, node.deadline)
        attempt = self._simulate_evictions(node, start, deleted, terms)
        return replace(attempt, ready_at=ready_at) if ready_at != attempt.deleted else attempt

    def _simulate_evictions(
        self,
        node: SimulatedNode,
        start: datetime,
        begins: datetime,
        terms: MoveTerms | None,
        record: MoveState | None = None,
    ) -> Attempt:
        """Predict the rest of a surge whose move, or else whose drain, ``begins`` at the given time."""
        if terms is None:
            return self._simulate_drain(node, Mode.SURGE, start, begins)
        move = _predict_move(node, terms, begins, record)
        deleted = max(add_clamped(move.end, terms.soak), begins)
        # The move does not delay Karpenter's expiry of the node.
        if node.deadline is not None and node.deadline <= deleted:
            return Attempt(Mode.SURGE, start, None, max(node.deadline, begins))
        if not move.is_complete:
            # A stopped move keeps its lane until the moved Pods have soaked.
            return Attempt(Mode.SURGE, start, None, deleted, move=move)
        return self._simulate_drain(node, Mode.SURGE, start, deleted, move)

    def _simulate_drain(
        self,
        node: SimulatedNode,
        mode: Mode,
        start: datetime,
        deleted: datetime,
        move: PlannedMove | None = None,
    ) -> Attempt:
        """Predict when the old node's drain ends, and return a rotation attempt that ends at that time.

        ``deleted`` is the time at which the old NodeClaim is deleted and the drain begins.
        """
        grace = node.claim.termination_grace_period
        load = node.load if mode is Mode.SURGE else node.load.without_move()
        # If a Pod cannot be evicted, the drain lasts for the whole terminationGracePeriod, or forever if
        # the NodeClaim has none.
        # A drain that has already begun exhausts PodDisruptionBudgets by itself, which is no hazard.
        hazards = load.hazards_at(deleted) if deleted >= self._forecast_start else ()
        refused = any(each.reason.traits.harm is Harm.REFUSED for each in hazards)
        usual = self._assumptions.drain_time_after(move, self._policy, grace)
        drain_time = duration_or_none(grace) if load.held or refused else usual
        if drain_time is not None and node.load.jobs_end is not None:
            # The drain waits for protected Jobs, but no longer than the terminationGracePeriod.
            wait = node.load.jobs_end - deleted
            drain_time = max(drain_time, min(wait, duration_or_none(grace) or wait))
        end = None
        if drain_time is not None:
            end = max(add_clamped(deleted, drain_time), self._forecast_start)
        waits = None
        if drain_time != usual:
            # A blocked drain only waits once its evictable Pods have moved.
            waits = max(may_wait_from(self._policy, deleted), self._forecast_start)
            if node.load.blocked != node.load.workloads:
                time_to_move = min(usual, self._policy.safety.recovery_timeout)
                waits = max(waits, add_clamped(deleted, time_to_move))
            if end is not None and end <= waits:
                waits = None
        return Attempt(
            mode, start, deleted, end, last_chance=bool(hazards), waits_from=waits, move=move
        )
