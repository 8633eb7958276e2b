"""Makes the decisions of a NodePool sync, one lane after the other, from the request and this sync's reads.

The hook and ``make search`` both decide through these functions.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import batched
from typing import Final

from hooks.cluster.lists import SharedLists
from hooks.cluster.pod_batches import list_pods_together
from hooks.cluster.reader import ApiReader
from hooks.rotation.checks.may_start.other_pools import pools_to_read
from hooks.rotation.context import stop
from hooks.rotation.model.decision import Decision, Step
from hooks.rotation.model.holds import RunQueries
from hooks.rotation.model.nodes import ClaimState
from hooks.rotation.model.observation import Observation
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.records import Workload
from hooks.rotation.move.guard import changes_a_move, is_request_current
from hooks.rotation.reconcile import decide
from hooks.rotation.state.lanes import must_end_sync
from hooks.rotation.upkeep.hold import with_hold
from hooks.sync.copies import RequestCopies

MAX_DELETE_DECISIONS: Final = 10
"""The most lanes that decide to delete their node in one sync, because each decision takes many reads.

The other lanes lose no time: the response causes the next sync, and a sync deletes only one node anyway.
"""
_MOVES_LISTED_TOGETHER: Final = 4
"""The most moves whose Pods are listed at once, so that no lane waits long or decides on an old list."""


def with_other_pools(lanes: Sequence[Observation], reader: ApiReader) -> Sequence[Observation]:
    """Return the lanes with the objects of the other NodePools that provide their successors."""
    pools = pools_to_read(lanes[0], reader.pools)
    if pools is None:
        return lanes
    others = reader.with_objects(pools)
    return [replace(lane, other_pools=others) for lane in lanes]


def decide_lane(
    obs: Observation, reader: ApiReader, shared: SharedLists, run_queries: RunQueries
) -> Decision:
    """Return the decision for the lane of ``obs``.

    ``shared`` has the lists that earlier lanes of the same sync have read, and receives this lane's lists.
    """
    # A lane that is about to delete its node can run the delete guard while it decides.
    if _is_about_to_delete(obs):
        lists = SharedLists()
        decision = decide(obs, replace(reader, shared=lists))
    else:
        lists = shared
        decision = _decide_with_few_reads(obs, replace(reader, shared=shared), shared)
    decision = with_hold(obs, decision, run_queries)
    if changes_a_move(obs, decision):
        # A stale or forged request must change nothing.
        is_current = is_request_current(obs, reader.pool(obs.pool.name), reader.policies())
        if not is_current:
            decision = replace(stop(obs, Reason.STATE_CHANGED), figures=decision.figures)
    shared.forget_before(decision.writes)
    return replace(decision, reports=decision.reports + lists.take_log_lines())


def _decide_with_few_reads(obs: Observation, reader: ApiReader, shared: SharedLists) -> Decision:
    """Return the lane's decision, with the request's copies in place of reads for as long as that is safe."""
    if shared.is_request_stale:
        return decide(obs, reader)
    list_pods_together(reader, shared, _workloads_to_list(obs))
    copies = RequestCopies(obs, reader, shared.written)
    decision = decide(obs, copies.reader, copies.related)
    if _changes_nothing(obs, decision) or copies.are_current():
        return decision
    shared.is_request_stale = True
    # A move must count its Pods after it has read its record, and the lists are older than the next read.
    shared.forget_all()
    return decide(obs, reader)


def _workloads_to_list(obs: Observation) -> list[Workload]:
    """Return the workloads of the lane's move, and those of the few moves that the sync takes next."""
    moving = {claim.name: claim for claim in obs.claims if claim.is_moving}
    lanes = (lane for lane in obs.pool.active_lanes if lane.claim in moving)
    for group in batched(lanes, _MOVES_LISTED_TOGETHER, strict=False):
        if obs.lane in group:
            claims = (moving[lane.claim] for lane in group[group.index(obs.lane) :])
            return [each.workload for claim in claims for each in claim.progress.workloads]
    return []


def _changes_nothing(obs: Observation, decision: Decision) -> bool:
    """Return whether the decision leaves the cluster and the hook server's memory as they are."""
    if decision.writes or decision.annotations or decision.examined:
        return False
    kept = stop(obs, decision.reason)
    if (decision.placeholder, decision.pre_pull_pod) != (kept.placeholder, kept.pre_pull_pod):
        return False
    return all(event.name in obs.emitted_events for event in decision.events)


def stop_remaining_lanes(
    lanes: Sequence[Observation], decisions: Sequence[Decision]
) -> list[Decision]:
    """Return a decision that changes nothing for each remaining lane, if the sync must respond now.

    ``decisions`` are those of the first of ``lanes``. The result is empty if the sync continues.
    """
    done = len(decisions)
    decided_deletes = sum(each.step is Step.DECIDE_DELETE for each in decisions)
    if must_end_sync(lanes[done - 1], decisions[-1]) or decided_deletes >= MAX_DELETE_DECISIONS:
        return [stop(lane, Reason.UNKNOWN_STATE) for lane in lanes[done:]]
    return []


def _is_about_to_delete(obs: Observation) -> bool:
    """Return whether the lane has decided to delete its old NodeClaim, and has not deleted it yet."""
    lane = obs.lane
    if lane.anchor is None:
        return False
    claim = next((each for each in obs.claims if each.name == lane.anchor), None)
    # A move lasts for many syncs, and only waits if a check before the deletion fails.
    if claim is None or claim.deleting or claim.state is ClaimState.MOVING:
        return False
    return lane.delete_decided or claim.state is ClaimState.DRAINING
