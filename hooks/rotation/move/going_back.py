"""Decides which Pods a failed move sends back to the old node, and which Nodes are closed meanwhile.

A Pod cannot be put on a node directly. Its eviction only makes the scheduler choose again, so the Nodes on
which it would probably fail again are closed until the new Pod has been scheduled.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from typing import Final

from hooks import names
from hooks.rotation.model.durations import ALWAYS, SECOND
from hooks.rotation.model.moves import MoveState, MovingWorkload
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.policy import Safety
from hooks.rotation.model.reader import Reader, node_or_blank
from hooks.rotation.model.verdicts import Verdict
from hooks.rotation.move.lateness import pods_sent_back
from hooks.rotation.move.progress import Progress
from hooks.rotation.move.terms import seconds

RETURN_TIME: Final = timedelta(minutes=5)
"""How long the Pods of a failed workload have to get back, apart from the time that they take to stop."""
MAX_CLOSED_NODES: Final = 20
_SCHEDULER_DELAY: Final = timedelta(seconds=2)
"""How long the scheduler gets to see the changed Nodes. It also tells a failed Pod from its replacement."""


def failed_pods(workload: Progress) -> list[Verdict]:
    """Return the failed workload's Pods that have a node, and that have not been sent back yet."""
    failed_at = workload.record.failed_at
    # If no Pod is missing, the old Pod still runs, and undoing the restart removes the new one.
    if failed_at is None or not workload.missing:
        return []
    scheduled = (each for each in workload.returnable if each.pod.node_name)
    return [each for each in scheduled if not each.pod.is_newer(failed_at + SECOND)]


def _return_deadline(record: MovingWorkload) -> datetime:
    return (record.failed_at or ALWAYS) + RETURN_TIME + min(seconds(record.grace), 2 * RETURN_TIME)


def is_on_its_way_back(workload: Progress, now: datetime) -> bool:
    """Return whether a failed workload still lacks Pods that have been scheduled anew, and has time left."""
    if now > _return_deadline(workload.record):
        return False
    scheduled = sum(bool(each.pod.node_name) for each in workload.unhealthy)
    on_new_nodes = scheduled - len(failed_pods(workload))
    on_old_node = sum(not pod.ready for pod in workload.on_old_node)
    return bool(failed_pods(workload)) or workload.missing > on_new_nodes + on_old_node


def pods_to_send_back(workload: Progress, now: datetime) -> list[Pod]:
    """Return the Pods to evict now, so that the scheduler can put their replacements on the old node."""
    failed_at = workload.record.failed_at
    if failed_at is None or now - failed_at < _SCHEDULER_DELAY:
        return []
    pods = [each.pod for each in failed_pods(workload)] if is_on_its_way_back(workload, now) else []
    # A Pod serves between its crashes. The last such Pod of several stays until another one is back.
    serving = [pod for pod in pods if pod.ready]
    if serving and not workload.ready and workload.missing > 1:
        pods.remove(serving[0])
    return pods


def nodes_to_avoid(
    reader: Reader,
    move: MoveState,
    workloads: Sequence[Progress],
    old: Claim,
    claims: Iterable[Claim],
    now: datetime,
) -> tuple[str, ...]:
    """Return the names of the Nodes that must take no Pod now. ``claims`` are the possible successors."""
    returning = [each for each in workloads if is_on_its_way_back(each, now)]
    # The successor must stay empty in order to be deleted.
    closed = [move.successor]
    if not returning:
        return tuple(closed)
    # An evicted Pod no longer shows on which Node it has failed.
    closed += move.closed
    hosts = (verdict.pod.node_name for each in returning for verdict in failed_pods(each))
    # Only the sync of its NodePool would reopen a Node after a crash.
    closed += (name for name in hosts if names.NODEPOOL_LABEL in node_or_blank(reader, name).labels)
    # Karpenter launches a later node for a Pod that has found no room. Closing it would cause the next one.
    failed_at = max(each.record.failed_at or now for each in returning)
    existing = (claim for claim in claims if not claim.deleting and claim.created <= failed_at)
    # The newest nodes have the most room.
    newest_first = sorted(existing, key=lambda claim: (claim.created, claim.name), reverse=True)
    # These nodes have the change that the old node lacks, or are in the successor's NodePool.
    for claim in newest_first:
        if (old.drifted and not claim.drifted) or claim.pool != old.pool:
            closed.append(claim.node_name)
    if any(v.sign.may_lack_the_image for each in returning for v in failed_pods(each)):
        # Only the old node is known to have the image. But the Pods of several moves need all their nodes.
        others_may_have_it = all(each.is_shared for each in returning)
        closed += (c.node_name for c in newest_first if not (others_may_have_it and c.move))
    others = [name for name in dict.fromkeys(closed) if name and name != old.node_name]
    return tuple(others[:MAX_CLOSED_NODES])


def is_return_over(
    move: MoveState, workloads: Sequence[Progress], safety: Safety, now: datetime
) -> bool:
    """Return whether each replacement Pod is Ready or has been sent back, as far as that is possible."""
    is_recent = now - (move.returned or now) <= RETURN_TIME
    for each in workloads:
        if each.is_restarted and is_recent:
            return False
        # A slower workload may still be starting, and gets its whole time.
        is_starting = each.missing and not each.is_given_up and not each.stuck
        if not each.record.has_failed and is_starting:
            return False
        # Given back too early, a dead Pod could stay in the place of its replacement.
        time_to_start = max(seconds(each.record.limit), safety.recovery_timeout)
        if each.detached and each.missing and now - _return_deadline(each.record) <= time_to_start:
            return False
        if is_on_its_way_back(each, now):
            return False
        # A Pod that is back has yet to show whether it works on the old node, which decides the blame.
        if not each.record.works_on_old_node and pods_sent_back(each, safety, now):
            time_to_fail = max(seconds(each.record.failed_after), safety.recovery_timeout)
            if now - _return_deadline(each.record) <= time_to_fail:
                return False
    # The Deployment controller takes a moment to remove the Pod of a restart that has been undone.
    is_occupied = any(v.pod.node_name == move.successor for e in workloads for v in e.returnable)
    return not is_occupied or not is_recent
