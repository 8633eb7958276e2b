"""Hold what the parts of one NodePool's simulation share: its state, its predictors and its sync times."""

from collections.abc import Callable
from dataclasses import replace
from datetime import date, datetime
from typing import NamedTuple

from hooks.rotation.checks.may_start.candidate import PoolSituation, Situation
from hooks.rotation.checks.may_start.start import POOL_CHECKS, first_blocker
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.observation import Observation, observe
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.ahead import NOTHING_AHEAD, is_ahead
from hooks.rotation.policy.timetable import Timetable
from noderotation.forecast.model.engine.attempts import AttemptPredictor
from noderotation.forecast.model.engine.closing import ClosingPredictor
from noderotation.forecast.model.engine.cluster import (
    SimulatedCluster,
    SimulatedPool,
    without_rotations,
)
from noderotation.forecast.model.engine.delays import Delays
from noderotation.forecast.model.engine.drift import KarpenterDrift
from noderotation.forecast.model.engine.early_due_times import AheadPredictor
from noderotation.forecast.model.engine.event_queue import EventQueue
from noderotation.forecast.model.engine.hazards import HazardPredictor
from noderotation.forecast.model.engine.other_pools import returns_at
from noderotation.forecast.model.engine.queue import RotationQueue
from noderotation.forecast.model.engine.simulated_node import Assumptions, SimulatedNode
from noderotation.forecast.model.engine.verification import CanaryPredictor, Evidence


class World(NamedTuple):
    """What all simulated NodePools share, because rotations in different NodePools take turns."""

    events: EventQueue
    cluster: SimulatedCluster
    karpenter: KarpenterDrift
    assumed: Assumptions
    pools: list[PoolModel]


class PoolModel:
    """One simulated NodePool that has a valid RotationPolicy. ``sync`` runs each of its scheduled syncs."""

    def __init__(
        self,
        obs: Observation,
        policy: Policy,
        evidence: Evidence,
        world: World,
        sync: Callable[[], None],
    ) -> None:
        self.obs = obs
        self.pool = obs.pool
        self.policy = policy
        self.events, self.cluster, self.karpenter, assumed, self.all_pools = world
        self.all_pools.append(self)
        self._sync = sync
        self.state = SimulatedPool(obs, policy, self.events)
        self.cluster.simulated_pools[obs.pool.name] = self.state
        self._at_rest = without_rotations(obs.pool)
        self.attempts = AttemptPredictor(obs, policy, assumed)
        ready_times = (c.created + self.attempts.surge_time for c in obs.claims if not c.ready)
        self.evidence = evidence.with_nodes_ready_at(max(ready_times, default=obs.now), obs.now)
        self.canaries = CanaryPredictor(obs, policy, self.evidence)
        closes = policy.closes_ahead or any(node.closed for node in obs.nodes)
        self.closing = ClosingPredictor(obs, policy.jobs) if policy.jobs and closes else None
        self.hazards = HazardPredictor(policy, self.closing)
        self.ahead = (
            AheadPredictor(self.state, quick=assumed.quick) if policy.rotate_ahead else None
        )
        self._timetables: dict[date, Timetable] = {}
        self.queue = RotationQueue()
        self.delays = Delays(policy, obs.now)
        self.sync_times: set[datetime] = set()
        self.awaits_change = False
        """Whether a node waits for something that has no known end, such as another rotation."""

    @property
    def now(self) -> datetime:
        """The simulated time."""
        return self.events.now

    def timetable(self) -> Timetable:
        """Return the NodePool's timetable at the simulated time."""
        now = self.now
        if self.pool.returns.moves and (returns := returns_at(self.pool, now)) != self.pool.returns:
            self.pool = replace(self.pool, returns=returns)
            self._timetables = {}
        # Otherwise the result changes only with the date, so it is cached by date.
        if now.date() not in self._timetables:
            self._timetables = {now.date(): Timetable(self.policy, self.pool, now)}
        return self._timetables[now.date()]

    def situation(self, lane: Lane | None = None) -> Situation:
        """Return the input for the start checks in a lane or, for None, without any rotation in progress."""
        if lane is None:
            obs = observe(
                self.now,
                self._at_rest,
                policies=(),
                claims=(),
                nodes=(),
                pods=(),
                settings=self.obs.settings,
            )
            situation = Situation(obs, self.policy)
        else:
            situation = self.state.situation(lane.number)
        situation.timetable = self.timetable()
        situation.soak_starts = self.canaries.soak_starts
        situation.ahead = NOTHING_AHEAD if self.ahead is None else self.ahead.plan
        return situation

    def blocker_in(self, lane: Lane) -> StartBlocker | None:
        """Return why the lane can start no rotation. These checks need no NodeClaims."""
        pool = self.state.pool
        situation = PoolSituation(
            self.now,
            pool,
            self.policy,
            lane=pool.lane(lane.number),
            suspended=self.obs.settings.suspended,
            still_drains=self.state.untracked_drain(),
        )
        situation.timetable = self.timetable()
        return first_blocker(situation, POOL_CHECKS)

    def mark_if_early(self, node: SimulatedNode, start: datetime) -> bool:
        """Return whether a rotation that starts at ``start`` is an early one, and if so record that."""
        early = is_ahead(self.timetable(), node.claim, start)
        if early:
            node.trigger = "Ahead"
            node.due = node.due or start
        return early

    def schedule_sync(self, moment: datetime | None) -> None:
        """Schedule a sync of the NodePool at the simulated time ``moment``, unless that is None."""
        # One sync for each point in time is enough.
        if moment is not None and moment not in self.sync_times:
            self.sync_times.add(moment)
            # The rank makes the sync run after all other events at that time, in order of NodePool name.
            self.events.schedule_at(moment, self._sync, self.pool.name)

    def wake_waiting_pools(self) -> None:
        """Sync each NodePool that waits for a change, such as the end of a rotation."""
        for each in self.all_pools:
            if each.awaits_change:
                each.schedule_sync(self.now)

    def wait_for(self, blocker: StartBlocker) -> None:
        """Sync again when the blocker may have ended. The simulation needs no polling."""
        if blocker.until is not None and blocker.until > self.now and not blocker.is_polled:
            self.schedule_sync(blocker.until)
        elif not blocker.reason.traits.warns and blocker.reason.traits.harm is None:
            self.awaits_change = True
            # A workload stays reserved until the other rotation has ended.
            if blocker.reason is not Reason.WORKLOAD_BUSY:
                self.schedule_sync(self.state.next_progress())
