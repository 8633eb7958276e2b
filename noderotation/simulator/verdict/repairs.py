"""Recognizes the Pods that a bad node has killed. Healing removes them, and their node is rotated first.

noderotation records its healing on the NodePool, but a check must not take its word for it. This module
therefore reads only the faults that a test has put on the Nodes, and what Karpenter and the kubelets report.
"""

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Moment, Object
from noderotation.simulator.verdict.queries import (
    DETACHED,
    FAILED_PULL,
    annotation,
    has_condition,
    is_leaving,
    is_ready,
    label,
    waiting_reasons,
)

_NEVER_READY = "sandbox.noderotation.io/ready-after"
_LEAKS = "sandbox.noderotation.io/oom-after"
_REJECTS = "sandbox.noderotation.io/rejected-images"
_LACKS_REGISTRY = "sandbox.noderotation.io/unreachable-registries"


def rotations_of_bad_nodes(case: Case) -> set[tuple[int, str]]:
    """Return the first revision and the NodeClaim of each rotation of a bad node.

    Such a node is Drifted when the rotation begins, and a Pod has failed because of the node's fault.
    """
    found: set[tuple[int, str]] = set()
    broken: set[str] = set()
    for moment in case.moments():
        broken.update(_nodes_with_a_new_failure(moment))
        if not broken or not case.is_pool(moment):
            continue
        for rotation in case.rotations:
            if rotation.anchored.revision != moment.change.revision:
                continue
            claim = moment.world["NodeClaim"].get(("", rotation.claim), {})
            if rotation.node in broken and has_condition(claim, "Drifted"):
                found.add((rotation.anchored.revision, rotation.claim))
    return found


def removals_of_dead_pods(case: Case) -> list[int]:
    """Return the revisions at which a Pod was removed or detached, whose node has broken it and stays."""
    found = []
    for moment in case.moments():
        change, before = moment.change, moment.before
        if change.kind != "Pod" or before is None:
            continue
        node = moment.world["Node"].get(("", before.get("spec", {}).get("nodeName", "")))
        if node is None or is_leaving(node):
            continue
        is_removed = change.type == "DELETED" or is_leaving(change.object)
        is_detached = label(change.object, DETACHED) is not None
        # The ReplicaSet has replaced a detached Pod already.
        if (
            (is_removed or is_detached)
            and not label(before, DETACHED)
            and fails_because_of(node, before)
        ):
            found.append(change.revision)
    return found


def _nodes_with_a_new_failure(moment: Moment) -> set[str]:
    change = moment.change
    if change.kind == "Pod":
        pods = [change.object]
    elif change.kind == "Node" and _has_fault(change.object):
        pods = list(moment.world["Pod"].values())
    else:
        return set()
    found = set()
    for pod in pods:
        name = pod.get("spec", {}).get("nodeName", "")
        node = moment.world["Node"].get(("", name))
        if node is not None and fails_because_of(node, pod):
            found.add(name)
    return found


def _has_fault(node: Object) -> bool:
    return any(annotation(node, key) for key in (_NEVER_READY, _LEAKS, _REJECTS, _LACKS_REGISTRY))


def fails_because_of(node: Object, pod: Object) -> bool:
    """Return whether a workload's Pod on the Node shows the symptom of the fault that the Node has."""
    owners = {owner["kind"] for owner in pod["metadata"].get("ownerReferences", ())}
    if not owners or "DaemonSet" in owners or is_ready(pod) or is_leaving(pod):
        return False
    if annotation(node, _NEVER_READY) == "never":
        return bool(pod.get("status", {}).get("phase") == "Running")
    reasons = waiting_reasons(pod)
    if annotation(node, _LEAKS):
        return "CrashLoopBackOff" in reasons
    if annotation(node, _LACKS_REGISTRY) and reasons & FAILED_PULL:
        return True
    rejected = (annotation(node, _REJECTS) or "").split(",")
    return any(each.get("image") in rejected for each in pod["spec"].get("containers", ()))
