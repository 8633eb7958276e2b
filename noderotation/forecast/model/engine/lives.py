"""Simulate the life of each node in a NodePool: its creation, the time when it is due, and its expiry."""

from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Final

from hooks.rotation.checks.may_start.start import POOL_CHECKS, first_blocker
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.reasons import Reason
from hooks.rotation.policy.due import is_due, is_due_without_drift, is_requested
from hooks.rotation.policy.schedule import overdue_from
from hooks.rotation.policy.waits import Scope, backoff_end
from noderotation.forecast.model.engine import causes
from noderotation.forecast.model.engine.attempts import TICK
from noderotation.forecast.model.engine.delays import cause_of_busy_lanes
from noderotation.forecast.model.engine.nodes import successor_of
from noderotation.forecast.model.engine.pool_model import PoolModel
from noderotation.forecast.model.engine.simulated_node import Cause, SimulatedNode

_DUE_RECHECK_INTERVAL: Final = timedelta(days=90)
"""The longest simulated wait before a node's due time is computed again.

The function that computes the due time looks only a limited time ahead.
"""


class NodeLives:
    """The existing and future nodes of one simulated NodePool."""

    def __init__(self, model: PoolModel) -> None:
        self._model = model
        self.nodes: list[SimulatedNode] = []

    def add_node(self, node: SimulatedNode, ready_at: datetime, *, starting: bool) -> None:
        """Add a node to the simulation, and schedule the events that lead to its rotation or expiry."""
        model = self._model
        self.nodes.append(node)
        model.cluster.simulated_nodes[node.claim.name] = node
        model.state.update(
            node, node.claim.created + model.attempts.surge_time if starting else None
        )
        if model.ahead is not None:
            model.ahead.add(node)
            model.schedule_sync(max(ready_at, model.now))
        elsewhere = node.load.room_elsewhere_from
        if elsewhere is not None and elsewhere > model.now:
            model.schedule_sync(elsewhere)
        # The first check whether the node is due for rotation happens when the node becomes Ready.
        model.events.schedule_at(ready_at, partial(self.enqueue_when_due, node))
        if node.deadline is not None:
            model.events.schedule_at(node.deadline, partial(self._expire, node))
        if (overdue := overdue_from(model.policy, node.claim)) < NEVER:
            # The first sync has to show what a node that is already overdue waits for.
            at = max(overdue, model.obs.now + TICK)
            model.events.schedule_at(at, partial(self._explain_overdue, node))

    def enqueue(self, node: SimulatedNode) -> None:
        """Put the node into the queue, or move the node to its new place."""
        model = self._model
        model.queue.enter(node, model.situation())
        model.delays.enter(node, model.now)

    def enqueue_when_due(self, node: SimulatedNode) -> None:
        """Queue the node for rotation if it is due, for example by age. Otherwise, check again later."""
        model = self._model
        if node.turn is not None or node in model.state.in_progress:
            return
        now = model.now
        pool = model.pool
        claim = node.claim
        timetable = model.timetable()
        if is_due(timetable, claim, now):
            drifted = not is_due_without_drift(timetable, claim, now)
            node.due = now if node.trigger == "Ahead" else node.due or now
            node.trigger = (
                "Drifted" if drifted else "Requested" if is_requested(pool, claim) else "Due"
            )
            if node.skip_cause is None:
                self.enqueue(node)
                model.schedule_sync(now)
            rested = backoff_end(model.policy, claim)
            if rested > now and rested > timetable.next_attempt(claim).until:
                # The node regains its place in the queue when its whole back-off is over.
                model.events.schedule_at(rested, partial(self.enqueue_when_due, node))
            if not drifted:
                if model.policy.max_age is not None:
                    # A node that is due for maxAge moves forward once it is also due for its expiry.
                    expiring = model.timetable().due_without_max_age(node.claim, now)
                    if now < expiring < NEVER:
                        model.events.schedule_at(expiring, partial(self.enqueue_when_due, node))
                return
            # A node that is due only because Karpenter marked it as drifted waits at the back of the queue.
            # Run this method again once the node is old enough to be due anyway, to move the node forward.
        if (due_time := timetable.due_at(claim, now)) < NEVER:
            model.events.schedule_at(
                min(max(due_time, now + TICK), now + _DUE_RECHECK_INTERVAL),
                partial(self.enqueue_when_due, node),
            )

    def _expire(self, node: SimulatedNode) -> None:
        """Simulate Karpenter expiring and replacing a node that has reached its ``expireAfter`` age."""
        model = self._model
        # Do nothing if a rotation or Karpenter's drift has deleted the node or is predicted to delete it.
        if node.rotation or node.drift:
            return
        model.events.count_towards_limit()
        node.cause = self._why_late(node)
        node.missed = True
        now = model.now
        created = model.karpenter.record_end(node)
        model.hazards.record_expiry(node, now, now + model.attempts.surge_time)
        self.replace_node(node, created)

    def replace_node(self, node: SimulatedNode, created: datetime | None) -> None:
        """Remove a node that Karpenter has begun to replace, and add its new node if one is ``created``."""
        model = self._model
        model.queue.leave(node)
        model.state.update(node)
        if created is not None:
            model.events.schedule_at(created, partial(self.add_successor, node))
            model.canaries.record_new_node(node, created + model.attempts.surge_time)
        model.schedule_sync(model.now)

    def protected_until(self, node: SimulatedNode) -> datetime | None:
        """Return until when a rotation or a closing keeps ``do-not-disrupt`` on the Node, or else None."""
        model = self._model
        real = model.cluster.node(node.claim.node_name)
        # After a return, the old node stays protected until it is rotated.
        if model.policy.move_first and model.pool.returns.of_claim(node.claim.name):
            return NEVER
        for each in model.state.in_progress:
            if each is node or (real and real.surge_for == each.claim.name):
                return each.attempts[-1].end or NEVER
        if real and real.closed and real.do_not_disrupt_owned:
            return model.hazards.next_change(node, model.now)
        return None

    def explain_waits(self) -> None:
        """Record why each existing node whose turn has not come is still waiting."""
        for node in self.nodes:
            if not node.generation and node.turn is None:
                node.wait_cause = self._why_late(node)

    def _explain_overdue(self, node: SimulatedNode) -> None:
        """Record what keeps a node that has reached ``maxAge`` from being rotated."""
        if node.turn is not None or node.claim.deleting:
            return
        if obstacle := self._obstacle_of(node):
            node.overdue_cause = obstacle
            return
        cause = self._why_late(node)
        # These two causes mean that nothing has delayed the node in an open window yet.
        if cause.code in {causes.NO_WINDOW, causes.DUE_TOO_LATE}:
            blocker = first_blocker(self._model.situation(), POOL_CHECKS)
            cause = (
                Cause(causes.WINDOWS_FULL) if blocker is None else causes.cause_of_blocker(blocker)
            )
        node.overdue_cause = cause

    def _obstacle_of(self, node: SimulatedNode) -> Cause | None:
        """Return why the node is not rotated even if a maintenance window has time for it, or None."""
        model = self._model
        if cause := node.skip_cause or node.load.missing_failover:
            return cause
        blocker = first_blocker(model.situation(), POOL_CHECKS)
        if blocker is not None and blocker.until is None:
            return causes.cause_of_blocker(blocker)
        if hazards := node.load.hazards_at(model.now):
            return causes.cause_of_hazards(hazards)
        wait = model.timetable().next_attempt(node.claim)
        if wait.returns and (wait.until > model.now or wait.scope is Scope.NODE):
            return Cause(Reason.WAITING_AFTER_RETURN)
        if node.attempts or wait.until > model.now:
            return Cause(causes.ATTEMPTS_FAILED)
        return None

    def _why_late(self, node: SimulatedNode) -> Cause:
        """Return the reason why the node was not rotated before Karpenter expired it."""
        model = self._model
        now = model.now
        obs = model.obs
        if node.deadline is not None and node.deadline < obs.now:
            return Cause(causes.OVERDUE)
        blocker = first_blocker(model.situation(), POOL_CHECKS)
        if skip_cause := node.skip_cause or node.load.missing_failover or node.fallback_skip_cause:
            return skip_cause
        if blocker and blocker.until is None:
            return causes.cause_of_blocker(blocker)
        # A drain that never ends reserves its workloads for good.
        for pool in model.all_pools:
            for other in pool.state.in_progress:
                if other.attempts[-1].end is None and other.load.blocked & node.load.workloads:
                    return cause_of_busy_lanes(other)
        return model.delays.why_waited(node, now)

    def add_successor(self, node: SimulatedNode) -> None:
        """Add the new node that Karpenter provisions to replace this node, unless one was already added."""
        model = self._model
        if not node.replaced:
            node.replaced = True
            now = model.now
            successor = successor_of(node, model.pool, now)
            if model.evidence.revision is not None:
                successor.claim = replace(successor.claim, revision=model.evidence.revision)
            self.add_node(successor, now + model.attempts.surge_time, starting=True)
