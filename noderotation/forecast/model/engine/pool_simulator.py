"""Simulate the syncs of one NodePool, which start the rotations of queued nodes.

The hook server's own code decides which node is rotated, when and how (see
:mod:`noderotation.forecast.model.engine.search`).
"""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from hooks.rotation.checks.may_start.node_checks import claim_is_due
from hooks.rotation.model.blockers import StartBlocker
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.lane import Lane
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.policy.due import fallback_after, next_schedule_boundary
from hooks.rotation.policy.windows import open_occurrence
from hooks.rotation.selection.search import awaited_annotation
from hooks.rotation.state.lanes import free_lane
from hooks.rotation.state.pool_size import sized_for
from hooks.rotation.state.workloads import awaited_annotation_for
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.attempts import TICK
from noderotation.forecast.model.engine.delays import (
    cause_of_busy_lanes,
    cause_of_skip,
    cause_of_skips,
)
from noderotation.forecast.model.engine.lives import NodeLives
from noderotation.forecast.model.engine.pool_model import PoolModel, World
from noderotation.forecast.model.engine.rotations import Rotations
from noderotation.forecast.model.engine.search import SimulatedSearch
from noderotation.forecast.model.engine.simulated_node import Cause, SimulatedNode
from noderotation.forecast.model.engine.verification import Evidence

_AFTER_ALL_NAMES: Final = "~"
"""A prefix that makes the rank of an event sort after every NodePool's name."""


class PoolSimulator:
    """Simulates one NodePool that has a valid RotationPolicy."""

    def __init__(self, obs: Observation, policy: Policy, evidence: Evidence, world: World) -> None:
        self._model = PoolModel(obs, sized_for(obs, policy), evidence, world, self._sync)
        self._lives = NodeLives(self._model)
        self._rotations = Rotations(self._model, self._lives)
        self._gave_way_at: datetime | None = None
        self._is_open = False
        self._boundary = obs.now
        if world.assumed.explain_at is not None:
            world.events.schedule_at(world.assumed.explain_at, self._lives.explain_waits)

    def begin(self, nodes: Sequence[SimulatedNode]) -> list[SimulatedNode]:
        """Add the NodePool's existing nodes. Return the list to which the simulation adds the future ones."""
        self._model.karpenter.add_pool(self._model.pool, nodes, self._lives)
        self._rotations.resume_all(nodes)
        starting = {claim.name for claim in self._model.obs.claims if not claim.ready}
        for node in nodes:
            self._lives.add_node(node, node.claim.created, starting=node.claim.name in starting)
        return self._lives.nodes

    def _sync(self) -> None:
        """Start as many queued rotations as possible, and record why the remaining nodes have to wait."""
        model = self._model
        now = model.now
        was_awaited = model.state.awaited
        model.sync_times.discard(now)
        cause = awaited = None
        model.awaits_change = False
        while cause is None and (model.queue or model.ahead is not None):
            lane = self._free_lane()
            blocker = None
            if lane is not None:
                blocker = model.blocker_in(lane)
                self._update_early_nodes(blocker)
            if not model.queue:
                break
            cause, awaited = self._start_next(lane, blocker)
        model.state.awaited = awaited
        if was_awaited not in {None, awaited}:
            model.wake_waiting_pools()
        if cause is not None and self._boundary <= now:
            boundary = next_schedule_boundary(model.policy, now)
            model.schedule_sync(boundary)
            self._boundary = boundary or now
            self._is_open = open_occurrence(model.policy.windows, now) is not None
        model.delays.record(cause if self._is_open else None, now)

    def _free_lane(self) -> Lane | None:
        lanes = tuple(self._model.state.lanes.values())
        parallelism = self._model.policy.parallelism
        # The usual case needs no search: no lane waits or stands in, and at most one is free.
        if len(lanes) == parallelism and not any(lane.is_waiting for lane in lanes):
            free = [lane for lane in lanes if lane.anchor is None]
            if len(free) <= 1:
                return next(iter(free), None)
        return free_lane(lanes, parallelism)

    def _update_early_nodes(self, blocker: StartBlocker | None) -> None:
        """Update which nodes are queued for an early rotation, unless ``blocker`` stops the free lane."""
        model = self._model
        now = model.now
        if model.ahead is None:
            return
        if blocker is not None:
            model.wait_for(blocker)
            return
        urgency = model.ahead.plan.urgency
        due = model.ahead.due_nodes(model.timetable(), now)
        if model.ahead.plan.urgency != urgency:
            model.queue.sort(model.situation())
        model.schedule_sync(model.ahead.next_change(now))
        queued = {node for node in model.queue if node.trigger == "Ahead"}
        for node in queued.difference(due):
            model.queue.leave(node)
            node.trigger = "Due"
            node.due = None
            self._lives.enqueue_when_due(node)
        for node in due:
            if node not in queued and model.mark_if_early(node, now):
                self._lives.enqueue(node)

    def _start_next(
        self, lane: Lane | None, blocker: StartBlocker | None
    ) -> tuple[Cause | None, str | None]:
        """Start the next rotation, or return why none can start and the NodePool's ``awaited`` annotation.

        ``lane`` is the free lane, if there is one, and ``blocker`` is why that lane can start no rotation.
        """
        model = self._model
        now = model.now
        if lane is None or (blocker is not None and blocker.reason is Reason.DRAINING):
            return cause_of_busy_lanes(next(reversed(model.state.in_progress))), None
        if blocker is not None:
            model.wait_for(blocker)
            return causes.cause_of_blocker(blocker), None
        situation = model.situation(lane)
        model.queue.demote_first(situation)
        search = SimulatedSearch(situation, model)
        selection, blocker = search.choose(model.queue)
        skipped = self._follow_up(search)
        model.delays.last_skips.update(skipped)
        if selection.claim is None:
            awaited = awaited_annotation(selection, search.capacity_blocker)
            return cause_of_skips(skipped, now) if model.queue else None, awaited
        node = model.cluster.simulated_nodes[selection.claim.name]
        model.delays.last_skips.pop(node, None)
        if blocker is not None:
            model.wait_for(blocker)
            # A forceful fallback needs no capacity.
            if (late := fallback_after(model.policy, node.claim)) and late >= now:
                model.schedule_sync(late + TICK)
            awaited = awaited_annotation(selection, search.capacity_blocker)
            return cause_of_skip(node, blocker, now), awaited
        if self._gives_way(node):
            awaited = awaited_annotation_for(node.claim, selection.workloads)
            return Cause(Reason.WORKLOAD_BUSY), awaited
        self._rotations.start(node, search.candidate(node.claim))
        return None, None

    def _follow_up(self, search: SimulatedSearch) -> list[tuple[SimulatedNode, StartBlocker]]:
        """Schedule a sync for when each skipped node may be able to start. Return those that stay queued."""
        model = self._model
        now = model.now
        waiting = []
        seen = set[object]()
        model.schedule_sync(search.next_last_chance)
        for node, blocker in search.skipped:
            if blocker.skip is SkipReason.TOO_YOUNG and claim_is_due(search.situation, node.claim):
                # The node was due because of an exclusion, which is over.
                model.queue.leave(node)
                self._lives.enqueue_when_due(node)
                continue
            waiting.append((node, blocker))
            if blocker.reason is Reason.DRIFT_SOAK:
                node.soak_wait = (node.soak_wait[0] if node.soak_wait else now, now)
            if (blocker.reason, blocker.until) not in seen:
                seen.add((blocker.reason, blocker.until))
                model.wait_for(blocker)
            if blocker.reason.traits.harm is not None:
                model.schedule_sync(model.hazards.next_change(node, now))
        return waiting

    def _gives_way(self, node: SimulatedNode) -> bool:
        """Return whether ``node`` lets a more urgent node of another NodePool try first at this moment.

        If so, the NodePool syncs again after the others. That order takes the place of the short delay in
        :mod:`hooks.rotation.checks.may_start.simultaneous_starts`.
        """
        model = self._model
        now = model.now
        if self._gave_way_at == now or not any(
            _may_start_before(other, node) for other in model.all_pools if other is not model
        ):
            return False
        self._gave_way_at = now
        model.events.schedule_at(now, self._sync, f"{_AFTER_ALL_NAMES}{model.pool.name}")
        return True


def _may_start_before(pool: PoolModel, node: SimulatedNode) -> bool:
    """Return whether ``pool`` syncs now, and has a queued node that shares a workload and expires earlier."""
    return pool.now in pool.sync_times and any(
        (own.deadline or NEVER) < (node.deadline or NEVER)
        and not own.load.workloads.isdisjoint(node.load.workloads)
        for own in pool.queue
    )
