"""The course of one pool: nodes come due, start, drain, fail and expire.

Owns the order of events. Whether a node is due, whether a gate is shut, who is first and
in which mode is asked of the functions that decide it in a cluster.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from functools import partial
from typing import Final

from forecast.model import causes
from forecast.model.agenda import Agenda
from forecast.model.attempts import TICK, Attempts
from forecast.model.flights import Flight, flights
from forecast.model.lanes import Lanes
from forecast.model.life import Assumptions, Attempt, Cause, Life
from forecast.model.line import Line
from forecast.model.nodes import successor_of
from forecast.model.start_checks import (
    CAPACITY_MODELS,
    CLAIM_CHECKS,
    POOL_CHECKS,
    WORKLOAD_MODELS,
    SimulatedSync,
    modelled_blocker,
)
from hooks.rotation.checks.start import Situation, claim_blocker, pool_blocker
from hooks.rotation.model.objects import ClaimState, Mode, Observation, Policy, Pool, StartBlocker
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.policy.due import (
    due_at,
    has_only_drifted,
    is_due,
    is_requested,
    next_gate_edge,
)
from hooks.rotation.policy.schedule import Schedule, derive
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.state.lanes import in_flight
from hooks.rotation.steps.rollback import UNREADABLE_COUNT

_FAR: Final = timedelta(days=90)
"""When a node comes due is asked again after this: the core looks only so far ahead."""
_FULL: Final = Cause(causes.WINDOWS_FULL)
_FAILING: Final = Cause(causes.ATTEMPTS_FAILED)
_CAUSES: Final = {
    Reason.DRAINING: _FULL,
    Reason.COOLING_DOWN: _FULL,
    Reason.AWAITING_REPLACEMENT: _FULL,
    Reason.OTHER_SURGES_FIRST: Cause(Reason.NO_HEADROOM, "not for all lanes at once"),
    Reason.FAILURE_PAUSE: _FAILING,
    Reason.BACKING_OFF: _FAILING,
    Reason.FATAL_FINDING: Cause(Reason.FATAL_FINDING),
    Reason.DRY_RUN: Cause(Reason.DRY_RUN),
}


class Course:
    """One governed pool on the agenda that it shares with all ``courses``."""

    def __init__(
        self,
        obs: Observation,
        policy: Policy,
        assumed: Assumptions,
        agenda: Agenda,
        courses: Sequence[Course],
    ) -> None:
        self.lives: list[Life] = []
        self.awaited: Life | None = None
        """The first node that waits for a workload: other pools leave it to an earlier deadline."""
        self.lanes = Lanes(obs.pool, policy)
        self._obs, self._pool, self._policy = obs, obs.pool, policy
        self._agenda, self._courses = agenda, courses
        self._attempts = Attempts(obs, policy, assumed)
        self._schedules: dict[date, Schedule] = {}
        self._line = Line(obs.now)
        self._looks: set[datetime] = set()
        coming = (c.created + self._attempts.surge_time for c in obs.claims if not c.ready)
        self._all_up = max(coming, default=obs.now)

    def begin(self, lives: Sequence[Life]) -> None:
        """Take the nodes of today, and go on with what is in flight."""
        by_name = {life.claim.name: life for life in lives}
        for flight in flights(self._obs):
            self._resume(by_name[flight.claim.name], flight)
            heir = by_name.get(flight.successor.name) if flight.successor else None
            if heir is not None and heir.claim.created >= flight.start:
                heir.load = by_name[flight.claim.name].load
        for lane in in_flight(self._pool):
            if lane.delete_decided and lane.anchor not in by_name:
                self.lanes.cool_down(lane.lane, lane.workloads, self._obs.now)
        for life in lives:
            self._add(life, life.claim.created)

    def _schedule(self) -> Schedule:
        """The figures change with the date alone."""
        now = self._agenda.now
        if now.date() not in self._schedules:
            self._schedules[now.date()] = derive(self._policy, self._pool, now)
        return self._schedules[now.date()]

    # --- A node's life ---

    def _add(self, life: Life, ready: datetime) -> None:
        self.lives.append(life)
        self._agenda.at(ready, partial(self._ripen, life))
        if life.deadline is not None:
            self._agenda.at(life.deadline, partial(self._expire, life))

    def _ripen(self, life: Life) -> None:
        if life.turn is not None or life in self.lanes.flying:
            return
        now, policy, pool, claim = self._agenda.now, self._policy, self._pool, life.claim
        schedule = self._schedule()
        if is_due(policy, pool, claim, schedule, now):
            drifted = has_only_drifted(policy, pool, claim, schedule, now)
            life.trigger = (
                "Drifted" if drifted else "Requested" if is_requested(pool, claim) else "Due"
            )
            life.due = life.due or now
            if life.refusal is None:
                self._line.enter(life, now)
                self.look_at(now)
            if not drifted:
                return
            claim = replace(claim, drifted=False)
        since = due_at(policy, pool, claim, schedule, now)
        if since is not None:
            self._agenda.at(min(max(since, now + TICK), now + _FAR), partial(self._ripen, life))

    def _expire(self, life: Life) -> None:
        if life.rotation is not None:
            return
        self._agenda.count_turn()
        life.missed, life.cause = True, self._why_late(life)
        self._line.leave(life)
        self._replace(life)
        self.look_at(self._agenda.now)

    def _why_late(self, life: Life) -> Cause:
        if life.deadline is not None and life.deadline < self._obs.now:
            return Cause(causes.OVERDUE)
        gate = pool_blocker(self._situation(self._pool), POOL_CHECKS)
        for_good = _cause(gate) if gate is not None and gate.until is None else None
        refusal = life.refusal or life.no_fallback
        return refusal or for_good or self._line.why_late(life, self._agenda.now)

    def _replace(self, life: Life) -> None:
        if not life.replaced:
            life.replaced, now = True, self._agenda.now
            self._all_up = now + self._attempts.surge_time
            self._add(successor_of(life, self._pool, now), self._all_up)

    # --- A pass ---

    def look_at(self, moment: datetime | None) -> None:
        """Have a pass then."""
        if moment is not None and moment not in self._looks:
            self._looks.add(moment)
            # After all else of that moment; of two pools the first by name keeps its anchor.
            self._agenda.at(moment, self._look, self._pool.name)

    def _look(self) -> None:
        now = self._agenda.now
        self._looks.discard(now)
        gate, before, self.awaited = None, self.awaited, None
        while self._line and gate is None:
            self.awaited = None
            lane = self.lanes.free()
            gate = self._busy() if lane is None else self._start_next(lane)
        for course in self._courses if before not in {None, self.awaited} else ():
            course.look_at(now)
        is_open = open_occurrence(self._policy.windows, now) is not None
        self._line.wait_for(_cause(gate) if gate is not None and is_open else None, now)
        if gate is not None:
            self.look_at(gate.until)
            self.look_at(next_gate_edge(self._policy, now))

    def _situation(self, lane: Pool) -> Situation:
        return Situation(self._agenda.now, lane, self._policy, self._obs.suspended, None)

    def _busy(self) -> StartBlocker:
        life = next(reversed(self.lanes.flying))
        attempt = life.attempts[-1]
        if attempt.end is None:
            return StartBlocker(Reason.DRAIN_STUCK, detail=f"that of {life.claim.name}")
        fails = attempt.deleted is None and attempt.end != life.deadline
        return StartBlocker(Reason.BACKING_OFF if fails else Reason.DRAINING)

    def _start_next(self, lane: Pool) -> StartBlocker | None:
        """Start the first node that passes the start checks, or return what all nodes wait for."""
        situation = self._situation(lane)
        blocker = pool_blocker(situation, POOL_CHECKS)
        if blocker is not None:
            return blocker
        now = situation.now
        holds = [hold for course in self._courses for hold in course.lanes.holds(now)]
        waiting = (course.awaited for course in self._courses if course is not self)
        sync = SimulatedSync(
            now,
            self._pool,
            self._policy,
            self.lanes,
            self._all_up,
            reserved=set[str]().union(*(workloads for workloads, _ in holds)),
            waiting_elsewhere=[life for life in waiting if life and not life.load.short],
        )
        life = self._select(situation, sync)
        if self.awaited is not None:
            self.look_at(min((until for _, until in holds if until), default=None))
        if not isinstance(life, Life):
            return life
        blocker = modelled_blocker(sync, life, CAPACITY_MODELS)
        if blocker is None:
            mode = sync.mode(life)
            life.cause = self._line.why_late(life, now) if mode is Mode.FALLBACK else None
            self._fly(life, lane, self._attempts.begun(life, mode, now))
        return blocker

    def _select(self, situation: Situation, sync: SimulatedSync) -> Life | StartBlocker | None:
        """Return the next node to rotate, or the reason why there is none.

        None means that the queue has changed, and that the caller must select again.
        """
        too_large: Life | None = None
        skipped: StartBlocker | None = None
        for life in self._line:
            if life.no_fallback and sync.mode(life) is Mode.FALLBACK:
                continue
            busy = modelled_blocker(sync, life, WORKLOAD_MODELS) is not None
            if busy and self.awaited is not None:
                continue
            blocker = claim_blocker(situation, life.claim, CLAIM_CHECKS)
            if blocker is not None and blocker.skip is SkipReason.TOO_YOUNG:
                # The node was due because of an exclusion, which is over.
                self._line.leave(life)
                self._ripen(life)
                return None
            if blocker is not None:
                skipped = skipped or blocker
                self.look_at(blocker.until)
            elif busy:
                self.awaited = life
                # Later nodes must leave the workloads of the first waiting node alone.
                sync.reserved.update(life.load.workloads if sync.policy.parallelism > 1 else ())
            elif not life.load.short or sync.mode(life) is Mode.FALLBACK:
                return too_large if too_large and self.lanes.flying else life
            else:
                too_large = too_large or life
        waiting = StartBlocker(Reason.WORKLOAD_BUSY) if self.awaited else skipped
        return too_large or waiting or StartBlocker(Reason.BACKING_OFF)

    # --- An attempt ---

    def _resume(self, life: Life, flight: Flight) -> None:
        lane, life.due = flight.lane, flight.start
        life.trigger = "Requested" if is_requested(lane, life.claim) else "Due"
        life.load = replace(life.load, workloads=life.load.workloads | lane.workloads)
        drains = flight.deleted is not None and lane.mode is Mode.SURGE
        life.replaced = drains or flight.successor is not None
        life.cause = Cause(causes.NO_WINDOW) if lane.mode is Mode.FALLBACK else None
        self._fly(life, lane, self._attempts.resumed(life, flight))

    def _fly(self, life: Life, lane: Pool, attempt: Attempt) -> None:
        self._agenda.count_turn()
        self._line.leave(life)
        self.lanes.flying[life] = lane.lane
        life.attempts.append(attempt)
        if attempt.deleted is not None or attempt.end == life.deadline:
            self._replace(life)
        if attempt.end is not None:
            self._agenda.at(attempt.end, partial(self._land, life))

    def _land(self, life: Life) -> None:
        now, claim, lane = self._agenda.now, life.claim, self.lanes.flying.pop(life)
        if life.rotation is not None:
            self.lanes.cool_down(lane, life.load.workloads, now)
        elif life.deadline is None or now < life.deadline:
            count = claim.retry_count if isinstance(claim.retry_count, int) else UNREADABLE_COUNT
            life.claim = replace(
                claim, state=ClaimState.FAILED, failed_at=now, retry_count=count + 1
            )
            self.lanes.pause(now)
            self._ripen(life)
        self.look_at(now)


def _cause(gate: StartBlocker) -> Cause:
    return _CAUSES.get(gate.reason) or Cause(gate.reason, gate.detail)
