"""Decides when a detached Pod is given back to its ReplicaSet, which then deletes its surplus Pod.

A move detaches one Pod of a Deployment, and keeps it until the move is complete. That one extra Pod lets
the PodDisruptionBudget release the Deployment's other Pods on the node, one after the other.
"""

from collections.abc import Iterable

from hooks.rotation.model.moves import MoveState
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader
from hooks.rotation.model.writes import RestorePod
from hooks.rotation.move.progress import Progress, read_members


def restore(pods: Iterable[Pod], old_node: str) -> tuple[RestorePod, ...]:
    """Return the writes that end the detach of these Pods. Those outside a move's old node have failed."""
    detached = (pod for pod in pods if pod.detached and not pod.deleting)
    return tuple(RestorePod(p.namespace, p.name, p.node_name != old_node) for p in detached)


def no_longer_needed(reader: Reader, workload: Progress, old_node: str) -> list[Pod]:
    """Return the workload's detached Pods that a move in progress gives back now."""
    return [
        pod
        for pod in workload.detached
        if _is_outdated(reader, pod) or _has_served_its_return(workload, pod, old_node)
    ]


def _is_outdated(reader: Reader, pod: Pod) -> bool:
    """Return whether a release or a scale-down has ended all other Pods of the Pod's version."""
    replica_set = reader.controller(pod.namespace, "ReplicaSet", pod.controller_name)
    return replica_set is None or not replica_set.wanted


def _has_served_its_return(workload: Progress, pod: Pod, old_node: str) -> bool:
    if not workload.record.has_failed:
        return False
    # A dead Pod that has been detached stays until the workload is complete without it.
    if pod.node_name != old_node:
        return not workload.missing
    # The ReplicaSet would delete a starting Pod, and keep one that is Ready between two crashes.
    unready = {each.pod.key for each in workload.returnable if not each.pod.ready}
    is_starting = any(not each.ready and each.key not in unready for each in workload.on_old_node)
    return not is_starting and len(unready) == len(workload.returnable)


def detached_by_move(reader: Reader, claim: Claim) -> list[Pod]:
    """Return the Pods that the NodeClaim's move has detached, even if its record has been damaged."""
    found = {pod.key: pod for pod in reader.pods_on(claim.node_name) if pod.detached}
    move = claim.move
    if isinstance(move, MoveState):
        for record in (each for each in move.workloads if each.has_failed):
            members = read_members(reader, record.workload, (move.successor,))
            found |= {pod.key: pod for pod in members.detached if pod.is_newer(move.started)}
    return list(found.values())
