"""The start checks that make a node wait for other rotations, mostly for those of the same workloads."""

from datetime import datetime, timedelta

from hooks.rotation.checks.may_start.candidate import Candidate
from hooks.rotation.checks.may_start.replacements import blocker_for_unscheduled, unscheduled_sample
from hooks.rotation.model.blockers import StartBlocker, polled
from hooks.rotation.model.decision import POLL_DELAY
from hooks.rotation.model.policy import Policy
from hooks.rotation.model.reasons import Reason
from hooks.rotation.model.shares import hashes_in, shares_in
from hooks.rotation.policy.schedule import DEFAULT_PROVISIONING_ESTIMATE
from hooks.rotation.state.sharing import recounted
from hooks.rotation.state.workloads import (
    WorkloadReservation,
    find_overlapping_reservation,
    find_pool_with_priority,
)
from hooks.rotation.successor.size_class import may_take_each_others_node


def workloads_not_reserved(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if another rotation is moving Pods of a workload that runs on this Node, else None."""
    wanted = candidate.workloads
    reservations = candidate.reservations
    if not wanted:
        return None
    # A finished rotation still blocks until its policy's `cooldownAfter` has passed.
    other = find_overlapping_reservation(reservations.in_pool, wanted)
    if other is None and reservations.elsewhere:
        other = find_overlapping_reservation(reservations.in_pool + reservations.elsewhere, wanted)
    return _wait_for(other, candidate.situation.now)


def workloads_to_start_with(candidate: Candidate) -> frozenset[str]:
    """Return what the selected node's rotation reserves."""
    # Beside another NodePool's rotation, nobody could tell on whose image a Pod has failed.
    return hashes_in(candidate.workloads) if candidate.is_canary else candidate.workloads


def shares_still_have_room(candidate: Candidate, wanted: frozenset[str]) -> StartBlocker | None:
    """Repeat :func:`workloads_not_reserved` with the Pods that the other rotations' nodes have by now.

    A node takes Pods until it is cordoned. Counting them takes reads, so only the selected node does it.
    """
    if not shares_in(candidate.workloads):
        return None
    situation = candidate.situation
    others = [
        recounted(candidate.reader, each, situation.obs.policies)
        for each in candidate.reservations.in_pool + candidate.reservations.elsewhere
    ]
    return _wait_for(find_overlapping_reservation(others, wanted), situation.now)


def _wait_for(other: WorkloadReservation | None, now: datetime) -> StartBlocker | None:
    if other is None:
        return None
    if other.until is None:
        return polled(Reason.WORKLOAD_BUSY, now + POLL_DELAY, other.message)
    return StartBlocker(Reason.WORKLOAD_BUSY, other.until, other.message)


def no_earlier_deadline_waits(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if a waiting node of another NodePool has priority over this Node, else None.

    The waiting node has priority if it expires earlier and both nodes run Pods of the same workload.
    """
    now = candidate.situation.now
    wanted = candidate.workloads
    others = candidate.reservations.waiting_pools if wanted else ()
    # The other node must already be waiting for its turn to move Pods of the shared workload.
    ahead = find_pool_with_priority(others, candidate.claim, wanted, now)
    if ahead is None:
        return None
    detail = (
        "The rotation waits, so that no workload is disrupted twice at once. A workload on this "
        "node also has Pods on a node of "
        f"NodePool {ahead.name}. That other node expires earlier and is rotated first"
    )
    return polled(Reason.WORKLOAD_BUSY, now + POLL_DELAY, detail)


def no_unscheduled_pods(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if a workload on this Node has an unscheduled Pod, else None.

    Only policies with the Recreate strategy, which deletes the old node first, are blocked.
    """
    situation = candidate.situation
    if not situation.policy.recreate:
        return None
    # An older release recorded no more of its last rotation than these hashes, so no verification runs.
    workloads = candidate.workloads | situation.lane.last_workloads
    # Recreate deletes a node before a new node exists. A workload with an unscheduled Pod must not lose
    # another Pod, whatever made the first Pod unschedulable.
    pods = unscheduled_sample(candidate.reader) if workloads else ()
    return blocker_for_unscheduled(pods, workloads, situation.policy, situation.now)


def usual_surge_time(policy: Policy) -> timedelta:
    """Return for how long a surge makes nodes of another size wait, at most."""
    return policy.provisioning_estimate or DEFAULT_PROVISIONING_ESTIMATE


def no_other_size_awaits_a_node(candidate: Candidate) -> StartBlocker | None:
    """Return a blocker if this node's placeholder Pod and a pending one could take each other's node."""
    now = candidate.situation.now
    policy = candidate.situation.policy
    claim = candidate.claim
    size = candidate.size
    if not size:
        return None
    usual = usual_surge_time(policy)
    surges = (other for other in candidate.situation.running if other.awaits_successor)
    rivals = [
        other.claim
        for other in surges
        if other.lane.successor_size and may_take_each_others_node(other.lane.successor_size, size)
        # A surge that is taking unusually long may get no node at all, so it is not waited for.
        if now - other.claim.started_at <= usual
    ]
    if not rivals:
        return None
    # In a node's last window, a spare node is the smaller risk.
    if candidate.situation.timetable.is_in_last_window(claim, now):
        return None
    detail = (
        f"This rotation waits until NodeClaim {rivals[0].name} has its successor. "
        "The two nodes differ in size, so noderotation requests one replacement at a time"
    )
    return polled(Reason.OTHER_SURGES_FIRST, now + POLL_DELAY, detail)
