"""Decides which of its detached Pods a move in progress no longer needs.

A move detaches one Pod of a Deployment, and keeps it until the move is complete. That one extra Pod lets
the PodDisruptionBudget release the Deployment's other Pods on the node, one after the other.
"""

from hooks import names
from hooks.rotation.health.controllers import read_health, workload_of
from hooks.rotation.model.eviction import read_refusals
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import Reader
from hooks.rotation.move.progress import Progress


def pods_to_evict_early(reader: Reader, workload: Progress) -> list[Pod]:
    """Return the workload's detached Pods that must not stay until the move is complete."""
    if workload.record.stops_first:
        return list(workload.detached)
    if workload.missing:
        return []
    return [pod for pod in workload.detached if _inflates_autoscaler(reader, workload)]


def _inflates_autoscaler(reader: Reader, workload: Progress) -> bool:
    """Return whether an autoscaler would count the extra Pod, and then keep one more replica for good."""
    deployment = workload.record.workload
    target = (names.DEPLOYMENT_KIND, deployment.name)
    autoscalers = reader.autoscalers(deployment.namespace)
    return any(e.on_memory and (e.target_kind, e.target_name) == target for e in autoscalers)


def spare_pods(reader: Reader, workload: Progress, old_node: str) -> list[Pod]:
    """Return the workload's detached Pods that their ReplicaSet should get back now."""
    return [pod for pod in workload.detached if _is_spare(reader, workload, pod, old_node)]


def is_superseded(reader: Reader, pod: Pod) -> bool:
    """Return whether a release or a scale-down has ended all other Pods of the Pod's version."""
    replica_set = reader.controller(pod.namespace, "ReplicaSet", pod.controller_name)
    return replica_set is None or not replica_set.wanted


def is_replaced(reader: Reader, pod: Pod) -> bool:
    """Return whether the detached Pod's workload has all its Ready Pods without it."""
    workload = workload_of(pod)
    if workload is None:
        return False
    health = read_health(reader, workload)
    return health.ready - sum(p.ready for p in health.pods if p.detached) >= health.size


def _is_spare(reader: Reader, workload: Progress, pod: Pod, old_node: str) -> bool:
    if is_superseded(reader, pod):
        return True
    if not workload.record.has_failed:
        # The Pod has to stop before its replacement can work, and only Karpenter may force it.
        return workload.record.stops_first and bool(read_refusals(reader, pod))
    # A dead Pod that has been detached stays until the workload is complete without it.
    if pod.node_name != old_node:
        return not workload.missing
    # The ReplicaSet would delete a starting Pod, and keep one that is Ready between two crashes.
    unready = {each.pod.key for each in workload.returnable if not each.pod.ready}
    is_starting = any(not each.ready and each.key not in unready for each in workload.on_old_node)
    return not is_starting and len(unready) == len(workload.returnable)
