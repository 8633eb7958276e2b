"""Chooses which earlier reads the decisions of a NodePool sync may reuse.

Most syncs of a rotation only find that it must keep waiting. A lane therefore decides from the copies in
:mod:`hooks.cluster.memory` first. If that decision would change anything or emit a new Event, the lane
discards it and decides again from live reads.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from hooks.cluster.events import EventCache
from hooks.cluster.lists import SharedLists
from hooks.cluster.memory import LaneReads, ReadMemory, Trust
from hooks.cluster.reader import ApiReader
from hooks.rotation.context import stop
from hooks.rotation.model.decision import SHORT_RESYNC_DELAY, Decision, Step
from hooks.rotation.model.durations import NEVER
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.writes import DeletePlaceholder, DeleteRotatedClaim, PatchClaim
from hooks.rotation.reconcile import decide

_WAITING_STEPS: Final = frozenset({Step.IDLE, Step.AWAIT_SUCCESSOR, Step.DRAINING})
_PLAIN_DELETE: Final = (PatchClaim, DeleteRotatedClaim, DeletePlaceholder)


class Decider:
    """Makes the decisions of one sync, one lane after the other."""

    def __init__(self, memory: ReadMemory, events: EventCache) -> None:
        self.memory = memory
        self.shared = SharedLists()
        self._events = events
        self._changes_pool = False

    def decide(self, obs: Observation, reader: ApiReader) -> Decision:
        """Return the decision for the lane of ``obs``. ``reader`` reads from the API server."""
        deletes = _is_about_to_delete(obs)
        # A lane that is about to delete its node can run the delete guard while it decides.
        lists = SharedLists() if deletes else self.shared
        reads = LaneReads(self.memory, self._trust(obs, deletes=deletes))
        reader = replace(reader, shared=lists, reads=reads)
        decision = decide(obs, reader)
        if reads.has_used_copies and not _is_harmless(obs, decision, self._events):
            reads.trust = Trust.NONE
            decision = decide(obs, reader)
        elif reads.expiry - obs.now < decision.resync_after:
            decision = replace(decision, resync_after=reads.expiry - obs.now)
        self.shared.forget_before(decision.writes)
        self._changes_pool |= bool(decision.annotations)
        return replace(decision, reports=decision.reports + lists.take_log_lines())

    def _trust(self, obs: Observation, *, deletes: bool) -> Trust:
        # Waiting is not harmless while a Node is out of its load balancers, which may need it back at once.
        if any(node.excluded_by_us and node.surge_for == obs.lane.anchor for node in obs.nodes):
            return Trust.NONE
        # After a failed verification, every sync judges the workloads as they are.
        if obs.pool.failures is not None:
            return Trust.NONE
        # A Pod that crashes during a soak may be Ready again before a copy expires.
        if obs.last_turn and any(e.verifying and e.verifying.recovered for e in obs.pool.lanes):
            return Trust.CONFIRMED
        # The last lane also looks for a reason to halt, which must reach the NodePool no later than another
        # lane's start or decision to delete.
        may_halt = obs.last_turn and self._changes_pool
        return Trust.CONFIRMED if deletes or may_halt else Trust.RECENT


def _is_harmless(obs: Observation, decision: Decision, events: EventCache) -> bool:
    """Return whether the decision may rest on outdated copies."""
    # An Event is created only once, so no later sync could correct it.
    if not all(events.is_done(event.name) for event in decision.events):
        return False
    # The reason for skipping a node is cached in turn, so it must be current unless it is checked again soon.
    rechecks = (each.keep_until or each.recheck_at or NEVER for each in decision.examined.values())
    if decision.annotations or any(at - obs.now > SHORT_RESYNC_DELAY for at in rechecks):
        return False
    if decision.step is Step.DELETE:
        # The delete guard repeats all reads of this step, but not those of any other write.
        return tuple(map(type, decision.writes)) == _PLAIN_DELETE
    kept = stop(obs, decision.reason)
    return (
        decision.step in _WAITING_STEPS
        and not decision.writes
        and (decision.placeholder, decision.pre_pull_pod) == (kept.placeholder, kept.pre_pull_pod)
    )


def _is_about_to_delete(obs: Observation) -> bool:
    """Return whether the lane has decided to delete its old NodeClaim, and has not deleted it yet."""
    lane = obs.lane
    return lane.anchor is not None and any(
        claim.name == lane.anchor
        and not claim.deleting
        and (lane.delete_decided or claim.state is ClaimState.DRAINING)
        for claim in obs.claims
    )
